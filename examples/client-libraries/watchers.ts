// Tests libraries whose watchers reconnect automatically, with default settings and a single server. See
// docs/results/bugs-found.md.
import { DeliverPolicy, jetstream } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { Etcd3 } from 'etcd3';
import { type Connection, defineSystem, type Settings } from 'labrys';
import { connectTo, Stream, STREAM } from '../../docker/products/nats/connection.ts';
import { connectTo as connectToEtcd, decode, encode } from '../../docker/products/etcd/api.ts';
import { type SubscribedStore, subscriberOn } from '../../docker/shared/clients/watch-client.ts';
import { ports, servers } from './servers.ts';

/**
 * Watches with the etcd3 library. Updates bypass the library, because it would resend an update whose response was
 * lost.
 */
function withEtcd3({ node }: Connection): SubscribedStore {
  const api = connectToEtcd(node.address('client'));
  const keyOf = (key: unknown): string => encode(`watch/${key}`);
  return {
    write: async ({ key, value, signal }) =>
      void (await api.request('kv/put', { key: keyOf(key), value: encode(`${value}`) }, signal)),
    delete: async ({ key, signal }) =>
      void (await api.request('kv/deleterange', { key: keyOf(key) }, signal)),
    async read({ key, signal }) {
      const { kvs } = await api.request<{ kvs?: { value: string }[] }>(
        'kv/range',
        { key: keyOf(key) },
        signal,
      );
      return kvs ? Number(decode(kvs[0].value)) : null;
    },
    async subscribe(receive) {
      const client = new Etcd3({ hosts: `http://${node.address('client')}` });
      const watcher = client.namespace('watch/').watch().prefix('').watcher();
      watcher.on('put', ({ key, value }) => receive([`${key}`, Number(`${value}`)]));
      watcher.on('delete', ({ key }) => receive([`${key}`, null]));
      await new Promise((resolve, reject) => watcher.on('connected', resolve).on('error', reject));
      return () => watcher.cancel().finally(() => client.close());
    },
    close: () => api.close(),
  };
}

/**
 * Watches with an ordered NATS consumer that receives only new messages. Each key is a subject, and an empty message
 * deletes the key.
 */
function withOrderedConsumer({ node, settings }: Connection): SubscribedStore {
  const stream = new Stream(node.address('client'), settings);
  return {
    write: async ({ key, value, signal }) => void (await stream.publish(`watch.${key}`, value, signal)),
    delete: async ({ key, signal }) => void (await stream.publish(`watch.${key}`, '', signal)),
    read: async ({ key, signal }) => (await stream.last(`watch.${key}`, signal))?.value || null,
    async subscribe(receive) {
      const nats = await connect({ servers: node.address('client'), maxReconnectAttempts: -1 });
      try {
        const consumer = await jetstream(nats).consumers.get(STREAM, { deliver_policy: DeliverPolicy.New });
        await consumer.consume({
          // With the default of 15 s, the consumer would take half a minute to notice that the server has restarted.
          idle_heartbeat: 500,
          expires: 2000,
          callback: (message) =>
            receive([message.subject.slice('watch.'.length), Number(message.string()) || null]),
        });
      } catch (error) {
        await nats.close();
        throw error;
      }
      return () => nats.close();
    },
    close: () => stream.close(),
  };
}

const isEtcd = ({ options }: Settings): boolean => options['package'] === 'etcd3';
const serverOf = (settings: Settings) => (isEtcd(settings) ? servers.etcd : servers.nats);

export default defineSystem({
  name: 'watchers',
  size: 1,
  rate: 100,
  ports,
  options: { package: { about: 'the library', default: 'etcd3', choices: ['etcd3', '@nats-io/jetstream'] } },
  recipe: (self, members, settings) => serverOf(settings).recipe(self, members, settings),
  ready: (node, context) => serverOf(context.settings).ready(node, context),
  async setup([node], { settings }) {
    if (isEtcd(settings)) return;
    const { nats, manager } = await connectTo(node.address('client'));
    await manager.streams.add({ name: STREAM, subjects: ['watch.*'] }).finally(() => nats.close());
  },
  // NATS syncs only every two minutes, so it cannot be expected to survive disk faults.
  intolerantOf: (options) => (options['package'] === 'etcd3' ? [] : ['disk', 'limit']),
  clients: [
    subscriberOn((connection) => (isEtcd(connection.settings) ? withEtcd3 : withOrderedConsumer)(connection)),
  ],
  workloads: { watch: { workload: 'watch', with: { begins: 'now', within: '15000' } } },
});
