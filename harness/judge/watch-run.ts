import { resolve } from 'node:path';
import { readJsonl } from 'knossos-js';
import type { Plan } from '../plan/plan.ts';
import type { Simulation } from '../system.ts';
import type { AnyWorkload } from './examine.ts';
import { runInWorker } from './run-in-worker.ts';
import { watchHistory } from './watch-history.ts';

export interface WatchedRun {
  readonly folder: string;
  readonly plan: Plan;
  readonly workload: AnyWorkload;
  /** The file with the workload as its default export. */
  readonly workloadFile: string;
  readonly environment: Simulation;
  /** The contents of `history.jsonl` so far, if the run is simulated. It is written at the end then. */
  readonly text: (() => string) | undefined;
}

/**
 * Check the history of a run while it is being recorded: see {@link watchHistory}. A thread does this, so that clients do not
 * have to wait. In the simulation, time stands still meanwhile.
 */
export async function watchRun(
  { folder, plan, workload, workloadFile, environment, text }: WatchedRun,
  signal: AbortSignal,
): Promise<string> {
  const { nodes, clients, requires, check } = plan;
  const { options } = plan.workload;
  if (text) return await watchHistory(() => readJsonl(text()), workload, options, nodes, environment, signal);
  const answer = await runInWorker(
    {
      folder: resolve(folder),
      workload: resolve(workloadFile),
      workloadName: workload.name,
      options,
      nodes,
      clients,
      requires,
      isRead: false,
      part: 'watch',
    },
    { until: Infinity, memoryBytes: 2 * check.memoryBytes, signal },
    Promise.withResolvers(),
  );
  if ('violation' in answer) return answer.violation;
  throw new Error('failed' in answer ? answer.failed : 'the history cannot be read');
}
