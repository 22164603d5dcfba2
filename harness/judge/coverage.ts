import type { History } from 'knossos-js';
import { OK } from 'knossos-js/results';
import { kindOfError } from '../support/error-kinds.ts';
import type { Sample } from '../record/long/sample.ts';
import { injectedFaults, type RecordedFault } from '../record/recorded-faults.ts';
import { lowerBound } from '../support/lower-bound.ts';

/** Measures how thoroughly the operations of a run tested the system. */
export interface Coverage {
  /**
   * The injected fault that overlapped the fewest operations, along with the number of those operations. In a tie, the
   * longest fault is chosen.
   */
  readonly leastTestedFault?: { readonly fault: RecordedFault; readonly operations: number };
  /**
   * How many keys had any operation invoked on them (`invoked`), and how many had at least one successful operation
   * (`ok`).
   */
  readonly keys: { readonly invoked: number; readonly ok: number };
  /** The most common error across all operations. */
  readonly error?: string;
  /** An operation that never succeeded. If there are several, this is the one that was called most often. */
  readonly neverOk?: { readonly name: string; readonly calls: number; readonly error?: string };
}

/**
 * Only faults that last at least this many seconds must overlap an operation. A shorter fault may fall between two
 * operations, because clients pause for up to 320 ms after a failure.
 */
export const MIN_TESTED_S = 0.5;

/**
 * Computes the coverage of a history.
 *
 * @param loadEnd the time at which the load was planned to end, in seconds. A fault that begins around then may come too
 * late for any operation, so it is not required to overlap one.
 */
export function coverageOf(history: History, faults: readonly RecordedFault[], loadEnd = Infinity): Coverage {
  const { length, outcome, key, keys } = history;
  const least = leastTested(
    history,
    injectedFaults(faults).filter(({ from }) => Math.abs(from - loadEnd) >= MIN_TESTED_S),
  );
  /**
   * Records whether any operation succeeded on each key. It is indexed by the key's number plus one, because −1 stands
   * for no key.
   */
  const isOk = new Uint8Array(keys.length + 1);
  const errors = new ErrorCounts(history);
  for (let id = 0; id < length; id++) {
    if (outcome[id] === OK) isOk[(key[id] as number) + 1] = 1;
    else errors.add(id);
  }
  return {
    leastTestedFault: least,
    keys: { invoked: keys.length, ok: isOk.reduce((sum, ok) => sum + ok, 0) },
    ...errors.commonest(),
    ...neverSuccessful(history),
  };
}

function neverSuccessful(history: Sample): Pick<Coverage, 'neverOk'> {
  const { length, names, f, outcome, weights } = history;
  const calls = names.map(() => 0);
  for (let id = 0; id < length; id++)
    calls[f[id] as number]! += outcome[id] === OK ? -Infinity : (weights?.[id] ?? 1);
  const most = calls.indexOf(Math.max(1, ...calls));
  if (most === -1) return {};
  const errors = new ErrorCounts(history);
  for (let id = 0; id < length; id++) if (f[id] === most) errors.add(id);
  return { neverOk: { name: names[most] as string, calls: calls[most] as number, ...errors.commonest() } };
}

function leastTested(
  { callTime, returnTime, weights }: Sample,
  faults: readonly RecordedFault[],
): Coverage['leastTestedFault'] {
  if (faults.length === 0) return undefined;
  const starts = Float64Array.from(faults, ({ from }) => nanoseconds(from)).sort();
  /** For each time in `starts`, the number of operations that ended before that time. */
  const ended = new Float64Array(starts.length + 1);
  for (let id = 0; id < returnTime.length; id++) {
    const time = returnTime[id] as number;
    ended[lowerBound(0, starts.length, (i) => (starts[i] as number) <= time)]! += weights?.[id] ?? 1;
  }
  for (let i = 1; i < starts.length; i++) ended[i]! += ended[i - 1] as number;
  /** In a sample, the number of operations that each row and the rows before it stand for. */
  const upTo = weights?.slice();
  if (upTo) for (let id = 1; id < upTo.length; id++) upTo[id]! += upTo[id - 1] as number;
  return faults
    .map((fault) => {
      const { from, to = Infinity } = fault;
      const rows = countBelow(callTime, nanoseconds(to) + 1);
      const called = upTo?.[rows - 1] ?? rows;
      return { fault, operations: called - (ended[countBelow(starts, nanoseconds(from))] as number) };
    })
    .reduce<Coverage['leastTestedFault']>(
      (least, one) =>
        least === undefined ||
        one.operations < least.operations ||
        (one.operations === least.operations && durationOf(one.fault) > durationOf(least.fault))
          ? one
          : least,
      undefined,
    );
}

/** Returns the duration of a fault, in seconds. */
export const durationOf = ({ from, to = Infinity }: RecordedFault): number => to - from;

/** Returns the number of values in a sorted array that are less than `limit`, using binary search. */
export function countBelow(sorted: Float64Array, limit: number): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] as number) < limit) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * Returns an array with one entry per operation, which is 1 if the operation overlaps any of the intervals and 0
 * otherwise. The intervals are given in seconds.
 */
export function overlapping(
  { length, callTime, returnTime }: History,
  intervals: readonly (readonly [from: number, to: number])[],
): Uint8Array {
  const merged = mergeIntervals(intervals.map(([from, to]) => [nanoseconds(from), nanoseconds(to)]));
  const result = new Uint8Array(length);
  let next = 0;
  // Operations are sorted by call time, so an interval that ended before one call can be skipped for all later calls.
  for (let id = 0; id < length; id++) {
    while (next < merged.length && (merged[next]?.[1] as number) < (callTime[id] as number)) next++;
    if (next < merged.length && (merged[next]?.[0] as number) <= (returnTime[id] as number)) result[id] = 1;
  }
  return result;
}

/** Converts seconds back to whole nanoseconds, removing any floating-point error. */
function nanoseconds(seconds: number): number {
  return Math.round(seconds * 1e9);
}

/** Sorts intervals and merges those that overlap. */
function mergeIntervals(
  intervals: readonly (readonly [from: number, to: number])[],
): [from: number, to: number][] {
  const out: [number, number][] = [];
  for (const [from, to] of intervals.toSorted((a, b) => a[0] - b[0])) {
    const last = out.at(-1);
    if (last && from <= last[1]) last[1] = Math.max(last[1], to);
    else out.push([from, to]);
  }
  return out;
}

/** Counts the errors of operations. Errors whose messages differ only in numbers and ids are counted together. */
export class ErrorCounts {
  readonly #history: Sample;
  readonly #counts = new Map<number, number>();

  constructor(history: Sample) {
    this.#history = history;
  }

  add(id: number): void {
    const error = this.#history.error[id] as number;
    this.#counts.set(error, (this.#counts.get(error) ?? 0) + (this.#history.weights?.[id] ?? 1));
  }

  /** Returns an example of the most common kind of error, or an empty object if there were no errors. */
  commonest(): { readonly error?: string } {
    const kinds = new Map<string, { readonly error: string; count: number }>();
    for (const [index, count] of this.#counts) {
      const error = this.#history.errors[index];
      if (error === undefined) continue;
      const kind = kindOfError(error);
      const known = kinds.get(kind);
      if (known) known.count += count;
      else kinds.set(kind, { error, count });
    }
    const [first] = [...kinds.values()].toSorted((a, b) => b.count - a.count);
    return first === undefined ? {} : { error: first.error.slice(0, MAX_ERROR) };
  }
}

const MAX_ERROR = 200;
