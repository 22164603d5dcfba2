/**
 * Implements the variants that apply a fault to the link between a caller and a service on which it depends:
 *
 * - `api..db` specifies the two endpoints. Each endpoint is a role (which includes the services of a Compose file), a
 *   node, or `clients`.
 * - `link` selects one of the links that are in use. Successive faults cycle through these links.
 * - `clients` selects the links from the test's clients to every node that serves them.
 */
import { type FaultContext, linkIn } from '../../harness/fault.ts';
import { CLIENTS, type Link } from '../../harness/runtime.ts';
import { allLinks } from './shapes.ts';

/** The chosen links, each directed from the caller to its dependency, or the reason why there are none. */
export type LinkTargets = { readonly calls: readonly Link[] } | { readonly none: string };

/** Returns whether {@link chooseLinks} supports the variant. */
export const targetsLinks = (variant: string): boolean =>
  variant === 'link' || variant === CLIENTS || linkIn(variant) !== undefined;

/**
 * Chooses the links that a variant specifies. Links to or from dead or paused nodes are excluded, because a fault on
 * them would have no effect.
 *
 * @param prefersServices whether `link` chooses a link from the clients only if no service calls another one
 */
export async function chooseLinks(
  context: FaultContext,
  variant: string,
  prefersServices = false,
): Promise<LinkTargets> {
  const { nodes, impaired, random, serves, turn } = context;
  const isUsable = ({ from, to }: Link): boolean => from !== to && !impaired.has(from) && !impaired.has(to);
  const ofClients = nodes.filter(serves).map(({ name }): Link => ({ from: CLIENTS, to: name }));
  const named = linkIn(variant);
  let calls = ofClients.filter(isUsable);
  if (named) {
    const [callers, callees] = [await endsNamed(context, named.from), await endsNamed(context, named.to)];
    calls = callers.flatMap((from) => callees.map((to) => ({ from, to }))).filter(isUsable);
  } else if (variant === 'link') {
    const inUse = (await context.network.connections?.()) ?? allLinks(nodes.map(({ name }) => name));
    // Add only one link from the clients to the choices, so that the clients count as a single caller no matter how
    // many nodes serve them.
    const choices = inUse.filter(isUsable);
    if (calls.length > 0 && !(prefersServices && choices.length > 0)) choices.push(random.pick(calls));
    calls = choices.length > 0 ? [choices[turn % choices.length] as Link] : [];
  }
  return calls.length > 0 ? { calls } : { none: `${variant} has no link with healthy nodes at both ends` };
}

/**
 * Resolves one endpoint of a link to a list of names. A role takes precedence over a node with the same name, because
 * the first container of a service is named after the service.
 */
async function endsNamed(
  { nodes, inRole, network: { bystanders = [] } }: FaultContext,
  end: string,
): Promise<readonly string[]> {
  if (end === CLIENTS) return [CLIENTS];
  // The replicas of a service have a numeric suffix, which is ignored here.
  const others = bystanders.filter((name) => name === end || name.replace(/-\d+$/, '') === end);
  if (others.length > 0) return others;
  const holders = await inRole(end, nodes);
  return (holders.length > 0 ? holders : nodes.filter(({ name }) => name === end)).map(({ name }) => name);
}

/** Returns the links over which the replies to the given calls travel. */
export const repliesTo = (calls: readonly Link[]): readonly Link[] =>
  calls.map(({ from, to }) => ({ from: to, to: from }));

/** Lists the distinct senders or receivers of the links, as in `api api-2`. */
export const endsOf = (links: readonly Link[], end: keyof Link): string =>
  [...new Set(links.map((link) => link[end]))].join(' ');

/** Returns the names of the nodes at either end of the links. */
export const nodesOn = ({ nodes }: FaultContext, links: readonly Link[]): readonly string[] =>
  nodes.map(({ name }) => name).filter((name) => links.some(({ from, to }) => from === name || to === name));
