/** What the workers of the included job queues have in common. */
import { setTimeout as sleep } from 'node:timers/promises';

/** The payload of a job. */
export interface Payload {
  readonly url: string;
}

/** What {@link startWorker} prints. */
export const READY_TEXT = 'the worker has started';

/** The handler of every job. */
export async function runJob({ url }: Payload): Promise<void> {
  const { status } = await fetch(url);
  if (status !== 200) throw new Error(`status ${status}`);
}

/** Calls `start` with the URL of the store, which is the program's argument, until it succeeds. The store may still be recovering. */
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
