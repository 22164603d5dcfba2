import { type IncomingMessage, request } from 'node:http';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Call, NotApplied, onLines, type Settings, type Time } from 'labrys';
import type { WatchEvent } from 'labrys/workloads/watch';
import {
  Arrivals,
  type Batch,
  type Cursor,
  PositionGone,
  watchClientOn,
} from '../../shared/clients/watch-client.ts';
import { connectTo, decode, encode, requestOnce } from './api.ts';

const PREFIX = 'watch/';
/** The range of all watched keys. In ASCII, `0` follows `/`, so the range covers exactly the keys with the prefix. */
const ALL = { key: encode(PREFIX), range_end: encode('watch0') };

export const WATCH_FORMS = ['several-keys', 'shared-connection', 'many-watches', 'back-pressure'];

/** Keys in the watched range that the workload does not know. The form `several-keys` changes them too. */
const OTHER_KEYS = ['~first', '~last'].map((key) => encode(PREFIX + key));
const OTHER_VALUE = encode('.'.repeat(300));
/** How many other watches share the connection in the form `shared-connection`. Their ids begin at 1. */
const COMPANIONS = 3;
/** The same for the form `many-watches`. This is more than the number of responses that etcd buffers for a connection. */
const CROWD = 200;
/**
 * How long a watcher waits for its compaction before it resumes anyway, and how long the request may take. With a small
 * `compaction-batch` and much ballast, one compaction takes seconds.
 */
const TRIM_MS = { watcher: 1000, request: 10_000 };
/** The settings of the tests in which a compaction is in progress. etcd would queue any further ones, and fall behind for good. */
const compacting = new WeakSet<Settings>();

/** Leaves out the keys that the workload does not know. */
const eventsOf = (entries: readonly Entry[]): WatchEvent[] =>
  entries.filter(({ key }) => !OTHER_KEYS.includes(key)).map(eventOf);

interface Entry {
  readonly key: string;
  /** The key's value. It is absent if the event is a deletion. */
  readonly value?: string;
  readonly mod_revision: string;
}

interface Range {
  readonly header: { readonly revision: string };
  readonly kvs?: readonly Entry[];
}

/** One line in the response stream of a watch. */
interface Message {
  readonly result?: {
    readonly header?: { readonly revision?: string };
    readonly watch_id?: string;
    readonly created?: boolean;
    readonly canceled?: boolean;
    readonly compact_revision?: string;
    readonly events?: readonly { readonly kv: Entry }[];
  };
}

const eventOf = ({ key, value }: Entry): WatchEvent => [
  decode(key).slice(PREFIX.length),
  value === undefined ? null : Number(decode(value)),
];

/**
 * The client for the `watch` workload, which opens a single watch on a key prefix. A watcher tracks its position in the
 * event stream by the revision of the last event that it received.
 */
export const watchClient = watchClientOn<number>(({ node, time, settings }) => {
  const address = node.address('client');
  const api = connectTo(address);
  /** Sends a change, possibly in the middle of a transaction, whose events must all arrive together. */
  const change = async (path: 'put' | 'deleterange', body: object, { form, signal }: Call): Promise<void> => {
    if (form({ plain: true, 'several-keys': false }))
      return void (await api.request(`kv/${path}`, body, signal));
    const [first, last] = OTHER_KEYS.map((key) => ({ request_put: { key, value: OTHER_VALUE } }));
    const own = path === 'put' ? { request_put: body } : { request_delete_range: body };
    await api.request('kv/txn', { success: [first, own, last] }, signal);
  };
  return {
    write: (call) => change('put', { key: encode(PREFIX + call.key), value: encode(`${call.value}`) }, call),
    delete: (call) => change('deleterange', { key: encode(PREFIX + call.key) }, call),
    async read({ key, signal }) {
      const { kvs = [] } = await api.request<Range>('kv/range', { key: encode(PREFIX + key) }, signal);
      return kvs.map(eventOf)[0]?.[1] ?? null;
    },
    async entries(signal) {
      const { header, kvs = [] } = await api.request<Range>('kv/range', ALL, signal);
      return { events: eventsOf(kvs), position: Number(header.revision) };
    },
    resume(revision, _, form) {
      // The other watches begin at earlier revisions, so the server has to bring several of them up to date at once.
      const companions = Array.from({ length: COMPANIONS }, (_, i) => ({
        create_request: {
          ...ALL,
          watch_id: i + 1,
          start_revision: Math.max(1, revision - 10 * i),
          prev_kv: i === 0,
        },
      }));
      const crowd = Array.from({ length: CROWD }, (_, i) => ({
        create_request: { key: encode(`${PREFIX}x0`), watch_id: i + 1, start_revision: revision + 1 },
      }));
      const requests = form<readonly object[]>({
        plain: [],
        'shared-connection': companions,
        'many-watches': crowd,
      });
      return new Watch(address, revision, time, requests, form({ plain: false, 'back-pressure': true }));
    },
    resumeWithProgress: (revision) => new Watch(address, revision, time, [{ progress_request: {} }]),
    /**
     * Discards the events up to and including `revision`. etcd retains the revision at which it compacts, so we compact
     * at `revision + 1`. With `physical`, etcd responds only after it has deleted the old revisions.
     */
    async trim(revision, signal) {
      if (compacting.has(settings)) return;
      const compact = async (): Promise<void> => {
        compacting.add(settings);
        try {
          // The client's own connection must stay free for its next operation.
          const body = { revision: revision + 1, physical: true };
          await requestOnce(node, { settings, time, signal }, 'kv/compaction', body, TRIM_MS.request);
        } catch (error) {
          if (!/has been compacted|is a future revision/.test((error as Error).message)) throw error;
        } finally {
          compacting.delete(settings);
        }
      };
      await Promise.race([compact(), time.sleep(TRIM_MS.watcher, signal)]);
    },
    close: () => api.close(),
  };
});

/** A watch that uses its own connection. The response is a stream with one message per line. */
class Watch implements Cursor<number> {
  readonly #arrivals: Arrivals;
  readonly #closed = new AbortController();
  readonly #entries: Entry[] = [];
  /** The revision up to which all events have been received. Both events and progress notifications advance it. */
  #position: number;
  #isCreated = false;
  #response: IncomingMessage | undefined;
  #failure: Error | undefined;

  /**
   * @param requests additional requests, which are sent right after the request that creates the watch. The gateway
   * accepts no more requests once it has begun to respond.
   * @param pushesBack whether to stop reading from the connection while events are waiting for the watcher
   */
  constructor(
    address: string,
    revision: number,
    time: Time,
    requests: readonly object[] = [],
    pushesBack = false,
  ) {
    this.#position = revision;
    const create = { create_request: { ...ALL, start_revision: revision + 1 } };
    this.#arrivals = new Arrivals(time);
    const fail = (error: Error): void => this.#fail(new NotApplied(error.message));
    const options = { method: 'POST', agent: false, signal: this.#closed.signal };
    request(`http://${address}/v3/watch`, options, (response) => {
      this.#response = response;
      onLines(
        response,
        (line) => {
          this.#receive(line);
          if (pushesBack && this.#entries.length > 0) response.pause();
        },
        () => fail(new Error('a message is too long')),
      );
      response.on('error', fail).on('close', () => fail(new Error('etcd ended the watch')));
    })
      .on('error', fail)
      .end([create, ...requests].map((one) => JSON.stringify(one)).join('\n'));
  }

  async next(_: number, signal: AbortSignal): Promise<Batch<number>> {
    if (this.#response?.isPaused()) await this.#drain(this.#response, signal);
    while (!this.#isCreated && !this.#failure) await this.#arrivals.wait(signal);
    if (this.#entries.length === 0 && !this.#failure) await this.#arrivals.wait(signal);
    const entries = this.#entries.splice(0);
    if (entries.length === 0 && this.#failure) throw this.#failure;
    return { events: eventsOf(entries), position: this.#position };
  }

  close(): void {
    this.#closed.abort();
  }

  /** Reads what has piled up on a paused connection. */
  async #drain(response: IncomingMessage, signal: AbortSignal): Promise<void> {
    do {
      response.resume();
      await nextTurn(undefined, { signal });
    } while (response.isPaused() && response.readableLength > 0);
  }

  #receive(line: string): void {
    const { result } = (line.startsWith('{') ? JSON.parse(line) : {}) as Message;
    if (Number(result?.watch_id ?? 0) > 0) return;
    if (result?.compact_revision !== undefined)
      return this.#fail(new PositionGone('the revision has been compacted'));
    if (result === undefined || result.canceled === true)
      return this.#fail(new NotApplied(`etcd ended the watch: ${line.slice(0, 200)}`));
    const { events = [], created, header } = result;
    // A progress notification says nothing about a watch whose creation etcd has not confirmed yet.
    if (!this.#isCreated && !created && events.length === 0) return;
    this.#isCreated = true;
    for (const { kv } of events) this.#entries.push(kv);
    const last = events.at(-1);
    if (last !== undefined) this.#position = Number(last.kv.mod_revision);
    // A progress notification guarantees that all events up to its revision have been sent.
    else if (!created) this.#position = Math.max(this.#position, Number(header?.revision ?? 0));
    this.#arrivals.notify();
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#arrivals.notify();
  }
}
