import type { Evidence, FaultContext, Injection } from '../../harness/fault.ts';
import { CLIENTS, type Link } from '../../harness/runtime.ts';
import { confirmed, indeterminate, probed } from './evidence.ts';
import { nothing, once } from './heal.ts';
import { percent } from './link-measurement.ts';
import { chooseLinks, endsOf, nodesOn, repliesTo } from './link-targets.ts';

/**
 * The fraction of messages to drop is chosen from this list. Suppose that an SQL transaction takes n requests. The
 * interesting case is that only the last reply, which confirms the commit, is lost. This is most likely to happen if
 * one reply in n is dropped.
 */
const SHARES = [0.15, 0.2, 0.3];
/**
 * Just before the fault ends, every message is dropped for this many milliseconds. A caller that retries immediately then
 * loses the reply to its retry as well.
 */
const TOTAL_LOSS_MS = 300;
/**
 * How long to wait for the fault to drop its first message, in ms. At first, the fault drops only a fraction of the
 * messages, and the wait lasts up to `some` ms. If none is lost in that time, the fault drops all of them for up to
 * `all` ms.
 */
const TRAFFIC_MS = { some: 500, all: 1500 };
const POLL_MS = 20;
/** How long the probe keeps a connection busy after the fault is healed, in ms. */
const TALK_MS = 100;

/**
 * Injects a fault that replaces some of the requests or replies on a link with a connection reset. It needs no
 * knowledge of the protocol, because it treats every TCP segment with data as a message.
 */
export async function loseMessages(
  context: FaultContext,
  variant: string,
  kind: 'requests' | 'replies',
): Promise<Injection> {
  const { time } = context;
  const share = context.random.fork('how').pick(SHARES);
  const targets = await chooseLinks(context, variant, kind === 'requests');
  if ('none' in targets) return nothing(targets.none);
  const links = kind === 'requests' ? targets.calls : repliesTo(targets.calls);
  if (links.some(({ from }) => from === CLIENTS))
    return nothing(
      'only the requests of services can be lost, because Labrys does not alter the clients’ machine',
    );
  const messages = `${kind} from ${endsOf(links, 'from')} to ${endsOf(links, 'to')}`;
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
   * Waits up to `ms` milliseconds until the fault has dropped a message in the system's own traffic, and returns
   * the number of dropped messages. A dropped reply also proves that the request got through.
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
    return evidenceOfLosses(lost, messages);
  });
  if (evidence.outcome === 'skipped') return { ...nothing(evidence.reason), heal: restore };
  return {
    what: `${percent(share)} of the ${messages} are lost, then all of them just before the fault ends`,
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
}

async function countLost({ network }: FaultContext, links: readonly Link[]): Promise<number> {
  return (await network.countLostReplies?.(links)) ?? 0;
}

function evidenceOfLosses(lost: number, messages: string): Evidence {
  if (lost > 0)
    return confirmed(`${lost} of the ${messages} ${lost === 1 ? 'was' : 'were'} replaced by a reset`);
  const seconds = (TRAFFIC_MS.some + TRAFFIC_MS.all) / 1000;
  return { outcome: 'skipped', reason: `there were too few ${messages} to lose one in ${seconds} s` };
}

async function evidenceOfHeal({ network }: FaultContext, link: Link): Promise<Evidence> {
  const name = `${link.from}→${link.to}`;
  return (await network.holdConnection?.(link, TALK_MS)) === 'held'
    ? confirmed(`${name} carries data again`)
    : indeterminate(`${name} still does not carry data; another fault may be active`);
}
