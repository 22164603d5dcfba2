// Tests several job queues and a durable execution engine with the `jobs` workload. See docs/results/bugs-found.md.
import { join } from 'node:path';
import { jobQueue } from 'labrys/job-queue';
import { LIBRARIES } from './libraries.mjs';

/**
 * The programs for the queues that are not written in JavaScript. Each program also acts as its queue's client, and
 * must be passed to `--client`.
 */
const PROGRAMS = { celery: 'queues.py', rq: 'queues.py', sidekiq: 'sidekiq-queue.rb' };

/**
 * The workload options that describe each queue's guarantees. Queues without leases never take a job away from a
 * worker.
 */
const PROMISES = {
  'bee-queue': { delay: 1500, fail: 0.2, backoff: 1000, lease: 1000 },
  groupmq: { delay: 1500, fail: 0.2, backoff: 1000, order: 'fifo', lease: 3000 },
  dbos: { delay: 1500, fail: 0.2, backoff: 1000, order: 'strict', lease: 60_000 },
  celery: { delay: 1500, fail: 0.2, backoff: 1000, lease: 5000, within: 120_000 },
  rq: { delay: 1500, fail: 0.2, lease: 60_000 },
  sidekiq: { delay: 1500, fail: 0.2, backoff: 1000, lease: 60_000 },
};

export default jobQueue({
  name: 'queues',
  options: { package: { about: 'the library', default: 'bee-queue', choices: Object.keys(PROMISES) } },
  store: (options) => (options.package === 'dbos' ? 'postgresql' : 'redis'),
  rate: 8,
  with: (options) => ({ work: 400, ...PROMISES[options.package] }),
  readyText: 'the worker has started',
  worker(store, { options }, self) {
    const file = PROGRAMS[options.package];
    const program = join(import.meta.dirname, file ?? 'worker.mjs');
    return { command: [...(file ? [] : [process.execPath]), program, options.package, store, self.name] };
  },
  client(store, { options }) {
    if (options.package in LIBRARIES) return LIBRARIES[options.package].client(store);
    const program = join(import.meta.dirname, PROGRAMS[options.package]);
    throw new Error(`${options.package} needs --client '${program} ${options.package}'`);
  },
});
