import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { LabrysError, UsageError } from '../../errors.ts';
import type { Test } from '../../plan/command-line.ts';
import { readPlan } from '../../record/plan-file.ts';
import type { Plan } from '../../record/plan.ts';
import type { Result } from '../../record/result.ts';
import { workloadOf } from '../../run/check-run.ts';
import { Child } from '../../run/child.ts';
import { removeLeftovers } from '../../run/clean.ts';
import type { Interrupts } from '../../support/interrupt.ts';
import { removeMessagesIfFull } from '../../record/full-disk.ts';

export interface TestRequest extends Test {
  readonly results: string;
  /** The night that the run is part of. */
  readonly night?: Plan['night'];
  /** How many processes a simulated swarm may use. Default 1. */
  readonly processes?: number;
  /** Called as soon as a violation is in the trend. */
  readonly onViolation?: () => void;
  readonly interrupts: Pick<Interrupts, 'stop' | 'abandon'>;
}

/** How a test ended: with a result, which is in the run's folder, or without one, and why. */
export type Ended =
  | Result
  | {
      readonly run?: string;
      readonly verdict?: undefined;
      readonly sentence: string;
      /** The command line, or a file that it names, is wrong. */
      readonly isWrong?: boolean;
    };

/**
 * Run a test in a {@link Child}. If that dies, or cannot write its result, what it has left running is removed, and the history
 * that it has recorded is checked.
 */
export async function runGuarded({
  system,
  options,
  results,
  night,
  processes,
  onViolation,
  interrupts,
}: TestRequest): Promise<Ended> {
  let run: string | undefined;
  try {
    await using child = new Child({
      runtime: options.runtime,
      interrupts,
      onViolation,
      onStart: (name) => (run = name),
    });
    const { result } = await child.call.test({ system, options: { ...options, results }, night, processes });
    if (result.unconfirmed === undefined) return result;
    return { run: result.run, sentence: 'The test was interrupted before its violation was confirmed.' };
  } catch (error) {
    if (!(error instanceof LabrysError)) throw error;
    const sentence = asOneLine(error.message, error.hint);
    if (run === undefined) return { sentence, isWrong: error instanceof UsageError };
    removeMessagesIfFull(join(results, run));
    await removeLeftovers(run, { results, config: options.config });
    const result = await checkHistory(join(results, run), interrupts, { isOwn: true }).catch(() => undefined);
    return result?.verdict === 'violation' && result.unconfirmed === undefined ? result : { run, sentence };
  }
}

/** Give a verdict to the runs of killed nights that had seen a violation while they went on, and have no result. */
export async function checkInterruptedRuns(
  results: string,
  isRunning: (night: string) => boolean,
  interrupts: TestRequest['interrupts'],
): Promise<void> {
  for (const run of readdirSync(results)) {
    const folder = join(results, run);
    const log = join(folder, 'run.log');
    if (existsSync(join(folder, 'result.json')) || !existsSync(log)) continue;
    try {
      const { night } = readPlan(folder);
      if (night && !isRunning(night.name) && readFileSync(log, 'utf8').includes('"message":"violation"'))
        await checkHistory(folder, interrupts, { isOwn: false });
    } catch {
      // The folder stays as it is, and `labrys check` says what is wrong with it.
    }
  }
}

/**
 * @param isOwn this process started the test, so its workload may be loaded from anywhere. Any other run may have arrived from elsewhere,
 * and its workload must be part of the project.
 */
async function checkHistory(
  folder: string,
  interrupts: TestRequest['interrupts'],
  { isOwn }: { readonly isOwn: boolean },
): Promise<Result | undefined> {
  if (!existsSync(join(folder, 'history.jsonl'))) return undefined;
  await using child = new Child({ runtime: 'sim', interrupts });
  const workload = isOwn ? workloadOf(readPlan(folder)) : undefined;
  return (await child.call.check({ folder, workload })).result;
}

/** `no bug called "typo". Available: stale-read` */
export const asOneLine = (message: string, hint: string | undefined): string =>
  (hint === undefined ? message : `${message}. ${hint}`).replaceAll(/\s*\n\s*/g, ' ');
