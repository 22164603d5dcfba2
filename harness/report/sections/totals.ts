import type { Sample } from '../../record/long/sample.ts';

/** Totals that can be computed from a history alone, before there is a verdict. */
export interface HistoryTotals {
  readonly ok: number;
  readonly failed: number;
  readonly unknown: number;
  /** The time of the last event, in seconds since the start of the run. */
  readonly seconds: number;
}

export function totalsOf({ length, outcome, callTime, returnTime, weights }: Sample): HistoryTotals {
  const counts: [ok: number, failed: number, unknown: number] = [0, 0, 0];
  let last = 0;
  for (let row = 0; row < length; row++) {
    counts[outcome[row] as number]! += weights?.[row] ?? 1;
    const end = returnTime[row] as number;
    last = Math.max(last, end === Infinity ? (callTime[row] as number) : end);
  }
  const [ok, failed, unknown] = counts;
  return { ok, failed, unknown, seconds: last / 1e9 };
}
