/** Code and options that are shared by the systems `mongodb` and `mongodb-sharded`. */
import type { ModelName } from 'knossos-js';
import {
  type Member,
  type Node,
  type Recipe,
  type Settings,
  type SystemContext,
  type SystemOption,
  usesImages,
} from 'labrys';
import { retriesOption } from '../../shared/clients/library-retries.ts';
import { randomCommandsOptionFor } from '../../shared/stored-data/random-commands.ts';
import { pausesOption } from '../../shared/sql/sql-variations.ts';
import { COLLECTIONS } from './clients.ts';
import { CONFIG, filesOf, FOLDER } from './config.ts';
import { commandOnce, DATABASE, withClient } from './connection.ts';
import { imageOfInstalled, installedProgram } from './image.ts';
import { isVersion42, versions } from './versions.ts';

/** The time limit for a command that creates, rewrites or moves collections. */
export const MAINTENANCE_TIMEOUT_MS = 30_000;

export const options = {
  'write-concern': {
    about:
      'majority: writes are acknowledged when a majority has them in its journal; 1: when the primary has them',
    default: 'majority',
    choices: ['majority', '1'],
  },
  reads: {
    about:
      'linearizable: a majority confirms the read; majority: the primary’s latest data that a majority has; local: its latest data, MongoDB’s default; own: the latest data of the server on the client’s node',
    default: 'linearizable',
    choices: ['linearizable', 'majority', 'local', 'own'],
  },
  transactions: {
    about:
      'the read concern of transactions. snapshot: all reads see one point in time; majority: each shard may be read at another one',
    default: 'snapshot',
    choices: ['snapshot', 'majority'],
    // A transfer computes its writes from its reads, so `bank` needs a snapshot.
    variations: (_, workload = '') =>
      ['set', 'counter', 'list-append'].includes(workload) ? ['snapshot', 'majority'] : [],
  },
  pauses: pausesOption,
  'random-commands': randomCommandsOptionFor(
    'also send random commands to scratch collections with random indexes, and compare the results with those of collections without indexes',
  ),
  retries: retriesOption,
  thresholds: {
    about:
      'small: frequent checkpoints, small journal files, small replication batches, and a short history of snapshots',
    default: 'usual',
    choices: ['usual', 'small'],
    variations: ['usual', 'small'],
  },
  version: {
    ...versions.option,
    about: 'any version of conda-forge’s mongodb; auto: the program on the PATH',
  },
} satisfies Record<string, SystemOption>;

export const packages = (settings: Settings): readonly string[] => [
  isVersion42(settings) ? 'mongodb6@npm:mongodb@6' : 'mongodb@8',
];

export const version = async (node: Node, context: SystemContext): Promise<string> =>
  (await commandOnce(node, { buildInfo: 1 }, context))['version'] as string;

type Parameters = Readonly<Record<string, number | boolean>>;

/**
 * Returns the recipe for `mongod` or `mongos`. The given arguments and server parameters are added to the ones that all
 * nodes use.
 */
export function programRecipe(
  program: 'mongod' | 'mongos',
  self: Member,
  settings: Settings,
  args: readonly string[],
  parameters: Parameters = {},
): Recipe {
  const [host = '', port = ''] = self.address('client').split(':');
  const all = { diagnosticDataCollectionEnabled: false, ...parameters };
  const usesInstalled = versions.selected(settings) === undefined;
  return {
    command: [
      usesInstalled && settings.runtime === 'local' ? installedProgram(program) : program,
      '--quiet',
      // Disable the Unix socket, because all nodes on a machine would use the same path for it.
      '--nounixsocket',
      '--bind_ip',
      host,
      '--port',
      port,
      // Raise the threshold for logging slow commands, because under faults the default of 100 ms would log most of
      // them.
      '--slowms',
      '5000',
      ...args,
      ...Object.entries(all).flatMap(([name, value]) => ['--setParameter', `${name}=${value}`]),
    ],
    ...(usesInstalled && usesImages(settings.runtime)
      ? imageOfInstalled(program)
      : versions.recipeOf(settings)),
  };
}

/**
 * The script that creates the files of a member that has not joined a replica set yet. `$0` is the server's program, which
 * `--upgrade` causes to exit once it has opened its database. The name of the replica set is not stored.
 */
const INITIALIZE_SCRIPT = `mkdir ${FOLDER} && exec "$0" --upgrade --dbpath ${FOLDER} --replSet any \
  --nounixsocket --wiredTigerEngineConfigString 'log=(file_max=256KB)'`;

/** Returns the recipe for a server that stores data. */
export function mongodRecipe(
  self: Member,
  settings: Settings,
  args: readonly string[],
  parameters: Parameters,
): Recipe {
  const isSmall = settings.options['thresholds'] === 'small';
  const flags = {
    config: `${self.data}/${CONFIG}`,
    dbpath: `${self.data}/${FOLDER}`,
    wiredTigerCacheSizeGB: '0.25',
    // Use a small oplog, because Labrys keeps the nodes' data directories after a violation. If it were even smaller, a
    // member could fall so far behind that an operator would have to replace it.
    oplogSize: '64',
    wiredTigerEngineConfigString: `log=(file_max=${isSmall ? '256KB' : '8MB'})`,
    // The number of seconds between checkpoints. The default is 60.
    ...(isSmall && { syncdelay: '1' }),
  };
  const small = {
    replBatchLimitOperations: 3,
    transactionLifetimeLimitSeconds: 2,
    ...(!isVersion42(settings) && { minSnapshotHistoryWindowInSeconds: 2 }),
  };
  const allArgs = [...args, ...Object.entries(flags).flatMap(([name, value]) => [`--${name}`, value])];
  const recipe = programRecipe('mongod', self, settings, allArgs, { ...parameters, ...(isSmall && small) });
  return {
    ...recipe,
    initialData: ['sh', '-c', INITIALIZE_SCRIPT, recipe.command[0] as string],
    files: filesOf(),
  };
}

/**
 * Maps each rarely used code path of a `mongod` to a pattern. If a log message matches the pattern, the server has
 * taken that path. MongoDB 4.2 logs plain text, and later versions log JSON.
 */
export const serverPaths = (_: Settings['options'], workload: string): Readonly<Record<string, RegExp>> => ({
  'a server replayed its oplog after a restart': /Replaying stored operations/,
  ...(hasTransactions(workload) && {
    'a server aborted an expired transaction': /Aborting transaction.* been running for longer than/,
  }),
});

/** Returns what MongoDB guarantees outside of sessions. Even a snapshot does not make transactions serializable. */
export const promisesOf = ({ transactions }: Settings['options']): readonly ModelName[] => [
  'linearizable',
  transactions === 'majority' ? 'read-committed' : 'snapshot-isolation',
];

export const hasTransactions = (workload: string): boolean => ['list-append', 'bank'].includes(workload);

export async function createCollections(node: Node, context: SystemContext): Promise<void> {
  await withClient(node, context, MAINTENANCE_TIMEOUT_MS, async (client) => {
    for (const name of COLLECTIONS) await client.db(DATABASE).createCollection(name);
  });
}

/** Compacts all of the workloads' collections on one server, and returns a description of the result. */
export function compact(node: Node, context: SystemContext): Promise<string> {
  return withClient(node, context, MAINTENANCE_TIMEOUT_MS, async (client) => {
    const db = client.db(DATABASE);
    const collections = await db.listCollections({}, { nameOnly: true }).toArray();
    if (collections.length === 0) throw new Error(`${node.name} has no collection`);
    // Without `force`, a primary rejects the `compact` command.
    for (const { name } of collections) await db.command({ compact: name, force: true });
    return `${node.name} compacted ${collections.map(({ name }) => name).join(', ')}`;
  });
}
