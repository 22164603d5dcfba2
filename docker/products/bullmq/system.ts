import { jobQueue, nodeProgram } from 'labrys/job-queue';
import { type Payload, READY_TEXT } from '../../shared/clients/job-worker.ts';
import { defineSystem, type Settings } from 'labrys';
import { BACKOFF_MS, bullmqAt, LOCK_MS, ORDERED, PLAIN, storeOf } from './queues.ts';
import { watchClient } from './watch.ts';

const packages = ({ options }: Settings): string[] => [
  'bullmq@6',
  storeOf(options) === 'redis' ? 'ioredis@5' : 'pg@8',
];

const queue = jobQueue({
  name: 'bullmq',
  about: 'the BullMQ job queue, backed by Redis or PostgreSQL; the workers are the nodes',
  options: {
    store: { about: 'where BullMQ keeps its jobs', default: 'redis', choices: ['redis', 'postgresql'] },
    'events-from': {
      about:
        'where watchers start in the watch workload: now is BullMQ’s default; last-id starts after the last stored event',
      default: 'now',
      choices: ['now', 'last-id'],
    },
  },
  store: storeOf,
  packages,
  rate: 20,
  with: { order: 'fifo', delay: 1500, fail: 0.2, backoff: BACKOFF_MS, lease: LOCK_MS },
  worker: (store, settings) =>
    nodeProgram(new URL('./worker.ts', import.meta.url), [store], settings, packages(settings)),
  readyText: READY_TEXT,
  async client(store) {
    const { Queue, connection, backend } = await bullmqAt(store);
    const defaultJobOptions = { attempts: 1000, backoff: BACKOFF_MS };
    // Error events can be ignored, because every affected operation also fails with the same error.
    const open = (name: string) =>
      new Queue<Payload>(name, { connection, defaultJobOptions }, backend).on('error', () => {});
    const [plain, ordered] = [open(PLAIN), open(ORDERED)];
    return {
      async add({ value: jobs }) {
        const queue = jobs[0]?.group === undefined ? plain : ordered;
        // Each job gets an explicit id. Otherwise, a request that is resent after a lost reply would add the job twice.
        const [first, ...others] = jobs.map(({ id, url, delay }) => ({
          name: 'job',
          data: { url },
          opts: { jobId: id, delay },
        }));
        if (first && others.length === 0) await queue.add(first.name, first.data, first.opts);
        else if (first) await queue.addBulk([first, ...others]);
      },
      cancel: async ({ key }) => (await plain.remove(String(key))) === 1,
      [Symbol.asyncDispose]: async () => void (await Promise.all([plain.close(), ordered.close()])),
    };
  },
});

/**
 * Extends the job queue system with the `watch` workload. That workload needs only the node that stores the jobs, and
 * no workers.
 */
export default defineSystem({
  ...queue,
  minNodes: (settings, workload) => (workload === 'watch' ? 1 : (queue.minNodes?.(settings) ?? 1)),
  clients: [...queue.clients, watchClient],
  workloads: {
    ...queue.workloads,
    // Events get 30 s to arrive, because `QueueEvents` abandons a request after 10 s without a response and then waits
    // up to 20 s before it reconnects.
    watch: { workload: 'watch', with: { begins: 'now', within: '30000' } },
  },
  swarmWorkloads: ['jobs'],
});
