/** Finds the jobs that started although they had been withdrawn, either by a cancel or by a job with the same key. */
import type { Operation } from 'knossos-js';
import { firstWhere } from 'knossos-js/authoring';
import { bindingCancelOf, type JobLifecycle } from './lifecycles.ts';

/** The first attempt that started after a job was withdrawn. */
export interface LateStart {
  readonly lifecycle: JobLifecycle;
  /** The successful `cancel` of the job, or the `add` of its replacement. */
  readonly withdrawal: Operation;
  readonly attempt: Operation;
  /**
   * The first attempt that the same worker completed for a job that was added after the withdrawal, if that happened
   * before {@link attempt} started. It suggests that the worker had not been holding the withdrawn job all along.
   */
  readonly overtaker: Operation | undefined;
}

/**
 * Maps each job to the acknowledged `add` of the next job with the same key, if that `add` was called after the job's
 * own `add` had returned.
 */
function replacementsIn(lifecycles: readonly JobLifecycle[]): Map<JobLifecycle, Operation> {
  const acknowledged = lifecycles.filter(({ key, add }) => key !== undefined && add.outcome === 'ok');
  return new Map(
    [...Map.groupBy(acknowledged, ({ key }) => key).values()].flatMap((jobs) =>
      jobs.flatMap((job, i) => {
        const next = jobs[i + 1]?.add;
        return next !== undefined && next.call > job.add.return ? [[job, next] as const] : [];
      }),
    ),
  );
}

/**
 * Returns the jobs that started after they were withdrawn, in O(n log n) time for n jobs. A job that had already started
 * when it was replaced is omitted, because a key replaces only a waiting job.
 */
export function lateStartsIn(lifecycles: readonly JobLifecycle[]): LateStart[] {
  const replacements = replacementsIn(lifecycles);
  const completed = lifecycles.flatMap(({ add, attempts }) =>
    attempts.filter(({ outcome }) => outcome === 'ok').map((attempt) => ({ add, first: attempt })),
  );
  // For each worker, `first` becomes the attempt that ended first among those of this job and all later jobs.
  const byWorker = Map.groupBy(completed, ({ first }) => first.node);
  for (const jobs of byWorker.values())
    for (let i = jobs.length - 2; i >= 0; i--)
      if (jobs[i + 1]!.first.return < jobs[i]!.first.return) jobs[i]!.first = jobs[i + 1]!.first;

  return lifecycles.flatMap((lifecycle) => {
    const cancel = bindingCancelOf(lifecycle);
    const withdrawal = cancel ?? replacements.get(lifecycle);
    if (withdrawal === undefined) return [];
    const candidates = cancel ? lifecycle.attempts : lifecycle.attempts.slice(0, 1);
    const attempt = candidates.find(({ call }) => call > withdrawal.return);
    if (attempt === undefined) return [];
    const jobs = byWorker.get(attempt.node) ?? [];
    const first = jobs[firstWhere(0, jobs.length, (i) => jobs[i]!.add.call >= withdrawal.call)]?.first;
    return {
      lifecycle,
      withdrawal,
      attempt,
      overtaker: first && first.return < attempt.call ? first : undefined,
    };
  });
}
