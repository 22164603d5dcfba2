import { type Job, PgBoss } from 'pg-boss';
import { logError, type Payload, runJob, startWorker } from '../../shared/clients/job-worker.ts';
import { ORDERED, PLAIN, QUEUE_OPTIONS } from './queues.ts';

const handler = ([job]: Job<Payload>[]): Promise<void> => runJob((job as Job<Payload>).data);

await startWorker(async (connectionString) => {
  // By default, pg-boss checks for expired jobs only once a minute.
  const boss = new PgBoss({
    connectionString,
    schedule: false,
    superviseIntervalSeconds: 1,
    monitorIntervalSeconds: 1,
  });
  boss.on('error', logError);
  try {
    await boss.start();
    await boss.createQueue(PLAIN, QUEUE_OPTIONS);
    await boss.createQueue(ORDERED, { ...QUEUE_OPTIONS, policy: 'key_strict_fifo' });
    await boss.work(PLAIN, { pollingIntervalSeconds: 0.5, localConcurrency: 12 }, handler);
    await boss.work(ORDERED, { pollingIntervalSeconds: 0.5, localConcurrency: 6 }, handler);
  } catch (error) {
    await boss.stop();
    throw error;
  }
  process.once('SIGTERM', () => void boss.stop().then(() => process.exit()));
});
