import { defineSystem, type Member, type Node } from 'labrys';
import orders from 'labrys/workloads/orders';
import { kitClient, kitSystem } from 'labrys/kit/system';
import orderServices from '../../protocols/order-services/system.ts';
import { OF_NODE } from '../../shared/fail-stops.ts';
import { serverProblems } from '../postgresql/known.ts';
import postgresql from '../postgresql/system.ts';
import { serverCommand, serverConfig } from '../redis/config.ts';
import { sendOnce } from '../redis/connection.ts';
import { versions } from '../redis/versions.ts';
import protocol from './services.ts';

/** The number of nodes that run the services. The next two nodes run PostgreSQL and Redis. */
const SERVICE_NODES = 4;
const [DATABASE, QUEUE] = [5, 6];

const services = kitSystem({
  name: 'shop',
  module: new URL('./services.ts', import.meta.url),
  protocol,
  nodePackages: ['pg', '@redis/client'],
  clients: [kitClient(orders)],
});

const { commit, version } = postgresql.options ?? {};
/** The seeded bug `gives-up` does not apply here, because the queue is Redis, which never gives up on a message. */
const { 'gives-up': _, ...bugs } = orderServices.bugs ?? {};

/** The same application as `order-services`, but with a real database and a real message broker. */
export default defineSystem({
  name: 'shop',
  known: serverProblems,
  about:
    'an order system made of several services, on PostgreSQL and Redis streams, using an outbox, messages, TCC or sagas',
  size: QUEUE,
  // The rate is low because half of the operations place an order, which takes at least a dozen transactions.
  rate: 60,
  minNodes: () => QUEUE,
  // Each service has a single instance.
  needs: 'every node',
  // The orders that pile up during an outage take much longer to finish than they do in the simulation.
  workloads: { orders: { workload: 'orders', with: { within: '30000' } } },
  readySeconds: 60,
  failStops: OF_NODE,
  // A service waits only half a second for another. In the first seconds of a test, or while several tests share a small
  // machine, a call can take that long without any fault.
  expectedErrors: [/^n\d+: no answer to \w+ in 500 ms$/],
  ports: { ...services.ports, sql: 5432, redis: 6379 },
  options: {
    ...orderServices.options,
    ...(commit && { commit }),
    ...(version && {
      version: { ...version, about: 'the version of PostgreSQL, in containers', install: undefined },
    }),
  },
  roles: {
    names: ['database', 'queue'],
    of: async (node) => ({ [DATABASE]: 'database', [QUEUE]: 'queue' })[numberOf(node)],
  },
  bugs,
  packages: () => ['pg@8', '@redis/client@6'],
  recipe(self, members, settings) {
    const [database, broker] = members.slice(SERVICE_NODES) as [Member, Member];
    if (self === database) return postgresql.recipe(self, [self], settings);
    const { options } = settings;
    if (self === broker)
      return {
        command: serverCommand(self),
        files: { 'redis.conf': serverConfig(self, { ...settings, options: { aof: 'always' } }) },
        ...versions.imageOf({}),
      };
    return services.recipe(self, members.slice(0, SERVICE_NODES), {
      ...settings,
      options: { ...options, database: database.address('sql'), broker: broker.address('redis') },
    });
  },
  async ready(node, context) {
    const number = numberOf(node);
    if (number <= SERVICE_NODES) await services.ready(node, context);
    else if (number === DATABASE) await postgresql.ready(node, context);
    else await sendOnce(node, 'redis', ['PING'], context);
  },
  version: async (node, context) =>
    numberOf(node) === DATABASE ? await postgresql.version?.(node, context) : undefined,
  clients: [
    {
      workload: orders.name,
      /**
       * The last two nodes run PostgreSQL and Redis rather than services, so a client that is assigned to one of them
       * talks to a service node instead.
       */
      open: (connection) => {
        const services = connection.nodes.slice(0, SERVICE_NODES);
        const node = services[(numberOf(connection.node) - 1) % SERVICE_NODES] ?? connection.node;
        return kitClient(orders).open({ ...connection, node, nodes: services });
      },
    },
  ],
});

/** Returns the number in a node's name, such as 2 for `n2`. */
const numberOf = ({ name }: Node): number => Number(name.replace(/\D/g, ''));
