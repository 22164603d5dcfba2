import { clientsOn, defineSystem, type Member, type Node, type Settings, type SystemContext } from 'labrys';
import set from 'labrys/workloads/set';
import { OF_HASHICORP_RAFT } from '../../shared/fail-stops.ts';
import { condaVersions } from '../../shared/install/conda-versions.ts';
import { installationOption, syncInstallation } from '../../shared/install/installation.ts';
import { askerOf, eventually, leadersAmong } from '../../shared/clients/http-api.ts';
import { counterOn, registerOn } from '../../shared/clients/versioned-store.ts';
import { Secrets, TOKEN, VAULT, vaultStore } from './api.ts';
import { known } from './known.ts';

const versions = condaVersions('vault', '2.0.1');
const ask = askerOf(VAULT);

/** A generous timeout for requests that wait for an election and must not be retried. */
const SLOW = { timeoutMs: 60_000 };

/**
 * Maps each run, identified by its settings, to the credentials that Vault returned when it was initialized. A node is
 * sealed every time it starts, and the key is needed to unseal it.
 */
const credentials = new WeakMap<
  Settings,
  { readonly keys: readonly string[]; readonly root_token: string }
>();

export default defineSystem({
  name: 'vault',
  about: 'Vault with integrated storage: versioned secrets, replicated by Raft',
  known,
  rate: 50,
  readySeconds: 90,
  electionSeconds: 15,
  // With Vault's default timeouts, a failover sometimes takes half a minute.
  limits: { silence: 90 },
  failStops: OF_HASHICORP_RAFT,
  ports: { http: 8200, cluster: 8201 },
  options: {
    reads: {
      about:
        'how reads are served: with after-write, each read follows a write, which needs a majority; with default, the active node responds on its own',
      default: 'after-write',
      choices: ['after-write', 'default'],
    },
    unseal: {
      about:
        'how often a joining node is sent the key: once, or repeated until it is unsealed, which exposes a bug in Vault',
      default: 'once',
      choices: ['once', 'repeated'],
    },
    installation: installationOption,
    version: versions.option,
  },
  recipe: (self, members, settings) => ({
    command: ['vault', 'server', `-config=${self.data}/vault.json`],
    files: { 'vault.json': JSON.stringify(configOf(self, members[0] as Member, settings)) },
    ...versions.recipeOf(settings),
  }),
  /**
   * Unseals the node, as an operator would, and checks that it serves requests. Before `setup`, a node is ready as soon
   * as it responds.
   */
  async ready(node, context) {
    const { initialized, sealed } = await statusOf(node, context);
    if (!initialized && !credentials.has(context.settings)) return;
    if (sealed) await unseal(node, context);
    await ask(node, context, '/v1/auth/token/lookup-self');
  },
  version: async (node, context) => (await statusOf(node, context)).version,
  async setup(nodes, context) {
    const [first, ...others] = nodes as readonly [Node, ...Node[]];
    const json = { secret_shares: 1, secret_threshold: 1 };
    credentials.set(context.settings, await ask(first, context, '/v1/sys/init', { json, ...SLOW }));
    await unseal(first, context);
    const headers = { 'x-vault-token': credentials.get(context.settings)?.root_token ?? '' };
    await eventually(context, 'the first node is active', () => ask(first, context, '/v1/sys/health'));
    await ask(first, context, '/v1/auth/token/create-orphan', { headers, json: { id: TOKEN }, ...SLOW });
    await ask(first, context, '/v1/sys/mounts/kv', { json: { type: 'kv-v2' }, ...SLOW });
    // By default, a new node cannot vote until it has been healthy for 10 s.
    const autopilot = { json: { server_stabilization_time: '1s' }, ...SLOW };
    await ask(first, context, '/v1/sys/storage/raft/autopilot/configuration', autopilot);
    for (const node of others) await join(node, first, context);
    await eventually(context, 'all nodes vote', async () => {
      const { data } = await ask<Raft>(first, context, '/v1/sys/storage/raft/configuration');
      return data.config.servers.filter(({ voter }) => voter).length === nodes.length;
    });
    for (const node of nodes)
      await eventually(context, `${node.name} stores secrets`, () =>
        ask(node, context, '/v1/kv/data/ready', { json: { data: {} } }),
      );
    await syncInstallation(nodes, context);
  },
  leaders: (nodes, context) =>
    leadersAmong(
      nodes,
      async (node) => (await ask<{ is_self: boolean }>(node, context, '/v1/sys/leader')).is_self,
    ),
  clients: [
    registerOn(vaultStore),
    counterOn(vaultStore),
    // Stores each set as a directory, with one secret per element.
    clientsOn((connection) => new Secrets(connection))(set, (secrets) => ({
      async add({ key, value, signal }) {
        await secrets.write(`set/${key}/${value}`, '', undefined, signal);
      },
      read: async ({ key, signal }) =>
        (await secrets.read<{ keys: string[] }>(`metadata/set/${key}?list=true`, signal))?.keys.map(Number) ??
        [],
    })),
  ],
});

const configOf = (self: Member, first: Member, { options }: Settings): object => ({
  storage: {
    raft: {
      path: self.data,
      node_id: self.name,
      // Use the Raft timing that Vault recommends for production. The default multiplier is 5.
      performance_multiplier: 1,
      ...(options['unseal'] === 'repeated' && {
        retry_join: [{ leader_api_addr: `http://${first.address('http')}` }],
      }),
    },
  },
  listener: {
    tcp: { address: self.address('http'), cluster_address: self.address('cluster'), tls_disable: true },
  },
  api_addr: `http://${self.address('http')}`,
  cluster_addr: `https://${self.address('cluster')}`,
  disable_mlock: true,
});

interface Raft {
  readonly data: { readonly config: { readonly servers: readonly { readonly voter: boolean }[] } };
}

interface Status {
  readonly initialized: boolean;
  readonly sealed: boolean;
  readonly version: string;
}

const statusOf = (node: Node, context: SystemContext): Promise<Status> =>
  ask(node, context, '/v1/sys/seal-status');

const unseal = (node: Node, context: SystemContext): Promise<Status> =>
  ask(node, context, '/v1/sys/unseal', {
    json: { key: credentials.get(context.settings)?.keys[0] },
    ...SLOW,
  });

/**
 * Joins a node to the cluster and unseals it. With `unseal=repeated`, the node joins in the background, and we keep
 * sending it the key until it reports that it is unsealed.
 */
async function join(node: Node, leader: Node, context: SystemContext): Promise<void> {
  const json = { leader_api_addr: `http://${leader.member?.address('http')}` };
  if (context.settings.options['unseal'] !== 'repeated') {
    await ask(node, context, '/v1/sys/storage/raft/join', { json, ...SLOW });
    return void (await unseal(node, context));
  }
  await eventually(context, `${node.name} is unsealed`, async () => {
    await unseal(node, context);
    return !(await unseal(node, context)).sealed;
  });
}
