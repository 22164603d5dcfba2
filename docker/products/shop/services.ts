import type { Protocol } from 'labrys/kit';
import type { OrderOperations, ServiceMessages } from '../../protocols/order-services/messages.ts';
import { coordinationOf, shopNode } from '../../protocols/order-services/order-services.ts';
import { PostgresDatabase } from './postgres-database.ts';
import { RedisBroker } from './redis-broker.ts';

/** The services of `order-services`, configured to store their data in PostgreSQL and their messages in Redis. */
const services: Protocol<ServiceMessages, OrderOperations> = (settings) => {
  const parts = coordinationOf(settings);
  const { database = '', broker = '' } = settings.options;
  return (host) => {
    const node = shopNode(host, {
      ...parts,
      database: new PostgresDatabase(database, host.id),
      broker: new RedisBroker(broker),
    });
    // Callers repeat a request after every timeout. If each copy waited for a session of its own, a backlog would cause
    // more timeouts than the database can work off, and the shop would never recover from it.
    const inProgress = new Map<string, Promise<boolean>>();
    const request: typeof node.peer.request = (body, from) => {
      const key = `${body.action} ${body.order.id}`;
      const reply =
        inProgress.get(key) ??
        Promise.resolve(node.peer.request(body, from)).finally(() => inProgress.delete(key));
      inProgress.set(key, reply);
      return reply;
    };
    return { ...node, peer: { ...node.peer, request } };
  };
};
export default services;
