import type { Settings } from 'labrys';
import type { RedisConnection } from './connection.ts';

/** How long the replicas may take to acknowledge a write. */
const WAIT_MS = 1000;

/**
 * Wait until as many replicas have acknowledged the last write as the option `wait` requires. After a failure
 * the outcome of the write is unknown: the primary has applied it and keeps it.
 */
export async function waitForReplicas(
  connection: RedisConnection,
  { options }: Settings,
  signal: AbortSignal,
): Promise<void> {
  const enough = Number(options['wait'] ?? 0);
  if (enough === 0) return;
  const replicas = await connection
    .send(['WAIT', `${enough}`, `${WAIT_MS}`], signal)
    .catch((cause: unknown) => {
      throw new Error(`WAIT after a write: ${String(cause)}`, { cause });
    });
  if (Number(replicas) < enough)
    throw new Error(`${String(replicas)} of ${enough} replicas confirmed a write`);
}
