import { createHash } from 'node:crypto';
import { type Node, type SystemContext, Violation } from 'labrys';

/** How long a difference between servers must last, in ms. */
const LASTING_MS = 1000;

/**
 * Resolves as soon as all nodes have the same data, and throws a {@link Violation} if they differ in the same way twice
 * in a row. A single difference proves nothing, because an operation that timed out long ago may still change the data.
 *
 * @param what the name of the data, for the message
 * @param describeAll returns a phrase for each node, such as `3 rows with the checksum 17`. It must first wait until the
 * nodes have caught up, or else reject.
 */
export async function requireAgreement(
  what: string,
  nodes: readonly Pick<Node, 'name'>[],
  { time, signal }: Pick<SystemContext, 'time' | 'signal'>,
  describeAll: () => Promise<readonly string[]>,
): Promise<void> {
  for (let earlier = ''; ; await time.sleep(LASTING_MS, signal)) {
    const descriptions = await describeAll();
    if (new Set(descriptions).size <= 1) return;
    const all = descriptions.map((description, i) => `${nodes[i]?.name} has ${description}`).join(', ');
    if (all === earlier) throw new Violation(`the servers disagree about ${what}: ${all}`);
    earlier = all;
  }
}

/** Returns a short hash of a value that can be written as JSON. */
export const checksumOf = (value: unknown): string =>
  createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 8);

export const namesOf = (nodes: readonly Node[]): string => nodes.map(({ name }) => name).join(', ');
