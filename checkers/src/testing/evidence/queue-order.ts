import type { Operation, Operations } from '../../history.ts';
import type { ContainerOperations } from '../../model.ts';
import { print } from '../../linearizable/models/print.ts';

/** The number of states after which the search gives up. */
const MAX_STATES = 300_000;

interface QueueOperation {
  readonly element: string;
  readonly isCertain: boolean;
  readonly call: number;
  readonly return: number;
}

/**
 * Returns whether the operations on a queue have a legal order, or `undefined` if the search needs too many states.
 *
 * The search builds an order of the enqueues and an order of the dequeues side by side, because the i-th element
 * dequeued must be the i-th element enqueued (Lee and Mathur, PLDI 2026). It is exhaustive, which keeps it simple, but
 * it needs far fewer states than trying all orders of all operations.
 */
export function queueHasOrder<Ops extends Operations>(
  operations: readonly Operation<Ops>[],
  { put, take }: ContainerOperations,
): boolean | undefined {
  const select = (f: string): QueueOperation[] =>
    operations
      .filter((op) => op.f === f && op.outcome !== 'fail')
      .map((op) => ({
        element: print(f === put ? op.input : op.output),
        isCertain: op.outcome === 'ok',
        call: op.call,
        return: op.outcome === 'ok' ? op.return : Infinity,
      }));
  const puts = select(put);
  const takes = select(take);
  const visited = new Set<string>();
  const stack: [put: bigint, taken: bigint][] = [[0n, 0n]];
  for (let state = stack.pop(); state; state = stack.pop()) {
    const [before, taken] = state;
    const id = `${before.toString(36)} ${taken.toString(36)}`;
    if (visited.has(id)) continue;
    if (visited.size > MAX_STATES) return undefined;
    visited.add(id);
    const nextPuts = summary(puts, before);
    const nextTakes = summary(takes, taken);
    // All required dequeues have been ordered. The remaining enqueues, whose elements were never dequeued, can go last.
    if (nextTakes.firstReturn === Infinity) return true;
    for (const d of nextTakes.possible) {
      const removed = takes[d];
      const withTake = taken | (1n << BigInt(d));
      if (removed.isCertain && removed.element === print(null)) {
        // This dequeue found the queue empty, which splits the order in two. Real time must allow every operation that
        // is already ordered to precede every remaining one.
        const latest = Math.max(nextTakes.latestCall, removed.call);
        if (latest < nextPuts.firstReturn && nextPuts.latestCall < nextTakes.firstReturn)
          stack.push([before, withTake]);
        continue;
      }
      for (const e of nextPuts.possible) {
        const added = puts[e];
        const isPair = removed.isCertain ? added.element === removed.element : added.isCertain;
        // The enqueue must have been invoked before any remaining dequeue returned.
        if (isPair && added.call < nextTakes.firstReturn) stack.push([before | (1n << BigInt(e)), withTake]);
      }
    }
  }
  return false;
}

/**
 * Summarizes a state of the search, in which the bits of `done` mark the operations that have taken effect. Returns the
 * operations that may come next, the earliest return among the remaining operations, and the latest call among the
 * finished ones.
 */
function summary(
  operations: readonly QueueOperation[],
  done: bigint,
): { readonly possible: number[]; readonly firstReturn: number; readonly latestCall: number } {
  const isDone = operations.map((_, i) => ((done >> BigInt(i)) & 1n) === 1n);
  const firstReturn = Math.min(Infinity, ...operations.filter((_, i) => !isDone[i]).map((op) => op.return));
  const latestCall = Math.max(-1, ...operations.filter((_, i) => isDone[i]).map((op) => op.call));
  const possible = [...operations.keys()].filter((i) => !isDone[i] && operations[i].call < firstReturn);
  return { possible, firstReturn, latestCall };
}
