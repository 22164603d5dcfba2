import { defineSystem, type Node } from 'labrys';
import { debianVersions } from '../../shared/install/debian-image.ts';
import { eventually } from '../../shared/clients/http-api.ts';
import { clients } from './clients.ts';
import { connectTo, forms, STREAM } from './connection.ts';
import { ask, jetStreamOf, REQUEST_TIMEOUT_MS } from './monitoring.ts';
import { PEERS_FILE, peersOf } from './peers.ts';
import { createScratchStreams, randomCommandsOption } from './random-commands/random-commands.ts';
import { startCommand } from './start.ts';
import { admin, verify } from './stored-data.ts';
import { isAtLeast215, isBefore210, requireSyncInterval } from './version.ts';
import { watchClient } from './watch.ts';
import { known } from './known.ts';

/** JetStream keeps at most five replicas of a stream. */
const MAX_REPLICAS = 5;

const versions = debianVersions(
  'nats',
  import.meta.dirname,
  {
    '2.10.27': 'trixie',
    '2.15.1': 'sid',
    '2.9.10': 'bookworm',
  },
  'nats-server',
);

/** A leader that has been replaced still answers reads. A swarm allows that where it can, in order to find other bugs. */
const STALE_READS = { mayBeStale: ['true'], within: ['5000'] };

export default defineSystem({
  name: 'nats',
  about: 'NATS JetStream from Debian’s packages: one stream, replicated by Raft to all nodes',
  known,
  minNodes: () => 2,
  readySeconds: 60,
  ports: { client: 4222, cluster: 6222, monitor: 8222 },
  options: {
    sync: {
      about:
        'when messages are synced to disk: 2m is NATS’ default; always syncs them before they are acknowledged',
      default: '2m',
      choices: ['2m', '10s', 'always'],
      // With the other values, a power failure may lose messages by design.
      variations: (options) => (isBefore210(options) ? [] : ['always']),
    },
    reads: {
      about:
        'where registers are read: leader reads from the stream’s leader; direct reads from any replica, as key-value stores do',
      default: 'leader',
      choices: ['leader', 'direct'],
    },
    history: {
      about:
        'how many values of each register the stream keeps, like the history of a key-value store; 0: all of them',
      default: '0',
      choices: ['0', '1', '5'],
      variations: ['0', '1', '5'],
    },
    compression: {
      about: 'how the stream compresses its files; s2 needs version 2.10',
      default: 'none',
      choices: ['none', 's2'],
      // With `sync=always`, a kill is known to corrupt a compressed stream in 2.15.1.
      variations: (options) => (isBefore210(options) || isAtLeast215(options) ? [] : ['none', 'none', 's2']),
    },
    'random-commands': randomCommandsOption,
    version: versions.option,
  },
  packages: () => ['@nats-io/transport-node@3', '@nats-io/jetstream@3'],
  recipe(self, members, settings) {
    const { options } = settings;
    const { sync = '2m' } = options;
    if (sync !== '2m') requireSyncInterval(settings);
    return {
      command: startCommand(`${self.data}/nats.conf`, settings),
      files: {
        'nats.conf': `${JSON.stringify(
          {
            server_name: self.name,
            listen: self.address('client'),
            http: self.address('monitor'),
            jetstream: {
              store_dir: `${self.data}/jetstream`,
              // Omit the setting when it has its default value, because versions before 2.10 do not recognize it.
              ...(sync !== '2m' && { sync_interval: sync }),
            },
            cluster: {
              name: 'labrys',
              listen: self.address('cluster'),
              routes: members.map((member) => `nats://${member.address('cluster')}`),
            },
          },
          null,
          2,
        )}\n`,
        [`jetstream/${PEERS_FILE}`]: peersOf(members),
      },
      ...versions.recipeOf(settings),
    };
  },
  /** A node is ready when it knows the leader of the cluster and, once the stream exists, the leader of the stream. */
  async ready(node, context) {
    const { status, error } = await ask<{ status: string; error?: string }>(node, 'healthz', context);
    if (status !== 'ok') throw new Error(`it is not healthy: ${error}`);
    const { meta_cluster: meta, stream } = await jetStreamOf(node, context);
    if (!meta?.leader) throw new Error('the cluster has no leader');
    if (stream !== undefined && !stream.leader) throw new Error('the stream has no leader');
  },
  async version(node, context) {
    return (await ask<{ version: string }>(node, 'varz', context)).version;
  },
  /**
   * Creating the stream is retried, because at first the leader either does not respond or does not yet know how much
   * space the other servers have.
   */
  async setup(nodes, context, workload) {
    const replicas = Math.min(nodes.length, MAX_REPLICAS);
    await eventually(context, 'the stream exists', async () => {
      const { nats, manager } = await connectTo((nodes[0] as Node).address('client'), REQUEST_TIMEOUT_MS);
      const history = Number(context.settings.options['history'] ?? 0);
      try {
        await manager.streams.add({
          name: STREAM,
          subjects: ['register.*', 'set.*', 'log.*', 'queue.*', 'watch.*', 'ids', 'ballast.>'],
          num_replicas: replicas,
          ...(context.settings.options['compression'] === 's2' && { compression: 's2' }),
          allow_direct: true,
          allow_rollup_hdrs: true,
          ...(workload === 'register' && history > 0 && { max_msgs_per_subject: history }),
        });
      } finally {
        await nats.close();
      }
    });
    await createScratchStreams(nodes, replicas, context);
  },
  /** Returns the nodes that consider themselves the leader of the stream. */
  async leaders(nodes, context) {
    const seen = await Promise.all(
      nodes.map((node) => jetStreamOf(node, context).catch(() => ({ stream: undefined }))),
    );
    return nodes.flatMap(({ name }, i) => (seen[i]?.stream?.leader === name ? [{ node: name }] : []));
  },
  admin,
  verify,
  rarePaths: {
    'the stream elected a new leader': /JetStream cluster new stream leader/,
    'the cluster elected a new metadata leader': /Self is new JetStream cluster metadata leader/,
  },
  clients: [...clients, watchClient],
  forms,
  // `register` is not the first, because its reads are known to be stale at times, which would end most swarms.
  swarmWorkloads: ['set', 'register', 'log', 'queue', 'redelivery', 'unique-ids', 'watch'],
  // Every message has a checksum, and a replica is meant to copy what it has lost from the others.
  tolerates: ['damaged files'],
  files: ['jetstream/**/*.blk', 'jetstream/**/snapshots/*'],
  intolerantOf(options) {
    // These versions cannot be told to sync their writes, so they are not meant to survive a power failure.
    if (isBefore210(options)) return ['limit', 'disk'];
    // A server must be restarted after a disk write fails (nats-io/nats-server#7788). In the newest version, such a
    // failure also violates the server's own assertions.
    return isAtLeast215(options) ? ['limit', 'disk-error', 'disk-full'] : ['limit'];
  },
  workloads: {
    // The queue does not guarantee FIFO order. A client receives a message and acknowledges it later, so another client
    // may finish dequeuing the next message first.
    queue: { workload: 'queue', with: { promise: 'total' } },
    set: { workload: 'set', variations: STALE_READS },
    log: { workload: 'log', variations: STALE_READS },
  },
});
