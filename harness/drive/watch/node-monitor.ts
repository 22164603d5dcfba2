import { inspect } from 'node:util';
import { UsageError } from '../../errors.ts';
import { truncate } from '../../support/truncate.ts';
import type { Recorder } from '../../record/recorder.ts';
import type { Cluster, Node } from '../../runtime.ts';
import type { Leader } from '../../system.ts';
import type { Readiness } from '../start/ready.ts';
import { messageOf, withTimeout } from '../timeout.ts';
import type { AnnotationArguments } from '../../record/annotations.ts';
import { ignoringFullDisk } from '../../record/full-disk.ts';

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
 * The longest interval between two polls of a node. Nodes that respond slowly are polled less often, up to this limit.
 */
const maxIntervalMs = 1500;

export interface NodeMonitorRequest extends Readiness {
  readonly cluster: Cluster;
  readonly recorder: Recorder;
  readonly log: (line: Readonly<Record<string, unknown>>) => void;
  /** Checks whether a node has crashed. Never rejects. */
  readonly detectCrashes: () => Promise<void>;
}

/**
 * Monitors the nodes during a run, records their role changes in the history, and has them checked for crashes. A node
 * that does not respond does not delay the monitoring of the others.
 */
export class NodeMonitor {
  readonly #request: NodeMonitorRequest;
  readonly #misused = new AbortController();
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
    let detection: Promise<void> | undefined;
    try {
      let checkedAt = time.now();
      while (!signal.aborted) {
        if (!cluster.watchRoles && system.leaders) this.#pollLeaders(signal);
        if (time.now() - checkedAt >= stateIntervalMs * 1e6) {
          checkedAt = Infinity;
          // Reading a core dump takes seconds, and must not delay the polls.
          detection = this.#request.detectCrashes().then(() => void (checkedAt = time.now()));
        }
        await time.sleep(intervalMs, signal).catch(() => {});
      }
    } finally {
      unwatch?.();
      await detection;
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
    return answers.flatMap((answer) => (answer.status === 'fulfilled' ? this.#validated(answer.value) : []));
  }

  /** Is aborted with a {@link UsageError} if the system's `leaders` returns something other than a list of leaders. */
  get misused(): AbortSignal {
    return this.#misused.signal;
  }

  #validated(answer: readonly Leader[]): readonly Leader[] {
    const { cluster, system } = this.#request;
    const isLeader = (one: Partial<Leader> | undefined): boolean =>
      typeof one?.node === 'string' && typeof (one.term ?? 0) === 'number';
    if (Array.isArray(answer) && answer.every(isLeader)) return answer;
    const found = truncate(inspect(answer, { depth: 1, breakLength: Infinity }), 80);
    this.#misused.abort(
      new UsageError(`${system.name}: \`leaders\` returned ${found}`, {
        hint: `It must return a list such as [{ node: '${cluster.nodes[0]?.name}', term: 3 }], or [] if none of the given nodes is a leader. The term is optional.`,
      }),
    );
    return [];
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
    const names = reported.map((answer) => (typeof answer === 'object' ? answer?.role : answer));
    return among.filter((_, i) => names[i] === role);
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
      const since = traits.hasVirtualTime ? undefined : this.#askedAt.get(node);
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
          if (!signal.aborted) this.#annotateLeaderChanges(since);
        });
    }
  }

  /** @param since the time of the previous poll of the node that has just responded */
  #annotateLeaderChanges(since: number | undefined): void {
    const current = new Map([...this.#answers.values()].flat().map((leader) => [leader.node, leader]));
    for (const [node] of this.#leaders)
      if (!current.has(node)) this.#annotateRole(node, 'is no longer the leader', 'other');
    for (const { node, term } of current.values()) {
      const before = this.#leaders.get(node);
      if (before === undefined || before.term !== term) this.#onRoleTaken(node, 'leader', term, since);
    }
    this.#leaders = current;
  }

  #onRoleTaken(node: string, role: string, term: number | undefined, since?: number): void {
    if (role === 'leader') this.#haveLed.add(node);
    const what =
      role === 'leader'
        ? 'is the leader'
        : role === 'other'
          ? 'is no longer the leader'
          : `reports its role as ${role}`;
    this.#annotateRole(node, term === undefined ? what : `${what} in term ${term}`, role, term, since);
  }

  #annotateRole(node: string, what: string, role: string, term?: number, since?: number): void {
    this.#annotate('role', `${node} ${what}`, {
      nodes: [node],
      details: { role, term, ...(since !== undefined && { since }) },
    });
  }

  #annotate(...annotation: AnnotationArguments): void {
    ignoringFullDisk(() => this.#request.recorder.annotate(...annotation));
  }
}
