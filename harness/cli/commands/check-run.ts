import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { ReadHistory } from 'knossos-js';
import { UsageError } from '../../errors.ts';
import { judge } from '../../judge/judge.ts';
import { readPlan } from '../../plan/files.ts';
import { parseDuration } from '../../plan/parse.ts';
import type { Plan } from '../../plan/plan.ts';
import { exitCodes } from '../../record/exit-codes.ts';
import { displayPath } from '../../support/source-location.ts';
import type { CheckOptions } from '../check-file.ts';
import { checkProgress } from '../../run/check-progress.ts';
import { requireOwnFiles } from '../../plan/own-files.ts';
import { loadWorkload, workloadFile } from '../../plan/plugins.ts';
import { printResult } from '../print.ts';
import { record, writeReport } from '../../run/run-test.ts';
import { folderOf } from '../../record/run-folders.ts';
import { printError } from '../../support/output.ts';
import { command } from '../../support/hints.ts';

/** Checks the history of a run again, and writes its report. Returns the exit code. */
export async function checkRun(path: string, options: CheckOptions): Promise<number> {
  const folder = folderOf(path, options.results ?? 'results');
  if (!existsSync(join(folder, 'history.jsonl')))
    throw new UsageError(`${folder}: has no history.jsonl`, {
      hint: 'Its nodes never became ready; run.log says why.',
    });
  const plan = withTimeLimit(options.checkBudget, readPlan(folder));
  const name = options.workload ?? (plan.workload.inSystem ? plan.system : plan.workload.name);
  if (options.workload === undefined)
    requireOwnFiles(
      folder,
      [name],
      `Loading it would execute it. Read it first; if you trust it: ${command('check', displayPath(folder) || folder, '--workload', name)}`,
    );
  const print = (line: string): void => printError(`${line}\n`);
  using _ = checkProgress(options.quiet ? () => {} : print, plan.check.seconds);
  let read: ReadHistory | undefined;
  const result = await judge(folder, {
    workload: await loadWorkload(name, plan.workload.name),
    file: workloadFile(name),
    plan,
    onHistory: (history) => (read = history),
  });
  record(folder, { plan, result }, { print });
  await writeReport(folder, { plan, result, read }, { print });
  printResult(plan, result, folder, options);
  return exitCodes[result.verdict];
}

/** The plan with another time limit for the check. */
function withTimeLimit(budget: string | undefined, plan: Plan): Plan {
  if (budget === undefined) return plan;
  return { ...plan, check: { ...plan.check, seconds: parseDuration(budget, '--check-budget') / 1000 } };
}
