import { decimalSum } from '../../decimal-sum.ts';
import type { Operation } from '../../history.ts';
import { ILLEGAL, type Model } from '../../model.ts';

export type CounterOps = {
  readonly add: { in: number; out: unknown };
  /** By 1, unless an amount is given. A number in the result is the new value, as with Redis' `INCR`. */
  readonly increment: { in: number | void; out: unknown };
  readonly decrement: { in: number | void; out: unknown };
  readonly read: { in: void; out: number };
};

/** A counter that starts at 0. */
export const counter: Model<CounterOps, number> = {
  name: 'counter',
  initial: 0,
  step(total, op) {
    const next = decimalSum(total + amountOf(op.f, op.input));
    const returned = valueReturned(op);
    return returned === undefined || decimalSum(returned) === next ? next : ILLEGAL;
  },
  readOnly: (op) => op.f === 'read',
  describe: String,
  explain: (total, op) =>
    op.f === 'read'
      ? `can't read ${String(op.output)}: it is ${total}`
      : `can't ${op.f} to ${String(op.output)}: it is ${total}`,
};

/** By how much an operation changes a counter. */
export function amountOf(f: string, input: unknown): number {
  const amount = typeof input === 'number' ? input : 1;
  return f === 'read' ? 0 : f === 'decrement' ? -amount : amount;
}

/**
 * The value of the counter after an operation, if the operation returned it. A result that equals the amount says nothing, because
 * Jepsen's clients return their input.
 */
export function valueReturned({
  f,
  input,
  output,
}: Pick<Operation, 'f' | 'input' | 'output'>): number | undefined {
  return typeof output === 'number' && f !== 'add' && (f === 'read' || output !== input) ? output : undefined;
}
