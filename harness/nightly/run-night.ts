import { mkdirSync } from 'node:fs';
import { resolve } from 'node:path';
import { escapeControls } from 'knossos-js/results';
import { EnvironmentError, UsageError } from '../errors.ts';
import { writeFailure } from '../support/inspect-error.ts';
import { timeInName } from '../plan/run-id.ts';
import { readTrend, type TrendLine } from '../report/trend/trend.ts';
import { entriesOf } from '../known-problem.ts';
import { readConfig } from '../plan/load-config.ts';
import { Scheduler, usableProcessors } from '../run/scheduler.ts';
import { interrupts } from '../support/interrupt.ts';
import { maskedCopy } from '../support/secrets.ts';
import { KeptRuns } from './keep/kept-runs.ts';
import { NightRecord } from './campaign/night-record.ts';
import { readTests } from './schedule/read-tests.ts';
import { NightBudget } from './schedule/budget.ts';
import { assignShards, type Shard } from './schedule/shards.ts';
import { withNotifications, type Notify } from './notify/notify.ts';
import { NightRun } from './schedule/night-run.ts';
import { endNight, type EndOptions, type NightOutput, type NightResult } from './end-night.ts';

export interface NightOptions extends EndOptions {
  /**
   * The time limit of the nightly run. The tests are repeated with new seeds until this limit is reached. Without a
   * limit, each test runs once.
   */
  readonly budgetMs?: number;
  /** Whether to stop trying seeds after the first violation that is not listed as known. */
  readonly stopOnViolation?: boolean;
  /**
   * The deadline for operations, such as `2s`. It is a string because it becomes an argument in each test's command
   * line, which also serves as the test's name.
   */
  readonly deadline?: string;
  /**
   * The seed from which the seeds of all runs are derived. The default is the current date, so that repeating a nightly
   * run on the same day runs the same tests.
   */
  readonly seed?: number;
  /** The time limit for shrinking each simulated violation, or 0 to skip shrinking. The default is one minute. */
  readonly shrinkMs?: number;
  readonly shard?: Shard;
}

/** The duration that is assumed for a test that has never run. */
const USUAL_SECONDS = 60;

/**
 * Runs many tests, each in its own process, and compares the results with those of earlier nightly runs. The reports
 * are rewritten after every test, and nothing that happens to one test affects the others. Throws a {@link UsageError}
 * if there is no valid test.
 *
 * @param tests the `labrys test` arguments for each test. If the list is empty, the tests are taken from the
 * configuration.
 */
export async function runNight(
  tests: readonly string[],
  options: NightOptions,
  output: NightOutput,
): Promise<NightResult> {
  if (options.shard !== undefined && (options.notify !== undefined || options.onChange !== undefined))
    throw new UsageError('a shard cannot send notifications, because it has only part of the results', {
      hint: 'Pass --notify and --on-change to `labrys merge` instead.',
    });
  return withNotifications(options, output.warn, (notify) =>
    runTests(tests, options, output.progress, notify),
  );
}

async function runTests(
  named: readonly string[],
  options: NightOptions,
  print: (line: string) => void,
  notify?: Notify,
): Promise<NightResult> {
  const budget = new NightBudget(options.budgetMs || undefined);
  const config = await readConfig(options.config);
  const lines = named.length > 0 ? named : (config.nightly ?? []);
  if (lines.length === 0)
    throw new UsageError('there are no tests to run', {
      hint: "Pass them as arguments, `labrys nightly 'raft --nemesis kill' 'raft -w set'`, or list them under `nightly` in labrys.config.ts.",
    });
  const name = timeInName(new Date());
  const date = Number(name.slice(0, 10).replaceAll('-', ''));
  const { seed = date, shrinkMs = 60_000, stopOnViolation = false, shard } = options;
  const results = resolve(options.results ?? 'results');

  const all = await readTests(lines, { ...options, known: config.known });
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
  const tests = all.map(({ test }) => ({ test, shard: shards.get(test) as number }));
  const record = await NightRecord.begin(
    results,
    name,
    { tests, known: maskedCopy(entriesOf(config.known)), shard },
    print,
  );
  const keep = options.keep && new KeptRuns(record, options.keep, (line) => print(escapeControls(line)));

  using interrupted = interrupts(print);
  await using scheduler = new Scheduler(usableProcessors(), { stop: interrupted.stop, kill: budget.overdue });
  const night = new NightRun({
    record,
    seed,
    seconds,
    budget,
    stopOnViolation,
    shrinkMs,
    keep,
    print,
    interrupted,
    scheduler,
  });
  await night.run(all.filter(({ test }) => shard === undefined || shards.get(test) === shard.number));
  const result = await endNight(record, await night.end(), notify);
  return interrupted.stop.aborted && result.exitCode !== 1 ? { ...result, exitCode: 130 } : result;
}

function makeFolder(results: string): void {
  try {
    mkdirSync(results, { recursive: true });
  } catch (cause) {
    throw new EnvironmentError(`${results} cannot be written: ${writeFailure(cause)}`, {
      cause,
      hint: 'Choose another directory with --results DIR.',
    });
  }
}

/** Returns how long the latest run of each test took, in seconds. */
const durations = (lines: readonly TrendLine[]): Map<string, number> =>
  new Map(lines.flatMap(({ test, tookSeconds }) => (tookSeconds === undefined ? [] : [[test, tookSeconds]])));
