/** Stores filler keys in Redis or Valkey, runs maintenance commands, and compares the replicas with the primary. */
import type { AdminOperation, Node, SystemContext } from 'labrys';
import { namesOf, requireAgreement } from '../../shared/stored-data/agreement.ts';
import { eventually } from '../../shared/clients/http-api.ts';
import { absentKeysOf, KeyBallast } from '../../shared/stored-data/key-ballast.ts';
import { type Command, connectTo, type Reply, sendOnce } from './connection.ts';
import { amidRandomCommands, checkRandomCommands } from './random-commands/random-commands.ts';

type Pair = readonly [key: string, value: string];

/** The way in which a slice is stored in a value of one type. */
interface Encoding {
  read(name: string): Command;
  /** Converts the reply to a list in which keys and values alternate, if it does not have that shape already. */
  flatten?(reply: readonly Reply[]): readonly Reply[];
  write(name: string, rows: readonly Pair[], absent: readonly string[]): readonly Command[];
}

const joined = (rows: readonly Pair[]): readonly string[] => rows.map((row) => row.join('='));
const split = (reply: readonly Reply[]): readonly Reply[] => reply.flatMap((row) => String(row).split('='));

/** Successive slices use different types, because each type has its own code for snapshots and for rewriting the log. */
const ENCODINGS: readonly Encoding[] = [
  {
    read: (name) => ['HGETALL', name],
    write: (name, rows, absent) => [
      ['HDEL', name, '', ...absent],
      ['HSET', name, ...rows.flat()],
    ],
  },
  {
    read: (name) => ['ZRANGE', name, '0', '-1', 'WITHSCORES'],
    write: (name, rows, absent) => [
      ['ZREM', name, '', ...absent],
      ['ZADD', name, ...rows.flatMap((row) => row.toReversed())],
    ],
  },
  {
    read: (name) => ['LRANGE', name, '0', '-1'],
    flatten: split,
    write: (name, rows) => [
      ['RPUSH', name, ...joined(rows)],
      ['LTRIM', name, `${-rows.length}`, '-1'],
    ],
  },
  {
    read: (name) => ['SMEMBERS', name],
    flatten: split,
    write: (name, rows) => [
      ['UNLINK', name],
      ['SADD', name, ...joined(rows)],
    ],
  },
  {
    read: (name) => ['XRANGE', name, '-', '+'],
    flatten: (entries) => entries.flatMap((entry) => (entry as readonly Reply[])[1] as readonly Reply[]),
    write: (name, rows) => [
      ...rows.map((row) => ['XADD', name, '*', ...row]),
      ['XTRIM', name, 'MAXLEN', `${rows.length}`],
    ],
  },
];

const encodingOf = (slice: number): Encoding => ENCODINGS[slice % ENCODINGS.length] as Encoding;

async function transactOnce(
  node: Node,
  commands: readonly Command[],
  { signal }: SystemContext,
): Promise<readonly Reply[]> {
  const connection = await connectTo(node.address('redis'), signal);
  try {
    return await connection.transaction(commands, signal);
  } finally {
    connection.close();
  }
}

export const ballast = new KeyBallast({
  async read(node, slice, context) {
    const [name, encoding] = [`ballast/${slice}`, encodingOf(slice)];
    const [version, reply] = await transactOnce(
      node,
      [['GET', `${name}/version`], encoding.read(name)],
      context,
    );
    const flat = encoding.flatten?.(reply as readonly Reply[]) ?? (reply as readonly Reply[]);
    const rows = new Map<string, number>();
    for (let i = 0; i < flat.length; i += 2) rows.set(String(flat[i]), Number(flat[i + 1]));
    return version === null ? undefined : { version: Number(version), rows };
  },
  async write(node, slice, { after }, context) {
    const name = `ballast/${slice}`;
    const rows = [...after.rows].map(([key, value]): Pair => [key, `${value}`]);
    const commands = encodingOf(slice).write(name, rows, absentKeysOf(slice, after));
    await transactOnce(node, [...commands, ['SET', `${name}/version`, `${after.version}`]], context);
  },
});

async function infoOf(node: Node, context: SystemContext): Promise<Readonly<Record<string, string>>> {
  const text = (await sendOnce(node, 'redis', ['INFO'], context)) as string;
  return Object.fromEntries(text.split('\r\n').map((line) => line.split(':')));
}

/**
 * Returns an operation that starts a background job, and waits for its success.
 *
 * @param busy the fields of `INFO` that are 1 until the job has ended
 * @param status the field that has its outcome
 */
const inBackground = (
  about: string,
  command: string,
  busy: readonly string[],
  status: string,
): AdminOperation =>
  ballast.around(
    amidRandomCommands({
      about,
      atLeader: true,
      async run(at, context) {
        await sendOnce(at, 'redis', [command], context);
        for (; ; await context.time.sleep(20, context.signal)) {
          const info = await infoOf(at, context);
          if (busy.some((field) => info[field] !== '0')) continue;
          if (info[status] !== 'ok') throw new Error(`${status} is ${info[status]}`);
          return `${command} has ended at ${at.name}, and ${status} is ok`;
        }
      },
    }),
  );

export const admin: Readonly<Record<string, AdminOperation>> = {
  'rewrite-log': inBackground(
    'rewrite the append-only file of the primary',
    'BGREWRITEAOF',
    ['aof_rewrite_scheduled', 'aof_rewrite_in_progress'],
    'aof_last_bgrewrite_status',
  ),
  snapshot: inBackground(
    'save a snapshot of the primary',
    'BGSAVE',
    ['rdb_bgsave_in_progress'],
    'rdb_last_bgsave_status',
  ),
};

/** Waits until every replica has all that the primary had when this function was called. */
export async function untilReplicated(nodes: readonly Node[], context: SystemContext): Promise<void> {
  const all = await Promise.all(nodes.map((node) => infoOf(node, context)));
  const [primary, ...others] = all.filter(({ role }) => role === 'master');
  if (primary === undefined || others.length > 0) throw new Error('there is not exactly one primary');
  for (const node of nodes)
    await eventually(context, `${node.name} has caught up`, async () => {
      const { master_replid: id, master_repl_offset: offset } = await infoOf(node, context);
      return id === primary['master_replid'] && Number(offset) >= Number(primary['master_repl_offset']);
    });
}

/**
 * Describes the consumer groups of the workload's streams, which a server's digest omits. The number of consumers is left
 * out, because some versions do not replicate a consumer that has received nothing.
 */
async function groupsOf(node: Node, context: SystemContext): Promise<string> {
  const groups: string[] = [];
  const send = (...command: string[]): Promise<Reply> => sendOnce(node, 'redis', command, context);
  for (const key of ((await send('KEYS', 'queue/*')) as string[]).toSorted()) {
    if ((await send('TYPE', key)) !== 'stream') continue;
    for (const fields of (await send('XINFO', 'GROUPS', key)) as Reply[][])
      groups.push(`${key} (${fields.slice(fields.indexOf('pending')).map(String).join(' ')})`);
  }
  return groups.join(' and ') || 'none';
}

/** Compares the servers' own digests of their data and their consumer groups, and checks the filler keys. See {@link System.verify}. */
export async function verify(nodes: readonly Node[], context: SystemContext): Promise<string> {
  await requireAgreement('their keys', nodes, context, async () => {
    await untilReplicated(nodes, context);
    const replies = await Promise.all(
      nodes.map((node) => transactOnce(node, [['DBSIZE'], ['DEBUG', 'DIGEST']], context)),
    );
    return replies.map(
      ([count, digest]) => `${String(count)} keys with the digest ${String(digest).slice(0, 8)}`,
    );
  });
  if (context.settings.options['queues'] === 'stream')
    await requireAgreement('their consumer groups', nodes, context, async () => {
      await untilReplicated(nodes, context);
      return await Promise.all(nodes.map((node) => groupsOf(node, context)));
    });
  for (const node of nodes) await ballast.check(node, context);
  await checkRandomCommands(nodes, context);
  return `all keys on ${namesOf(nodes)}`;
}
