import {
  type Call,
  type ChooseForm,
  type Client,
  type ClientBinding,
  clientFor,
  type Connection,
  NotApplied,
  type Time,
} from 'labrys';
import watch, { type WatchEvent, type WatchOps } from 'labrys/workloads/watch';

/**
 * How long a cursor waits for events. This leaves enough time for etcd, which checks for lagging watchers every 100 ms.
 */
export const WAIT_MS = 200;

/** A batch of watch events, and the position in the event stream from which to read the next batch. */
export interface Batch<Position> {
  readonly events: readonly WatchEvent[];
  readonly position: Position;
}

/** An open watch, from which events are read in batches. */
export interface Cursor<Position> {
  /**
   * Returns the events after `position`. The caller passes the end of the previous batch or, on the first call, the
   * position at which the cursor was opened. The method resolves only if the server has accepted the watch, and throws
   * {@link PositionGone} if the watch cannot continue from that position.
   */
  next(position: Position, signal: AbortSignal): Promise<Batch<Position>>;
  close(): void;
}

/** A store that supports watches, accessed through one node. */
export interface WatchedStore<Position> extends Omit<Client<WatchOps>, 'watch'> {
  /** Returns the store's current contents, as one watch event for each key. */
  entries(signal: AbortSignal): Promise<Batch<Position>>;
  resume(
    after: Position,
    signal: AbortSignal,
    form: ChooseForm,
  ): Cursor<Position> | Promise<Cursor<Position>>;
  /**
   * Like {@link resume}, but also asks the system for a progress notification. Such a notification can move the watcher
   * forward in the event stream even if there are no new events.
   */
  resumeWithProgress?: WatchedStore<Position>['resume'];
  /** Tells the system to discard all watch events up to and including the given position in the event stream. */
  trim?(upTo: Position, signal: AbortSignal): Promise<void>;
  close(): unknown;
}

/**
 * Thrown when a watcher cannot resume because the system has already discarded the next events, for example through
 * compaction.
 */
export class PositionGone extends NotApplied {}

/**
 * Returns the client for the `watch` workload. The client keeps its watch open between operations. It reopens the watch
 * where the watcher left off in three cases: after an error, after the watcher restarts, and after the watcher has read
 * events through another client.
 */
export function watchClientOn<Position>(
  open: (connection: Connection) => WatchedStore<Position>,
): ClientBinding {
  return clientFor(watch, (connection) => {
    const store = open(connection);
    let current: { readonly cursor: Cursor<Position>; position: Position } | undefined;
    let isClosed = false;
    const closeCursor = (): void => {
      current?.cursor.close();
      current = undefined;
    };
    const after = async (
      position: Position,
      { value, form, signal }: Pick<Call<WatchOps['watch']['in']>, 'value' | 'form' | 'signal'>,
    ): Promise<Batch<Position>> => {
      if (value === 'trim') await store.trim?.(position, signal);
      const resume = (value === 'progress' && store.resumeWithProgress) || store.resume;
      if (current?.position !== position) closeCursor();
      const own = (current ??= { cursor: await resume.call(store, position, signal, form), position });
      if (isClosed) throw new NotApplied('the client was closed');
      const batch = await own.cursor.next(position, signal);
      own.position = batch.position;
      return batch;
    };
    return {
      write: store.write,
      delete: store.delete,
      read: store.read,
      async watch({ value, session, form, signal }) {
        if (value !== undefined && value !== null) closeCursor();
        const token = session.token as Position | undefined;
        try {
          const { events, position } = await (token === undefined
            ? store.entries(signal)
            : after(token, { value, form, signal }));
          session.token = position;
          return events;
        } catch (error) {
          closeCursor();
          if (error instanceof PositionGone) session.token = undefined;
          throw error;
        }
      },
      async [Symbol.asyncDispose]() {
        isClosed = true;
        closeCursor();
        await store.close();
      },
    };
  });
}

/** A store whose client library remembers where a watcher left off, and reconnects on its own. */
export interface SubscribedStore extends Partial<Omit<Client<WatchOps>, 'watch'>> {
  /**
   * Subscribes to all changes from now on. The subscription must use a connection of its own, which {@link close}
   * leaves open. Once the system has accepted the subscription, the method resolves with a function that unsubscribes.
   */
  subscribe(receive: (event: WatchEvent) => void): Promise<() => unknown>;
  close(): unknown;
}

/** A subscription is closed after this long without being polled for events. */
const IDLE_MS = 20_000;

/**
 * A subscription made through a client library, together with the events that it has delivered. A watcher's session
 * stores this object as its token, so that later operations find the same subscription.
 */
class Subscription {
  readonly node: string;
  readonly #time: Time;
  readonly #arrivals: Arrivals;
  readonly #events: WatchEvent[] = [];
  #unsubscribe: (() => unknown) | undefined;
  #idle: ReturnType<Time['after']> | undefined;

  constructor({ node, time }: Connection) {
    this.node = node.name;
    this.#time = time;
    this.#arrivals = new Arrivals(time);
  }

  get isOpen(): boolean {
    return this.#unsubscribe !== undefined;
  }

  async open(store: SubscribedStore): Promise<void> {
    this.#unsubscribe = await store.subscribe((event) => {
      this.#events.push(event);
      this.#arrivals.notify();
    });
    this.#keepOpen();
  }

  async next(signal: AbortSignal): Promise<readonly WatchEvent[]> {
    this.#keepOpen();
    if (this.#events.length === 0) await this.#arrivals.wait(signal);
    // The result of a call that has timed out is discarded, so the events must be kept for the next call.
    signal.throwIfAborted();
    return this.#events.splice(0);
  }

  close(): void {
    this.#idle?.cancel();
    // The library may fail to unsubscribe if the connection is broken. That is harmless, because the events are no
    // longer read.
    void Promise.resolve(this.#unsubscribe?.()).catch(() => {});
    this.#unsubscribe = undefined;
  }

  #keepOpen(): void {
    this.#idle?.cancel();
    this.#idle = this.#time.after(IDLE_MS, () => this.close());
  }
}

/**
 * Returns the client for the `watch` workload on a {@link SubscribedStore}. Use it with the workload option
 * `begins: 'now'`.
 *
 * A subscription stays open when its client is closed, because Labrys replaces a client after every write with an
 * unknown outcome. If subscriptions were closed with their clients, none would last long enough to show how it handles
 * faults.
 */
export function subscriberOn(
  open: (connection: Connection) => SubscribedStore | Promise<SubscribedStore>,
): ClientBinding {
  return clientFor(watch, async (connection) => {
    const store = await open(connection);
    /**
     * The subscription that this client used most recently. If a `watch` operation arrives without an open subscription
     * in its session, the previous watcher has ended, so this subscription is closed.
     */
    let last: Subscription | undefined;
    return {
      write: store.write,
      delete: store.delete,
      read: store.read,
      async watch({ session, signal, answeredBy }) {
        const own = session.token as Subscription | undefined;
        if (own?.isOpen) {
          last = own;
          answeredBy(own.node);
          return await own.next(signal);
        }
        session.token = undefined;
        last?.close();
        const subscription = new Subscription(connection);
        await subscription.open(store);
        session.token = last = subscription;
        return [];
      },
      [Symbol.asyncDispose]: async () => void (await store.close()),
    };
  });
}

/** Returns the events that turn the state `before` into the state `after`. */
export function differences(
  before: ReadonlyMap<string, number>,
  after: ReadonlyMap<string, number>,
): WatchEvent[] {
  return [...new Set([...before.keys(), ...after.keys()])]
    .filter((key) => before.get(key) !== after.get(key))
    .map((key) => [key, after.get(key) ?? null]);
}

/** Lets a cursor wait until its connection receives data. */
export class Arrivals {
  readonly #time: Time;
  #wake = (): void => {};

  constructor(time: Time) {
    this.#time = time;
  }

  /** Resolves at the next call of {@link notify}, or after {@link WAIT_MS} at the latest. */
  async wait(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = this.#time.after(WAIT_MS, resolve);
    this.#wake = resolve;
    await promise;
    timer.cancel();
  }

  notify(): void {
    this.#wake();
  }
}
