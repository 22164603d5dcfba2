import { type FaultContext, type PlannedCluster, roleIn, whyNoNodeToSpare } from '../../harness/fault.ts';
import { CLIENTS } from '../../harness/runtime.ts';
import { chooseLinks, endsOf, nodesOn, repliesTo, targetsLinks } from './link-targets.ts';
import { minNodesFor, randomShape, type Shape, type ShapeName } from './shapes.ts';
import { already, inRole, leaves } from './targets.ts';

/** The number of attempts to find a random shape that leaves a majority connected. */
const ATTEMPTS = 30;

/**
 * Implements {@link Fault.whySkipped} for faults such as `partition`, whose variant specifies the shape of a partition
 * (for example, `halves`).
 */
export function whyNoShape(variant: string, cluster: PlannedCluster): string | undefined {
  // Never skip a variant that targets specific links, such as `clients`. The links may lead to the clients, in which
  // case the cut works even with a single node and does not break up the majority.
  if (targetsLinks(variant)) return undefined;
  const least = minNodesFor(variant);
  if (cluster.nodes < least) return `it needs at least ${least} nodes`;
  // In a ring of three nodes, no two nodes can reach each other in both directions.
  if (variant === 'majorities-ring' && cluster.nodes === 3 && cluster.keepsMajority)
    return 'a majority must stay connected, which a ring of three nodes does not allow';
  return whyNoNodeToSpare(cluster);
}

/** Chooses a random shape that the cluster's current state allows, or returns the reason why there is none. */
export async function chooseShape(
  context: FaultContext,
  variant: string,
): Promise<Shape | { readonly none: string }> {
  // The variant `clients` also targets links, but is handled below as a partition shape, so that only some of the nodes
  // are cut off from the clients.
  if (variant !== CLIENTS && targetsLinks(variant)) return await cutLinks(context, variant);
  const names = context.nodes.map(({ name }) => name);
  // Dead and paused nodes do not respond, so isolating them would have no effect.
  const healthy = context.nodes.filter(({ name }) => !context.impaired.has(name));
  if (healthy.length === 0) return { none: 'every node is already impaired' };
  const role = roleIn(variant);
  const found = role === undefined ? undefined : await inRole(context, role, healthy);
  if (found && 'none' in found) return found;
  const name = found ? 'one' : (variant as ShapeName);
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const shape = randomShape(
      name,
      names,
      (found?.node ?? context.random.pick(healthy)).name,
      context.random,
    );
    if (shape === undefined) return { none: `${variant} needs more than ${names.length} nodes` };
    if (context.quorum !== 'never' || leaves(context, { cuts: shape.cut })) return shape;
  }
  return { none: `a majority must stay connected, which ${variant} does not allow, ${already(context)}` };
}

/**
 * Returns a partition that cuts the link between a caller and a service that it calls, in both directions. All other
 * links keep working.
 */
async function cutLinks(context: FaultContext, variant: string): Promise<Shape | { readonly none: string }> {
  const targets = await chooseLinks(context, variant);
  if ('none' in targets) return targets;
  const { calls } = targets;
  const cut = [...calls, ...repliesTo(calls)];
  if (context.quorum === 'never' && !leaves(context, { cuts: cut }))
    return { none: `a majority must stay connected, which ${variant} does not allow, ${already(context)}` };
  return {
    cut,
    hit: nodesOn(context, calls),
    link: calls[0],
    what: `between ${endsOf(calls, 'from')} and ${endsOf(calls, 'to')}`,
  };
}
