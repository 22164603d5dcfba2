import { constants, cpSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { parseTest, reproduceCommand } from '../plan/command-line.ts';
import { combinations, parseModels, requireRefutable } from '../plan/select-models.ts';
import { writePlan, type StartedRun } from '../record/plan-file.ts';
import { argumentsOf } from '../support/shell-words.ts';
import type { AnyWorkload } from '../workload.ts';

/**
 * Matches the files that a run records before its history is checked. The nodes' data is excluded, because it may be
 * large and no check needs it.
 */
const RECORDED =
  /^(history\.jsonl|messages\.jsonl(\.gz)?|trace\.jsonl|run\.log|nodes(\/[^/]+(\/[^/]+\.(log|jsonl))?)?)?$/;

/**
 * Returns a run that is to be checked against the models in `words`, the values of `--model`. If the given run already
 * has exactly these models, it is returned unchanged. Otherwise, it is copied to a sibling directory, and the copy is
 * assigned the new models. Throws a {@link UsageError} if the workload cannot detect violations of them.
 */
export function withModels(run: StartedRun, workload: AnyWorkload, words: readonly string[]): StartedRun {
  const hint = workload.models
    ? combinations(new Map([[workload.name, workload.models.refutes]]))
    : 'Omit --model.';
  const models = parseModels(words, hint);
  requireRefutable(workload, models, hint);
  const { night: _, ...plan } = run.plan;
  if (models.toSorted().join() === plan.models?.toSorted().join()) return run;
  const source = resolve(run.folder);
  const copy = writePlan(dirname(source), {
    ...plan,
    run: `${plan.run.slice(0, 200)}-${models[0]}`,
    models,
    reproduce: commandWith(models, plan.reproduce),
  });
  cpSync(source, copy.folder, {
    recursive: true,
    mode: constants.COPYFILE_FICLONE,
    filter: (path) => RECORDED.test(relative(source, path)),
  });
  return copy;
}

/**
 * Returns a run's command line with different models. Commands of property tests and `labrys errors` take no models,
 * and are returned unchanged.
 */
function commandWith(model: readonly string[], command: string): string {
  const [, , name, ...words] = argumentsOf(command);
  if (name !== 'test') return command;
  const { system, options } = parseTest(words);
  return reproduceCommand({ system, options: { ...options, model } });
}
