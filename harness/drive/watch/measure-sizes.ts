import type { Recorder } from '../../record/recorder.ts';
import type { Node } from '../../runtime.ts';
import type { Time } from '../../time.ts';
import { withTimeout } from '../timeout.ts';

const intervalMs = 2000;
/**
 * The upper limit on the interval between measurements. Each measurement lists all files, so the interval grows to a
 * twentieth of the elapsed time.
 */
const maxIntervalMs = 15_000;

/**
 * Measures the memory and disk usage of the nodes and records it in the history, until the signal is aborted.
 * Measurements are taken every two seconds at first, and less often later in the run.
 */
export async function measureSizes(
  { time, recorder }: { readonly time: Time; readonly recorder: Recorder },
  nodes: readonly Node[],
  signal: AbortSignal,
): Promise<void> {
  const measured = nodes.filter(({ size }) => size !== undefined);
  const measure = async (node: Node): Promise<void> => {
    const size = await withTimeout(time, intervalMs, undefined, async () => node.size?.());
    if (size === undefined) return;
    const [memory, disk] = [size.memory, size.disk].map((bytes) => Math.round(bytes / 1e6));
    const what = `${node.name} uses ${memory} MB of memory and ${disk} MB of disk space`;
    recorder.annotate('size', what, { nodes: [node.name], details: { ...size } });
  };
  const start = time.now();
  while (measured.length > 0 && !signal.aborted) {
    const elapsedMs = (time.now() - start) / 1e6;
    // Sleep before the first measurement too. An early measurement is not needed, because growth in memory and disk
    // usage is judged only over the second half of a run.
    await time.sleep(Math.min(Math.max(intervalMs, elapsedMs / 20), maxIntervalMs), signal).catch(() => {});
    // Measure one node at a time, so that the nodes are hardly disturbed. A failed measurement is ignored.
    for (const node of measured) if (!signal.aborted) await measure(node).catch(() => {});
  }
}
