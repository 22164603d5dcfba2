import type { Burst, ClientControl, EventKind, FaultContext, ScenarioContext } from '../../harness/fault.ts';
import type {
  ClockName,
  DiskFault,
  DiskOperation,
  Link,
  Node,
  NodeActivity,
  Skew,
} from '../../harness/runtime.ts';
import type { MemberRole, ProgressPromise } from '../../harness/system.ts';
import type { LateKinds } from './late-messages.ts';
import type { PowerLoss } from './power-loss.ts';

/**
 * The interface through which a scenario acts on the cluster. Every effect lasts until the scenario undoes it or ends.
 * See {@link scenario}. The implementation is in the directory `steps/`.
 */
export interface ScenarioCluster
  extends
    Pick<FaultContext, 'nodes' | 'random' | 'serves' | 'time'>,
    Pick<ScenarioContext, 'hasElections' | 'successorMs' | 'tolerated'> {
  /** Whether a majority must stay up and connected. */
  readonly keepsMajority: boolean;
  /** Whether the nodes are simulated. */
  readonly isSimulated: boolean;
  /**
   * The factor by which {@link sleep}, {@link next}, {@link leader} and {@link writes} stretch the times that they are
   * given. It is 1 unless the scenario is {@link Fault.pacedByElections | paced by elections}.
   */
  readonly pace: number;
  /** The system's operator commands. See {@link System.admin}. */
  readonly commands: readonly { readonly name: string; readonly atLeader: boolean }[];
  /** Runs one of the {@link commands} at a node, for at most `withinMs`. Resolves with whether it succeeded. */
  command(name: string, at: Node, withinMs: number): Promise<boolean>;
  /** Whether {@link removeMember} is available. */
  readonly hasMembership: boolean;
  /** The failures under which the system promises progress. See {@link System.progress}. */
  readonly progress: ProgressPromise;
  /**
   * Restores the processes and hung disks of these nodes, and the links among them. All other faults remain. Resolves with
   * whether all of the nodes have become ready.
   */
  heal(nodes: readonly Node[]): Promise<boolean>;
  /**
   * Heals a quorum, and waits until it has served reads and writes or its time is up. By default, the quorum consists of
   * the nodes that need the least healing. The other nodes keep their faults, but all changes to clocks and
   * {@link clients} are undone. Every scenario ends with this step if the system promises {@link progress}.
   */
  checkProgress(quorum?: readonly Node[]): Promise<void>;
  /** Checks that no simulated node keeps growing under the current faults. See {@link ProgressControl.checkGrowth}. */
  checkGrowth(): Promise<void>;
  /** Controls the traffic from clients. All changes are undone when the scenario ends. */
  readonly clients: Omit<ClientControl, 'burst'>;
  /** Suspends the processes of the nodes within about a millisecond. Messages sent to them wait in their sockets. */
  pause(...nodes: readonly Node[]): Promise<void>;
  resume(...nodes: readonly Node[]): Promise<void>;
  /**
   * Kills the nodes. If `disk` is {@link tolerated}, some kills are power failures, and some nodes crash again while
   * they restart.
   */
  kill(...nodes: readonly Node[]): Promise<void>;
  /**
   * Kills a node in the given way, which defaults to a power failure of a random kind. `disk` must be
   * {@link tolerated}.
   */
  crash(node: Node, how?: Crash): Promise<void>;
  /** Shuts nodes down gracefully, and kills any that still runs after a second. `stop` must be {@link tolerated}. */
  stop(...nodes: readonly Node[]): Promise<void>;
  /**
   * Makes a node's disk fail or fill up. The failure ends, and the promise resolves, `ms` milliseconds after the first
   * disk operation has failed. The node's program may exit in the meantime, so kill and restart it afterward. `disk`
   * must be {@link tolerated}.
   */
  failDisk(node: Node, ms: number): Promise<void>;
  /**
   * Like {@link failDisk}, but makes reads fail. The node must already have been killed. This method starts it while
   * reads are failing, because most programs read their files only during recovery.
   */
  failRecovery(node: Node, ms: number): Promise<void>;
  /**
   * Makes one kind of operation fail on a node's disk, until the returned function is called. The node's program may
   * exit in the meantime, so kill and restart it afterward. `disk` must be {@link tolerated}.
   */
  breakDisk(node: Node, operation: DiskOperation, trouble: DiskFault): Promise<Undo>;
  /**
   * Makes the disk syncs of the given nodes hang for `ms` milliseconds, and resolves when that time has passed. If a
   * node is built on the protocol kit and is killed right afterward, it loses everything that it wrote during the
   * stall. Does nothing unless pauses are {@link tolerated}.
   */
  stallSyncs(nodes: readonly Node[], ms: number): Promise<void>;
  /**
   * Adds a delay of `ms` milliseconds to every new sync on these nodes. This works on both real and simulated disks.
   * The scenario must list `disk` in its `needs`.
   */
  delaySyncs(nodes: readonly Node[], ms: number): Promise<Undo>;
  /**
   * Makes the syncs of a node hang until the returned function is called, which also restarts a simulated node. For real
   * nodes, the scenario must list `disk` in its `needs`.
   */
  hangDisk(node: Node): Promise<Undo>;
  /**
   * Kills a node after `ms` milliseconds. If the node is built on the protocol kit, everything that it sends to `peers`
   * between this call and the kill stays in its buffers and is lost.
   */
  killWhileSending(node: Node, peers: readonly Node[], ms: number): Promise<void>;
  /**
   * Starts killed nodes and waits until they are ready. If they are not ready after 10 s, the scenario restores the links
   * that it has blocked and starts the other nodes that it has killed, because a node may need them to become ready.
   */
  restart(...nodes: readonly Node[]): Promise<void>;
  /** Drops everything that is sent over the links. */
  cut(links: readonly Link[]): Promise<Undo>;
  /**
   * Holds back the data that is sent over the links, but lets TCP acknowledgments pass. When the returned function is
   * called, all the data is delivered in order.
   */
  hold(links: readonly Link[]): Promise<Undo>;
  /**
   * Picks some message types at random and delays many messages of those types, so that newer messages overtake them.
   * The delays last until this method is called again, or until the returned function is called. Does nothing if a
   * majority must stay connected, or if cutting and holding links is not {@link tolerated}.
   */
  delayMessages(which?: LateKinds): () => void;
  /**
   * Waits up to `withinMs` for a message of a rare kind, delays it by `ms`, and resolves with its sender when the message
   * arrives. Resolves with `undefined` if there was no such message, or if the nodes are not simulated.
   */
  delayRareMessage(ms: number, withinMs: number): Promise<Node | undefined>;
  /**
   * Resets the connection instead of delivering a fraction (`share`) of the data that is sent over the links. `shape`
   * and `connections` must be {@link tolerated}.
   */
  loseReplies(links: readonly Link[], share: number): Promise<Undo>;
  /** Delays everything on the links by `ms` milliseconds. */
  delay(links: readonly Link[], ms: number): Promise<Undo>;
  /**
   * Asks the node `at` to remove `node` from the cluster. Resolves with whether the request was accepted, and never
   * rejects. Removed nodes rejoin when the scenario ends. Requires the system feature `membership`.
   */
  removeMember(node: Node, at: Node): Promise<boolean>;
  /** Resolves with true if the list of the member `at` shows that `node` has been removed. Never rejects. */
  isRemoved(node: Node, at: Node): Promise<boolean>;
  /**
   * Adds a node back to the cluster after {@link removeMember}, or promotes a learner to a voter. The node may be
   * killed and restarted in the process. Resolves with whether it has joined, and a failed attempt is retried when the
   * scenario ends. `onAccepted` is called as soon as the system has accepted the request.
   */
  returnMember(node: Node, as: MemberRole, onAccepted?: () => void): Promise<boolean>;
  /** Makes a clock on the given nodes jump or run at a different speed. */
  skewClock(clock: ClockName, skew: Skew, ...nodes: readonly Node[]): Promise<Undo>;
  /**
   * Sends a test message over each link, and reports which of the messages arrived. Takes about 100 ms if any of them
   * is lost.
   */
  probe(links: readonly Link[]): Promise<readonly boolean[]>;
  sleep(ms: number): Promise<void>;
  /** Waits up to `ms` for an event, and returns the node on which it occurred. See {@link ScenarioContext.next}. */
  next(kind: EventKind, ms: number, at?: NodeActivity): Promise<Node | undefined>;
  /** Makes every idle client invoke an operation immediately. */
  burst(options?: Burst): void;
  /**
   * Calls `look` repeatedly until it returns a value. Aborts the scenario if that takes more than `withinMs`
   * milliseconds.
   */
  until<T>(what: string, look: () => T | undefined | Promise<T | undefined>, withinMs: number): Promise<T>;
  /** Waits until one of the given nodes (by default, any node) is the leader. Paused and dead nodes are not queried. */
  leader(among?: readonly Node[], withinMs?: number): Promise<Node>;
  /** Waits until `count` more writes have been acknowledged. */
  writes(count: number, withinMs?: number): Promise<void>;
  /** Returns the {@link System.rarePaths} that a node has taken so far. The list is always empty in the simulation. */
  rarePathsAt(node: Node): Promise<readonly string[]>;
}

export type Undo = () => Promise<void>;

export type Crash = 'kill' | PowerLoss;

/**
 * Thrown when a scenario times out while waiting for a condition, or when the run's fault phase ends. The scenario then
 * counts as skipped, not as failed.
 */
export class ScenarioAborted extends Error {
  override readonly name = 'ScenarioAborted';
}

/**
 * A handler for `catch` that lets a scenario continue if a condition did not occur in time. It rethrows all other
 * errors.
 */
export function orGiveUp(error: unknown): undefined {
  if (!(error instanceof ScenarioAborted)) throw error;
}

/** Returns the size of a burst that is cheap to simulate, and yet gives every node several concurrent operations. */
export const smallBurst = ({ nodes }: Pick<ScenarioCluster, 'nodes'>): number =>
  Math.max(6, 3 * nodes.length);

/** Returns the links from one node to each of the others. */
export function linksFrom(from: Node, to: readonly Node[]): readonly Link[] {
  return to.filter((node) => node !== from).map((node) => ({ from: from.name, to: node.name }));
}

/** Returns the links to one node from each of the others. */
export function linksTo(to: Node, from: readonly Node[]): readonly Link[] {
  return from.filter((node) => node !== to).map((node) => ({ from: node.name, to: to.name }));
}

/** Returns all links between two groups of nodes, in both directions. */
export function linksBetween(these: readonly Node[], those: readonly Node[]): readonly Link[] {
  return these.flatMap((node) => [...linksFrom(node, those), ...linksTo(node, those)]);
}
