import type { Operations } from 'knossos-js';
import type { Phase } from '../record/plan.ts';
import type { OperationGenerator } from '../workload.ts';
import type { Node } from '../runtime.ts';
import { aftermathOf, isNoAnswer, LATE_ANSWER_NS } from '../support/error-kinds.ts';
import type { ClientPrograms } from './client-programs.ts';
import type { Nemesis } from './nemesis.ts';
import { extendedWhileBusy, isOverloaded } from './ready.ts';
import { LastingRefusals, type EndedOperation } from './lasting-refusals.ts';
import type { DriveRequest } from './request.ts';
import { CONNECT, type BrokenOperation, type WorkingOperations } from './working-operations.ts';

/**
 * A system that acknowledges no write for this long is considered not to have recovered. The limit is extended on a
 * busy machine.
 */
const recoverySeconds = 30;
/**
 * How long the remaining nodes are given to acknowledge a write after one node is killed. This limit applies if the run
 * has not yet shown that the cluster can work without the killed node. It is shorter than `recoverySeconds`, because
 * the system may simply depend on that node.
 */
const unknownNodeSeconds = 15;
const pollMs = 20;
/**
 * The pause between restarting one node and killing the next. A node that is ready may still need to catch up before
 * the cluster can tolerate another loss.
 */
const catchUpMs = 1000;
/** An operation is no longer waited for if it has not been tried for this long, in addition to its deadline. */
const untriedMs = 2000;
/** An operation counts as broken only if it has failed this many times in a row. */
const leastFailures = 5;
/** Errors have stopped once this many operations have succeeded since the last one, and this much time has passed. */
const withoutErrors = { operations: 50, ns: 1e9 };
/** Errors that do not stop are recorded for this long after the time in which a fault explains them. */
const pastAftermathNs = 3e9;

export interface RecoveryCheckRequest extends DriveRequest {
  readonly nemesis: Nemesis;
  readonly programs?: ClientPrograms | undefined;
  readonly working: WorkingOperations;
  readonly runLoad: (phase: Phase, source: OperationGenerator<Operations>) => Promise<void>;
  readonly stopLoad: () => void;
}

/**
 * Checks that the cluster has recovered from its faults after the main phase.
 *
 * - At least one write must succeed.
 * - If {@link Plan.outages} is set, each node is killed once, and the other nodes must acknowledge a write without it.
 *   A node that appears to work may have stopped taking part in elections or replication, which becomes visible only
 *   when another node is missing.
 * - Every kind of operation that worked before must work again, at as many nodes as before. Otherwise the run is
 *   undecided.
 * - Refusals must not become the rule, whether at a node or for one key, client or feature ({@link LastingRefusals}).
 * - Errors must stop. The load goes on until they do, or until the faults no longer explain them.
 *
 * A failure counts as a violation only if the same run shows that the system can do better. That is the case if the
 * system recovered from earlier faults, or if it served clients without the killed node at some other point, even if
 * that first took a restart of all nodes. A failure is never a violation if the machine is overloaded, or if a client
 * program failed in the meantime. A failure that is not a violation still prevents a pass.
 */
export class RecoveryCheck {
  readonly #request: RecoveryCheckRequest;
  readonly #refused = new LastingRefusals();
  #writes = 0;
  /** The time at which the check began. */
  #began = 0;
  /** The time at which the latest acknowledged write was invoked. */
  #lastWriteAt = -Infinity;
  /** The time at which the nodes that had crashed were ready again. */
  #restartedAt = -Infinity;
  /** The operation names of all writes that have been acknowledged. */
  readonly #names = new Set<string>();
  /**
   * Records which writes succeeded while each node was down. For each node, it maps the name of a write operation to
   * the time at which such a write was last invoked.
   */
  readonly #withoutNode = new Map<string, Map<string, number>>();
  /** True if the workload has no more operations. */
  #exhausted = false;
  /** True if a client program failed or hung during a period in which no write succeeded. */
  #mayBeClient = false;

  constructor(request: RecoveryCheckRequest) {
    this.#request = request;
  }

  /** Called for each operation that has ended. */
  onEnd(operation: EndedOperation): void {
    const { f: name, invokedAt, isRead, error } = operation;
    this.#refused.add(operation, this.#request.nemesis.hadFaults, this.#healedAt);
    if (isRead || error !== undefined) return;
    this.#writes++;
    this.#names.add(name);
    this.#lastWriteAt = Math.max(this.#lastWriteAt, invokedAt);
    for (const { node, since } of this.#request.nemesis.downNodes) {
      if (invokedAt <= since) continue;
      const names = this.#withoutNode.get(node) ?? new Map<string, number>();
      this.#withoutNode.set(node, names.set(name, invokedAt));
    }
  }

  /** Records that these nodes have been restarted after a crash, which the system must recover from like a fault. */
  onRestarted(nodes: readonly string[]): void {
    const { recorder, time } = this.#request;
    const names = [...new Set(nodes)];
    this.#restartedAt = time.now();
    recorder.annotate('restarted', `${names.join(', ')} restarted after crashing`, { nodes: names });
  }

  /**
   * The nodes that the cluster can operate without, each with the time at which the run showed this. A node qualifies
   * if the others acknowledged every kind of write while it was down. This excludes a node with a special role, such as
   * a lock server.
   */
  get #dispensable(): ReadonlyMap<string, number> {
    return new Map(
      [...this.#withoutNode]
        .filter(([, names]) => names.size === this.#names.size)
        .map(([node, names]) => [node, Math.max(...names.values())]),
    );
  }

  /**
   * How many faults the cluster is known to have recovered from. A fault counts if a write succeeded after it was
   * healed.
   */
  get recoveries(): number {
    return this.#request.nemesis.healedAt.filter((at) => at < this.#lastWriteAt).length;
  }

  /**
   * Records a failure to recover. It is a violation if this run has shown that the system is able to recover.
   */
  recordFailure(what: string): void {
    const { recoveries } = this;
    const { traits, faults } = this.#request;
    // In the simulation, a slow machine cannot explain a failure to recover, so it is enough that the system has
    // acknowledged any write before. No violation is recorded if the run has faults outside the fault model, because
    // few systems survive damaged files.
    const isEvident = recoveries > 0 || (traits.hasVirtualTime && this.#writes > 0);
    if (!isEvident || faults.some(({ outsideFaultModel }) => outsideFaultModel)) return this.#doubt(what);
    const before =
      recoveries > 0
        ? `it had recovered from ${recoveries} earlier ${recoveries === 1 ? 'fault' : 'faults'}`
        : `${this.#writes} writes had succeeded earlier`;
    this.#annotate('no recovery', `${what}, although ${before}`);
  }

  /**
   * Runs the recovery check, using the main phase's `phase` and `source` to generate load. All faults must already be
   * healed, and all nodes must be ready.
   */
  async run(phase: Phase, source: OperationGenerator<Operations>): Promise<void> {
    const { plan } = this.#request;
    // Skip the check for applications, which may legitimately reject all further actions, for example because they are
    // out of stock.
    if (this.#request.workload.hasProperties) return;
    if (this.#request.signal.aborted || (this.#writes === 0 && !this.#hasTriedWrites)) return;
    this.#began = this.#request.time.now();
    const hasFaults = plan.faults.length > 0;
    // Without faults, the verdict already says so if no write has ever succeeded.
    if (!hasFaults && this.#writes === 0) return;
    const outages = plan.outages && !this.#request.system.needsEveryNode ? await this.#nodesToKill() : [];
    const isWell =
      this.#lastWriteAt > this.#healedAt &&
      this.#broken().length === 0 &&
      !this.#mayStillErr &&
      !this.#mayStillRefuse;
    if (outages.length === 0 && isWell) return;
    let mayWork = await this.#withLoad(phase, source, async () => {
      const seconds = this.#extended(recoverySeconds);
      if (hasFaults && !(await this.#acknowledgesWrite(seconds))) {
        this.recordFailure(`no write succeeded within ${seconds} s after all faults were healed`);
        return false;
      }
      for (const node of outages) if (!(await this.#toleratesLossOf(node))) return false;
      if (await this.#untilAllWork(seconds)) await this.#untilRefusalsStop(seconds);
      return await this.#untilErrorsStop();
    });
    // Requests that hang become errors only at their deadlines, which may pass while the load is ending.
    while (mayWork && this.#mayStillErr)
      mayWork = await this.#withLoad(phase, source, () => this.#untilErrorsStop());
  }

  /** Generates load until `watch` has ended, and resolves with its result when the last operation has ended too. */
  async #withLoad(
    phase: Phase,
    source: OperationGenerator<Operations>,
    watch: () => Promise<boolean>,
  ): Promise<boolean> {
    const { plan, time, runLoad, stopLoad } = this.#request;
    let ended = false;
    const load = runLoad(
      { name: 'main', perSecond: phase.perSecond, faultsAllowed: false },
      {
        next: (turn) => (ended ? 'done' : source.next(turn)),
        ...(source.observe && { observe: (event) => source.observe?.(event) }),
      },
    ).finally(() => (this.#exhausted = !ended));
    try {
      return await watch();
    } finally {
      ended = true;
      // A client that cannot connect never asks for an operation, so it never learns that the load has ended.
      const timer = time.after(plan.deadlineMs + untriedMs, stopLoad);
      await load.finally(() => timer.cancel());
    }
  }

  /** Waits until errors have stopped or are no longer explained. Returns false if the load cannot go on. */
  async #untilErrorsStop(): Promise<boolean> {
    const { time, signal } = this.#request;
    while (!signal.aborted && !this.#exhausted) {
      if (!this.#mayStillErr) return true;
      await time.sleep(pollMs, signal).catch(() => {});
    }
    return false;
  }

  get #healedAt(): number {
    return Math.max(this.#restartedAt, this.#request.nemesis.healedAt.at(-1) ?? -Infinity);
  }

  /** True if many writes have been tried, so that a run without a successful one is bad news. */
  get #hasTriedWrites(): boolean {
    const { working, workload } = this.#request;
    return working.failuresExcept([CONNECT, ...(workload.reads ?? [])]) >= 2 * leastFailures;
  }

  /** True if errors have occurred since the last fault, and it is too early to tell whether they have stopped. */
  get #mayStillErr(): boolean {
    const { working, time, system } = this.#request;
    const { invokedAt, endedAt, successesSince, message } = working.lastError;
    // It takes longer to learn that a request was lost than that it failed.
    const delayNs = isNoAnswer(message) ? endedAt - invokedAt + LATE_ANSWER_NS : 0;
    // A timeout at the very end of the load may be a slow response, or the first sign that requests are being lost.
    const explainedUntil = Math.max(
      this.#healedAt + aftermathOf(system.electionSeconds),
      delayNs > 0 ? this.#began : -Infinity,
    );
    return (
      invokedAt >= this.#healedAt &&
      time.now() < explainedUntil + pastAftermathNs + delayNs &&
      (successesSince < withoutErrors.operations || time.now() < endedAt + withoutErrors.ns)
    );
  }

  get #mayStillRefuse(): boolean {
    const { plan, time } = this.#request;
    return this.#refused.areInDoubt(time.now() - (plan.deadlineMs + untriedMs) * 1e6);
  }

  /** Waits until operations succeed as they used to, and records it if they do not within the given time. */
  async #untilRefusalsStop(seconds: number): Promise<void> {
    const { system, time, signal } = this.#request;
    const since = time.now();
    while (this.#mayStillRefuse && time.now() < since + seconds * 1e9) {
      if (signal.aborted || this.#exhausted) return;
      await time.sleep(pollMs, signal).catch(() => {});
    }
    const problem = this.#refused.problem(this.#healedAt + aftermathOf(system.electionSeconds));
    if (problem !== undefined)
      this.#doubt(
        `${problem.what} after all faults were healed, although they had succeeded earlier. The last error was “${problem.error?.slice(0, 200)}”. If the system needs more time to recover, raise its \`electionSeconds\``,
      );
  }

  #broken(): readonly BrokenOperation[] {
    return this.#request.working.broken(this.#healedAt);
  }

  /**
   * Waits until every kind of operation works again. If one does not within the given time, this method records that and
   * returns false.
   */
  async #untilAllWork(seconds: number): Promise<boolean> {
    const { plan, time, signal } = this.#request;
    const since = time.now();
    const isTried = ({ failedAt }: BrokenOperation): boolean =>
      time.now() < Math.max(since, failedAt) + (plan.deadlineMs + untriedMs) * 1e6;
    while (time.now() < since + seconds * 1e9) {
      if (!this.#broken().some(isTried) || signal.aborted || this.#exhausted) return true;
      await time.sleep(pollMs, signal).catch(() => {});
    }
    const broken = this.#broken().find((one) => isTried(one) && one.failures >= leastFailures);
    if (broken === undefined) return true;
    const { name, nodes, workedAt, error } = broken;
    const where = new Intl.ListFormat('en-GB').format(nodes);
    this.#doubt(
      `${name} did not succeed at ${where} within ${seconds} s after ${plan.faults.length > 0 ? 'all faults were healed' : 'the load should have ended'}` +
        (workedAt > 0
          ? `, although it had worked ${workedAt > 1 ? `at ${workedAt} nodes earlier` : 'earlier'}`
          : '') +
        (error ? `. The last error was “${error.slice(0, 200)}”` : ''),
    );
    return false;
  }

  /**
   * Returns the nodes to kill, one at a time, in order to check that the others can still acknowledge writes. The nodes
   * that the cluster is already known to work without come first.
   *
   * The remaining nodes are included too if the system is a product with three or more nodes, because it should
   * tolerate the loss of any one of them. The exceptions are a leader that is never replaced, and a node that is the
   * only one of its kind, such as a store that several workers share. If there is only one client, the first node is
   * spared, because the client stays with it and would see nothing while it is down.
   */
  async #nodesToKill(): Promise<readonly Node[]> {
    const { plan, cluster, system, settings, time, traits, signal } = this.#request;
    const known = new Set(this.#dispensable.keys());
    const hasPeer = (node: Node): boolean =>
      cluster.nodes.some((other) => other !== node && system.serves?.(other) === system.serves?.(node));
    const all = cluster.nodes
      .slice(plan.clients === 1 ? 1 : 0)
      .filter((node) => known.has(node.name) || hasPeer(node))
      .toSorted((a, b) => Number(known.has(b.name)) - Number(known.has(a.name)));
    if (traits.mayNeedEveryNode || cluster.nodes.length < 3) return all.filter(({ name }) => known.has(name));
    if (!system.fixedLeader) return all;
    const leaders = await system.leaders?.(all, { settings, time, signal }).catch(() => undefined);
    return all.filter(({ name }) => known.has(name) || leaders?.every(({ node }) => node !== name));
  }

  /**
   * Returns whether the other nodes keep serving clients while this node is down. If they stop serving, even though
   * they tolerated the loss of this node at another point in the run, this method records a violation.
   */
  async #toleratesLossOf(node: Node): Promise<boolean> {
    const { traits } = this.#request;
    const before = this.#dispensable.get(node.name);
    const seconds = this.#extended(before === undefined ? unknownNodeSeconds : recoverySeconds);
    if (await this.#servesWithout(node, seconds)) return true;
    // On real machines, try a second time, because another node may still have been catching up.
    if (!traits.hasVirtualTime && (await this.#servesWithout(node, seconds))) return true;
    const how =
      before !== undefined
        ? `although they had done so at ${(before / 1e9).toFixed(3)} s`
        : (await this.#restartAll(), await this.#servesWithout(node, seconds))
          ? 'but resumed after all nodes had been restarted'
          : undefined;
    if (how !== undefined)
      this.#annotate(
        'lasting damage',
        `after all faults were healed, the other nodes acknowledged no write for ${seconds} s while ${node.name} was down, ${how}`,
      );
    return false;
  }

  /**
   * Kills a node, waits for the other nodes to acknowledge a write, and then restarts it. Returns whether the write was
   * acknowledged in time.
   */
  async #servesWithout(node: Node, seconds: number): Promise<boolean> {
    const { nemesis, signal, time } = this.#request;
    if (signal.aborted) return true;
    const restart = await nemesis.takeDown(node);
    const serves = await this.#acknowledgesWrite(seconds);
    await restart();
    await time.sleep(catchUpMs, signal).catch(() => {});
    return serves;
  }

  /** Restarts all nodes. They are restarted one at a time, because some systems keep their data only in memory. */
  async #restartAll(): Promise<void> {
    const { nemesis, cluster, signal, time } = this.#request;
    for (const node of cluster.nodes) {
      const restart = await nemesis.takeDown(node);
      await restart();
      await time.sleep(catchUpMs, signal).catch(() => {});
    }
  }

  /** Extends a time limit if the system has slow elections or the machine is busy. */
  #extended(seconds: number): number {
    const { system, time } = this.#request;
    return Math.round(extendedWhileBusy(Math.max(seconds, 2 * (system.electionSeconds ?? 0)), time));
  }

  /** Returns whether any write that is invoked from now on succeeds within the given time. */
  async #acknowledgesWrite(seconds: number): Promise<boolean> {
    const { time, signal } = this.#request;
    const since = time.now();
    while (time.now() < since + seconds * 1e9) {
      // If the run was aborted or has no more operations, nothing can be concluded, so the system gets the benefit of
      // the doubt.
      if (this.#lastWriteAt >= since || signal.aborted || this.#exhausted) return true;
      await time.sleep(pollMs, signal).catch(() => {});
    }
    this.#mayBeClient ||= this.#request.programs?.hasFailedSince(since) === true;
    return false;
  }

  #annotate(kind: string, what: string): void {
    const { recorder, time } = this.#request;
    if (isOverloaded(time))
      return this.#doubt(`${what}. This machine is too busy for that to count against the system`);
    if (this.#mayBeClient)
      return this.#doubt(`${what}. The client program may be the cause, since it failed or did not reply`);
    recorder.annotate('violation', what, { details: { check: 'recovery', kind } });
  }

  /** Records a failure to recover that prevents a pass, but is not a violation. */
  #doubt(reason: string): void {
    this.#request.recorder.annotate('checked', 'recovery', { details: { reason } });
  }
}
