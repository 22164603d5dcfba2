import { defineSystem, type Node, type SystemContext } from 'labrys';
import { OF_MYSQL } from '../../shared/fail-stops.ts';
import { randomCommandsOptionFor } from '../../shared/stored-data/random-commands.ts';
import { eventually, leadersAmong } from '../../shared/clients/http-api.ts';
import { adminOf } from '../../shared/mysql/mysql-admin.ts';
import { mysqlForms } from '../../shared/mysql/mysql-forms.ts';
import { schemaOptions, variedSchema, verifierOf } from '../../shared/mysql/mysql-schema.ts';
import { connectTo, queryOnce } from '../../shared/mysql/mysql-session.ts';
import { ADMIN, clients, SCHEMA } from './clients.ts';
import { commandsOf, filesOf, versions } from './start.ts';
import { known } from './known.ts';

/**
 * The timeout for `START GROUP_REPLICATION`, which does not return until the server has joined the group or given up.
 */
const REPAIR_MS = 90_000;

export default defineSystem({
  name: 'mysql',
  known,
  about: 'MySQL with Group Replication: the group certifies each transaction, and conflicts abort',
  rate: 100,
  readySeconds: 180,
  electionSeconds: 15,
  needs: 'majority',
  failStops: OF_MYSQL,
  ports: { sql: 3306, group: 33061 },
  options: {
    consistency: {
      about:
        'group_replication_consistency: what a transaction waits for. MySQL’s default is before-on-primary-failover',
      default: 'before-and-after',
      choices: ['eventual', 'before-on-primary-failover', 'before', 'after', 'before-and-after'],
    },
    fence: {
      about:
        'whether a server that is not in the group refuses clients: offline_mode at the start, and as group_replication_exit_state_action',
      default: 'yes',
      choices: ['yes', 'no'],
    },
    'expel-timeout': {
      about:
        'group_replication_member_expel_timeout: how long a member that does not answer is suspected, after 5 s. MySQL’s default is 5',
      default: '0',
    },
    mode: {
      about: 'whether only the primary accepts writes, or every server',
      default: 'single-primary',
      choices: ['single-primary', 'multi-primary'],
    },
    isolation: {
      about: 'the isolation level of transactions, which holds only among those of one server',
      default: 'repeatable-read',
      choices: ['serializable', 'repeatable-read', 'read-committed'],
      // A user who selects a workload with transactions wants to test a particular level.
      variations: ({ mode }, workload = '') =>
        ['list-append', 'predicates', 'bank'].includes(workload)
          ? []
          : [
              'repeatable-read',
              'repeatable-read',
              'read-committed',
              ...(mode === 'multi-primary' ? [] : ['serializable']),
            ],
    },
    'random-commands': randomCommandsOptionFor(
      'random commands change small tables with random definitions, which are compared with a model',
    ),
    version: versions.option,
    ...schemaOptions,
    thresholds: {
      about:
        'small: tiny limits for the logs, the caches and messages, so that rotation, eviction and fragmentation are frequent',
      default: 'default',
      choices: ['default', 'small'],
      variations: ['default', 'small'],
    },
  },
  packages: () => ['mysql2@3'],
  recipe: (self, members, settings) => ({
    ...commandsOf(self, settings),
    files: filesOf(self, members, settings),
    ...versions.recipeOf(settings),
  }),
  /** Before `setup`, a server is ready as soon as it responds. Afterward, it must be an online member of the group. */
  async ready(node, context) {
    if ((await queryOnce(ADMIN, node, "SHOW DATABASES LIKE 'test'", context)).length > 0)
      await admitClients(node, context);
  },
  repair: rejoin,
  async version(node, context) {
    const [row] = await queryOnce(ADMIN, node, 'SELECT version() AS version', context);
    return row?.['version'] as string | undefined;
  },
  async setup(nodes, context, workload = '') {
    const [first, ...others] = nodes as readonly [Node, ...Node[]];
    const session = await connectTo(ADMIN, first, context.settings, context.signal);
    const bootstrap = 'SET GLOBAL group_replication_bootstrap_group';
    for (const statement of [`${bootstrap} = ON`, 'START GROUP_REPLICATION', `${bootstrap} = OFF`])
      await session.query(statement, [], context.signal);
    // Use the weakest consistency level in this session. With a stronger level, a statement that is sent while the
    // group is still forming may wait forever (seen in 8.0.19).
    await session.query('SET group_replication_consistency = EVENTUAL', [], context.signal);
    await eventually(context, 'the first server accepts writes', () =>
      session.query('CREATE DATABASE test', [], context.signal),
    );
    for (const statement of ['USE test', ...SCHEMA, ...variedSchema(workload, context.settings)])
      await session.query(statement, [], context.signal);
    session.close();
    for (const node of others)
      await eventually(context, `${node.name} has joined`, async () => {
        await rejoin(node, context);
        await admitClients(node, context);
      });
    await admitClients(first, context);
    // MySQL does not sync the entry of a new database's directory, so `lost-names` would otherwise remove all tables.
    for (const node of nodes) await node.exec?.(['sync', 'database'], context.signal);
  },
  /** With `mode=multi-primary`, there is no leader. */
  leaders: async (nodes, context) =>
    context.settings.options['mode'] === 'single-primary'
      ? await leadersAmong(nodes, async (node) => (await memberAt(node, context)).role === 'PRIMARY')
      : [],
  intolerantOf: ({ mode }) => (mode === 'single-primary' ? [] : ['leaders']),
  // With several primaries, the commands are skipped, because Group Replication cannot alter a table on one server while
  // clients write to it on another.
  admin: adminOf(ADMIN, { atLeader: true }),
  rarePaths: {
    'a server recovered from a crash': /Starting (XA )?crash recovery/,
    'the group removed a member': /Members removed from the group/,
    'the group elected a new primary': /A new primary with address .* was elected/,
    'a member connected to a donor to catch up':
      /group_replication_recovery' executed.*New state \w+_host='\d/,
  },
  verify: verifierOf(async (node, { signal }) => {
    const product = { ...ADMIN, account: { ...ADMIN.account, database: 'test' } };
    return await connectTo(
      { ...product, variables: () => "group_replication_consistency = 'BEFORE'" },
      node,
      { options: {} },
      signal,
    );
  }),
  clients,
  // With forms, a group of several primaries that wait for each other's commits has stalled for good.
  forms: (options, workload) =>
    options['mode'] === 'multi-primary' && options['consistency']?.endsWith('after')
      ? []
      : mysqlForms(options, workload),
  // InnoDB's repeatable read writes to the latest version of a row, so it rules out no more of the usual anomalies than
  // read committed does.
  promises: ({ isolation }, workload) =>
    workload === 'list-append' ? [isolation === 'serializable' ? 'serializable' : 'read-committed'] : [],
  swarmWorkloads: ({ isolation }) => [
    'register',
    'set',
    'counter',
    'list-append',
    'unique-ids',
    ...(isolation === 'serializable' ? ['bank'] : []),
  ],
});

/**
 * Takes a server out of offline mode, in which it rejects clients. With `fence=yes`, every server starts in that mode.
 * Throws if the server is not an online member of the group.
 */
async function admitClients(node: Node, context: SystemContext): Promise<void> {
  const { state } = await memberAt(node, context);
  if (state !== 'ONLINE') throw new Error(`its state was ${state}, not ONLINE`);
  await queryOnce(ADMIN, node, 'SET GLOBAL offline_mode = OFF', context);
}

/**
 * Makes a server rejoin the group if necessary. A server that was expelled while it was unreachable, or that failed to
 * join at startup, does not try again on its own.
 */
async function rejoin(node: Node, context: SystemContext): Promise<string | undefined> {
  const { state } = await memberAt(node, context);
  if (state !== 'ERROR' && state !== 'OFFLINE') return undefined;
  if (state === 'ERROR') await queryOnce(ADMIN, node, 'STOP GROUP_REPLICATION', context, REPAIR_MS);
  await queryOnce(ADMIN, node, 'START GROUP_REPLICATION', context, REPAIR_MS);
  return `START GROUP_REPLICATION, since its state was ${state}`;
}

/**
 * Returns the state and role that a server reports for itself. A primary that was replaced during a pause still claims
 * to be the primary for a few seconds.
 */
async function memberAt(
  node: Node,
  context: SystemContext,
): Promise<{ readonly state: string; readonly role?: string }> {
  const sql = `SELECT member_state AS state, member_role AS role FROM performance_schema.replication_group_members
    WHERE member_id = @@server_uuid`;
  const [row] = await queryOnce(ADMIN, node, sql, context);
  return { state: 'OFFLINE', ...row };
}
