import { defineSystem, type Member, type Node, parseAddress, type Settings } from 'labrys';
import { condaVersions } from '../../shared/install/conda-versions.ts';
import { besideEtcd, ETCD_PORTS } from '../etcd/beside.ts';
import { RESOURCE_FAILURES } from '../../shared/fail-stops.ts';
import { askerOf, eventually, leadersAmong } from '../../shared/clients/http-api.ts';
import { S3, s3Clients, untilStored } from '../../shared/clients/s3.ts';

const SEAWEEDFS = { name: 'SeaweedFS', port: 's3', reason: /(?<=<Message>)[^<]*/ };

const versions = condaVersions('seaweedfs', '4.18', { program: 'weed', needsEtcd: true });
const askMaster = askerOf({ ...SEAWEEDFS, port: 'master' });
const askFiler = askerOf({ ...SEAWEEDFS, port: 'filer' });

/** The HTTP port of each server. Every server also has a gRPC port, which is its HTTP port plus 10,000. */
const SERVERS = { master: 9333, volume: 8080, filer: 8888, s3: 8333 };
const GRPC = Object.fromEntries(
  Object.entries(SERVERS).map(([name, port]) => [`${name}-grpc`, port + 10_000]),
);

export default defineSystem({
  name: 'seaweedfs',
  about: 'SeaweedFS through its S3 interface, with a master, a volume server and a filer on each node',
  rate: 30,
  readySeconds: 120,
  electionSeconds: 20,
  // Only the masters use a quorum. A write needs every replica of its volume.
  progress: 'none',
  failStops: RESOURCE_FAILURES,
  ports: { ...SERVERS, ...GRPC, ...ETCD_PORTS },
  minNodes: () => 2,
  options: {
    store: {
      about:
        'where filers keep object names: etcd uses one shared cluster; own (SeaweedFS’s default) gives each filer its own LevelDB',
      default: 'etcd',
      choices: ['etcd', 'own'],
    },
    version: versions.option,
  },
  recipe: (self, members, settings) => ({
    ...besideEtcd(self, members, commandsOf(self, members), filesOf(self, settings)),
    ...versions.recipeOf(settings),
  }),
  async ready(node, context) {
    await askFiler(node, context, '/?limit=1');
    await askerOf(SEAWEEDFS)(node, context, '/healthz');
  },
  version: async (node, context) =>
    /\d+\.\d+/.exec((await askMaster<{ Version: string }>(node, context, '/dir/status')).Version)?.[0],
  async setup(nodes, context) {
    await eventually(context, 'the bucket exists', () =>
      askFiler(nodes[0] as Node, context, `/buckets/${S3.bucket}/`, { method: 'POST', negative: /^409/ }),
    );
    await untilStored(SEAWEEDFS, nodes, context);
  },
  /** Reports the leader among the master servers. */
  leaders: (nodes, context) =>
    leadersAmong(
      nodes,
      async (node) =>
        (await askMaster<{ IsLeader?: true }>(node, context, '/cluster/status')).IsLeader ?? false,
    ),
  // By default, a volume server does not sync its volumes.
  intolerantOf: ['disk'],
  clients: s3Clients(SEAWEEDFS),
  workloads: { register: { workload: 'register', with: { cas: '0' } } },
});

/**
 * A script that delays a filer's first start until the previous node's filer is listening at the address `$0`. Without
 * the delay, a new filer would exit if it found a registered filer that was not listening yet.
 */
const AFTER_PREVIOUS = `[ -e started ] || until : < "/dev/tcp/\${0/://}"; do sleep 0.2; done 2> /dev/null
touch started
exec "$@"`;

/**
 * Returns the commands for the master, the volume server and the filer, which run as three processes. We avoid the
 * combined process (`weed server`) because of a bug in version 4.18. If another node uses the same ports, that process
 * sends requests to itself instead of to that node.
 */
function commandsOf(self: Member, members: readonly Member[]): readonly (readonly string[])[] {
  const portOf = (name: string): number => parseAddress(self.address(name)).port;
  const masters = members.map((member) => member.address('master')).join();
  const servers = {
    master: {
      mdir: '.',
      peers: masters,
      // Keep two copies of the data, on different servers.
      defaultReplication: '001',
      volumeSizeLimitMB: 64,
      // The default election timeout is 10 s.
      electionTimeout: '2s',
      // With SeaweedFS' own Raft implementation, which is the default, a master may deadlock when it steps down.
      raftHashicorp: true,
    },
    volume: { dir: '.', master: masters, max: 30 },
    filer: {
      master: masters,
      localSocket: 'filer.sock',
      s3: true,
      's3.port': portOf('s3'),
      's3.config': 's3.json',
      's3.localSocket': 's3.sock',
    },
  };
  const previous = members[members.indexOf(self) - 1]?.address('filer');
  return Object.entries(servers).map(([server, flags]) => [
    ...(server === 'filer' && previous ? ['bash', '-c', AFTER_PREVIOUS, previous] : []),
    'weed',
    // Without this flag, each process leaves copies of its log in the temporary directory.
    '-logtostderr',
    server,
    ...Object.entries({ ip: self.host, port: portOf(server), ...flags }).map(
      ([name, value]) => `-${name}=${value}`,
    ),
  ]);
}

function filesOf(self: Member, { options }: Settings): Readonly<Record<string, string>> {
  const credentials = [{ accessKey: S3.keyId, secretKey: S3.secret }];
  return {
    's3.json': JSON.stringify({ identities: [{ name: 'labrys', credentials, actions: ['Admin'] }] }),
    'filer.toml':
      options['store'] === 'own'
        ? '[leveldb2]\nenabled = true\ndir = "filer"\n'
        : `[etcd]\nenabled = true\nservers = "${self.address('client')}"\n`,
  };
}
