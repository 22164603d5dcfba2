import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../errors.ts';
import { command } from '../support/hints.ts';

/**
 * Find a run's folder by its path, or by its id in `results`. Throws a {@link UsageError} if there is none.
 */
export function folderOf(run: string, results: string): string {
  const folder = [run, join(results, run)].find((path) => existsSync(join(path, 'plan.json')));
  if (folder === undefined)
    throw new UsageError(
      existsSync(run) ? `${run} is not a run: it has no plan.json` : `there is no run ${run}`,
      {
        hint: `\`${command('list', 'runs')}\` shows all runs.`,
      },
    );
  return folder;
}

/** The paths of the runs in a results folder that have this file, oldest first. None if the folder does not exist. */
export const runsWith = (file: 'plan.json' | 'result.json', results: string): string[] =>
  (existsSync(results) ? readdirSync(results) : [])
    .toSorted()
    .map((run) => join(results, run))
    .filter((folder) => existsSync(join(folder, file)));
