import { existsSync, realpathSync } from 'node:fs';
import { join, resolve, sep } from 'node:path';
import { shortenLogs } from '../provision/log-limit.ts';
import { isFolderName } from '../report/trend/trend.ts';
import type { Leftover } from '../runtime.ts';
import { readConfig } from '../plan/load-config.ts';
import { allMaintenance } from '../plan/select-runtime.ts';
import type { Config } from '../config.ts';

export interface CleanOptions {
  /** Also take down runs in progress. */
  readonly force?: boolean;
  /** The results folder. Default: `results`. */
  readonly results?: string;
  /** The path of the configuration file. */
  readonly config?: string;
}

/** Descriptions of what was removed, what could not be and why, and what was kept, see {@link selectLeftovers}. */
export type Cleaned = Readonly<Record<'removed' | 'failed' | 'inUse' | 'elsewhere', readonly string[]>>;

/**
 * Remove what one run, or all runs, left behind. Everything that a run creates on a machine carries the run's id. A failure
 * does not prevent the other removals.
 */
export async function removeLeftovers(
  run: string | undefined,
  options: CleanOptions,
  onRemoved?: (what: string) => void,
): Promise<Cleaned> {
  const { found, unseen } = await findLeftovers(await readConfig(options.config));
  const { selected, inUse, elsewhere } = selectLeftovers(found, run, options);
  const failed: string[] = [...unseen];
  const removed: string[] = [];
  for (const leftover of selected) {
    try {
      await leftover.remove();
      removed.push(leftover.what);
      onRemoved?.(leftover.what);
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
  return {
    removed,
    failed,
    inUse: inUse.map(({ what }) => what),
    elsewhere: elsewhere.map(({ what }) => what),
  };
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

/**
 * What runs left behind, and the runtimes for which that could not be determined. An error of one runtime
 * does not affect the others.
 */
export async function findLeftovers(
  config: Config,
): Promise<{ found: readonly Leftover[]; unseen: readonly string[] }> {
  const found: Leftover[] = [];
  const unseen: string[] = [];
  for (const { name, maintenance } of await allMaintenance(config)) {
    try {
      found.push(...(await maintenance.leftovers()));
    } catch (error) {
      unseen.push(`leftovers on ${name}: ${(error as Error).message.trim()}`);
    }
  }
  return { found, unseen };
}
