/**
 * A correct job queue for simulated tests, together with simulated workers. In a real test, the workers would be nodes
 * that send HTTP requests.
 */
import type { Key } from 'knossos-js';
import type { Call, ClientBinding } from '../../harness/client.ts';
import type { Job } from '../jobs.ts';
import { usualForm } from '../../harness/support/choose-form.ts';

/** The options of the `jobs` workload that describe the guarantees of {@link jobOperations}. */
export const QUEUE_PROMISES = {
  order: 'strict',
  delay: 600,
  keyed: 0.1,
  fail: 0.2,
  backoff: 200,
  lease: 1000,
  within: 4000,
} as const;

export interface StoredJob extends Job {
  /**
   * The time, in milliseconds, from which the job may be handed out. While the job is leased, this is the end of the
   * lease.
   */
  readonly due: number;
  readonly isLeased: boolean;
}

/**
 * The storage of a job queue. It lists the jobs in the order in which they were added, and provides the current time in
 * milliseconds. Writing `null` removes a job.
 */
export interface JobTable {
  readonly now: number;
  jobs(): readonly StoredJob[];
  put(id: string, job: StoredJob | null): void;
}

/** The operations of a job queue, each of which must run atomically. Workers call `take` and `finish`. */
export const jobOperations = {
  add(table: JobTable, _: Key, jobs: readonly Job[]): void {
    const key = jobs[0]?.key;
    for (const old of table.jobs())
      if (key !== undefined && old.key === key && !old.isLeased) table.put(old.id, null);
    for (const job of jobs) table.put(job.id, { ...job, due: table.now + (job.delay ?? 0), isLeased: false });
  },
  cancel(table: JobTable, id: Key): boolean {
    if (table.jobs().some((job) => job.id === id && job.isLeased)) return false;
    table.put(String(id), null);
    return true;
  },
  take(table: JobTable): readonly StoredJob[] {
    const all = table.jobs();
    const isFirst = (job: StoredJob): boolean =>
      job.group === undefined || all.find(({ group }) => group === job.group) === job;
    const taken = all
      .filter((job) => job.due <= table.now && isFirst(job))
      .map((job) => ({ ...job, due: table.now + QUEUE_PROMISES.lease, isLeased: true }));
    for (const job of taken) table.put(job.id, job);
    return taken;
  },
  /**
   * Records the result of an attempt. The end time of the lease identifies the attempt, so a worker that has lost its
   * lease changes nothing.
   */
  finish(table: JobTable, _: Key, [job, isDone]: readonly [StoredJob, boolean]): void {
    if (table.jobs().some(({ id, due }) => id === job.id && due === job.due))
      table.put(job.id, isDone ? null : { ...job, due: table.now + QUEUE_PROMISES.backoff, isLeased: false });
  },
};

const POLL_MS = 100;

/**
 * Wraps a binding for the workload `jobs`, so that its clients on the selected nodes also act as workers until they are
 * closed. The clients must implement all of {@link jobOperations}.
 */
export function withWorkers(
  binding: ClientBinding,
  worksAt = (_node: string): boolean => true,
): ClientBinding {
  if (binding.workload !== 'jobs') return binding;
  return {
    ...binding,
    async open(connection) {
      const client = await binding.open(connection);
      const { node, process, time, requestAs } = connection;
      if (requestAs === undefined || !worksAt(node.name)) return client;
      const closed = new AbortController();
      const { signal } = closed;
      const ask = async (f: string, value: unknown): Promise<unknown> => {
        const call: Call = {
          key: '',
          value,
          process,
          session: { id: process, token: undefined },
          answeredBy() {},
          form: usualForm,
          signal,
        };
        return client[f]?.(call).catch(() => undefined);
      };
      const run = async (job: StoredJob): Promise<void> =>
        void (await ask('finish', [job, await requestAs(`worker${process}`, job.url)]));
      const poll = async (): Promise<void> => {
        if (signal.aborted) return;
        time.after(POLL_MS, () => void poll());
        for (const job of ((await ask('take', null)) ?? []) as StoredJob[]) void run(job);
      };
      time.after((process * 37) % POLL_MS, () => void poll());
      return Object.assign({}, client, { [Symbol.asyncDispose]: async () => closed.abort() });
    },
  };
}
