import { OK } from 'knossos-js/results';
import type { Sample } from '../../record/long/sample.ts';
import type { RecordedFault } from '../../record/recorded-faults.ts';
import { lowerBound } from '../../support/lower-bound.ts';

/**
 * The effect of a fault on throughput. Throughput is measured in `ok` operations per second, and times are in seconds.
 */
export interface Recovery {
  /** The throughput in the fault-free period before this fault, or `undefined` if there was no such period. */
  readonly before: number | undefined;
  readonly lowest: number;
  /**
   * The duration of a failover, measured from the injection of the fault until throughput recovered. It is set only if
   * throughput recovered before the fault was healed.
   */
  readonly failover?: number;
  /** The time from healing the fault until throughput reached the fraction {@link RECOVERED} of its earlier value. */
  readonly seconds?: number;
  /** The reason why {@link seconds} is absent. */
  readonly reason?: string;
}

const RECOVERED = 0.8;
/** The length of the period over which {@link Recovery.before} is measured, in seconds. */
const LOOK_BACK = 5;
const WINDOW = 0.5;
const STEP = 0.05;

/**
 * Measures the effect of each fault on throughput.
 *
 * @param loadEnds the time at which the load ended, in seconds. Operations that completed after this time are ignored.
 */
export function recoveries(
  history: Sample,
  faults: readonly RecordedFault[],
  loadEnds = Infinity,
): Recovery[] {
  const ends = okEnds(history);
  const last = Math.min(loadEnds, ends.times.at(-1) ?? 0);
  return faults.map((fault): Recovery => {
    let calmFrom = Math.max(0, fault.from - LOOK_BACK);
    let next = Infinity;
    for (const { from, to = fault.from } of faults) {
      if (from < fault.from) calmFrom = Math.max(calmFrom, to);
      if (from > fault.from) next = Math.min(next, from);
    }
    const calm = fault.from - calmFrom;
    const before = calm >= 1 ? rate(ends, calmFrom, fault.from) : undefined;
    // Slow systems need a longer window, or else the normal gap between two operations would count as an outage.
    const window = Math.max(WINDOW, before ? 20 / before : 0);
    const until = fault.to ?? last;
    const lowest = lowestRate(ends, fault.from, until, window);
    if (before === undefined) return { before, lowest, reason: 'no fault-free period before it' };
    if (before === 0) return { before, lowest, reason: 'no operation succeeded before it' };
    if (fault.to === undefined) return { before, lowest, reason: 'never healed' };
    const enough = RECOVERED * before;
    const failover = lastBelow(ends, fault.from, fault.to, window, enough);
    const during = failover < fault.to - fault.from ? { failover } : {};
    for (let t = fault.to; t + window <= last; t += STEP) {
      if (t > next) return { before, lowest, reason: 'not before the next fault began' };
      if (rate(ends, t, t + window) >= enough) return { before, lowest, seconds: t - fault.to, ...during };
    }
    if (last - fault.to < window) return { before, lowest, reason: 'the load ended when the fault did' };
    return {
      before,
      lowest,
      reason: `not within the remaining ${Math.max(0, last - fault.to).toFixed(1)} s`,
    };
  });
}

interface Ends {
  /** The times at which the `ok` operations completed, in seconds and in ascending order. */
  readonly times: Float64Array;
  /** If the history is a sample, `before[i]` is the number of operations that the first `i` times stand for. */
  readonly before?: Float64Array;
}

function okEnds(history: Sample): Ends {
  const ends = new Float64Array(history.length);
  let n = 0;
  for (let i = 0; i < history.length; i++)
    if (history.outcome[i] === OK) ends[n++] = (history.returnTime[i] as number) / 1e9;
  const { weights, outcome, returnTime } = history;
  const times = ends.subarray(0, n).sort();
  if (weights === undefined) return { times };
  const before = new Float64Array(n + 1);
  for (const [i, weight] of weights.entries())
    if (outcome[i] === OK) before[countBefore(times, (returnTime[i] as number) / 1e9) + 1]! += weight;
  for (let i = 1; i <= n; i++) before[i]! += before[i - 1] as number;
  return { times, before };
}

const countBefore = (times: Float64Array, time: number): number =>
  lowerBound(0, times.length, (i) => (times[i] as number) < time);

function rate({ times, before }: Ends, from: number, to: number): number {
  const [first, end] = [countBefore(times, from), countBefore(times, to)];
  return ((before?.[end] ?? end) - (before?.[first] ?? first)) / (to - from);
}

function lowestRate(ends: Ends, from: number, to: number, window: number): number {
  let lowest = rate(ends, from, Math.max(to, from + window));
  for (let t = from; t + window <= to; t += STEP) lowest = Math.min(lowest, rate(ends, t, t + window));
  return lowest;
}

/**
 * Returns how long it took, starting at `from`, for the throughput to reach `enough` and stay there. The result is 0 if
 * the throughput never fell below that level, and is at most `to - from`.
 */
function lastBelow(ends: Ends, from: number, to: number, window: number, enough: number): number {
  for (let t = to - window; t >= from; t -= STEP)
    if (rate(ends, t, t + window) < enough) return t + window - from;
  return 0;
}
