/** The entry point of the worker threads that run checkers. See threads.ts. */
import '../support/source-imports.ts'; // oxlint-disable-line import/no-unassigned-import
import { parentPort } from 'node:worker_threads';
import { redirectConsole } from '../support/output.ts';
import { resolveOwnPackages } from '../support/resolve-packages.ts';
import type { Task, WorkerReply } from './tasks.ts';

const { perform } = await import('./tasks.ts');

redirectConsole();
resolveOwnPackages();
const reply = (one: WorkerReply<unknown>): void => parentPort?.postMessage(one);
parentPort?.on('message', (task: Task) => {
  perform(task)
    .then((answer) => reply({ answer }))
    .catch((error: unknown) =>
      reply({ failed: error instanceof Error ? error.message : String(error), hasThrown: true }),
    );
});
