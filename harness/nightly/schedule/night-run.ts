import { existsSync, mkdirSync } from 'node:fs';
import { availableParallelism, freemem } from 'node:os';
import { join } from 'node:path';
import { escapeControls } from 'knossos-js/results';
import { readPlan } from '../../record/plan-file.ts';
import { registerRun } from '../../provision/run-registry.ts';
import { seeded } from '../../random.ts';
import { systemName } from '../../report/format.ts';
import { describeSearch, shortName } from '../reports/sentences.ts';
import { PASSES } from '../../report/trend/signature-states.ts';
import { isKnown } from '../campaign/known-violations.ts';
import type { Campaign } from '../campaign/campaign.ts';
import { regressionOf } from '../../report/trend/regression.ts';
import { signaturesOf } from '../../report/trend/signature.ts';
import { trendLine, type Replays, type TrendLine } from '../../report/trend/trend.ts';
import { renderRun } from '../../report/report.ts';
import { readVerdict } from '../../report/run-files.ts';
import { recordedOf } from '../../plan/divide-swarm.ts';
import type { Interrupts } from '../../support/interrupt.ts';
import { investigate } from '../origin/investigate.ts';
import { removeRun, type KeptRuns } from '../keep/kept-runs.ts';
import { NightReports } from '../reports/night-reports.ts';
import type { NightTest } from './read-tests.ts';
import { removeIfFull } from '../../record/full-disk.ts';
import { checkInterruptedRuns, runGuarded, type Ended, type TestRequest } from './run-guarded.ts';
import { Search, type Searchers } from './search-seeds.ts';
import { sideBySide } from './side-by-side.ts';
import type { NightRecord } from '../campaign/night-record.ts';
import { runInTerminal } from '../reports/terminal.ts';

/** How often a violation is repeated with the same seed. */
const REPLAYS = 3;
/** The processors that a test with real nodes needs. */
const PROCESSORS = 4;
/** The memory that a simulated test needs, with its check. */
const TEST_BYTES = 2 ** 30;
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
  /** It is run to find out whether an earlier violation is fixed. */
  readonly isRepetition?: boolean;
  /** It ends a search, and only the second Ctrl-C interrupts it. */
  readonly isLast?: boolean;
}

/**
 * Runs the tests of a night. With a time budget, they are repeated with new seeds for as long as another run fits. Simulated tests
 * then run in processes that are kept, and only the seeds that are worth a folder are repeated as runs of their own.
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
  /** How many seeds each test has had. */
  readonly #seeds = new Map<NightTest, number>();
  /** The last line of each test, and the last one with a pass. */
  readonly #last = new Map<string, TrendLine>();
  readonly #lastPass = new Map<string, TrendLine>();
  readonly #searches = new Map<NightTest, { search: Search; printedMs: number }>();
  /** No more seeds are tried after this time. */
  #endMs: number;

  constructor(request: NightRequest) {
    this.#request = request;
    this.#endMs = request.budgetMs;
    this.#reports = new NightReports(request.record, request.print);
  }

  async run(tests: readonly NightTest[]): Promise<void> {
    this.#tests = tests;
    await this.#reports.write();
    const turns = this.#turns();
    const room = Math.max(1, Math.min(availableParallelism(), Math.floor(freemem() / TEST_BYTES)));
    const sizeOf = (test: NightTest): number =>
      ({ sim: 1, vm: 1, ssh: Infinity, kubernetes: Infinity, local: PROCESSORS, docker: PROCESSORS })[
        test.options.runtime ?? 'local'
      ];
    await sideBySide(
      () => turns.next().value,
      sizeOf,
      room,
      async (test) => {
        if (this.#isSearched(test)) await this.#search(test);
        else await this.#runJob({ test, seed: this.#nextSeed(test) });
      },
    );
    const searched = [...this.#searches.keys()];
    await sideBySide(
      () => searched.shift(),
      sizeOf,
      room,
      (test) => this.#recordSearch(test),
    );
    await this.#repeatAbsent();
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

  /** All tests once, and then in turn those that fit into the budget. `undefined` while none does. */
  *#turns(): Generator<NightTest | undefined, never> {
    const { interrupted, seconds } = this.#request;
    // The duration of a new test is known when its first run has ended.
    const expectedMs = (test: NightTest): number =>
      this.#isSearched(test) ? 0 : 1000 * (seconds.get(test.test) ?? Infinity);
    const fits = (test: NightTest): boolean =>
      test.problem === undefined && this.#elapsedMs + expectedMs(test) < this.#endMs;
    for (let isFirst = true; ; isFirst = false) {
      let isIdle = true;
      for (const test of this.#tests) {
        if (interrupted.stop.aborted || !(isFirst || fits(test))) continue;
        isIdle = false;
        yield test;
      }
      if (isIdle) yield undefined;
    }
  }

  /** The seeds of a test are consecutive, so that a swarm draws every kind of test in turn. */
  #nextSeed(test: NightTest): number {
    const earlier = this.#seeds.get(test) ?? 0;
    this.#seeds.set(test, earlier + 1);
    const first = test.options.seed ?? seeded(this.#request.seed).fork(`${test.test} 0`).below(1_000_000);
    return (first + earlier) % 2 ** 32;
  }

  #isSearched({ options, problem }: NightTest): boolean {
    return options.runtime === 'sim' && problem === undefined && this.#request.budgetMs > 0;
  }

  /** Try seeds of a simulated test for one turn. Those that show something new are repeated by `labrys test`. */
  async #search(test: NightTest): Promise<void> {
    const { searchers, interrupted, print } = this.#request;
    const state = this.#searches.get(test) ?? { search: new Search(), printedMs: 0 };
    this.#searches.set(test, state);
    const until = this.#elapsedMs + TURN_MS;
    do {
      const seed = this.#nextSeed(test);
      const tried = await searchers.try(test, seed);
      if (interrupted.stop.aborted) return;
      if (!state.search.add(seed, tried)) continue;
      const line = await this.#runJob({ test, seed });
      if (
        line?.verdict !== recordedOf(tried).verdict &&
        line?.verdict !== 'violation' &&
        !interrupted.stop.aborted
      )
        await this.#withoutRun({ test, seed }, dependsOnEarlierTests(seed));
    } while (this.#elapsedMs < Math.min(until, this.#endMs));
    if (this.#elapsedMs < state.printedMs + PROGRESS_MS || this.#elapsedMs > this.#endMs) return;
    state.printedMs = this.#elapsedMs;
    print(escapeControls(`  ${shortName(test.test)}: ${describeSearch(state.search.searched)}`));
    // So the reports have the test, even if the night is killed.
    if (!this.#last.has(test.test)) await this.#recordSearch(test);
  }

  /** Record the last seed without a violation, and add the figures of the search to the test's last line. */
  async #recordSearch(test: NightTest): Promise<void> {
    const { record, interrupted } = this.#request;
    const { search } = this.#searches.get(test) as { search: Search };
    const seed = search.lastSeed;
    // After the first Ctrl-C, this short run still takes place: without it, nothing would show what has passed.
    if (seed !== undefined && !interrupted.abandon.aborted) await this.#runJob({ test, seed, isLast: true });
    const line = this.#last.get(test.test);
    if (line !== undefined) record.add({ ...line, searched: search.searched });
  }

  /** Repeat the seeds that have shown violations which did not appear tonight, to find out whether they are fixed. */
  async #repeatAbsent(): Promise<void> {
    const { states } = await this.#request.record.campaign();
    const absent = states.filter(({ last }) => last.night !== this.#request.record.plan.night);
    const last = absent.flatMap(({ open }) => open);
    /** Whether a violation that this seed has shown is still absent. */
    const isOpen = (line: TrendLine): boolean =>
      absent.some(
        ({ signature, open }) =>
          open.some(({ test, seed }) => test === line.test && seed === line.seed) &&
          !line.signatures?.includes(signature),
      );
    for (const { test: name, seed } of new Map(
      last.map((line) => [`${line.test} ${line.seed}`, line]),
    ).values()) {
      const test = this.#tests.find((one) => one.test === name);
      for (let n = 0; n < PASSES && test !== undefined && !this.#request.interrupted.stop.aborted; n++) {
        const line = await this.#runJob({ test, seed, isRepetition: true });
        if (line === undefined || line.verdict === 'could-not-run') break;
        if (line.verdict !== 'pass' && !isOpen(line)) break;
      }
    }
  }

  get #elapsedMs(): number {
    return performance.now() - this.#began;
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
      this.#endMs = 0;
    if (line.verdict === 'pass' && !job.isRepetition) this.#keepOnly(line);
    // The violation is in all reports before it is repeated.
    await this.#reports.write();
    const isExpected = isKnown(line, record.plan) || line.bug !== undefined;
    if (line.verdict === 'violation' && !isExpected && !interrupted.stop.aborted) {
      const replays = job.isRepetition ? undefined : await this.#replay(line, job).catch(() => undefined);
      if (replays) record.add((line = { ...line, replays }));
      await this.#investigate(line).catch((error: Error) =>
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

  #requestOf({ test, seed, isLast }: Job): Pick<TestRequest, 'system' | 'options' | 'interrupts'> {
    const { stop, abandon } = this.#request.interrupted;
    return {
      system: test.system,
      options: { ...test.options, seed },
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
    while (of < REPLAYS) {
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
  async #investigate(line: TrendLine): Promise<void> {
    const { record, interrupted: interrupts, shrinkMs } = this.#request;
    const keys = (line.signatures ?? []).map((signature) => `${line.test} ${signature}`);
    if (interrupts.stop.aborted || keys.every((key) => this.#investigated.has(key))) return;
    for (const key of keys) this.#investigated.add(key);
    const { results } = record;
    const regression = regressionOf(record.read(), line);
    let isChanged = false;
    for await (const found of investigate({ results, line, regression, shrinkMs, interrupts })) {
      record.add({ ...line, ...found });
      isChanged = true;
    }
    if (isChanged) await renderRun(join(results, line.run));
  }
}

const dependsOnEarlierTests = (seed: number): string =>
  `Seed ${seed} failed after other seeds in the same process, but not in the same way alone. Nodes must keep no state in the variables of a module.`;

const couldNotRun = ({ verdict = 'could-not-run' }: Ended): boolean => verdict === 'could-not-run';
