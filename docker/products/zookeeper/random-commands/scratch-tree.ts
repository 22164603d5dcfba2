import { type Random, seeded } from 'labrys';
import { wrongResult } from '../../../shared/stored-data/random-commands.ts';
import { type Reader, Writer } from '../jute.ts';
import {
  bodyOfAll,
  create,
  creation,
  deletion,
  FAILED,
  GET_CHILDREN_2,
  GET_DATA,
  MULTI,
  type Request,
  update,
  versionCheck,
} from '../requests.ts';
import { CLOSE, REJECTIONS, type Session, ZooKeeperError } from '../session.ts';

const GET_ACL = 6;
const SET_ACL = 7;
/** Stands for the zxid that ended a session until a server reports it. The session may have expired before we closed it. */
const UNKNOWN_ZXID = -1n;
const OPEN_ACL = '31:world:anyone';

/** Reads a `Stat`, without the times, which no model can predict. */
function readStat(reply: Reader) {
  const [czxid, mzxid] = [reply.long(), reply.long(), reply.long(), reply.long()];
  const [version, cversion, aversion] = [reply.int(), reply.int(), reply.int()];
  const [isEphemeral, dataLength, numChildren] = [reply.long() !== 0n, reply.int(), reply.int()];
  return {
    czxid,
    mzxid,
    version,
    cversion,
    aversion,
    isEphemeral,
    dataLength,
    numChildren,
    pzxid: reply.long(),
  };
}

type Stat = ReturnType<typeof readStat>;
/** Maps paths to znodes. `sequence` is the last number that a sequential child was given. */
type Tree = Map<string, { data: string; acl: string; stat: Stat; sequence?: string }>;

const textOf = (stat: Stat): string =>
  Object.entries(stat)
    .map((field) => field.join('='))
    .toSorted()
    .join(' ');
const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/'));

function requireSame(what: string, found: unknown, expected: unknown): void {
  if (found !== expected) throw wrongResult(`${what} gives ${String(found)} instead of ${String(expected)}`);
}

/** Returns a line for a znode and for each of its descendants. */
async function describeTree(session: Session, path: string, signal: AbortSignal): Promise<string[]> {
  const body = new Writer().bytes(path).bool(false);
  try {
    const [data, acl, [names, stat]] = await Promise.all([
      session.request(GET_DATA, body, (reply) => reply.text(), signal),
      session.request(
        GET_ACL,
        new Writer().bytes(path),
        (reply) => reply.list(() => `${reply.int()}:${reply.text()}:${reply.text()}`),
        signal,
      ),
      session.request(
        GET_CHILDREN_2,
        body,
        (reply) => [reply.list(() => reply.text()), readStat(reply)] as const,
        signal,
      ),
    ]);
    const below = await Promise.all(names.map((name) => describeTree(session, `${path}/${name}`, signal)));
    return [`${path} "${data}" ${acl.join()} ${textOf(stat)}`, ...below.flat()].toSorted();
  } catch (error) {
    if (error instanceof ZooKeeperError) return [`${path}: ${error.message}`];
    throw error;
  }
}

function countChild(tree: Tree, path: string, change: number, pzxid: bigint): void {
  const stat = tree.get(parentOf(path))?.stat;
  if (stat)
    Object.assign(stat, { pzxid, cversion: stat.cversion + 1, numChildren: stat.numChildren + change });
}

function add(tree: Tree, path: string, data: string, isEphemeral: boolean, zxid: bigint): void {
  const counts = { version: 0, cversion: 0, aversion: 0, numChildren: 0, dataLength: data.length };
  tree.set(path, {
    data,
    acl: OPEN_ACL,
    stat: { ...counts, czxid: zxid, mzxid: zxid, pzxid: zxid, isEphemeral },
  });
  countChild(tree, path, 1, zxid);
}

function drop(tree: Tree, path: string, zxid: bigint): void {
  tree.delete(path);
  countChild(tree, path, -1, zxid);
}

interface Command {
  readonly text: string;
  readonly request: Request;
  /** The error with which the server must reject the command, if any. */
  readonly error: string | false;
  /** Applies the command to a tree, and checks its result if there is a reply. */
  apply(tree: Tree, zxid: bigint, reply?: Reader): void;
}

function randomCreation(before: Tree, parent: string, data: string, { pick }: Random): Command {
  const mode = pick([
    'persistent',
    'persistent',
    'ephemeral',
    'persistent sequential',
    'ephemeral sequential',
  ] as const);
  const isSequential = mode.endsWith('sequential');
  const path = `${parent}/${isSequential ? 's' : pick(['a', 'b', 'c'])}`;
  const text = `create ${mode} ${path}`;
  const isEphemeral = before.get(parent)?.stat.isEphemeral;
  return {
    text,
    request: creation(path, data, mode),
    error:
      isEphemeral === undefined
        ? 'no node'
        : isEphemeral
          ? 'no children for ephemerals'
          : before.has(path) && 'node exists',
    apply(tree, zxid, reply) {
      // Before the reply, the name of a sequential znode is unknown.
      if (isSequential && !reply) return countChild(tree, path, 1, zxid);
      const [name, above] = [reply?.text() ?? path, tree.get(parent)];
      requireSame(text, isSequential ? name.slice(0, -10) : name, path);
      if (isSequential && above) {
        if (name.slice(-10) <= (above.sequence ?? ''))
          throw wrongResult(`${text} gives ${name} after ${above.sequence}`);
        above.sequence = name.slice(-10);
      }
      add(tree, name, data, mode.startsWith('ephemeral'), zxid);
    },
  };
}

function randomCommand(before: Tree, root: string, inMulti: boolean, random: Random): Command {
  const { pick, below } = random;
  const path = pick([...before.keys(), `${root}/a`]);
  const data = `${below(100)}`.repeat(below(4));
  const kind = pick([
    'create',
    before.size < 12 ? 'create' : 'delete',
    'delete',
    'set',
    inMulti ? 'check' : 'setAcl',
  ]);
  if (kind === 'create' || (kind === 'delete' && path === root))
    return randomCreation(before, pick([root, path]), data, random);
  const stat = before.get(path)?.stat;
  const counter = kind === 'setAcl' ? 'aversion' : 'version';
  const current = stat?.[counter] ?? 0;
  const version = below(10) === 0 ? current + 1 : pick([-1, current]);
  const text = `${kind} ${path} at version ${version}`;
  const error = stat ? version > current && 'bad version' : 'no node';
  if (kind === 'check') return { text, error, request: versionCheck(path, version), apply() {} };
  if (kind === 'delete')
    return {
      text,
      error: error || (stat?.numChildren !== 0 && 'not empty'),
      request: deletion(path, version),
      apply: (tree, zxid) => drop(tree, path, zxid),
    };
  const address = `192.0.2.${below(20)}`;
  const acl = new Writer().int(2).int(31).bytes('world').bytes('anyone').int(1).bytes('ip').bytes(address);
  return {
    text,
    error,
    request:
      kind === 'set'
        ? update(path, data, version)
        : [SET_ACL, new Writer().bytes(path).append(acl).int(version)],
    apply(tree, mzxid, reply) {
      const znode = tree.get(path);
      if (znode === undefined) return;
      znode.stat[counter]++;
      if (kind === 'set')
        Object.assign(znode, { data, stat: { ...znode.stat, mzxid, dataLength: data.length } });
      else znode.acl = `${OPEN_ACL},1:ip:${address}`;
      if (reply) requireSame(text, textOf(readStat(reply)), textOf(znode.stat));
    },
  };
}

/** Returns the error of a transaction whose first result says that it has failed. */
function errorOfMulti(reply: Reader): string {
  // The requests before the one that failed have the code 0.
  for (; ; readResultType(reply)) {
    const code = reply.int();
    if (REJECTIONS[code]) return REJECTIONS[code];
    if (code !== 0) throw new Error(`ZooKeeper answered ${code}`);
  }
}

const readResultType = (reply: Reader): number => ([reply.int(), reply.bool(), reply.int()] as const)[0];

/** Sends random commands for the znodes under one root, and compares the results with a model. Any error invalidates it. */
export class ScratchTree {
  readonly #tree: Tree = new Map();
  readonly #root: string;
  readonly #random: Random;

  constructor(root: string, seed: number) {
    this.#root = root;
    this.#random = seeded(seed);
  }

  async change(session: Session, signal: AbortSignal): Promise<void> {
    if (this.#tree.size === 0) {
      await create(session, this.#root, '', 'persistent', signal);
      add(this.#tree, this.#root, '', false, session.lastZxid);
    }
    const isMulti = this.#random.below(2) === 0;
    const draft = structuredClone(this.#tree);
    const commands = Array.from({ length: isMulti ? 1 + this.#random.below(5) : 1 }, () => {
      const command = randomCommand(draft, this.#root, isMulti, this.#random);
      if (!command.error) command.apply(draft, 0n);
      return command;
    });
    const requests = commands.map(({ request }) => request);
    const expected = commands.find(({ error }) => error)?.error ?? 'success';
    const outcomeOf = (reply: Reader): string => {
      for (const command of commands) {
        if (isMulti && readResultType(reply) === FAILED) return errorOfMulti(reply);
        if (expected !== 'success') break;
        command.apply(this.#tree, session.lastZxid, reply);
      }
      return 'success';
    };
    const request: Request = isMulti ? [MULTI, bodyOfAll(requests)] : (requests[0] as Request);
    const outcome = await session
      .request(...request, outcomeOf, signal)
      .catch((error: Error) => (error instanceof ZooKeeperError ? error.message : Promise.reject(error)));
    requireSame(commands.map(({ text }) => text).join('; '), outcome, expected);
  }

  async check(session: Session, signal: AbortSignal): Promise<void> {
    if (this.#tree.size === 0) return;
    const found = await describeTree(session, this.#root, signal);
    for (const line of found) {
      const [, path = '', pzxid = ''] = /^(\S+) .* pzxid=(\d+)/.exec(line) ?? [];
      const stat = this.#tree.get(path)?.stat;
      if (stat?.pzxid === UNKNOWN_ZXID) stat.pzxid = BigInt(pzxid);
    }
    const expected = [...this.#tree]
      .map(([path, { data, acl, stat }]) => `${path} "${data}" ${acl} ${textOf(stat)}`)
      .toSorted();
    for (let i = 0; i <= expected.length; i++)
      requireSame('reading', found[i] ?? 'nothing', expected[i] ?? 'nothing');
  }

  /** Ends the session that has made changes, which must delete its ephemeral znodes. */
  async endSession(session: Session, signal: AbortSignal): Promise<void> {
    await session.request(CLOSE, new Writer(), () => undefined, signal);
    for (const [path, { stat }] of this.#tree) if (stat.isEphemeral) drop(this.#tree, path, UNKNOWN_ZXID);
  }
}
