import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { LabrysError, UsageError } from '../../errors.ts';
import type { Test } from '../../plan/command-line.ts';
import { readPlan } from '../../record/plan-file.ts';
import type { Plan } from '../../record/plan.ts';
import type { Result } from '../../record/result.ts';
import { VIOLATION_ENTRY } from '../../record/run-log.ts';
import { workloadOf } from '../../run/check-run.ts';
import { Child, type ChildOptions } from '../../run/child.ts';
import { removeLeftovers } from '../../run/clean.ts';
import type { RealSwarmOptions } from '../../run/swarm-part.ts';
import type { Selected } from '../../run/try-one.ts';
import { renderRun } from '../../report/report.ts';
import { readVerdict } from '../../report/run-files.ts';
import { isPartialResult } from '../../report/trend/trend.ts';
import type { Interrupts } from '../../support/interrupt.ts';
import { removeMessagesIfFull } from '../../record/full-disk.ts';
import { addSecrets, masked } from '../../support/secrets.ts';
import { maskNodeFiles } from '../../record/mask-files.ts';

export interface TestRequest extends Test, Pick<RealSwarmOptions, 'processors' | 'reported' | 'keepsGoing'> {
  readonly results: string;
  /** The nightly run that this run is part of. */
  readonly night?: Plan['night'];
  /** Which of a swarm's tests to record, if that has already been decided. See {@link TestSystemOptions.selected}. */
  readonly selected?: Selected;
  /** Called as soon as the run has recorded a violation in `trend.jsonl`. */
  readonly onViolation?: () => void;
  readonly interrupts: ChildOptions['interrupts'] & Pick<Interrupts, 'stop' | 'abandon'>;
}

/**
 * Describes how a test ended. It is either the result, which is also in the run's directory, or the reason that there
 * is no result.
 */
export type Ended = (Result | WithoutResult) & {
  /** True if the run was interrupted or killed before it found anything wrong. */
  readonly isCutShort?: boolean;
};

interface WithoutResult {
  readonly run?: string;
  readonly verdict?: undefined;
  readonly sentence: string;
  /** True if the command line, or a file that it refers to, is invalid. */
  readonly isWrong?: boolean;
}

/**
 * Runs a test in a {@link Child} process. If the process dies or cannot write its result, this function removes
 * anything that it left running, and checks its history. Once `interrupts.kill` has fired, time is short, so the
 * history is checked only if the run has announced a violation.
 */
export async function runGuarded({
  system,
  options,
  results,
  night,
  selected,
  onViolation,
  interrupts,
  ...ofSwarm
}: TestRequest): Promise<Ended> {
  let run: string | undefined;
  try {
    await using child = new Child({
      runtime: options.runtime,
      interrupts,
      onViolation,
      onStart: (name, secrets) => {
        run = name;
        addSecrets(secrets);
      },
    });
    const { result, isCutShort } = await child.call.test({
      system,
      options: { ...options, results },
      night,
      selected,
      ...ofSwarm,
    });
    if (result.unconfirmed === undefined)
      return { ...result, isCutShort: isCutShort && result.verdict !== 'violation' };
    return { run: result.run, sentence: 'The test was interrupted before its violation was confirmed.' };
  } catch (error) {
    if (!(error instanceof LabrysError)) throw error;
    const sentence = asOneLine(error.message, error.hint);
    const isKilled = interrupts.kill?.aborted === true;
    if (run === undefined) return { sentence, isWrong: error instanceof UsageError, isCutShort: isKilled };
    const folder = join(results, run);
    removeMessagesIfFull(folder);
    await removeLeftovers(run, { results, config: options.config });
    maskNodeFiles(folder);
    const recorded = isKilled ? await recordedResult(folder) : undefined;
    if (recorded !== undefined) return recorded;
    // Do not check the history of a killed run that is marked as unconfirmed. Such a run reused threads from earlier
    // tests, so its violation may be an artifact of that reuse. Checking the same history again could not rule this
    // out.
    const result =
      isKilled && (!hasAnnouncedViolation(folder) || readPlan(folder).unconfirmed)
        ? undefined
        : await checkHistory(folder, interrupts, { isOwn: true }).catch(() => undefined);
    if (result?.verdict === 'violation' && result.unconfirmed === undefined) return result;
    return { run, sentence, isCutShort: isKilled };
  }
}

/**
 * Returns the result that a run had already written before it was killed. A run can be killed after its verdict, while
 * it is removing its cluster or writing its report.
 */
async function recordedResult(folder: string): Promise<Result | undefined> {
  const run = await readVerdict(folder).catch(() => undefined);
  if (run === undefined || run.result.unconfirmed !== undefined || isPartialResult(run.plan, run.result))
    return undefined;
  // Ignore any error in rendering the report. The user will see the error when running `labrys report`.
  if (!existsSync(join(folder, 'index.html'))) await renderRun(folder).catch(() => {});
  return run.result;
}

function hasAnnouncedViolation(folder: string): boolean {
  const log = join(folder, 'run.log');
  return existsSync(log) && readFileSync(log, 'utf8').includes(`"message":"${VIOLATION_ENTRY}"`);
}

/**
 * Checks the histories of runs that have no result because their nightly run was killed. Only runs that had already
 * detected a violation are checked.
 */
export async function checkInterruptedRuns(
  results: string,
  isRunning: (night: string) => boolean,
  interrupts: TestRequest['interrupts'],
): Promise<void> {
  for (const run of readdirSync(results)) {
    const folder = join(results, run);
    if (existsSync(join(folder, 'result.json'))) continue;
    try {
      const { night } = readPlan(folder);
      if (night && !isRunning(night.name) && hasAnnouncedViolation(folder))
        await checkHistory(folder, interrupts, { isOwn: false });
    } catch {
      // Leave the directory as it is. `labrys check` will explain what is wrong with it.
    }
  }
}

/**
 * Checks the history of a run in a child process.
 *
 * @param isOwn true if this process started the test, in which case its workload may be loaded from anywhere. Any other
 * run may have come from elsewhere, so its workload must be part of the project.
 */
async function checkHistory(
  folder: string,
  { stop, abandon }: TestRequest['interrupts'],
  { isOwn }: { readonly isOwn: boolean },
): Promise<Result | undefined> {
  if (!existsSync(join(folder, 'history.jsonl'))) return undefined;
  await using child = new Child({ runtime: 'sim', interrupts: { stop, abandon } });
  const workload = isOwn ? workloadOf(readPlan(folder)) : undefined;
  return (await child.call.check({ folder, workload })).result;
}

/**
 * Masks an error's message and hint, and joins them into one line, such as `no bug called "typo". Available:
 * stale-read`.
 */
export const asOneLine = (message: string, hint: string | undefined): string =>
  masked(hint === undefined ? message : `${message}. ${hint}`).replaceAll(/\s*\n\s*/g, ' ');
