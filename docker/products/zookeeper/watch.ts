import type { Connection } from 'labrys';
import {
  Arrivals,
  type Batch,
  type Cursor,
  differences,
  watchClientOn,
} from '../../shared/clients/watch-client.ts';
import { SESSION_TIMEOUT_MS, ZooKeeperClient } from './client.ts';
import { getChildren, getData, remove, restoreWatches } from './requests.ts';
import { Session } from './session.ts';

export const WATCHED = '/watched';

const pathOf = (key: string | number): string => `${WATCHED}/${key}`;

/**
 * Everything that a watcher needs in order to resume. A real client library and application would keep this state while
 * they were disconnected.
 */
interface Position {
  /** The zxid of the last transaction that the watcher has seen. */
  readonly zxid: bigint;
  readonly entries: ReadonlyMap<string, number>;
  /** The paths that the watcher has been notified about but has not read again yet. */
  readonly changed: readonly string[];
}

/**
 * The client for the `watch` workload. All keys are children of the same znode. A notification carries no data, so the
 * watcher has to read the changed znode again.
 */
export const watchClient = watchClientOn<Position>((connection) => {
  const client = new ZooKeeperClient(connection);
  return {
    write: ({ key, value, form, signal }) => client.write(pathOf(key), `${value}`, signal, form),
    delete: async ({ key, form, signal }) =>
      void (await remove(await client.session(), pathOf(key), signal, form)),
    async read({ key, signal }) {
      const found = await client.getData(pathOf(key), signal);
      return found === undefined ? null : Number(found.data);
    },
    entries: async () => ({ events: [], position: { zxid: 0n, entries: new Map(), changed: [WATCHED] } }),
    resume: (position, signal) => Watches.open(connection, position, signal),
    close: () => client.close(),
  };
});

/** A cursor over the watches that are set on one connection. */
class Watches implements Cursor<Position> {
  readonly #session: Session;
  readonly #arrivals: Arrivals;
  readonly #isPersistent: boolean;
  readonly #changed: Set<string>;

  /**
   * Opens a session and restores the watches, as the client library does after it reconnects. A server that is behind
   * the watcher refuses the session. Any other server reports which znodes have changed in the meantime.
   */
  static async open(connection: Connection, position: Position, signal: AbortSignal): Promise<Watches> {
    const { zxid, entries, changed } = position;
    const address = connection.node.address('client');
    const session = await Session.open(address, SESSION_TIMEOUT_MS, { lastSeen: zxid });
    const watches = new Watches(session, connection, changed);
    const unchanged = (paths: readonly string[]): string[] => paths.filter((path) => !changed.includes(path));
    const watched = watches.#isPersistent
      ? { recursive: [WATCHED] }
      : { data: unchanged([...entries.keys()].map(pathOf)), children: unchanged([WATCHED]) };
    await restoreWatches(session, zxid, watched, signal).catch((error: unknown) => {
      session.close();
      throw error;
    });
    return watches;
  }

  private constructor(session: Session, { time, settings }: Connection, changed: readonly string[]) {
    this.#session = session;
    this.#arrivals = new Arrivals(time);
    this.#isPersistent = settings.options['watches'] === 'persistent';
    this.#changed = new Set(changed);
    session.onWatchEvent = (path) => {
      this.#changed.add(path);
      this.#arrivals.notify();
    };
  }

  async next(position: Position, signal: AbortSignal): Promise<Batch<Position>> {
    if (this.#changed.size === 0) await this.#arrivals.wait(signal);
    if (this.#session.closed) throw new Error('the connection was closed');
    const changed = [...this.#changed];
    this.#changed.clear();
    const [session, watch] = [this.#session, !this.#isPersistent];
    const children = changed.includes(WATCHED) ? await getChildren(session, WATCHED, signal, { watch }) : [];
    const keys = new Set([
      ...changed.filter((path) => path !== WATCHED).map((path) => path.slice(WATCHED.length + 1)),
      ...children.filter((key) => !position.entries.has(key)),
    ]);
    const entries = new Map(position.entries);
    const readAgain = async (key: string): Promise<void> => {
      const found = await getData(session, pathOf(key), signal, { watch });
      if (found) entries.set(key, Number(found.data));
      else entries.delete(key);
    };
    await Promise.all([...keys].map(readAgain));
    return {
      events: differences(position.entries, entries),
      position: { zxid: session.lastZxid, entries, changed: [...this.#changed] },
    };
  }

  close(): void {
    this.#session.close();
  }
}
