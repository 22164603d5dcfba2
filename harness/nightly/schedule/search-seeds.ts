import { jointVerdict, recordedOf } from '../../plan/swarm/outcome.ts';
import type { SwarmCounts } from '../../record/plan.ts';
import type { RunVerdict, Symptom } from '../../record/result.ts';
import { SeedSet } from '../../report/trend/seed-set.ts';
import {
  isViolation,
  signatureOf,
  signaturesOf,
  standingOf,
  unknownSignaturesOf,
} from '../../record/signature.ts';
import type { Searched } from '../../report/trend/trend.ts';
import { searchSwarm, type SearchOptions } from '../../run/search.ts';
import { NO_COUNTS, withCounted } from '../../run/swarm-totals.ts';
import type { Trial as TrialRun } from '../../run/try-one.ts';
import type { NightTest } from './read-tests.ts';

/**
 * The result of a test that was simulated in memory, along with the signatures that identify its violations. It has no
 * plan or result if its process failed.
 */
export interface SeedTrial
  extends
    Pick<TrialRun, 'options' | 'verdict' | 'elections' | 'faults' | 'states'>,
    Partial<Pick<TrialRun, 'plan' | 'result' | 'hasBadNews' | 'isKnown' | 'hasReused'>> {
  readonly signatures: readonly string[];
  /** The signatures of the violations that are not known. */
  readonly unknown?: readonly string[];
  /** The symptoms that are known, each named by its complete signature. */
  readonly known?: readonly Symptom[];
  /** How long the test took in real time, in milliseconds. */
  readonly tookMs: number;
}

/** Adds the signatures that a trial has as part of a nightly run's test, which is given by its command line. */
export function asSeedTrial(test: string, tried: TrialRun, tookMs: number): SeedTrial {
  const plan = { ...tried.plan, night: { name: '', test } };
  const known = (tried.result.symptoms ?? []).flatMap(({ name, known }) =>
    known ? { name: signatureOf(plan, name), known } : [],
  );
  const unknown = unknownSignaturesOf(plan, tried.result).filter(isViolation);
  return { ...tried, signatures: signaturesOf(plan, tried.result), unknown, known, tookMs };
}

/** Returns the counts with one more trial added. */
export const withTrial = (counts: SwarmCounts, { verdict, result }: SeedTrial): SwarmCounts =>
  withCounted(counts, {
    standing: standingOf(result ?? { verdict }),
    operations: result?.metrics.operations ?? 0,
  });

const FAILED = { verdict: 'could-not-run', signatures: [], elections: 0, faults: [], states: [] } as const;

/**
 * Simulates the tests that `labrys test` would run with this seed, and yields their results (see {@link recordedOf}).
 * If the worker process that runs them fails, a final result with the verdict `could-not-run` is yielded. If the worker
 * is new, the duration of the first test includes the time to start it.
 */
export async function* triedTests(
  { system, options: given, test }: NightTest,
  seed: number,
  search: SearchOptions,
): AsyncGenerator<SeedTrial> {
  const options = { ...given, seed };
  let began = performance.now();
  try {
    for await (const { tried } of searchSwarm({ system, options }, search)) {
      yield asSeedTrial(test, tried, performance.now() - began);
      began = performance.now();
    }
  } catch {
    // The error can be ignored here, because this seed will be rerun and recorded, and that run will report the error.
    yield { ...FAILED, options, tookMs: performance.now() - began };
  }
}

/**
 * A seed that was simulated in memory, with its result. If the seed produced a swarm of tests, `tried` is the one test
 * that represents the swarm.
 */
export interface SeedTest {
  readonly seed: number;
  readonly tried: SeedTrial;
}

/**
 * Returns the kinds of failure that a test shows. A known symptom is a different kind from the same one that is not
 * known.
 */
function kindsOfFailure({ verdict, isKnown, signatures, result }: SeedTrial): readonly string[] {
  if (verdict === 'could-not-run' && !isKnown) return [verdict];
  const { symptoms = [] } = result ?? {};
  if (!symptoms.some(({ known }) => known)) return signatures;
  if (verdict !== 'violation' && !isKnown) return [];
  return symptoms.map(({ name, known }) => `${name}: ${known?.reason ?? 'not known'}`);
}

/** Accumulates the results of simulating one test in memory with many different seeds. */
export class Search {
  readonly #verdicts = { pass: 0, violation: 0, undecided: 0, 'could-not-run': 0 };
  readonly #lastTests = new Map<RunVerdict, SeedTest>();
  readonly #seeds = new SeedSet();
  readonly #signatures = new Map<string, number>();
  readonly #faults = new Map<string, number>();
  readonly #states = new Set<string>();
  /**
   * The first test that shows each kind of failure is rerun and recorded. This maps each kind to a promise that
   * resolves to true if the rerun reproduced the failure.
   */
  readonly #recorded = new Map<string, Promise<boolean>>();
  #withBadNews: SeedTest | undefined;
  /** The number of undecided tests that showed only known problems. */
  #acknowledged = 0;
  #counts = NO_COUNTS;
  #longestMs = 0;
  #lastMs = 0;
  #seconds = 0;
  #elections = 0;

  /**
   * Calls `record` to rerun and record a test, but only if the test shows a new kind of failure. See
   * {@link kindsOfFailure}. If the failure turns out to be an artifact of reusing
   * threads from earlier tests, `record` resolves to false, and so does this method.
   */
  async recordIfNew(tried: SeedTrial, record: () => Promise<boolean>): Promise<boolean> {
    const kinds = kindsOfFailure(tried);
    for (;;) {
      const earlier = kinds.flatMap((kind) => this.#recorded.get(kind) ?? []);
      if (earlier.length < kinds.length) break;
      if ((await Promise.all(earlier)).every(Boolean)) return true;
    }
    const recording = record().then((isReal) => {
      if (!isReal) for (const kind of kinds) this.#recorded.delete(kind);
      return isReal;
    });
    for (const kind of kinds) this.#recorded.set(kind, recording);
    return recording;
  }

  /** Adds the results of the tests that were simulated with one seed to the statistics. */
  add(seed: number, tests: readonly SeedTrial[]): void {
    this.#seeds.add({ first: seed, count: 1 });
    const hasFailed = kindsOfFailure(recordedOf(tests)).length > 0;
    for (const tried of tests) {
      const { verdict, result, elections, faults, states, signatures, tookMs } = tried;
      // Remember this test, because it may later be rerun and recorded to represent all seeds without a violation. A
      // seed that failed is not eligible, because it gets its own recorded run.
      if (!hasFailed && !tried.isKnown) this.#lastTests.set(verdict, { seed, tried });
      this.#longestMs = Math.max(this.#longestMs, tookMs);
      this.#lastMs = tookMs;
      for (const found of signatures) this.#signatures.set(found, (this.#signatures.get(found) ?? 0) + 1);
      this.#verdicts[verdict]++;
      this.#counts = withTrial(this.#counts, tried);
      if (verdict === 'undecided' && tried.isKnown) this.#acknowledged++;
      this.#seconds += result?.metrics.seconds ?? 0;
      this.#elections += elections;
      for (const name of faults) this.#faults.set(name, (this.#faults.get(name) ?? 0) + 1);
      for (const state of states) this.#states.add(state);
    }
    const tried = recordedOf(tests);
    if (tried.verdict === 'undecided' && tried.hasBadNews) this.#withBadNews ??= { seed, tried };
  }

  /**
   * The test to record as a representative of all tests without a violation. It is the first test that saw bad
   * news, such as a crash, if there is one. Otherwise it is the last test that passed, or the last undecided test if too many were
   * undecided for an overall pass.
   */
  get representative(): SeedTest | undefined {
    const { known = 0 } = this.#counts;
    const [pass, undecided] = [this.#verdicts.pass + known, this.#verdicts.undecided - this.#acknowledged];
    const [passed, open] = [this.#lastTests.get('pass'), this.#lastTests.get('undecided')];
    if (this.#withBadNews) return this.#withBadNews;
    if (jointVerdict(pass, undecided) !== 'pass') return open ?? passed;
    // A known problem has a recorded run of its own.
    return passed ?? (known > 0 ? undefined : open);
  }

  /**
   * The duration of the slowest simulation, which is usually the first one in a process. It is used to estimate how
   * long it will take to rerun a test and record it.
   */
  get longestMs(): number {
    return this.#longestMs;
  }

  /**
   * The duration of the most recent simulation, which is used to estimate how long the next simulation will take. It is
   * 0 until the first simulation has finished.
   */
  get lastMs(): number {
    return this.#lastMs;
  }

  /** Whether a test without a violation saw bad news, and is therefore the {@link representative}. */
  get hasBadNews(): boolean {
    return this.#withBadNews !== undefined;
  }

  /** The number of tests that either passed or showed a violation. */
  get decided(): number {
    return this.#verdicts.pass + this.#verdicts.violation;
  }

  get searched(): Searched {
    const { pass, violation, undecided, 'could-not-run': failed } = this.#verdicts;
    return {
      tests: pass + violation + undecided + failed,
      violations: violation,
      undecided,
      failed,
      seconds: Math.round(this.#seconds),
      elections: this.#elections,
      faults: Object.fromEntries([...this.#faults].toSorted(([, a], [, b]) => b - a)),
      states: this.#states.size,
      seeds: this.#seeds.ranges,
      signatures: Object.fromEntries(this.#signatures),
      counts: this.#counts,
    };
  }
}
