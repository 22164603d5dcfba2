import orders from 'labrys/workloads/orders';
import { kitClient, kitSystem } from 'labrys/kit/system';
import { bugs, COORDINATIONS } from './bugs.ts';
import { SERVICES } from './messages.ts';
import protocol from './order-services.ts';

export default kitSystem({
  name: 'order-services',
  about: 'orders over several services: transactional outbox, transactional messages, TCC or saga',
  module: new URL('./order-services.ts', import.meta.url),
  protocol,
  size: SERVICES.length,
  minNodes: () => SERVICES.length,
  hasLeader: true,
  fixedLeader: true,
  roles: { orders: 'leader', payments: 'payments', stock: 'stock', queue: 'queue' },
  bugs,
  options: {
    coordination: {
      about:
        'outbox: messages are stored with the change, and relayed; messages: the queue stores them first, and asks for the outcome; tcc: try, then confirm or cancel; saga: steps with compensations',
      default: 'outbox',
      choices: COORDINATIONS,
      variations: COORDINATIONS,
    },
  },
  clients: [kitClient(orders)],
});
