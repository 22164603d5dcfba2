import type { FaultContext } from '../../harness/fault.ts';
import { logUniform } from '../../harness/random.ts';
import { repliesTo } from './link-targets.ts';

/** The limits of the delay of each link, in milliseconds. They differ among the links, so that different steps become the slowest. */
const DELAY_MS = [40, 300] as const;
/** How long the replies are delayed before the fault, in milliseconds. */
const LEAD_MS = 1000;

/**
 * Calls `act` at a moment when a service is likely to have unfinished work. Two steps of a job, such as a commit and the message that
 * announces it, are often only a millisecond apart, and a queue is usually empty, so a kill at a random time would rarely lose anything.
 * Therefore the service and its callers first get late replies from their other dependencies. If the runtime cannot delay replies, `act`
 * is called at once.
 */
export async function whileWaiting<T>(
  { network, shape, time, random }: FaultContext,
  node: string,
  act: () => Promise<T>,
): Promise<T> {
  const delays = random.fork('delays');
  const delayReplies = async () => {
    const inUse = (await network.connections?.()) ?? [];
    const waiting = new Set([node, ...inUse.filter(({ to }) => to === node).map(({ from }) => from)]);
    const replies = repliesTo(inUse.filter(({ from, to }) => waiting.has(from) && to !== node));
    if (replies.length === 0) return undefined;
    return await shape(replies.map((link) => ({ ...link, delayMs: logUniform(...DELAY_MS, delays) })));
  };
  // The kernel of this machine may be unable to shape links.
  const restore = await delayReplies().catch(() => undefined);
  if (restore === undefined) return await act();
  try {
    await time.sleep(LEAD_MS);
    return await act();
  } finally {
    await restore();
  }
}
