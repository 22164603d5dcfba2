import type { Recorder } from '../record/recorder.ts';
import type { Cluster, Node } from '../runtime.ts';
import { exitDescription, lastOutputLines } from '../support/last-output.ts';
import type { Leader } from '../system.ts';
import { endingOf, type NodeEnding } from './node-ending.ts';
import type { Readiness } from './ready.ts';
import { messageOf, withTimeout } from './timeout.ts';
import type { AnnotationArguments } from '../record/annotations.ts';
import { ignoringFullDisk } from '../record/full-disk.ts';

const intervalMs = 200;
/**
 * How often to check that the nodes' processes are still running. This is more expensive than polling for the leader,
 * so it is done less often.
 */
const stateIntervalMs = 1000;
/**
 * While a real node reports that it leads, the others are polled only this often, because their roles rarely change. If
 * the system has no elections, the same interval applies to the leader.
 */
const settledIntervalMs = 1000;
const timeoutMs = 500;
/**
 * The timeout for checking whether a node has restarted. If the response takes longer than this, the restart goes
 * unnoticed.
 */
const restartsTimeoutMs = 10_000;
/**
 * The longest interval between two polls of a node. Nodes that respond slowly are polled less often, up to this limit.
 */
const maxIntervalMs = 1500;

/** Describes a node whose process exited even though no fault had targeted it. */
export interface Crash extends NodeEnding {
  readonly node: string;
  /** The time at which the crash was detected, in nanoseconds since the run began. */
  readonly time: number;
}

export interface NodeMonitorRequest extends Readiness {
  readonly cluster: Cluster;
  readonly recorder: Recorder;
  readonly log: (line: Readonly<Record<string, unknown>>) => void;
  /** Returns whether a fault has killed this node, or may have killed it. */
  readonly mayBeDownByFault: (node: string) => boolean;
  /**
   * Called when all nodes have exited on their own and nothing will restart them. Returns whether the run is going to
   * end now.
   */
  readonly onAllCrashed?: () => boolean;
  /**
   * Returns whether this node is known to be the target of a fault that can kill it. Unlike `mayBeDownByFault`, it does
   * not return true merely because a fault with unknown targets is being injected.
   */
  readonly isTargetOfFault?: (node: string) => boolean;
}

/**
 * Monitors the nodes during a run, and records their role changes and crashes in the history. A node that does not
 * respond does not delay the monitoring of the others.
 */
export class NodeMonitor {
  readonly crashes: Crash[] = [];
  readonly #request: NodeMonitorRequest;
  readonly #dead = new Set<string>();
  /** The nodes that have been queried for the leader and have not responded yet. */
  readonly #pending = new Set<Node>();
  /** The earliest time at which each node may be polled again, in nanoseconds since the run began. */
  readonly #dueAt = new Map<Node, number>();
  /** The time at which each node was last polled, in nanoseconds since the run began. */
  readonly #askedAt = new Map<Node, number>();
  /**
   * The leaders that each node reported in its latest response. A node has no entry if the latest request to it failed.
   */
  readonly #answers = new Map<Node, readonly Leader[]>();
  #leaders = new Map<string, Leader>();
  /** For each node, whether it was a leader when it first reported its role. */
  readonly #ledAtFirst = new Map<string, boolean>();
  readonly #haveLed = new Set<string>();
  #loggedSilence = false;
  #isRunOver = false;

  constructor(request: NodeMonitorRequest) {
    this.#request = request;
  }

  /**
   * The nodes that were leaders at the start of the run. There can be several, for example if the system has one leader
   * per shard.
   */
  get firstLeaders(): readonly string[] {
    return [...this.#ledAtFirst].flatMap(([node, leads]) => (leads ? node : []));
  }

  get hasLeaderChanged(): boolean {
    return this.#haveLed.size > 1;
  }

  /** Returns whether this node is the leader, and no other node has been a leader during the run. */
  isFirstLeader(node: string): boolean {
    return !this.hasLeaderChanged && this.#leaders.has(node);
  }

  #noteFirstRole(node: string, leads: boolean): void {
    if (!this.#ledAtFirst.has(node)) this.#ledAtFirst.set(node, leads);
  }

  /** Monitors the nodes until the signal is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    const { cluster, system, time } = this.#request;
    const unwatch = (system.leaders && cluster.watchRoles)?.((node, role, term) => {
      if (signal.aborted) return;
      this.#noteFirstRole(node, role === 'leader');
      if (role === 'leader') this.#leaders.set(node, { node, term });
      else this.#leaders.delete(node);
      this.#onRoleTaken(node, role, term);
    });
    // By now, every node that has a role has reported it. Record the remaining nodes as not having started as leaders,
    // even if `leader` turns out to be the first role that they report.
    if (unwatch) for (const { name } of cluster.nodes) this.#noteFirstRole(name, false);
    try {
      let checkedAt = time.now();
      while (!signal.aborted) {
        if (!cluster.watchRoles && system.leaders) this.#pollLeaders(signal);
        if (time.now() - checkedAt >= stateIntervalMs * 1e6) {
          await this.detectCrashes();
          checkedAt = time.now();
        }
        await time.sleep(intervalMs, signal).catch(() => {});
      }
    } finally {
      unwatch?.();
    }
  }

  /**
   * Queries the given nodes for the current leaders, with a separate timeout for each node. Rejects if no node
   * responds.
   */
  async leaders(
    signal: AbortSignal,
    among: readonly Node[] = this.#request.cluster.nodes,
    limitMs = timeoutMs,
  ): Promise<readonly Leader[]> {
    const { system, settings, time } = this.#request;
    const { leaders } = system;
    if (!leaders) return [];
    // Use the roles that are already known. Querying the nodes would take milliseconds, so a fault that waited for a
    // trigger would be injected too late.
    if (this.#request.cluster.watchRoles) {
      const states = await Promise.all(among.map((node) => node.state()));
      return among.flatMap(({ name }, i) => (states[i] === 'running' && this.#leaders.get(name)) || []);
    }
    const requests = among.map((node) =>
      withTimeout(time, limitMs, signal, (limit) => leaders([node], { settings, time, signal: limit })),
    );
    const answers = await Promise.allSettled(requests);
    if (answers.every(({ status }) => status === 'rejected')) await Promise.all(requests);
    return answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []));
  }

  /** Queries the given nodes for their roles, and resolves with the nodes that report `role`. */
  async inRole(role: string, signal: AbortSignal, among: readonly Node[]): Promise<readonly Node[]> {
    const { system, settings, time } = this.#request;
    const { roles } = system;
    if (!roles) return [];
    const reported = await Promise.all(
      among.map((node) =>
        withTimeout(time, timeoutMs, signal, (limit) =>
          roles.of(node, { settings, time, signal: limit }),
        ).catch(() => undefined),
      ),
    );
    return among.filter((_, i) => reported[i] === role);
  }

  /**
   * Polls the nodes for the leader. Each node has at most one request outstanding, so an unresponsive node does not
   * delay the others. The requests are spaced so that they take at most a tenth of a node's time. On a busy machine,
   * they would otherwise use more CPU time than the operations do.
   */
  #pollLeaders(signal: AbortSignal): void {
    const { cluster, system, time, traits } = this.#request;
    for (const node of cluster.nodes) {
      const askedAt = time.now();
      if (this.#pending.has(node) || askedAt < (this.#dueAt.get(node) ?? 0)) continue;
      const answer = this.#answers.get(node);
      const isSettled = this.#leaders.size > 0 && answer && (answer.length === 0 || system.fixedLeader);
      const isRecent = askedAt < (this.#askedAt.get(node) ?? 0) + settledIntervalMs * 1e6;
      if (isSettled && isRecent && !traits.hasVirtualTime) continue;
      this.#askedAt.set(node, askedAt);
      this.#pending.add(node);
      void this.leaders(signal, [node])
        .then(
          (found) => {
            this.#loggedSilence = false;
            this.#answers.set(node, found);
            this.#noteFirstRole(
              node.name,
              found.some((leader) => leader.node === node.name),
            );
            this.#dueAt.set(node, askedAt + Math.min(10 * (time.now() - askedAt), maxIntervalMs * 1e6));
          },
          (error: unknown) => {
            this.#answers.delete(node);
            // Log this once per outage rather than on every poll.
            if (this.#answers.size === 0 && !this.#loggedSilence && !signal.aborted) {
              this.#request.log({ message: 'no node reported a leader', error: messageOf(error) });
              this.#loggedSilence = true;
            }
          },
        )
        .then(() => {
          this.#pending.delete(node);
          if (!signal.aborted) this.#annotateLeaderChanges();
        });
    }
  }

  #annotateLeaderChanges(): void {
    const current = new Map([...this.#answers.values()].flat().map((leader) => [leader.node, leader]));
    for (const [node] of this.#leaders)
      if (!current.has(node)) this.#annotateRole(node, 'is no longer the leader', 'other');
    for (const { node, term } of current.values()) {
      const before = this.#leaders.get(node);
      if (before === undefined || before.term !== term) this.#onRoleTaken(node, 'leader', term);
    }
    this.#leaders = current;
  }

  #onRoleTaken(node: string, role: string, term: number | undefined): void {
    if (role === 'leader') this.#haveLed.add(node);
    const what =
      role === 'leader'
        ? 'is the leader'
        : role === 'other'
          ? 'is no longer the leader'
          : `reports its role as ${role}`;
    this.#annotateRole(node, term === undefined ? what : `${what} in term ${term}`, role, term);
  }

  #annotateRole(node: string, what: string, role: string, term?: number): void {
    this.#annotate('role', `${node} ${what}`, { nodes: [node], details: { role, term } });
  }

  /** Records a crash for every node that has exited since the last call, unless a fault may have killed it. */
  async detectCrashes(): Promise<void> {
    const { cluster, time, mayBeDownByFault } = this.#request;
    const found = await Promise.all(
      cluster.nodes.map(async (node: Node) => {
        if (node.hasRestarted && (await this.#hasRestarted(node)))
          return { node: node.name, ...(await endingOf(node, this.#request)) };
        if (mayBeDownByFault(node.name)) return void this.#dead.delete(node.name);
        const state = await withTimeout(time, timeoutMs, undefined, () => node.state()).catch(
          () => undefined,
        );
        // Check again, because a fault may have killed the node while its state was being queried.
        if (state === undefined || mayBeDownByFault(node.name)) return;
        if (state !== 'dead') return void this.#dead.delete(node.name);
        if (this.#dead.has(node.name)) return;
        this.#dead.add(node.name);
        return { node: node.name, ...(await endingOf(node, this.#request)) };
      }),
    );
    if (cluster.nodes.every(({ name, restartedBy }) => this.#dead.has(name) && restartedBy === undefined))
      this.#isRunOver = this.#request.onAllCrashed?.() === true;
    for (const crash of found)
      if (crash)
        this.recordCrash(crash, `${crash.node} crashed unexpectedly${exitDescription(crash.exitStatus)}`);
  }

  /**
   * Returns whether the node exited on its own, rather than because of a fault, and was then started again by a restart
   * policy.
   */
  async #hasRestarted(node: Node): Promise<boolean> {
    const { time, mayBeDownByFault, isTargetOfFault } = this.#request;
    const isTarget = isTargetOfFault?.(node.name) ?? false;
    // Do not ask whether the node has restarted until the targets of the current fault are known. No restart is missed,
    // because the node's restart flag stays set until it is read.
    if (mayBeDownByFault(node.name) && !isTarget) return false;
    const asked = withTimeout(time, restartsTimeoutMs, undefined, async () => node.hasRestarted?.());
    return (await asked.catch(() => false)) === true && !isTarget;
  }

  /**
   * Records a crash in the history, and reports it to the user immediately. Only the first crash is shown with the
   * node's output.
   */
  recordCrash(crash: Omit<Crash, 'time'>, what: string): void {
    const { time, traits, log } = this.#request;
    const { node, exitStatus, lastLines } = crash;
    const count = this.crashes.push({ ...crash, time: time.now() });
    log({ node, message: 'crashed unexpectedly', ...exitStatus, lastLines });
    this.#annotate('crash', what, { nodes: [node], details: { ...exitStatus, lastLines } });
    // Do not print the crash in a simulation or after the run has ended, because the verdict follows immediately and
    // shows the crash anyway.
    if (traits.hasVirtualTime || this.#isRunOver) return;
    for (const progress of count === 1 ? lastOutputLines(what, lastLines) : [what]) log({ progress });
  }

  #annotate(...annotation: AnnotationArguments): void {
    ignoringFullDisk(() => this.#request.recorder.annotate(...annotation));
  }
}
