import type { Anomaly } from '../../checker.ts';
import type { Key, Operation } from '../../history.ts';
import { FAIL } from '../../history/outcome-codes.ts';
import type { Positions } from '../../linearizable/register/positions.ts';
import { READ, CAS_REFUSED, SKIP, type HistorySteps } from '../../linearizable/register/steps.ts';
import { print } from '../../linearizable/models/print.ts';
import { timeApart, atTime, keyPhrase, clientName, subject, writeOf } from '../../phrases.ts';
import type { JudgedReads } from './judge-reads.ts';
import type { WriteOrderConflict } from './write-order.ts';
import { phrase, asAnswer, explained, type Words } from '../../phrase.ts';

/**
 * Builds the anomaly for a read that returned an impossible value, with an explanation and a minimal set of operations
 * that proves it.
 */
export function explainRead(
  { steps, positions, events, latestCallBefore }: JudgedReads,
  row: number,
): Anomaly {
  const unexplained = unexplainedRead(steps, positions, row);
  if (unexplained) return unexplained;
  const { history } = steps;
  const read = history.operation(row);
  const newer = history.operation(events[latestCallBefore[row]]);
  // The evidence must include every write of the value, to show that each was overwritten.
  const writers = writersOf(steps, row).filter((writer) => positions.call[writer] < positions.return[row]);
  const isInitial = steps.value[row] === steps.initial;
  const qualifier = writers.length === 0 ? 'the initial value, ' : '';
  const writes = writers.length > 1 || isInitial ? 'all writes' : 'the write';
  const began = qualifier === '' ? `, which began after ${writes} of ${print(read.output)} had ended,` : '';
  const ago = timeApart(read.callTime - newer.returnTime, 'earlier');
  return {
    kind: 'stale read',
    ...keyOf(read),
    operations: [row, newer.id, ...writers].toSorted((a, b) => a - b),
    ...explained(
      phrase`${describeRead(read)}, ${qualifier}although ${clientName(newer)}’s ${writeOf(newer, writtenValue(newer))}${began} had completed ${ago}.`,
    ),
  };
}

/** Builds the anomaly for reads that disagree on the order of two writes, with the operations that prove it. */
export function explainConflict({ steps: { history } }: JudgedReads, { rows }: WriteOrderConflict): Anomaly {
  const operations = rows.map((row) => history.operation(row)).toSorted((a, b) => a.call - b.call);
  const reads = operations.filter(({ f }) => f === 'read');
  const [a, b] = operations.filter(({ f }) => f !== 'read') as [Operation, Operation];
  const after = (write: Operation, other: Operation): string => {
    const reader = reads.find((read) => print(read.output) === writtenValue(write));
    const what = reader
      ? `${clientName(reader)} read ${writtenValue(write)}${atTime(reader.callTime)}`
      : `${clientName(write)} began to write ${writtenValue(write)}${atTime(write.callTime)}`;
    return `${what}, after the write of ${writtenValue(other)} had ended, so ${writtenValue(other)} came first`;
  };
  return {
    kind: 'write order disagreement',
    ...keyOf(a),
    operations: rows.toSorted((x, y) => x - y),
    ...explained(
      phrase`Reads disagree on the order of two writes${keyPhrase(a, 'of')}: ${after(a, b)}; ${after(b, a)}.`,
    ),
  };
}

/**
 * Returns an anomaly if the read returned a value before any client had begun to write that value, and `undefined`
 * otherwise.
 */
export function unexplainedRead(steps: HistorySteps, positions: Positions, row: number): Anomaly | undefined {
  const [first] = writersOf(steps, row);
  if (steps.value[row] === steps.initial || isCalledBefore(positions, first, row)) return undefined;
  const read = steps.history.operation(row);
  const found = (kind: string, other: readonly number[], why: string): Anomaly => ({
    kind,
    ...keyOf(read),
    operations: [row, ...other].toSorted((a, b) => a - b),
    ...explained(phrase`${describeRead(read)}, ${why}.`),
  });
  if (first !== undefined) {
    const write = steps.history.operation(first);
    const later = timeApart(write.callTime - read.returnTime, 'later');
    return found(
      'read from the future',
      [first],
      `which had not been written yet: ${clientName(write)}’s ${write.f} of it began ${later}`,
    );
  }
  const rejected = rejectedWrite(read, steps);
  if (!rejected)
    return found('never written', [], 'which was never written: this history contains no write of it');
  const error = rejected.error === undefined ? '' : ` (${rejected.error})`;
  return found(
    'aborted read',
    [rejected.id],
    `but ${clientName(rejected)}’s ${rejected.f} of it was rejected${error}`,
  );
}

function isCalledBefore(
  { call, return: returned }: Positions,
  write: number | undefined,
  row: number,
): boolean {
  return write !== undefined && call[write] < returned[row];
}

/** Given a read, returns every operation that wrote or may have written its value, in order of invocation. */
export function writersOf({ kind, value, length, history }: HistorySteps, read: number): number[] {
  const writers: number[] = [];
  for (let i = 0; i < length; i++)
    if (
      kind[i] !== SKIP &&
      kind[i] !== READ &&
      kind[i] !== CAS_REFUSED &&
      history.key[i] === history.key[read] &&
      value[i] === value[read]
    )
      writers.push(i);
  return writers;
}

/** Describes a read at the beginning of a sentence, as in `Client 1 read x at 0.037 s and got 1`. */
export function describeRead(read: Operation): Words {
  return phrase`${subject(read)} read${keyPhrase(read)}${atTime(read.callTime)} and got ${asAnswer(print(read.output))}`;
}

export function writtenValue(write: Operation): string {
  return print(write.f === 'cas' ? (write.input as readonly unknown[])[1] : write.input);
}

export function keyOf({ key }: Operation): { readonly key?: Key } {
  return key === undefined ? {} : { key };
}

/** Finds a failed write of the value that a read returned. */
function rejectedWrite(read: Operation, { history }: HistorySteps): Operation | undefined {
  for (let i = 0; i < history.length; i++) {
    if (history.outcome[i] !== FAIL) continue;
    const op = history.operation(i);
    if (
      (op.f === 'write' || op.f === 'cas') &&
      op.key === read.key &&
      writtenValue(op) === print(read.output)
    )
      return op;
  }
  return undefined;
}
