import type { Evidence, Fault, FaultContext, Injection } from '../harness/fault.ts';
import { CLIENTS, type Link } from '../harness/runtime.ts';
import { confirmed, indeterminate, probed } from './shared/evidence.ts';
import { nothing, once } from './shared/heal.ts';
import { percent } from './shared/link-measurement.ts';
import { chooseLinks, endsOf, nodesOn, repliesTo } from './shared/link-targets.ts';
import { OCCASIONAL } from './shared/swarm-weights.ts';

/**
 * The shares of replies to lose. Losing all of them also hits every retry. Losing only some lets a conversation of several steps, such as
 * an SQL transaction, reach its commit.
 */
const SHARES = [0.1, 0.25, 0.5, 1];
/** How long to wait for a reply to lose, in ms. */
const TRAFFIC_MS = 2000;
const POLL_MS = 20;
/** How long a probe's connection is kept busy after the heal, in ms. */
const TALK_MS = 100;

/**
 * A request arrives and is carried out, but its caller sees a reset of the connection instead of the reply. The caller cannot know
 * whether the request has taken effect. If it assumes that it has not, and tries again without an idempotency key, the effect occurs twice.
 *
 * The fault needs no knowledge of the protocol: it treats every TCP segment that carries data from the dependency to the caller as a reply.
 */
const lostReply: Fault = {
  name: 'lost-reply',
  about: 'lets requests through on a link, and resets the connection instead of delivering the reply',
  confirmedBy: 'replies of the system itself have been lost',
  needs: ['shape', 'connections'],
  variants: ['link'],
  namedVariants: [CLIENTS],
  swarmWeight: OCCASIONAL,
  async inject(context, variant): Promise<Injection> {
    const share = context.random.fork('how').pick(SHARES);
    const targets = await chooseLinks(context, variant);
    if ('none' in targets) return nothing(targets.none);
    const links = repliesTo(targets.calls);
    const replies = `replies from ${endsOf(links, 'from')} to ${endsOf(links, 'to')}`;
    const before = await countLost(context, links);
    const restore = await context.shape(links.map((link) => ({ ...link, lostReplies: share })));
    const lostSince = async (): Promise<number> => (await countLost(context, links)) - before;
    const evidence = await probed(() => evidenceOfLosses(context, lostSince, replies));
    if (evidence.outcome === 'skipped') return { ...nothing(evidence.reason), heal: restore };
    return {
      what: `${share === 1 ? 'all' : `${percent(share)} of the`} ${replies} are lost`,
      nodes: nodesOn(context, links),
      disables: {},
      evidence,
      heal: once(async () => {
        await restore();
        return await probed(() => evidenceOfHeal(context, links[0] as Link));
      }),
    };
  },
};

export default lostReply;

async function countLost({ network }: FaultContext, links: readonly Link[]): Promise<number> {
  return (await network.countLostReplies?.(links)) ?? 0;
}

/** Wait until a reply of the system itself has been lost, which also shows that its request went through. */
async function evidenceOfLosses(
  { time }: FaultContext,
  lostSince: () => Promise<number>,
  replies: string,
): Promise<Evidence> {
  for (const end = time.now() + TRAFFIC_MS * 1e6; time.now() < end; await time.sleep(POLL_MS)) {
    const lost = await lostSince();
    if (lost > 0)
      return confirmed(`${lost} of the ${replies} ${lost === 1 ? 'was' : 'were'} replaced by a reset`);
  }
  return {
    outcome: 'skipped',
    reason: `there were too few ${replies} to lose one in ${TRAFFIC_MS / 1000} s`,
  };
}

async function evidenceOfHeal({ network }: FaultContext, link: Link): Promise<Evidence> {
  const name = `${link.from}→${link.to}`;
  return (await network.holdConnection?.(link, TALK_MS)) === 'held'
    ? confirmed(`${name} carries data again`)
    : indeterminate(`${name} still carries no data; another fault may be active`);
}
