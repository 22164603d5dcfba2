import { jobQueue, nodeProgram } from 'labrys/job-queue';
import type { Job } from 'labrys/workloads/jobs';
import { READY_TEXT } from '../../shared/clients/job-worker.ts';
import { known } from './known.ts';

const PACKAGES = ['graphile-worker@0'];

export default jobQueue({
  name: 'graphile-worker',
  about: 'the Graphile Worker job queue, backed by PostgreSQL; the workers are the nodes',
  known,
  store: 'postgresql',
  packages: () => PACKAGES,
  // Graphile Worker cannot tolerate these faults. If a worker dies, or misses the reply that assigns it a job, that job
  // stays locked for four hours. A worker also exits if its connection is reset while it completes a job, and a wrong
  // clock can postpone jobs beyond the end of a test.
  intolerantOf: ['kill', 'connections', 'reset', 'clock'],
  // Graphile Worker first retries a failed job after about 2.7 seconds (the constant e). Its lock on a job lasts four
  // hours, so `lease` only has to be longer than any test.
  with: {
    order: 'fifo',
    batchOrder: false,
    delay: 1500,
    keyed: 0.2,
    fail: 0.2,
    backoff: 2700,
    lease: 3_600_000,
  },
  worker: (store, settings) =>
    nodeProgram(new URL('./worker.ts', import.meta.url), [store], settings, PACKAGES),
  readyText: READY_TEXT,
  async client(connectionString) {
    const { Logger, makeWorkerUtils } = await import('graphile-worker');
    const utils = await makeWorkerUtils({
      connectionString,
      maxPoolSize: 2,
      logger: new Logger(() => () => {}),
    });
    return {
      async add({ value: jobs }) {
        const [first] = jobs as readonly [Job];
        if (jobs.length === 1) await utils.addJob('job', { url: first.url }, specOf(first));
        else
          await utils.addJobs(
            jobs.map((job) => ({ identifier: 'job', payload: { url: job.url }, ...specOf(job) })),
          );
      },
      // Canceling does not remove a job that is already running, but it does prevent retries.
      async cancel({ key }) {
        await utils.withPgClient((client) => client.query('SELECT graphile_worker.remove_job($1)', [key]));
        return true;
      },
      [Symbol.asyncDispose]: async () => utils.release(),
    };
  },
});

/**
 * Returns Graphile Worker's options for a job. Only a job that has a key can be removed. Jobs in a group are never
 * canceled, so they do not need a key.
 */
const specOf = ({ id, key = id, group, delay }: Job) => ({
  ...(group === undefined ? { jobKey: key } : { queueName: group }),
  ...(delay !== undefined && { runAt: new Date(Date.now() + delay) }),
});
