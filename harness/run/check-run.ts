import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../errors.ts';
import { readForJudge } from '../judge/in-parts.ts';
import { judge, limitsFor } from '../judge/judge.ts';
import { readPlan } from '../record/plan-file.ts';
import { requireOwnFiles } from '../plan/own-files.ts';
import type { Plan } from '../record/plan.ts';
import { loadWorkload, workloadFile } from '../plan/plugins.ts';
import type { Result } from '../record/result.ts';
import { command } from '../support/hints.ts';
import { displayPath } from '../support/source-location.ts';
import { printWhileChecking } from './checking-line.ts';
import type { Observer } from './run-test.ts';
import { ResultFiles } from './folder-store.ts';
import { withModels } from './with-models.ts';

/** A run's directory, together with the plan and the result that it contains. */
export interface Judged {
  readonly folder: string;
  readonly plan: Plan;
  readonly result: Result;
}

export interface CheckRequest {
  readonly folder: string;
  /**
   * The name or file of the workload. The caller vouches for this file, so it may be outside the project. The default
   * is the plan's workload, provided that it is part of this project.
   */
  readonly workload?: string;
  /** The time limit for the check, in milliseconds. The default is the limit in the plan. */
  readonly checkBudget?: number;
  /** The memory limit for the check, in bytes. The default is the limit in the plan. */
  readonly memoryBytes?: number;
  /** The model names that were passed to `--model`. The default is the models in the plan. */
  readonly model?: readonly string[];
}

/** Returns the name or file from which a run's workload was loaded. */
export const workloadOf = ({ workload, system }: Plan): string =>
  workload.inSystem ? system : workload.name;

/**
 * Checks a recorded run again, and replaces its result and its report. If the requested models differ from the run's
 * own, a copy of the run is checked instead, so that the original verdict is preserved. Throws a {@link UsageError} if
 * the run has no history, or if its workload cannot detect violations of the models.
 */
export async function checkRun(
  { folder, workload, checkBudget, memoryBytes, model }: CheckRequest,
  { print, onVerdict }: Pick<Observer, 'print' | 'onVerdict'>,
): Promise<Judged> {
  if (!existsSync(join(folder, 'history.jsonl')))
    throw new UsageError(`${folder} has no history.jsonl`, {
      hint: 'The nodes of that run never became ready. See run.log for the reason.',
    });
  const recorded = readPlan(folder);
  const name = workload ?? workloadOf(recorded);
  if (workload === undefined)
    requireOwnFiles(
      folder,
      [name],
      `Loading that file would execute it. Read it first, and if you trust it, run: ${command('check', displayPath(folder) || folder, '--workload', name)}`,
    );
  const loaded = await loadWorkload(name, recorded.workload.name);
  const judged = model ? withModels({ folder, plan: recorded }, loaded, model) : { folder, plan: recorded };
  const seconds = checkBudget === undefined ? recorded.check.seconds : checkBudget / 1000;
  const plan = { ...judged.plan, check: { seconds, memoryBytes: memoryBytes ?? recorded.check.memoryBytes } };
  const files = new ResultFiles(judged.folder, print);
  const read = await readForJudge({ plan, workload: loaded }, judged.folder, { print });
  using progress = printWhileChecking(print, limitsFor(plan, read).seconds);
  const result = await judge({ plan, workload: loaded, workloadFile: workloadFile(name) }, read, {
    folder: judged.folder,
    memoryBytes,
    onResult: (known) => files.keep(plan, known),
    onVerdict: (known) => {
      progress[Symbol.dispose]();
      onVerdict?.({ plan, result: known });
    },
  });
  await files.report(plan, result, read);
  return { folder: judged.folder, plan, result };
}
