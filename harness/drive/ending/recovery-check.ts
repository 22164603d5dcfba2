import type { Operations } from 'knossos-js';
import type { Phase } from '../../record/plan.ts';
import type { OperationGenerator } from '../../workload.ts';
import type { Node } from '../../runtime.ts';
import { declarationOf, isNoAnswer, MAX_LATE_ANSWER_NS } from '../../support/error-kinds.ts';
import type { ClientPrograms } from '../start/client-programs.ts';
import type { Nemesis } from '../faults/nemesis.ts';
import { extendedWhileBusy, isOverloaded } from '../start/ready.ts';
import type { DriveRequest } from '../request.ts';
import { CERTAIN, type Decline, type SteadyState, type Stretch } from './steady-state.ts';
import { truncate } from '../../support/truncate.ts';
import { masked } from '../../support/secrets.ts';

/** How long a system may take to recover, in seconds. Labrys watches it for up to twice as long. */
const RECOVERY_SECONDS = 60;
/**
 * How long the other nodes may take to acknowledge a write after one node is killed, in seconds. The limit is lower if the
 * run has not shown that the cluster can work without that node, because the system may simply depend on it.
 */
const OUTAGE_SECONDS = { known: 30, unknown: 15 };
/** A steady stretch has at least this many operations, unless they take longer than this. */
const STRETCH = { usual: { operations: 50, ns: 3e9 }, thorough: { operations: 300, ns: 10e9 } };
/** How much of the load before the check counts as time that Labrys has waited, in nanoseconds. */
const EARLIER_NS = 10e9;
/** How long the load is watched after the time limit before a problem is reported, in nanoseconds. */
const LATE_SAMPLE_NS = 2e9;
const POLL_MS = 50;
/** A node that is ready may need this long to catch up before the cluster can tolerate another loss. */
const CATCH_UP_MS = 1000;
/** How long the load may take to end, in addition to the deadline of its operations. */
const ENDING_MS = 2000;
/** A run in which no write has succeeded is bad news if this many have been tried. */
const LEAST_FAILED_WRITES = 10;

const ADVICE =
  "If a correct system behaves like this, as with a quota, declare `limits: { slowdown: 'any' }`";
const ACCEPT =
  '. If a status is a proper answer, as when an item has sold out, list it in the request’s `accept`';

/** Generates load until `watch` and the last operation have ended, and resolves with the result of `watch`. */
type WithLoad = (watch: () => Promise<boolean>) => Promise<boolean>;

const quote = (message: string): string => `One failure was “${truncate(masked(message), 200)}”`;

export interface RecoveryCheckRequest extends DriveRequest {
  readonly nemesis: Nemesis;
  readonly programs?: ClientPrograms | undefined;
  readonly steady: SteadyState;
  /** Returns the time at which a fault was last healed, or at which the nodes that had crashed were ready again. */
  readonly healedAt: () => number;
  readonly runLoad: (phase: Phase, source: OperationGenerator<Operations>) => Promise<void>;
  readonly stopLoad: () => void;
  readonly isFutile?: () => boolean;
}

/**
 * Checks that the system has recovered from its faults, by continuing the load of the main phase.
 *
 * - At least one write must succeed, unless the system is an application, which may have sold out.
 * - The system must become steady, which means that it answers about as often and as fast as in the control.
 * - If {@link Plan.outages} is set, each node is then killed once, and the others must acknowledge a write without it. A
 *   node that appears to work may have stopped taking part in elections or replication.
 *
 * A failure is a violation only if the same run shows that the system can do better, and neither an overloaded machine nor
 * a failed client program may be the cause. Any other failure still prevents a pass.
 */
export class RecoveryCheck {
  readonly #request: RecoveryCheckRequest;
  /** The time at which the check came to a result, in nanoseconds. Until then, outages count against the recovery. */
  checkedAt: number | undefined;
  #writes = 0;
  /** The time at which the latest acknowledged write was invoked. */
  #lastWriteAt = -Infinity;
  /** The operation names of all writes that have been acknowledged. */
  readonly #names = new Set<string>();
  /** For each node, the time at which each kind of write last succeeded while the node was down. */
  readonly #withoutNode = new Map<string, Map<string, number>>();
  /** True if the workload has no more operations, or if a node is lost, so that another outage might cost the majority. */
  #mustStop = false;
  /** True if a client program failed or hung during a period in which no write succeeded. */
  #mayBeClient = false;

  constructor(request: RecoveryCheckRequest) {
    this.#request = request;
  }

  /** Called for each write that has been acknowledged. */
  onWrite(name: string, invokedAt: number): void {
    this.#writes++;
    this.#names.add(name);
    this.#lastWriteAt = Math.max(this.#lastWriteAt, invokedAt);
    for (const { node, since } of this.#request.nemesis.downNodes) {
      if (invokedAt <= since) continue;
      const names = this.#withoutNode.get(node) ?? new Map<string, number>();
      this.#withoutNode.set(node, names.set(name, invokedAt));
    }
  }

  /**
   * Returns the time at which the run showed that the others acknowledge every kind of write without this node. That never
   * happens for a node with a special role, such as a lock server.
   */
  #dispensableAt({ name }: Node): number | undefined {
    const names = this.#withoutNode.get(name);
    return names?.size === this.#names.size ? Math.max(...names.values()) : undefined;
  }

  /** Records a failure to recover. It is a violation if this run has shown that the system is able to recover. */
  recordFailure(what: string): void {
    const recoveries = this.#request.nemesis.healedAt.filter((at) => at < this.#lastWriteAt).length;
    const { traits, faults } = this.#request;
    // In the simulation, a slow machine cannot be the cause, so any earlier write is enough. Few systems survive a fault
    // outside the fault model, such as damaged files.
    const isEvident = recoveries > 0 || (traits.hasVirtualTime && this.#writes > 0);
    if (!isEvident || faults.some(({ outsideFaultModel }) => outsideFaultModel)) return this.#doubt(what);
    const before =
      recoveries > 0
        ? `it had recovered from ${recoveries} earlier ${recoveries === 1 ? 'fault' : 'faults'}`
        : `${this.#writes} writes had succeeded earlier`;
    this.#annotate('no recovery', `${what}, although ${before}`);
  }

  /** Runs the check with the load of the main phase. All faults must already be healed, and all nodes must be ready. */
  async run(phase: Phase, source: OperationGenerator<Operations>): Promise<void> {
    const { plan, workload, system, steady, time } = this.#request;
    const isStore = !workload.hasProperties;
    const mustWrite =
      isStore && plan.faults.length > 0 && (this.#writes > 0 || steady.failedWrites >= LEAST_FAILED_WRITES);
    // The verdict already says so if no action has ever succeeded, or no write although there were no faults.
    if (this.#writes === 0 && steady.failedWrites > 0 && !mustWrite) return;
    const load = this.#loadOf(phase, source);
    const began = time.now();
    const seconds = this.#extended(RECOVERY_SECONDS);
    if (mustWrite && !(await load(() => this.#acknowledgesWrite(seconds))))
      return this.recordFailure(`no write succeeded within ${seconds} s after all faults were healed`);
    const outages =
      plan.outages && mustWrite && system.needs !== 'every node' ? await this.#nodesToKill() : [];
    // A shrunk run should have as few operations as possible.
    const sizes = phase.operations ? undefined : STRETCH;
    const isThorough = !isStore || workload.callbacks || (plan.outages && outages.length === 0);
    // The outages come second, because a restart would cure whatever the faults have left broken in a node's memory.
    const isSteady = await this.#becomesSteady(load, began, isThorough ? sizes?.thorough : sizes?.usual);
    if (outages.length > 0 && this.#canGoOn && (await load(() => this.#toleratesLossOf(outages))) && isSteady)
      await this.#becomesSteady(load, time.now(), sizes?.thorough);
    const { deadNode } = steady;
    if (deadNode)
      this.#doubt(
        `${deadNode.what}. ${quote(deadNode.message)}. If that node is a standby, declare ${declarationOf(deadNode.message)}`,
      );
  }

  /**
   * Runs the load until its latest stretch is steady, and records a problem if that does not happen in time. A stretch is at
   * least the later half of the time that Labrys has waited, so that a rare failure cannot slip through by waiting.
   */
  async #becomesSteady(load: WithLoad, began: number, least?: typeof STRETCH.usual): Promise<boolean> {
    const { workload, system, steady, healedAt, time } = this.#request;
    const { operations = 0, ns = 0 } = (healedAt() > -Infinity && least) || {};
    const since = Math.max(healedAt(), began - EARLIER_NS, 0);
    const limit = since + RECOVERY_SECONDS * 1e9;
    const declineIn = (stretch: Stretch): Decline | undefined =>
      system.limits?.slowdown === 'any' ? undefined : steady.declineIn(stretch, !workload.hasProperties);
    const problemIn = (late: Stretch, decline = declineIn(late)): string | undefined => {
      const { failures, message } = late.outages;
      if (failures > 0)
        return `errors still occurred. ${quote(message)}. If it is normal, declare ${declarationOf(message)}`;
      return decline && decline.chance < CERTAIN
        ? `${decline.what}. ${quote(decline.message)}. ${ADVICE}${workload.hasProperties ? ACCEPT : ''}`
        : undefined;
    };
    let problem: string | undefined;
    const isDecided = (): boolean => {
      const now = time.now();
      problem = now > limit + LATE_SAMPLE_NS ? problemIn(steady.since(limit)) : undefined;
      if (problem !== undefined || now >= 2 * limit - since) return true;
      const stretch = steady.since((since + now) / 2, operations, now - ns);
      const isLongEnough = stretch.operations >= operations || now >= healedAt() + ns;
      // An action or a script may take a long time, whereas a store's workload may stop using an operation.
      const isComplete = !(workload.hasProperties && least && steady.hasUntried && now < limit);
      return isLongEnough && isComplete && stretch.outages.failures === 0 && declineIn(stretch) === undefined;
    };
    // A request that hangs becomes an outage only at its deadline, which may pass while the load is ending.
    while (!isDecided()) if (!(await load(() => this.#until(isDecided)))) return false;
    // The latest timeouts may yet turn out to be slow answers, as among transactions that wait for each other's locks.
    if (problem !== undefined && isNoAnswer(steady.since(limit).outages.message))
      await this.#until(
        () => (problem = problemIn(steady.since(limit))) === undefined,
        MAX_LATE_ANSWER_NS / 1e9,
      );
    this.checkedAt = time.now();
    if (problem !== undefined)
      this.#doubt(`the system did not become steady within ${RECOVERY_SECONDS} s: ${problem}`);
    return problem === undefined;
  }

  #loadOf({ perSecond }: Phase, source: OperationGenerator<Operations>): WithLoad {
    const { plan, time, runLoad, stopLoad } = this.#request;
    const observe = source.observe && { observe: source.observe.bind(source) };
    return async (watch) => {
      let ended = false;
      const next: typeof source.next = (turn) => (ended ? 'done' : source.next(turn));
      const running = runLoad({ name: 'main', perSecond, faultsAllowed: false }, { next, ...observe });
      const load = running.finally(() => (this.#mustStop ||= !ended));
      try {
        return await watch();
      } finally {
        ended = true;
        // A client that cannot connect never asks for an operation, so it never learns that the load has ended.
        const timer = time.after(plan.deadlineMs + ENDING_MS, stopLoad);
        await load.finally(() => timer.cancel());
      }
    };
  }

  /** Waits until a condition holds, but at most for the given time. Returns false if the load cannot go on. */
  async #until(holds: () => boolean, seconds = Infinity): Promise<boolean> {
    const { time, signal } = this.#request;
    const end = time.now() + seconds * 1e9;
    while (this.#canGoOn) {
      if (holds() || time.now() >= end) return true;
      await time.sleep(POLL_MS, signal).catch(() => {});
    }
    return false;
  }

  get #canGoOn(): boolean {
    const { signal, endOfLoad, isFutile } = this.#request;
    return !signal.aborted && !isFutile?.() && !endOfLoad?.aborted && !this.#mustStop;
  }

  /**
   * Returns the nodes to kill, beginning with those that the cluster is known to work without. A product should tolerate the
   * loss of any other node too, except for a leader that is never replaced and a node that is the only one of its kind. If
   * there is only one client, its node is spared, because the client would see nothing meanwhile.
   */
  async #nodesToKill(): Promise<readonly Node[]> {
    const { plan, cluster, system, settings, time, traits, signal } = this.#request;
    // One of two nodes is not a majority, although it may have acknowledged a write that needed no agreement.
    if (cluster.nodes.length < 3) return [];
    const candidates = cluster.nodes.slice(plan.clients === 1 ? 1 : 0);
    const known = candidates.filter((node) => this.#dispensableAt(node) !== undefined);
    if (traits.mayNeedEveryNode) return known;
    const hasPeer = (node: Node): boolean =>
      cluster.nodes.some((other) => other !== node && system.serves?.(other) === system.serves?.(node));
    const all = [...new Set([...known, ...candidates.filter(hasPeer)])];
    if (!system.fixedLeader) return all;
    const leaders = await system.leaders?.(all, { settings, time, signal }).catch(() => undefined);
    // An operator may have made a node the leader since the cluster worked without it.
    return leaders ? all.filter((one) => leaders.every(({ node }) => node !== one.name)) : known;
  }

  /** Returns whether the others serve while each of these nodes is down. If not, although they can, it records a violation. */
  async #toleratesLossOf([node, ...rest]: readonly Node[]): Promise<boolean> {
    if (node === undefined) return true;
    const { traits, cluster } = this.#request;
    const before = this.#dispensableAt(node);
    const seconds = this.#extended(before === undefined ? OUTAGE_SECONDS.unknown : OUTAGE_SECONDS.known);
    const serves = (): Promise<boolean> => this.#servesWithout(node, seconds);
    // On real machines, try a second time, because another node may still have been catching up.
    if ((await serves()) || (!traits.hasVirtualTime && (await serves())))
      return await this.#toleratesLossOf(rest);
    // The nodes are restarted one at a time, because some systems keep their data only in memory.
    if (before === undefined) for (const one of cluster.nodes) await this.#servesWithout(one);
    const what = `after all faults were healed, the other nodes acknowledged no write for ${seconds} s while ${node.name} was down`;
    const how =
      before === undefined
        ? 'but resumed after all nodes had been restarted'
        : `although they had done so at ${(before / 1e9).toFixed(3)} s`;
    if ((before !== undefined || (await serves())) && this.#canGoOn)
      this.#annotate('lasting damage', `${what}, ${how}`);
    return false;
  }

  /** Kills a node and restarts it. If `seconds` is given, returns whether the others acknowledged a write in that time. */
  async #servesWithout(node: Node, seconds?: number): Promise<boolean> {
    const { nemesis, signal, time } = this.#request;
    if (!this.#canGoOn) return true;
    const restart = await nemesis.takeDown(node);
    const serves = seconds === undefined || (await this.#acknowledgesWrite(seconds));
    const failure = await restart();
    if (failure === undefined || signal.aborted) await time.sleep(CATCH_UP_MS, signal).catch(() => {});
    else {
      this.#mustStop = true;
      const what = `${node.name} did not come back after a planned kill (${failure})`;
      // A lost machine says nothing about the system.
      if (await node.state().catch(() => false)) this.recordFailure(what);
      else this.#doubt(what);
    }
    return serves;
  }

  /** Extends a time limit if the system has slow elections or the machine is busy. */
  #extended(seconds: number): number {
    const { system, time } = this.#request;
    return Math.round(extendedWhileBusy(Math.max(seconds, 2 * (system.electionSeconds ?? 0)), time));
  }

  /** Returns whether any write that is invoked from now on succeeds within the given time. */
  async #acknowledgesWrite(seconds: number): Promise<boolean> {
    const since = this.#request.time.now();
    const hasWritten = (): boolean => this.#lastWriteAt > since;
    // If the load cannot go on, the system gets the benefit of the doubt.
    if (!(await this.#until(hasWritten, seconds)) || hasWritten()) return true;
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
    this.#request.recorder.annotate('checked', 'recovery', { details: { reason, isSuspicious: true } });
  }
}
