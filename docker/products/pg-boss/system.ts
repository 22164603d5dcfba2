import { jobQueue, nodeProgram } from 'labrys/job-queue';
import type { Job } from 'labrys/workloads/jobs';
import { READY_TEXT } from '../../shared/clients/job-worker.ts';
import { ORDERED, PLAIN, QUEUE_OPTIONS } from './queues.ts';
import { known } from './known.ts';

const PACKAGES = ['pg-boss@12'];

export default jobQueue({
  name: 'pg-boss',
  about: 'the pg-boss job queue, backed by PostgreSQL; the workers are the nodes',
  known,
  store: 'postgresql',
  packages: () => PACKAGES,
  rate: 20,
  with: {
    order: 'strict',
    delay: 1500,
    keyed: 0.05,
    fail: 0.2,
    backoff: QUEUE_OPTIONS.retryDelay * 1000,
    lease: QUEUE_OPTIONS.expireInSeconds * 1000,
  },
  worker: (store, settings) =>
    nodeProgram(new URL('./worker.ts', import.meta.url), [store], settings, PACKAGES),
  readyText: READY_TEXT,
  async client(connectionString) {
    const { PgBoss } = await import('pg-boss');
    const boss = new PgBoss({ connectionString, max: 1, migrate: false, supervise: false, schedule: false });
    // Error events can be ignored, because every affected operation also fails with the same error.
    boss.on('error', () => {});
    const close = (): Promise<void> => boss.stop({ graceful: false });
    await boss.start().catch(async (error: unknown) => {
      await close();
      throw error;
    });
    return {
      async add({ value: jobs }) {
        const [first] = jobs as readonly [Job];
        const [queue, data] = [first.group === undefined ? PLAIN : ORDERED, { url: first.url }];
        if (first.key !== undefined)
          await boss.upsert(queue, data, {
            singletonKey: first.key,
            startAfter: new Date(Date.now() + (first.delay ?? 0)),
          });
        else if (jobs.length === 1) await boss.send(queue, data, optionsOf(first));
        else
          await boss.insert(
            queue,
            jobs.map((job) => ({ ...optionsOf(job), data: { url: job.url } })),
          );
      },
      // Canceling always succeeds, because pg-boss also cancels running jobs. If it does not find the job, the job must
      // have finished already.
      async cancel({ key }) {
        await boss.cancel(PLAIN, uuidOf(String(key)));
        return true;
      },
      [Symbol.asyncDispose]: close,
    };
  },
});

/**
 * Returns pg-boss's options for a job. Jobs in a group are never canceled, so we let pg-boss choose their ids, as most
 * users do.
 */
const optionsOf = ({ id, delay, group }: Job) => ({
  ...(group === undefined ? { id: uuidOf(id) } : { singletonKey: group }),
  ...(delay !== undefined && { startAfter: new Date(Date.now() + delay) }),
});

const uuidOf = (id: string): string => `00000000-0000-4000-8000-${id.replace(/\D/g, '').padStart(12, '0')}`;
