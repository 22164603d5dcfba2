import {
  type Connection,
  defineClient,
  deadline,
  type Node,
  NotApplied,
  type SystemContext,
  UsageError,
} from 'labrys';
import { RESOURCE_FAILURES } from '../shared/fail-stops.ts';
import { eventually } from '../shared/clients/http-api.ts';
import { redisClients } from '../products/redis/clients.ts';
import { replicationOptions } from '../products/redis/config.ts';
import { ConnectionPool } from '../products/redis/connection-pool.ts';
import { type RedisConnection, type Reply, sendOnce, serverVersion } from '../products/redis/connection.ts';
import { findPrimaries } from '../products/redis/find-primaries.ts';
import type { RedisStore } from '../products/redis/store.ts';
import { waitForReplicas } from '../products/redis/wait-for-replicas.ts';
import { onlyPrimary } from './shared/separate-servers.ts';

const ROLE_TIMEOUT_MS = 1000;
const clusterIds = new WeakMap<Node, Reply>();

/** The client for Redis and Valkey. It supports a single server, a primary with replicas, and Redis Cluster. */
export default defineClient({
  failStops: RESOURCE_FAILURES,
  ports: { redis: 6379 },
  options: {
    wait: replicationOptions.wait,
    reads: {
      about:
        'where to read: primary reads from the primary; own reads from the server on the client’s node, which may lag behind',
      default: 'primary',
      choices: ['primary', 'own'],
    },
  },
  packages: () => ['@redis/client@6'],
  account: ({ env, command }) => ({
    password:
      // Join the arguments before searching them for the password, because a single argument may contain an entire
      // shell command line.
      /--requirepass\s+["']?([^\s"'$][^\s"']*)/.exec(`${command.join(' ')} ${env['REDIS_ARGS']}`)?.[1] ??
      env['REDIS_PASSWORD'] ??
      env['VALKEY_PASSWORD'],
  }),
  async ready(node, context) {
    await sendOnce(node, 'redis', ['PING'], context);
    const [role, , , link] = await roleOf(node, context);
    if (role === 'slave' && link !== 'connected')
      throw new Error(`its replication link is ${link as string}`);
  },
  async setup(nodes, context) {
    await refuseSentinels(nodes, context);
    const infoOf = (node: Node) => sendOnce(node, 'redis', ['CLUSTER', 'INFO'], context) as Promise<string>;
    const isCluster = await infoOf(nodes[0] as Node).then(Boolean, () => false);
    if (!isCluster)
      await onlyPrimary(nodes, context, async (node) => (await roleOf(node, context))[0] === 'master');
    else
      for (const node of nodes) {
        await eventually(context, 'the cluster is up', async () =>
          (await infoOf(node)).includes('cluster_state:ok'),
        );
        clusterIds.set(node, await sendOnce(node, 'redis', ['CLUSTER', 'MYID'], context));
      }
  },
  version: serverVersion,
  leaders: findPrimaries,
  clients: redisClients(primaryStore),
});

const roleOf = async (node: Node, context: SystemContext): Promise<readonly Reply[]> =>
  (await sendOnce(node, 'redis', ['ROLE'], context)) as readonly Reply[];

/**
 * Throws if one of the nodes is a Sentinel. A Sentinel stores no data, but may listen on the same port as the servers.
 */
async function refuseSentinels(nodes: readonly Node[], context: SystemContext): Promise<void> {
  const roles = await Promise.all(nodes.map(async (node) => (await roleOf(node, context))[0]));
  const sentinel = nodes[roles.indexOf('sentinel')];
  if (sentinel === undefined) return;
  const servers = nodes.filter((_, i) => roles[i] !== 'sentinel').map(({ name }) => name);
  throw new UsageError(`${sentinel.name} is a Sentinel, but the client must connect to the Redis servers`, {
    hint: `Name their services, as in --option clients=${servers.join(',') || 'a,b'}`,
  });
}

/**
 * Returns the node that owns a hash slot. The address in a redirect cannot be used, because it is valid only inside the
 * container network.
 */
async function ownerOf(
  slot: number,
  server: RedisConnection,
  nodes: readonly Node[],
  signal: AbortSignal,
): Promise<Node> {
  const answer = await server.send(['CLUSTER', 'SLOTS'], signal).catch(() => []);
  const ranges = answer as unknown as readonly [number, number, [host: string, port: number, id: string]][];
  const id = ranges.find(([first, last]) => first <= slot && slot <= last)?.[2][2];
  const owner = nodes.find((node) => clusterIds.get(node) === id);
  if (owner === undefined) throw new NotApplied('no node owns the key’s slot');
  return owner;
}

/**
 * Returns a store that sends all commands to one primary. To find the primary, the store asks each server for its role,
 * starting with the client's own server. The store keeps using that primary until a command fails, and follows at most
 * one redirect per command.
 */
function primaryStore({ node, nodes, settings, time }: Connection): RedisStore {
  const connections = new ConnectionPool(settings.account);
  let primary: RedisConnection | undefined;
  const targets = new Map<string, Node>();
  const findPrimary = async (signal: AbortSignal): Promise<RedisConnection> => {
    for (const one of new Set([node, ...nodes])) {
      using limit = deadline(time, ROLE_TIMEOUT_MS, signal);
      const server = await connections.get(one.address('redis'), limit.signal).catch(() => undefined);
      const role = await server?.send(['ROLE'], limit.signal).catch(() => undefined);
      if (server && Array.isArray(role) && role[0] === 'master') return server;
    }
    throw new NotApplied('there is no primary');
  };
  const atPrimary = async <T>(
    signal: AbortSignal,
    act: (server: RedisConnection) => Promise<T>,
  ): Promise<T> => {
    if (primary?.closed !== false) primary = await findPrimary(signal);
    try {
      return await act(primary);
    } catch (error) {
      // A server that redirects a command has not executed it, so it is safe to send the command again.
      const [, slot, address] = /^MOVED (\d+) (\S+)/.exec((error as Error).message) ?? [];
      if (address !== undefined) {
        const target = targets.get(address) ?? (await ownerOf(Number(slot), primary, nodes, signal));
        targets.set(address, target);
        return await act(await connections.get(target.address('redis'), signal));
      }
      primary = undefined;
      throw error;
    }
  };
  const change = <T>(signal: AbortSignal, act: (server: RedisConnection) => Promise<T>): Promise<T> =>
    atPrimary(signal, async (server) => {
      const reply = await act(server);
      await waitForReplicas(server, settings, signal);
      return reply;
    });
  return {
    read: async (_, command, signal) =>
      settings.options['reads'] === 'own'
        ? await (await connections.get(node.address('redis'), signal)).send(command, signal)
        : await atPrimary(signal, (server) => server.send(command, signal)),
    write: (_, command, signal) => change(signal, (server) => server.send(command, signal)),
    transaction: (_, commands, signal) => change(signal, (server) => server.transaction(commands, signal)),
    close: () => connections.close(),
  };
}
