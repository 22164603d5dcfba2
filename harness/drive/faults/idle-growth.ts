import type { Node } from '../../runtime.ts';
import type { Time } from '../../time.ts';

/** The time until the second measurement. It doubles with each later one. */
const FIRST_MS = 500;
/** A node must grow for this long. By then, most queues that have a limit are full. */
export const GROWTH_MS = 128_000;
/** Slower growth is ignored, because a log of heartbeats or elections can explain it. */
const BYTES_PER_SECOND = 1000;

/**
 * Measures simulated nodes that get no requests, for as long as one of them keeps growing. Without requests, a node has no
 * new data to store, so it needs no allowance for each operation. Resolves with a description of any growth that has not
 * stopped after {@link GROWTH_MS}.
 */
export async function idleGrowth(nodes: readonly Node[], time: Time): Promise<string | undefined> {
  const sizeOf = async (node: Node): Promise<number> => (await node.size?.())?.memory ?? NaN;
  const growing = new Map<Node, { readonly first: number; last: number }>();
  for (const node of nodes) {
    const size = await sizeOf(node);
    if (size >= 0) growing.set(node, { first: size, last: size });
  }
  for (let waitedMs = 0; waitedMs < GROWTH_MS && growing.size > 0;) {
    const ms = Math.min(Math.max(FIRST_MS, waitedMs), GROWTH_MS / 8);
    await time.sleep(ms);
    waitedMs += ms;
    for (const [node, sizes] of growing) {
      const size = await sizeOf(node);
      if (size - sizes.last >= (BYTES_PER_SECOND * ms) / 1000) sizes.last = size;
      else growing.delete(node);
    }
  }
  const [found] = growing;
  if (found === undefined) return undefined;
  const [{ name }, { first, last }] = found;
  return (
    `the state of ${name} grew from ${Math.ceil(first / 1e3)} kB to ${Math.ceil(last / 1e3)} kB in ${GROWTH_MS / 1000} s without any request, ` +
    `and was still growing at ${(time.now() / 1e9).toFixed(3)} s. Does it keep data for a node that does not respond? ` +
    "If the growth has a limit, declare `limits: { growth: 'any' }`"
  );
}
