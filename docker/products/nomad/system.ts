import { defineSystem, type Member, type Node, parseAddress, type SystemContext } from 'labrys';
import { OF_HASHICORP_RAFT } from '../../shared/fail-stops.ts';
import { condaVersions } from '../../shared/install/conda-versions.ts';
import { installationOption, syncInstallation } from '../../shared/install/installation.ts';
import { askerOf, eventually, leadersAmong } from '../../shared/clients/http-api.ts';
import { NOMAD } from './api.ts';
import { clients } from './clients.ts';
import { known } from './known.ts';

const versions = condaVersions('nomad', '1.11.3');
const ask = askerOf(NOMAD);

export default defineSystem({
  name: 'nomad',
  known,
  about: 'Nomad servers, with Raft-replicated variables and their locks',
  rate: 100,
  readySeconds: 60,
  failStops: OF_HASHICORP_RAFT,
  ports: { http: 4646, rpc: 4647, gossip: 4648 },
  options: {
    reads: {
      about:
        'how reads are served: default reads come from the leader, which does not consult the other servers; stale reads come from the node’s own data',
      default: 'default',
      choices: ['default', 'stale'],
    },
    'holder-writes': {
      about:
        'what a lock holder sends with a write: cas sends the lock’s id and the last index; plain sends only the id',
      default: 'cas',
      choices: ['cas', 'plain'],
    },
    installation: installationOption,
    version: versions.option,
  },
  recipe: (self, members, settings) => ({
    command: ['nomad', 'agent', '-config', `${self.data}/nomad.json`],
    files: {
      'nomad.json': JSON.stringify(configOf(self, members)),
      // We write the file with the node id ourselves. Nomad would create it without syncing it, and the server does not
      // start if the file is empty.
      'nomad/server/node-id': `${`${self.number}`.padStart(8, '0')}-0000-4000-8000-000000000001`,
    },
    ...versions.recipeOf(settings),
  }),
  /** A node is ready when it can write a variable, which requires a leader and the key that encrypts variables. */
  async ready(node, context) {
    await ask(node, context, '/v1/var/ready', { method: 'PUT', json: { Items: { node: node.name } } });
  },
  version: async (node, context) => (await agentAt(node, context)).config.Version.Version,
  async setup(nodes, context) {
    await eventually(context, 'all servers vote', async () => {
      const { Servers } = await ask<Raft>(nodes[0] as Node, context, '/v1/operator/raft/configuration');
      return Servers.filter(({ Voter }) => Voter).length === nodes.length;
    });
    await syncInstallation(nodes, context);
  },
  // Autopilot removes servers that have failed, so a majority of the nodes need not be a majority of the voters.
  progress: 'none',
  leaders: (nodes, context) =>
    leadersAmong(nodes, async (node) => {
      const { state, term } = (await agentAt(node, context)).stats.raft;
      return state === 'Leader' && Number(term);
    }),
  clients,
  // Allow a long time for an abandoned lock to become available again. When a holder writes, Nomad resets both the
  // lease and the lock delay to 15 s, and it frees a lock only after two leases plus the lock delay.
  workloads: { lock: { workload: 'lock', with: { locks: '12', recovery: '55000' } } },
  // A swarm uses only the `lock` workload. The other workloads perform reads, and a deposed leader may serve those with
  // stale data.
  swarmWorkloads: ['lock'],
});

function configOf(self: Member, members: readonly Member[]): object {
  const portOf = (name: string): number => parseAddress(self.address(name)).port;
  return {
    name: self.name,
    data_dir: `${self.data}/nomad`,
    bind_addr: self.host,
    advertise: { http: self.host, rpc: self.host, serf: self.host },
    ports: { http: portOf('http'), rpc: portOf('rpc'), serf: portOf('gossip') },
    disable_update_check: true,
    // By default, Nomad allows 100 connections per address, and all clients share one address.
    limits: { http_max_conns_per_client: 0 },
    server: {
      enabled: true,
      bootstrap_expect: members.length,
      server_join: {
        retry_join: members.filter((member) => member !== self).map((member) => member.address('gossip')),
        retry_interval: '1s',
      },
    },
  };
}

interface Raft {
  readonly Servers: readonly { readonly Voter: boolean }[];
}

interface Agent {
  readonly config: { readonly Version: { readonly Version: string } };
  readonly stats: { readonly raft: { readonly state: string; readonly term: string } };
}

const agentAt = (node: Node, context: SystemContext): Promise<Agent> => ask(node, context, '/v1/agent/self');
