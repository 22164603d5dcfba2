import {
  NotApplied,
  type Host,
  type Key,
  type ProtocolNode,
  type Protocol,
  type ProtocolSession,
} from 'labrys/kit';
import { hostGlobals } from './host-globals.ts';
import type { OpenReplica, Vector } from './replica.ts';

/**
 * An entry of a node's log, which holds one update encoded in base64. `origin` is the node that made the update, and
 * `number` is the sequence number that `origin` assigned to the update.
 */
type Entry = readonly [origin: string, number: number, update: string];
type MapEvent = readonly [key: string, value: number | null];

export type SyncMessages = {
  /**
   * Sends a batch of updates to a peer. The reply reports, for each node, how many of that node's updates the peer has
   * stored.
   */
  updates: { in: readonly Entry[]; out: Vector };
};

type Access = {
  read: { in: void; out: number | null };
  write: { in: number; out: void };
  delete: { in: void; out: void };
};

export type SyncOperations = Access & { [F in keyof Access as `sessions.${F}`]: Access[F] } & {
  watch: { in: void; out: readonly MapEvent[] };
};

/** The average interval between two batches of updates sent to the same peer. */
const SEND_MS = 100;
const MAX_BATCH = 500;
/**
 * How long a request may wait (`ms`), and how often it polls in the meantime (`stepMs`). A watch waits for the next
 * event. A session that has moved here from another node waits until this node has every update that the session has
 * seen.
 */
const WAIT = { ms: 250, stepMs: 10 } as const;

/**
 * Returns a protocol in which each node holds one replica of a shared map, implemented by the library under test. A
 * node logs every update, syncs the log before it responds or sends anything, and replays the log after a restart. It
 * sends each update to each peer once, in log order. Nodes never exchange their whole state, because that would hide
 * merge bugs.
 */
export function syncProtocol<Version>(open: OpenReplica<Version>): Protocol<SyncMessages, SyncOperations> {
  return ({ options }) =>
    (host) =>
      makeNode(host, open, options);
}

function makeNode<Version>(
  host: Host<SyncMessages>,
  open: OpenReplica<Version>,
  options: Readonly<Record<string, string>>,
): ProtocolNode<SyncMessages, SyncOperations> {
  const { clock, disk, random } = host;
  const log = disk.list<Entry>('updates');
  const counts: Record<string, number> = {};
  const events: MapEvent[] = [];
  const id = 1 + random.below(2 ** 30);
  const onHost = hostGlobals(clock, id);
  const replica = onHost(() =>
    open({ id, options, log: (text) => host.log(text), onEvent: (...event) => events.push(event) }),
  );

  const merge = (entries: readonly Entry[]): void => {
    for (const [origin, number] of entries) counts[origin] = number;
    const updates = entries.map(([, , update]) => Buffer.from(update, 'base64'));
    if (updates.length > 0) onHost(() => replica.apply(updates));
  };
  const durable = async <T>(answer: T): Promise<T> => (await disk.sync(), answer);
  const waitFor = async (isDone: () => boolean): Promise<boolean> => {
    for (let ms = 0; ms < WAIT.ms && !isDone(); ms += WAIT.stepMs) await clock.sleep(WAIT.stepMs);
    return isDone();
  };

  const read = (_: void, key: Key): Promise<number | null> => durable(replica.get(String(key)));
  const update = (value: number | null, key: Key): Promise<void> => {
    // Reject the deletion of a missing key. The libraries record nothing for such a deletion, so it would never reach
    // the other replicas.
    if (value === null && replica.get(String(key)) === null) throw new NotApplied('no such key');
    const encoded = Buffer.from(onHost(() => replica.set(String(key), value))).toString('base64');
    log.push([host.id, (counts[host.id] = (counts[host.id] ?? 0) + 1), encoded]);
    return disk.sync();
  };
  const remove = (_: void, key: Key): Promise<void> => update(null, key);
  const inSession =
    <In, Out>(method: (input: In, key: Key) => Promise<Out>) =>
    async (input: In, key: Key, session: ProtocolSession): Promise<Out> => {
      const seen = session.token as Version | undefined;
      if (seen !== undefined && !(await waitFor(() => replica.includes(seen))))
        throw new NotApplied('this node is behind the session');
      const answer = method(input, key);
      session.token = replica.version();
      return answer;
    };

  async function sendTo(peer: string): Promise<void> {
    /**
     * How many updates the peer has from each node. This is unknown until the peer replies to an initial empty batch.
     */
    let stored: Vector | undefined;
    const isLacking = ([origin, number]: Entry): boolean =>
      number > (stored?.[origin] ?? 0) &&
      origin !== peer &&
      (options['send'] === 'all' || origin === host.id);
    for (let next = 0; ; await clock.sleep(2 * SEND_MS * random.fraction())) {
      while (stored && next < log.items.length && !isLacking(log.items[next] as Entry)) next++;
      const batch = stored ? log.items.slice(next).filter(isLacking).slice(0, MAX_BATCH) : [];
      if (stored && batch.length === 0) continue;
      stored = await host.call(peer, 'updates', await durable(batch)).catch(() => undefined);
    }
  }

  return {
    start() {
      merge(log.items);
      for (const peer of host.peers) void sendTo(peer);
    },
    peer: {
      updates(entries) {
        const fresh = entries.filter(([origin, number]) => number > (counts[origin] ?? 0));
        log.push(...fresh);
        merge(fresh);
        return durable({ ...counts });
      },
    },
    client: {
      read,
      write: update,
      delete: remove,
      'sessions.read': inSession(read),
      'sessions.write': inSession(update),
      'sessions.delete': inSession(remove),
      /**
       * Returns the events that the watcher has not yet received. A new watcher first receives the current value of
       * every key. If the replica has restarted since the watcher subscribed, the subscription ends.
       */
      async watch(_, __, session) {
        const [subscribed, position] = (session.token ?? []) as readonly [id?: number, position?: number];
        if (subscribed !== undefined && subscribed !== id) {
          session.token = undefined;
          return [];
        }
        if (position !== undefined) await waitFor(() => events.length > position);
        session.token = [id, events.length];
        return durable(
          position === undefined
            ? [...new Map(events)].filter(([, value]) => value !== null)
            : events.slice(position),
        );
      },
    },
  };
}
