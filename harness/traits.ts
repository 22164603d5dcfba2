import type { RuntimeName } from './runtime.ts';
import type { System } from './system.ts';

/**
 * The aspects of the nodes' behavior that depend on where they run. The driver consults these traits, and never the
 * name of a runtime. For what can be done to the nodes, see {@link Runtime.capabilities} instead.
 */
export interface RuntimeTraits {
  /**
   * True if time is simulated. The speed of this machine then has no effect on the run, so any timeout or environment
   * error is caused by the system under test. Waiting costs nothing, and a node's output is complete as soon as the
   * node has exited.
   */
  readonly hasVirtualTime: boolean;
  /**
   * True if every kill discards the data that the node has not synced, so adding a disk fault to a kill makes no
   * difference.
   */
  readonly killLosesUnsyncedData: boolean;
  /** True if a node can respond to a request without any time passing. */
  readonly mayAnswerAtOnce: boolean;
  /**
   * True if the nodes report every kind of {@link NodeActivity}, such as writes and syncs. A fault can then wait for an
   * activity even if the nodes have not performed it yet.
   */
  readonly reportsAllActivity: boolean;
  /**
   * True if a node is ready whenever its process is running, so there is no need to check its readiness after a fault.
   */
  readonly isReadyWhileRunning: boolean;
  /** True if the nodes have short timeouts and replace a leader within about 200 ms. Real products take seconds. */
  readonly electsQuickly: boolean;
  /**
   * True if the system may depend on one particular node, even in a cluster of three or more. For example, no other
   * node may be able to take over from the coordinator of a commit.
   */
  readonly mayNeedEveryNode: boolean;
  /**
   * True if only the protocol itself can erase a node's data. It is then harmless to add a node that is still a member,
   * and the protocol's own reports show whether a change of members went wrong.
   */
  readonly erasesItself: boolean;
}

/**
 * Returns the traits of a system's nodes on a runtime. No other code derives traits. They depend on the runtime, and on
 * whether the nodes are built on the protocol kit, which is the case if the system provides its own simulation.
 */
export function traitsOf(runtime: RuntimeName, system: Pick<System, 'simulation'>): RuntimeTraits {
  const isSimulated = runtime === 'sim';
  const isOnKit = system.simulation !== undefined;
  return {
    hasVirtualTime: isSimulated,
    killLosesUnsyncedData: isSimulated && isOnKit,
    mayAnswerAtOnce: isSimulated && isOnKit,
    reportsAllActivity: isSimulated && isOnKit,
    isReadyWhileRunning: isOnKit,
    electsQuickly: isOnKit,
    mayNeedEveryNode: isOnKit,
    erasesItself: isSimulated && isOnKit,
  };
}
