import { constants, cpSync, existsSync, lstatSync, mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { escapeControls } from 'knossos-js/results';
import { UsageError } from '../errors.ts';
import { writeFailure } from '../support/inspect-error.ts';
import { joinNights, readNightPlans, type NightPlan } from './campaign/night-plan.ts';
import { NIGHTS } from './keep/old-lines.ts';
import { isFolderName, isNight, nightLabel, readTrend, type TrendLine } from '../report/trend/trend.ts';
import { KeptRuns } from './keep/kept-runs.ts';
import { NightRecord } from './campaign/night-record.ts';
import { NightReports } from './reports/night-reports.ts';
import { withNotifications, type Notify } from './notify/notify.ts';
import { endNight, type EndOptions, type NightOutput, type NightResult } from './end-night.ts';

/** The results directory of one shard. */
interface Part {
  readonly folder: string;
  readonly plan: NightPlan;
  readonly lines: readonly TrendLine[];
}

/** If a shard began this much earlier than another, it may be left over from the previous nightly run. */
const SAME_NIGHT_MS = 16 * 3_600_000;

/** Returns the time at which a nightly run began, in milliseconds since the epoch. */
const startOf = ({ night }: NightPlan): number => Date.parse(night.replace(/T(\d\d)-(\d\d).*$/, 'T$1:$2Z'));

/**
 * Merges the results directories of a nightly run's shards, and reports on the nightly run as a whole. A test that was
 * not run by any shard counts as `could-not-run`. Throws a {@link UsageError} if none of the directories belongs to a
 * nightly run.
 */
export const mergeShards = (
  folders: readonly string[],
  options: EndOptions,
  { warn }: Pick<NightOutput, 'warn'>,
): Promise<NightResult> =>
  withNotifications(options, warn, (notify) =>
    merge(folders, options, (problem) => warn(escapeControls(problem)), notify),
  );

async function merge(
  folders: readonly string[],
  options: EndOptions,
  print: (problem: string) => void,
  notify?: Notify,
): Promise<NightResult> {
  const results = resolve(options.results ?? 'results');
  const read = await Promise.all(folders.map((folder) => readPart(folder, print)));
  const parts = read.filter((part) => part !== undefined);
  if (parts.length === 0)
    throw new UsageError('none of the directories contains the results of a nightly run', {
      hint: 'Give the results directories of the shards, as written by `labrys nightly --shard 1/4 --results DIR`.',
    });
  const plans = parts.map(({ plan }) => plan).toSorted((a, b) => (a.night < b.night ? -1 : 1));
  const { plan } = joinNights(plans as [NightPlan, ...NightPlan[]], []);
  const latest = startOf(plans.at(-1) as NightPlan);
  for (const part of parts.filter((one) => latest - startOf(one.plan) > SAME_NIGHT_MS))
    print(
      `${part.folder} has results from ${nightLabel(part.plan.night)}, long before the latest shard began. ` +
        'They count as results of this nightly run, so leave the directory out if it belongs to an earlier one',
    );
  mkdirSync(results, { recursive: true });
  const record = await NightRecord.begin(
    results,
    plan.night,
    { tests: plan.tests, known: plan.known },
    print,
  );
  const present = new Map(readTrend(results).map((line) => [line.run, line]));
  // Ignore a shard's run summaries from nightly runs before `oldest`. These summaries were added by an earlier merge,
  // and may since have been moved from `trend.jsonl` to the archive.
  const oldest =
    [...new Set([...present.values()].map(({ night }) => night))].filter(isNight).at(-NIGHTS) ?? '';
  const add = (line: TrendLine): void => {
    present.set(line.run, line);
    record.add(line);
  };
  const ofAll = parts.flatMap(({ folder, plan: { night }, lines }) =>
    lines.map((line) => ({ folder, line, isOfNight: line.night === night })),
  );
  const { earlier = [], tonight = [] } = Object.groupBy(ofAll, ({ isOfNight }) =>
    isOfNight ? 'tonight' : 'earlier',
  );
  // Add the run summaries from earlier nightly runs first, because the order of the lines in `trend.jsonl` determines
  // the order of the nightly runs.
  for (const { line } of earlier) {
    const run = freeName(line, present);
    if (!present.has(run) && line.night >= oldest) add({ ...line, run });
  }
  // If a CI job was rerun, its new result for a test replaces an earlier `could-not-run`, but never any other verdict.
  // The result must come from a later attempt, because all the tests of a swarm have the same seed.
  const isRetried = ({ test, verdict, seed, night }: TrendLine): boolean =>
    verdict === 'could-not-run' &&
    tonight.some(
      ({ line }) =>
        line.test === test && line.seed === seed && line.night > night && line.verdict !== verdict,
    );
  for (const { folder, line } of tonight) {
    const run = freeName(line, present);
    add({
      ...line,
      run,
      night: record.plan.night,
      unreported: line.verdict === 'violation',
      ...(isRetried(line) && { isRetried: true }),
    });
    if (isFolderName(line.run)) copyRun(join(folder, line.run), join(results, run), print);
  }
  if (options.keep) await new KeptRuns(record, options.keep, print).makeRoom(new Set());
  const reports = new NightReports(record, print);
  return endNight(record, await reports.write({ hasEnded: true }), notify);
}

async function readPart(folder: string, print: (problem: string) => void): Promise<Part | undefined> {
  const [first, ...others] = await readNightPlans(folder);
  if (first === undefined) {
    // This shard's CI job may have failed before it started the nightly run. Skip the shard, so that the results of the
    // other shards are still reported.
    print(`${folder} was ignored, because it has no valid plan of a nightly run`);
    return undefined;
  }
  // Include the planned tests of all shards, because a shard's directory may be missing.
  const plans = [first, ...others].map(({ format, night, tests, known }) => ({
    format,
    night,
    tests,
    known,
  }));
  return { folder, ...joinNights(plans as [NightPlan, ...NightPlan[]], readTrend(folder, print)) };
}

/**
 * Returns a unique name for a run. Two machines can give their runs the same name, in which case a number is appended
 * to the second.
 */
function freeName(line: TrendLine, present: ReadonlyMap<string, TrendLine>): string {
  for (let number = 1; ; number++) {
    const run = number === 1 ? line.run : `${line.run}-${number}`;
    const other = present.get(run);
    if (other === undefined || isSame(other, line)) return run;
  }
}

const isSame = (one: TrendLine | undefined, other: TrendLine): boolean =>
  one !== undefined &&
  (['test', 'verdict', 'sentence', 'operations', 'seconds'] as const).every(
    (name) => one[name] === other[name],
  );

function copyRun(from: string, to: string, print: (problem: string) => void): void {
  if (!existsSync(from) || existsSync(to)) return;
  try {
    cpSync(from, to, {
      recursive: true,
      mode: constants.COPYFILE_FICLONE,
      filter: (path) => lstatSync(path).isFile() || lstatSync(path).isDirectory(),
    });
  } catch (error) {
    print(`${to} cannot be written: ${writeFailure(error)}`);
  }
}
