import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { RunVerdict } from '../record/result.ts';
import type { Searched } from '../report/trend/trend.ts';
import { jointVerdict, recordedOf } from '../plan/divide-swarm.ts';
import type { TestOptions } from '../cli/test-command.ts';
import { startNode } from './run-test.ts';

/** The arguments of a simulated `labrys test`, with its seed. */
export interface SearchRequest {
  readonly system: string;
  readonly options: TestOptions;
  /** See {@link TrendLine.test}. */
  readonly test: string;
}

/** What remains of a simulated test that was judged without leaving files. */
export interface Tried {
  readonly verdict: RunVerdict;
  readonly signatures: readonly string[];
  /** Of virtual time. */
  readonly seconds: number;
  readonly elections: number;
  /** The name of each injected fault. */
  readonly faults: readonly string[];
  readonly states: readonly string[];
}

const FAILED: Tried = {
  verdict: 'could-not-run',
  signatures: [],
  seconds: 0,
  elections: 0,
  faults: [],
  states: [],
};

/** Fewer full garbage collections, and no threads for them, because every processor runs a test. They save 7 % together. */
const V8_FLAGS = ['--initial-old-space-size=256', '--single-threaded-gc'];

/**
 * Processes that run simulated tests, one for each concurrent request. They are kept for the next request, because a new one
 * spends most of a test's time on loading and compiling code.
 */
export class Searchers implements AsyncDisposable {
  readonly #idle = new Set<ChildProcess>();
  readonly #stop: AbortSignal;

  /** @param stop ends the tests that are under way. They count as `could-not-run`, as do those whose process dies. */
  constructor(stop: AbortSignal) {
    this.#stop = stop;
  }

  /** The tests that `labrys test` runs for these arguments. See {@link recordedOf}. */
  async try(request: SearchRequest): Promise<readonly Tried[]> {
    const [child = this.#start()] = this.#idle;
    this.#idle.delete(child);
    const { promise, resolve } = Promise.withResolvers<readonly Tried[] | undefined>();
    const fail = (): void => resolve(undefined);
    this.#stop.addEventListener('abort', fail);
    child.on('message', resolve).on('exit', fail).on('error', fail).send(request);
    const tried = await promise;
    child.off('message', resolve).off('exit', fail).off('error', fail);
    this.#stop.removeEventListener('abort', fail);
    if (tried === undefined) child.kill('SIGKILL');
    else this.#idle.add(child);
    return tried ?? [FAILED];
  }

  #start(): ChildProcess {
    const program = new URL('./search-process.ts', import.meta.url);
    const child = startNode(program, [], ['ignore', 'ignore', 'ignore', 'ipc'], { flags: V8_FLAGS });
    return child.on('exit', () => this.#idle.delete(child));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const ended = [...this.#idle].map((child) => once(child, 'exit'));
    for (const child of this.#idle) child.kill('SIGKILL');
    await Promise.all(ended);
  }
}

/** The results of one test's seeds. */
export class Search {
  readonly #verdicts = { pass: 0, violation: 0, undecided: 0, 'could-not-run': 0 };
  readonly #lastSeeds = new Map<RunVerdict, number>();
  readonly #faults = new Map<string, number>();
  readonly #states = new Set<string>();
  readonly #seen = new Set<string>();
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
    const { verdict, signatures } = recordedOf(tests);
    this.#lastSeeds.set(verdict, seed);
    const { size } = this.#seen;
    for (const found of verdict === 'could-not-run' ? [verdict] : signatures) this.#seen.add(found);
    return this.#seen.size > size;
  }

  /** The seed that stands for all tests without a violation: the last one that passed, unless too many are undecided. */
  get lastSeed(): number | undefined {
    const { pass, undecided } = this.#verdicts;
    const [passed, open] = [this.#lastSeeds.get('pass'), this.#lastSeeds.get('undecided')];
    return jointVerdict(pass, undecided) === 'pass' ? (passed ?? open) : (open ?? passed);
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
