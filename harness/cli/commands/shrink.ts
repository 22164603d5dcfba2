import { parseDuration } from '../../plan/parse.ts';
import { exitCodes } from '../../record/exit-codes.ts';
import { shrinkRun } from '../../run/shrink/shrink-run.ts';
import { printRun, progress } from '../print.ts';
import { folderOf } from '../../record/run-folders.ts';

interface ShrinkFlags {
  readonly budget?: string;
  readonly yes?: boolean;
  readonly results?: string;
  readonly json?: boolean;
  readonly quiet?: boolean;
}

/** `labrys shrink`: the smallest run with the same violation becomes a run of its own, with a report and its command. */
export async function shrink(run: string, flags: ShrinkFlags): Promise<number> {
  const { results = 'results' } = flags;
  const budget = flags.budget === undefined ? undefined : parseDuration(flags.budget, '--budget');
  const smallest = await shrinkRun(
    { folder: folderOf(run, results), results, budget, isTrusted: flags.yes },
    progress(flags),
  );
  await printRun(smallest, flags);
  // It was interrupted during the recording.
  if (smallest.plan.unconfirmed) return 130;
  const { verdict } = smallest.result;
  return verdict === 'violation' ? 0 : exitCodes[verdict];
}
