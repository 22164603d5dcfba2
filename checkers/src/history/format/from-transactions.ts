import type { Outcome } from '../../history.ts';
import { Encoded, type ValueEncoder } from '../values.ts';
import type { FormatOptions, ReadHistory } from './file-format.ts';
import { fromOperations, type RecordedOperation } from './from-operations.ts';
import type { Torn } from './lines.ts';

export type Step = [f: 'r' | 'w' | 'append', key: unknown, value: unknown];

/** A transaction as recorded in a file. */
export interface RecordedTransaction extends Partial<Pick<RecordedOperation, 'call' | 'return'>> {
  readonly line: number;
  readonly session: unknown;
  readonly outcome: Outcome;
  readonly steps: Step[];
}

/**
 * Builds a history from a file of transactions. Each transaction becomes a `txn` operation. Its steps are stored as the
 * operation's output if it succeeded, and as the input otherwise.
 */
export function fromTransactions(
  each: (visit: (transaction: RecordedTransaction) => void) => Torn | undefined,
  options: FormatOptions,
): ReadHistory {
  return fromOperations(
    {
      each: (visit, encoder) =>
        each(({ line, session: process, outcome, steps, call, return: returned }) => {
          const output = packed(steps, encoder);
          const input = outcome === 'ok' ? undefined : output;
          visit({ line, process, f: 'txn', key: undefined, input, output, outcome, call, return: returned });
        }),
      hasTimes: false,
      overlap: 'allowed',
    },
    options,
  );
}

/**
 * Like {@link fromTransactions}, but for formats that have no timestamps and whose registers start at 0. A read of 0
 * counts as a read of the initial value, unless 0 was written to that key.
 */
export function fromTransactionsOnZeros(
  transactions: readonly RecordedTransaction[],
  torn: Torn | undefined,
  options: FormatOptions,
): ReadHistory {
  const zeros = new Set<unknown>();
  for (const { steps } of transactions)
    for (const [f, key, value] of steps) if (f === 'w' && value === 0) zeros.add(key);
  for (const { steps } of transactions)
    for (const step of steps) if (step[2] === 0 && !zeros.has(step[1])) step[2] = null;
  return fromTransactions((visit) => (transactions.forEach(visit), torn), options);
}

/**
 * Converts an integer to a `number`, or to a string of digits if a `number` cannot hold it exactly, so that different
 * values stay different.
 */
export function exactNumber(digits: string | bigint): number | string {
  return Number.isSafeInteger(Number(digits)) ? Number(digits) : String(digits);
}

/**
 * Encodes a transaction's reads and writes as a flat list of integers, which takes a tenth of the memory of nested
 * arrays.
 */
function packed(steps: readonly Step[], encoder: ValueEncoder): Encoded {
  const { lists } = encoder;
  lists.begin();
  addElements(steps, encoder);
  return new Encoded(lists.end(steps.length));
}

function addElements(elements: readonly unknown[], encoder: ValueEncoder): void {
  const { lists } = encoder;
  for (let i = 0; i < elements.length; i++) {
    const element = elements[i];
    if (!Array.isArray(element)) {
      lists.add(encoder.encode(element));
      continue;
    }
    const list = lists.open();
    addElements(element, encoder);
    lists.close(list, element.length);
  }
}
