import { Worker } from 'node:worker_threads';
import type { Answer, SharedHistory, Task } from './worker.ts';

export interface Limits {
  /** When to stop the worker, in ms since the epoch. */
  readonly until: number;
  readonly memoryBytes: number;
  readonly signal: AbortSignal | undefined;
}

/** How the thread that reads the history gives it to the others: `undefined` if it could not. */
export type HistoryExchange = PromiseWithResolvers<SharedHistory | undefined>;

const INTERRUPTED = 'it was interrupted';
/** The interval of memory checks. The engine's own limit does not include memory outside the heap. */
const MEMORY_CHECK_MS = 100;
/** Timers cannot wait for longer than 25 days. */
const MAX_TIMER_MS = 2 ** 31 - 1;

/** A worker died or was stopped. The message names the reason or the limit. */
export class WorkerStopped extends Error {
  override readonly name = 'WorkerStopped';
}

/**
 * Perform a task in a worker thread. Rejects with {@link WorkerStopped} if the worker dies or exceeds a
 * limit.
 */
export async function runInWorker(
  task: Task,
  { until, memoryBytes, signal }: Limits,
  history: HistoryExchange,
): Promise<Answer> {
  if (signal?.aborted) throw new WorkerStopped(INTERRUPTED);
  const heapMb = Math.ceil(memoryBytes / 2 ** 20);
  const outOfMemory = `it needed more than ${heapMb} MiB`;
  const worker = new Worker(new URL('./worker.ts', import.meta.url), {
    workerData: task,
    resourceLimits: { maxOldGenerationSizeMb: heapMb },
  });
  const { promise, resolve, reject } = Promise.withResolvers<Answer>();
  const stop = (reason: string): void => reject(new WorkerStopped(reason));
  const interrupt = (): void => stop(INTERRUPTED);
  worker.on('message', (answer: Answer) => {
    if ('read' in answer) history.resolve(answer.read);
    else resolve(answer);
  });
  if (task.part !== 'survey' || task.isRead) void history.promise.then((read) => worker.postMessage(read));
  worker.once('error', (error: NodeJS.ErrnoException) =>
    stop(error.code === 'ERR_WORKER_OUT_OF_MEMORY' ? outOfMemory : `it crashed: ${error.message}`),
  );
  worker.once('exit', (code) => stop(`it ended with exit code ${code}`));
  signal?.addEventListener('abort', interrupt, { once: true });
  const ms = Math.min(Math.max(0, until - Date.now()), MAX_TIMER_MS);
  const timer = setTimeout(() => stop('it did not stop at its deadline'), ms);
  const memoryCheck = setInterval(() => {
    worker.getHeapStatistics().then(
      ({ used_heap_size: heap, external_memory: outside }) => {
        if (heap + outside > memoryBytes) stop(outOfMemory);
      },
      () => {},
    );
  }, MEMORY_CHECK_MS);
  try {
    return await promise;
  } finally {
    clearTimeout(timer);
    clearInterval(memoryCheck);
    signal?.removeEventListener('abort', interrupt);
    await worker.terminate();
  }
}
