import { type Node, type SystemContext, UsageError } from 'labrys';
import { eventually } from '../../shared/clients/http-api.ts';

/**
 * Returns the error to throw if the nodes are independent servers that do not share their data. If they were tested
 * together, they would look like a single system that loses writes.
 */
export const separateServers = (nodes: readonly Pick<Node, 'name'>[]): UsageError =>
  new UsageError(
    `${nodes.map(({ name }) => name).join(', ')} are separate servers, which do not share their data`,
    {
      hint: `Name the services that belong together, as in --option clients=${nodes[0]?.name}`,
    },
  );

/**
 * How long the servers may take to form a cluster after they have started. For example, a setup job may still have to
 * connect them.
 */
const JOIN_MS = 20_000;

/**
 * Waits until exactly one of the nodes is a primary, and returns that node. Throws {@link separateServers} if there are
 * still several primaries when the timeout expires.
 */
export async function onlyPrimary(
  nodes: readonly Node[],
  context: SystemContext,
  isPrimary: (node: Node) => Promise<boolean>,
): Promise<Node> {
  const began = context.time.now();
  let primaries: readonly Node[] = [];
  await eventually(context, 'a node is a primary', async () => {
    const answers = await Promise.all(nodes.map(isPrimary));
    primaries = nodes.filter((_, i) => answers[i]);
    return primaries.length === 1 || (primaries.length > 1 && context.time.now() - began > JOIN_MS * 1e6);
  });
  if (primaries.length > 1) throw separateServers(primaries);
  return primaries[0] as Node;
}

/**
 * Waits until the predicate `sees` resolves to true for every node, which shows that the nodes share their data. Throws
 * {@link separateServers} if the timeout expires first.
 */
export async function untilAllSee(
  nodes: readonly Node[],
  { time, signal }: SystemContext,
  sees: (node: Node) => Promise<boolean>,
): Promise<void> {
  const end = time.now() + JOIN_MS * 1e6;
  for (const node of nodes)
    while (!(await sees(node).catch(() => false))) {
      if (time.now() > end) throw separateServers(nodes);
      await time.sleep(200, signal);
    }
}
