import { cpSync, existsSync, mkdirSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { parseTest } from '../../plan/command-line.ts';
import { registerRun } from '../../provision/run-registry.ts';
import { firstDifference, isSameSimulation } from './first-difference.ts';
import { formatCount, formatName, plural } from '../../report/format.ts';
import { hashOf, rangeOf, SHRUNK, type Regression } from '../../report/trend/regression.ts';
import { isFolderName, type TrendLine } from '../../report/trend/trend.ts';
import { readRun, readVerdict, type RunFiles } from '../../report/run-files.ts';
import { argumentsOf } from '../../support/shell-words.ts';
import { git, projectOf } from '../../plan/commit.ts';
import { isPath } from '../../plan/plugins.ts';
import { Child } from '../../run/child.ts';
import { runGuarded, type TestRequest } from '../schedule/run-guarded.ts';

interface Investigation extends Pick<TestRequest, 'results' | 'interrupts'> {
  /** The run to investigate, which showed a violation in this nightly run. */
  readonly line: TrendLine;
  readonly regression: Regression | undefined;
  /** The time limit for shrinking, or 0 to skip shrinking. */
  readonly shrinkMs: number;
  /**
   * Returns how much of the nightly run's time budget would remain after running the test `runs` more times. Any part
   * of the investigation that does not fit into the budget is skipped.
   */
  readonly spareMs: (runs: number) => number;
}

/** The results of investigating what introduced a violation, as fields to add to the run's line in `trend.jsonl`. */
type Found = Pick<TrendLine, 'commits' | 'difference' | 'shrunk'>;

const MOST_COMMITS = 10;

/**
 * Investigates what introduced a violation by listing the commits since its test last passed. If the failing run was
 * simulated, this function also shrinks it, and compares it with the same simulation on the code from before those
 * commits. Each finding is yielded as soon as it is known, and anything that cannot be determined is omitted.
 */
export async function* investigate(request: Investigation): AsyncGenerator<Found> {
  const { results, line, regression, interrupts, shrinkMs, spareMs } = request;
  const { plan } = await readVerdict(join(results, line.run));
  const range = regression && rangeOf(regression);
  const log = range && git(projectOf(plan.system), 'log', '--format=%h %s (%an)', range, '--');
  if (log) {
    const all = log.split('\n').map((commit) => formatName(commit, 120));
    const more = all.length > MOST_COMMITS ? [`and ${formatCount(all.length - MOST_COMMITS)} more`] : [];
    yield { commits: [...all.slice(0, MOST_COMMITS), ...more] };
  }
  if (plan.runtime !== 'sim') return;
  await using scratch = await registerRun({ run: 'labrys-nightly', folders: [] });
  if (regression && spareMs(1) > 0) {
    const difference = await compare(request, regression.passed, scratch.folder).catch(() => undefined);
    if (difference !== undefined) yield { difference };
  }
  // Leave time for two more runs, because shrinking overruns its limit: it finishes the run in progress, and then
  // reruns the smallest test to record it.
  const limitMs = Math.min(shrinkMs, spareMs(2));
  if (limitMs > 0 && !interrupts.stop.aborted)
    yield await shrink({ ...request, shrinkMs: limitMs }, scratch.folder);
}

/**
 * Compares a failing run with the same run on an earlier version of the code, namely the last version that passed the
 * test.
 */
async function compare(
  request: Investigation,
  passed: TrendLine,
  scratch: string,
): Promise<string | undefined> {
  const { results, line } = request;
  const now = await readRun(join(results, line.run));
  const kept = isFolderName(passed.run)
    ? await readVerdict(join(results, passed.run)).catch(() => undefined)
    : undefined;
  const isKept = kept !== undefined && isSameSimulation(kept.plan, now.plan);
  if (!isKept && passed.commit === line.commit) return undefined;
  const before = isKept
    ? await readRun(join(results, passed.run))
    : await runAt(hashOf(passed), now, request, scratch);
  // Samples of long histories cannot be compared.
  if (now.long || before?.long) return undefined;
  if (before?.history === undefined || before.result.verdict === 'could-not-run') return undefined;
  const outcome = { pass: 'passes', undecided: 'is undecided', violation: 'also shows a violation' }[
    before.result.verdict
  ];
  const code = isKept ? `In run ${passed.run}` : `At commit ${hashOf(passed)}`;
  const events = firstDifference(before, now) ?? 'All events are the same.';
  return `${code}, the test ${outcome}. ${events}`;
}

/**
 * Reruns a simulated test with the system's files from an earlier commit, using the currently installed packages.
 * Returns `undefined` if the repository does not contain the commit, or if the system cannot run from a checkout alone.
 */
async function runAt(
  commit: string | undefined,
  { plan }: RunFiles,
  { interrupts }: Investigation,
  scratch: string,
): Promise<RunFiles | undefined> {
  const top = git(projectOf(plan.system), 'rev-parse', '--show-toplevel');
  if (commit === undefined || top === undefined || !isPath(plan.system)) return undefined;
  // The commit ID comes from a file and cannot be trusted. Only code that is already part of this branch may be
  // executed.
  if (git(top, 'merge-base', '--is-ancestor', commit, 'HEAD') === undefined) return undefined;
  const [tree, results] = [join(scratch, 'tree'), join(scratch, 'before')];
  git(top, 'clone', '--quiet', '--shared', '--no-checkout', '.', tree);
  if (git(tree, 'checkout', '--quiet', commit) === undefined) return undefined;
  const system = relative(top, realpathSync(plan.system));
  if (system.startsWith('..') || !existsSync(join(tree, system))) return undefined;
  for (let folder = system; folder !== '.';) {
    folder = dirname(folder);
    const packages = join(folder, 'node_modules');
    if (existsSync(join(top, packages)) && !existsSync(join(tree, packages)))
      symlinkSync(join(top, packages), join(tree, packages));
  }
  mkdirSync(results);
  const { options } = parseTest(argumentsOf(plan.reproduce).slice(3));
  const ended = await runGuarded({ system: join(tree, system), options, results, interrupts });
  return ended.verdict === undefined || interrupts.stop.aborted
    ? undefined
    : readRun(join(results, ended.run));
}

/**
 * Shrinks a run. The smallest run is stored inside the original run's directory, so that the two are always copied and
 * removed together.
 */
async function shrink(
  { results, line, interrupts, shrinkMs }: Investigation,
  scratch: string,
): Promise<Found> {
  const [folder, small] = [join(results, line.run), join(scratch, SHRUNK)];
  await using child = new Child({ runtime: 'sim', interrupts });
  // The run can be trusted, because a nightly run shrinks only the runs that it started itself.
  const request = { folder, results: small, budget: shrinkMs, isTrusted: true };
  const smallest = await child.call.shrink(request).catch(() => undefined);
  if (smallest?.result.verdict !== 'violation' || smallest.plan.unconfirmed) return {};
  const { plan, result } = smallest;
  try {
    cpSync(smallest.folder, join(folder, SHRUNK), { recursive: true });
  } catch {
    // The disk is full. The shrunk run can still be reproduced with its command.
    rmSync(join(folder, SHRUNK), { recursive: true, force: true });
  }
  const size = `${plural(plan.faults.length, 'fault')} and ${plural(result.metrics.operations, 'operation')}`;
  return { shrunk: { size, sentence: result.sentence, reproduce: plan.reproduce } };
}
