import { mkdirSync } from 'node:fs';
import { availableParallelism, freemem } from 'node:os';
import { join, resolve } from 'node:path';
import { escapeControls } from 'knossos-js/results';
import { EnvironmentError, UsageError, writeFailure } from '../../errors.ts';
import { readPlan } from '../../plan/files.ts';
import { parseDuration } from '../../plan/parse.ts';
import { timeInName } from '../../plan/run-id.ts';
import { registerRun } from '../../provision/run-registry.ts';
import { seeded } from '../../random.ts';
import { formatDuration, systemName } from '../../report/format.ts';
import { PASSES } from '../../report/nights/signature-states.ts';
import { isKnown } from '../../report/nights/known.ts';
import type { Campaign } from '../../report/nights/nights.ts';
import { regressionOf } from '../../report/nights/regression.ts';
import { signaturesOf } from '../../report/nights/signature.ts';
import { readTrend, trendLine, type Replays, type TrendLine } from '../../report/nights/trend.ts';
import { readVerdict } from '../../report/run-files.ts';
import { readConfig } from '../config.ts';
import { interrupts, type Interrupts } from '../interrupt.ts';
import { investigate } from '../nights/investigate.ts';
import { KeptRuns, parseKeep } from '../nights/keep.ts';
import { NightRecord } from '../nights/night-record.ts';
import { endNight, NightReports, type EndOptions } from '../nights/publish.ts';
import { readTests, type NightTest } from '../nights/read-tests.ts';
import { removeIfFull } from '../nights/room.ts';
import { labrys, runTest, type Ended, type TestRequest } from '../nights/run-test.ts';
import { assignShards, parseShard } from '../nights/shards.ts';
import { sideBySide } from '../nights/side-by-side.ts';
import { timeLeft, USUAL_SECONDS } from '../nights/time-left.ts';
import { withNotifications, type Notify } from '../notify/notify.ts';
import { parseInteger } from '../options.ts';

export interface NightlyOptions extends EndOptions {
  readonly budget?: string;
  readonly deadline?: string;
  readonly seed?: string;
  readonly shrink?: string;
  readonly shard?: string;
  readonly results?: string;
  readonly config?: string;
  readonly quiet?: boolean;
}

/** How often a violation is repeated with the same seed. */
const REPLAYS = 3;
/** The processors that a test with real nodes needs. */
const PROCESSORS = 4;
/** The memory that a simulated test needs, with its check. */
const TEST_BYTES = 2 ** 30;

/**
 * `labrys nightly`: run many tests, each as a `labrys test` of its own. With a time budget, they are repeated with
 * new seeds for as long as another run fits. The reports are written after each test, and whatever happens to one test does
 * not affect the others.
 */
export const nightly = (named: readonly string[], options: NightlyOptions): Promise<number> =>
  withNotifications(options, (notify) => runNight(named, options, notify));

async function runNight(named: readonly string[], options: NightlyOptions, notify?: Notify): Promise<number> {
  const config = await readConfig(options.config);
  const lines = named.length > 0 ? named : (config.nightly ?? []);
  if (lines.length === 0)
    throw new UsageError('there are no tests to run', {
      hint: "Pass them as arguments, `labrys nightly 'raft --nemesis kill' 'raft -w set'`, or list them under `nightly` in labrys.config.ts.",
    });
  if (options.deadline !== undefined) parseDuration(options.deadline, '--deadline');
  const budgetMs = options.budget === undefined ? 0 : parseDuration(options.budget, '--budget');
  const limits = options.keep === undefined ? undefined : parseKeep(options.keep);
  const shrinkMs = options.shrink === '0' ? 0 : parseDuration(options.shrink ?? '1m', '--shrink');
  const shard = options.shard === undefined ? undefined : parseShard(options.shard);
  const name = timeInName(new Date());
  // By default the date, so that a repetition on the same day runs the same tests.
  const date = name.slice(0, 10).replaceAll('-', '');
  const seed = parseInteger('--seed', options.seed ?? date, 0, 2 ** 32 - 1);
  const results = resolve(options.results ?? 'results');
  const print = (line: string): void => void (options.quiet || process.stderr.write(`${line}\n`));

  const all = await readTests(lines, options);
  const wrong = all.flatMap(({ test, problem }) => (problem === undefined ? [] : [`${test}: ${problem}`]));
  if (wrong.length === all.length) throw new UsageError(wrong.join('\n'));
  for (const line of wrong) print(`✗ ${escapeControls(line)}`);
  makeFolder(results);
  const seconds = durations(readTrend(results, (problem) => print(escapeControls(problem))));
  const shards = assignShards(
    all.map(({ test }) => test),
    (test) => seconds.get(test) ?? USUAL_SECONDS,
    shard?.of ?? 1,
  );
  const planned = {
    tests: all.map(({ test }) => ({ test, shard: shards.get(test) as number })),
    known: config.known ?? [],
    ...(shard && { shard }),
  };
  const record = await NightRecord.begin(results, name, planned, print);
  const keep = limits && new KeptRuns(record, limits, (line) => print(escapeControls(line)));

  using interrupted = interrupts(print);
  const night = new NightRun({ record, seed, seconds, budgetMs, shrinkMs, keep, print, interrupted });
  await night.run(all.filter(({ test }) => shard === undefined || shards.get(test) === shard.number));
  const exitCode = await endNight(record, await night.end(), options, notify);
  return interrupted.stop.aborted && exitCode !== 1 ? 130 : exitCode;
}

function makeFolder(results: string): void {
  try {
    mkdirSync(results, { recursive: true });
  } catch (cause) {
    throw new EnvironmentError(`${results} cannot be written: ${writeFailure(cause)}`, {
      cause,
      hint: 'Choose another folder with --results DIR.',
    });
  }
}

interface NightRequest {
  readonly record: NightRecord;
  readonly seed: number;
  /** How long each test took, and is updated. */
  readonly seconds: Map<string, number>;
  readonly budgetMs: number;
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
}

class NightRun {
  readonly #reports: NightReports;
  readonly #request: NightRequest;
  readonly #began = performance.now();
  #tests: readonly NightTest[] = [];
  readonly #ended = new Set<string>();
  /** The runs that have ended. */
  readonly #runs = new Set<string>();
  /** Each test with each signature whose origin has been looked for. */
  readonly #investigated = new Set<string>();

  constructor(request: NightRequest) {
    this.#request = request;
    this.#reports = new NightReports(request.record, request.print);
  }

  async run(tests: readonly NightTest[]): Promise<void> {
    this.#tests = tests;
    await this.#reports.write();
    const jobs = this.#jobs();
    const room = Math.max(1, Math.min(availableParallelism(), Math.floor(freemem() / TEST_BYTES)));
    const sizeOf = ({ test }: Job): number =>
      ({ sim: 1, ssh: Infinity, kubernetes: Infinity, local: PROCESSORS, docker: PROCESSORS })[
        test.options.runtime ?? 'local'
      ];
    await sideBySide(
      () => jobs.next().value,
      sizeOf,
      room,
      async (job) => void (await this.#runJob(job)),
    );
    await this.#repeatAbsent();
  }

  /** Write the last reports, with what killed nights have found until now. */
  async end(): Promise<Campaign> {
    const { record } = this.#request;
    await record.takeOver();
    await this.#makeRoom();
    record.release();
    // What could not be written before.
    record.add();
    return this.#reports.write();
  }

  /** All tests once, and then again with other seeds, as long as another run fits into the budget. */
  *#jobs(): Generator<Job, undefined> {
    const { interrupted, budgetMs } = this.#request;
    const fits = (test: NightTest): boolean =>
      test.problem === undefined && this.#elapsedMs + 1000 * this.#expected(test) <= budgetMs;
    for (let round = 0; ; round++) {
      let isOver = true;
      for (const test of this.#tests) {
        if (interrupted.stop.aborted) return undefined;
        if (round > 0 && !fits(test)) continue;
        isOver = false;
        const seed =
          test.options.seed === undefined
            ? seeded(this.#request.seed).fork(`${test.test} ${round}`).below(1_000_000)
            : Number(test.options.seed) + round;
        yield { test, seed };
      }
      if (isOver || budgetMs === 0) return undefined;
    }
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

  #expected({ test }: NightTest): number {
    return this.#request.seconds.get(test) ?? USUAL_SECONDS;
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
    print(`${describe({ ...line, known: isKnown(line, record.plan) })}${isFirst ? this.#progress() : ''}`);
    return line;
  }

  /** Run a test, and return its line in the trend. `undefined` if it was interrupted before it began. */
  async #lineOf({ test, seed }: Job): Promise<TrendLine | undefined> {
    const { record, interrupted, seconds } = this.#request;
    const { results, plan } = record;
    if (test.problem !== undefined) return this.#withoutRun({ test, seed }, test.problem);
    const start = performance.now();
    const attempt = async (): Promise<Ended> => {
      await this.#makeRoom();
      const ended = await runTest({
        ...this.#requestOf({ test, seed }),
        results,
        night: { name: plan.night, test: test.test, seed },
      });
      if (ended.run !== undefined) this.#runs.add(ended.run);
      if (ended.run !== undefined && couldNotRun(ended)) removeIfFull(results, ended.run);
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

  #requestOf({ test, seed }: Job): Pick<TestRequest, 'words' | 'seed' | 'interrupts'> {
    return {
      words: [...test.words, '--seed', String(seed)],
      seed,
      interrupts: this.#request.interrupted,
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
      ...(test.options.bug !== undefined && { bug: test.options.bug }),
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
      const ended = await runTest({ ...this.#requestOf(job), results });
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
    if (isChanged) await labrys({ interrupts }, ['report', join(results, line.run), '--results', results]);
  }

  /** `  (3 of 12, about 14 min left)`, if the other tests are as fast as those that have ended. */
  #progress(): string {
    const { seconds, budgetMs } = this.#request;
    const { ended = [], left = [] } = Object.groupBy(this.#tests, ({ test }) =>
      this.#ended.has(test) ? 'ended' : 'left',
    );
    // A test with a wrong command line takes no time.
    const durations = (tests: readonly NightTest[]): (number | undefined)[] =>
      tests.filter(({ problem }) => problem === undefined).map(({ test }) => seconds.get(test));
    const secondsLeft = Math.max(
      timeLeft(durations(ended) as number[], durations(left), this.#elapsedMs / 1000),
      (budgetMs - this.#elapsedMs) / 1000,
    );
    return `  (${ended.length} of ${this.#tests.length}${secondsLeft > 0 ? `, about ${formatDuration(Math.ceil(secondsLeft))} left` : ''})`;
  }
}

const couldNotRun = ({ verdict = 'could-not-run' }: Ended): boolean => verdict === 'could-not-run';

function describe({ verdict, known, bug, test, seed, sentence, replays }: TrendLine): string {
  const isExpected = bug === undefined ? verdict === 'pass' || known : verdict === 'violation';
  const name = `${known ? 'known violation' : verdict}  ${test.replace(/^npx labrys test /, '')} --seed ${seed}`;
  const again =
    replays === undefined ? '' : `  ${replays.violations} of ${replays.of} repetitions showed it.`;
  return (
    escapeControls(`${isExpected ? '✓' : '✗'} ${name}`) +
    (isExpected ? '' : `\n    ${escapeControls(sentence)}${again}`)
  );
}

/** How long the last run of each test took, in seconds. */
const durations = (lines: readonly TrendLine[]): Map<string, number> =>
  new Map(lines.flatMap(({ test, tookSeconds }) => (tookSeconds === undefined ? [] : [[test, tookSeconds]])));
