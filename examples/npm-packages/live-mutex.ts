// Tests the live-mutex broker with its own client and default settings. See docs/results/bugs-found.md.
import { clientFor, defineSystem, type Node } from 'labrys';
import lock from 'labrys/workloads/lock';
import { Client, type LMLockSuccessData } from 'live-mutex';

const BROKER = `const { Broker } = require(process.argv[1]);
  new Broker({ host: process.argv[2], port: 6970 }).ensure();`;

async function connect(node: Node, ttl?: number): Promise<Client> {
  const [host, port] = node.address('broker').split(':');
  const client = new Client({ host, port: Number(port), ttl });
  client.emitter.on('warning', () => {}).on('error', () => {});
  // Disable the client's own reconnection, which throws errors that cannot be caught. Labrys opens a new client
  // instead.
  client.setNoRecover();
  return await client.connect();
}

export default defineSystem({
  name: 'live-mutex',
  size: 1,
  rate: 30,
  ports: { broker: 6970 },
  options: { ttl: { about: 'the duration of a lease in ms', default: '2000' } },
  recipe: ({ host }) => ({
    command: ['node', '-e', BROKER, `${import.meta.dirname}/node_modules/live-mutex`, host],
  }),
  ready: async (node) => (await connect(node)).close(),
  clients: [
    clientFor(lock, async ({ node, settings }) => {
      const ttl = Number(settings.options['ttl']);
      const client = await connect(node, ttl);
      const held = new Map<unknown, LMLockSuccessData>();
      let isClosed = false;
      client.emitter.on('warning', (text) => (isClosed ||= /client stream/.test(String(text))));
      const open = (): Client => {
        if (isClosed) throw new Error('the connection is closed');
        return client;
      };
      return {
        async acquire({ key }) {
          try {
            held.set(key, await open().acquire(String(key), { lockRequestTimeout: 500, maxRetries: 1 }));
            return [null, ttl];
          } catch (error) {
            if ((error as { code?: string }).code === 'request_timeout') return false;
            throw error;
          }
        },
        use: async () => true,
        async release({ key }) {
          const { id } = held.get(key) ?? {};
          // Never send the same release twice.
          if (!held.delete(key)) return false;
          return (await open().release(String(key), { id })).unlocked;
        },
        [Symbol.asyncDispose]: async () => client.close(),
      };
    }),
  ],
});
