import { type ChooseForm, NotApplied, type Time } from 'labrys';
import type { WatchEvent } from 'labrys/workloads/watch';
import { type Batch, type Cursor, WAIT_MS, watchClientOn } from '../../shared/clients/watch-client.ts';
import { addConsumer, type NatsClient, Stream, STREAM } from './connection.ts';

const PREFIX = 'watch.';
/** The statuses with which a server ends a batch when it has no more messages. */
const NO_MORE = new Set([404, 408]);
/** How many other consumers use the watcher's connection in the form `shared-connection`. */
const COMPANIONS = 2;

/**
 * The client for the `watch` workload. Each key is a subject, and publishing an empty message deletes the key. As in
 * NATS' key-value store, a watch is a consumer that sends no acknowledgements. A watcher resumes after the stream
 * sequence number of the last message it received, and a new watcher starts at the first message.
 */
export const watchClient = watchClientOn<number>(({ node, settings, time }) => {
  const stream = new Stream(node.address('client'), settings);
  return {
    write: async (call) => void (await stream.publish(PREFIX + call.key, call.value, call)),
    delete: async (call) => void (await stream.publish(PREFIX + call.key, '', call)),
    read: async ({ key, signal }) => (await stream.last(PREFIX + key, signal))?.value || null,
    entries: async () => ({ events: [], position: 0 }),
    resume: (last, signal, form) =>
      stream.request(signal, (client) => openConsumer(stream, client, last, time, form)),
    close: () => stream.close(),
  };
});

async function openConsumer(
  stream: Stream,
  { manager, nats: connection }: NatsClient,
  last: number,
  time: Time,
  form: ChooseForm,
): Promise<Cursor<number>> {
  const config = {
    filter_subject: `${PREFIX}*`,
    deliver_policy: 'by_start_sequence',
    opt_start_seq: last + 1,
    ack_policy: 'none',
    mem_storage: true,
    num_replicas: 1,
    inactive_threshold: 5_000_000_000,
  } as const;
  const { name } = await addConsumer(manager, STREAM, config);
  // The server pushes the messages of the other consumers, and removes them once they have no subscriber.
  const companions = Array.from({ length: form({ plain: 0, 'shared-connection': COMPANIONS }) }, (_, i) =>
    connection.subscribe(`_INBOX.${name}.${i}`, { callback: () => {} }),
  );
  for (const companion of companions)
    await manager.consumers.add(STREAM, { ...config, deliver_subject: companion.getSubject() });
  /** The size doubles whenever a batch is full, so that the watcher can catch up. */
  let batchSize = form({ plain: 1_000_000, 'small-batches': 1 });
  let delivered = 0;
  /** Requests the available messages directly, because the library's `fetch` waits for at least a second. */
  const pull = async ({ nats }: NatsClient, position: number): Promise<Batch<number>> => {
    const reply = `_INBOX.${name}`;
    const messages = nats.subscribe(reply);
    const body = JSON.stringify({ batch: batchSize, no_wait: true });
    nats.publish(`$JS.API.CONSUMER.MSG.NEXT.${STREAM}.${name}`, body, { reply });
    const events: WatchEvent[] = [];
    for await (const message of messages) {
      const { code = 0, description = '' } = message.headers ?? {};
      if (NO_MORE.has(code)) return { events, position };
      if (code !== 0) throw new NotApplied(`the consumer answered ${code} ${description}`);
      // The reply subject has the form $JS.ACK.<stream>.<consumer>.<deliveries>.<stream sequence>.<consumer sequence>.…
      const [inStream, inConsumer] = (message.reply ?? '').split('.').slice(5).map(Number);
      // A gap in the consumer's sequence numbers means that NATS dropped a message between its servers, so the watch
      // has to start over. The ordered consumers of the official libraries do the same.
      if (inConsumer !== ++delivered) throw new NotApplied('a message of the consumer was dropped');
      events.push([message.subject.slice(PREFIX.length), Number(message.string()) || null]);
      position = inStream as number;
      if (events.length < batchSize) continue;
      batchSize *= 2;
      return { events, position };
    }
    throw new NotApplied('the connection was closed');
  };
  return {
    async next(position, signal) {
      const batch = await stream.request(signal, (client) => pull(client, position));
      if (batch.events.length === 0) await time.sleep(WAIT_MS / 10, signal);
      return batch;
    },
    close() {
      for (const companion of companions) companion.unsubscribe();
      // If this request fails, the server deletes the consumer anyway after a period of inactivity.
      manager.consumers.delete(STREAM, name).catch(() => {});
    },
  };
}
