import { defineSystem, type Member, type Node, type SystemContext } from 'labrys';
import { OF_MONGODB } from '../../shared/fail-stops.ts';
import { known } from '../mongodb/known.ts';
import { clients, COLLECTIONS } from '../mongodb/clients.ts';
import {
  throughRouter,
  commandOnce,
  DATABASE,
  type Document,
  helloOf,
  withClient,
  expectedErrors,
} from '../mongodb/connection.ts';
import { forms } from '../mongodb/forms.ts';
import {
  amidRandomCommands,
  startRandomCommands,
  verifyScratch,
} from '../mongodb/random-commands/random-commands.ts';
import {
  hasTransactions,
  MAINTENANCE_TIMEOUT_MS,
  mongodRecipe,
  options,
  packages,
  programRecipe,
  promisesOf,
  serverPaths,
  version,
} from '../mongodb/server.ts';
import {
  amidBulkChanges,
  ballast,
  prepareCollection,
  verifyShards,
  VERSIONS,
} from '../mongodb/stored-data.ts';

const [CONFIG_SERVER, ROUTER] = ['config', 'router'];
/** The smallest cluster consists of the config server, the router and two shards. */
const MIN_NODES = 4;

/**
 * Maps each node to the state of its cluster. An admin operation receives only one node as its argument, and uses this
 * map to find the router.
 */
const clusters = new WeakMap<
  Node,
  { readonly router: Node; readonly shards: readonly Node[]; moves: number }
>();

/**
 * A sharded cluster of MongoDB. To keep the cluster down to four processes, the config
 * server and each shard are single-member replica sets. Each replica set is named after its node. Documents are
 * distributed by the hash of their `_id`.
 */
export default defineSystem({
  name: 'mongodb-sharded',
  known,
  about: 'a sharded MongoDB cluster: a config server, a router, and shards without replicas',
  size: MIN_NODES,
  // The rate is low because every statement passes through the router, and an overloaded cluster wastes its time on
  // transactions that abort each other.
  rate: 50,
  minNodes: () => MIN_NODES,
  nodeNames: (count) =>
    Array.from({ length: count }, (_, i) => [CONFIG_SERVER, ROUTER][i] ?? `shard${i - 1}`),
  needs: 'every node',
  // A sharded cluster may be unable to accept writes even when a majority of its nodes is up.
  limits: { silence: 'any' },
  readySeconds: 60,
  failStops: OF_MONGODB,
  ports: { client: 27017 },
  options: { ...options, ballast: { ...ballast, variations: ['0', '2000'] } },
  packages,
  serves: ({ name }) => name === ROUTER,
  recipe(self, members, settings) {
    const configServer = `${CONFIG_SERVER}/${(members[0] as Member).address('client')}`;
    if (self.name === ROUTER) return programRecipe('mongos', self, settings, ['--configdb', configServer]);
    const role = self.name === CONFIG_SERVER ? '--configsvr' : '--shardsvr';
    return mongodRecipe(self, settings, [role, '--replSet', self.name], {
      // Make a shard delete its copy of a moved chunk after 1 s instead of the default 15 minutes. The chunk cannot
      // move back to that shard until the copy has been deleted.
      orphanCleanupDelaySecs: 1,
      // After a router is killed, its transactions hold their locks for this many seconds. The default is 60.
      transactionLifetimeLimitSeconds: 10,
    });
  },
  /**
   * The replica sets are initiated here rather than in `setup`, because a router does not listen until the config
   * server has a primary.
   */
  async ready(node, context) {
    const { isreplicaset, ismaster } = await helloOf(node, context);
    if (isreplicaset && !clusters.has(node)) {
      const members = [{ _id: 0, host: hostOf(node) }];
      const config = { _id: node.name, members, configsvr: node.name === CONFIG_SERVER };
      await commandOnce(node, { replSetInitiate: config }, context, MAINTENANCE_TIMEOUT_MS);
    }
    if (!ismaster) throw new Error('it does not accept writes yet');
  },
  version,
  async setup(nodes, context, workload = '') {
    const [, router, ...shards] = nodes as [Node, Node, ...Node[]];
    const cluster = { router, shards, moves: 0 };
    for (const node of nodes) clusters.set(node, cluster);
    const run = (command: Document) => commandOnce(router, command, context, MAINTENANCE_TIMEOUT_MS);
    for (const shard of shards) await run({ addShard: `${shard.name}/${hostOf(shard)}`, name: shard.name });
    await run({ enableSharding: DATABASE });
    for (const name of [...COLLECTIONS, VERSIONS])
      await run({ shardCollection: `${DATABASE}.${name}`, key: { _id: 'hashed' } });
    await prepareCollection(router, context, workload);
    startRandomCommands(nodes, context, [router], shards);
  },
  verify: async (nodes, context, workload) =>
    verifyScratch(nodes, context, await verifyShards(nodes[1] as Node, context, workload)),
  roles: {
    names: [CONFIG_SERVER, ROUTER, 'shard'],
    of: async ({ name }) => name.replace(/\d+$/, ''),
  },
  admin: {
    'move-chunk': { about: 'move a range of documents to another shard', run: moveChunk },
    'move-primary': amidRandomCommands({
      about: 'make another shard the primary shard of the database',
      run: movePrimary,
    }),
  },
  rarePaths: (options, workload) => ({
    ...serverPaths(options, workload),
    'a chunk moved to another shard': /moveChunk\.commit/,
    ...(hasTransactions(workload) && {
      'a restarted shard resumed a two-phase commit':
        /Need to resume coordinating commit for (?:[1-9]|.*"numPendingTransactions":[1-9])/,
    }),
  }),
  clients: clients.map((binding) => ({
    ...binding,
    open: (connection) => binding.open(throughRouter(connection)),
  })),
  // A router sends a range of a hashed key to every shard, so the read would not be that of a single document.
  forms: (chosen, workload) => forms(chosen, workload).filter((name) => name !== 'key-range'),
  expectedErrors,
  // After a clock has been set back, abandoned transactions expire minutes late (findings/mongodb-late-expiry.sh).
  intolerantOf: ['clock'],
  promises: promisesOf,
});

/**
 * Picks one of the workload's documents, and moves its chunk to the next shard. Successive calls pick different
 * documents.
 */
function moveChunk(at: Node, context: SystemContext): Promise<string> {
  const cluster = clusterOf(at);
  return withClient(cluster.router, context, MAINTENANCE_TIMEOUT_MS, async (client) => {
    for (const name of COLLECTIONS) {
      const collection = client.db(DATABASE).collection(name);
      const documents = await collection.find({}, { projection: { _id: 1 }, limit: 100 }).toArray();
      const find = documents[cluster.moves % documents.length];
      if (find === undefined) continue;
      cluster.moves++;
      const owner = async (): Promise<string> => {
        const { queryPlanner } = await client
          .db(DATABASE)
          .command({ explain: { find: name, filter: find }, verbosity: 'queryPlanner' });
        return (queryPlanner as Document)['winningPlan'].shards[0].shardName as string;
      };
      const from = await owner();
      const to = nextShard(cluster.shards, from);
      // With a hashed shard key, `find` takes the original value rather than its hash.
      await amidBulkChanges(client, context, () =>
        client.db('admin').command({ moveChunk: `${DATABASE}.${name}`, find, to }),
      );
      if ((await owner()) !== to) throw new Error(`the router does not send ${String(find._id)} to ${to}`);
      return `the chunk with ${String(find._id)} has moved from ${from} to ${to}`;
    }
    throw new Error('there are no documents yet');
  });
}

/**
 * Makes the next shard the database's primary shard. Old versions forbid the use of unsharded collections during this
 * move. That does not affect the workloads, because all of their collections are sharded and only metadata moves.
 */
function movePrimary(at: Node, context: SystemContext): Promise<string> {
  const { router, shards } = clusterOf(at);
  return withClient(router, context, MAINTENANCE_TIMEOUT_MS, async (client) => {
    const databases = client.db('config').collection<{ _id: string; primary: string }>('databases');
    const primary = async () => (await databases.findOne({ _id: DATABASE }))?.primary;
    const to = nextShard(shards, await primary());
    await client.db('admin').command({ movePrimary: DATABASE, to });
    if ((await primary()) !== to) throw new Error(`${to} has not become the primary shard`);
    return `the config server lists ${to} as the primary shard`;
  });
}

const nextShard = (shards: readonly Node[], name: string | undefined): string =>
  (shards[(shards.findIndex((shard) => shard.name === name) + 1) % shards.length] as Node).name;

function clusterOf(node: Node) {
  const cluster = clusters.get(node);
  if (cluster === undefined) throw new Error('the cluster has not been set up');
  return cluster;
}

function hostOf({ name, member }: Node): string {
  if (member === undefined) throw new Error(`this runtime does not provide the address of ${name}`);
  return member.address('client');
}
