import {
  appendFileSync,
  closeSync,
  existsSync,
  openSync,
  readFileSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import { covers } from '../../known-problem.ts';
import { SwarmCounts, type Plan } from '../../record/plan.ts';
import { requireRegularFile } from '../../support/regular-files.ts';
import { RunVerdict, Symptom, type Result } from '../../record/result.ts';
import {
  command,
  flag,
  list,
  number,
  oneOf,
  parse,
  record,
  string,
  type TypeOf,
} from '../../support/schema.ts';
import { faultNamesOf, nameOfSystem } from '../format.ts';
import { unknownExamples } from '../known-problems.ts';
import { signatureOf, signaturesOf, standingOf } from '../../record/signature.ts';
import { statementOf } from '../../record/statement.ts';
import { withSeed } from '../../support/shell-words.ts';
import { uniqueSuffix } from '../../support/unique-suffix.ts';

export const Replays = record({ violations: number, of: number });
export type Replays = TypeOf<typeof Replays>;

/**
 * A summary of all the simulations of one test during a nightly run. Such simulations are performed when `--budget` is
 * given, or to confirm a fix. Only a few of them are recorded as runs and get their own lines in `trend.jsonl`.
 */
export const Searched = record({
  tests: number,
  violations: number,
  undecided: number,
  /** The number of tests that could not run. */
  failed: number,
  /** The total simulated time, in seconds. */
  seconds: number,
  elections: number,
  /** How often each fault was injected. */
  faults: v.record(string, number),
  /**
   * How many different combinations of node roles occurred. An example of a combination is two leaders and a candidate.
   */
  states: number,
  /** The seeds that were tried, as ranges. */
  seeds: list(record({ first: number, count: number })),
  /** Maps the signature of each kind of violation to the number of tests that showed it. */
  signatures: v.record(string, number),
  /** The totals of the same tests. Unlike the fields above, they count tests with known problems separately. */
  counts: v.optional(SwarmCounts),
});
export type Searched = TypeOf<typeof Searched>;

/**
 * The summary of one run, which is stored as a line of `trend.jsonl` in the results directory. The summary remains
 * available after the run's directory has been deleted. The order of the lines, rather than their timestamps,
 * determines the order of nightly runs.
 */
export const TrendLine = record({
  format: oneOf('labrys/trend@1'),
  run: string,
  /**
   * The start time of the nightly run to which this run belongs, such as `2026-11-21T02-14-07`. If this run is not part
   * of a nightly run, the field holds just the date, in UTC.
   */
  night: string,
  /**
   * True if this run found an unexpected violation that has not been reported yet. A nightly run reports its violations
   * when it ends. If it is killed before then, the next nightly run reports them.
   */
  unreported: v.optional(flag),
  /**
   * The notifications that should have reported this run but could not be sent, such as `--notify slack`. The next
   * nightly run sends them.
   */
  unsent: v.optional(list(string)),
  /** The command line without the seed. Runs with the same command line belong to the same test. */
  test: command,
  /** The name of the system. */
  system: string,
  workload: string,
  faults: list(string),
  /** The seeded bug. If there is one, a violation is the expected result. */
  bug: v.optional(string),
  seed: number,
  /** The seed that this run actually used, if it is one of the tests in a swarm. The swarm derives it from `seed`. */
  derivedSeed: v.optional(number),
  verdict: RunVerdict,
  sentence: string,
  /** True if the test had no verdict and was then tried again, so that this run does not count toward its outcome. */
  isRetried: v.optional(flag),
  /**
   * Set if the nightly run's time budget ran out during this test, in which case the run is recorded as
   * `could-not-run`. The value is `verdict` if the test had not reached a verdict yet. It is `confirmation` if an
   * in-memory simulation had found a violation, but no recorded run had confirmed the violation yet.
   */
  budgetEndedBefore: v.optional(oneOf('verdict', 'confirmation')),
  /**
   * The signatures of the run's violations (see {@link signaturesOf}). This field is absent if the test produced no
   * result.
   */
  signatures: v.optional(list(string)),
  /** The user's `sometimes` assertions, each of which must hold at least once, and whether each did so in this run. */
  sometimes: v.optional(list(record({ name: string, isMet: v.boolean() }))),
  /** What went wrong, as in `result.json`, except that each name is a complete signature. */
  symptoms: v.optional(list(Symptom)),
  /** The reasons of the known problems whose signature covers an unknown symptom, but whose conditions did not hold. */
  unmatchedProblems: v.optional(list(string)),
  /** If the run represents a swarm, the totals of all its tests. */
  swarm: v.optional(SwarmCounts),
  /** How many replays with the same seed reproduced a violation. */
  replays: v.optional(Replays),
  /** The command that reproduces a violation, including all the settings that the nightly run and the seed chose. */
  reproduce: v.optional(command),
  /** The commits since the test last passed, newest first, each in the form `8c41e07 Cache reads (Ada)`. */
  commits: v.optional(list(string)),
  /**
   * Describes how the same simulation behaved on the last passing version of the code, and identifies the first event
   * at which the two runs diverge.
   */
  difference: v.optional(string),
  /**
   * The result of shrinking this run, which is the smallest run that still reproduced the violation. Its files are in
   * the `shrunk` subdirectory of this run's directory.
   */
  shrunk: v.optional(record({ size: string, sentence: string, reproduce: command })),
  /**
   * How many simulated tests this run represents, counting only tests that reached a verdict. The number is greater
   * than one for a swarm, and is set only for simulated runs.
   */
  simulatedTests: v.optional(number),
  /**
   * A summary of all the in-memory simulations of this test during the nightly run. If `trend.jsonl` lists several runs
   * of the test for that night, only one of the runs has this field.
   */
  searched: v.optional(Searched),
  /** How long `labrys test` took from start to finish, in seconds. */
  tookSeconds: v.optional(number),
  operations: number,
  operationsPerSecond: number,
  unknownRatio: number,
  p50Ms: number,
  p99Ms: number,
  seconds: number,
  checkMs: number,
  /** The commit of the project under test. */
  commit: v.optional(string),
  /** The version or the container image of the system under test. */
  version: v.optional(string),
  /** The kernel, CPU and Node version of the machine that ran the test. */
  machine: string,
});
export type TrendLine = TypeOf<typeof TrendLine>;

export function trendLine(plan: Plan, result: Result): TrendLine {
  const { metrics } = result;
  const {
    commit,
    system: version,
    kernel = '',
    node = '',
    cpu = '',
  } = { ...plan.versions, ...result.environment };
  const sometimes = (result.properties ?? [])
    .filter(({ kind }) => kind === 'sometimes')
    .map(({ name, evaluations }) => ({ name, isMet: evaluations > 0 }));
  const unmatchedProblems = [...(plan.known ?? []), ...(plan.ruledOut ?? [])]
    .filter(({ symptom }) =>
      result.symptoms?.some(({ name, known }) => !known && covers({ signature: symptom }, name)),
    )
    .map(({ reason }) => reason);
  const seed = plan.night?.seed ?? plan.partOf?.seed ?? plan.seed;
  return {
    format: 'labrys/trend@1',
    run: plan.run,
    night: plan.night?.name ?? /^\d{4}-\d\d-\d\d/.exec(plan.run)?.[0] ?? '',
    ...(plan.night && plan.bug === undefined && result.verdict === 'violation' && { unreported: true }),
    test: plan.night?.test ?? plan.partOf?.test ?? withSeed(plan.reproduce, undefined),
    system: nameOfSystem(plan),
    workload: plan.workload.name,
    faults: faultNamesOf(plan).toSorted(),
    bug: plan.bug,
    seed,
    ...((plan.partOf || seed !== plan.seed) && { derivedSeed: plan.seed }),
    verdict: result.verdict,
    // Omit the caveat that follows a pass, so that lists of runs do not repeat it on every line.
    // Any other sentence may describe a known problem, so the unknown symptoms come first.
    sentence:
      result.verdict === 'pass'
        ? statementOf(result).text
        : [...unknownExamples(result), result.sentence].join(' '),
    signatures: signaturesOf(plan, result),
    symptoms: (result.symptoms ?? []).map(({ name, known }) => ({
      name: signatureOf(plan, name),
      known,
    })),
    ...(unmatchedProblems.length > 0 && { unmatchedProblems: [...new Set(unmatchedProblems)] }),
    swarm: plan.swarm && v.parse(SwarmCounts, plan.swarm),
    ...(sometimes.length > 0 && { sometimes }),
    ...(result.verdict === 'violation' && { reproduce: plan.reproduce }),
    ...(plan.runtime === 'sim' && { simulatedTests: plan.night?.tests ?? 1 }),
    operations: metrics.operations,
    operationsPerSecond: metrics.operationsPerSecond,
    unknownRatio: metrics.operations === 0 ? 0 : metrics.unknown / metrics.operations,
    p50Ms: metrics.latencyMs.p50,
    p99Ms: metrics.latencyMs.p99,
    seconds: metrics.seconds,
    checkMs: metrics.checkMs,
    commit,
    version,
    machine: [kernel, cpu, node].filter(Boolean).join(' '),
  };
}

/**
 * Returns true if a run found no violation or known problem, and is only one of the tests in a swarm on real nodes.
 * Such a run does not determine the swarm's verdict, so it is added to `trend.jsonl` only if it is chosen to represent the
 * whole swarm.
 */
export const isPartialResult = (plan: Plan, result: Result): boolean =>
  plan.partOf !== undefined &&
  plan.swarm === undefined &&
  result.verdict !== 'violation' &&
  standingOf(result) !== 'known';

/**
 * Returns the verdict of an earlier run, for finding out when the violation of `line` began. A run counts as a pass if it
 * has only known violations, and none of them is the same bug.
 */
export function verdictBefore(line: TrendLine, run: TrendLine): RunVerdict {
  const isAboutOthers =
    standingOf(line) === 'violation' &&
    standingOf(run) === 'known' &&
    !line.signatures?.some((signature) => !knownAs(line, signature) && showsAgain(run, signature, line));
  return isAboutOthers && run.verdict === 'violation' ? 'pass' : run.verdict;
}

/** Returns the known problem that a run's violation with this signature matches in all of its occurrences, if any. */
export function knownAs({ symptoms = [] }: TrendLine, signature: string): Symptom['known'] {
  const all = symptoms.filter(({ name }) => name === signature);
  return all.every(({ known }) => known) ? all[0]?.known : undefined;
}

/** Returns whether two runs of a test had the same seed and, if the test is a swarm, were the same one of its tests. */
export const isSameRun = (a: TrendLine, b: TrendLine): boolean =>
  a.test === b.test && a.seed === b.seed && (a.derivedSeed ?? a.seed) === (b.derivedSeed ?? b.seed);

/**
 * Returns whether a run shows the violation with this signature that `last` showed. A known problem that was already
 * listed then, and did not match, is a different bug, unless it matches a repetition of that very run, in which it had
 * matched nothing before.
 */
export function showsAgain(line: TrendLine, signature: string, last: TrendLine | undefined): boolean {
  if (!line.signatures?.includes(signature)) return false;
  const known = knownAs(line, signature);
  if (!known || !last || knownAs(last, signature)) return true;
  const wasBeside = last.symptoms?.some(
    (one) => one.name === signature && one.known?.reason === known.reason,
  );
  return !last.unmatchedProblems?.includes(known.reason) || (isSameRun(line, last) && !wasBeside);
}

export const TREND = 'trend.jsonl';
/** The archive for old lines that were moved out of `trend.jsonl`. Labrys never reads it. */
export const OLD_TREND = 'trend-old.jsonl';

/**
 * Appends lines to the trend file. A run may have several lines, in which case later values override earlier ones.
 * Throws if the file cannot be written.
 */
export function addToTrend(results: string, ...lines: readonly TrendLine[]): void {
  append(join(results, TREND), lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
}

function append(path: string, text: string): void {
  requireRegularFile(path);
  const before = statSync(path, { throwIfNoEntry: false });
  // If the file's last line is incomplete, terminate it first so that it does not swallow the new line.
  appendFileSync(path, (before?.size && endsInLine(path, before.size) ? '\n' : '') + text);
  // If `moveFromTrend` replaced the file in the meantime, append to the new file as well. A duplicate line does no
  // harm.
  if (before !== undefined && before.ino !== statSync(path).ino) append(path, text);
}

/**
 * Adds a run's line to the trend file. A run that is being checked again stays part of its original nightly run. Throws
 * if the file cannot be written.
 */
export function recordVerdict(results: string, line: TrendLine): void {
  // If `tookSeconds` is set, the run has just finished and is not being checked again. `trend.jsonl` cannot contain an
  // earlier summary of such a run, so there is no need to search the file.
  if (line.tookSeconds !== undefined) return addToTrend(results, line);
  const earlier = readTrend(results, undefined, line.run).find(({ run }) => run === line.run);
  if (earlier === undefined) return addToTrend(results, line);
  const { night, test, unreported = false } = earlier;
  addToTrend(results, { ...line, night, test, unreported });
}

/** Returns true if the file ends in the middle of a line, without a line break. */
function endsInLine(path: string, size: number): boolean {
  const file = openSync(path, 'r');
  try {
    const last = Buffer.alloc(1);
    readSync(file, last, 0, 1, size - 1);
    return last.toString() !== '\n';
  } finally {
    closeSync(file);
  }
}

/**
 * Reads the trend file and returns one line per run, in the order in which the runs were first written. Invalid lines
 * are skipped.
 *
 * @param onInvalid is called for each invalid line, with its position and the problem.
 * @param having restricts parsing to the lines that have this value in one of their fields.
 */
export function readTrend(
  results: string,
  onInvalid?: (problem: string) => void,
  having?: string,
): readonly TrendLine[] {
  const path = join(results, TREND);
  try {
    requireRegularFile(path);
    const text = existsSync(path) ? readFileSync(path, 'utf8') : '';
    return linesOf(text, (problem) => onInvalid?.(`${path}: ${problem}`), having);
  } catch (error) {
    onInvalid?.((error as Error).message);
    return [];
  }
}

/**
 * A cache that maps the text of each line of `trend.jsonl` to its parsed value, or to its first validation error. It is
 * needed because a nightly run reads the file several times per test.
 */
const parsed = new Map<string, TrendLine | string>();

function linesOf(text: string, onInvalid?: (problem: string) => void, having?: string): readonly TrendLine[] {
  const wanted = having === undefined ? '' : JSON.stringify(having);
  const lines = text.split('\n').flatMap((json, i) => {
    if (json.trim() === '' || !json.includes(wanted)) return [];
    const line = parsed.get(json) ?? parseLine(json);
    parsed.set(json, line);
    if (typeof line !== 'string') return [line];
    onInvalid?.(`line ${i + 1} was ignored: ${line}`);
    return [];
  });
  return latestOfEachRun(lines);
}

function parseLine(json: string): TrendLine | string {
  try {
    const { value, problems } = parse(TrendLine, JSON.parse(json));
    return value ?? String(problems[0]);
  } catch (error) {
    return (error as Error).message;
  }
}

/**
 * The minimum number of runs to archive at once. If fewer runs are ready to be archived, `trend.jsonl` is not
 * rewritten.
 */
const FEWEST_MOVED = 100;

/**
 * Moves the lines of the selected runs to {@link OLD_TREND}. They are written there first, so none are lost if the
 * process is killed. Lines that other processes append in the meantime are also preserved. Throws if a file cannot be
 * written.
 */
export function moveFromTrend(
  results: string,
  select: (lines: readonly TrendLine[]) => ReadonlySet<string>,
): void {
  const path = join(results, TREND);
  const part = `${path}.${uniqueSuffix()}.part`;
  requireRegularFile(path);
  const { ino } = statSync(path);
  const file = openSync(path, 'r');
  try {
    const text = readFileSync(file, 'utf8');
    const runs = select(linesOf(text));
    if (runs.size < FEWEST_MOVED) return;
    const { old = [], kept = [] } = Object.groupBy(text.split('\n'), (json) => {
      const line = parsed.get(json);
      return typeof line === 'object' && runs.has(line.run) ? 'old' : 'kept';
    });
    writeFileSync(part, kept.join('\n'), { flush: true });
    append(join(results, OLD_TREND), `${old.join('\n')}\n`);
    // Stop if another process has already moved the lines.
    if (statSync(path).ino !== ino) return;
    renameSync(part, path);
    append(path, readFileSync(file, 'utf8'));
  } finally {
    closeSync(file);
    rmSync(part, { force: true });
  }
}

/**
 * Merges all the lines of `trend.jsonl` that describe the same run, with later values overriding earlier ones. The runs
 * are returned in the order in which they first appear.
 */
export function latestOfEachRun(lines: readonly TrendLine[]): readonly TrendLine[] {
  const runs = new Map<string, TrendLine>();
  for (const line of lines)
    runs.set(line.run, runs.has(line.run) ? { ...runs.get(line.run), ...line } : line);
  return [...runs.values()];
}

/**
 * Returns whether a run's name is safe to use in a path or URL. The name must be checked because it comes from a file.
 */
export const isFolderName = (run: string): boolean => /^\w[\w.-]*$/.test(run);

/** Returns whether the value of a `night` field identifies a nightly run, as opposed to a plain date. */
export const isNight = (night: string): boolean => night.includes('T');

/** Formats the name of a nightly run, as in `2026-11-21 02:14 UTC`. A plain date is left unchanged. */
export const nightLabel = (night: string): string =>
  night.replace(/^(\S{10})T(\d\d)-(\d\d).*$/, '$1 $2:$3 UTC');
