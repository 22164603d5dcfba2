/** Checks a history while it is still being recorded. */
import { setTimeout } from 'node:timers/promises';
import { STORED_DATA } from '../drive/ending/stored-data.ts';
import { Excerpts } from '../judge/excerpt.ts';
import { violationSoFar } from '../judge/judge.ts';
import { covers } from '../known-problem.ts';
import type { OpenTest } from '../plan/prepare.ts';
import { modelsOf } from '../record/plan-models.ts';
import type { Recorder } from '../record/recorder.ts';
import type { Store } from './store.ts';

/** The least time between two checks of the history, in milliseconds. */
const WATCH_MS = 2000;
/** The pause after a check is at least this many times as long as the check, so that checks do not starve the nodes. */
const PAUSE_FACTOR = 4;
/** The same for a load that is too fast to be checked completely, and probably needs all the processor time there is. */
const SATURATED_PAUSE_FACTOR = 20;
/** The interval at which a simulation's CPU time is polled. */
const POLL_MS = 250;
/**
 * How many old operations to retain for the periodic checks of a running simulation. Every check rereads them, in
 * addition to roughly 10,000 new operations. Simulating the new operations takes little time, so rereading more old
 * ones would slow the run down noticeably.
 */
const KEPT_IN_SIMULATION = 5000;
/**
 * On real nodes, the checks compete with the clients. They see every operation up to a rate of about 4,000 per second,
 * and beyond that only the first operations after each check.
 */
const ON_REAL_NODES = { added: 10_000, operations: 30_000 };

export interface HistoryWatch {
  /** The recorder that the driver must use, so that the checks see its events. */
  readonly recorder: Recorder;
  /**
   * True if the checks run outside the simulation, on the real clock, so that they do not change any simulated event.
   * In that case, {@link firstViolation} must be called and aborted from outside the simulation. If false, the checks
   * are scheduled on the run's own clock, and a simulated clock stands still during each check.
   */
  readonly isBesideSimulation: boolean;
  /**
   * Resolves with a sentence about the first definite violation. A violation is definite if no later event could
   * explain it. Rejects if a check throws an error, or when the signal is aborted.
   */
  firstViolation(signal: AbortSignal): Promise<string>;
}

/**
 * Sets up checks that run while the history is recorded, or returns `undefined` if there will be none.
 *
 * With `--stop-on-violation`, every history is checked. Without it, only histories of registers are checked, because
 * they can be checked incrementally (see {@link Excerpts}), whereas other histories must be reread each time. Even
 * those checks are skipped if no user is watching, which is the case for in-memory and unconfirmed runs.
 */
export function watchHistory(
  prepared: OpenTest,
  recorder: Recorder,
  store: Pick<Store, 'folder' | 'history'>,
): HistoryWatch | undefined {
  const { plan, workload, environment, knownViolations = [] } = prepared;
  const hasExcerpts = workload.hasRegisters === true && !modelsOf(plan, workload).includes('safe');
  if (!plan.stopOnViolation && (!hasExcerpts || store.folder === undefined || plan.unconfirmed))
    return undefined;
  const isBesideSimulation = prepared.runtime.traits.hasVirtualTime && !plan.stopOnViolation;
  const { hasVirtualTime } = prepared.runtime.traits;
  const limits = isBesideSimulation
    ? { operations: KEPT_IN_SIMULATION }
    : hasVirtualTime
      ? {}
      : ON_REAL_NODES;
  const excerpts = hasExcerpts ? new Excerpts(limits) : undefined;
  const observed = excerpts?.observe(recorder, environment.time) ?? recorder;
  /**
   * Wrong stored data or a crash, neither of which needs a checker. The tests of a swarm go on after a crash, because a
   * frequent one would hide all other bugs.
   */
  let certain: string | undefined;
  const annotate: Recorder['annotate'] = (...annotation) => {
    if (annotation[0] === 'violation' && annotation[2]?.details?.check === STORED_DATA) {
      const found = `${STORED_DATA}/${annotation[2].details.kind}`;
      if (!knownViolations.some((signature) => covers({ signature }, found))) certain ??= `${annotation[1]}.`;
    }
    if (
      annotation[0] === 'crash' &&
      plan.stopOnViolation &&
      prepared.knownViolations === undefined &&
      !plan.requires.allowCrashes
    )
      certain ??= `${annotation[1]}.`;
    return observed.annotate(...annotation);
  };
  const check = async (signal: AbortSignal): Promise<string | undefined> =>
    certain ?? (await violationSoFar(prepared, (await excerpts?.next()) ?? store.history(), signal));
  const { time } = environment;
  let pauseMs = 0;
  const nextCheck = async (signal: AbortSignal): Promise<string | undefined> => {
    if (isBesideSimulation) return await afterProcessorTime(WATCH_MS, signal).then(() => check(signal));
    await time.sleep(Math.max(WATCH_MS, pauseMs), signal);
    const [began, factor] = [time.now(), excerpts?.isSaturated ? SATURATED_PAUSE_FACTOR : PAUSE_FACTOR];
    const sentence = await environment.outside(() => check(signal));
    pauseMs = (factor * (time.now() - began)) / 1e6;
    return sentence;
  };
  return {
    recorder: { ...observed, annotate },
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

/**
 * Resolves once this process has used `ms` more milliseconds of CPU time. With wall-clock time, a busy machine could
 * cause even a short simulation to be checked while it is still running.
 */
async function afterProcessorTime(ms: number, signal: AbortSignal): Promise<void> {
  const before = process.cpuUsage();
  while (process.cpuUsage(before).user < ms * 1000) await setTimeout(POLL_MS, undefined, { signal });
}
