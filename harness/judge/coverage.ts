import type { History } from 'knossos-js';
import { INFO, OK } from 'knossos-js/results';
import { disturbingFaults, injectedFaults, type RecordedFault } from '../record/recorded-faults.ts';
import { lowerBound } from '../support/lower-bound.ts';

/** How much of the system the operations of a run have tested. */
export interface Coverage {
  /** The injected fault that the fewest operations overlapped, the longest of several, and their number. */
  readonly leastTestedFault?: { readonly fault: RecordedFault; readonly operations: number };
  /** The number of keys that operations were invoked on, and of those with a successful one. */
  readonly keys: { readonly invoked: number; readonly ok: number };
  /** The commonest error of all operations. */
  readonly error?: string;
  /** The operation of which no call succeeded, and the most were made. */
  readonly neverOk?: { readonly name: string; readonly calls: number; readonly error?: string };
  /** The operations while no fault was active or had recently ended, and no node had crashed. */
  readonly undisturbed: {
    readonly operations: number;
    readonly unknown: number;
    /** The commonest error of those with an unknown outcome. */
    readonly error?: string;
  };
}

/** After a fault, elections and reconnections can take this long. */
const AFTERMATH_S = 10;

/**
 * @param crashes the times of unexpected crashes, in ns. Nobody restarts the node until the faults end.
 */
export function coverageOf(
  history: History,
  faults: readonly RecordedFault[],
  crashes: readonly number[],
): Coverage {
  const { length, outcome, key, keys } = history;
  const least = leastTested(history, injectedFaults(faults));
  const isDisturbed = overlapping(history, [
    ...disturbingFaults(faults).map(({ from, to = Infinity }) => [from, to + AFTERMATH_S] as const),
    ...crashes.map((time) => [time / 1e9, Infinity] as const),
  ]);
  /** By the number of the key, which is −1 for none. */
  const isOk = new Uint8Array(keys.length + 1);
  const errors = new ErrorCounts(history);
  const undisturbedErrors = new ErrorCounts(history);
  let [operations, unknown] = [0, 0];
  for (let id = 0; id < length; id++) {
    if (outcome[id] === OK) isOk[(key[id] as number) + 1] = 1;
    else errors.add(id);
    if (isDisturbed[id]) continue;
    operations++;
    if (outcome[id] !== INFO) continue;
    unknown++;
    undisturbedErrors.add(id);
  }
  return {
    leastTestedFault: least,
    keys: { invoked: keys.length, ok: isOk.reduce((sum, ok) => sum + ok, 0) },
    ...errors.commonest(),
    ...neverSuccessful(history),
    undisturbed: { operations, unknown, ...undisturbedErrors.commonest() },
  };
}

function neverSuccessful(history: History): Pick<Coverage, 'neverOk'> {
  const { length, names, f, outcome } = history;
  const calls = names.map(() => 0);
  for (let id = 0; id < length; id++) calls[f[id] as number]! += outcome[id] === OK ? -Infinity : 1;
  const most = calls.indexOf(Math.max(1, ...calls));
  if (most === -1) return {};
  const errors = new ErrorCounts(history);
  for (let id = 0; id < length; id++) if (f[id] === most) errors.add(id);
  return { neverOk: { name: names[most] as string, calls: calls[most] as number, ...errors.commonest() } };
}

function leastTested(
  { callTime, returnTime }: History,
  faults: readonly RecordedFault[],
): Coverage['leastTestedFault'] {
  if (faults.length === 0) return undefined;
  const starts = Float64Array.from(faults, ({ from }) => nanoseconds(from)).sort();
  /** For each of `starts`, the number of operations that have ended before it. */
  const ended = new Float64Array(starts.length + 1);
  for (let id = 0; id < returnTime.length; id++) {
    const time = returnTime[id] as number;
    ended[lowerBound(0, starts.length, (i) => (starts[i] as number) <= time)]!++;
  }
  for (let i = 1; i < starts.length; i++) ended[i]! += ended[i - 1] as number;
  return faults
    .map((fault) => {
      const { from, to = Infinity } = fault;
      const called = countBelow(callTime, nanoseconds(to) + 1);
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

/** In seconds. */
export const durationOf = ({ from, to = Infinity }: RecordedFault): number => to - from;

/** The number of values below a limit, by binary search in sorted values. */
export function countBelow(sorted: Float64Array, limit: number): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] as number) < limit) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** For each operation, 1 if it overlaps any of the intervals, which are in seconds, and else 0. */
export function overlapping(
  { length, callTime, returnTime }: History,
  intervals: readonly (readonly [from: number, to: number])[],
): Uint8Array {
  const merged = mergeIntervals(intervals.map(([from, to]) => [nanoseconds(from), nanoseconds(to)]));
  const result = new Uint8Array(length);
  let next = 0;
  // Operations are in the order of their calls, so an interval that ended before one call is skipped for all
  // later ones.
  for (let id = 0; id < length; id++) {
    while (next < merged.length && (merged[next]?.[1] as number) < (callTime[id] as number)) next++;
    if (next < merged.length && (merged[next]?.[0] as number) <= (returnTime[id] as number)) result[id] = 1;
  }
  return result;
}

/** Convert seconds back to ns, without the rounding error. */
function nanoseconds(seconds: number): number {
  return Math.round(seconds * 1e9);
}

/** Merge overlapping intervals, and sort them. */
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

/** Counts errors. Those that differ only in digits are counted together. */
export class ErrorCounts {
  readonly #history: History;
  readonly #counts = new Map<number, number>();

  constructor(history: History) {
    this.#history = history;
  }

  add(id: number): void {
    const error = this.#history.error[id] as number;
    this.#counts.set(error, (this.#counts.get(error) ?? 0) + 1);
  }

  /** One of the commonest errors. Empty if there is none. */
  commonest(): { readonly error?: string } {
    const kinds = new Map<string, { readonly error: string; count: number }>();
    for (const [index, count] of this.#counts) {
      const error = this.#history.errors[index];
      if (error === undefined) continue;
      const kind = error.replace(/\d+/g, '#');
      const known = kinds.get(kind);
      if (known) known.count += count;
      else kinds.set(kind, { error, count });
    }
    const [first] = [...kinds.values()].toSorted((a, b) => b.count - a.count);
    return first === undefined ? {} : { error: first.error.slice(0, MAX_ERROR) };
  }
}

const MAX_ERROR = 200;
