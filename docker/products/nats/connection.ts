import { randomUUID } from 'node:crypto';
import type { ConsumerConfig, ConsumerInfo, JetStreamClient, JetStreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { type Call, type Node, NotApplied, type Settings } from 'labrys';

export type { ConsumerConfig, RetentionPolicy, StoredMsg, StreamConfig } from '@nats-io/jetstream';

/** Returns an empty set of message headers. */
export const newHeaders = async () => (await import('@nats-io/transport-node')).headers();

/**
 * The connection timeout. It is long enough for any live node, because the kernel accepts connections even while the
 * node's processes are paused.
 */
const CONNECT_MS = 500;
/**
 * The library's request timeout. It is deliberately long, so that the operation's own deadline always expires first.
 */
const REQUEST_MS = 60_000;
/** How long a read waits for a replica to catch up. It is less than an operation's time limit, so that the error names the cause. */
const CATCH_UP_MS = 2_500;
/**
 * The time after which the server redelivers an unacknowledged message, unless the consumer specifies a different time.
 */
const DEFAULT_ACK_WAIT_MS = 30_000;
/** The status with which the server responds when a client requests a message from an empty queue. */
const NO_MESSAGES = 404;
/** The status with which it responds if the remaining messages are reserved for the requests of other clients. */
const REQUESTS_PENDING = 408;
/** The status with which it responds if it knows of no subscriber for a request. */
const NO_RESPONDERS = 503;
/**
 * The error codes for a conditional publish that stored nothing. Either the subject's last message was not the expected
 * one, or another message was still being replicated.
 */
const WRONG_LAST_SEQUENCE: ReadonlySet<unknown> = new Set([10071, 10164]);
/** The error code for a request to a stream that does not exist or no longer exists. */
const STREAM_NOT_FOUND = 10059;

/** The name of the single stream that holds the messages of all workloads. */
export const STREAM = 'labrys';

/** Returns the names of the forms. See {@link System.forms}. */
export const forms = (_: Settings['options'], workload: string): readonly string[] => [
  'message-id',
  'expected-stream',
  'large-message',
  ...(workload === 'register' ? ['rollup'] : []),
  ...(workload === 'watch' ? ['shared-connection', 'small-batches'] : []),
];

/** Large messages fill the stream's files, so that a short test uses several of them. */
const PADDING = ' '.repeat(8000);

type Publishing = Pick<Call, 'form' | 'signal'>;

/** A message that was received from a queue, and the subject to which its acknowledgement must be sent. */
export interface Delivery {
  readonly value: number;
  readonly reply: string;
}

/** An open connection to one server, with the library's automatic reconnection turned off. */
export interface NatsClient {
  readonly nats: NatsConnection;
  readonly stream: JetStreamClient;
  readonly manager: JetStreamManager;
}

/**
 * Connects to a NATS server.
 *
 * @param address the server's address, as `host:port`
 * @param timeout the timeout for requests, in ms
 * @throws NotApplied if the connection cannot be established.
 */
export async function connectTo(address: string, timeout = REQUEST_MS): Promise<NatsClient> {
  const [{ connect }, { jetstream, jetstreamManager }] = await Promise.all([
    import('@nats-io/transport-node'),
    import('@nats-io/jetstream'),
  ]);
  const nats = await connect({
    servers: address,
    timeout: CONNECT_MS,
    reconnect: false,
    ignoreClusterUpdates: true,
  }).catch((cause: unknown) => {
    throw new NotApplied(`no connection to ${address}: ${String(cause)}`, { cause });
  });
  return {
    nats,
    stream: jetstream(nats, { timeout }),
    manager: await jetstreamManager(nats, { timeout, checkAPI: false }),
  };
}

/** Runs `act` with a connection of its own, on which requests time out after 3 s. */
export async function withClient<T>(node: Node, act: (client: NatsClient) => Promise<T>): Promise<T> {
  const client = await connectTo(node.address('client'), 3000);
  try {
    return await act(client);
  } finally {
    await client.nats.close();
  }
}

/**
 * Creates a consumer whose name the server chooses.
 *
 * @throws NotApplied if the response does not describe a consumer. The library accepts such a response, and if it is
 * then asked for a consumer without a name, it creates one that delivers the messages of all subjects.
 */
export async function addConsumer(
  manager: JetStreamManager,
  stream: string,
  config: Partial<ConsumerConfig>,
): Promise<ConsumerInfo> {
  const info = await manager.consumers.add(stream, config);
  if (!info.name) throw new NotApplied('the server confirmed a new consumer without naming it');
  return info;
}

/** Connects one client process to the JetStream stream, through a single server. */
export class Stream {
  readonly #address: string;
  readonly #settings: Settings;
  readonly #queues = new Set<string>();
  #client: NatsClient | undefined;

  constructor(address: string, settings: Settings) {
    this.#address = address;
    this.#settings = settings;
  }

  /**
   * Stores a message, and resolves with its sequence number in the stream once a majority of the replicas has stored
   * it.
   *
   * @param after the expected sequence number of the last message with this subject, or 0 if there should be none. If
   * the actual number differs, nothing is stored and the result is `undefined`.
   */
  async publish(subject: string, value: number | string, call: Publishing): Promise<number>;
  async publish(
    subject: string,
    value: number | string,
    call: Publishing,
    after: number,
  ): Promise<number | undefined>;
  async publish(
    subject: string,
    value: number | string,
    call: Publishing,
    after?: number,
  ): Promise<number | undefined> {
    const { signal, form } = call;
    return await this.request(signal, async ({ stream }) => {
      const { headers } = await import('@nats-io/transport-node');
      const added = form<Readonly<Record<string, string>>>({
        plain: {},
        'message-id': { 'Nats-Msg-Id': randomUUID() },
        'expected-stream': { 'Nats-Expected-Stream': STREAM },
        // The server removes the subject's earlier messages.
        rollup: { 'Nats-Rollup': 'sub' },
      });
      const all = headers();
      for (const [name, text] of Object.entries(added)) all.set(name, text);
      const payload = `${value}${form({ plain: '', 'large-message': PADDING })}`;
      const expect = after === undefined ? {} : { expect: { lastSubjectSequence: after } };
      try {
        return (await stream.publish(subject, payload, { timeout: REQUEST_MS, headers: all, ...expect })).seq;
      } catch (error) {
        if (wasNotLast(error)) return undefined;
        throw error;
      }
    });
  }

  /**
   * Returns the last message with the given subject. It is read from the stream's leader, or from any replica if
   * `reads=direct` is set.
   */
  async last(
    subject: string,
    signal: AbortSignal,
  ): Promise<{ readonly number: number; readonly value: number } | undefined> {
    return await this.request(signal, async ({ manager }) => {
      const from = this.#settings.options['reads'] === 'direct' ? manager.direct : manager.streams;
      const message = await from
        .getMessage(STREAM, { last_by_subj: subject })
        .catch((error: unknown) => nullIfGone(manager, error));
      return message === null ? undefined : { number: message.seq, value: Number(message.string()) };
    });
  }

  /**
   * Returns all messages with the given subject, oldest first. We ask the leader how many messages to expect, because
   * the consumer may run on a replica that does not have the latest ones yet.
   */
  async all(subject: string, signal: AbortSignal): Promise<readonly number[]> {
    return await this.request(signal, async ({ stream, manager }) => {
      const stored = await manager.streams
        .info(STREAM, { subjects_filter: subject })
        .catch((error: unknown) => nullIfGone(manager, error));
      // A replica may respond with its own count, which could be stale, while the stream has no leader or if the replica
      // has just been recreated. The response lists every member except the responder as a replica.
      const { leader, replicas = [] } = stored?.cluster ?? {};
      if (stored?.cluster && (!leader || replicas.some(({ name }) => name === leader)))
        throw new NotApplied('only a replica responded');
      const count = stored?.state.subjects?.[subject] ?? 0;
      if (count === 0) return [];
      const { name, num_pending: present } = await addConsumer(manager, STREAM, {
        filter_subject: subject,
        ack_policy: 'none',
        mem_storage: true,
        num_replicas: 1,
        inactive_threshold: 5_000_000_000,
      });
      const consumer = await stream.consumers.get(STREAM, name);
      const values: number[] = [];
      // A replica that has diverged may have more messages than the leader, or may never get as many.
      const [wanted, isBehind] = [Math.max(count, present), present < count];
      const expires = isBehind ? CATCH_UP_MS : REQUEST_MS;
      for await (const message of await consumer.fetch({ max_messages: wanted, expires }))
        values.push(Number(message.string()));
      // If the connection is closed, the library ends the iteration without reporting an error.
      signal.throwIfAborted();
      if (values.length < wanted)
        throw new Error(
          `only ${values.length} of ${wanted} messages arrived${isBehind ? ' from a replica that is behind its leader' : ''}`,
        );
      return values;
    });
  }

  /**
   * Receives the next message of a queue, or `null` if there is none. Messages are delivered oldest first, skipping any
   * that have been acknowledged or delivered to another client. Unless the client responds on the subject `reply`, the
   * message is redelivered after `waitMs`.
   */
  async receive(subject: string, waitMs: number, signal: AbortSignal): Promise<Delivery | null> {
    return await this.request(signal, async ({ nats, manager }) => {
      const name = subject.replaceAll('.', '-');
      if (!this.#queues.has(name))
        await manager.consumers.add(STREAM, {
          durable_name: name,
          filter_subject: subject,
          ack_policy: 'explicit',
          ack_wait: waitMs * 1e6,
        });
      this.#queues.add(name);
      const next = `$JS.API.CONSUMER.MSG.NEXT.${STREAM}.${name}`;
      // `noMux` is needed because the message arrives under its original subject, which the library's shared reply
      // subscription ignores.
      const message = await nats.request(next, JSON.stringify({ batch: 1, no_wait: true }), {
        timeout: REQUEST_MS,
        noMux: true,
      });
      if (message.headers?.code === NO_MESSAGES) return null;
      if (message.headers?.code === REQUESTS_PENDING)
        throw new NotApplied(`408 ${message.headers.description}`);
      if (message.reply === undefined || message.reply === '')
        throw new Error(`no message: ${message.headers?.code} ${message.headers?.description}`);
      return { value: Number(message.string()), reply: message.reply };
    });
  }

  /** Acknowledges a message or asks for it to be redelivered. Resolves once the server has confirmed the request. */
  async answer({ reply }: Delivery, answer: '+ACK' | '-NAK', signal: AbortSignal): Promise<void> {
    await this.request(signal, ({ nats }) => nats.request(reply, answer, { timeout: REQUEST_MS }));
  }

  /** Receives a message from a queue and acknowledges it. */
  async take(subject: string, signal: AbortSignal): Promise<number | null> {
    const delivery = await this.receive(subject, DEFAULT_ACK_WAIT_MS, signal);
    if (delivery === null) return null;
    // If the acknowledgement fails, the outcome of the dequeue is unknown. The message may be redelivered later, but
    // until then other clients cannot receive it.
    await this.answer(delivery, '+ACK', signal).catch((cause: unknown) => {
      throw new Error(`an acknowledgement was not confirmed: ${String(cause)}`, { cause });
    });
    return delivery.value;
  }

  async close(): Promise<void> {
    await this.#client?.nats.close();
  }

  /**
   * Runs `act` with an open connection. If `signal` is aborted, the connection is closed, which cancels the request.
   */
  async request<T>(signal: AbortSignal, act: (client: NatsClient) => Promise<T>): Promise<T> {
    signal.throwIfAborted();
    if (this.#client === undefined || this.#client.nats.isClosed())
      this.#client = await connectTo(this.#address);
    const client = this.#client;
    const close = (): void => void client.nats.close();
    signal.addEventListener('abort', close, { once: true });
    try {
      return await act(client);
    } catch (error) {
      throw hadNoReceiver(error) ? new NotApplied('no leader received the request', { cause: error }) : error;
    } finally {
      signal.removeEventListener('abort', close);
    }
  }
}

/**
 * Whether an error means that no server received the request, which happens while the stream or consumer has no leader.
 * It also happens without a fault, if the client's server has not yet heard of a new consumer's subscription. Most
 * functions of the library report this as JetStream not being enabled, but `request` and `fetch` have their own errors.
 */
export function hadNoReceiver(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  if (error.name === 'RequestError') return hadNoReceiver(error.cause);
  if (error.name === 'JetStreamStatusError') return codeOf(error) === NO_RESPONDERS;
  return ['JetStreamNotEnabled', 'NoResponders'].includes(error.name);
}

/** Whether a conditional publish was rejected because the subject's last message was not the expected one. */
export const wasNotLast = (error: unknown): boolean => WRONG_LAST_SEQUENCE.has(codeOf(error));

const codeOf = (error: unknown): unknown => (error as { readonly code?: unknown }).code;

/**
 * Turns a "stream not found" error into null, and rethrows other errors. If the cluster has lost the stream, clients
 * should see it as empty. A server that has lost only its own data reports the same error until it has caught up, so we
 * confirm the loss by checking the list of streams, which comes from the cluster's leader.
 */
async function nullIfGone(manager: JetStreamManager, error: unknown): Promise<null> {
  if (codeOf(error) !== STREAM_NOT_FOUND) throw error;
  if ((await manager.streams.names().next()).includes(STREAM))
    throw new NotApplied('a server did not know the stream', { cause: error });
  return null;
}
