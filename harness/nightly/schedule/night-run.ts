import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { escapeControls } from 'knossos-js/results';
import { readPlan } from '../../record/plan-file.ts';
import { REPLAYS } from '../../report/trend/absence.ts';
import { registerRun } from '../../provision/run-registry.ts';
import { seeded } from '../../random.ts';
import { plural, systemName } from '../../report/format.ts';
import { describeSearch, shortName } from '../reports/sentences.ts';
import { EarlierViolations } from './earlier-violations.ts';
import type { Campaign } from '../campaign/campaign.ts';
import { regressionOf } from '../../report/trend/regression.ts';
import { signaturesOf, standingOf } from '../../record/signature.ts';
import { isSameRun, knownAs, trendLine, type Replays, type TrendLine } from '../../report/trend/trend.ts';
import { renderRun } from '../../report/report.ts';
import { readVerdict } from '../../report/run-files.ts';
import { divideSwarm, testOfSwarm } from '../../plan/swarm/divide.ts';
import { hasNewViolation, isOpenEnded, recordedOf } from '../../plan/swarm/outcome.ts';
import { isSwarm } from '../../plan/parse.ts';
import type { TestOptions } from '../../plan/test-options.ts';
import type { Scheduler } from '../../run/scheduler.ts';
import { HEAVY_PROCESSORS } from '../../run/side-by-side.ts';
import { NO_COUNTS } from '../../run/swarm-totals.ts';
import { selectTest } from '../../run/test-system.ts';
import type { Selected, Trial } from '../../run/try-one.ts';
import { ThreadPolicy } from '../../run/thread-policy.ts';
import { localCommand } from '../../support/hints.ts';
import type { Interrupts } from '../../support/interrupt.ts';
import { investigate } from '../origin/investigate.ts';
import { removeRun, type KeptRuns } from '../keep/kept-runs.ts';
import { NightReports } from '../reports/night-reports.ts';
import type { NightTest } from './read-tests.ts';
import { removeIfFull } from '../../record/full-disk.ts';
import { checkInterruptedRuns, runGuarded, type Ended, type TestRequest } from './run-guarded.ts';
import {
  fitsAnotherSeed,
  timeForFirstSeed,
  timeForSeeds,
  type NightBudget,
  type SeedCost,
} from './budget.ts';
import { asSeedTrial, Search, triedTests, withTrial, type SeedTrial } from './search-seeds.ts';
import type { NightRecord } from '../campaign/night-record.ts';
import { runInTerminal } from '../reports/terminal.ts';
import { withSeed } from '../../support/shell-words.ts';

/**
 * If there is no budget, this is how long a test may run with new seeds to confirm that a violation is fixed. Later
 * nightly runs continue where it left off.
 */
const CONFIRMATION_MS = 5 * 60_000;
/**
 * The length of a time slice, that is, how long a simulated test may keep trying seeds before another test is
 * scheduled.
 */
const TURN_MS = 10_000;
/** How often progress is printed while a test is being simulated with many seeds. */
const PROGRESS_MS = 60_000;

interface NightRequest {
  readonly record: NightRecord;
  readonly seed: number;
  /** How long each test took, in seconds. The map is updated as tests finish. */
  readonly seconds: Map<string, number>;
  readonly budget: NightBudget;
  readonly stopOnViolation: boolean;
  readonly scheduler: Scheduler;
  readonly shrinkMs: number;
  readonly keep: KeptRuns | undefined;
  readonly print: (line: string) => void;
  readonly interrupted: Interrupts;
}

/** A run to record: a test, its seed, and the reason for running it. */
type Job = { readonly test: NightTest; readonly seed: number } & (
  | {
      /** Runs the test with a new seed. For a simulated swarm, the test to record has yet to be selected. */
      readonly kind: 'new';
      /** Called with the result of each test of a simulated swarm. */
      readonly onTried?: (tried: Trial) => void;
    }
  | {
      /** Runs a seed that showed a violation in an earlier nightly run. */
      readonly kind: 'repetition';
      /** The options of the swarm's test that found the violation, or `undefined` to run the whole test again. */
      readonly options: TestOptions | undefined;
    }
  | {
      /** Reruns a test that failed in memory, in order to confirm the failure. It may start after the budget is spent. */
      readonly kind: 'confirmation';
      readonly tried: SeedTrial;
    }
  | {
      /**
       * Reruns one simulation to represent all of the test's in-memory simulations. It may start after the budget is
       * spent, and only a second Ctrl-C interrupts it.
       */
      readonly kind: 'representative';
      readonly tried: SeedTrial;
    }
);

/**
 * A unit of work for one test, such as running it with a new seed. These units are scheduled round-robin across the
 * tests.
 */
interface Turn {
  readonly test: NightTest;
  readonly run: () => Promise<unknown>;
}

/**
 * Runs the tests of a nightly run. If there is a time budget, the tests are repeated with new seeds as long as there is
 * time for another run. A simulated test then performs a search, which means that it tries many seeds in memory, in
 * long-lived processes. Only the seeds that are worth keeping are rerun and recorded.
 *
 * A test starts only if it is expected to finish within the {@link NightBudget} and still leave time for those recorded
 * runs. If that estimate is wrong, the runs in progress are interrupted and then killed. If there is no time to record
 * the result of a search, a line is added to `trend.jsonl` but no directory is created.
 */
export class NightRun {
  readonly #reports: NightReports;
  readonly #request: NightRequest;
  /** Aborted by the first Ctrl-C, or when the budget is spent. */
  readonly #stop: AbortSignal;
  readonly #threads = new ThreadPolicy();
  #tests: readonly NightTest[] = [];
  readonly #ended = new Set<string>();
  /** The names of the runs that have ended. */
  readonly #runs = new Set<string>();
  /** The violations that have already been investigated, each identified by its test and its signature. */
  readonly #investigated = new Set<string>();
  /** Maps each test to the last new seed that was assigned to it. */
  readonly #seeds = new Map<NightTest, number>();
  #earlier = new EarlierViolations([]);
  /** The summary of each test's latest run (`#last`), and of its latest run that passed (`#lastPass`). */
  readonly #last = new Map<string, TrendLine>();
  readonly #lastPass = new Map<string, TrendLine>();
  readonly #searches = new Map<NightTest, { search: Search; printedMs: number }>();
  /**
   * The tests whose command line or files turned out to be invalid. They are not retried with other seeds. Swarms are
   * never added to this set, because a different seed may make a swarm valid.
   */
  readonly #wrong = new Set<NightTest>();
  /** True if `--stop-on-violation` was given and a violation has been found, so no more seeds are tried. */
  #isStopped = false;

  constructor(request: NightRequest) {
    this.#request = request;
    this.#stop = AbortSignal.any([request.interrupted.stop, request.budget.spent]);
    this.#reports = new NightReports(request.record, request.print);
  }

  async run(tests: readonly NightTest[]): Promise<void> {
    this.#tests = tests;
    await this.#reports.write();
    const { record, budget } = this.#request;
    const { states } = await record.campaign();
    this.#earlier = new EarlierViolations(states.filter(({ last }) => last.night !== record.plan.night));
    const forEach = (some: readonly NightTest[], run: (test: NightTest) => Promise<unknown>): Promise<void> =>
      this.#take(some.values().map((test) => ({ test, run: () => run(test) })));
    if (budget.isLimited) {
      await this.#take(this.#turnsInBudget());
      await forEach([...this.#searches.keys()], (test) => this.#recordSearch(test));
      await this.#noteTestsWithoutTime();
    } else {
      await forEach(tests, (test) => this.#runNewSeed(test));
      await forEach(tests, (test) => this.#confirmFixes(test));
    }
  }

  /**
   * Runs the units of work that the iterator yields, several at a time. The iterator yields `undefined` whenever there
   * is currently nothing to do.
   */
  #take(turns: Iterator<Turn | undefined, undefined>): Promise<void> {
    return this.#request.scheduler.runAll(
      () => turns.next().value,
      ({ test }) => sizeOf(test),
      ({ run }) => run(),
    );
  }

  /** Writes the final reports. They also include any results that killed nightly runs have left behind. */
  async end(): Promise<Campaign> {
    const { record, interrupted } = this.#request;
    const running = await record.runningNights();
    await checkInterruptedRuns(record.results, (night) => running.has(night), interrupted);
    await record.takeOver();
    await this.#makeRoom();
    record.release();
    // Retry any writes to `trend.jsonl` that failed earlier.
    record.add();
    return this.#reports.write({ hasEnded: true });
  }

  /**
   * Yields the work for a nightly run that has a time budget. First, every test runs once. Next, the seeds that
   * triggered violations in earlier nightly runs are rerun. After that, the tests take turns trying new seeds for as
   * long as the budget allows.
   */
  *#turnsInBudget(): Generator<Turn | undefined, never> {
    const turnOf = (test: NightTest): Turn => ({
      test,
      run: () => (isSimulated(test) ? this.#search(test) : this.#runNewSeed(test)),
    });
    yield* this.#tests.map(turnOf);
    yield* this.#tests.map((test) => ({ test, run: () => this.#repeatEarlierSeeds(test) }));
    for (;;) {
      let isIdle = true;
      for (const test of this.#tests) {
        if (!this.#hasTimeForSeed(test)) continue;
        isIdle = false;
        yield turnOf(test);
      }
      if (isIdle) yield undefined;
    }
  }

  /** The time that is left for trying new seeds. See {@link timeForSeeds}. */
  get #remainingMs(): number {
    const { budget, scheduler } = this.#request;
    const longestMs = [...this.#searches.values()].map(({ search }) => search.longestMs);
    return timeForSeeds(budget, longestMs, scheduler.processors);
  }

  /** Returns how long the latest run of a test took, or `undefined` if it has never run. */
  #runMs({ test }: NightTest): number | undefined {
    const seconds = this.#request.seconds.get(test);
    return seconds === undefined ? undefined : 1000 * seconds;
  }

  #hasTimeForSeed(test: NightTest): boolean {
    if (test.problem !== undefined || this.#wrong.has(test) || this.#isStopped || this.#stop.aborted)
      return false;
    const cost: SeedCost = isSimulated(test)
      ? { kind: isDivided(test) ? 'swarm' : 'simulation', lastMs: this.#searchOf(test).search.lastMs }
      : { kind: 'real', lastMs: this.#runMs(test) };
    return fitsAnotherSeed(this.#remainingMs, cost);
  }

  /**
   * Returns the next seed for a test. Seeds are consecutive, so that a swarm generates every kind of test in turn.
   *
   * If the test has an unfixed violation, seeds that the test has already used are skipped, because they would add no
   * evidence of a fix. As an exception, the test's first seed in a nightly run is never skipped, unless it is to be
   * simulated in memory (`isSearched`).
   */
  #nextSeed(test: NightTest, { isSearched = false } = {}): number {
    const last = this.#seeds.get(test);
    const first = test.options.seed ?? seeded(this.#request.seed).fork(`${test.test} 0`).below(1_000_000);
    const next = last === undefined ? first : last + 1;
    const seed =
      (last === undefined && !isSearched ? next : this.#earlier.firstUnused(test.test, next)) % 2 ** 32;
    this.#seeds.set(test, seed);
    return seed;
  }

  async #runNewSeed(test: NightTest): Promise<TrendLine | undefined> {
    // An invalid command line takes no time to report, so it is reported even if the budget is spent.
    if ((test.problem === undefined ? this.#stop : this.#request.interrupted.stop).aborted) return undefined;
    const seed = this.#nextSeed(test);
    const known: SeedTrial[] = [];
    const onTried = (tried: Trial): void =>
      void (tried.isKnown && known.push(asSeedTrial(test.test, tried, 0)));
    const line = await this.#runJob({ kind: 'new', test, seed, onTried });
    await this.#recordKnown(test, seed, known);
    if (line && standingOf(line) === 'violation') await this.#findOtherViolations(test, seed, Infinity, line);
    return line;
  }

  /**
   * Records the first of these tests that shows each known problem, unless this nightly run has recorded it already. The
   * reports know only the recorded runs, so they would otherwise miss all problems of a swarm but the first.
   */
  async #recordKnown(test: NightTest, seed: number, tests: readonly SeedTrial[]): Promise<void> {
    for (const tried of tests) {
      const isNew = tried.isKnown && tried.known?.some((one) => !this.#earlier.hasShown(test.test, one));
      if (isNew && !this.#stop.aborted) await this.#runJob({ kind: 'confirmation', test, seed, tried });
    }
  }

  /**
   * Simulates a test with new seeds for one time slice, after which another test is scheduled. In its first time slice,
   * a test tries only one seed, so that every test gets to run early on.
   */
  async #search(test: NightTest): Promise<void> {
    const { scheduler, print } = this.#request;
    if (this.#stop.aborted) return;
    const state = this.#searchOf(test);
    const until = performance.now() + (this.#seeds.has(test) ? TURN_MS : 0);
    if (state.search.longestMs > 0) await this.#trySeed(test);
    // A swarm with a seeded bug has no time limit other than the budget, because it needs all of its tests to find the
    // bug.
    else if (test.options.bug !== undefined) await this.#trySeed(test, Infinity);
    else
      await this.#trySeed(
        test,
        timeForFirstSeed(this.#remainingMs, this.#tests.length, scheduler.processors),
      );
    while (performance.now() < until && this.#hasTimeForSeed(test)) await this.#trySeed(test);
    if (performance.now() < state.printedMs + PROGRESS_MS || !this.#hasTimeForSeed(test)) return;
    state.printedMs = performance.now();
    print(escapeControls(`  ${shortName(test.test)}: ${describeSearch(state.search.searched)}`));
    // Record a run now, so that the test appears in the reports even if the nightly run is killed.
    if (!this.#last.has(test.test)) await this.#recordSearch(test);
  }

  #searchOf(test: NightTest): { readonly search: Search; printedMs: number } {
    const state = this.#searches.get(test) ?? { search: new Search(), printedMs: performance.now() };
    this.#searches.set(test, state);
    return state;
  }

  /**
   * Simulates a test in memory with its next seed. If that reveals a failure that has not been seen before, the seed is
   * rerun with `labrys test` to record it.
   *
   * @param limitMs the time limit. A swarm does not start another test that would probably exceed this limit.
   */
  async #trySeed(test: NightTest, limitMs = this.#remainingMs): Promise<void> {
    const seed = this.#nextSeed(test, { isSearched: true });
    const { search } = this.#searchOf(test);
    const until = performance.now() + limitMs;
    do {
      const tests = await this.#simulate(test, seed, until);
      if (tests.length === 0 || this.#request.interrupted.stop.aborted) return;
      const tried = recordedOf(tests);
      let line: TrendLine | undefined;
      const job = { kind: 'confirmation', test, seed, tried } as const;
      const isReal = await search.recordIfNew(tried, async () => {
        line = await this.#recordFailure(job);
        return !(tried.hasReused && line !== undefined && !isFailure(line));
      });
      if (isReal) search.add(seed, tests);
      else this.#threads.distrust();
      if (line !== undefined) await this.#followUp(job, line);
      if (isReal) await this.#recordKnown(test, seed, tests);
      if (isReal && hasNewViolation(tried)) await this.#findOtherViolations(test, seed, until);
      if (isReal) return;
    } while (!this.#stop.aborted);
  }

  /**
   * Simulates all tests of a swarm that has found a violation, so that a frequent bug does not hide the others. Records
   * the first test with each signature that this nightly run has not seen.
   *
   * @param first the run that has the swarm's totals up to its first violation, which are then completed
   */
  async #findOtherViolations(test: NightTest, seed: number, until: number, first?: TrendLine): Promise<void> {
    const { record, scheduler, stopOnViolation } = this.#request;
    if (stopOnViolation || !isDivided(test) || !isOpenEnded(test.options) || this.#stop.aborted) return;
    const lines = record.read().filter((line) => line.night === record.plan.night && line.test === test.test);
    // A known problem must not hide a different bug that has the same signature.
    const seen = new Set(
      lines.flatMap((line) => line.signatures?.filter((one) => !knownAs(line, one)) ?? []),
    );
    const [news, known]: [SeedTrial[], SeedTrial[]] = [[], []];
    let counts = NO_COUNTS;
    {
      using searchWorker = scheduler.searchWorker();
      for await (const tried of triedTests(test, seed, { threads: this.#threads, searchWorker, after: [] })) {
        counts = withTrial(counts, tried);
        if (tried.isKnown) known.push(tried);
        const unseen = tried.unknown?.filter((signature) => !seen.has(signature)) ?? [];
        if (unseen.length > 0) news.push(tried);
        for (const signature of unseen) seen.add(signature);
        if (this.#stop.aborted || performance.now() + tried.tookMs > until) break;
      }
    }
    if (first?.swarm && counts.tests > first.swarm.tests) record.add({ ...first, swarm: counts });
    for (const tried of news) await this.#runJob({ kind: 'confirmation', test, seed, tried });
    await this.#recordKnown(test, seed, known);
  }

  /**
   * Simulates one seed, and returns the results of the tests that finished in time. For a swarm, one seed produces
   * several tests. If a swarm with a seeded bug was cut short, the result is empty, so that the swarm does not count as
   * having missed the bug.
   */
  async #simulate(test: NightTest, seed: number, until: number): Promise<readonly SeedTrial[]> {
    const { scheduler, budget } = this.#request;
    using searchWorker = scheduler.searchWorker();
    const tests: SeedTrial[] = [];
    let isCutShort = false;
    for await (const tried of triedTests(test, seed, { threads: this.#threads, searchWorker })) {
      const isKilled = tried.result === undefined && budget.overdue.aborted;
      if (!isKilled) tests.push(tried);
      if (!isKilled && isFailure(tried) && !tried.isKnown) break;
      isCutShort = isKilled || this.#stop.aborted || performance.now() + tried.tookMs > until;
      if (isCutShort) break;
    }
    return isCutShort && test.options.bug !== undefined && isDivided(test) ? [] : tests;
  }

  /**
   * Reruns a test that failed when it was simulated in memory, this time in a new process with fresh threads. A
   * violation is reported only if the rerun reproduces it.
   */
  async #recordFailure(job: Extract<Job, { kind: 'confirmation' }>): Promise<TrendLine | undefined> {
    const { tried, seed } = job;
    const line = await this.#record(job);
    if (line === undefined || this.#request.interrupted.stop.aborted || line.budgetEndedBefore) return line;
    const isExplained = tried.hasReused && !isFailure(line);
    if (line.verdict !== tried.verdict && line.verdict !== 'violation' && !isExplained)
      this.#withoutRun(job, dependsOnEarlierTests(seed));
    return line;
  }

  /**
   * Records one run to stand in for all of a test's in-memory simulations that found no violation. Also saves the
   * statistics of those simulations.
   */
  async #recordSearch(test: NightTest): Promise<void> {
    const { representative } = this.#searchOf(test).search;
    // Perform this short run even after the first Ctrl-C, because the reports would otherwise not show that the test
    // passed.
    if (representative !== undefined && !this.#request.interrupted.abandon.aborted)
      await this.#runJob({ kind: 'representative', test, ...representative });
    this.#recordFigures(test);
  }

  /** Adds a line to `trend.jsonl` for every test that did not get to run before the time budget was used up. */
  async #noteTestsWithoutTime(): Promise<void> {
    if (this.#request.interrupted.stop.aborted) return;
    for (const test of this.#tests.filter((one) => !this.#last.has(one.test))) {
      const job: Job = { kind: 'new', test, seed: this.#seeds.get(test) ?? this.#nextSeed(test) };
      await this.#followUp(job, this.#outOfTime(job));
    }
  }

  /** Adds the statistics of a test's in-memory simulations to the test's latest line in `trend.jsonl`. */
  #recordFigures(test: NightTest): void {
    const { record } = this.#request;
    const [last, search] = [this.#last.get(test.test), this.#searches.get(test)?.search];
    if (!last || !search) return;
    record.add({ ...(record.read().find(({ run }) => run === last.run) ?? last), searched: search.searched });
  }

  /**
   * Reruns a test with the seeds that triggered violations in earlier nightly runs. A seed is skipped if its violation
   * has already reappeared in this nightly run.
   */
  async #repeatEarlierSeeds(test: NightTest): Promise<void> {
    for (const { last } of this.#earlier.absentFrom(test.test)) {
      const { seed, derivedSeed } = last;
      // For a swarm, rerun only the test that found the violation.
      const options = testOfSwarm({ ...test.options, seed }, derivedSeed);
      const isAbsent = (): boolean =>
        this.#earlier.absentFrom(test.test).some((one) => isSameRun(one.last, last));
      for (
        let runs = this.#earlier.repetitionsOf(last);
        isAbsent() && runs < (isExact(test) ? 1 : REPLAYS);
        runs++
      ) {
        const expectedMs = this.#runMs(test) ?? 0;
        if (this.#stop.aborted || this.#remainingMs < expectedMs) return;
        const line = await this.#runJob({ kind: 'repetition', test, seed, options });
        if (line === undefined || standingOf(line) === 'could-not-run') return;
      }
    }
  }

  /**
   * If a test's earlier violations have not reappeared, runs it with more seeds until they can be declared fixed. This
   * is used when the nightly run has no budget.
   */
  async #confirmFixes(test: NightTest): Promise<void> {
    const { record, interrupted, print } = this.#request;
    const canRun = (): boolean =>
      !interrupted.stop.aborted &&
      standingOf(this.#last.get(test.test) ?? { verdict: 'could-not-run' }) !== 'could-not-run';
    if (canRun()) await this.#repeatEarlierSeeds(test);
    if (this.#earlier.absentFrom(test.test).length === 0) return;
    const { states } = await record.campaign();
    const lacking = states.flatMap(({ signature, open }) =>
      open.flatMap(({ last, needed, fresh }) =>
        last.test === test.test ? { signature, tests: needed - fresh } : [],
      ),
    );
    const neededTests = (): number =>
      Math.max(0, ...lacking.map(({ signature, tests }) => (this.#earlier.isAbsent(signature) ? tests : 0)));
    if (neededTests() > 0 && canRun())
      print(
        escapeControls(
          `  ${shortName(test.test)}: running ${plural(neededTests(), 'more test')} to see whether an earlier violation is fixed`,
        ),
      );
    const until = performance.now() + CONFIRMATION_MS;
    // An undecided run is no evidence that the violation is fixed. If most runs are undecided, more of them will not
    // help, so give up after twice the required number.
    for (let [seeds, decided] = [0, 0]; decided < neededTests() && seeds < 2 * neededTests(); seeds++) {
      if (!canRun() || performance.now() > until) break;
      if (isSimulated(test)) {
        await this.#trySeed(test, until - performance.now());
        ({ decided } = this.#searchOf(test).search);
      } else if ((await this.#runNewSeed(test))?.verdict !== 'undecided') decided++;
    }
    if (this.#searches.get(test)?.search.hasBadNews) await this.#recordSearch(test);
    else this.#recordFigures(test);
  }

  async #runJob(job: Job): Promise<TrendLine | undefined> {
    const line = await this.#record(job);
    if (line === undefined) return undefined;
    const others = this.#otherViolations(line);
    const followed = await this.#followUp(job, line);
    for (const other of others) await this.#followUp(job, other);
    return followed;
  }

  /**
   * A swarm on real nodes goes on after a violation, so it may have more runs with violations than the one that
   * represents it. Registers those runs, and returns the ones that are the first of this nightly run with a signature.
   */
  #otherViolations({ night, test, seed, verdict }: TrendLine): readonly TrendLine[] {
    if (verdict !== 'violation') return [];
    const isOther = (line: TrendLine): boolean =>
      line.night === night &&
      line.test === test &&
      line.seed === seed &&
      line.verdict === verdict &&
      !this.#runs.has(line.run);
    const news: TrendLine[] = [];
    for (const line of this.#request.record.read().filter(isOther)) {
      if (line.signatures?.some((signature) => this.#earlier.isAbsent(signature))) news.push(line);
      this.#runs.add(line.run);
      this.#earlier.add(line);
    }
    return news;
  }

  /** Runs a test and records its result. Any failure affects only this test. */
  async #record(job: Job): Promise<TrendLine | undefined> {
    const line = await this.#lineOf(job).catch((error: Error) => this.#withoutRun(job, error.message));
    if (line === undefined) return undefined;
    if (standingOf(line) === 'violation' && this.#request.stopOnViolation) this.#isStopped = true;
    this.#earlier.add(line);
    if (line.verdict === 'pass' && job.kind !== 'repetition') this.#keepOnly(line);
    // Write the reports now, so that they show a violation without waiting for the runs that try to reproduce it.
    await this.#reports.write();
    return line;
  }

  /**
   * Tries to reproduce an unexpected violation and to find the change that introduced it, as far as time allows. Then
   * prints the result.
   */
  async #followUp(job: Job, recorded: TrendLine): Promise<TrendLine> {
    const { record, print } = this.#request;
    const { test } = job.test;
    let line = recorded;
    if (standingOf(line) === 'violation' && line.bug === undefined && !this.#stop.aborted) {
      const replays =
        job.kind === 'repetition' || isExact(job.test)
          ? undefined
          : await this.#replay(line, job).catch(() => undefined);
      if (replays) record.add((line = { ...line, replays }));
      await this.#investigate(line, job.test).catch((error: Error) =>
        print(escapeControls(`The search for the origin of the violation failed: ${error.message}`)),
      );
      await this.#reports.write();
    }
    const isFirst = !this.#ended.has(test);
    // This run used up the time budget before it reached a verdict, so keep the verdict from the test's earlier runs.
    if (line.budgetEndedBefore === 'verdict' && !isFirst) return line;
    this.#ended.add(test);
    this.#last.set(test, line);
    const progress = isFirst ? `  (${this.#ended.size} of ${this.#tests.length})` : '';
    print(`${runInTerminal(line)}${progress}`);
    return line;
  }

  /**
   * Removes the directory of the test's previous passing run in this nightly run, so that only the latest is kept. Its
   * line in `trend.jsonl` remains.
   */
  #keepOnly(pass: TrendLine): void {
    const previous = this.#lastPass.get(pass.test);
    if (!this.#runs.has(pass.run)) return;
    this.#lastPass.set(pass.test, pass);
    if (previous !== undefined) this.#removeFolder(previous.run);
  }

  #removeFolder(run: string): void {
    const { record, print } = this.#request;
    // `--keep` may have removed the directory already.
    if (!existsSync(join(record.results, run))) return;
    const problem = removeRun(record.results, run);
    if (problem !== undefined) print(escapeControls(problem));
  }

  /**
   * Runs a test and returns its line in `trend.jsonl`, or `undefined` if the test was interrupted before it started.
   */
  async #lineOf(job: Job): Promise<TrendLine | undefined> {
    const { test, seed } = job;
    const { record, interrupted, seconds, budget, scheduler, stopOnViolation } = this.#request;
    const { results, plan } = record;
    if (test.problem !== undefined) return this.#withoutRun(job, test.problem);
    // If the simulation passed in memory, start the recorded rerun only if it can finish within the budget. If the
    // simulation failed, start the rerun as long as any time is left, because the failure needs to be confirmed.
    const isPass = job.kind === 'representative' && job.tried.verdict === 'pass';
    const neededMs = isPass ? this.#searchOf(test).search.longestMs : 0;
    if (budget.untilOverdueMs <= neededMs) return this.#outOfTime(job);
    const start = performance.now();
    const selected = await this.#select(job);
    if (!isRerun(job) && this.#stop.aborted) {
      if (!selected || selected.verdict !== 'violation' || selected.isKnown || !budget.spent.aborted)
        return undefined;
      const command = localCommand(withSeed(test.test, seed));
      return this.#withoutRun(
        job,
        budget.unconfirmed(selected.sentence ?? '', command),
        undefined,
        'confirmation',
      );
    }
    const attempt = async (): Promise<Ended> => {
      await this.#makeRoom();
      const ended = await runGuarded({
        ...this.#requestOf(job),
        results,
        night: { name: plan.night, test: test.test, seed },
        selected,
        processors: isSimulated(test) ? 1 : Math.min(scheduler.processors, sizeOf(test)),
        // A test runs to its end while it has a violation that is not fixed. If it stopped at the first violation, a
        // later one would appear to be fixed.
        reported: this.#earlier.signaturesOf(test.test),
        keepsGoing: !stopOnViolation,
        onViolation: () => void this.#reports.write(),
      });
      if (ended.run !== undefined) this.#runs.add(ended.run);
      if (ended.run !== undefined && couldNotRun(ended)) removeIfFull(join(results, ended.run));
      return ended;
    };
    let ended = await attempt();
    const isWrong = 'isWrong' in ended && ended.isWrong;
    if (isWrong && !isSwarm(test.options.nemesis)) this.#wrong.add(test);
    // Retry once, unless the command line is invalid. A run that actually tested something is never retried.
    if (couldNotRun(ended) && !isWrong && !this.#stop.aborted) {
      const first = record.read().find(({ run }) => run === ended.run);
      ended = await attempt();
      if (first && ended.verdict !== undefined && !ended.isCutShort)
        record.add({ ...first, isRetried: true });
    }
    if (ended.run === undefined && interrupted.stop.aborted) return undefined;
    // If `ended.run` is undefined, the run never started. Its process may have been interrupted while it was still
    // loading, in which case it exits at once. Treat such a run as having been cut short.
    const isCutShort = ended.isCutShort || (ended.run === undefined && !isRerun(job));
    if (isCutShort && budget.spent.aborted) return this.#outOfTime(job, ended.run);
    seconds.set(test.test, (performance.now() - start) / 1000);
    if (ended.verdict === undefined) return this.#withoutRun(job, ended.sentence, ended.run);
    // The run has already added its own line to `trend.jsonl`, unless the disk was full.
    const written = record.read().find(({ run }) => run === ended.run);
    if (written !== undefined) return written;
    const line = trendLine(readPlan(join(results, ended.run)), ended);
    record.add(line);
    return line;
  }

  /**
   * A simulated swarm consists of several tests, and this method selects the one to record as the swarm's result. If it
   * returns `undefined`, for example because the simulations failed, the child process that records the run makes the
   * selection instead.
   */
  async #select(job: Job): Promise<Selected | undefined> {
    const { test, seed } = job;
    const { scheduler } = this.#request;
    const threads = this.#threads;
    if (job.kind === 'representative' && job.tried.verdict === 'pass') {
      const { options, verdict, result } = job.tried;
      return { options, verdict, sentence: result?.sentence, isDistrusted: threads.isDistrusted };
    }
    if (chosenOptionsOf(job) !== undefined || !isDivided(test)) return undefined;
    using searchWorker = scheduler.searchWorker();
    const swarm = { system: test.system, options: { ...test.options, seed } };
    const onTried = job.kind === 'new' ? job.onTried : undefined;
    return await selectTest(swarm, { threads, searchWorker, scheduler }, { onTried }).catch(() => undefined);
  }

  #requestOf(job: Job): Pick<TestRequest, 'system' | 'options' | 'interrupts'> {
    const { interrupted, budget } = this.#request;
    const { abandon } = interrupted;
    const stops = {
      new: this.#stop,
      repetition: this.#stop,
      confirmation: interrupted.stop,
      representative: abandon,
    };
    return {
      system: job.test.system,
      options: chosenOptionsOf(job) ?? { ...job.test.options, seed: job.seed },
      interrupts: { stop: stops[job.kind], abandon, kill: budget.overdue },
    };
  }

  /**
   * Adds a line to `trend.jsonl` for a job that ran out of time. If the test has already been simulated in memory, the
   * line reports the result of that simulation.
   */
  #outOfTime(job: Job, run?: string): TrendLine {
    const { record, budget } = this.#request;
    if (!isRerun(job)) return this.#withoutRun(job, budget.tooShort, run, 'verdict');
    const { plan, result } = job.tried;
    if (plan === undefined || result === undefined) return this.#withoutRun(job, budget.tooShort, run);
    if (run !== undefined) this.#removeFolder(run);
    if (standingOf(result) === 'violation')
      return this.#withoutRun(
        job,
        budget.unconfirmed(result.sentence, localCommand(plan.reproduce)),
        `${this.#nameWithoutRun(job.test)}-${plan.seed}`,
        'confirmation',
      );
    const night = { name: record.plan.night, test: job.test.test, seed: job.seed };
    const line = {
      ...trendLine({ ...plan, night }, result),
      run: `${this.#nameWithoutRun(job.test)}-${plan.seed}`,
    };
    record.add(line);
    return line;
  }

  #nameWithoutRun({ test }: NightTest): string {
    const { night, tests } = this.#request.record.plan;
    return `${night}-without-run-${tests.findIndex((one) => one.test === test)}`;
  }

  async #makeRoom(): Promise<void> {
    const { record, keep } = this.#request;
    await keep?.makeRoom(this.#runs);
    record.reserve();
  }

  /** Adds a line to `trend.jsonl` for a test that produced no result. `sentence` gives the reason. */
  #withoutRun(
    { test, seed }: Job,
    sentence: string,
    run?: string,
    budgetEndedBefore?: TrendLine['budgetEndedBefore'],
  ): TrendLine {
    const { record } = this.#request;
    const { night } = record.plan;
    // Copy the names of the system and the workload from an earlier run of the test, because the name of a custom
    // system is known only after it has run.
    const earlier = record.read().findLast((line) => line.test === test.test);
    const none = { operations: 0, operationsPerSecond: 0, unknownRatio: 0, p50Ms: 0, p99Ms: 0, checkMs: 0 };
    const line: TrendLine = {
      format: 'labrys/trend@1',
      run: run ?? `${this.#nameWithoutRun(test)}${budgetEndedBefore ? `-${seed}` : ''}`,
      night,
      test: test.test,
      system: earlier?.system ?? systemName(test.system),
      workload: systemName(test.options.workload ?? earlier?.workload ?? '?'),
      faults: [],
      bug: test.options.bug,
      seed,
      verdict: 'could-not-run',
      sentence,
      budgetEndedBefore,
      ...none,
      seconds: 0,
      machine: '',
    };
    record.add(line);
    return line;
  }

  /**
   * Reruns a test that has found a violation, and counts how often the violation is reproduced. The reruns use the same
   * seed, and are written to a temporary directory.
   */
  async #replay({ signatures = [], derivedSeed }: TrendLine, job: Job): Promise<Replays | undefined> {
    // For a swarm, rerun only the test that found the violation.
    const whole = { ...job.test.options, seed: job.seed };
    const options = testOfSwarm(whole, derivedSeed) ?? whole;
    await using registration = await registerRun({ run: 'labrys-nightly', folders: [] });
    const results = join(registration.folder, 'results');
    mkdirSync(results);
    let [violations, of] = [0, 0];
    while (of < REPLAYS && this.#remainingMs > (this.#runMs(job.test) ?? 0)) {
      const ended = await runGuarded({ ...this.#requestOf(job), options, results });
      if (ended.verdict === undefined || this.#stop.aborted) break;
      const { plan, result } = await readVerdict(join(results, ended.run));
      of++;
      const night = { name: '', test: job.test.test };
      if (signaturesOf({ ...plan, night }, result).some((signature) => signatures.includes(signature)))
        violations++;
    }
    return of === 0 ? undefined : { violations, of };
  }

  /**
   * Looks for the change that introduced a violation, and adds the findings to the run's report. Within a nightly run,
   * this is done only once for each kind of violation in each test.
   */
  async #investigate(line: TrendLine, test: NightTest): Promise<void> {
    const { record, interrupted, budget, shrinkMs } = this.#request;
    const interrupts = { stop: this.#stop, abandon: interrupted.abandon, kill: budget.overdue };
    const keys = (line.signatures ?? []).map((signature) => `${line.test} ${signature}`);
    if (interrupts.stop.aborted || keys.every((key) => this.#investigated.has(key))) return;
    for (const key of keys) this.#investigated.add(key);
    const { results } = record;
    const regression = regressionOf(record.read(), line);
    let isChanged = false;
    const spareMs = (runs: number): number => this.#remainingMs - runs * (this.#runMs(test) ?? 0);
    for await (const found of investigate({ results, line, regression, shrinkMs, spareMs, interrupts })) {
      record.add({ ...line, ...found });
      isChanged = true;
    }
    if (isChanged) await renderRun(join(results, line.run));
  }
}

/** Returns whether a job reruns a test that has already been simulated in memory. */
const isRerun = (job: Job): job is Extract<Job, { tried: SeedTrial }> => 'tried' in job;

/** Returns the options of the one test that a job runs, or `undefined` if the job runs a whole test or swarm. */
function chosenOptionsOf(job: Job): TestOptions | undefined {
  if (isRerun(job)) return job.tried.options;
  return job.kind === 'repetition' ? job.options : undefined;
}

const isSimulated = ({ options, problem }: NightTest): boolean =>
  options.runtime === 'sim' && problem === undefined;

/** Returns whether a test is a simulated swarm that consists of several tests. */
const isDivided = (test: NightTest): boolean => isSimulated(test) && divideSwarm(test.options).length > 1;

const isFailure = ({ verdict }: Pick<SeedTrial, 'verdict'>): boolean =>
  verdict === 'violation' || verdict === 'could-not-run';

/** Returns whether the test is deterministic, so that rerunning it with the same seed would show nothing new. */
const isExact = ({ options }: NightTest): boolean => options.runtime === 'sim' || options.runtime === 'vm';

/** Returns the number of CPU cores that a test occupies. */
const sizeOf = ({ options }: NightTest): number =>
  ({ sim: 1, vm: 1, ssh: Infinity, kubernetes: Infinity, local: HEAVY_PROCESSORS, docker: HEAVY_PROCESSORS })[
    options.runtime ?? 'local'
  ];

const dependsOnEarlierTests = (seed: number): string =>
  `Seed ${seed} failed when it ran after other seeds in the same process, but did not fail in ` +
  'the same way on its own. Nodes must not keep state in module-level variables.';

const couldNotRun = (ended: Ended): boolean =>
  ended.verdict === undefined || standingOf(ended) === 'could-not-run';
