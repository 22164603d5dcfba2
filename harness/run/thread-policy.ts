/**
 * Decides when a search may run Node programs in the threads of earlier runs, where their code is already compiled.
 *
 * A program could leave state behind in its thread. That state could hide a bug, so some tests are run twice and
 * compared. It could also look like a bug, so only a run in fresh threads may report a violation. As soon as two
 * histories of the same test differ, threads are no longer reused. See
 * docs/decisions/0015-node-programs-are-simulated-below-nodes-library.md.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClientError, EnvironmentError } from '../errors.ts';
import { standingOf } from '../record/signature.ts';
import type { SwarmOutcome } from '../plan/swarm/outcome.ts';
import { openEnvironment, type PreparedTest } from '../plan/prepare.ts';
import type { RuntimeEnvironment } from '../plan/select-runtime.ts';
import { runTest, type Run, type EngineOptions } from './run-test.ts';

/**
 * How often to verify that reusing threads does not change the result. Starting with the first test, one test in this
 * many is run twice, and its two histories are compared.
 */
const SAMPLE_EVERY = 100;
/**
 * Some tests are run twice, to verify that reusing threads does not change the history. In the first of the two runs,
 * each program starts this many times in a fresh thread before it switches to reused threads.
 */
const NEW_STARTS = 4;

/**
 * Records how thoroughly the reuse of threads from earlier runs has been verified during a search for violations. Each
 * record applies to one system with one set of settings.
 */
export interface Knowledge {
  /** The number of tests that have run so far. */
  readonly tests: number;
  /**
   * Whether the reuse of threads has been verified across restarts. The value is `none` until a program restarts in
   * some test, and then `seen`. It becomes `sampled` once such a test has been run twice and its histories have been
   * compared.
   */
  readonly restarts: 'none' | 'seen' | 'sampled';
  /**
   * The kinds of bad outcome, such as `crash`, that have already been confirmed by rerunning a test in fresh threads.
   */
  readonly confirmed: readonly Attempt['outcome'][];
}

/** The result of a test's first run, in which programs may have run in threads left over from earlier runs. */
export interface Attempt {
  /**
   * How the run ended. It is `harmless` if it passed or was undecided, and a `failure` if it could not run or threw an
   * error.
   */
  readonly outcome: 'harmless' | 'violation' | 'crash' | 'failure';
  /** True if any program started in a thread that an earlier program had used. */
  readonly hasReused: boolean;
}

/**
 * The action to take after the first run of a test. `compare` runs the test again using only reused threads, and
 * accepts the first run if both runs have the same history.
 */
export type Decision = 'accept' | 'compare' | 'repeat in new threads';

/**
 * Returns true if the next test should be used to verify that reusing threads is safe. The programs of such a test
 * initially start in fresh threads, and its history is then compared with that of a second run in reused threads.
 */
export const isSample = ({ tests, restarts }: Knowledge): boolean =>
  tests % SAMPLE_EVERY === 0 || restarts === 'seen';

/**
 * Decides what to do after the first run of a test.
 *
 * @param known the facts that were known before the test
 *
 * @param defersViolations whether the caller confirms a violation itself before reporting it
 */
export function decide(
  known: Knowledge,
  { outcome, hasReused }: Attempt,
  defersViolations: boolean,
): Decision {
  if (outcome === 'violation' && defersViolations) return 'accept';
  if (outcome === 'failure') return hasReused ? 'repeat in new threads' : 'accept';
  if (outcome !== 'harmless' && hasReused && !known.confirmed.includes(outcome))
    return 'repeat in new threads';
  return isSample(known) ? 'compare' : 'accept';
}

/** A run that was recorded in memory. */
export interface TrialRun extends Run {
  /**
   * True if any program started in a thread that an earlier program had used. A violation in such a run must be
   * confirmed before it is reported.
   */
  readonly hasReused: boolean;
}

const NOTHING_KNOWN: Knowledge = { tests: 0, restarts: 'none', confirmed: [] };
const ALREADY_SAMPLED: Knowledge = { tests: 1, restarts: 'sampled', confirmed: [] };

/**
 * Runs the tests of one search in memory. Node programs may run in the threads of earlier tests, and {@link decide}
 * determines when a test must be rerun to verify its result. For systems that use no threads, such as those built on
 * the protocol kit, each test runs only once.
 */
export class ThreadPolicy {
  readonly #defersViolations: boolean;
  /** The extent to which the reuse of threads has been verified so far, keyed by system and settings. */
  readonly #known = new Map<string, Knowledge>();
  #isDistrusted = false;

  /** @param defersViolations true if the caller confirms violations itself, using {@link recordConfirmed} */
  constructor({ defersViolations = false } = {}) {
    this.#defersViolations = defersViolations;
  }

  /** Returns true if this test may run in reused threads. */
  reusesThreads({ runtime }: PreparedTest): boolean {
    return runtime.canReuseThreads === true && !this.#isDistrusted;
  }

  /** True if two runs of the same test have produced different histories, after which only fresh threads are used. */
  get isDistrusted(): boolean {
    return this.#isDistrusted;
  }

  /** Stops reusing threads, so that all later tests run in fresh threads. */
  distrust(): void {
    this.#isDistrusted = true;
  }

  /**
   * Runs one of a system's many tests in memory with {@link runTest}, reusing threads when that is safe.
   *
   * @param skipsFirstSamples true to trust reused threads from the first test on, without comparing them with fresh
   * threads. Set it if another process in the same search makes that comparison, or if a hidden violation would do no
   * harm.
   */
  async tryTest(
    prepared: PreparedTest,
    options: Pick<EngineOptions, 'needsMap'> = { needsMap: false },
    { skipsFirstSamples = false } = {},
  ): Promise<TrialRun> {
    const key = JSON.stringify([prepared.plan.system, prepared.settings]);
    const known = this.#known.get(key) ?? (skipsFirstSamples ? ALREADY_SAMPLED : NOTHING_KNOWN);
    const environment = openEnvironment(prepared);
    const reuse = this.#isDistrusted
      ? undefined
      : environment.reuseThreads?.(isSample(known) ? NEW_STARTS : 0);
    if (reuse === undefined)
      return { ...(await runTest(prepared, { ...options, environment })), hasReused: false };

    // An error may have been caused by reusing threads, so treat it as a failed run, which is retried in fresh threads.
    const first = await runTest(prepared, { ...options, environment }).catch((error: unknown) => {
      if (reuse.threads === 0) throw error;
      return undefined;
    });
    const attempt = { outcome: kindOf(first), hasReused: reuse.threads > 0 };
    const decision = decide(known, attempt, this.#defersViolations);
    this.#known.set(key, after(known, attempt, decision, reuse.hasRestarts));

    if (first !== undefined && decision !== 'repeat in new threads') {
      const accepted = { ...first, hasReused: attempt.hasReused };
      if (decision === 'accept') return accepted;
      const second = await runTest(prepared, { ...options, environment: withReusedThreads(prepared) }).catch(
        () => undefined,
      );
      if (hasSameHistory(first, second)) return accepted;
      this.distrust();
      // If the test's first run used only fresh threads, its result is trustworthy even if the rerun in reused threads
      // differed.
      if (!attempt.hasReused) return accepted;
    }
    const fresh = await runTest(prepared, options);
    if (!hasSameHistory(fresh, first)) this.distrust();
    return { ...fresh, hasReused: false };
  }
}

/**
 * Returns the updated record of how far the reuse of threads has been verified, after one more test has run. The
 * function assumes that all runs of that test had the same history. If the histories differed, threads are no longer
 * reused, so the returned value does not matter.
 */
function after(known: Knowledge, { outcome }: Attempt, decision: Decision, hasRestarts: boolean): Knowledge {
  const isChecked = decision !== 'accept';
  const isFirstRestart = hasRestarts && known.restarts === 'none';
  return {
    tests: known.tests + 1,
    restarts: hasRestarts && isChecked ? 'sampled' : isFirstRestart ? 'seen' : known.restarts,
    confirmed:
      decision === 'repeat in new threads' ? [...new Set([...known.confirmed, outcome])] : known.confirmed,
  };
}

/** Returns whether a node crashed even though the plan does not allow crashes. */
export const hasCrashed = ({ plan, annotations }: Pick<Run, 'plan' | 'annotations'>): boolean =>
  !plan.requires.allowCrashes && annotations.some(({ name }) => name === 'crash');

/**
 * Returns a run's verdict, and whether it saw bad news. A run that could not run is bad news, unless the environment
 * kept it from starting. A node that exits or hangs while it starts is a problem of the system.
 */
export function outcomeOf(run: Run): Required<SwarmOutcome> {
  const { result, failure } = run;
  const { verdict } = result;
  const standing = standingOf(result);
  if (standing !== verdict) return { verdict, hasBadNews: standing !== 'known', isKnown: true };
  const isEnvironment = failure instanceof EnvironmentError && !(failure instanceof ClientError);
  const hasFailed = result.verdict === 'could-not-run' && !(isEnvironment && result.metrics.operations === 0);
  return { verdict, hasBadNews: hasFailed || result.hasBadNews === true || hasCrashed(run), isKnown: false };
}

function kindOf(run: Run | undefined): Attempt['outcome'] {
  if (run === undefined || run.failure !== undefined) return 'failure';
  const { verdict } = run.result;
  if (verdict === 'violation') return 'violation';
  if (verdict === 'could-not-run') return 'failure';
  return hasCrashed(run) ? 'crash' : 'harmless';
}

/** Creates an environment in which all programs start in threads that earlier programs have used. */
export function withReusedThreads(prepared: PreparedTest): RuntimeEnvironment {
  const environment = openEnvironment(prepared);
  environment.reuseThreads?.();
  return environment;
}

/** Returns true if two runs have the same history, byte for byte. */
export const hasSameHistory = (run: Run, other: Run | undefined): boolean =>
  other !== undefined && Buffer.compare(bytesOf(run), bytesOf(other)) === 0;

const bytesOf = ({ source }: Run): Uint8Array =>
  typeof source === 'string' ? readFileSync(join(source, 'history.jsonl')) : source;
