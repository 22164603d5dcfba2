import { formatName } from '../format.ts';
import { signatureStates } from './signature-states.ts';
import { isNight, nightLabel, verdictBefore, type TrendLine } from './trend.ts';
import { withSeed } from '../../support/shell-words.ts';

/** The two runs between which a violation was introduced. */
export interface Regression {
  /**
   * The last run that passed before this violation appeared or reappeared. A pass is ignored if the same test showed
   * any violation on the same night. See {@link verdictBefore} for runs with known problems.
   */
  readonly passed: TrendLine;
  /** The first run after `passed` that showed the violation. */
  readonly failed: TrendLine;
}

/**
 * Determines when the violation in a run was introduced. Returns `undefined` unless the same test passed on some
 * earlier night and showed no violation on that night.
 *
 * @param lines the summaries of runs from `trend.jsonl`, in order. Entries after the given run are ignored.
 */
export function regressionOf(lines: readonly TrendLine[], line: TrendLine): Regression | undefined {
  const ofTest = lines.filter(
    ({ test, run, isRetried }) => test === line.test && (!isRetried || run === line.run),
  );
  const index = ofTest.findIndex(({ run }) => run === line.run);
  const runs = [...(index < 0 ? ofTest : ofTest.slice(0, index)), line];
  // Group the runs by night. A run that was not started by `labrys nightly` forms a group of its own.
  const nightOf = ({ night, run }: TrendLine): string => (isNight(night) ? night : run);
  const bad = new Set(runs.filter((run) => verdictBefore(line, run) === 'violation').map(nightOf));
  // Look for a passing run only in the time before the violation first appeared, or reappeared after a fix. Any later
  // pass was just luck, because the bug was still there.
  const firsts = signatureStates(runs, [...new Set(runs.map(nightOf))]).flatMap(({ signature, first }) =>
    isNight(line.night) && line.signatures?.includes(signature) ? [runs.indexOf(first)] : [],
  );
  const before = firsts.length === 0 ? runs : runs.slice(0, Math.max(...firsts));
  const passed = before.findLast((run) => verdictBefore(line, run) === 'pass' && !bad.has(nightOf(run)));
  if (passed === undefined || line.verdict !== 'violation') return undefined;
  const failed = runs
    .slice(runs.indexOf(passed) + 1)
    .find(
      (run) => run.verdict === 'violation' && line.signatures?.every((one) => run.signatures?.includes(one)),
    );
  return { passed, failed: failed ?? line };
}

/**
 * Returns a run's commit hash, without the suffix that marks uncommitted changes. Returns `undefined` if the value is
 * not a hash. This check matters because the value comes from a file and is passed to git.
 */
export const hashOf = ({ commit = '' }: TrendLine): string | undefined =>
  /^[\da-f]{7,40}\b/.exec(commit)?.[0];

/**
 * Returns the range of commits for `git log`, such as `8c41e07..93bd5f0`. Returns `undefined` if either commit is
 * unknown, or if they are the same.
 */
export function rangeOf({ passed, failed }: Regression): string | undefined {
  const [from, to] = [hashOf(passed), hashOf(failed)];
  return from === undefined || to === undefined || from === to ? undefined : `${from}..${to}`;
}

/**
 * A labeled line of text that helps to trace a violation to its cause, for example by identifying the last run that
 * passed. It contains no control characters.
 */
export type Fact = readonly [label: string, text: string];

/**
 * Returns the facts that help to trace a run's violation to its cause, such as the last run that passed. The terminal,
 * the run's report and the notifications all show these same facts.
 */
export function factsOf(line: TrendLine, regression: Regression | undefined): readonly Fact[] {
  const { commits = [], difference, shrunk } = line;
  const describe = ({ run, night, commit, version }: TrendLine): string =>
    [nightLabel(night), commit && `commit ${commit}`, version && `version ${version}`, `run ${run}`]
      .filter(Boolean)
      .join(', ');
  const range = regression && rangeOf(regression);
  const facts: readonly (readonly [string, string | false | undefined])[] = [
    ['shrunk', shrunk && `to ${shrunk.size}: ${shrunk.sentence}`],
    ['passed', regression && describe(regression.passed)],
    ['failed', describe(regression?.failed ?? line)],
    ['commits', range && `git log ${range}`],
    ...commits.map((commit) => ['', commit] as const),
    ['same seed', difference],
  ];
  return facts.flatMap(([label, text]): Fact[] => (text ? [[label, formatName(text, 700)]] : []));
}

/** The name of the subdirectory in a run's directory that holds the shrunk run. */
export const SHRUNK = 'shrunk';

/** Returns the command that reproduces a run. */
export const reproduceOf = ({ reproduce, test, seed }: TrendLine): string =>
  reproduce ?? withSeed(test, seed);
