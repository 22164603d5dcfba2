import {
  NotApplied,
  Unreachable,
  type Host,
  type Key,
  type ProtocolNode,
  type Protocol,
  withRules,
} from 'labrys/kit';
import { isNewer, type Session, type SessionMessages, type SessionOperations } from './messages.ts';
import { isBug, type Bug } from './bugs.ts';
import { signCookie, valueOf, type Cookie } from './cookie.ts';
import { sessionRules } from './rules.ts';

const CALL_MS = 500;
/** How long replication is delayed by the seeded bug `replicates-later`. */
const REPLICATION_DELAY_MS = 100;

const EMPTY: Session = { value: null, version: 0 };

/**
 * Stores the sessions of a web application in one of four ways: in the memory of the node that a client is pinned to
 * (sticky sessions), on a majority of the nodes, in a central store (the last node), or only in a signed cookie.
 */
const sessions: Protocol<SessionMessages, SessionOperations> = ({ bug, options }) => {
  if (bug !== undefined && !isBug(bug)) throw new Error(`sessions has no bug ${bug}`);
  return (host) => makeNode(host, options['store'] ?? 'replicated', bug);
};
export default withRules(sessions, sessionRules);

function makeNode(
  host: Host<SessionMessages>,
  store: string,
  bug: Bug | undefined,
): ProtocolNode<SessionMessages, SessionOperations> {
  const all = [host.id, ...host.peers].toSorted();
  const central = all.at(-1) as string;
  /** The sessions that this node keeps in memory when `store=sticky` is set. */
  const memory = new Map<Key, number>();

  const ownCopy = (key: Key): Session => host.disk.get<Session>(`session ${key}`) ?? EMPTY;
  const get = async (key: Key): Promise<Session> => {
    const session = ownCopy(key);
    host.stores(key, session.value);
    await host.disk.sync();
    return session;
  };
  const put = async (key: Key, session: Session): Promise<void> => {
    if (isNewer(session, ownCopy(key))) host.disk.set(`session ${key}`, session);
    host.stores(key, ownCopy(key).value);
    if (bug !== 'central-before-sync') await host.disk.sync();
  };
  const getFrom = (node: string, key: Key): Promise<Session> =>
    node === host.id ? get(key) : host.call(node, 'get', key, CALL_MS);
  const putTo = (node: string, key: Key, session: Session): Promise<void> =>
    node === host.id ? put(key, session) : host.call(node, 'put', { key, data: session }, CALL_MS);

  /** The nodes that store sessions. Reads and writes need a majority of them. */
  const replicas = store === 'central' ? [central] : all;
  const readLatest = async (key: Key): Promise<Session> => {
    const copies = await majority(replicas.map((node) => getFrom(node, key)));
    return copies.reduce((best, other) => (isNewer(other, best) ? other : best));
  };
  const replicate = (key: Key, session: Session): Promise<unknown> =>
    majority(replicas.map((node) => putTo(node, key, session)));

  const load = async (key: Key, cookie: Cookie | null): Promise<number | null> => {
    if (store === 'cookie') return valueOf(key, cookie);
    if (store === 'sticky') return memory.get(key) ?? null;
    const own = ownCopy(key);
    if (bug === 'reads-own-copy' && own.version > 0) return own.value;
    const latest = await readLatest(key);
    // The write that produced this value may be incomplete. Write the value back, so that the next read also returns
    // it.
    if (latest.version > 0 && bug !== 'no-write-back') await replicate(key, latest);
    return latest.value;
  };
  const save = async (key: Key, value: number): Promise<void> => {
    if (store === 'cookie') return;
    if (store === 'sticky') {
      memory.set(key, value);
      return host.stores(key, value);
    }
    const latest = await readLatest(key).catch((error: Error) => {
      throw new NotApplied(error.message);
    });
    const session = { value, version: latest.version + 1 };
    if (bug !== 'replicates-later') return void (await replicate(key, session));
    await put(key, session);
    host.clock.after(REPLICATION_DELAY_MS, () => void replicate(key, session).catch(() => {}));
  };

  return {
    start: () => host.report({ role: host.id === central && store === 'central' ? 'store' : 'node' }),
    peer: {
      get,
      put: ({ key, data }) => put(key, data),
    },
    client: {
      read: (_, key, { token }) => load(key, (token as Cookie | undefined) ?? null),
      async write(value, key, client) {
        await save(key, value);
        if (store !== 'cookie') return;
        const cookie = (client.token as Cookie | undefined) ?? null;
        valueOf(key, cookie); // throws if the signature is invalid
        if (bug !== 'cookie-not-renewed' || cookie === null) client.token = signCookie(key, value);
      },
    },
  };
}

/**
 * Resolves with the results of the calls as soon as a majority has succeeded. Rejects as soon as a majority becomes
 * impossible.
 */
function majority<T>(calls: readonly Promise<T>[]): Promise<T[]> {
  const needed = Math.floor(calls.length / 2) + 1;
  const results: T[] = [];
  let failed = 0;
  return new Promise((resolve, reject) => {
    for (const call of calls)
      call.then(
        (result) => {
          if (results.push(result) === needed) resolve(results.slice());
        },
        () => {
          if (++failed > calls.length - needed) reject(new Unreachable('no majority responded'));
        },
      );
  });
}
