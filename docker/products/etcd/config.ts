import type { Member } from 'labrys';

/**
 * The configuration is a file and not a list of flags, because it changes when the node rejoins the cluster.
 */
export const CONFIG = 'etcd.json';

/** The member's entry in `initial-cluster`. */
export const peerOf = (member: Member): string => `${member.name}=${peerUrl(member)}`;
export const peerUrl = (member: Member): string => `http://${member.address('peer')}`;

/**
 * The configuration file of a member. etcd reads YAML, of which JSON is a subset. A node that finds data in
 * its `data-dir` ignores `initial-cluster`, so a node that rejoins needs a new folder.
 */
export function configOf(
  self: Member,
  cluster: string,
  { state = 'new', folder = 'etcd' }: { readonly state?: 'new' | 'existing'; readonly folder?: string } = {},
): string {
  return `${JSON.stringify(
    {
      name: self.name,
      'data-dir': `${self.data}/${folder}`,
      'listen-peer-urls': peerUrl(self),
      'initial-advertise-peer-urls': peerUrl(self),
      'listen-client-urls': `http://${self.address('client')}`,
      'advertise-client-urls': `http://${self.address('client')}`,
      'initial-cluster': cluster,
      'initial-cluster-state': state,
      // On by default, except in etcd 3.4 with a configuration file.
      'enable-grpc-gateway': true,
      // etcd's defaults, stated because runs depend on them. On two busy cores a leader may not be scheduled
      // for a second, and lose its leadership; this only costs throughput.
      'heartbeat-interval': 100,
      'election-timeout': 1000,
    },
    null,
    2,
  )}\n`;
}
