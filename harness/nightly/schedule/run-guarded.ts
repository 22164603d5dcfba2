import { existsSync } from 'node:fs';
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
import { removeMessagesIfFull } from '../keep/full-disk.ts';

export interface TestRequest extends Test {
  readonly results: string;
  /** The night that the run is part of. */
  readonly night?: Plan['night'];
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
  interrupts,
}: TestRequest): Promise<Ended> {
  let run: string | undefined;
  try {
    await using child = new Child({ runtime: options.runtime, interrupts, onStart: (name) => (run = name) });
    return (await child.call.test({ system, options: { ...options, results }, night })).result;
  } catch (error) {
    if (!(error instanceof LabrysError)) throw error;
    const sentence = asOneLine(error.message, error.hint);
    if (run === undefined) return { sentence, isWrong: error instanceof UsageError };
    removeMessagesIfFull(results, run);
    await removeLeftovers(run, { results, config: options.config });
    const result = await checkHistory(join(results, run), interrupts).catch(() => undefined);
    return result?.verdict === 'violation' ? result : { run, sentence };
  }
}

async function checkHistory(
  folder: string,
  interrupts: TestRequest['interrupts'],
): Promise<Result | undefined> {
  if (!existsSync(join(folder, 'history.jsonl'))) return undefined;
  await using child = new Child({ runtime: 'sim', interrupts });
  // The test was started from here, so its workload may be loaded from anywhere.
  return (await child.call.check({ folder, workload: workloadOf(readPlan(folder)) })).result;
}

/** `no bug called "typo". Available: stale-read` */
export const asOneLine = (message: string, hint: string | undefined): string =>
  (hint === undefined ? message : `${message}. ${hint}`).replaceAll(/\s*\n\s*/g, ' ');
