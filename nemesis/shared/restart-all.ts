import type { Evidence, FaultContext } from '../../harness/fault.ts';
import type { Node } from '../../harness/runtime.ts';
import { evidenceOfState, indeterminate, namesIn } from './evidence.ts';
import { forEachNode } from './for-each-node.ts';

/** The nodes that were running, but not ready, when their latest restart gave up waiting for them. */
const overdue = new WeakSet<Node>();
/** A node that cannot start at all is expected to exit within this many milliseconds. */
const EXITS_WITHIN_MS = 10_000;

/**
 * Restarts nodes in parallel. This is necessary because, if a majority is down, a node may be unable to become ready
 * until the others are up. If the previous attempt has waited in vain for some of them, and another one exits again
 * at once, this attempt fails without waiting for them. The next one does wait, because they may merely be slow.
 */
export async function restartAll(context: FaultContext, nodes: readonly Node[]): Promise<Evidence> {
  const restart = (node: Node): Promise<void> =>
    context.restart(node).catch(async (error: unknown) => {
      if ((await node.state()) === 'running') overdue.add(node);
      throw error;
    });
  const waiting = nodes.filter((node) => overdue.delete(node));
  const late =
    waiting.length === 0 ? await forEachNode(nodes, restart) : await again(context, nodes, waiting, restart);
  const dead = await namesIn(nodes, 'dead');
  if (dead.size > 0) throw new Error(`could not restart: ${late.join('; ') || [...dead].join(' ')}`);
  return late.length > 0
    ? indeterminate(`running, but not ready: ${late.join('; ')}`)
    : evidenceOfState(context.time, nodes, 'running');
}

/** Restarts the nodes like {@link forEachNode}, but begins with those that are not among the `waiting` ones. */
async function again(
  { time }: FaultContext,
  nodes: readonly Node[],
  waiting: readonly Node[],
  restart: (node: Node) => Promise<void>,
): Promise<readonly string[]> {
  const running = await namesIn(waiting, 'running');
  const [later, first] = [true, false].map((is) => nodes.filter(({ name }) => running.has(name) === is)) as [
    Node[],
    Node[],
  ];
  const started = forEachNode(first, restart);
  const soon = Promise.withResolvers<undefined>();
  const timer = time.after(EXITS_WITHIN_MS, () => soon.resolve(undefined));
  const failures = await Promise.race([started, soon.promise]).finally(() => timer.cancel());
  if (failures && (await namesIn(first, 'dead')).size > 0) return failures;
  return (await Promise.all([started, forEachNode(later, restart)])).flat();
}
