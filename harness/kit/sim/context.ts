import type { NodeActivity } from '../../runtime.ts';
import type { LinkContext } from '../../simulation/context.ts';
import type { Status } from '../kit.ts';

/** The parts of the simulation that a simulated machine uses. */
export interface SimContext extends LinkContext {
  /** The listener for node activity (a write, a sync or a reply). See `Cluster.watchActivity`. */
  readonly onActivity: ((event: NodeActivity, kind: string, node: string) => void) | undefined;
  /**
   * Wraps a callback that will run later, so that it remembers which message is being handled now. If the callback
   * sends any messages, the remembered message is recorded as their cause.
   */
  withCause(callback: () => void): () => void;
  /** Called when a node's role or term has changed. When a leader crashes, its role becomes `other`. */
  roleChanged(id: string, status: Status): void;
  /**
   * Called when a node's code throws an error. `uncaught` means that it was thrown outside a request, which would
   * terminate a real process.
   */
  nodeThrew(id: string, error: unknown, uncaught?: boolean): void;
}
