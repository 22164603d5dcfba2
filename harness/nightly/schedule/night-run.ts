import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { escapeControls } from 'knossos-js/results';
import { readPlan } from '../../record/plan-file.ts';
import { registerRun } from '../../provision/run-registry.ts';
import { seeded } from '../../random.ts';
import { plural, systemName } from '../../report/format.ts';
import { describeSearch, shortName } from '../reports/sentences.ts';
import { EarlierViolations } from './earlier-violations.ts';
import { isKnown } from '../campaign/known-violations.ts';
import type { Campaign } from '../campaign/campaign.ts';
import { regressionOf } from '../../report/trend/regression.ts';
import { signaturesOf } from '../../report/trend/signature.ts';
import { trendLine, type Replays, type TrendLine } from '../../report/trend/trend.ts';
import { renderRun } from '../../report/report.ts';
import { readVerdict } from '../../report/run-files.ts';
import { divideSwarm, recordedOf } from '../../plan/divide-swarm.ts';
import { simulationsAtOnce } from '../../run/searchers.ts';
import type { Interrupts } from '../../support/interrupt.ts';
import { investigate } from '../origin/investigate.ts';
import { removeRun, type KeptRuns } from '../keep/kept-runs.ts';
import { NightReports } from '../reports/night-reports.ts';
import type { NightTest } from './read-tests.ts';
import { removeIfFull } from '../../record/full-disk.ts';
import { checkInterruptedRuns, runGuarded, type Ended, type TestRequest } from './run-guarded.ts';
import { Search, type Searchers, type SeedTest } from './search-seeds.ts';
import { sideBySide } from './side-by-side.ts';
import type { NightRecord } from '../campaign/night-record.ts';
import { runInTerminal } from '../reports/terminal.ts';

/** How often a seed that has shown a violation is repeated, if its runs differ from each other. */
const REPLAYS = 3;
/** Without a budget, this is how long a test gets new seeds to confirm that a violation is fixed. Later nights continue. */
const CONFIRMATION_MS = 5 * 60_000;
/** The processors that a test with real nodes needs. */
const PROCESSORS = 4;
/** How long the seeds of a simulated test are tried before it is the next test's turn. */
const TURN_MS = 10_000;
/** How often the progress of such a search is printed. */
const PROGRESS_MS = 60_000;

interface NightRequest {
  readonly record: NightRecord;
  readonly seed: number;
  /** How long each test took, and is updated. */
  readonly seconds: Map<string, number>;
  readonly budgetMs: number;
  readonly stopOnViolation: boolean;
  readonly searchers: Searchers;
  readonly shrinkMs: number;
  readonly keep: KeptRuns | undefined;
  readonly print: (line: string) => void;
  readonly interrupted: Interrupts;
}

interface Job {
  readonly test: NightTest;
  readonly seed: number;
  /** These replace the options of a swarm, in order to record only one of its tests. */
  readonly options?: SeedTest['options'];
  /** Its seed has shown a violation in an earlier night. */
  readonly isRepetition?: boolean;
  /** It ends a search, and only the second Ctrl-C interrupts it. */
  readonly isLast?: boolean;
}

/** What a test does when it is its turn. */
interface Turn {
  readonly test: NightTest;
  readonly run: () => Promise<unknown>;
}

/**
 * Runs the tests of a night. With a time budget, they are repeated with new seeds for as long as another run fits. Simulated tests
 * then run in processes that are kept, and only the seeds that are worth a folder are repeated as runs of their own.
 *
 * Only the first run of each test, and the recording of what a search has found, take place whether they fit into the budget or not.
 */
export class NightRun {
  readonly #reports: NightReports;
  readonly #request: NightRequest;
  readonly #began = performance.now();
  #tests: readonly NightTest[] = [];
  readonly #ended = new Set<string>();
  /** The runs that have ended. */
  readonly #runs = new Set<string>();
  /** Each test with each signature whose origin has been looked for. */
  readonly #investigated = new Set<string>();
  /** The last new seed of each test. */
  readonly #seeds = new Map<NightTest, number>();
  #earlier = new EarlierViolations([]);
  /** The last line of each test, and the last one with a pass. */
  readonly #last = new Map<string, TrendLine>();
  readonly #lastPass = new Map<string, TrendLine>();
  readonly #searches = new Map<NightTest, { search: Search; printedMs: number }>();
  /** How many simulated tests can run at once. */
  readonly #room = simulationsAtOnce();
  /** Whether `--stop-on-violation` has ended the search. */
  #isStopped = false;

  constructor(request: NightRequest) {
    this.#request = request;
    this.#reports = new NightReports(request.record, request.print);
  }

  async run(tests: readonly NightTest[]): Promise<void> {
    this.#tests = tests;
    await this.#reports.write();
    const { record, budgetMs } = this.#request;
    const { states } = await record.campaign();
    this.#earlier = new EarlierViolations(states.filter(({ last }) => last.night !== record.plan.night));
    const forEach = (some: readonly NightTest[], run: (test: NightTest) => Promise<unknown>): Promise<void> =>
      this.#take(some.values().map((test) => ({ test, run: () => run(test) })));
    if (budgetMs > 0) {
      await this.#take(this.#turnsInBudget());
      await forEach([...this.#searches.keys()], (test) => this.#recordSearch(test));
    } else {
      await forEach(tests, (test) => this.#runNewSeed(test));
      await forEach(tests, (test) => this.#confirmFixes(test));
    }
  }

  /** Take turns side by side. The iterator yields `undefined` while there is nothing to do. */
  #take(turns: Iterator<Turn | undefined, undefined>): Promise<void> {
    return sideBySide(
      () => turns.next().value,
      ({ test }) => sizeOf(test),
      this.#room,
      async ({ run }) => void (await run()),
    );
  }

  /** Write the last reports, with what killed nights have found until now. */
  async end(): Promise<Campaign> {
    const { record, interrupted } = this.#request;
    const running = await record.runningNights();
    await checkInterruptedRuns(record.results, (night) => running.has(night), interrupted);
    await record.takeOver();
    await this.#makeRoom();
    record.release();
    // What could not be written before.
    record.add();
    return this.#reports.write({ hasEnded: true });
  }

  /** All tests once, then the seeds of earlier violations, and then in turn the tests that fit into the budget. */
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

  get #elapsedMs(): number {
    return performance.now() - this.#began;
  }

  /** What is left of the budget, apart from the time that it will take to record the searches. Infinite without a budget. */
  get #remainingMs(): number {
    const { budgetMs } = this.#request;
    if (budgetMs === 0) return Infinity;
    const recordings = [...this.#searches.values()].map(({ search }) => search.longestMs);
    const sideBySideMs = recordings.reduce((sum, ms) => sum + ms, 0) / this.#room;
    return budgetMs - this.#elapsedMs - Math.max(sideBySideMs, ...recordings);
  }

  /** How long the last run of a test took. `undefined` if it has never run. */
  #runMs({ test }: NightTest): number | undefined {
    const seconds = this.#request.seconds.get(test);
    return seconds === undefined ? undefined : 1000 * seconds;
  }

  #hasTimeForSeed(test: NightTest): boolean {
    if (test.problem !== undefined || this.#isStopped || this.#request.interrupted.stop.aborted) return false;
    // The duration of a new test is known when its first run has ended.
    return this.#remainingMs > (isSimulated(test) ? 0 : (this.#runMs(test) ?? Infinity));
  }

  /**
   * The seeds of a test are consecutive, so that a swarm draws every kind of test in turn. Those that have run since an unfixed
   * violation was found say nothing new about it. They are skipped, except in the one run that every night has.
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
    if (this.#request.interrupted.stop.aborted) return undefined;
    return this.#runJob({ test, seed: this.#nextSeed(test) });
  }

  /** Try seeds of a simulated test for one turn. */
  async #search(test: NightTest): Promise<void> {
    const { interrupted, print } = this.#request;
    const until = this.#elapsedMs + TURN_MS;
    if (interrupted.stop.aborted) return;
    const state = this.#searchOf(test);
    // It is not yet known how much time to keep for the recording, so the first swarm gets half of what is left. That of a
    // seeded bug is never cut short, because the night fails if it misses the bug.
    const firstLimitMs = test.options.bug === undefined ? this.#remainingMs / 2 : undefined;
    await this.#trySeed(test, this.#seeds.has(test) ? this.#remainingMs : firstLimitMs);
    while (this.#elapsedMs < until && this.#hasTimeForSeed(test))
      await this.#trySeed(test, this.#remainingMs);
    if (this.#elapsedMs < state.printedMs + PROGRESS_MS || !this.#hasTimeForSeed(test)) return;
    state.printedMs = this.#elapsedMs;
    print(escapeControls(`  ${shortName(test.test)}: ${describeSearch(state.search.searched)}`));
    // So the reports have the test, even if the night is killed.
    if (!this.#last.has(test.test)) await this.#recordSearch(test);
  }

  #searchOf(test: NightTest): { readonly search: Search; printedMs: number } {
    const state = this.#searches.get(test) ?? { search: new Search(), printedMs: 0 };
    this.#searches.set(test, state);
    return state;
  }

  /** Simulate the next seed in memory. If it shows something new, `labrys test` repeats the test that does. */
  async #trySeed(test: NightTest, limitMs: number | undefined): Promise<void> {
    const { searchers, interrupted } = this.#request;
    const seed = this.#nextSeed(test, { isSearched: true });
    const tried = await searchers.try(test, seed, limitMs);
    if (interrupted.stop.aborted || !this.#searchOf(test).search.add(seed, tried)) return;
    const { verdict, options } = recordedOf(tried);
    const line = await this.#runJob({ test, seed, options });
    if (line?.verdict !== verdict && line?.verdict !== 'violation' && !interrupted.stop.aborted)
      await this.#withoutRun({ test, seed }, dependsOnEarlierTests(seed));
  }

  /** Record the test that stands for those without a violation, and the figures of the search. */
  async #recordSearch(test: NightTest): Promise<void> {
    const { representative } = this.#searchOf(test).search;
    // After the first Ctrl-C, this short run still takes place: without it, nothing would show what has passed.
    if (representative !== undefined && !this.#request.interrupted.abandon.aborted)
      await this.#runJob({ test, ...representative, isLast: true });
    this.#recordFigures(test);
  }

  /** Add the figures of a test's search to its last line. */
  #recordFigures(test: NightTest): void {
    const [line, search] = [this.#last.get(test.test), this.#searches.get(test)?.search];
    if (line && search) this.#request.record.add({ ...line, searched: search.searched });
  }

  /** Repeat the seeds that have shown violations which did not appear tonight. */
  async #repeatEarlierSeeds(test: NightTest): Promise<void> {
    for (const { last } of this.#earlier.absentFrom(test.test)) {
      const { seed, derivedSeed } = last;
      // Of a swarm, only the test that showed it is repeated.
      const options = divideSwarm({ ...test.options, seed }).find((one) => one.seed === derivedSeed);
      const isAbsent = (): boolean =>
        this.#earlier.absentFrom(test.test).some((one) => one.last.seed === seed);
      while (isAbsent() && this.#earlier.runsOf(test.test, seed) < (isExact(test) ? 1 : REPLAYS)) {
        const expectedMs = this.#runMs(test) ?? 0;
        if (this.#request.interrupted.stop.aborted || this.#remainingMs < expectedMs) return;
        const line = await this.#runJob({ test, seed, options, isRepetition: true });
        if (line === undefined || line.verdict === 'could-not-run') return;
      }
    }
  }

  /** In a night without a budget, run what is needed to call the violations fixed that a test has not shown tonight. */
  async #confirmFixes(test: NightTest): Promise<void> {
    const { record, interrupted, print } = this.#request;
    const canRun = (): boolean =>
      !interrupted.stop.aborted &&
      (this.#last.get(test.test)?.verdict ?? 'could-not-run') !== 'could-not-run';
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
    const until = this.#elapsedMs + CONFIRMATION_MS;
    // Undecided tests are no evidence. If most are, more of them do not help.
    for (let [seeds, decided] = [0, 0]; decided < neededTests() && seeds < 2 * neededTests(); seeds++) {
      if (!canRun() || this.#elapsedMs > until) break;
      if (isSimulated(test)) {
        await this.#trySeed(test, until - this.#elapsedMs);
        ({ decided } = this.#searchOf(test).search);
      } else if ((await this.#runNewSeed(test))?.verdict !== 'undecided') decided++;
    }
    this.#recordFigures(test);
  }

  /** Run a test and record its result. Whatever fails costs only this test. */
  async #runJob(job: Job): Promise<TrendLine | undefined> {
    const { record, interrupted, print } = this.#request;
    const { test } = job.test;
    const isFirst = !this.#ended.has(test);
    let line: TrendLine | undefined;
    try {
      line = await this.#lineOf(job);
    } catch (error) {
      line = await this.#withoutRun(job, (error as Error).message);
    }
    if (line === undefined) return undefined;
    if (line.verdict === 'violation' && this.#request.stopOnViolation && !isKnown(line, record.plan))
      this.#isStopped = true;
    this.#earlier.add(line);
    if (line.verdict === 'pass' && !job.isRepetition) this.#keepOnly(line);
    // The violation is in all reports before it is repeated.
    await this.#reports.write();
    const isExpected = isKnown(line, record.plan) || line.bug !== undefined;
    if (line.verdict === 'violation' && !isExpected && !interrupted.stop.aborted) {
      const replays =
        job.isRepetition || isExact(job.test)
          ? undefined
          : await this.#replay(line, job).catch(() => undefined);
      if (replays) record.add((line = { ...line, replays }));
      await this.#investigate(line, job.test).catch((error: Error) =>
        print(escapeControls(`The origin of the violation could not be looked for: ${error.message}`)),
      );
      await this.#reports.write();
    }
    this.#ended.add(test);
    this.#last.set(test, line);
    const progress = isFirst ? `  (${this.#ended.size} of ${this.#tests.length})` : '';
    print(`${runInTerminal({ ...line, known: isKnown(line, record.plan) })}${progress}`);
    return line;
  }

  /** Remove the folder of the previous pass of a test in this night. Its line in the trend remains. */
  #keepOnly(pass: TrendLine): void {
    const previous = this.#lastPass.get(pass.test);
    this.#lastPass.set(pass.test, pass);
    const { record, print } = this.#request;
    // `--keep` may have removed it.
    if (previous === undefined || !existsSync(join(record.results, previous.run))) return;
    const problem = removeRun(record.results, previous.run);
    if (problem !== undefined) print(escapeControls(problem));
  }

  /** Run a test, and return its line in the trend. `undefined` if it was interrupted before it began. */
  async #lineOf(job: Job): Promise<TrendLine | undefined> {
    const { test, seed } = job;
    const { record, interrupted, seconds } = this.#request;
    const { results, plan } = record;
    if (test.problem !== undefined) return this.#withoutRun({ test, seed }, test.problem);
    const start = performance.now();
    const attempt = async (): Promise<Ended> => {
      await this.#makeRoom();
      const ended = await runGuarded({
        ...this.#requestOf(job),
        results,
        night: { name: plan.night, test: test.test, seed },
        // A swarm gets the processors that no other test needs.
        processes: Math.max(1, Math.floor(this.#room / this.#tests.length)),
        onViolation: () => void this.#reports.write(),
      });
      if (ended.run !== undefined) this.#runs.add(ended.run);
      if (ended.run !== undefined && couldNotRun(ended)) removeIfFull(join(results, ended.run));
      return ended;
    };
    let ended = await attempt();
    // Once more, unless the command line is wrong. The result of a run that tested something is never replaced.
    if (couldNotRun(ended) && !('isWrong' in ended && ended.isWrong) && !interrupted.stop.aborted)
      ended = await attempt();
    if (ended.run === undefined && interrupted.stop.aborted) return undefined;
    seconds.set(test.test, (performance.now() - start) / 1000);
    if (ended.verdict === undefined) return this.#withoutRun({ test, seed }, ended.sentence, ended.run);
    // The run has written it, unless the disk was full.
    const written = record.read().find(({ run }) => run === ended.run);
    if (written !== undefined) return written;
    const line = trendLine(readPlan(join(results, ended.run)), ended);
    record.add(line);
    return line;
  }

  #requestOf({ test, seed, options, isLast }: Job): Pick<TestRequest, 'system' | 'options' | 'interrupts'> {
    const { stop, abandon } = this.#request.interrupted;
    return {
      system: test.system,
      options: options ?? { ...test.options, seed },
      interrupts: { stop: isLast ? abandon : stop, abandon },
    };
  }

  async #makeRoom(): Promise<void> {
    const { record, keep } = this.#request;
    await keep?.makeRoom(this.#runs);
    record.reserve();
  }

  /** Add a line for a test without a result. */
  async #withoutRun({ test, seed }: Job, sentence: string, run?: string): Promise<TrendLine> {
    const { record } = this.#request;
    const { night, tests } = record.plan;
    // Only a run knows the name of a user's system.
    const earlier = record.read().findLast((line) => line.test === test.test);
    const none = { operations: 0, operationsPerSecond: 0, unknownRatio: 0, p50Ms: 0, p99Ms: 0, checkMs: 0 };
    const line: TrendLine = {
      format: 'labrys/trend@1',
      run: run ?? `${night}-without-run-${tests.findIndex((one) => one.test === test.test)}`,
      night,
      test: test.test,
      system: earlier?.system ?? systemName(test.system),
      workload: systemName(test.options.workload ?? earlier?.workload ?? '?'),
      faults: [],
      bug: test.options.bug,
      seed,
      verdict: 'could-not-run',
      sentence,
      ...none,
      seconds: 0,
      machine: '',
    };
    record.add(line);
    return line;
  }

  /** Repeat a violation with the same seed, in a temporary folder. */
  async #replay({ signatures = [] }: TrendLine, job: Job): Promise<Replays | undefined> {
    await using registration = await registerRun({ run: 'labrys-nightly', folders: [] });
    const results = join(registration.folder, 'results');
    mkdirSync(results);
    let [violations, of] = [0, 0];
    while (of < REPLAYS && this.#remainingMs > (this.#runMs(job.test) ?? 0)) {
      const ended = await runGuarded({ ...this.#requestOf(job), results });
      if (ended.verdict === undefined || this.#request.interrupted.stop.aborted) break;
      const { plan, result } = await readVerdict(join(results, ended.run));
      of++;
      const night = { name: '', test: job.test.test };
      if (signaturesOf({ ...plan, night }, result).some((signature) => signatures.includes(signature)))
        violations++;
    }
    return of === 0 ? undefined : { violations, of };
  }

  /** Look for the origin of a violation, once a night for each test and signature, and add it to the run's report. */
  async #investigate(line: TrendLine, test: NightTest): Promise<void> {
    const { record, interrupted: interrupts, shrinkMs } = this.#request;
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

const isSimulated = ({ options, problem }: NightTest): boolean =>
  options.runtime === 'sim' && problem === undefined;

/** Whether the same seed gives the same run, so that repeating it shows nothing new. */
const isExact = ({ options }: NightTest): boolean => options.runtime === 'sim' || options.runtime === 'vm';

/** How many processors a test takes. */
const sizeOf = ({ options }: NightTest): number =>
  ({ sim: 1, vm: 1, ssh: Infinity, kubernetes: Infinity, local: PROCESSORS, docker: PROCESSORS })[
    options.runtime ?? 'local'
  ];

const dependsOnEarlierTests = (seed: number): string =>
  `Seed ${seed} failed after other seeds in the same process, but not in the same way alone. Nodes must keep no state in the variables of a module.`;

const couldNotRun = ({ verdict = 'could-not-run' }: Ended): boolean => verdict === 'could-not-run';
