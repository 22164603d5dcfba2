import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Plan } from '../../record/plan.ts';
import { readPlan } from '../../record/plan-file.ts';

/** A run in progress. */
export interface RunInProgress {
  readonly folder: string;
  readonly plan: Plan;
}

/** A run in progress writes to its files more often than this. */
const QUIET_MS = 15_000;

/** The runs without a verdict whose files were written to recently. */
export async function runsInProgress(results: string): Promise<readonly RunInProgress[]> {
  const runs = await Promise.all(
    (await readdir(results, { withFileTypes: true }))
      .filter((entry) => entry.isDirectory())
      .map(async ({ name: folder }) => {
        const path = join(results, folder);
        if (await modified(join(path, 'result.json'))) return undefined;
        const last = Math.max(
          ...(await Promise.all(
            ['history.jsonl', 'run.log', 'plan.json'].map((name) => modified(join(path, name))),
          )),
        );
        // Wall-clock time, as in the files' modification times. No verdict depends on it.
        if (Date.now() - last > QUIET_MS) return undefined;
        try {
          return { folder, plan: readPlan(path) };
        } catch {
          return undefined;
        }
      }),
  );
  return runs.filter((run) => run !== undefined);
}

/** The file's modification time in ms since 1970, or 0 if it does not exist. */
async function modified(path: string): Promise<number> {
  return stat(path).then(
    ({ mtimeMs }) => mtimeMs,
    () => 0,
  );
}
