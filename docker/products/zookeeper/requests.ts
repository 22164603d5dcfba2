import { Writer, type Reader } from './jute.ts';
import { ZooKeeperError, type Session } from './session.ts';

const CREATE = 1;
const DELETE = 2;
const EXISTS = 3;
const GET_DATA = 4;
const SET_DATA = 5;
const GET_CHILDREN = 8;
const SYNC = 9;
const SET_WATCHES_2 = 105;

/** A node's data, and its version, which is the number of its changes. */
export interface NodeData {
  readonly data: string;
  readonly version: number;
}

/**
 * Ephemeral nodes are deleted with their session. The server appends a sequence number to the name of
 * sequential ones.
 */
export type CreateMode = 'persistent' | 'ephemeral' | 'persistent sequential' | 'ephemeral sequential';
const FLAGS: Readonly<Record<CreateMode, number>> = {
  persistent: 0,
  ephemeral: 1,
  'persistent sequential': 2,
  'ephemeral sequential': 3,
};

/** Resolves with the node's path, which includes the sequence number. */
export function create(
  session: Session,
  path: string,
  data: string,
  mode: CreateMode,
  signal: AbortSignal,
): Promise<string> {
  const openAcl = new Writer().int(1).int(31).bytes('world').bytes('anyone');
  const body = new Writer().bytes(path).bytes(data).append(openAcl).int(FLAGS[mode]);
  return session.request(CREATE, body, (reply) => reply.text(), signal);
}

/** With `watch`, the server sends an event when an existing node is next changed or deleted. */
export function getData(
  session: Session,
  path: string,
  signal: AbortSignal,
  { watch = false } = {},
): Promise<NodeData | undefined> {
  return undefinedIfMissing(
    session.request(
      GET_DATA,
      new Writer().bytes(path).bool(watch),
      (reply) => ({ data: reply.text(), version: readStat(reply).version }),
      signal,
    ),
  );
}

/**
 * Fails with `bad version` unless the node has this version; -1 matches any. Resolves with the transaction id
 * (zxid) of the write, which is larger than that of any earlier write to any node.
 */
export function setData(
  session: Session,
  path: string,
  data: string,
  version: number,
  signal: AbortSignal,
): Promise<bigint> {
  const body = new Writer().bytes(path).bytes(data).int(version);
  return session.request(SET_DATA, body, (reply) => readStat(reply).mzxid, signal);
}

/** Delete a node. Resolves with false if it does not exist. */
export async function remove(session: Session, path: string, signal: AbortSignal): Promise<boolean> {
  const request = session.request(DELETE, new Writer().bytes(path).int(-1), () => true, signal);
  return (await undefinedIfMissing(request)) === true;
}

/**
 * Whether the node exists. If so, the server sends an event when it is next changed or deleted, see
 * {@link Session.watchEvent}.
 */
export async function watchExistence(session: Session, path: string, signal: AbortSignal): Promise<boolean> {
  const request = session.request(EXISTS, new Writer().bytes(path).bool(true), () => true, signal);
  return (await undefinedIfMissing(request)) === true;
}

/** Set the watches of an earlier connection. Those for `data` and `children` fire at once if the node has changed after `zxid`. */
export function restoreWatches(
  session: Session,
  zxid: bigint,
  {
    data = [],
    children = [],
    recursive = [],
  }: Partial<Record<'data' | 'children' | 'recursive', readonly string[]>>,
  signal: AbortSignal,
): Promise<void> {
  const body = new Writer().long(zxid);
  // The empty lists are for watches for existence, and for persistent ones that are not recursive.
  for (const paths of [data, [], children, [], recursive]) {
    body.int(paths.length);
    for (const path of paths) body.bytes(path);
  }
  return session.request(SET_WATCHES_2, body, () => undefined, signal);
}

/** The names of a node's children. Empty if the node does not exist. With `watch`, the server sends an event when they next change. */
export async function getChildren(
  session: Session,
  path: string,
  signal: AbortSignal,
  { watch = false } = {},
): Promise<readonly string[]> {
  const body = new Writer().bytes(path).bool(watch);
  const request = session.request(GET_CHILDREN, body, (reply) => reply.list(() => reply.text()), signal);
  return (await undefinedIfMissing(request)) ?? [];
}

/**
 * Wait until this server has applied all writes that the leader had committed when it received the request.
 */
export function sync(session: Session, signal: AbortSignal): Promise<void> {
  return session.request(SYNC, new Writer().bytes('/'), () => undefined, signal);
}

/** The relevant fields of a node's `Stat`: the zxid of its last change, and its version. */
function readStat(reply: Reader): { readonly mzxid: bigint; readonly version: number } {
  reply.long(); // czxid: the zxid that created the node
  const mzxid = reply.long();
  reply.long(); // ctime
  reply.long(); // mtime
  return { mzxid, version: reply.int() };
}

async function undefinedIfMissing<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof ZooKeeperError && error.message === 'no node') return undefined;
    throw error;
  }
}
