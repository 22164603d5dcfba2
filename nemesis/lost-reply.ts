import type { Evidence, Fault, FaultContext, Injection } from '../harness/fault.ts';
import { CLIENTS, type Link } from '../harness/runtime.ts';
import { confirmed, indeterminate, probed } from './shared/evidence.ts';
import { nothing, once } from './shared/heal.ts';
import { percent } from './shared/link-measurement.ts';
import { chooseLinks, endsOf, nodesOn, repliesTo } from './shared/link-targets.ts';
import { OCCASIONAL } from './shared/swarm-weights.ts';

/**
 * The fraction of replies to drop is chosen from this list. Suppose that an SQL transaction takes n requests. The
 * interesting case is that only the last reply, which confirms the commit, is lost. This is most likely to happen if
 * one reply in n is dropped.
 */
const SHARES = [0.15, 0.2, 0.3];
/**
 * Just before the fault ends, every reply is dropped for this many milliseconds. A caller that retries immediately then
 * loses the reply to its retry as well.
 */
const TOTAL_LOSS_MS = 300;
/**
 * How long to wait for the fault to drop its first reply, in ms. At first, the fault drops only a fraction of the
 * replies, and the wait lasts up to `some` ms. If no reply is lost in that time, the fault drops every reply for up to
 * `all` ms.
 */
const TRAFFIC_MS = { some: 500, all: 1500 };
const POLL_MS = 20;
/** How long the probe keeps a connection busy after the fault is healed, in ms. */
const TALK_MS = 100;

/**
 * Lets a request arrive and be executed, but resets the connection instead of delivering the reply. The caller cannot
 * know whether the request took effect. If the caller assumes that the request failed, and retries without an
 * idempotency key, the effect occurs twice.
 *
 * The fault needs no knowledge of the protocol, because it treats every TCP segment that carries data from the
 * dependency to the caller as a reply.
 */
const lostReply: Fault = {
  name: 'lost-reply',
  about: 'lets requests through, but resets the connection instead of delivering the reply',
  confirmedBy: 'at least one of the system’s own replies was lost',
  needs: ['shape', 'connections'],
  variants: ['link'],
  namedVariants: [CLIENTS],
  swarmWeight: OCCASIONAL,
  async inject(context, variant): Promise<Injection> {
    const { time } = context;
    const share = context.random.fork('how').pick(SHARES);
    const targets = await chooseLinks(context, variant);
    if ('none' in targets) return nothing(targets.none);
    const links = repliesTo(targets.calls);
    const replies = `replies from ${endsOf(links, 'from')} to ${endsOf(links, 'to')}`;
    const before = await countLost(context, links);
    const lose = (lostReplies: number) => context.shape(links.map((link) => ({ ...link, lostReplies })));
    const whileAllAreLost = async <T>(act: () => Promise<T>): Promise<T> => {
      const undo = await lose(1);
      try {
        return await act();
      } finally {
        await undo();
      }
    };
    /**
     * Waits up to `ms` milliseconds until the fault has dropped a reply in the system's own traffic, and returns the
     * number of dropped replies. A dropped reply also proves that the request got through.
     */
    const lostWithin = async (ms: number): Promise<number> => {
      for (const end = time.now() + ms * 1e6; ; await time.sleep(POLL_MS)) {
        const lost = (await countLost(context, links)) - before;
        if (lost > 0 || time.now() >= end) return lost;
      }
    };
    const restore = await lose(share);
    const evidence = await probed(async () => {
      const lost =
        (await lostWithin(TRAFFIC_MS.some)) || (await whileAllAreLost(() => lostWithin(TRAFFIC_MS.all)));
      return evidenceOfLosses(lost, replies);
    });
    if (evidence.outcome === 'skipped') return { ...nothing(evidence.reason), heal: restore };
    return {
      what: `${percent(share)} of the ${replies} are lost, then all of them just before the fault ends`,
      nodes: nodesOn(context, links),
      link: targets.calls[0],
      disables: {},
      evidence,
      heal: once(async () => {
        try {
          await whileAllAreLost(() => time.sleep(TOTAL_LOSS_MS));
        } finally {
          await restore();
        }
        return await probed(() => evidenceOfHeal(context, links[0] as Link));
      }),
    };
  },
};

export default lostReply;

async function countLost({ network }: FaultContext, links: readonly Link[]): Promise<number> {
  return (await network.countLostReplies?.(links)) ?? 0;
}

function evidenceOfLosses(lost: number, replies: string): Evidence {
  if (lost > 0)
    return confirmed(`${lost} of the ${replies} ${lost === 1 ? 'was' : 'were'} replaced by a reset`);
  const seconds = (TRAFFIC_MS.some + TRAFFIC_MS.all) / 1000;
  return { outcome: 'skipped', reason: `there were too few ${replies} to lose one in ${seconds} s` };
}

async function evidenceOfHeal({ network }: FaultContext, link: Link): Promise<Evidence> {
  const name = `${link.from}→${link.to}`;
  return (await network.holdConnection?.(link, TALK_MS)) === 'held'
    ? confirmed(`${name} carries data again`)
    : indeterminate(`${name} still does not carry data; another fault may be active`);
}
