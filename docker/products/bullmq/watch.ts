/**
 * BullMQ's client for the `watch` workload. Each write adds a job, which no worker ever runs. A watcher is a
 * `QueueEvents` object, and it sees the writes as `added` events.
 */
import { NotApplied } from 'labrys';
import { storeUrl } from 'labrys/job-queue';
import type { WatchEvent } from 'labrys/workloads/watch';
import { subscriberOn, WAIT_MS } from '../../shared/clients/watch-client.ts';
import { bullmqAt, storeOf } from './queues.ts';

const QUEUE = 'watched';
/** The approximate number of events that BullMQ retains. Its default is 10,000. */
const MAX_EVENTS = 1e9;
const ignore = (): void => {};

/**
 * Returns the job id for a write. Each write is stored as a job, with the key in the job's name and the value in its
 * id. If the library sends a request twice, the id is the same, so only one job is added.
 */
const jobIdOf = (value: number): string => `v${value}`;
const eventOf = (name: string, jobId: string): WatchEvent => [name, Number(jobId.slice(1))];

export const watchClient = subscriberOn(async ({ node, settings, time }) => {
  const from = settings.options['events-from'];
  const url = storeUrl(storeOf(settings.options), node);
  const { Queue, QueueEvents, connection, backend } = await bullmqAt(url);
  const streams = { events: { maxLen: MAX_EVENTS } };
  const queue = new Queue(QUEUE, { connection, streams }, backend).on('error', ignore);

  /** Reads all stored events, and returns the latest value of each key and the id of the last event. */
  async function readAll(): Promise<{
    readonly values: ReadonlyMap<string, number | null>;
    readonly lastId: string;
  }> {
    const values = new Map<string, number | null>();
    for (let lastId = '0'; ;) {
      const events = (await queue.backend.readEvents(lastId, 1))?.[0]?.[1] ?? [];
      if (events.length === 0) return { values, lastId };
      for (const [id, fields] of events) {
        const field = (name: string): string => fields[fields.indexOf(name) + 1] as string;
        if (field('event') === 'added') values.set(...eventOf(field('name'), field('jobId')));
        lastId = id;
      }
    }
  }

  return {
    write: async ({ key, value }) => void (await queue.add(`${key}`, {}, { jobId: jobIdOf(value) })),
    read: async ({ key }) => (await readAll()).values.get(`${key}`) ?? null,
    async subscribe(receive) {
      const lastEventId = from === 'last-id' ? (await readAll()).lastId : undefined;
      let failure: Error | undefined;
      const events = new QueueEvents(QUEUE, { connection, lastEventId }, backend);
      events.on('error', (error) => (failure = error));
      events.on('added', ({ name, jobId }) => receive(eventOf(name, jobId)));
      try {
        await events.waitUntilReady();
        // Without `lastEventId`, the watch starts when the library sends its first request. The library does not signal
        // when that happens, so we wait briefly.
        if (from !== 'last-id') await time.sleep(WAIT_MS).then(readAll);
        if (failure) throw failure;
      } catch (cause) {
        events.close().catch(ignore);
        throw new NotApplied((cause as Error).message, { cause });
      }
      return () => events.close();
    },
    close: () => queue.close(),
  };
});
