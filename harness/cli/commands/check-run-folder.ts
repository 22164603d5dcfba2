import { parseOptions as parseFileOptions } from 'knossos-js/cli';
import { asUsageError } from '../../judge/judge-file.ts';
import { parseOptions } from '../../plan/test-options.ts';
import { exitCodes } from '../../record/exit-codes.ts';
import { folderOf } from '../../record/run-folders.ts';
import { checkRun } from '../../run/check-run.ts';
import { progress, RunPrinter } from '../print.ts';
import type { CheckOptions } from './check-history-file.ts';

/** Implements `labrys check` for a recorded run, and returns the exit code. */
export async function checkRunFolder(path: string, options: CheckOptions): Promise<number> {
  const { workload, memory, results = 'results' } = options;
  const { megabytes } = await asUsageError(() => parseFileOptions({ memory }));
  const { model, checkBudget } = parseOptions({ model: options.model, checkBudget: options.checkBudget });
  const printer = new RunPrinter(options);
  const run = await checkRun(
    {
      folder: folderOf(path, results),
      workload,
      model,
      checkBudget,
      memoryBytes: megabytes && megabytes * 1e6,
    },
    { print: progress(options), onVerdict: (known) => printer.verdict(known) },
  );
  await printer.finish(run);
  return exitCodes[run.result.verdict];
}
