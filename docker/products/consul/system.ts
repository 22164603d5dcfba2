import { type SystemContext, deadline, defineSystem, type Member, type Node } from 'labrys';
import { OF_HASHICORP_RAFT } from '../../shared/fail-stops.ts';
import { debianImage } from '../../shared/install/debian-image.ts';
import { installationOption, syncInstallation } from '../../shared/install/installation.ts';
import { leadersAmong } from '../../shared/clients/http-api.ts';
import { ConsulApi } from './api.ts';
import { clients } from './clients.ts';
import { known } from './known.ts';
import { watchClient } from './watch.ts';

/**
 * The timeout for queries about a node's state. It is short so that a paused or partitioned node does not delay the
 * queries to the other nodes.
 */
const REQUEST_TIMEOUT_MS = 1_000;

export default defineSystem({
  name: 'consul',
  about: 'Consul from Debian’s packages: a key-value store, replicated by Raft',
  known,
  readySeconds: 60,
  failStops: OF_HASHICORP_RAFT,
  ports: { http: 8500, server: 8300, gossip: 8301 },
  options: {
    reads: {
      about:
        'how reads are served: consistent reads are confirmed by a majority; default reads come from the leader alone; stale reads come from the node’s own data',
      default: 'consistent',
      choices: ['consistent', 'default', 'stale'],
    },
    delete: {
      about:
        'how a dequeue removes an element: checked uses a transaction; cas uses check-and-set, which also succeeds if the key is already gone',
      default: 'checked',
      choices: ['checked', 'cas'],
    },
    'raft-multiplier': {
      about: 'the multiplier for Raft’s timeouts: 1 is meant for production, and 5 is Consul’s default',
      default: '1',
    },
    installation: installationOption,
  },
  recipe: (self, members, { options }) => ({
    command: ['consul', 'agent', '-config-file', `${self.data}/consul.json`],
    files: {
      'consul.json': JSON.stringify(configOf(self, members, Number(options['raft-multiplier'] ?? 1))),
    },
    ...debianImage('consul', import.meta.dirname),
  }),
  /**
   * A node is ready when it can serve a consistent read, which requires a leader with a majority, and when it is a
   * voter. Consul's Autopilot removes a server that has not responded for a few seconds. When that server returns, it
   * serves clients at once but cannot vote for at least 10 s, and in the meantime the cluster would not survive another
   * fault.
   */
  async ready(node, context) {
    using limit = deadline(context.time, REQUEST_TIMEOUT_MS, context.signal);
    const api = new ConsulApi({ node, settings: { ...context.settings, options: {} } });
    try {
      await api.list('ready', limit.signal);
    } finally {
      api.close();
    }
    const { Servers } = await get<RaftConfiguration>(node, 'operator/raft/configuration', context);
    if (!Servers.some((server) => server.Node === node.name && server.Voter))
      throw new Error('Autopilot has not made it a voter yet');
  },
  setup: syncInstallation,
  version: async (node, context) => (await get<Agent>(node, 'agent/self', context)).Config.Version,
  /**
   * Finds the leader in the Raft configuration. The endpoint `agent/self` would also report the term, but a new leader
   * can take half a minute to respond to it. See README.md.
   */
  // Autopilot removes servers that have failed, so a majority of the nodes need not be a majority of the voters.
  progress: 'none',
  leaders: (nodes, context) =>
    leadersAmong(nodes, async (node) => {
      const { Servers } = await get<RaftConfiguration>(node, 'operator/raft/configuration?stale', context);
      return Servers.some((server) => server.Node === node.name && server.Leader);
    }),
  clients: [...clients, watchClient],
  // A watcher may see several changes as one event, because a blocking query returns only the current state.
  workloads: { watch: { workload: 'watch', with: { events: 'coalesced' } } },
});

function configOf(self: Member, members: readonly Member[], raftMultiplier: number): object {
  const portOf = (name: string): number => Number(self.address(name).split(':').at(-1));
  return {
    server: true,
    node_name: self.name,
    // Consul would otherwise keep its id in a file, and does not start if a power failure has left that file incomplete.
    node_id: `${`${self.number}`.padStart(8, '0')}-0000-4000-8000-000000000001`,
    data_dir: `${self.data}/consul`,
    bind_addr: self.host,
    client_addr: self.host,
    ports: {
      http: portOf('http'),
      server: portOf('server'),
      serf_lan: portOf('gossip'),
      serf_wan: -1,
      dns: -1,
    },
    bootstrap_expect: members.length,
    retry_join: members.filter((member) => member !== self).map((member) => member.address('gossip')),
    retry_interval: '1s',
    performance: { raft_multiplier: raftMultiplier },
    disable_update_check: true,
  };
}

interface Agent {
  readonly Config: { readonly Version: string };
}

interface RaftConfiguration {
  readonly Servers: readonly { readonly Node: string; readonly Voter: boolean; readonly Leader: boolean }[];
}

async function get<T>(node: Node, path: string, context: SystemContext): Promise<T> {
  using limit = deadline(context.time, REQUEST_TIMEOUT_MS, context.signal);
  const reply = await fetch(`http://${node.address('http')}/v1/${path}`, { signal: limit.signal });
  if (!reply.ok) throw new Error(`Consul answered ${reply.status}`);
  return (await reply.json()) as T;
}
