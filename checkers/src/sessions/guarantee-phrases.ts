import type { Transactions } from '../transactions/columns.ts';
import { nameOf } from '../transactions/anomaly-phrases.ts';
import { atTime } from '../phrases.ts';

/**
 * Whether the client and the time identify a transaction. Those with several operations are listed under a
 * name instead.
 */
function isPlain(txns: Transactions, t: number): boolean {
  return txns.timed && txns.callTime !== undefined && txns.start[t + 1] - txns.start[t] === 1;
}

/** The time of an operation, ` at 0.002 s`, or its transaction, ` in T3`. */
export function whenIn(txns: Transactions, t: number): string {
  return isPlain(txns, t) ? atTime(txns.callTime?.[txns.operation[t]] as number) : ` in ${nameOf(txns, t)}`;
}

/** The client of an operation, `client 4`, or its transaction, `T3`. */
export function actor(txns: Transactions, t: number): string {
  return isPlain(txns, t) ? `client ${clientOf(txns, t)}` : nameOf(txns, t);
}

/**
 * The clients on a path between a write and the last transaction's client: ` through client 1 and client 4`.
 */
export function through(txns: Transactions, path: readonly number[]): string {
  const last = clientOf(txns, path.at(-1) as number);
  const others = path.filter((t) => !isPlain(txns, t) || clientOf(txns, t) !== last);
  const names = [...new Set(others.map((t) => actor(txns, t)))];
  return names.length === 0 ? '' : ` through ${names.join(' and ')}`;
}

function clientOf(txns: Transactions, t: number): number {
  return txns.processes[txns.process[t]];
}
