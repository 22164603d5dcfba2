/** Common code for the worker programs of the job queues that ship with Labrys. */
import { setTimeout as sleep } from 'node:timers/promises';

/** The payload of a job. A worker runs the job by sending a request to `url`. */
export interface Payload {
  readonly url: string;
}

/** The line that {@link startWorker} prints once the worker has started. */
export const READY_TEXT = 'the worker has started';

/** Runs a job by requesting its URL, and throws unless the response has status 200. */
export async function runJob({ url }: Payload): Promise<void> {
  const { status } = await fetch(url);
  if (status !== 200) throw new Error(`status ${status}`);
}

/**
 * Calls `start` with the URL of the store, which is the program's argument. Retries until the call succeeds, because
 * the store may still be recovering.
 */
export async function startWorker(start: (store: string) => Promise<unknown>): Promise<void> {
  for (;;) {
    try {
      await start(process.argv[2] as string);
      return console.log(READY_TEXT);
    } catch (error) {
      logError(error);
      await sleep(250);
    }
  }
}

export const logError = (error: unknown): void => console.error(String(error));
