import {
  isMaintenance,
  isScenario,
  type FrozenFaults,
  type Members,
  type ProgressControl,
} from '../../fault.ts';
import { PROGRESS } from '../../known-problem.ts';
import { majorityOf } from '../../quorum.ts';
import type { AnnotationArguments } from '../../record/annotations.ts';
import type { Node } from '../../runtime.ts';
import { PROGRESS_PROMISES, progressOf, type ProgressPromise } from '../../system.ts';
import { GROWTH_MS, idleGrowth } from './idle-growth.ts';
import type { Access, Load } from '../load/load.ts';
import type { NodeMonitor } from '../watch/node-monitor.ts';
import type { NodeReports } from '../watch/node-reports.ts';
import { extendedWhileBusy, isOverloaded, MAX_SLOWDOWN, readySeconds } from '../start/ready.ts';
import type { DriveRequest } from '../request.ts';
import {
  describeService,
  describeStall,
  explainStall,
  failuresOf,
  kindOfStall,
  type Stall,
} from './explain-stall.ts';
import { Voters } from './voters.ts';

const ACCESSES = ['read', 'write'] as const;
/** The interval between two probes of a node is a third of the time waited so far, within these limits. */
const PROBE_MS = { least: 25, most: 500 } as const;
/** The first fault waits at most this long until every node has served a read and a write. */
const CONTROL_MS = 1000;
/** The ordinary load runs for at most this long while the check waits for a write. */
const LOAD_MS = 1000;
/** A stall is not blamed on the system if clients give up sooner than this, or have left it more operations to work off. */
const [LEAST_DEADLINE_MS, MOST_BACKLOG] = [1000, 200];

export interface ProgressCheckRequest extends DriveRequest {
  readonly monitor: NodeMonitor;
  readonly reports: NodeReports;
  readonly members: Members | undefined;
  readonly load: () => Load;
  readonly hasNoOtherFault: () => boolean;
  readonly hasClientFailedSince: (time: number) => boolean;
}

/** What became of one kind of operation at one node. Times are in nanoseconds. */
interface Service {
  /** The time at which the latest successful operation was invoked. */
  servedAt: number;
  /** The time at which the latest unsuccessful operation ended. */
  failedAt: number;
  error?: string;
}

/** The result of waiting for a requirement. With `unknown`, the faults changed or the clients did not keep trying. */
type Waited = Stall | 'served' | 'unknown';

/** Returns whether a test has a scenario that checks progress. Applications and job queues have no quorum to check. */
export function checksProgress({ system, settings, workload, faults, plan }: DriveRequest): boolean {
  if (workload.hasProperties || workload.callbacks || plan.faults.length === 0) return false;
  const isPromised = progressOf(system, settings.options) !== 'none';
  return faults.some((one) => one.forQuorums || (isPromised && isScenario(one) && !isMaintenance(one)));
}

/**
 * Checks that a healthy quorum serves clients while the faults of the other nodes remain, as the liveness mode of
 * TigerBeetle's simulator does. The check after the final healing cannot do that, because healing cures most stalls.
 *
 * ```
 *  faults │ freeze │ reads, without writes │ writes │ new log entries │ faults
 * ```
 *
 * Each of the three steps ends as soon as it has succeeded, so a correct system loses little time. A stall is a violation
 * only if the system promises progress under such failures. See docs/reference/progress.md.
 */
export class ProgressCheck implements ProgressControl {
  readonly promise: ProgressPromise;
  readonly voters: Voters;
  readonly #request: ProgressCheckRequest;
  /** The nodes to which clients connect. */
  readonly #services: ReadonlyMap<string, Record<Access, Service>>;
  /** The kinds of operation that every node served before the first fault. Only these are required of each member. */
  #ofEveryNode: readonly Access[] | undefined;
  /** The number of times that a fault or an exit has changed the cluster. */
  #changes = 0;
  /** The value of {@link #changes} during the latest stall. */
  #stalledAt = -1;
  /** The value of {@link #changes} when the system last served under failures that its promise covers. */
  #keptAt = -1;
  #signal = AbortSignal.abort();
  #askForReports = (): void => {};
  /** The value of {@link #unsettled} when a quorum last served, and its increase until the current check began. */
  #settled = 0;
  #backlog = 0;
  #isChecking = false;
  /** True once a promise has been broken. Further checks would only repeat that. */
  #isOver = false;

  constructor(request: ProgressCheckRequest) {
    const { system, settings, cluster, faults, members } = request;
    this.#request = request;
    this.promise = faults.some((one) => one.outsideFaultModel)
      ? 'none'
      : progressOf(system, settings.options);
    this.voters = new Voters(cluster.nodes, members);
    const unused = (): Service => ({ servedAt: -Infinity, failedAt: -Infinity });
    const served = cluster.nodes.filter((node) => system.serves?.(node) ?? true);
    this.#services = new Map(served.map(({ name }) => [name, { read: unused(), write: unused() }]));
  }

  /** The longest time by which the checks can prolong a scenario, in milliseconds. */
  get longestMs(): number {
    const { system, time } = this.#request;
    return 2000 * readySeconds(system, time) + 4 * MAX_SLOWDOWN * this.#limitMs + GROWTH_MS;
  }

  /** Allows checks until the signal is aborted. */
  begin(signal: AbortSignal): void {
    this.#signal = signal;
  }

  /** See {@link LoadRequest.onEnd}. */
  readonly onEnd = (access: Access, node: string, invokedAt: number, error: string | undefined): void => {
    const service = this.#of(node, access);
    if (error === undefined) service.servedAt = Math.max(service.servedAt, invokedAt);
    else [service.failedAt, service.error] = [this.#request.time.now(), error];
  };

  /** Returns a promise that resolves when a check needs the nodes' latest reports. */
  readonly untilReportsNeeded = (): Promise<void> =>
    new Promise((resolve) => (this.#askForReports = resolve));

  onAnnotation(...[name, , extra]: AnnotationArguments): void {
    if (name === 'crash' || name === 'stop' || (name === 'step' && extra?.details?.fault !== undefined))
      this.#changes++;
  }

  /** Finds out which nodes serve which operations while nothing is wrong. Call this before the first fault. */
  async observeHealthy(): Promise<void> {
    if (this.#ofEveryNode) return;
    const { time, workload, monitor, load } = this.#request;
    const nodes = this.#withClients;
    const probed = ACCESSES.filter((access) => access === 'write' || workload.reads.length > 0);
    let untried = nodes.flatMap((node) => probed.map((access) => [node, access] as const));
    for (const end = time.now() + CONTROL_MS * 1e6; time.now() < end && !this.#signal.aborted;) {
      untried = untried.filter((one) => Math.max(this.#of(...one).servedAt, this.#of(...one).failedAt) < 0);
      if (untried.length === 0) break;
      for (const one of untried) load().probe(...one);
      await time.sleep(2 * PROBE_MS.least);
    }
    // If only leaders serve, every node may still have had its turn, but it has refused requests at other times.
    const serves = ({ servedAt, failedAt }: Service): boolean =>
      servedAt >= 0 && (failedAt < 0 || !monitor.hasLeaderChanged);
    this.#ofEveryNode = ACCESSES.filter(
      (access) => nodes.length > 1 && nodes.every((node) => serves(this.#of(node, access))),
    );
  }

  check(freeze: () => Promise<FrozenFaults>): Promise<void> {
    return this.#undisturbed(async () => {
      const { cluster, time } = this.#request;
      let frozen = await freeze();
      const since = time.now();
      this.#backlog = this.#unsettled - this.#settled;
      if (this.voters.names === undefined) {
        // Whoever the voters are, they are healthy if all nodes are. A late message may still change them.
        if (this.voters.isChanging || frozen.others.length > 0) return;
        await time.sleep(cluster.delays?.pendingMs ?? 0);
        const written = await this.#untilServed('write', frozen, false);
        if (written !== 'served') return await this.#record(written, frozen, since);
        await this.voters.confirm(cluster.nodes);
      }
      const { names: voters = [] } = this.voters;
      frozen = amongVoters(frozen, voters);
      if (frozen.quorum.length < majorityOf(voters.length)) return;
      const changes = this.#changes;
      // The faults are those under which the previous check has waited in vain.
      if (changes === this.#stalledAt) return;
      let waited = await this.#untilServed('read', frozen);
      const positions = this.#request.reports.positions;
      if (typeof waited === 'string' && changes === this.#changes)
        waited = await this.#untilServed('write', frozen);
      if (waited === 'served') waited = await this.#untilApplied(positions, frozen);
      if (changes === this.#changes) await this.#record(waited, frozen, since);
    });
  }

  async checkGrowth(): Promise<void> {
    const { cluster, recorder, traits, plan, time } = this.#request;
    if (!traits.hasVirtualTime || this.#keptAt !== this.#changes || plan.requires.limits?.growth === 'any')
      return;
    await this.#undisturbed(async () => {
      const reason = await idleGrowth(cluster.nodes, time);
      if (reason === undefined) return;
      recorder.annotate('checked', 'growth', { details: { reason, isSuspicious: true } });
      this.#isOver = true;
    });
  }

  /** Runs a check without the ordinary load and the simulation's own delays, unless the conditions for a check do not hold. */
  async #undisturbed(check: () => Promise<void>): Promise<void> {
    const { cluster, load, hasNoOtherFault } = this.#request;
    if (this.#isOver || this.#signal.aborted || this.#isChecking || !hasNoOtherFault()) return;
    if (cluster.delays) cluster.delays.isSuspended = true;
    this.#isChecking = load().isSuspended = true;
    await check().finally(() => {
      if (cluster.delays) cluster.delays.isSuspended = false;
      load().isSuspended = false;
      this.#isChecking = false;
    });
  }

  /** Waits until the quorum, and if possible each of its members, has served an operation that begins from now on. */
  async #untilServed(
    access: Access,
    frozen: FrozenFaults,
    atEach = this.#ofEveryNode?.includes(access),
  ): Promise<Waited> {
    const { time, plan, load } = this.#request;
    const of = (node: string): Service => this.#of(node, access);
    const all = atEach ? this.#withClients : [...this.#services.keys()];
    if (!this.#hasServed(access)) return 'unknown';
    const members = namesOf(frozen.quorum).filter((node) => all.includes(node));
    // A node with a partial failure may still be a working leader, and the only one that accepts the operation.
    const possible = frozen.isClean ? members : all;
    const since = time.now();
    const isWaiting = (node: string): boolean => of(node).servedAt < since;
    load().isSuspended = access === 'read';
    const waiting = await this.#untilNone(frozen, async () => {
      const behind = atEach ? members.filter(isWaiting) : [];
      const nodes = possible.every(isWaiting) ? possible : await this.#unlessLedFromOutside(behind, frozen);
      const triedAt = Math.max(since, ...nodes.map((node) => of(node).failedAt));
      const isUntried = time.now() - triedAt > 1e6 * (2 * plan.deadlineMs + 4 * PROBE_MS.most);
      // The ordinary load ends soon, because it may be more than the quorum can handle.
      if (time.now() - since > 1e6 * LOAD_MS) load().isSuspended = true;
      for (const node of nodes) load().probe(node, access);
      return nodes.length > 0 && isUntried ? undefined : nodes;
    });
    if (waiting === undefined || members.length === 0) return 'unknown';
    if (waiting.length === 0) return 'served';
    // A node is blamed only if its clients were still trying in the second half of the time.
    const failing = waiting.filter((node) => isWaiting(node) && of(node).failedAt > (since + time.now()) / 2);
    const nodes = failing.filter((node) => members.includes(node));
    const isTotal = possible.every(isWaiting);
    if (nodes[0] === undefined) return 'unknown';
    const untried = isTotal ? possible.filter((node) => !failing.includes(node)) : [];
    return {
      outcome: isTotal ? 'stalled' : 'left behind',
      nodes,
      what: access === 'read' ? 'served no read' : 'acknowledged no write',
      error: of(nodes[0]).error,
      ...(untried.length > 0 && { doubt: `no client kept trying ${untried.join(' or ')}` }),
      seconds: (time.now() - since) / 1e9,
    };
  }

  /**
   * Waits until each member that reports its log entries has applied a new one. This reveals a member that has stopped
   * replicating, but hides that by forwarding requests or by serving old data.
   *
   * @param positions the value of {@link NodeReports.positions} before the writes
   */
  async #untilApplied(positions: number, frozen: FrozenFaults): Promise<Waited> {
    const { time, reports, load } = this.#request;
    const since = time.now();
    const members = namesOf(frozen.quorum);
    const isBehind = (node: string): boolean => (reports.latestOf(node)?.number ?? Infinity) <= positions;
    // Send single writes. Under load, a slow member may receive nothing but snapshots, and then reports no entries.
    load().isSuspended = true;
    let writes = 0;
    const nodes = await this.#untilNone(frozen, async () => {
      if (time.now() - since > (writes + 0.6) * PROBE_MS.most * 1e6)
        load().probe(members[writes++ % members.length] as string, 'write');
      return await this.#unlessLedFromOutside(members.filter(isBehind), frozen);
    });
    if (nodes?.length === 0) return 'served';
    if (nodes === undefined || nodes.length === members.length || reports.positions === positions)
      return 'unknown';
    return {
      outcome: 'left behind',
      nodes,
      what: 'applied no new log entry',
      seconds: (time.now() - since) / 1e9,
    };
  }

  /**
   * Polls until `waitingFor` returns no nodes, or the time is up, and resolves with its last result. The result is
   * undefined if the cluster has not stayed as it was.
   */
  async #untilNone(
    { quorum }: FrozenFaults,
    waitingFor: () => Promise<readonly string[] | undefined>,
  ): Promise<readonly string[] | undefined> {
    const { time, cluster } = this.#request;
    const [since, changes, lateMs] = [time.now(), this.#changes, cluster.delays?.pendingMs ?? 0];
    while (!this.#signal.aborted && changes === this.#changes) {
      this.#askForReports();
      const nodes = await waitingFor();
      if (!nodes?.length) return nodes;
      const waitedMs = (time.now() - since) / 1e6;
      if (waitedMs >= extendedWhileBusy(this.#limitMs, time) + lateMs) {
        const states = await Promise.all(quorum.map((node) => node.state()));
        return states.every((state) => state === 'running') ? nodes : undefined;
      }
      await time.sleep(Math.min(PROBE_MS.most, Math.max(PROBE_MS.least, Math.round(waitedMs / 3))));
    }
    return undefined;
  }

  /**
   * Returns the given members, or none of them if the leader may be a node with a partial failure. Such a leader can keep
   * a majority of its own, and no protocol is expected to replace it for the sake of the members that it cannot reach.
   */
  async #unlessLedFromOutside(members: readonly string[], frozen: FrozenFaults): Promise<readonly string[]> {
    if (members.length === 0 || frozen.isClean) return members;
    return (await this.#leadersAmong(frozen.quorum)).length > 0 ? members : [];
  }

  async #leadersAmong(nodes: readonly Node[]): Promise<readonly string[]> {
    const leaders = await this.#request.monitor.leaders(this.#signal, nodes).catch(() => []);
    return namesOf(nodes).filter((name) => leaders.some(({ node }) => node === name));
  }

  async #record(waited: Waited, frozen: FrozenFaults, since: number): Promise<void> {
    if (waited === 'unknown') return;
    const { recorder, time, system, cluster, monitor, reports } = this.#request;
    const failures = failuresOf(frozen);
    const outcome = waited === 'served' ? waited : waited.outcome;
    const what =
      waited === 'served'
        ? describeService((time.now() - since) / 1e9, frozen)
        : describeStall(waited, frozen);
    recorder.annotate('progress', what, {
      nodes: namesOf(frozen.quorum),
      details: { since, failures, outcome },
    });
    // Several leaders at the start mean shards, each of which has a majority of its own.
    const isDefault = system.progress === undefined;
    const promise = isDefault && monitor.firstLeaders.length > 1 ? 'none' : this.promise;
    const isPromised = PROGRESS_PROMISES.indexOf(promise) >= PROGRESS_PROMISES.indexOf(failures);
    if (waited === 'served') {
      this.#settled = this.#unsettled;
      if (isPromised) this.#keptAt = this.#changes;
      return;
    }
    this.#stalledAt = this.#changes;
    if (!isPromised) return;
    this.#isOver = true;
    const doubt = waited.doubt ?? this.#otherCause(since);
    if (doubt !== undefined)
      return void recorder.annotate('checked', PROGRESS, {
        details: { reason: `${what}. The cause may be that ${doubt}` },
      });
    const leaders = system.leaders && (await this.#leadersAmong(cluster.nodes));
    recorder.annotate('violation', explainStall(waited, frozen, { leaders, reports, promise, isDefault }), {
      nodes: waited.nodes,
      details: { check: PROGRESS, kind: kindOfStall(waited, frozen), since, isSentence: true },
    });
  }

  /** Returns a clause that says what else may have caused a stall since the given time. */
  #otherCause(since: number): string | undefined {
    const { time, plan, hasClientFailedSince } = this.#request;
    if (isOverloaded(time)) return 'this machine is overloaded';
    if (hasClientFailedSince(since)) return 'the client program failed';
    if (plan.deadlineMs < LEAST_DEADLINE_MS) return 'the --deadline is too short';
    return this.#backlog > MOST_BACKLOG
      ? `${this.#backlog} earlier operations were unanswered, so try fewer --clients`
      : undefined;
  }

  /** The number of operations so far that are pending or have an unknown outcome. */
  get #unsettled(): number {
    const { counts, underWay } = this.#request.load();
    return counts.unknown + underWay;
  }

  /** The time for each step. Real nodes get twice the default, because their connections back off after a partition. */
  get #limitMs(): number {
    const { plan, traits } = this.#request;
    const { limits: { silence } = {}, electionSeconds = 5 } = plan.requires;
    const seconds =
      typeof silence === 'number' ? silence : (10 + electionSeconds) * (traits.hasVirtualTime ? 1 : 2);
    // A client may first have to give up on an earlier operation, and then on its probe.
    return Math.max(1000 * seconds, 2.5 * plan.deadlineMs);
  }

  /** The nodes to which clients are assigned. There may be fewer clients than nodes. */
  get #withClients(): readonly string[] {
    return [...this.#services.keys()].slice(0, this.#request.plan.clients);
  }

  #hasServed(access: Access): boolean {
    return this.#services.values().some((service) => service[access].servedAt >= 0);
  }

  #of(node: string, access: Access): Service {
    return (this.#services.get(node) as Record<Access, Service>)[access];
  }
}

/** Removes the nodes without a vote from a quorum. They can still disturb it, which counts as a partial failure. */
function amongVoters({ quorum, isClean, others }: FrozenFaults, voters: readonly string[]): FrozenFaults {
  const removed = namesOf(quorum).filter((name) => !voters.includes(name));
  return {
    quorum: quorum.filter(({ name }) => voters.includes(name)),
    isClean: isClean && removed.length === 0,
    others: [...others, ...removed.map((name) => `${name} was running but was not a voter`)],
  };
}

const namesOf = (nodes: readonly Node[]): readonly string[] => nodes.map(({ name }) => name);
