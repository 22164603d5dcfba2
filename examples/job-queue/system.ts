import { createClient } from '@redis/client';
import { jobQueue } from 'labrys/job-queue';

export default jobQueue({
  name: 'redis-list',
  store: 'redis',
  rate: 5,
  with: { fail: 0.2, work: 400, within: 10_000 },
  worker: (store) => ({ command: [`${import.meta.dirname}/worker.sh`, store] }),
  async client(store) {
    const redis = createClient({ url: store, socket: { reconnectStrategy: false } }).on('error', () => {});
    await redis.connect();
    return {
      async add({ value: jobs }) {
        const urls = jobs.map((job) => job.url);
        await redis.lPush('jobs', urls);
      },
      [Symbol.asyncDispose]: async () => redis.destroy(),
    };
  },
});
