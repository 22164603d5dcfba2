import { existsSync, realpathSync } from 'node:fs';
import { join, resolve, sep } from 'node:path';
import { shortenLogs } from '../../provision/log-limit.ts';
import { isFolderName } from '../../report/trend/trend.ts';
import type { Leftover } from '../../runtime.ts';
import { readConfig } from '../../plan/load-config.ts';
import { allMaintenance } from '../../plan/select-runtime.ts';
import { printError, printOut } from '../../support/output.ts';

interface CleanOptions {
  readonly force?: boolean;
  readonly results?: string;
  readonly json?: boolean;
  readonly config?: string;
}

/**
 * `labrys clean`: remove what runs left behind. Everything that a run creates on a machine carries the run's
 * id.
 */
export async function clean(run: string | undefined, options: CleanOptions): Promise<number> {
  const { found, unseen } = await leftovers(options.config);
  const { selected, inUse, elsewhere } = selectLeftovers(found, run, options);
  const failed: string[] = [...unseen];
  const removed: string[] = [];
  for (const leftover of selected) {
    try {
      await leftover.remove();
      removed.push(leftover.what);
      if (!options.json) printOut(`removed ${leftover.what}\n`);
    } catch (error) {
      failed.push(`${leftover.what}: ${(error as Error).message}`);
    }
  }
  // A run that was killed has not shortened its logs.
  for (const name of new Set(selected.map((leftover) => leftover.run).filter(isFolderName)))
    try {
      shortenLogs(join(options.results ?? 'results', name));
    } catch (error) {
      failed.push(`the middle of the logs of ${name}: ${(error as Error).message}`);
    }
  if (options.json) {
    printOut(
      `${JSON.stringify({ removed, failed, kept: [...inUse, ...elsewhere].map(({ what }) => what) })}\n`,
    );
  } else {
    for (const line of failed) printError(`could not remove ${line}\n`);
    if (selected.length === 0 && unseen.length === 0)
      printOut(run === undefined ? 'Nothing to remove.\n' : `Nothing to remove of ${run}.\n`);
    printKept(
      'their runs are in progress. --force takes down those in this results folder, and one that you name',
      inUse,
    );
    printKept('they belong to runs in other results folders. Name the run to remove them', elsewhere);
  }
  return failed.length > 0 ? 3 : 0;
}

/**
 * Divide what was found into what to remove and what to keep: leftovers of runs in progress, unless forced,
 * and data and runs in progress of other results folders, unless the run is named. Containers do not say where
 * the results are, so a run in progress is this project's own only if its folder is here.
 */
export function selectLeftovers(
  found: readonly Leftover[],
  run: string | undefined,
  { force = false, results = 'results' }: Pick<CleanOptions, 'force' | 'results'>,
  isHere: (run: string) => boolean = (name) => existsSync(join(results, name)),
): Readonly<Record<'selected' | 'inUse' | 'elsewhere', readonly Leftover[]>> {
  const own = `${existsSync(results) ? realpathSync(results) : resolve(results)}${sep}`;
  const isElsewhere = ({ recorded = [], inUse, run: name }: Leftover): boolean =>
    run === undefined && (recorded.some((folder) => !folder.startsWith(own)) || (inUse && !isHere(name)));
  const groups = Map.groupBy(
    found.filter((leftover) => run === undefined || leftover.run === run),
    (leftover) => (leftover.inUse && !force ? 'inUse' : isElsewhere(leftover) ? 'elsewhere' : 'selected'),
  );
  const { selected = [], inUse = [], elsewhere = [] } = Object.fromEntries(groups);
  return { selected, inUse, elsewhere };
}

function printKept(reason: string, kept: readonly Leftover[]): void {
  if (kept.length === 0) return;
  printOut(`Kept, because ${reason}:\n${kept.map(({ what }) => `  ${what}\n`).join('')}`);
}

/**
 * What runs left behind, and the runtimes for which that could not be determined. An error of one runtime
 * does not affect the others.
 */
export async function leftovers(
  config?: string,
): Promise<{ found: readonly Leftover[]; unseen: readonly string[] }> {
  const found: Leftover[] = [];
  const unseen: string[] = [];
  for (const { name, maintenance } of await allMaintenance(await readConfig(config))) {
    try {
      found.push(...(await maintenance.leftovers()));
    } catch (error) {
      unseen.push(`leftovers on ${name}: ${(error as Error).message.trim()}`);
    }
  }
  return { found, unseen };
}
