import { jointVerdict, recordedOf } from '../../plan/divide-swarm.ts';
import type { RunVerdict } from '../../record/result.ts';
import { signaturesOf } from '../../report/trend/signature.ts';
import type { Searched } from '../../report/trend/trend.ts';
import { Child } from '../../run/child.ts';
import type { Tried as TriedRun } from '../../run/search.ts';
import type { NightTest } from './read-tests.ts';

/** A simulated test that left no files, with the signatures of its violation. */
export interface Tried extends Omit<TriedRun, 'violation'> {
  readonly signatures: readonly string[];
}

const FAILED: Tried = {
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

  /** The tests that `labrys test` runs with this seed. See {@link recordedOf}. */
  async try({ system, options, test }: NightTest, seed: number): Promise<readonly Tried[]> {
    const child = this.#idle.pop() ?? new Child({ runtime: 'sim', interrupts: { stop: this.#stop } });
    try {
      const tried = await child.call.search({ system, options: { ...options, seed } });
      this.#idle.push(child);
      return tried.map(({ violation, ...figures }) => ({
        ...figures,
        signatures: violation
          ? signaturesOf({ ...violation.plan, night: { name: '', test } }, violation.result)
          : [],
      }));
    } catch {
      // The recorded run with the same seed explains it.
      await child[Symbol.asyncDispose]();
      return [FAILED];
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#idle.map((child) => child[Symbol.asyncDispose]()));
  }
}

/** The results of one test's seeds. */
export class Search {
  readonly #verdicts = { pass: 0, violation: 0, undecided: 0, 'could-not-run': 0 };
  readonly #lastSeeds = new Map<RunVerdict, number>();
  readonly #faults = new Map<string, number>();
  readonly #states = new Set<string>();
  readonly #seen = new Set<string>();
  #crashedSeed: number | undefined;
  #seconds = 0;
  #elections = 0;

  /** Count the tests of a seed. Returns whether it is the first to show some violation, or the first that could not run. */
  add(seed: number, tests: readonly Tried[]): boolean {
    for (const { verdict, seconds, elections, faults, states } of tests) {
      this.#verdicts[verdict]++;
      this.#seconds += seconds;
      this.#elections += elections;
      for (const name of faults) this.#faults.set(name, (this.#faults.get(name) ?? 0) + 1);
      for (const state of states) this.#states.add(state);
    }
    const { verdict, signatures, hasCrashed } = recordedOf(tests);
    if (verdict === 'undecided' && hasCrashed) this.#crashedSeed ??= seed;
    this.#lastSeeds.set(verdict, seed);
    const { size } = this.#seen;
    for (const found of verdict === 'could-not-run' ? [verdict] : signatures) this.#seen.add(found);
    return this.#seen.size > size;
  }

  /** The seed that stands for all tests without a violation: the first with a crash, else the last one that passed, unless too many are undecided. */
  get lastSeed(): number | undefined {
    const { pass, undecided } = this.#verdicts;
    const [passed, open] = [this.#lastSeeds.get('pass'), this.#lastSeeds.get('undecided')];
    return (
      this.#crashedSeed ?? (jointVerdict(pass, undecided) === 'pass' ? (passed ?? open) : (open ?? passed))
    );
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
    };
  }
}
