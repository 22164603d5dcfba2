import { setTimeout as sleep } from 'node:timers/promises';
import type { Message, Service } from '../../protocols/order-services/messages.ts';
import type { Broker } from '../../protocols/order-services/order-services.ts';
import { receiverOf } from '../../protocols/order-services/events.ts';
import { connectTo, type Command, type RedisConnection, type Reply } from '../redis/connection.ts';

const RETRY_MS = 100;
const COMMAND_MS = 2_000;
/** How long a read waits for new messages. */
const BLOCK_MS = 500;
const BATCH = 50;

/**
 * A Lua script that creates the consumer group and ignores errors. If the group already exists, Redis reports an error,
 * and without the script that error would close the connection.
 */
const CREATE_GROUP = `redis.pcall('XGROUP', 'CREATE', KEYS[1], KEYS[1], '0', 'MKSTREAM')`;

type Entry = readonly [id: string, fields: readonly [name: string, message: string]];

/**
 * A message broker with one Redis stream per service. Each service reads its stream through a consumer group. A message
 * stays in the stream until the service has processed it, so it is delivered again after a restart.
 */
export class RedisBroker implements Broker {
  readonly #address: string;
  #sender: Promise<RedisConnection> | undefined;

  /** @param address the address of the Redis server, as `host:port` */
  constructor(address: string) {
    this.#address = address;
  }

  readonly send = async (messages: readonly Message[]): Promise<void> => {
    const signal = AbortSignal.timeout(COMMAND_MS);
    if ((await this.#sender?.catch(() => undefined))?.closed !== false)
      this.#sender = connectTo(this.#address, signal);
    const sender = await (this.#sender as Promise<RedisConnection>);
    await sender.transaction(
      messages.map((message) => ['XADD', receiverOf(message), '*', 'message', JSON.stringify(message)]),
      signal,
    );
  };

  consume(service: Service, receive: (message: Message) => Promise<void>): void {
    void this.#consume(service, receive);
  }

  async #consume(service: Service, receive: (message: Message) => Promise<void>): Promise<never> {
    for (;;) {
      try {
        const connection = await connectTo(this.#address, AbortSignal.timeout(COMMAND_MS));
        const send = (command: Command): Promise<Reply> =>
          connection.send(command, AbortSignal.timeout(COMMAND_MS));
        try {
          await send(['EVAL', CREATE_GROUP, '1', service]);
          // Start with the messages that this consumer received earlier but never acknowledged.
          for (let from = '0'; ;) {
            const entries = await readEntries(send, service, from);
            const done = await Promise.all(
              entries.map(([id, [, message]]) =>
                receive(JSON.parse(message) as Message).then(
                  () => [id],
                  () => [],
                ),
              ),
            );
            const ids = done.flat();
            if (ids.length > 0) {
              await send(['XACK', service, service, ...ids]);
              await send(['XDEL', service, ...ids]);
            }
            // If some messages failed, wait briefly and then read them again.
            if (ids.length < entries.length) await sleep(RETRY_MS);
            from = ids.length < entries.length || (from === '0' && ids.length > 0) ? '0' : '>';
          }
        } finally {
          connection.close();
        }
      } catch {
        await sleep(RETRY_MS);
      }
    }
  }
}

async function readEntries(
  send: (command: Command) => Promise<Reply>,
  service: Service,
  from: string,
): Promise<readonly Entry[]> {
  const options = ['COUNT', `${BATCH}`, 'BLOCK', `${BLOCK_MS}`];
  const reply = await send(['XREADGROUP', 'GROUP', service, service, ...options, 'STREAMS', service, from]);
  const [[, entries] = []] = (reply ?? []) as readonly (readonly [string, readonly Entry[]])[];
  return entries ?? [];
}
