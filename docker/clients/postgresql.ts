import { defineClient, type Node, type SystemContext } from 'labrys';
import { RESOURCE_FAILURES } from '../shared/fail-stops.ts';
import { leadersAmong } from '../shared/clients/http-api.ts';
import { clientsOf, SCHEMA, swarmWorkloads } from '../products/postgresql/clients.ts';
import { connectTo, OWN_SCHEMA } from '../products/postgresql/connection.ts';
import postgresql, { ask } from '../products/postgresql/system.ts';
import { fixedOptions } from './shared/fixed-options.ts';
import { onlyPrimary } from './shared/separate-servers.ts';

const { ready, version, packages } = postgresql;

/**
 * The client for PostgreSQL. It supports a single server or a primary with standbys, and creates its tables in a
 * separate schema.
 */
export default defineClient({
  failStops: RESOURCE_FAILURES,
  ports: { sql: 5432 },
  options: fixedOptions(postgresql, 'isolation', 'reads'),
  packages,
  account({ env }) {
    const user = env['POSTGRES_USER'] ?? env['POSTGRESQL_USERNAME'] ?? 'postgres';
    return {
      user,
      password: env['POSTGRES_PASSWORD'] ?? env['POSTGRESQL_PASSWORD'] ?? env['PGPASSWORD'],
      database: env['POSTGRES_DB'] ?? env['POSTGRESQL_DATABASE'] ?? env['POSTGRES_USER'] ?? 'postgres',
    };
  },
  ready,
  version,
  async setup(nodes, context) {
    const { settings, signal } = context;
    const primary = await onlyPrimary(nodes, context, (node) => isPrimary(node, context));
    const session = await connectTo(primary.address('sql'), 'read committed', signal, {
      account: settings.account,
    });
    try {
      for (const statement of [`CREATE SCHEMA ${OWN_SCHEMA}`, ...SCHEMA])
        await session.query(statement, [], signal);
    } finally {
      session.close();
    }
  },
  leaders: (nodes, context) => leadersAmong(nodes, (node) => isPrimary(node, context)),
  clients: clientsOf({ hasFailover: true }).filter(({ workload }) => workload !== 'sessions'),
  swarmWorkloads,
});

const isPrimary = async (node: Node, context: SystemContext): Promise<boolean> =>
  (await ask(node, 'SELECT pg_is_in_recovery() AS standby', context))[0]?.['standby'] === false;
