import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { escapeControls } from 'knossos-js/results';
import { LabrysError, UsageError } from '../../errors.ts';
import { renderRun } from '../../report/report.ts';
import { renderResults } from '../../nightly/overview/overview.ts';
import { printError, printOut } from '../../support/output.ts';
import { command } from '../../support/hints.ts';

/**
 * `labrys report`: render the reports of recorded runs. Verdicts are not changed. A run whose files are invalid
 * is reported, and does not prevent the others.
 */
export async function report(
  runs: readonly string[],
  options: { results?: string; json?: boolean },
): Promise<number> {
  const results = options.results ?? 'results';
  const folders = runs.length > 0 ? runs.map((run) => folderOf(run, results)) : checkedRuns(results);
  const pages: string[] = [];
  let exitCode = 0;
  for (const folder of folders) {
    try {
      pages.push(await renderRun(folder));
    } catch (error) {
      // Its files are valid, so this is a mistake of ours, but it must not cost the other runs their reports.
      const { message, hint } =
        error instanceof LabrysError
          ? error
          : {
              message: `${folder}: ${(error as Error).stack}`,
              hint: 'This is a bug in Labrys; please report it.',
            };
      exitCode = 64;
      printError(`labrys: ${escapeControls(message)}\n  ${escapeControls(hint ?? '')}\n`);
    }
  }
  if (existsSync(results)) pages.push(await renderResults(results));
  printOut(
    options.json ? `${JSON.stringify({ reports: pages })}\n` : pages.map((page) => `${page}\n`).join(''),
  );
  return exitCode;
}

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

const checkedRuns = (results: string): string[] =>
  existsSync(results)
    ? readdirSync(results)
        .map((run) => join(results, run))
        .filter((folder) => existsSync(join(folder, 'result.json')))
    : [];
