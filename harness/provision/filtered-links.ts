import { AgentRefusal } from '../agent/agent.ts';
import { EnvironmentError } from '../errors.ts';
import { CLIENTS, type Link, type Network } from '../runtime.ts';
import { isIPv6Host } from '../support/sockets.ts';
import { endOf, type NodeEnd } from './network.ts';
import { encode } from './processes.ts';

/**
 * The nft commands that delete Labrys' table. The table is added first, so that deleting it does not fail if it is
 * missing.
 */
const DELETE = 'add table inet labrys; delete table inet labrys';

/**
 * Returns a function that blocks links by means of a packet filter table in each node's network namespace. For example,
 * this is n2's table when n1 → n2, clients → n2 and n2 → clients are blocked:
 *
 *     table inet labrys
 *       chain in    ip saddr 10.98.1.4 drop; ip saddr 10.98.2.2 drop
 *       chain out   ip daddr 10.98.2.2 drop
 *
 * A link between two nodes is blocked at the receiver, so that the sender does not get an error. Links to clients are
 * blocked at the node, because Labrys must not modify the clients' machine. The table survives a restart of the node,
 * because the namespace belongs to the node's sandbox.
 */
export function filteredLinks(nodes: readonly NodeEnd[]): Network['setCuts'] {
  /** For each node, the nft commands that created its current table. */
  const current = new Map<string, string>();
  // Update only the nodes whose tables have changed, and update all of them at the same time.
  return async (cuts) => {
    const changed = nodes.flatMap((node) => {
      const [before = '', table] = [current.get(node.name), tableOf(node, cuts, nodes).join('; ')];
      // Record the new table before sending the request, so that concurrent calls build on it. This is safe because the
      // agent executes requests in order.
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

/** Returns the nft commands that create a node's table, or an empty list if the node does not need a table. */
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
    const isPeer = (address: string): string => `${isIPv6Host(address) ? 'ip6' : 'ip'} ${peer} ${address}`;
    const addresses = new Set(others.toSorted().flatMap((other) => endOf(nodes, other, name).addresses));
    const rules = [
      ...(exempt ? [`${isPeer(exempt.from)} tcp ${port} ${exempt.port} accept`] : []),
      // Allow IPv6 neighbor discovery, because senders would get errors without it. IPv4 uses ARP instead, which these
      // rules do not match.
      'icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept',
      // Podman's name server has the same address as the clients, but does not belong to the link to them.
      ...(others.includes(CLIENTS) ? endOf(nodes, CLIENTS, name).addresses : []).map(
        (address) => `${isPeer(address)} udp ${port === 'dport' ? 'sport' : 'dport'} 53 accept`,
      ),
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
