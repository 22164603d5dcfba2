/** The checks of a history while it is being recorded. */
import { setTimeout } from 'node:timers/promises';
import { Excerpts } from '../judge/excerpt.ts';
import { violationSoFar } from '../judge/judge.ts';
import type { OpenTest } from '../plan/prepare.ts';
import { modelsOf } from '../record/plan-models.ts';
import type { Recorder } from '../record/recorder.ts';
import type { Store } from './store.ts';

/** The time between two checks. */
const WATCH_MS = 2000;
/** The interval at which the processor time of a simulation is read. */
const POLL_MS = 250;
/** Each check reads the kept operations again. A simulation makes about 10,000 between two checks, and so cheaply that more would slow it. */
const KEPT_IN_SIMULATION = 5000;

export interface HistoryWatch {
  /** The one through which the driver must record. */
  readonly recorder: Recorder;
  /**
   * Whether the checks run beside a simulation, in real time, so that they change none of its events. Then {@link firstViolation} must be
   * called and aborted outside of the simulation. Otherwise they use the run's time, which in a simulation stands still during a check.
   */
  readonly isBesideSimulation: boolean;
  /** Resolves with a sentence about the first violation that nothing later can excuse. Rejects if a check fails, or when the signal is aborted. */
  firstViolation(signal: AbortSignal): Promise<string>;
}

/**
 * Registers are checked while the run goes on, in {@link Excerpts}, unless the run is in memory, where nobody sees it, or is unconfirmed. Other histories
 * must be read again for each check, so they are checked only for `--stop-on-violation`. Otherwise returns `undefined`.
 */
export function watchHistory(
  prepared: OpenTest,
  recorder: Recorder,
  store: Pick<Store, 'folder' | 'history'>,
): HistoryWatch | undefined {
  const { plan, workload, environment } = prepared;
  const hasExcerpts = workload.hasRegisters === true && !modelsOf(plan, workload).includes('safe');
  if (!plan.stopOnViolation && (!hasExcerpts || store.folder === undefined || plan.unconfirmed))
    return undefined;
  const isBesideSimulation = prepared.runtime.traits.hasVirtualTime && !plan.stopOnViolation;
  const limits = isBesideSimulation ? { operations: KEPT_IN_SIMULATION } : {};
  const excerpts = hasExcerpts ? new Excerpts(limits) : undefined;
  const check = (signal: AbortSignal): Promise<string | undefined> =>
    violationSoFar(prepared, excerpts?.next() ?? store.history(), signal);
  const nextCheck = async (signal: AbortSignal): Promise<string | undefined> => {
    if (isBesideSimulation) return await afterProcessorTime(WATCH_MS, signal).then(() => check(signal));
    await environment.time.sleep(WATCH_MS, signal);
    return await environment.outside(() => check(signal));
  };
  return {
    recorder: excerpts?.observe(recorder, environment.time) ?? recorder,
    isBesideSimulation,
    async firstViolation(signal) {
      try {
        for (;;) {
          const sentence = await nextCheck(signal);
          if (sentence !== undefined) return sentence;
        }
      } finally {
        excerpts?.close();
      }
    },
  };
}

/** A short simulation gets no check, however busy the machine is. */
async function afterProcessorTime(ms: number, signal: AbortSignal): Promise<void> {
  const before = process.cpuUsage();
  while (process.cpuUsage(before).user < ms * 1000) await setTimeout(POLL_MS, undefined, { signal });
}
