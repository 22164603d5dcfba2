import { existsSync, realpathSync } from 'node:fs';
import { join, resolve, sep } from 'node:path';
import { shortenLogs } from '../provision/log-limit.ts';
import { isFolderName } from '../report/trend/trend.ts';
import type { Leftover } from '../runtime.ts';
import { readConfig } from '../plan/load-config.ts';
import { allMaintenance } from '../plan/select-runtime.ts';
import type { Config } from '../config.ts';
import { maskNodeFiles } from '../record/mask-files.ts';

export interface CleanOptions {
  /** Whether to also stop and remove runs that are in progress. */
  readonly force?: boolean;
  /** The results directory. The default is `results`. */
  readonly results?: string;
  /** The path of the configuration file. */
  readonly config?: string;
}

/**
 * The result of a cleanup, as descriptions of leftovers. `removed` lists those that are gone, and `failed` those that
 * could not be removed, with the reason. The others were kept, because their run is in progress (`inUse`) or belongs to
 * another results directory (`elsewhere`). See {@link selectLeftovers}.
 */
export type Cleaned = Readonly<Record<'removed' | 'failed' | 'inUse' | 'elsewhere', readonly string[]>>;

/**
 * Removes the leftovers of one run, or of all runs. They can be found because everything that a run creates on a
 * machine is labeled with the run's ID. If one removal fails, the others are still attempted.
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
  // A run normally shortens and masks its logs when it ends, so do that now for runs that were killed.
  for (const name of new Set(selected.map((leftover) => leftover.run).filter(isFolderName))) {
    const folder = join(options.results ?? 'results', name);
    failed.push(...maskNodeFiles(folder));
    try {
      shortenLogs(folder);
    } catch (error) {
      failed.push(`the middle of the logs of ${name}: ${(error as Error).message}`);
    }
  }
  return {
    removed,
    failed,
    inUse: inUse.map(({ what }) => what),
    elsewhere: elsewhere.map(({ what }) => what),
  };
}

/**
 * Divides leftovers into those to remove and those to keep. Leftovers of runs in progress are kept unless `force` is
 * set. If no `run` is specified, anything that belongs to another results directory is kept too, whether it is saved
 * data or a run in progress.
 *
 * Containers do not record where their results are stored, so a run in progress is considered part of this project only
 * if its directory is in `results`.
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
 * Finds the leftovers of earlier runs, and lists the runtimes that could not be searched. An error in one runtime does
 * not affect the others.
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
