/** Sends random requests of the KV, Lease and Watch APIs before, during and after the faults of a test. */
import { type IncomingMessage, request } from 'node:http';
import {
  type AdminOperation,
  deadline,
  type Node,
  type SystemContext,
  type SystemOption,
  Violation,
} from 'labrys';
import { ignoreUnlessViolation } from '../../../shared/stored-data/ballast.ts';
import { PerCluster, sendsRandomCommands, wrongResult } from '../../../shared/stored-data/random-commands.ts';
import { connectTo, decode, encode } from '../api.ts';
import type { Event, Watch } from './model.ts';
import { ignoring, type Link, type Reply, requireSame, ScratchKeys } from './scratch-keys.ts';

export const randomCommandsOption: SystemOption = {
  about:
    'on: send random commands for scratch keys, leases and watches, and compare the responses with a model',
  default: 'none',
  choices: ['none', 'on'],
  // The bugs that these workloads find depend on which write is the last before a compaction or a crash.
  variations: (_, workload) => (/^(watch|set)/.test(workload ?? '') ? [] : ['on']),
};

/** How long the final check begins new rounds of requests, in ns. */
const SEARCH_NS = 1e9;
const REQUEST_MS = 3000;
/** Requests have a shorter timeout during the faults, so that they do not delay the next fault. */
const REQUEST_AMID_FAULTS_MS = 500;
const WATCH_MS = 20_000;

const BYTES = new Set(['key', 'range_end', 'value', 'keys']);

/** Converts the strings of a message. The gateway encodes bytes in Base64, and numbers as strings. */
function convert(message: unknown, code: (text: string) => string, field = ''): unknown {
  if (typeof message === 'string')
    return BYTES.has(field) ? code(message) : /^\d+$/.test(message) ? Number(message) : message;
  if (Array.isArray(message)) return message.map((one) => convert(one, code, field));
  if (typeof message !== 'object' || message === null) return message;
  return Object.fromEntries(Object.entries(message).map(([name, one]) => [name, convert(one, code, name)]));
}

function linkTo(node: Node, { time, signal }: SystemContext, timeoutMs: number): Link & { close(): void } {
  const api = connectTo(node.address('client'));
  return {
    name: node.name,
    close: () => api.close(),
    async send(path, body) {
      using limit = deadline(time, timeoutMs, signal);
      try {
        return convert(
          await api.request(path, convert(body, encode) as object, limit.signal),
          decode,
        ) as Reply;
      } catch (error) {
        // No fault explains these errors. A caller that expects one of them ignores it.
        if (!/key not found|lease not found|future revision/.test(String(error))) throw error;
        throw wrongResult(
          `${node.name} rejected ${path} ${JSON.stringify(body)}: ${(error as Error).message}`,
        );
      }
    },
  };
}

const scratches = new PerCluster<{ keys?: ScratchKeys; isBusy?: boolean; violation?: Violation }>();

/** Gives `act` the exclusive use of the scratch keys. After a violation, every call throws that violation. */
async function withScratchKeys(
  nodes: readonly Node[],
  context: SystemContext,
  timeoutMs: number,
  act: (keys: ScratchKeys, anyLink: () => Link, links: readonly Link[]) => Promise<void>,
): Promise<void> {
  const scratch = scratches.get(nodes[0] as Node);
  if (scratch === undefined || !sendsRandomCommands(context.settings)) return;
  if (scratch.violation) throw scratch.violation;
  if (scratch.isBusy) throw new Error('the scratch keys are in use');
  if (!scratch.keys?.isCertain) scratch.keys = new ScratchKeys(Math.floor(context.time.now() / 1000));
  const { keys } = scratch;
  const links = nodes.map((node) => linkTo(node, context, timeoutMs));
  const anyLink = (): Link => keys.random.pick(links);
  scratch.isBusy = true;
  try {
    await keys.settle(anyLink());
    await act(keys, anyLink, links);
  } catch (error) {
    if (error instanceof Violation) scratch.violation = error;
    throw error;
  } finally {
    scratch.isBusy = false;
    for (const link of links) link.close();
  }
}

/** Creates keys and leases that have to survive the faults. A wrong result is reported by the next check. */
export async function createScratchKeys(nodes: readonly Node[], context: SystemContext): Promise<void> {
  scratches.setFor(nodes, {});
  await withScratchKeys(nodes, context, REQUEST_MS, async (keys, anyLink) => {
    for (let i = 0; i < 40; i++) await keys.change(anyLink());
  }).catch(() => {});
}

/** Returns an operation that changes and reads the scratch keys while a maintenance command runs. */
export const amidRandomCommands = (operation: AdminOperation): AdminOperation => ({
  ...operation,
  async run(at, context) {
    const commands = withScratchKeys([at], context, REQUEST_AMID_FAULTS_MS, async (keys, link) => {
      await keys.read(link(), keys.all);
      for (let i = 0; i < 4; i++) {
        await keys.changeRepeatably(link());
        await keys.read(link());
      }
    });
    const effect = operation.run(at, context);
    await Promise.allSettled([commands, effect]);
    await commands.catch(ignoreUnlessViolation);
    return await effect;
  },
});

interface WatchReply extends Reply {
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly events?: readonly Event[];
}

async function* repliesTo(watch: Watch, node: Node, signal: AbortSignal): AsyncGenerator<WatchReply, never> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(`http://${node.address('client')}/v3/watch`, { method: 'POST', agent: false, signal }, resolve)
      .on('error', reject)
      .end(JSON.stringify(convert({ create_request: watch }, encode)));
  });
  let rest = '';
  for await (const chunk of response) {
    const lines = (rest + String(chunk)).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      const { result } = convert(JSON.parse(line), decode) as { result?: WatchReply };
      if (result === undefined) throw new Error(`${node.name} ended a watch: ${line}`);
      yield result;
    }
  }
  throw new Error(`${node.name} ended a watch`);
}

/** Opens a watch, and returns a function that checks the events of all changes that have been made when it is called. */
async function openWatch(
  keys: ScratchKeys,
  watch: Watch,
  node: Node,
  link: Link,
  signal: AbortSignal,
): Promise<() => Promise<void>> {
  const replies = repliesTo(watch, node, signal);
  const { created, header } = (await replies.next()).value;
  if (!created) throw new Error(`${node.name} did not confirm a watch`);
  const start_revision = watch.start_revision || header.revision + 1;
  return async () => {
    const expected = keys.model.eventsFor({ ...watch, start_revision });
    const found: Event[] = [];
    while ((found.at(-1)?.kv.mod_revision ?? 0) < (expected.at(-1)?.kv.mod_revision ?? 0)) {
      const { canceled, events = [] } = (await replies.next()).value;
      if (canceled) return;
      found.push(...events);
    }
    // A compaction removes the previous values of events, and in many versions also a deletion at its own revision.
    const before = { key: watch.key, revision: Math.min(start_revision - 1, keys.revision) };
    if (!(await link.send('kv/range', before).catch(ignoring(/compacted/)))) return;
    for (let i = 0; i < Math.max(found.length, expected.length); i++)
      requireSame(node.name, { watch, event: i + 1 }, found[i] ?? 'nothing', expected[i] ?? 'nothing');
  };
}

/** Checks what the faults have left of the scratch keys, and then changes, reads and watches them through all members. */
export const checkScratchKeys = (nodes: readonly Node[], context: SystemContext): Promise<void> =>
  withScratchKeys(nodes, context, REQUEST_MS, async (keys, anyLink, links) => {
    const { time, signal } = context;
    await keys.check(links);
    for (const end = time.now() + SEARCH_NS; time.now() < end;) {
      const done = new AbortController();
      using limit = deadline(time, WATCH_MS, signal);
      const closed = AbortSignal.any([limit.signal, done.signal]);
      const watches = Array.from({ length: 5 }, () => keys.requests.watch(keys.revision));
      try {
        const checks = await Promise.all(
          watches.map((watch, i) =>
            openWatch(keys, watch, nodes[i % nodes.length] as Node, anyLink(), closed),
          ),
        );
        for (let i = 0; i < 25; i++) {
          await keys.change(anyLink());
          await keys.read(anyLink());
        }
        // Each watch gets a last event, which shows that any missing event has been skipped rather than delayed.
        for (const { key, filters } of watches) {
          await keys.write(anyLink(), { request_put: { key } });
          if (filters.includes('NOPUT')) await keys.write(anyLink(), { request_delete_range: { key } });
        }
        for (const check of checks) await check();
      } finally {
        done.abort();
      }
      await keys.compact(anyLink());
      await keys.check(links);
    }
  });
