import { type ChooseForm, Violation } from 'labrys';
import { Writer, type Reader } from './jute.ts';
import { REJECTIONS, ZooKeeperError, type Session } from './session.ts';

const CREATE = 1;
const DELETE = 2;
const EXISTS = 3;
export const GET_DATA = 4;
const SET_DATA = 5;
const GET_CHILDREN = 8;
const SYNC = 9;
export const GET_CHILDREN_2 = 12;
const CHECK = 13;
export const MULTI = 14;
const CREATE_2 = 15;
const MULTI_READ = 22;
const SET_WATCHES_2 = 105;
/** The type of a result in a transaction that has failed. */
export const FAILED = -1;

/** The names of the forms of reads and writes. */
export const FORMS = [
  'create-with-stat',
  'multi',
  'multi-with-check',
  'failed-multi',
  'several-keys',
  'multi-read',
  'children-with-stat',
];

/** A request that can be sent alone or as a part of a transaction. */
export type Request = readonly [type: number, body: Writer];

export function creation(
  path: string,
  data: string,
  mode: CreateMode = 'persistent',
  type = CREATE,
): Request {
  const openAcl = new Writer().int(1).int(31).bytes('world').bytes('anyone');
  return [type, new Writer().bytes(path).bytes(data).append(openAcl).int(FLAGS[mode])];
}

/** The version -1 matches any version. */
export const update = (path: string, data: string, version = -1): Request => [
  SET_DATA,
  new Writer().bytes(path).bytes(data).int(version),
];
export const deletion = (path: string, version = -1): Request => [
  DELETE,
  new Writer().bytes(path).int(version),
];
export const versionCheck = (path: string, version = -1): Request => [
  CHECK,
  new Writer().bytes(path).int(version),
];

/** Returns the body of a request that consists of several others. */
export function bodyOfAll(requests: readonly Request[]): Writer {
  const all = new Writer();
  for (const [type, body] of requests) all.int(type).bool(false).int(-1).append(body);
  return all.int(-1).bool(true).int(-1);
}

/** Reads the next result in the reply to several requests. */
function readResult<T>(reply: Reader, read: (reply: Reader) => T): T | Error {
  const [kind] = [reply.int(), reply.bool(), reply.int()];
  if (kind !== FAILED) return read(reply);
  // The code is 0 if the request itself could have been applied.
  const code = reply.int();
  return code === 0 || REJECTIONS[code]
    ? new ZooKeeperError(REJECTIONS[code] ?? 'rolled back')
    : new Error(`error ${code}`);
}

/** Sends a transaction (`multi`), and returns the result of its first request. */
export async function transact<T>(
  session: Session,
  requests: readonly Request[],
  read: (reply: Reader) => T,
  signal: AbortSignal,
): Promise<T> {
  const result = await session.request(
    MULTI,
    bodyOfAll(requests),
    (reply) => readResult(reply, read),
    signal,
  );
  if (result instanceof Error) throw result;
  return result;
}

/**
 * Sends a write to `path`, either alone or in a transaction. With the form `failed-multi`, the write is first sent in a
 * transaction that fails after it, which must leave no trace.
 */
async function write<T>(
  session: Session,
  [path, request]: readonly [path: string, request: Request],
  read: (reply: Reader) => T,
  signal: AbortSignal,
  form?: ChooseForm,
): Promise<T> {
  const multi = (...others: Request[]): Promise<T> => transact(session, [request, ...others], read, signal);
  if (form?.({ plain: false, 'failed-multi': true })) {
    const failed = await multi(versionCheck('/absent')).then(
      () => false,
      (error: Error) => error instanceof ZooKeeperError || Promise.reject(error),
    );
    if (!failed)
      throw new Violation('a transaction succeeded although it required a znode that does not exist');
  }
  const alone = (): Promise<T> => session.request(...request, read, signal);
  return await (
    form?.({
      plain: alone,
      multi: () => multi(),
      'multi-with-check': () => multi(versionCheck('/')),
      // The sibling triggers watches, but no read may ever see it.
      'several-keys': () => multi(creation(`${path}~`, ''), deletion(`${path}~`)),
    }) ?? alone
  )();
}

/** The data of a znode and its version, which is the number of times that the data has changed. */
export interface NodeData {
  readonly data: string;
  readonly version: number;
  /** The number of its children. */
  readonly children: number;
}

const readNode = (reply: Reader): NodeData => ({ data: reply.text(), ...readStat(reply) });

/**
 * The kind of znode to create. An ephemeral znode is deleted when its session ends. For a sequential znode, the server
 * appends a sequence number to the name.
 */
export type CreateMode = 'persistent' | 'ephemeral' | 'persistent sequential' | 'ephemeral sequential';
const FLAGS: Readonly<Record<CreateMode, number>> = {
  persistent: 0,
  ephemeral: 1,
  'persistent sequential': 2,
  'ephemeral sequential': 3,
};

/** Creates a znode and resolves with its path, including any sequence number. */
export function create(
  session: Session,
  path: string,
  data: string,
  mode: CreateMode,
  signal: AbortSignal,
  form?: ChooseForm,
): Promise<string> {
  const type = form?.({ plain: CREATE, 'create-with-stat': CREATE_2 }) ?? CREATE;
  return write(session, [path, creation(path, data, mode, type)], (reply) => reply.text(), signal, form);
}

/**
 * Reads a znode, or resolves with undefined if it does not exist. If `watch` is set and the znode exists, the server
 * sends an event when the znode is next changed or deleted.
 */
export function getData(
  session: Session,
  path: string,
  signal: AbortSignal,
  { watch = false } = {},
): Promise<NodeData | undefined> {
  return undefinedIfMissing(
    session.request(GET_DATA, new Writer().bytes(path).bool(watch), readNode, signal),
  );
}

/** The most znodes that one request reads. A server rejects a request of more than a megabyte. */
const MAX_READS = 2000;

/** Reads many znodes, in order. The result has undefined for each one that does not exist. */
export async function getAll(
  session: Session,
  paths: readonly string[],
  signal: AbortSignal,
): Promise<readonly (NodeData | undefined)[]> {
  const results: (NodeData | Error)[] = [];
  for (let i = 0; i < paths.length; i += MAX_READS) {
    const reads = paths
      .slice(i, i + MAX_READS)
      .map((path): Request => [GET_DATA, new Writer().bytes(path).bool(false)]);
    const readAll = (reply: Reader) => reads.map(() => readResult(reply, readNode));
    results.push(...(await session.request(MULTI_READ, bodyOfAll(reads), readAll, signal)));
  }
  return results.map((result) => {
    if (!(result instanceof Error)) return result;
    if (result.message === 'no node') return undefined;
    throw result;
  });
}

/**
 * Sets the data of a znode. Fails with `bad version` unless the znode has the given version, where -1 matches any
 * version. Resolves with the write's transaction id (zxid). Zxids increase with every write, across all znodes.
 */
export function setData(
  session: Session,
  path: string,
  data: string,
  version: number,
  signal: AbortSignal,
  form?: ChooseForm,
): Promise<bigint> {
  return write(session, [path, update(path, data, version)], (reply) => readStat(reply).mzxid, signal, form);
}

/** Deletes a znode. Resolves with false if it does not exist. */
export async function remove(
  session: Session,
  path: string,
  signal: AbortSignal,
  form?: ChooseForm,
): Promise<boolean> {
  const request = write(session, [path, deletion(path)], () => true, signal, form);
  return (await undefinedIfMissing(request)) === true;
}

/**
 * Returns whether a znode exists. If it does, the server sends an event the next time that it is changed or deleted.
 * See {@link Session.watchEvent}.
 */
export async function watchExistence(session: Session, path: string, signal: AbortSignal): Promise<boolean> {
  const request = session.request(EXISTS, new Writer().bytes(path).bool(true), () => true, signal);
  return (await undefinedIfMissing(request)) === true;
}

/**
 * Restores the watches of an earlier connection. The watches in `data` and `children` fire immediately if their znode
 * has changed since `zxid`.
 */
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
  // The two empty lists are the existence watches and the non-recursive persistent watches.
  for (const paths of [data, [], children, [], recursive]) {
    body.int(paths.length);
    for (const path of paths) body.bytes(path);
  }
  return session.request(SET_WATCHES_2, body, () => undefined, signal);
}

/**
 * Returns the names of a znode's children, or an empty list if the znode does not exist. With `watch`, the server sends
 * an event the next time that the children change.
 */
export async function getChildren(
  session: Session,
  path: string,
  signal: AbortSignal,
  { watch = false, withStat = false } = {},
): Promise<readonly string[]> {
  const body = new Writer().bytes(path).bool(watch);
  const request = session.request(
    withStat ? GET_CHILDREN_2 : GET_CHILDREN,
    body,
    (reply) => reply.list(() => reply.text()),
    signal,
  );
  return (await undefinedIfMissing(request)) ?? [];
}

/**
 * Sends a `sync` request, which makes the session's server catch up with the leader. Afterward, the server has every
 * write that was committed before the request reached the leader.
 */
export function sync(session: Session, signal: AbortSignal): Promise<void> {
  return session.request(SYNC, new Writer().bytes('/'), () => undefined, signal);
}

/** Reads a znode's `Stat`. `mzxid` is the zxid of its last change. */
function readStat(reply: Reader): Omit<NodeData, 'data'> & { readonly mzxid: bigint } {
  reply.long(); // czxid: the zxid that created the node
  const mzxid = reply.long();
  reply.long(); // ctime
  reply.long(); // mtime
  const version = reply.int();
  reply.long(); // cversion and aversion
  reply.long(); // ephemeralOwner
  reply.int(); // dataLength
  const children = reply.int();
  reply.long(); // pzxid
  return { mzxid, version, children };
}

async function undefinedIfMissing<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof ZooKeeperError && error.message === 'no node') return undefined;
    throw error;
  }
}
