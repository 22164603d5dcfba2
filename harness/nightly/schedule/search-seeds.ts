import { jointVerdict, recordedOf, type Outcome } from '../../plan/divide-swarm.ts';
import type { RunVerdict } from '../../record/result.ts';
import { SeedSet } from '../../report/trend/seed-set.ts';
import { signaturesOf } from '../../report/trend/signature.ts';
import type { Searched } from '../../report/trend/trend.ts';
import { Child } from '../../run/child.ts';
import type { Tried as TriedRun } from '../../run/try-one.ts';
import type { NightTest } from './read-tests.ts';

/** A simulated test that left no files, with the signatures of its violation. */
export interface Tried
  extends Pick<TriedRun, 'options' | 'tookMs' | 'seconds' | 'elections' | 'faults' | 'states'>, Outcome {
  readonly signatures: readonly string[];
}

const FAILED: Omit<Tried, 'options' | 'tookMs'> = {
  verdict: 'could-not-run',
  signatures: [],
  seconds: 0,
  elections: 0,
  faults: [],
  states: [],
};

/**
 * Processes that run simulated tests, one for each concurrent request. They are kept for the next request, because a new one
 * spends most of a test's time on loading and compiling code.
 */
export class Searchers implements AsyncDisposable {
  readonly #idle: Child[] = [];
  readonly #stop: AbortSignal;

  /** @param stop ends the tests that are under way. They count as `could-not-run`, as do those whose process dies. */
  constructor(stop: AbortSignal) {
    this.#stop = stop;
  }

  /**
   * The tests that `labrys test` runs with this seed. See {@link recordedOf}. The time of the first one includes the start of a process.
   *
   * @param limitMs a swarm is cut short after about this time
   */
  async try(
    { system, options: given, test }: NightTest,
    seed: number,
    limitMs?: number,
  ): Promise<readonly Tried[]> {
    const began = performance.now();
    const options = { ...given, seed };
    const child = this.#idle.pop() ?? new Child({ runtime: 'sim', interrupts: { stop: this.#stop } });
    try {
      const tried = await child.call.search({ system, options, limitMs });
      const startMs = performance.now() - began - tried.reduce((sum, { tookMs }) => sum + tookMs, 0);
      this.#idle.push(child);
      return tried.map(({ violation, tookMs, ...figures }, index) => ({
        ...figures,
        tookMs: index === 0 ? startMs + tookMs : tookMs,
        signatures: violation
          ? signaturesOf({ ...violation.plan, night: { name: '', test } }, violation.result)
          : [],
      }));
    } catch {
      // The recorded run with the same seed explains it.
      await child[Symbol.asyncDispose]();
      return [{ ...FAILED, options, tookMs: performance.now() - began }];
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#idle.map((child) => child[Symbol.asyncDispose]()));
  }
}

/** A seed of a night, with the options of the one test that stands for it. */
export interface SeedTest extends Pick<Tried, 'options'> {
  readonly seed: number;
}

/** The results of one test's seeds. */
export class Search {
  readonly #verdicts = { pass: 0, violation: 0, undecided: 0, 'could-not-run': 0 };
  readonly #lastTests = new Map<RunVerdict, SeedTest>();
  readonly #seeds = new SeedSet();
  readonly #signatures = new Map<string, number>();
  readonly #faults = new Map<string, number>();
  readonly #states = new Set<string>();
  readonly #seen = new Set<string>();
  #crashed: SeedTest | undefined;
  #longestMs = 0;
  #seconds = 0;
  #elections = 0;

  /** Count the tests of a seed. Returns whether it is the first to show some violation, or the first that could not run. */
  add(seed: number, tests: readonly Tried[]): boolean {
    this.#seeds.add({ first: seed, count: 1 });
    const hasFailed = tests.some(({ verdict }) => verdict === 'violation' || verdict === 'could-not-run');
    for (const { verdict, seconds, elections, faults, states, signatures, options, tookMs } of tests) {
      // A seed that has failed is recorded as such, and does not stand for the others.
      if (!hasFailed) this.#lastTests.set(verdict, { seed, options });
      // The time of a violation includes its confirmation.
      if (verdict !== 'violation') this.#longestMs = Math.max(this.#longestMs, tookMs);
      for (const found of signatures) this.#signatures.set(found, (this.#signatures.get(found) ?? 0) + 1);
      this.#verdicts[verdict]++;
      this.#seconds += seconds;
      this.#elections += elections;
      for (const name of faults) this.#faults.set(name, (this.#faults.get(name) ?? 0) + 1);
      for (const state of states) this.#states.add(state);
    }
    const { verdict, signatures, hasCrashed, options } = recordedOf(tests);
    if (verdict === 'undecided' && hasCrashed) this.#crashed ??= { seed, options };
    const { size } = this.#seen;
    for (const found of verdict === 'could-not-run' ? [verdict] : signatures) this.#seen.add(found);
    return this.#seen.size > size;
  }

  /** The test that stands for all without a violation: the first with a crash, else the last one that passed, unless too many are undecided. */
  get representative(): SeedTest | undefined {
    const { pass, undecided } = this.#verdicts;
    const [passed, open] = [this.#lastTests.get('pass'), this.#lastTests.get('undecided')];
    return this.#crashed ?? (jointVerdict(pass, undecided) === 'pass' ? (passed ?? open) : (open ?? passed));
  }

  /** The time of the slowest test, which is usually the first one in a process. It takes about as long to record one. */
  get longestMs(): number {
    return this.#longestMs;
  }

  /** How many tests have passed or shown a violation. */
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
    };
  }
}
