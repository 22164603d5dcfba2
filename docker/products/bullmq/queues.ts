import type { EventEmitter } from 'node:events';
import type { BackendFactory, QueueOptions } from 'bullmq';
import type { Settings } from 'labrys';

/** BullMQ has no groups, so all jobs that have one share the queue `ordered`, which runs one job at a time. */
export const [PLAIN, ORDERED] = ['plain', 'ordered'];

/** The default is 30 s, which is too long for a test. */
export const LOCK_MS = 4000;
export const BACKOFF_MS = 500;

/** While a queue starts, BullMQ uses a connection whose errors have no listener. Without one, a lost connection ends the process. */
function verify(client: EventEmitter, done: () => void): void {
  client.on('error', () => {});
  done();
}

export const storeOf = (options: Settings['options']): 'redis' | 'postgresql' =>
  options['store'] === 'postgresql' ? 'postgresql' : 'redis';

/** The library, and the last two arguments of its constructors for the store with this URL. */
export async function bullmqAt(store: string) {
  const library = await import('bullmq');
  const isRedis = store.startsWith('redis:');
  // The types of the two backends differ only in their options for connections.
  const connection = (
    isRedis ? { url: store } : { connectionString: store, max: 4, migrate: true, verify }
  ) as QueueOptions['connection'];
  const backend = (isRedis ? undefined : library.createPostgresBackend) as BackendFactory<never> as never;
  return { ...library, connection, backend };
}
