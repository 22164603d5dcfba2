import { NotApplied, type Time } from 'labrys';
import type { WatchEvent } from 'labrys/workloads/watch';
import { type Batch, type Cursor, WAIT_MS, watchClientOn } from '../watch-client.ts';
import { type NatsClient, Stream, STREAM } from './connection.ts';

const PREFIX = 'watch.';
/** The statuses with which a server ends its answer when it has no more messages. */
const NO_MORE = new Set([404, 408]);

/**
 * Each key is a subject, and an empty message deletes it. A watch is a consumer without acknowledgements, as in NATS’ key-value
 * store. The position is the number of the last message in the stream. A new watcher begins with the first one.
 */
export const watchClient = watchClientOn<number>(({ node, settings, time }) => {
  const stream = new Stream(node.address('client'), settings);
  return {
    write: async ({ key, value, signal }) => void (await stream.publish(PREFIX + key, value, signal)),
    delete: async ({ key, signal }) => void (await stream.publish(PREFIX + key, '', signal)),
    read: async ({ key, signal }) => (await stream.last(PREFIX + key, signal))?.value || null,
    entries: async () => ({ events: [], position: 0 }),
    resume: (last, signal) => stream.request(signal, (client) => openConsumer(stream, client, last, time)),
    close: () => stream.close(),
  };
});

async function openConsumer(
  stream: Stream,
  { manager }: NatsClient,
  last: number,
  time: Time,
): Promise<Cursor<number>> {
  const { name } = await manager.consumers.add(STREAM, {
    filter_subject: `${PREFIX}*`,
    deliver_policy: 'by_start_sequence',
    opt_start_seq: last + 1,
    ack_policy: 'none',
    mem_storage: true,
    num_replicas: 1,
    inactive_threshold: 5_000_000_000,
  });
  let delivered = 0;
  /** The library’s `fetch` waits for at least a second. */
  const pull = async ({ nats }: NatsClient, position: number): Promise<Batch<number>> => {
    const reply = `_INBOX.${name}`;
    const messages = nats.subscribe(reply);
    const body = JSON.stringify({ batch: 1_000_000, no_wait: true });
    nats.publish(`$JS.API.CONSUMER.MSG.NEXT.${STREAM}.${name}`, body, { reply });
    const events: WatchEvent[] = [];
    for await (const message of messages) {
      const { code = 0, description = '' } = message.headers ?? {};
      if (NO_MORE.has(code)) return { events, position };
      if (code !== 0) throw new NotApplied(`the consumer answered ${code} ${description}`);
      // $JS.ACK.<stream>.<consumer>.<deliveries>.<number in the stream>.<number in the consumer>.…
      const [inStream, inConsumer] = (message.reply ?? '').split('.').slice(5).map(Number);
      // NATS may drop messages between its servers. The libraries’ ordered consumers also start again then.
      if (inConsumer !== ++delivered) throw new NotApplied('a message of the consumer was dropped');
      events.push([message.subject.slice(PREFIX.length), Number(message.string()) || null]);
      position = inStream as number;
    }
    throw new NotApplied('the connection was closed');
  };
  return {
    async next(position, signal) {
      const batch = await stream.request(signal, (client) => pull(client, position));
      if (batch.events.length === 0) await time.sleep(WAIT_MS / 10, signal);
      return batch;
    },
    // If the request fails, the server deletes the consumer when it has been inactive.
    close: () => void manager.consumers.delete(STREAM, name).catch(() => {}),
  };
}
