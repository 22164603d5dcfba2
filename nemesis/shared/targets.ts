import { type FaultContext, LAST_NODE, roleIn } from '../../harness/fault.ts';
import { majoritySurvives, majorityOf, type Unavailable } from '../../harness/quorum.ts';
import type { Node } from '../../harness/runtime.ts';

/** The variants that select how many nodes a fault affects, or which node. */
export const targetVariants = ['one', 'minority', 'majority', 'all', 'leader'] as const;
export type TargetVariant = (typeof targetVariants)[number];

/** The selected nodes, or the reason why there are none. */
export type Targets = { readonly nodes: readonly Node[] } | { readonly none: string };

/**
 * Selects random target nodes, skipping any that are already impaired by a fault. The variant specifies either the
 * number of nodes (such as `one` or `minority`) or their role (such as `leader` or `@follower`). If a majority must
 * stay up, fewer nodes are selected as needed, taking into account the nodes that other faults have taken down. `all`
 * then means as many nodes as are allowed.
 */
export async function randomTargets(context: FaultContext, variant: string): Promise<Targets> {
  const { nodes, impaired, random } = context;
  const healthy = nodes.filter(({ name }) => !impaired.has(name));
  // Shuffle all nodes before filtering, so that the random stream, and thus later choices, do not depend on the
  // cluster's state.
  const order = random.shuffle(nodes).filter((node) => healthy.includes(node));
  if (healthy.length === 0) return { none: 'every node is already impaired' };
  const isAllowed = (hit: readonly Node[]): boolean =>
    context.quorum !== 'never' || leaves(context, { nodes: hit.map(({ name }) => name) });
  const allowed = order.filter((node) => isAllowed([node]));
  if (allowed.length === 0) return { none: `a majority must stay up, ${already(context)}` };
  if (variant === 'service') return oneService(context, allowed, healthy);
  if (variant === LAST_NODE) {
    const last = allowed.filter((node) => node === nodes.at(-1));
    return last.length > 0
      ? { nodes: last }
      : { none: 'the last node is impaired, or the majority needs it' };
  }
  const role = roleIn(variant);
  if (role !== undefined) {
    const one = await inRole(context, role, allowed);
    return 'none' in one ? one : { nodes: [one.node] };
  }
  const hit: Node[] = [];
  for (const node of allowed)
    if (hit.length < wanted(variant, nodes.length) && isAllowed([...hit, node])) hit.push(node);
  return { nodes: nodes.filter((node) => hit.includes(node)) };
}

/**
 * Implements the variant `service`, in which successive faults target the nodes of an application in turn. The last
 * healthy node that serves clients is never chosen.
 */
function oneService(
  { nodes, serves, turn }: FaultContext,
  allowed: readonly Node[],
  healthy: readonly Node[],
): Targets {
  const choices = nodes.filter(
    (one) => allowed.includes(one) && healthy.some((other) => other !== one && serves(other)),
  );
  const node = choices[turn % choices.length];
  return node ? { nodes: [node] } : { none: 'the only healthy node is the one that the clients connect to' };
}

/**
 * Returns whether a majority would remain available if the nodes and links in `more` failed, in addition to those that
 * other faults have already taken down.
 */
export function leaves(
  { nodes, unavailable }: Pick<FaultContext, 'nodes' | 'unavailable'>,
  more: Unavailable,
): boolean {
  return majoritySurvives(
    nodes.map(({ name }) => name),
    [...unavailable, more],
  );
}

/**
 * Returns a clause such as `and n2 is already unavailable`. It is appended to a message to explain why no more nodes
 * may be taken down.
 */
export function already({ unavailable }: Pick<FaultContext, 'unavailable'>): string {
  const gone = [...new Set(unavailable.flatMap(({ nodes = [] }) => nodes))];
  const cut = unavailable.some(({ cuts = [] }) => cuts.length > 0);
  const reasons = [
    ...(gone.length > 0 ? [`${gone.join(' ')} ${gone.length === 1 ? 'is' : 'are'} already unavailable`] : []),
    ...(cut ? ['the network is already partitioned'] : []),
  ];
  return `and ${reasons.join(' and ') || 'the cluster is too small to lose a node'}`;
}

/**
 * Finds a node in `among` that reports the given role. If several nodes claim to be the leader, the most recent leader
 * is chosen.
 */
export async function inRole(
  context: Pick<FaultContext, 'leaders' | 'inRole'>,
  role: string,
  among: readonly Node[],
): Promise<{ readonly node: Node } | { readonly none: string }> {
  if (role === 'leader') return leaderAmong(context, among);
  const [node] = await context.inRole(role, among);
  return node === undefined ? { none: `no healthy node reports the role ${role}` } : { node };
}

/**
 * Finds the leader among the given nodes. If several nodes claim to be the leader, the one with the highest term is
 * chosen.
 */
export async function leaderAmong(
  context: Pick<FaultContext, 'leaders'>,
  among: readonly Node[],
): Promise<{ readonly node: Node } | { readonly none: string }> {
  let leaders;
  try {
    leaders = await context.leaders(among);
  } catch (error) {
    return { none: `the leader is unknown: ${error instanceof Error ? error.message : String(error)}` };
  }
  const [latest] = leaders
    .filter(({ node }) => among.some(({ name }) => name === node))
    .toSorted((a, b) => (b.term ?? 0) - (a.term ?? 0));
  const node = among.find(({ name }) => name === latest?.node);
  return node === undefined ? { none: 'no healthy node reports that it is the leader' } : { node };
}

function wanted(variant: string, nodes: number): number {
  switch (variant) {
    case 'minority':
      return Math.max(1, nodes - majorityOf(nodes));
    case 'majority':
      return majorityOf(nodes);
    case 'all':
      return nodes;
    default:
      return 1;
  }
}
