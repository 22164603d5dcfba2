import type { FaultContext } from '../../harness/fault.ts';
import { logUniform } from '../../harness/random.ts';
import type { ShapedLink } from '../../harness/runtime.ts';

/** The limits of the delay of the replies to the service, in milliseconds. Each link has its own, so that different steps become the slowest. */
const DELAY_MS = [40, 300] as const;
/** How long the replies are delayed before the fault, in milliseconds. */
const LEAD_MS = 1000;

/**
 * Calls `act` at a moment when a service is likely to have unfinished work, because a kill at a random time would rarely lose anything.
 * If the runtime cannot delay replies, `act` is called at once.
 *
 * - Two steps of a job, such as a commit and the message that announces it, are often only a millisecond apart. So the service first
 *   gets late replies from its dependencies.
 * - A queue is usually empty. So each worker that calls the service first has to wait for one of its other dependencies.
 */
export async function whileWaiting<T>(
  context: FaultContext,
  node: string,
  act: () => Promise<T>,
): Promise<T> {
  const delayReplies = async () => {
    const links = await delayedLinks(context, node);
    return links.length > 0 ? await context.shape(links) : undefined;
  };
  // The kernel of this machine may be unable to shape links.
  const restore = await delayReplies().catch(() => undefined);
  if (restore === undefined) return await act();
  try {
    await context.time.sleep(LEAD_MS);
    return await act();
  } finally {
    await restore();
  }
}

async function delayedLinks(context: FaultContext, node: string): Promise<readonly ShapedLink[]> {
  const random = context.random.fork('delays');
  const inUse = (await context.network.connections?.()) ?? [];
  const dependenciesOf = (caller: string): readonly string[] =>
    inUse.filter(({ from }) => from === caller).map(({ to }) => to);
  const workers = context.nodes.filter(
    (one) => !context.serves(one) && dependenciesOf(one.name).includes(node),
  );
  return [
    ...dependenciesOf(node).map((from) => ({ from, to: node, delayMs: logUniform(...DELAY_MS, random) })),
    ...workers.flatMap(({ name }) => {
      const others = dependenciesOf(name).filter((one) => one !== node);
      // Successive faults of this node take them in turn.
      const from = others[Math.floor(context.turn / context.nodes.length) % others.length];
      return from === undefined ? [] : [{ from, to: name, delayMs: LEAD_MS }];
    }),
  ];
}
