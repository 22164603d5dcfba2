/**
 * # Compare-and-set on weak registers
 *
 * The definitions of weak registers cover only reads and writes, so compare-and-sets are modeled as follows:
 *
 * - A successful compare-and-set counts as a read of the expected value and a write, each at any time between its call
 *   and its return.
 * - A rejected compare-and-set counts as a read of any other value.
 * - A compare-and-set with an unknown outcome counts as a write. It also counts as a read if it is the only possible
 *   source of a value that was observed.
 */
import type { Anomaly, Extent } from '../../checker.ts';
import { extent } from '../../extent.ts';
import type { History, Operation } from '../../history.ts';
import { rowsByKey } from '../../history/table.ts';
import { print } from '../../linearizable/models/print.ts';
import { atTime, clientName, keyPhrase, subject, writeOf, printed } from '../../phrases.ts';
import { anomaly, examplesAmong } from '../../verdict-from.ts';
import { valueWrittenBy, VisibleWrites, type Look, type Tolerance } from './visible-writes.ts';
import { phrase } from '../../phrase.ts';

/**
 * The observation that a compare-and-set made of its register, when it compared the register with the expected value.
 */
export interface Comparison extends Look {
  readonly operation: Operation;
  readonly expected: unknown;
  readonly isRefused: boolean;
  /** For a compare-and-set with an unknown outcome, the operations that prove that it succeeded. */
  readonly shownBy: readonly Operation[];
}

/** All operations on one key. */
export interface Register {
  readonly operations: readonly Operation[];
  readonly writes: VisibleWrites;
  readonly comparisons: readonly Comparison[];
}

/**
 * Yields the registers of a history one at a time, or nothing if the history has no compare-and-sets. It takes O(n log
 * n) time.
 */
export function* registersOf(history: History, initial: unknown, tolerance: Tolerance): Generator<Register> {
  if (!history.names.includes('cas')) return;
  for (const { rows } of rowsByKey(history)) {
    const operations = Array.from(rows, (row) => history.operation(row));
    const writes = new VisibleWrites(operations, initial, tolerance);
    yield { operations, writes, comparisons: comparisonsOf(operations, writes) };
  }
}

function comparisonsOf(operations: readonly Operation[], writes: VisibleWrites): Comparison[] {
  const found = new Map<number, Comparison>();
  const add = (operation: Operation, shownBy: readonly Operation[]): void => {
    const { id, call, callTime, input, output } = operation;
    const [expected = null] = input as readonly unknown[];
    const end = Math.max(call, (shownBy[0] ?? operation).return);
    found.set(id, {
      id,
      call,
      return: end,
      callTime,
      operation,
      expected,
      isRefused: output === false,
      shownBy,
    });
  };
  const answered = operations.filter(({ outcome }) => outcome === 'ok');
  for (const operation of answered) if (operation.f === 'cas') add(operation, []);
  for (const operation of answered.toSorted((a, b) => a.return - b.return)) {
    if (operation.f !== 'read' && found.get(operation.id)?.isRefused !== false) continue;
    const shownBy = [operation];
    for (let seen = operation.f === 'read' ? operation.output : found.get(operation.id)?.expected; ;) {
      const writers = writes.writersOf(seen);
      const [writer] = writers;
      if (writers.length !== 1 || writer.f !== 'cas' || found.has(writer.id) || writes.isInitial(seen)) break;
      add(writer, [...shownBy]);
      shownBy.push(writer);
      seen = found.get(writer.id)?.expected;
    }
  }
  return [...found.values()];
}

/** Yields the values that a rejected compare-and-set may have observed, starting with the most likely. */
export function* otherValues(writes: VisibleWrites, comparison: Comparison): Generator<unknown> {
  const seen = new Set([print(comparison.expected)]);
  for (const value of writes.values(comparison)) if (seen.size < seen.add(print(value)).size) yield value;
}

/**
 * Checks each compare-and-set on its own. With `isSafe`, an operation that overlaps another write is allowed to have
 * observed any value.
 */
export function judgeComparisons(
  registers: Iterable<Register>,
  isSafe = false,
): { readonly judged: number; readonly anomalies: Anomaly[]; readonly extents: readonly Extent[] } {
  const wrong: { readonly writes: VisibleWrites; readonly comparison: Comparison }[] = [];
  let judged = 0;
  for (const { writes, comparisons } of registers)
    for (const comparison of comparisons) {
      if (isSafe && (comparison.shownBy.length > 0 || !writes.overlapping(comparison).next().done)) continue;
      judged++;
      const isWrong = comparison.isRefused
        ? otherValues(writes, comparison).next().done
        : !writes.mayHaveSeen(comparison, comparison.expected);
      if (isWrong) wrong.push({ writes, comparison });
    }
  const anomalies = examplesAmong(wrong, ({ comparison }) => [comparison.operation.id]).map(
    ({ writes, comparison }) => explain(writes, comparison),
  );
  const effect = 'found values that the register could not hold';
  return { judged, anomalies, extents: extent(wrong.length, judged, 'compare-and-sets', effect) };
}

function explain(writes: VisibleWrites, comparison: Comparison): Anomaly {
  const { operation, expected, isRefused, shownBy } = comparison;
  const hiding = writes.hiding(comparison);
  const writers = writes
    .writersOf(expected)
    .filter(({ id, call }) => id !== operation.id && call < comparison.return);
  const wrote = hiding
    .map((write) => `${clientName(write)}’s ${writeOf(write, print(valueWrittenBy(write)))}`)
    .join(' and ');
  const proof =
    shownBy.length > 0 ? ` (${clientName(shownBy[0])}’s ${shownBy[0].f} depends on its write)` : '';
  const found = `${describeComparison(comparison)}${proof}, although`;
  if (isRefused) {
    const why =
      wrote === ''
        ? 'no other value had been written'
        : `${wrote} had completed, after all writes of other values`;
    return anomaly('stale read', [operation, ...hiding], `${found} ${why}.`);
  }
  if (writers.length === 0 && !writes.isInitial(expected))
    return anomaly(
      'never written',
      [operation, ...shownBy],
      phrase`${found} no write of ${printed(expected)} had begun.`,
    );
  const evidence = [operation, ...shownBy, ...hiding, ...writers];
  return anomaly('stale read', evidence, phrase`${found} ${wrote} had overwritten ${printed(expected)}.`);
}

/**
 * Describes a compare-and-set at the beginning of a sentence, as in
 * `Client 1 ran cas [1,2] on x at 0.037 s, which was rejected`.
 */
export function describeComparison({ operation, isRefused }: Comparison): string {
  const { input, callTime } = operation;
  return `${subject(operation)} ran cas ${print(input)}${keyPhrase(operation, 'on')}${atTime(callTime)}, which ${isRefused ? 'was rejected' : 'succeeded'}`;
}
