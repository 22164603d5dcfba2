import { formatCount, formatDuration } from '../../report/format.ts';
import { argumentsOf } from '../../support/shell-words.ts';
import type { TrendLine } from '../../report/trend/trend.ts';

/** The number of earlier nights that a night is compared with, and the fewest needed. */
const LOOK_BACK = 14;
const FEWEST = 5;

/**
 * Describes how much slower the last run of a test was than the earlier ones on the same machine, or `undefined`.
 *
 * A value is unusual if it exceeds the median by four median absolute deviations, and by a factor that matters. It is reported
 * if two nights in a row were unusual, or if one was twice as far from the median. Verdicts do not depend on these statistics.
 */
export function slower(runs: readonly TrendLine[]): string | undefined {
  const last = runs.at(-1) as TrendLine;
  // Latencies in a simulation depend on the seed alone.
  if (argumentsOf(last.test).includes('sim')) return undefined;
  const comparable = runs.filter(({ machine, operations }) => machine === last.machine && operations > 0);
  const p99 = worsened(
    comparable.map(({ p99Ms }) => p99Ms),
    2,
  );
  if (p99 !== undefined)
    return `p99 latency ${ms(last.p99Ms)}; ${ms(p99.low)}–${ms(p99.high)} on the ${p99.nights} nights before`;
  // The reciprocal of throughput, so that larger is worse.
  const secondsPerOperation = worsened(
    comparable.map(({ operationsPerSecond }) => 1 / Math.max(1e-9, operationsPerSecond)),
    1 / 0.6,
  );
  if (secondsPerOperation !== undefined) {
    const { low, high, nights } = secondsPerOperation;
    return `${formatCount(last.operationsPerSecond)} operations/s; ${formatCount(1 / high)}–${formatCount(1 / low)} on the ${nights} nights before`;
  }
  return undefined;
}

/** The range of the earlier values. */
interface Usual {
  readonly low: number;
  readonly high: number;
  readonly nights: number;
}

function worsened(values: readonly number[], factor: number): Usual | undefined {
  /** How far a value is from the median of the earlier ones. From 1 on it is unusual. */
  const deviation = (index: number): number => {
    const usual = values.slice(Math.max(0, index - LOOK_BACK), index);
    if (usual.length < FEWEST) return 0;
    const middle = median(usual);
    const spread = median(usual.map((value) => Math.abs(value - middle)));
    const threshold = Math.max(4 * spread, (factor - 1) * middle, Number.MIN_VALUE);
    return ((values[index] as number) - middle) / threshold;
  };
  const last = values.length - 1;
  const tonight = deviation(last);
  if (!(tonight >= 2 || (tonight >= 1 && deviation(last - 1) >= 1))) return undefined;
  const usual = values.slice(Math.max(0, last - LOOK_BACK), tonight >= 2 ? last : last - 1);
  return { low: Math.min(...usual), high: Math.max(...usual), nights: usual.length };
}

function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1
    ? (sorted[middle] as number)
    : ((sorted[middle - 1] as number) + (sorted[middle] as number)) / 2;
}

const ms = (milliseconds: number): string => formatDuration(milliseconds / 1000);
