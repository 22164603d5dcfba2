import type { StatusLog } from '../../record/status-log.ts';
import type { Node } from '../../runtime.ts';
import type { NodeStatus } from '../../system.ts';
import type { Readiness } from '../start/ready.ts';
import { withTimeout } from '../timeout.ts';

/** The least and the most time between two queries of a node, in milliseconds. */
const INTERVAL_MS = { least: 500, most: 2000 };
const TIMEOUT_MS = 500;
/** The pause after a query is this many times as long as the query, so that queries take little of a node's time. */
const PAUSE_FACTOR = 10;

export interface StatusCollection extends Pick<Readiness, 'system' | 'settings' | 'time'> {
  readonly nodes: readonly Node[];
  readonly statusLog: StatusLog;
}

/**
 * Polls each node's status for the report, until the signal is aborted. A node that does not respond does not delay the
 * others. A system with a message trace reports its states there, and is not polled.
 */
export async function collectStatus(
  { system: { roles, messages }, settings, time, nodes, statusLog }: StatusCollection,
  signal: AbortSignal,
): Promise<void> {
  if (roles === undefined || messages !== undefined) return;
  const follow = async (node: Node): Promise<void> => {
    while (!signal.aborted) {
      const asked = time.now();
      const answer = await withTimeout(time, TIMEOUT_MS, signal, (limit) =>
        roles.of(node, { settings, time, signal: limit }),
      ).catch(() => undefined);
      const { role, term, log }: NodeStatus = typeof answer === 'string' ? { role: answer } : (answer ?? {});
      if (answer) statusLog([{ node: node.name, time: time.now(), isPolled: true, role, term, log }]);
      // A node that has not responded is asked again soon, because it is about to matter when it returns.
      const pauseMs = answer ? (PAUSE_FACTOR * (time.now() - asked)) / 1e6 : 0;
      await time
        .sleep(Math.min(INTERVAL_MS.most, Math.max(INTERVAL_MS.least, pauseMs)), signal)
        .catch(() => {});
    }
  };
  await Promise.all(nodes.map(follow));
}
