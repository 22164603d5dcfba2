/**
 * Manages the threads in which checkers run. A user's checker may crash, hang or run out of memory, and Labrys must
 * still be able to remove its cluster. A thread that has finished its task is reused, because a swarm runs hundreds of
 * tasks.
 */
import { Worker } from 'node:worker_threads';
import type { Answers, WorkerReply, Task } from './tasks.ts';
import { MAX_TIMER_MS } from '../support/duration.ts';

export interface ThreadLimits {
  /** The time at which to stop the thread, in milliseconds since the epoch. */
  readonly until: number;
  readonly memoryBytes: number;
  readonly signal: AbortSignal | undefined;
}

const INTERRUPTED = 'it was interrupted';
/**
 * How often a thread's memory use is checked. The check is needed because V8's own limit does not cover memory outside
 * the heap.
 */
const MEMORY_CHECK_MS = 100;

/** The idle threads, each with its heap limit in MiB. They do not keep the process alive. */
const idle = new Map<Worker, number>();

/**
 * Runs a task in a worker thread. If the task throws, or the thread dies or exceeds a limit, the reply gives the
 * reason.
 */
export async function inThread<T extends Task>(
  task: T,
  { until, memoryBytes, signal }: ThreadLimits,
): Promise<WorkerReply<Answers[T['kind']]>> {
  if (signal?.aborted) return { failed: INTERRUPTED };
  const heapMb = Math.ceil(memoryBytes / 2 ** 20);
  const outOfMemory = `it needed more than ${heapMb} MiB. Run \`labrys check\` on this run with more --memory, or record a shorter history`;
  const worker = takeThread(heapMb);
  const { promise, resolve } = Promise.withResolvers<WorkerReply<Answers[T['kind']]>>();
  const stop = (failed: string): void => resolve({ failed });
  const onError = (error: NodeJS.ErrnoException): void =>
    stop(error.code === 'ERR_WORKER_OUT_OF_MEMORY' ? outOfMemory : `it crashed: ${error.message}`);
  const onExit = (code: number): void => stop(`it exited with code ${code}`);
  const interrupt = (): void => stop(INTERRUPTED);
  worker.on('message', resolve).on('error', onError).on('exit', onExit).postMessage(task);
  signal?.addEventListener('abort', interrupt);
  const ms = Math.min(Math.max(0, until - Date.now()), MAX_TIMER_MS);
  const timer = setTimeout(
    () => stop('it did not stop at its deadline. Try a longer --check-budget, or a shorter history'),
    ms,
  );
  const memoryCheck = setInterval(() => {
    worker.getHeapStatistics().then(
      ({ used_heap_size: heap, external_memory: outside }) => {
        if (heap + outside > memoryBytes) stop(outOfMemory);
      },
      () => {},
    );
  }, MEMORY_CHECK_MS);
  const reply = await promise;
  clearTimeout(timer);
  clearInterval(memoryCheck);
  signal?.removeEventListener('abort', interrupt);
  worker.off('message', resolve).off('error', onError).off('exit', onExit).unref();
  if ('failed' in reply) await worker.terminate();
  else idle.set(worker, heapMb);
  return reply;
}

function takeThread(heapMb: number): Worker {
  for (const [worker, limit] of idle) {
    idle.delete(worker);
    if (limit === heapMb) return worker;
    void worker.terminate();
  }
  const worker = new Worker(new URL('./worker.ts', import.meta.url), {
    resourceLimits: { maxOldGenerationSizeMb: heapMb },
  });
  // Even an idle thread can fail, because a timer in a user's file may throw.
  return worker.on('error', () => idle.delete(worker)).on('exit', () => idle.delete(worker));
}
