import type { FAIL, INFO, OK } from 'knossos-js/results';
import type { OperationColumns } from './columns.ts';

/**
 * Totals for the whole run, divided into time bins of equal length. They are used when too many operations are visible
 * to count them for every frame.
 */
export interface BinnedTotals {
  /** The number of time bins into which the run is divided. */
  readonly bins: number;
  /** The number of operations that ended in each bin, with one array for each outcome: ok, failed and unknown. */
  readonly counts: readonly [Float64Array, Float64Array, Float64Array];
  /**
   * How many operations started in each time bin, broken down into `STEPS` ranges of latency. The count for bin `b` and
   * range `s` has the index `b * STEPS + s`.
   */
  readonly heat: Uint16Array;
}

/** The number of latency ranges into which the heat map's vertical axis is divided. */
export const STEPS = 26;
const BINS = 2048;
/**
 * Latencies below this many microseconds are converted to rows of the heat map with a lookup table, because computing a
 * million logarithms would take too long.
 */
const TABLE_SIZE = 2 ** 16;

export const emptyTotals = (): BinnedTotals => ({
  bins: BINS,
  counts: [new Float64Array(BINS), new Float64Array(BINS), new Float64Array(BINS)],
  heat: new Uint16Array(BINS * STEPS),
});

/** Returns the arrays of totals, keyed by the names under which the page stores them. */
export function columnsOfTotals({
  counts: [ok, failed, unknown],
  heat,
}: BinnedTotals): Record<string, Float64Array | Uint16Array> {
  return { ok, failed, unknown, heat };
}

/**
 * Computes the binned totals of a run. `duration` is in microseconds, while the operations' times must be divided by
 * `perMicrosecond` to get microseconds.
 */
export function totalsOf(
  run: Pick<OperationColumns, 'start' | 'end' | 'outcome'> & {
    readonly duration: number;
    /** The number of operations that each row stands for. The default is 1. */
    readonly weights?: Uint32Array | undefined;
  },
  mask: Uint8Array | undefined,
  perMicrosecond = 1,
): BinnedTotals {
  const { counts, heat } = emptyTotals();
  const scale = BINS / run.duration;
  const steps = Uint8Array.from({ length: TABLE_SIZE }, (_, micros) => stepOf(micros));
  for (let row = 0; row < run.start.length; row++) {
    if (mask !== undefined && mask[row] === 0) continue;
    const start = (run.start[row] as number) / perMicrosecond;
    const end = Math.min(run.duration, (run.end[row] as number) / perMicrosecond);
    const weight = run.weights?.[row] ?? 1;
    const ofOutcome = counts[run.outcome[row] as typeof OK | typeof FAIL | typeof INFO];
    const endBin = Math.min(BINS - 1, Math.floor(end * scale));
    ofOutcome[endBin] = (ofOutcome[endBin] as number) + weight;
    const startBin = Math.min(BINS - 1, Math.floor(start * scale));
    const latency = Math.max(0, Math.round(end - start));
    const cell = startBin * STEPS + (latency < TABLE_SIZE ? (steps[latency] as number) : stepOf(latency));
    heat[cell] = Math.min(65_535, (heat[cell] as number) + weight);
  }
  return { bins: BINS, counts, heat };
}

function stepOf(micros: number): number {
  return Math.min(STEPS - 1, Math.floor(height(micros) * STEPS));
}

/** Returns the position of a latency on a logarithmic scale, where 0 stands for 100 µs and 1 for 10 s. */
export function height(micros: number): number {
  return Math.max(0, Math.min(1, Math.log10(Math.max(1, micros) / 100) / 5));
}
