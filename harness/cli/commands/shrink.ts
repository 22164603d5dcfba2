import { parseDuration } from '../../plan/parse.ts';
import { exitCodes } from '../../record/exit-codes.ts';
import { folderOf } from '../../record/run-folders.ts';
import type { ShrinkRequest } from '../../run/child-protocol.ts';
import { recordedTest } from '../../run/recorded-test.ts';
import { regressionTest } from '../../run/shrink/regression-test.ts';
import { retestRun } from '../../run/shrink/retest.ts';
import { shrinkRun } from '../../run/shrink/shrink-run.ts';
import { printOut } from '../../support/output.ts';
import { printRun, refreshOverview } from '../print.ts';
import { openProgressView } from '../progress-view.ts';

interface ShrinkFlags {
  readonly budget?: string;
  readonly yes?: boolean;
  readonly results?: string;
  readonly json?: boolean;
  readonly quiet?: boolean;
}

function requestOf(run: string, { results = 'results', budget, yes }: ShrinkFlags): ShrinkRequest {
  const budgetMs = budget === undefined ? undefined : parseDuration(budget, '--budget');
  return { folder: folderOf(run, results), results, budget: budgetMs, isTrusted: yes };
}

/**
 * Implements `labrys shrink`, which finds the smallest test that still reproduces a run's violation. That test is
 * recorded as a new run, with its own report and a command to reproduce it.
 */
export async function shrink(run: string, flags: ShrinkFlags): Promise<number> {
  const request = requestOf(run, flags);
  await using view = await openProgressView({ quiet: flags.quiet === true });
  const smallest = await shrinkRun(request, view.print);
  view.clear();
  const { folder, plan, result } = smallest;
  await printRun(smallest, flags);
  if (folder === request.folder) {
    if (!flags.json)
      printOut(
        '\nNothing could be reduced, because the violation did not appear again. This is the original run.\n',
      );
    return exitCodes.undecided;
  }
  if (plan.shrunk && !flags.json) {
    const lines = regressionTest(recordedTest(folder, plan, true), plan.shrunk);
    printOut(
      `\nTo keep the violation from returning, save this as a test for Vitest:\n\n${lines.join('\n')}\n`,
    );
  }
  // The violation in the smallest run is normally confirmed by a rerun. If it is still unconfirmed, Labrys was
  // interrupted, so return the exit code for an interruption.
  if (plan.unconfirmed) return 130;
  return result.verdict === 'violation' ? 0 : exitCodes[result.verdict];
}

/** Implements `labrys retest`, which tells whether a run's violation has been fixed. */
export async function retest(run: string, flags: ShrinkFlags): Promise<number> {
  const request = requestOf(run, flags);
  await using view = await openProgressView({ quiet: flags.quiet === true });
  const { run: bad, isInterrupted, ...found } = await retestRun(request, view.print);
  view.clear();
  if (bad) await (flags.json ? refreshOverview(bad) : printRun(bad, flags));
  const json = { schema: 'labrys/retest@1', ...found, result: bad?.result };
  printOut(flags.json ? `${JSON.stringify(json)}\n` : `\n${found.sentence}\n`);
  if (bad) return exitCodes[bad.result.verdict];
  return found.answer === 'fixed' ? 0 : isInterrupted ? 130 : exitCodes.undecided;
}
