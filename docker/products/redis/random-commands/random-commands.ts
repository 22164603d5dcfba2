/**
 * Sends random commands to scratch databases, and requires every copy of the result to be the same: the primary, the
 * replicas, the append-only file and a snapshot. No model of the commands is needed for that.
 */
import { type AdminOperation, type Node, seeded, type SystemContext, type SystemOption } from 'labrys';
import { sendsRandomCommands, wrongResult } from '../../../shared/stored-data/random-commands.ts';
import { requireAgreement } from '../../../shared/stored-data/agreement.ts';
import { connectTo, type RedisConnection, type Reply } from '../connection.ts';
import { randomSteps, type Step } from './write-commands.ts';

export const randomCommandsOption: SystemOption = {
  about:
    'on: send random commands to scratch keys of all types except streams, after which the replicas and files must agree; streams: do that with streams',
  default: 'none',
  choices: ['none', 'on', 'streams'],
  // Version 6 was not stable under these commands.
  variations: ({ version = '' }) => (/^[1-6]\b/.test(version) ? [] : ['on', 'on', 'streams']),
};

/** The final check has its own databases, so that a late command from the time of the faults cannot disturb it. */
const [DURING_FAULTS, AT_END] = [
  ['1', '2'],
  ['3', '4'],
] as const;
/** How long the final check tries new commands, and how long it may then shorten a sequence that fails, in ns. */
const [SEARCH_NS, SHORTEN_NS] = [4e9, 5e9];

/** Describes each key of the databases in its arguments. It omits what legitimately differs between copies. */
const DESCRIBE = `
local omitted = {}
for name in ARGV[1]:gmatch('%S+') do omitted[name] = true end
local function text(reply)
  if type(reply) == 'number' then return string.format('%d', reply) end
  if type(reply) ~= 'table' then return tostring(reply) end
  local parts = {}
  for i, part in ipairs(reply) do
    -- A pending entry ends with the time of its last delivery, and the number of its deliveries.
    if reply[i - 1] == 'pending' then for _, entry in ipairs(part) do table.remove(entry, #entry - 1) end end
    local isIdle = type(part) == 'table' and part[1] == 'name' and omitted['idle:' .. part[2]] and #part[#part] == 0
    if not isIdle and not omitted[part] and not omitted[reply[i - 1] or ''] then table.insert(parts, text(part)) end
  end
  return '(' .. table.concat(parts, ' ') .. ')'
end
local function sorted(list) table.sort(list) return list end
local read = {
  none = function() return {} end,
  string = function(key) return {(redis.call('GET', key):gsub('[^!-~]', function(c) return '%' .. c:byte() end))} end,
  list = function(key) return redis.call('LRANGE', key, 0, -1) end,
  set = function(key) return sorted(redis.call('SMEMBERS', key)) end,
  zset = function(key)
    local all = redis.call('ZRANGE', key, 0, -1, 'WITHSCORES')
    for i = 2, #all, 2 do all[i] = string.format('%.17g', all[i] == '-0' and 0 or all[i]) end
    return all
  end,
  hash = function(key)
    local all = sorted(redis.call('HKEYS', key))
    for i, field in ipairs(all) do
      all[i] = {field, redis.call('HGET', key, field), redis.pcall('HPEXPIRETIME', key, 'FIELDS', 1, field)[1]}
    end
    return all
  end,
  stream = function(key)
    local all = redis.pcall('XINFO', 'STREAM', key, 'FULL', 'COUNT', 0)
    return all.err and {redis.call('XRANGE', key, '-', '+')} or all
  end,
}
local keys = {}
for i = 2, #ARGV do
  redis.call('SELECT', ARGV[i])
  for _, key in ipairs(sorted(redis.call('KEYS', '*'))) do
    local kind = redis.call('TYPE', key).ok
    local value, expiry = read[kind](key), redis.pcall('PEXPIRETIME', key)
    -- Before version 7, each replica computes its own time of expiry.
    if type(expiry) == 'table' then expiry = redis.call('PTTL', key) > 0 end
    if #value > 0 then table.insert(keys, text({'database', ARGV[i], kind, key, value, 'expiry', expiry})) end
  end
end
return #keys > 0 and table.concat(keys, ' ') or 'no keys'`;

/** The fields of `XINFO STREAM` that describe one server's memory or clock. */
const LOCAL_FIELDS = 'radix-tree-keys radix-tree-nodes seen-time active-time iids-added iids-duplicates';

/** Returns what this version is known to copy wrongly. `idle:p` is the consumer `p` while it has no pending entry. */
function knownDifferences(info: Readonly<Record<string, string>>): string {
  if (info['redis_version']?.startsWith('7.0.')) return 'idle:claimer idle:p idle:q entries-read lag';
  return 'valkey_version' in info ? 'idle:claimer idle:p idle:q' : 'idle:claimer';
}

/** A connection to one server. It is never reopened, so a restart or a failover ends a check with an ordinary error. */
class Server implements Disposable {
  readonly node: Node;
  readonly #connection: RedisConnection;
  readonly #context: SystemContext;
  #omitted: string | undefined;

  private constructor(node: Node, connection: RedisConnection, context: SystemContext) {
    this.node = node;
    this.#connection = connection;
    this.#context = context;
  }

  static async at(node: Node, context: SystemContext): Promise<Server> {
    return new Server(node, await connectTo(node.address('redis'), context.signal), context);
  }

  send(...command: string[]): Promise<Reply> {
    return this.#connection.send(command, this.#context.signal);
  }

  async info(): Promise<Readonly<Record<string, string>>> {
    return Object.fromEntries(
      String(await this.send('INFO'))
        .split('\r\n')
        .map((line) => line.split(':')),
    );
  }

  async until(holds: (info: Readonly<Record<string, string>>) => boolean): Promise<void> {
    while (!holds(await this.info())) await this.#context.time.sleep(2, this.#context.signal);
  }

  async describe(databases: readonly string[]): Promise<string> {
    this.#omitted ??= `${LOCAL_FIELDS} ${knownDifferences(await this.info())}`;
    return String(await this.send('EVAL', DESCRIBE, '0', this.#omitted, ...databases));
  }

  /** Runs the steps. A command that may block gets its own connection, and waits there for the later steps. */
  async run(steps: readonly Step[], database: string): Promise<void> {
    const { signal } = this.#context;
    const waiting = new Map<Server, Reply>();
    try {
      await this.send('SELECT', database);
      for (const step of steps) {
        if (!/^B[LRZ]|^XREADGROUP.*BLOCK/.test(String(step[0]))) {
          await this.#connection.attempt(step, signal);
          continue;
        }
        const other = await Server.at(this.node, this.#context);
        waiting.set(other, null).set(other, await other.send('CLIENT', 'ID'));
        await other.send('SELECT', database);
        other.#connection.attempt(step, new AbortController().signal).catch(() => {});
      }
      for (const id of waiting.values()) await this.send('CLIENT', 'KILL', 'ID', String(id));
    } finally {
      for (const other of waiting.keys()) other[Symbol.dispose]();
    }
  }

  async rewriteLog(): Promise<void> {
    const idle = () =>
      this.until((info) => info['aof_rewrite_in_progress'] === '0' && info['aof_rewrite_scheduled'] === '0');
    await idle();
    await this.send('BGREWRITEAOF');
    await idle();
    if ((await this.info())['aof_last_bgrewrite_status'] !== 'ok')
      throw new Error('the append-only file could not be rewritten');
  }

  [Symbol.dispose](): void {
    this.#connection.close();
  }
}

/** Returns an operation that sends random commands during a maintenance command. The final check compares their results. */
export const amidRandomCommands = (operation: AdminOperation): AdminOperation => ({
  ...operation,
  async run(at, context) {
    if (!sendsRandomCommands(context.settings)) return await operation.run(at, context);
    using server = await Server.at(at, context);
    const steps = randomSteps(seeded(context.time.now()), context.settings, DURING_FAULTS, false);
    const [effect] = await Promise.all([
      operation.run(at, context),
      server.run(steps, DURING_FAULTS[0]).catch(() => {}),
    ]);
    return effect;
  },
});

/** Waits until the replicas have all that the primary has now. Rejects if the roles have changed. */
async function catchUp(primary: Server, replicas: readonly Server[]): Promise<void> {
  const { role, master_replid: id, master_repl_offset: offset } = await primary.info();
  if (role !== 'master') throw new Error(`${primary.node.name} is no longer the primary`);
  for (const replica of replicas)
    await replica.until((info) => {
      if (info['master_replid'] !== id) throw new Error(`${replica.node.name} follows another primary`);
      return Number(info['master_repl_offset']) >= Number(offset);
    });
}

/** The ways in which a server replaces its data by a copy from its files. */
const RELOADS = {
  'a snapshot': (server: Server) => server.send('DEBUG', 'RELOAD'),
  'its append-only file': (server: Server) => server.send('DEBUG', 'LOADAOF'),
  'its rewritten append-only file': (server: Server) =>
    server.rewriteLog().then(() => server.send('DEBUG', 'LOADAOF')),
};
type Reload = keyof typeof RELOADS;

async function search(primary: Server, replicas: readonly Server[], context: SystemContext): Promise<void> {
  const { time, signal } = context;
  const clear = async (): Promise<void> => {
    for (const database of AT_END) await primary.send('SELECT', database).then(() => primary.send('FLUSHDB'));
  };
  /** Runs the steps on empty databases, and describes the first copy that differs, if any. */
  const differenceAfter = async (steps: readonly Step[], reload?: Reload): Promise<string | undefined> => {
    await clear();
    await primary.run(steps, AT_END[0]);
    await time.sleep(4, signal);
    const expected = await primary.describe(AT_END);
    const original = `${primary.node.name} has ${expected}`;
    await catchUp(primary, replicas);
    for (const replica of replicas) {
      const found = await replica.describe(AT_END);
      if (found !== expected) return `${original}, but its replica ${replica.node.name} has ${found}`;
    }
    if (reload === undefined) return undefined;
    await RELOADS[reload](primary);
    const found = await primary.describe(AT_END);
    return found === expected ? undefined : `${original}, but after loading ${reload} it has ${found}`;
  };

  const { aof_enabled: logs, redis_version: version = '', valkey_version: valkey } = await primary.info();
  // Before version 7, a primary may send the commands that DEBUG LOADAOF replays to its replicas.
  const loadsLog = logs === '1' && (replicas.length === 0 || Number.parseInt(version) >= 7);
  // The faults may have left a file that a restart would first have to repair.
  if (loadsLog) await primary.rewriteLog();
  const random = seeded(time.now());
  for (let round = 1, end = time.now() + SEARCH_NS; time.now() < end; round++) {
    let reload: Reload | undefined;
    if (loadsLog && round % 10 === 0) reload = 'its rewritten append-only file';
    else if (round % 5 === 2) reload = 'a snapshot';
    else if (loadsLog && (replicas.length === 0 || round % 5 === 1)) reload = 'its append-only file';
    let steps = randomSteps(random, context.settings, AT_END, true, valkey !== undefined);
    // A difference counts only if the same commands cause one again.
    let difference = (await differenceAfter(steps, reload)) && (await differenceAfter(steps, reload));
    if (difference === undefined) continue;
    end = time.now() + SHORTEN_NS;
    for (const size of [16, 4, 1, 1])
      for (let i = steps.length - size; i >= 0 && time.now() < end; i -= size) {
        const fewer = steps.toSpliced(i, size);
        const found = await differenceAfter(fewer, reload);
        if (found !== undefined) [steps, difference] = [fewer, found];
      }
    await clear();
    throw wrongResult(
      `after ${steps
        .flat()
        .map((command) => command.join(' '))
        .join('; ')}, ${difference}`,
    );
  }
  await clear();
}

/** Compares the results of the earlier random commands, and then tries new ones for some seconds. */
export async function checkRandomCommands(nodes: readonly Node[], context: SystemContext): Promise<void> {
  if (!sendsRandomCommands(context.settings)) return;
  const servers: Server[] = [];
  try {
    for (const node of nodes) servers.push(await Server.at(node, context));
    const infos = await Promise.all(servers.map((server) => server.info()));
    const primary = servers[infos.findIndex(({ role }) => role === 'master')];
    if (primary === undefined) throw new Error('there is no primary');
    const replicas = servers.filter((server) => server !== primary);
    await requireAgreement('their scratch keys', nodes, context, async () => {
      await catchUp(primary, replicas);
      return await Promise.all(servers.map((server) => server.describe(DURING_FAULTS)));
    });
    await search(primary, replicas, context);
  } finally {
    for (const server of servers) server[Symbol.dispose]();
  }
}
