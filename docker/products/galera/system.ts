import { defineSystem, type Node } from 'labrys';
import { OF_MYSQL } from '../../shared/fail-stops.ts';
import { debianVersions } from '../../shared/install/debian-image.ts';
import { adminOf } from '../../shared/mysql/mysql-admin.ts';
import { mysqlForms } from '../../shared/mysql/mysql-forms.ts';
import { schemaOptions, variedSchema, verifierOf } from '../../shared/mysql/mysql-schema.ts';
import { connectTo, queryOnce } from '../../shared/mysql/mysql-session.ts';
import { runAs } from '../../shared/install/run-as.ts';
import { clients, GALERA, SCHEMA } from './clients.ts';
import { filesOf, INITIALIZE_SCRIPT, START_SCRIPT } from './start.ts';
import { known } from './known.ts';

const versions = debianVersions('galera', import.meta.dirname, { '10.11.19': 'bookworm', '11.8.9': 'sid' });

export default defineSystem({
  name: 'galera',
  about:
    'MariaDB with Galera from Debian’s packages: every server accepts writes, and conflicting transactions abort',
  known,
  readySeconds: 90,
  // After repeated partitions, the members have needed 12 s and several attempts to form one group again.
  electionSeconds: 15,
  needs: 'majority',
  failStops: OF_MYSQL,
  ports: { sql: 3306, group: 4567, updates: 4568, copy: 4444 },
  options: {
    isolation: {
      about: 'the isolation level, which holds only among transactions on the same server',
      default: 'repeatable-read',
      choices: ['serializable', 'repeatable-read', 'read-committed'],
      // A user who selects a workload with transactions wants to test a particular level.
      variations: (_, workload = '') =>
        ['list-append', 'predicates', 'bank'].includes(workload)
          ? []
          : ['repeatable-read', 'repeatable-read', 'read-committed', 'serializable'],
    },
    'sync-wait': {
      about:
        'which statements wait until their server has caught up: 7 for all, or 0 (Galera’s default) for none',
      default: '7',
      choices: ['0', '1', '3', '7'],
    },
    version: versions.option,
    ...schemaOptions,
  },
  packages: () => ['mysql2@3'],
  recipe: (self, members, settings) => ({
    command: runAs(
      'mysql',
      self,
      settings,
      START_SCRIPT,
      members[members.indexOf(self) - 1]?.address('group') ?? '',
    ),
    initialData: runAs('mysql', { data: '.' }, settings, INITIALIZE_SCRIPT),
    files: filesOf(self, members),
    ...versions.imageOf(settings.options),
  }),
  // A server that cannot write a replicated transaction leaves the cluster by design, and waits for an operator.
  intolerantOf: ['disk-error', 'disk-full', 'limit'],
  async ready(node, context) {
    const [row] = await queryOnce(GALERA, node, "SHOW STATUS LIKE 'wsrep_local_state_comment'", context);
    const state = String(row?.['Value']);
    if (state !== 'Synced') throw new Error(`its state is ${state}, not Synced${causeOf(state, node)}`);
    await queryOnce(GALERA, node, 'SELECT * FROM mysql.plugin', context);
  },
  async version(node, context) {
    const [row] = await queryOnce(GALERA, node, 'SELECT version() AS version', context);
    return /[\d.]+/.exec(String(row?.['version']))?.[0];
  },
  async setup(nodes, { settings, signal }, workload = '') {
    const session = await connectTo(GALERA, nodes[0] as Node, settings, signal);
    for (const statement of [...SCHEMA, ...variedSchema(workload, settings)])
      await session.query(statement, [], signal);
    session.close();
    // MariaDB syncs neither the definition of partitions nor the names of the files that define triggers, so the first
    // power failure would otherwise destroy them.
    for (const node of nodes) {
      // This read waits until the server has applied the statements above.
      const own = await connectTo(GALERA, node, { options: {} }, signal);
      await own.query('SELECT * FROM registers', [], signal).finally(() => own.close());
      await node.exec?.(['find', 'database/test', '-exec', 'sync', '{}', '+'], signal);
    }
  },
  admin: adminOf(GALERA, { atLeader: false }),
  verify: verifierOf((node, { signal }) => connectTo(GALERA, node, { options: {} }, signal)),
  clients,
  // A rollback to a savepoint is known to make the servers diverge, and so is a failed statement with triggers. A sorted
  // read by a virtual column is known to miss rows. That would hide every other bug.
  forms: (options, workload) =>
    mysqlForms(options, workload)
      .filter((name) => name !== 'rollback-to-savepoint' && name !== 'by-virtual-column')
      .filter((name) => name !== 'failed-statement' || options['constraints'] !== 'triggers'),
  promises: ({ isolation }, workload) =>
    workload === 'list-append' && isolation === 'read-committed' ? [isolation] : [],
  // A swarm uses only these workloads, because Galera is expected to fail the others. Transactions on different servers
  // are not serializable at any isolation level, and the queue is not FIFO.
  swarmWorkloads: ({ isolation }) => [
    'register',
    'set',
    'counter',
    'unique-ids',
    isolation === 'read-committed' ? 'list-append' : 'bank',
  ],
});

/**
 * Returns the error because of which a server has left its group, in parentheses, or an empty string. The server prints
 * so much afterward that the error is not part of its last output.
 */
function causeOf(state: string, node: Node): string {
  if (state !== 'Inconsistent' && state !== 'Initialized') return '';
  const errors = node
    .lastLines(200)
    .join('\n')
    .match(/(?<=\[ERROR\] )(Slave SQL|WSREP: Writeset deserialization failed).*/g);
  return errors ? ` (${errors.at(-1)})` : '';
}
