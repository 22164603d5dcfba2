import { type Connection, defineClient, type Node } from 'labrys';
import { OF_MONGODB } from '../shared/fail-stops.ts';
import { clients } from '../products/mongodb/clients.ts';
import { commandOnce } from '../products/mongodb/connection.ts';
import mongodb from '../products/mongodb/system.ts';
import { fixedOptions } from './shared/fixed-options.ts';
import { onlyPrimary } from './shared/separate-servers.ts';

/** The servers that are not part of a replica set. */
const standalone = new WeakSet<Node>();

const { version, leaders, packages, promises, expectedErrors } = mongodb;

/**
 * The client for MongoDB. It expects the Compose file to initiate a replica set. A single server without a replica set
 * does not support transactions.
 */
export default defineClient({
  failStops: OF_MONGODB,
  ports: { client: 27017 },
  options: fixedOptions(mongodb, 'write-concern', 'reads'),
  packages,
  account: ({ env }) => ({
    user: env['MONGO_INITDB_ROOT_USERNAME'] ?? env['MONGODB_INITDB_ROOT_USERNAME'],
    password: env['MONGO_INITDB_ROOT_PASSWORD'] ?? env['MONGODB_INITDB_ROOT_PASSWORD'],
  }),
  async ready(node, context) {
    const hello = await commandOnce(node, { hello: 1 }, context);
    if (hello['isreplicaset'] === true) throw new Error('no service has initiated its replica set');
    if (hello['setName'] !== undefined && hello['primary'] === undefined)
      throw new Error('it does not know of a primary');
  },
  async setup(nodes, context) {
    await onlyPrimary(nodes, context, async (node) => {
      const hello = await commandOnce(node, { hello: 1 }, context);
      if (hello['setName'] === undefined && hello['msg'] !== 'isdbgrid') standalone.add(node);
      return hello['isWritablePrimary'] === true;
    });
  },
  version,
  leaders,
  clients: clients.map((binding) => ({
    ...binding,
    open: (connection) => binding.open(withLocalReads(connection)),
  })),
  promises,
  expectedErrors,
});

/**
 * Switches to local reads if the server is not part of a replica set, because such a server rejects linearizable reads.
 */
function withLocalReads(connection: Connection): Connection {
  const { node, settings } = connection;
  if (!standalone.has(node)) return connection;
  return { ...connection, settings: { ...settings, options: { ...settings.options, reads: 'local' } } };
}
