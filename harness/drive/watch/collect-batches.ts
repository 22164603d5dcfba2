import type { Node } from '../../runtime.ts';
import type { SystemContext } from '../../system.ts';
import type { Readiness } from '../start/ready.ts';
import { withTimeout } from '../timeout.ts';

const intervalMs = 250;
/**
 * The polling interval for simulated nodes of the protocol kit. They can be polled less often than other nodes, because
 * they retain their events even when they are killed.
 */
const simulatedIntervalMs = 3000;
const timeoutMs = 500;

export interface BatchCollection<B> extends Readiness {
  readonly nodes: readonly Node[];
  /** Queries a node for its events since `cursor`, which is the `next` field of its previous batch. */
  readonly ask: (node: Node, cursor: string, context: SystemContext) => Promise<B>;
  /** Called with each batch that arrives. `requested` is the time at which the batch was requested. */
  readonly onBatch: (node: Node, batch: B, requested: number) => void;
  /** Returns a promise that resolves if the next batch is needed sooner than usual. */
  readonly untilNeeded?: (() => Promise<void>) | undefined;
}

/**
 * Polls all nodes for their latest events until the signal is aborted, and then one last time. Nodes are polled four
 * times per second, or every 3 seconds if they are simulated nodes of the protocol kit. A node that does not respond
 * keeps its events for the next poll, but a node that is killed loses the events since its last batch.
 */
export async function collectBatches<B extends { readonly next: string }>(
  { nodes, time, settings, ask, onBatch, untilNeeded }: BatchCollection<B>,
  signal: AbortSignal,
): Promise<void> {
  const cursors = new Map<string, string>();
  const collectFrom = async (node: Node): Promise<void> => {
    const requested = time.now();
    const batch = await withTimeout(time, timeoutMs, undefined, (limit) =>
      ask(node, cursors.get(node.name) ?? '', { settings, time, signal: limit }),
    ).catch(() => undefined);
    if (batch === undefined) return;
    cursors.set(node.name, batch.next);
    onBatch(node, batch, requested);
  };
  const collectAll = () => Promise.all(nodes.map(collectFrom));
  while (!signal.aborted) {
    await collectAll();
    const ms = nodes[0]?.ask ? simulatedIntervalMs : intervalMs;
    await (untilNeeded ? withTimeout(time, ms, signal, untilNeeded) : time.sleep(ms, signal)).catch(() => {});
  }
  await collectAll();
}
