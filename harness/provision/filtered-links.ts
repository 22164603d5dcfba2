import { isIPv6 } from 'node:net';
import { AgentRefusal } from '../agent/agent.ts';
import { EnvironmentError } from '../errors.ts';
import { CLIENTS, type Link, type Network } from '../runtime.ts';
import { endOf, type NodeEnd } from './network.ts';
import { encode } from './processes.ts';

/** Adding the table first makes deleting one that is missing no error. */
const DELETE = 'add table inet labrys; delete table inet labrys';

/**
 * Cuts links by a packet filter table in the network namespace of each node:
 *
 *     table inet labrys                        n2's, with the cuts n1 → n2, clients → n2 and n2 → clients
 *       chain in    ip saddr 10.98.1.4 drop; ip saddr 10.98.2.2 drop
 *       chain out   ip daddr 10.98.2.2 drop
 *
 * A link between nodes is cut at the receiver, so that the sender gets no error. Links to clients are cut at the node,
 * because the clients' machine must not be changed. The table stays when a node restarts, because the namespace belongs
 * to its place.
 */
export function filteredLinks(nodes: readonly NodeEnd[]): Network['setCuts'] {
  /** The commands that have created each node's table. */
  const current = new Map<string, string>();
  // Changes only the nodes whose cuts differ, all at the same time.
  return async (cuts) => {
    const changed = nodes.flatMap((node) => {
      const [before = '', table] = [current.get(node.name), tableOf(node, cuts, nodes).join('; ')];
      // Recorded first: the agent executes requests in order, so concurrent calls build on this state.
      current.set(node.name, table);
      return table === before ? [] : [{ ...node, script: before === '' ? table : `${DELETE}; ${table}` }];
    });
    await Promise.all(
      [...Map.groupBy(changed, ({ machine }) => machine)].map(async ([{ agent }, group]) => {
        const scripts = group.flatMap(({ name, script }) => [name, encode(script)]);
        await agent.request('filter', ...scripts).catch((cause: unknown) => {
          for (const { name } of group) current.set(name, 'unknown');
          if (!(cause instanceof AgentRefusal)) throw cause;
          throw new EnvironmentError(`links cannot be cut: ${cause.message}`, {
            hint: 'The node’s machine needs nftables: apt-get install nftables',
            cause,
          });
        });
      }),
    );
  };
}

/** The commands that create a node's table. None if it needs no table. */
function tableOf({ name, exempt }: NodeEnd, cuts: readonly Link[], nodes: readonly NodeEnd[]): string[] {
  const senders = cuts.filter(({ to }) => to === name).map(({ from }) => from);
  const receivers = cuts.some(({ from, to }) => from === name && to === CLIENTS) ? [CLIENTS] : [];
  if (senders.length + receivers.length === 0) return [];
  const chain = (
    title: string,
    hook: string,
    peer: string,
    port: string,
    others: readonly string[],
  ): string[] => {
    const isPeer = (address: string): string => `${isIPv6(address) ? 'ip6' : 'ip'} ${peer} ${address}`;
    const addresses = new Set(others.toSorted().flatMap((other) => endOf(nodes, other, name).addresses));
    const rules = [
      ...(exempt ? [`${isPeer(exempt.from)} tcp ${port} ${exempt.port} accept`] : []),
      // Without neighbour discovery, senders would get errors. IPv4 uses ARP, which these rules do not match.
      'icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept',
      ...[...addresses].map((address) => `${isPeer(address)} drop`),
    ];
    return [
      `add chain inet labrys ${title} { type filter hook ${hook} priority -300 ; }`,
      ...rules.map((rule) => `add rule inet labrys ${title} ${rule}`),
    ];
  };
  const incoming = chain('in', 'prerouting', 'saddr', 'dport', senders);
  return ['add table inet labrys', ...incoming, ...chain('out', 'output', 'daddr', 'sport', receivers)];
}
