import type { Evidence, Fault, FaultContext, Injection } from '../../harness/fault.ts';
import { CLIENTS, type Link, type Network, type Shaping } from '../../harness/runtime.ts';
import { confirmed, indeterminate, probed } from './evidence.ts';
import { nothing, once } from './heal.ts';
import { chooseLinks, endsOf, nodesOn, repliesTo, targetsLinks } from './link-targets.ts';
import { allLinks } from './shapes.ts';
import { randomTargets, targetVariants } from './targets.ts';
import { RARE } from './swarm-weights.ts';

/** Describes a fault that degrades links in a particular way. */
export interface LinkFaultSpec extends Pick<Fault, 'name' | 'about' | 'confirmedBy' | 'swarmWeight'> {
  /** Chooses the strength of the degradation at random. */
  draw(random: FaultContext['random']): Degradation;
}

export interface Degradation {
  readonly shaping: Shaping;
  /** Describes the degradation. `traffic` identifies the affected traffic, as in `traffic from n2`. */
  says(traffic: string): string;
  /** Probes a link and reports whether it shows this degradation. */
  look(network: Required<Network>, link: Link): Promise<LinkState>;
}

/**
 * The result of probing one link. The state `dead` means that nothing arrived, so the probe cannot tell whether the
 * link is degraded.
 */
export interface LinkState {
  readonly state: 'normal' | 'degraded' | 'dead';
  readonly saw: string;
}

const NO_LINKS = 'a single node has no links to others';

/** The default value for `confirmedBy`, which explains how a link fault is confirmed. */
const packetTrains =
  'bursts of test packets are sent over some of the affected links, before and during the fault';

/** How many of the degraded links are probed. A single call degrades all of them, so checking a sample is enough. */
const SAMPLE = 3;

/**
 * How many times a link is probed again if nothing gets through. Another fault may be taking the link down and up, so a
 * later attempt can succeed.
 */
const RETRIES = 8;
const RETRY_MS = 70;

/**
 * Creates a fault that degrades the links of one node, several nodes, the leader or all nodes. It affects outgoing
 * traffic, incoming traffic or both. A sample of the links is probed before the fault, during it, and after it is
 * healed.
 */
export function linkFault({
  name,
  about,
  confirmedBy = packetTrains,
  swarmWeight = RARE,
  draw,
}: LinkFaultSpec): Fault {
  return {
    name,
    about,
    confirmedBy,
    needs: ['shape'],
    swarmWeight,
    variants: targetVariants,
    namedVariants: ['link', CLIENTS],
    whySkipped: (variant, { nodes }) => (nodes === 1 && !targetsLinks(variant) ? NO_LINKS : undefined),
    async inject(context, variant): Promise<Injection> {
      const { shaping, says, look } = draw(context.random.fork('how'));
      const targets = await (targetsLinks(variant) ? repliesOnLinks : linksOfNodes)(context, variant);
      if ('none' in targets) return nothing(targets.none);
      const { links, names, traffic, call } = targets;
      const network = context.network as Required<Network>; // This cast is safe because the fault requires the capability `shape`.
      const probeAll = async (at: readonly Link[]) =>
        await Promise.all(at.map(async (link) => ({ link, ...(await look(network, link)) })));
      const probeWithRetries = async (at: readonly Link[]) => {
        let seen = await probeAll(at);
        // When another fault stops delaying a link, the packets in transit are delivered early, including the probe's.
        if (seen.some(({ state }) => state === 'normal')) seen = await probeAll(at);
        for (let left = RETRIES; left > 0 && seen.some(({ state }) => state === 'dead'); left--) {
          await context.time.sleep(RETRY_MS);
          const dead = seen.filter(({ state }) => state === 'dead').map(({ link }) => link);
          seen = [...seen.filter(({ state }) => state !== 'dead'), ...(await probeAll(dead))];
        }
        return seen;
      };
      const sample = context.random.shuffle(links).slice(0, SAMPLE);
      const before = await probeAll(sample).catch(() => undefined);
      const fit = before?.filter(({ state }) => state === 'normal').map(({ link }) => link) ?? [];
      if (before !== undefined && fit.length === 0) return nothing(`already degraded: ${said(before)}`);
      const restore = await context.shape(links.map((link) => ({ ...link, ...shaping })));
      return {
        what: says(traffic),
        nodes: names,
        link: call,
        disables: {},
        evidence: await probed(async () => evidenceOf(await probeWithRetries(fit), 'degraded')),
        heal: once(async () => {
          await restore();
          return await probed(async () => evidenceOf(await probeAll(fit), 'normal'));
        }),
      };
    },
  };
}

const direction = {
  sends: 'traffic from',
  hears: 'traffic to',
  'sends and hears': 'traffic to and from',
} as const;

/**
 * The links to degrade, the nodes that count as affected, and a description such as `traffic from n2`. If there are no
 * suitable links, `none` gives the reason.
 */
type Affected =
  | {
      readonly links: readonly Link[];
      readonly names: readonly string[];
      readonly traffic: string;
      readonly call?: Link | undefined;
    }
  | { readonly none: string };

async function linksOfNodes(context: FaultContext, variant: string): Promise<Affected> {
  const ways = context.random.pick(['sends', 'hears', 'sends and hears'] as const);
  // Degraded links still work, so any number of nodes can be targeted without losing the majority.
  const targets = await randomTargets({ ...context, quorum: 'always' }, variant);
  if ('none' in targets) return targets;
  const names = targets.nodes.map((node) => node.name);
  const [sends, hears] = [ways !== 'hears', ways !== 'sends'];
  const links = allLinks(context.nodes.map(({ name }) => name)).filter(
    ({ from, to }) => (sends && names.includes(from)) || (hears && names.includes(to)),
  );
  if (links.length === 0) return { none: NO_LINKS };
  return { links, names, traffic: `${direction[ways]} ${names.join(' ')}` };
}

/**
 * Chooses the links to degrade for a variant that specifies a caller and a service, such as `api..db`. Only the
 * direction from the service back to the caller is degraded, so nothing has to be changed on the clients' machine.
 * Every call is still affected, because even the acknowledgments of its request travel in that direction.
 */
async function repliesOnLinks(context: FaultContext, variant: string): Promise<Affected> {
  const targets = await chooseLinks(context, variant);
  if ('none' in targets) return targets;
  const links = repliesTo(targets.calls);
  return {
    links,
    call: targets.calls[0],
    names: nodesOn(context, links),
    traffic: `traffic from ${endsOf(links, 'from')} to ${endsOf(links, 'to')}`,
  };
}

function evidenceOf(
  looks: readonly (LinkState & { readonly link: Link })[],
  wanted: LinkState['state'],
): Evidence {
  if (looks.length === 0) return indeterminate('the state of its links before the fault is unknown');
  const others = looks.filter(({ state }) => state !== wanted);
  return others.length === 0
    ? confirmed(said(looks))
    : indeterminate(`${said(others)}${wanted === 'normal' ? '; another fault may be active' : ''}`);
}

const said = (looks: readonly (LinkState & { readonly link: Link })[]): string =>
  looks.map(({ link: { from, to }, saw }) => `${from}→${to} ${saw}`).join(', ');
