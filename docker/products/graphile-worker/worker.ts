import { Logger, run } from 'graphile-worker';
import { logError, type Payload, runJob, startWorker } from '../../shared/clients/job-worker.ts';

/** A logger that suppresses the library's routine messages about each job. */
const logger = new Logger(() => (level, message, meta) => {
  if (level === 'error' && !meta?.['failure']) logError(message);
});

await startWorker((connectionString) =>
  run({
    connectionString,
    logger,
    concurrency: 15,
    pollInterval: 500,
    taskList: { job: (payload) => runJob(payload as Payload) },
  }),
);
