import { logError, type Payload, runJob, startWorker } from '../../shared/clients/job-worker.ts';
import { bullmqAt, LOCK_MS, ORDERED, PLAIN } from './queues.ts';

await startWorker(async (store) => {
  const { Queue, Worker, connection, backend } = await bullmqAt(store);
  const ordered = new Queue(ORDERED, { connection }, backend).on('error', logError);
  try {
    await ordered.setGlobalConcurrency(1);
  } finally {
    await ordered.close();
  }
  // `maxStalledCount` is high because, by default, a job fails permanently the second time that a worker loses its lock
  // on the job.
  const options = {
    connection,
    concurrency: 20,
    lockDuration: LOCK_MS,
    stalledInterval: 200,
    maxStalledCount: 1000,
  };
  const workers = [PLAIN, ORDERED].map((name) =>
    new Worker<Payload>(name, ({ data }) => runJob(data), options, backend).on('error', logError),
  );
  process.once(
    'SIGTERM',
    () => void Promise.all(workers.map((worker) => worker.close())).then(() => process.exit()),
  );
});
