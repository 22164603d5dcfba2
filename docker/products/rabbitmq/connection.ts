import type { ChannelModel, ConfirmChannel } from 'amqplib';
import { NotApplied, type Settings } from 'labrys';

/** Enough for any live node: even while its processes are paused, the kernel accepts connections. */
const CONNECT_MS = 500;

/** @param address `host:port` */
export async function connectTo(address: string): Promise<ChannelModel> {
  const { connect } = await import('amqplib');
  const connection = await connect(`amqp://${address}`, { timeout: CONNECT_MS, noDelay: true });
  // Pending requests are rejected. Without a listener, the error would also end the process.
  connection.on('error', () => undefined);
  return connection;
}

/** The queues as one client process uses them, through one node. */
export class Queues {
  readonly #address: string;
  readonly #settings: Settings;
  #connection: ChannelModel | undefined;
  /** An error closes the channel, and the next operation opens another one. */
  #channel: ConfirmChannel | undefined;
  readonly #declared = new Set<string>();

  constructor(address: string, settings: Settings) {
    this.#address = address;
    this.#settings = settings;
  }

  /** Resolves when the node confirms that a majority has the message. */
  async enqueue(queue: string, value: number, signal: AbortSignal): Promise<void> {
    const channel = await this.#open(queue, signal);
    await this.#untilAborted(signal, async () => {
      const confirmed = new Promise<void>((resolve, reject) => {
        const settle = (error: unknown): void => (error ? reject(error as Error) : resolve());
        channel.sendToQueue(queue, Buffer.from(`${value}`), { persistent: true }, settle);
      });
      if (this.#settings.options['confirms'] !== 'no') await confirmed;
      else confirmed.catch(() => undefined);
    });
  }

  /**
   * Remove the first message. It is acknowledged with its delivery, so that it is never delivered again. `null` if the queue
   * is empty.
   */
  async dequeue(queue: string, signal: AbortSignal): Promise<number | null> {
    const channel = await this.#open(queue, signal);
    const message = await this.#untilAborted(signal, () => channel.get(queue, { noAck: true }));
    return message === false ? null : Number(message.content.toString());
  }

  async close(): Promise<void> {
    await this.#connection?.close().catch(() => undefined);
  }

  /** A channel on which the queue is declared. Until then, no operation has been sent. */
  async #open(queue: string, signal: AbortSignal): Promise<ConfirmChannel> {
    try {
      return await this.#untilAborted(signal, async () => {
        if (this.#connection === undefined) {
          const connection = await connectTo(this.#address);
          connection.once('close', () => {
            if (this.#connection === connection) this.#connection = this.#channel = undefined;
          });
          this.#connection = connection;
        }
        if (this.#channel === undefined) {
          const channel = await this.#connection.createConfirmChannel();
          channel.on('error', () => undefined);
          channel.once('close', () => {
            if (this.#channel === channel) this.#channel = undefined;
          });
          this.#channel = channel;
          this.#declared.clear();
        }
        const channel = this.#channel;
        if (!this.#declared.has(queue)) {
          await channel.assertQueue(queue, { durable: true, arguments: { 'x-queue-type': 'quorum' } });
          this.#declared.add(queue);
        }
        return channel;
      });
    } catch (cause) {
      throw new NotApplied(`the queue could not be opened: ${(cause as Error).message}`, { cause });
    }
  }

  /** Closes the connection on abort, because a late answer must not reach a later operation. */
  async #untilAborted<T>(signal: AbortSignal, act: () => Promise<T>): Promise<T> {
    signal.throwIfAborted();
    const { promise, reject } = Promise.withResolvers<never>();
    const giveUp = (): void => {
      reject(signal.reason as Error);
      void this.close();
    };
    signal.addEventListener('abort', giveUp, { once: true });
    try {
      return await Promise.race([act(), promise]);
    } finally {
      signal.removeEventListener('abort', giveUp);
    }
  }
}
