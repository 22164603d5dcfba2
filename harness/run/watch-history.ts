/** The checks of a history while it is being recorded. */
import { Excerpts } from '../judge/excerpt.ts';
import { violationSoFar } from '../judge/judge.ts';
import type { HistorySource } from '../judge/read-history.ts';
import type { PreparedTest } from '../plan/prepare.ts';
import { modelsOf } from '../record/plan-models.ts';
import type { Recorder } from '../record/recorder.ts';

/** The time between two checks. */
const WATCH_MS = 2000;

export interface HistoryWatch {
  /** The one through which the driver must record. */
  readonly recorder: Recorder;
  /**
   * Resolves with a sentence about the first violation that nothing later can excuse. Rejects if a check fails, or when the signal is
   * aborted. In the simulation, time stands still during a check.
   */
  firstViolation(signal: AbortSignal): Promise<string>;
}

/**
 * Registers on real nodes are always checked while the run goes on, in {@link Excerpts}. Other histories must be read again for each
 * check, and a simulated run is over in seconds, so these are checked only for `--stop-on-violation`. Otherwise returns `undefined`.
 */
export function watchHistory(
  prepared: PreparedTest,
  recorder: Recorder,
  wholeHistory: () => HistorySource,
): HistoryWatch | undefined {
  const { plan, workload, environment } = prepared;
  const hasExcerpts = workload.hasRegisters === true && !modelsOf(plan, workload).includes('safe');
  if (!plan.stopOnViolation && (!hasExcerpts || plan.runtime === 'sim')) return undefined;
  const excerpts = hasExcerpts ? new Excerpts() : undefined;
  const history = excerpts ? () => Buffer.from(excerpts.next()) : wholeHistory;
  return {
    recorder: excerpts?.observe(recorder, environment.time) ?? recorder,
    async firstViolation(signal) {
      try {
        for (;;) {
          await environment.time.sleep(WATCH_MS, signal);
          const sentence = await environment.outside(() => violationSoFar(prepared, history(), signal));
          if (sentence !== undefined) return sentence;
        }
      } finally {
        excerpts?.close();
      }
    },
  };
}
