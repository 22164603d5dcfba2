import { decimalSum } from '../../decimal-sum.ts';
import { type Operation, type History } from '../../history.ts';
import { ILLEGAL, type KnownModel } from '../../model.ts';
import { having, type Form, type Signature } from '../../checker-description.ts';
import { UPDATE, orNone } from '../../forms.ts';
import { decode } from '../../history/values.ts';

/**
 * The form of a value that can be added to a counter. Integers beyond 2⁵³ are represented as `bigint`s, which cannot be
 * added to a `number`, so they are rejected.
 */
export const SUMMAND: Form = {
  matches: (value) => typeof value === 'number' && !Number.isNaN(value),
  description: 'a number (below 2⁵³, so that sums are exact)',
};
const STEP: Signature = { input: orNone(SUMMAND), isUpdate: (op) => valueReturned(op) === undefined };

export type CounterOps = {
  readonly add: { in: number; out: unknown };
  /**
   * Increments the counter by 1, or by the given amount. If the result is a number, it is the counter's new value, as
   * with Redis' `INCR`.
   */
  readonly increment: { in: number | void; out: unknown };
  readonly decrement: { in: number | void; out: unknown };
  readonly read: { in: void; out: number };
};

/** The model of a counter that starts at 0. */
export const counter: KnownModel<CounterOps, number> = {
  name: 'counter',
  description: {
    operations: {
      add: { ...UPDATE, input: SUMMAND },
      increment: STEP,
      decrement: STEP,
      read: { output: { ...SUMMAND, matches: (value) => value === null || SUMMAND.matches(value) } },
    },
    suggestedBy: (history) =>
      having(['increment'], ['decrement'])(history) ||
      (history.names.includes('add') && readsNumbers(history)),
  },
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
      ? `can't read ${String(op.output)}: the counter is at ${total}`
      : `can't ${op.f} to ${String(op.output)}: the counter is at ${total}`,
};

/** Returns the amount by which an operation changes a counter, which is negative for a decrement and 0 for a read. */
export function amountOf(f: string, input: unknown): number {
  const amount = typeof input === 'number' ? input : 1;
  return f === 'read' ? 0 : f === 'decrement' ? -amount : amount;
}

/**
 * Returns the value of the counter after an operation, if the operation reported it. A result that equals the input is
 * ignored, because Jepsen's clients echo their input. A read that did not find the counter counts as 0.
 */
export function valueReturned({
  f,
  input,
  output,
}: Pick<Operation, 'f' | 'input' | 'output'>): number | undefined {
  if (f === 'read' && output === null) return 0;
  return typeof output === 'number' && f !== 'add' && (f === 'read' || output !== input) ? output : undefined;
}

/**
 * Returns whether any read returned a single number. This distinguishes a counter from a set, which also has an `add`
 * operation but whose reads return lists.
 */
function readsNumbers(history: History): boolean {
  const read = history.names.indexOf('read');
  return history.f.some(
    (f, id) => f === read && typeof decode(history.output[id], history.values) === 'number',
  );
}
