import { defineSystem, type Member, type Node, type Settings, type SystemContext } from 'labrys';
import { condaVersions } from '../../shared/install/conda-versions.ts';
import { installationOption, syncInstallation } from '../../shared/install/installation.ts';
import { askerOf, eventually } from '../../shared/clients/http-api.ts';
import { S3, s3Clients, untilStored } from '../../shared/clients/s3.ts';
import { known } from './known.ts';

const CONFIG = 'garage.toml';
const ADMIN_TOKEN = 'labrys';
const GARAGE = { name: 'Garage', port: 's3', reason: /(?<=<Message>).*?(?=, others returned|<)/ };

/** A generous timeout for the setup requests that are not retried. */
const SLOW = { timeoutMs: 30_000 };

const VERSION = '2.2.0';
const versions = condaVersions('garage', VERSION);
const ask = askerOf({ name: 'Garage', port: 'admin', headers: { authorization: `Bearer ${ADMIN_TOKEN}` } });

/** The nodes to which `setup` has assigned the cluster layout. */
const assigned = new WeakSet<Node>();

export default defineSystem({
  name: 'garage',
  known,
  about: 'Garage: an S3-compatible object store that keeps three copies and uses quorums',
  rate: 100,
  readySeconds: 90,
  ports: { s3: 3900, rpc: 3901, admin: 3903 },
  minNodes: () => 3,
  options: {
    consistency: {
      about:
        'how many of the three copies a write and a read need: 2 and 2 for consistent, 2 and 1 for degraded, 1 and 1 for dangerous',
      default: 'consistent',
      choices: ['consistent', 'degraded', 'dangerous'],
    },
    fsync: {
      about: 'whether data_fsync and metadata_fsync are set; Garage’s default is no',
      default: 'yes',
      choices: ['yes', 'no'],
    },
    installation: installationOption,
    version: versions.option,
  },
  recipe: (self, _, settings) => ({
    command: ['garage', '-c', `${self.data}/${CONFIG}`, 'server'],
    files: { [CONFIG]: configOf(self, settings, []) },
    ...versions.recipeOf(settings),
  }),
  /**
   * Until `setup` has assigned the cluster layout, a node stores no data and only has to respond. After that, it is
   * ready when it can reach a quorum of replicas for all of the data.
   */
  async ready(node, context) {
    if ((await statusOf(node, context)).layoutVersion > 0) await ask(node, context, '/health');
    else if (assigned.has(node)) throw new Error('it has lost the layout of the cluster');
  },
  /**
   * Returns Garage's version. The conda-forge build reports a commit hash instead of a version, so for that build we
   * return the version that Labrys installed.
   */
  async version(node, context) {
    if (versions.usesConda(context.settings)) return versions.selected(context.settings) ?? VERSION;
    const { success } = await ask<{ success: Record<string, { garageVersion: string }> }>(
      node,
      context,
      '/v2/GetNodeInfo?node=self',
    );
    return Object.values(success)[0]?.garageVersion;
  },
  async setup(nodes, context) {
    const admin = <Answer>(call: string, json: object): Promise<Answer> =>
      ask(nodes[0] as Node, context, `/v2/${call}`, { json, ...SLOW });
    const ids = await Promise.all(
      nodes.map(async (node) => (await statusOf(node, context, SLOW)).nodes[0]?.id),
    );
    const peers = nodes.map(({ member }, i) => `${ids[i]}@${member?.address('rpc')}`);
    await admin('ConnectClusterNodes', peers.slice(1));
    // Write the peers' addresses into each node's configuration. A node saves these addresses only once a minute, so if
    // all nodes were killed before the first save, they would never find each other again.
    for (const node of nodes)
      if (node.member) await node.write?.({ [CONFIG]: configOf(node.member, context.settings, peers) });
    await admin('UpdateClusterLayout', {
      roles: ids.map((id, i) => ({ id, zone: `zone${i}`, capacity: 1e9, tags: [] })),
    });
    await admin('ApplyClusterLayout', { version: 1 });
    for (const node of nodes)
      await eventually(context, `${node.name} has a quorum`, () => ask(node, context, '/health'));
    for (const node of nodes) assigned.add(node);
    await admin('ImportKey', { accessKeyId: S3.keyId, secretAccessKey: S3.secret });
    const { id } = await admin<{ id: string }>('CreateBucket', { globalAlias: S3.bucket });
    await admin('AllowBucketKey', {
      bucketId: id,
      accessKeyId: S3.keyId,
      permissions: { read: true, write: true },
    });
    await untilStored(GARAGE, nodes, context);
    await syncInstallation(nodes, context);
  },
  clients: s3Clients(GARAGE),
  // Garage provides regular registers, but not linearizable ones. While a write has reached only one replica, some
  // reads see it and others do not. The write with the latest timestamp wins.
  promises: ['regular'],
  workloads: {
    register: { workload: 'register', with: { cas: '0' } },
    set: { workload: 'set', with: { mayBeStale: 'true' } },
  },
  swarmWorkloads: ['register'],
  intolerantOf: ['clock'],
});

interface Status {
  readonly layoutVersion: number;
  readonly nodes: readonly { readonly id: string }[];
}

const statusOf = (node: Node, context: SystemContext, limit = {}): Promise<Status> =>
  ask(node, context, '/v2/GetClusterStatus', limit);

const configOf = (self: Member, { options }: Settings, peers: readonly string[]): string => `
metadata_dir = "${self.data}/metadata"
data_dir = "${self.data}/objects"
metadata_fsync = ${options['fsync'] !== 'no'}
data_fsync = ${options['fsync'] !== 'no'}
replication_factor = 3
consistency_mode = "${options['consistency']}"
rpc_bind_addr = "${self.address('rpc')}"
rpc_public_addr = "${self.address('rpc')}"
rpc_secret = "${'1'.padStart(64, '0')}"
bootstrap_peers = ${JSON.stringify(peers)}
[s3_api]
api_bind_addr = "${self.address('s3')}"
s3_region = "${S3.region}"
[admin]
api_bind_addr = "${self.address('admin')}"
admin_token = "${ADMIN_TOKEN}"
`;
