import { EnvironmentError, type LabrysError, NodeError } from '../../errors.ts';
import {
  APPLICATION_VARIANTS,
  type ClientControl,
  type Evidence,
  type Fault,
  type FaultContext,
  type Features,
  type Injection,
  isMaintenance,
  isScenario,
  type ProgressControl,
  roleIn,
  type ScenarioContext,
} from '../../fault.ts';
import { keepsMajority, randomOf, type Plan, type ScheduledFault } from '../../record/plan.ts';
import { sharedCuts, sharedShaping } from './links.ts';
import { type Random, seeded } from '../../random.ts';
import type { HealJournal } from '../../record/heal-journal.ts';
import type { Recorder } from '../../record/recorder.ts';
import { CLIENTS, type Cluster, type Node, type NodeActivity } from '../../runtime.ts';
import { errorLine } from '../../support/inspect-error.ts';
import { exitDescription } from '../../support/last-output.ts';
import type { System } from '../../system.ts';
import type { Time } from '../../time.ts';
import { nameOf } from '../../quorum.ts';
import { ActiveFaults } from './active-faults.ts';
import type { Excuse } from '../watch/excuses.ts';
import type { FaultKnowledge } from '../watch/exits.ts';
import { FaultCoverage } from './fault-coverage.ts';
import type { Trigger, Triggers } from './triggers.ts';
import { endingOf } from '../watch/node-ending.ts';
import type { NodeMonitor } from '../watch/node-monitor.ts';
import type { Readiness } from '../start/ready.ts';
import { ReturningNodes } from './returning-nodes.ts';
import { messageOf, withTimeout } from '../timeout.ts';
import type { AnnotationArguments, AnnotationNamed } from '../../record/annotations.ts';
import { ignoringFullDisk } from '../../record/full-disk.ts';

/** The time limit for injecting a fault, not counting the time that it may wait for an election or a restart. */
const injectTimeoutMs = 25_000;
/** Faults are scheduled in batches of this size, because adding listeners to one signal takes quadratic time. */
const faultsPerBatch = 500;
/** The time limit for healing a fault, not counting the time that a restart may take. */
const healTimeoutMs = 30_000;
/**
 * The events that can trigger a power failure in a simulated Node program, one of which is picked at random. `write` is
 * listed twice to double its chance. `undefined` stands for events that do not involve the disk, such as messages.
 */
const DISK_EVENTS = ['write', 'write', 'sync', undefined] as const;
/**
 * When all faults are healed at the end of a phase, each heal starts at most this long after the previous one. The
 * heals are allowed to overlap, because one heal may be unable to finish until another fault is healed.
 */
const healStaggerMs = 1000;
/**
 * A fault that targets the leader waits up to this long for an election to finish. The wait does not delay other
 * faults.
 */
const electionWaitMs = 1000;
const retryMs = 50;
/** The average time that a fault waits for an event to trigger it, if the plan marks the fault as `aimed`. */
const aimMs = 500;
/**
 * An exclusive fault (one that must not overlap with other faults) waits up to this long for the earlier faults to be
 * healed.
 */
const exclusiveWaitMs = 10_000;
/** A run has time for only a few long faults, so each of them waits up to this long for the application to recover. */
const longFaultWaitMs = 30_000;
/** An application counts as recovered after this many writes, by which time its pools have connections again. */
const longFaultWrites = 20;

/**
 * How long after a fault a process may still exit as a result of that fault. Redis, for example, exits up to two
 * seconds after a disk error, because it writes a report first.
 */
const lateExitMs = 5000;
const lateExitPollMs = 250;
/** How long the load goes on after the last fault of {@link Nemesis.finishRound}. */
const lastQuietMs = 2000;

/** Returns whether a fault keeps its nodes dead or paused until it is healed. */
const takesDown = ({ leaves }: Fault): boolean => leaves === 'dead' || leaves === 'paused';
/** Returns whether a fault kills nodes and discards the data that they have not synced. */
const isPowerFailure = ({ leaves, needs }: Fault): boolean => leaves === 'dead' && needs.includes('disk');

/**
 * Returns whether an injection has acted on the cluster. A skipped one may have done so too, as when a scenario is
 * abandoned or a target dies before the probe.
 */
const wasApplied = ({ nodes, finished }: Injection): boolean => nodes.length > 0 || finished === true;

/** The fault that is recorded when a node is killed after the main phase. See {@link Nemesis.takeDown}. */
const outage: Fault = {
  name: 'outage',
  about: 'kills one node after all other faults are healed',
  needs: ['kill'],
  leaves: 'dead',
  variants: ['one'],
  inject: () => Promise.reject(new Error('an outage is not scheduled')),
};

export interface NemesisRequest {
  readonly plan: Plan;
  readonly faults: readonly Fault[];
  /** See {@link DriveRequest.namedVariants}. */
  readonly namedVariants?: readonly string[];
  readonly cluster: Cluster;
  readonly system: Pick<System, 'serves' | 'needs'>;
  readonly time: Time;
  readonly recorder: Recorder;
  readonly journal: HealJournal;
  readonly log: (line: Readonly<Record<string, unknown>>) => void;
  readonly monitor: NodeMonitor;
  /**
   * Returns the events that can trigger a fault. If the nodes report activities of the kind `at`, such as disk syncs,
   * those activities are the events. Otherwise, the events are messages, operations and role changes.
   */
  readonly eventsOf: (at?: NodeActivity) => Triggers;
  readonly readiness: Readiness;
  /** Starts a node and waits until it is ready. */
  readonly restart: (node: Node) => Promise<void>;
  /** How long {@link restart} may take. */
  readonly restartMs: () => number;
  readonly scenario: Omit<ScenarioContext, 'next' | 'progress'>;
  /** See {@link ProgressCheck}. */
  readonly progress?:
    | (ProgressControl & { readonly longestMs: number; observeHealthy(): Promise<void> })
    | undefined;
  /**
   * Returns the object that controls the clients. It is a function because the load generator is created after the
   * nemesis.
   */
  readonly clients: () => ClientControl;
  readonly features: Features;
}

export interface FaultCounts {
  readonly planned: number;
  /** The number of faults whose effect was confirmed by a probe. */
  readonly confirmed: number;
  /** The number of faults that were injected or attempted, but whose effect no probe confirmed. */
  readonly unconfirmed: number;
  /**
   * The number of faults that were skipped, either because they had no target (such as a leader) or because a majority
   * had to stay up.
   */
  readonly skipped: number;
  /** The number of faults that were not injected because the phase ended before they were due. */
  readonly missed: number;
}

/** A fault that has been injected and not yet healed. */
interface InjectedFault {
  readonly fault: Fault;
  readonly scheduled: ScheduledFault;
  readonly injection: Injection;
  readonly injectedAt: number;
  readonly annotation: number | undefined;
  /** Removes this fault from {@link ActiveFaults}. */
  readonly release: () => void;
  readonly effect: Effect | undefined;
  healing: Promise<void> | undefined;
  /** The reason that the last attempt to heal this fault failed. */
  failure?: string;
  /** One of the fault's nodes, if it has exited and been restarted since the last attempt to heal the fault began. */
  restartedNode?: Node | undefined;
}

/** A period in which a fault may have ended the processes of some nodes. Its times are in nanoseconds. */
interface Effect extends Excuse {
  readonly nodes: readonly string[];
  readonly from: number;
  /** The end of the period. It is undefined while the fault is active. */
  until?: number;
  /** True if the fault has damaged files, which a node may notice at any later time. */
  readonly isLasting?: boolean;
  /**
   * The nodes that have not been ready since the fault was healed. The period is not over for them, because they may
   * already be terminating.
   */
  mayBeExiting?: Set<string>;
}

/** A fault from the plan's schedule that is now due to be injected. */
interface DueFault extends ScheduledFault {
  readonly random: Random;
  readonly quorum: FaultContext['quorum'];
  /** The nodes that the fault may target. By default, it chooses among all nodes. */
  readonly targets?: readonly Node[];
  /** The event that the fault waited for. See {@link ScheduledFault.aimed}. */
  readonly trigger?: Trigger;
}

/**
 * Injects and heals the scheduled faults of a plan.
 *
 * ```
 * atMs ──► inject ──► durationMs ──► heal
 *          one at a time             concurrently
 * ```
 *
 * Injections run one at a time, so that each can take into account which nodes are already impaired. Heals run
 * concurrently, because a heal may wait for a node to become ready, which may in turn depend on another heal.
 */
export class Nemesis implements FaultKnowledge {
  readonly #request: NemesisRequest;
  readonly #cut: FaultContext['cut'];
  readonly #shape: FaultContext['shape'];
  readonly #stack: InjectedFault[] = [];
  readonly #activeFaults: ActiveFaults;
  readonly #returning: ReturningNodes;
  readonly #coverage: FaultCoverage;
  /** True once the planned time is up, so that only {@link finishRound} may inject further faults. */
  #isScheduleOver = false;
  readonly #counts = { confirmed: 0, unconfirmed: 0, skipped: 0, missed: 0 };
  /** The times at which faults were healed, in nanoseconds. */
  readonly healedAt: number[] = [];
  /** The highest fault number so far. Faults that are not in the plan are numbered after the planned ones. */
  #lastNumber: number;
  readonly #effects: Effect[] = [];
  /** The effects of the steps of the scenario that is being injected. */
  readonly #ofSteps: Effect[] = [];
  /** The nodes that are queued for {@link restartSoon}, and those that {@link startExited} is starting. */
  readonly #restarting = new Set<string>();
  readonly #starting = new Set<Node>();
  #lastInjection: Promise<unknown> = Promise.resolve();
  #injecting = 0;
  /**
   * The number of writes that had been acknowledged when the application last appeared to stall. Before injecting a
   * fault, the nemesis normally waits for the application to acknowledge another write. It skips that wait if no write
   * has been acknowledged since the stall.
   */
  #stalledAtWrites = 0;
  /** A signal that is aborted when the fault schedule has ended. */
  #signal = AbortSignal.abort();
  /** Resolves when all of the plan's faults have ended. */
  #executions: Promise<unknown> = Promise.resolve();

  constructor(request: NemesisRequest) {
    this.#request = request;
    this.#activeFaults = new ActiveFaults(
      request.cluster.nodes.map(({ name }) => name),
      () => this.#returning.notReady,
    );
    this.#returning = new ReturningNodes(
      request.readiness,
      (node) => this.#injecting > 0 || this.#activeFaults.nodesAffectedBy(['kill', 'pause', 'cut']).has(node),
    );
    this.#coverage = new FaultCoverage(request.cluster, request.faults);
    this.#lastNumber = request.plan.faults.at(-1)?.number ?? -1;
    const cut = sharedCuts(request.cluster.network).add;
    this.#cut = request.plan.requires.availability === undefined ? cut : betweenNodesOnly(cut);
    this.#shape = sharedShaping(request.cluster.network).add;
  }

  get counts(): FaultCounts {
    return { planned: this.#request.plan.faults.length, ...this.#counts };
  }

  /** Whether any fault has been injected, or is being injected right now. */
  get hadFaults(): boolean {
    const { confirmed, unconfirmed } = this.#counts;
    return this.#injecting > 0 || confirmed + unconfirmed > 0;
  }

  /** True if no fault is active apart from the one that is being injected, and none has had an unknown effect. */
  get hasNoOtherFault(): boolean {
    return this.#counts.unconfirmed === 0 && this.#stack.every(({ injection }) => injection.finished);
  }

  /** Descriptions of the active faults. */
  get activeFaults(): readonly string[] {
    return this.#stack.map(({ scheduled, injection }) => `${scheduled.fault} ${injection.what}`);
  }

  /**
   * The nodes that an active fault is keeping dead or paused, each with the time at which it went down. Only faults
   * that keep their nodes down for their whole duration count. A node is no longer listed once the nemesis has begun to
   * heal the fault.
   */
  get downNodes(): readonly { readonly node: string; readonly since: number }[] {
    return this.#stack.flatMap(({ fault, injection: { nodes }, injectedAt: since, healing }) =>
      takesDown(fault) && healing === undefined ? nodes.map((node) => ({ node, since })) : [],
    );
  }

  /**
   * Kills a node after the fault schedule has ended, and returns a function that restarts it. If the node does not
   * become ready again, that function resolves with the reason.
   */
  async takeDown(node: Node): Promise<() => Promise<string | undefined>> {
    const { time, restart, journal } = this.#request;
    const since = time.now();
    const number = ++this.#lastNumber;
    journal.begun({ number, fault: outage.name, variant: 'one' });
    this.#injecting++;
    try {
      await node.kill();
      const evidence: Evidence = { outcome: 'confirmed', how: `${node.name} is ${await node.state()}` };
      const injection: Injection = {
        what: `${node.name} (planned kill)`,
        nodes: [node.name],
        evidence,
        heal: () => restart(node),
      };
      const scheduled: ScheduledFault = {
        number,
        fault: outage.name,
        variant: 'one',
        atMs: since / 1e6,
        durationMs: 0,
      };
      const active = await this.#recordInjection(scheduled, injection, outage, since);
      return async () => {
        if (!active) return undefined;
        await this.#heal(active);
        return this.#stack.includes(active) ? active.failure : undefined;
      };
    } finally {
      this.#injecting--;
    }
  }

  /** Resolves when the injections that have begun are over. */
  get injected(): Promise<unknown> {
    return this.#lastInjection;
  }

  get isInjecting(): boolean {
    return this.#injecting > 0;
  }

  excusesFor(node: string, time: number): readonly Excuse[] {
    return this.#effects.filter(
      ({ nodes, from, until = Infinity, mayBeExiting }) =>
        nodes.includes(node) && from <= time && (time <= until || mayBeExiting?.has(node)),
    );
  }

  hasLeftAlone(node: string, since: number): boolean {
    return (
      this.#injecting === 0 &&
      this.#stack.every(
        ({ fault, injection, healing }) =>
          injection.nodes.includes(node) && takesDown(fault) && healing !== undefined,
      ) &&
      this.healedAt.every((at) => at <= since)
    );
  }

  /**
   * Restarts a node that has exited on its own, unless an active fault is keeping it dead or paused.
   * Nothing is restarted once `signal` is aborted.
   */
  restartSoon(node: Node, signal: AbortSignal): void {
    if (this.#restarting.has(node.name)) return;
    this.#restarting.add(node.name);
    // Queue the restart behind any pending injections. The two must not overlap, because an injection may kill the node.
    this.#lastInjection = this.#lastInjection.then(async () => {
      if (
        !this.#activeFaults.nodesAffectedBy(['kill', 'pause']).has(node.name) &&
        (await node.state().catch(() => undefined)) === 'dead' &&
        !signal.aborted
      ) {
        await this.startExited(node);
        this.noteReady(node.name);
        this.#returning.afterRestart(node, signal);
      }
      this.#restarting.delete(node.name);
    });
  }

  /** Starts a node that has exited on its own, even if a fault is being injected. Never rejects. */
  async startExited(node: Node): Promise<void> {
    const { time, restartMs } = this.#request;
    if (this.#starting.has(node)) return;
    this.#starting.add(node);
    for (const fault of this.#stack)
      if (fault.injection.nodes.includes(node.name)) fault.restartedNode = node;
    this.#annotate('step', `${node.name} has exited and is being restarted`, { nodes: [node.name] });
    await withTimeout(time, restartMs(), undefined, () => node.start()).catch(() => {});
    this.#starting.delete(node);
  }

  /** Notes that a node has passed a readiness check, which shows that it is not in the middle of terminating. */
  noteReady(node: string): void {
    for (const { mayBeExiting } of this.#effects) mayBeExiting?.delete(node);
  }

  /** Starts the fault schedule, which runs until the signal is aborted. */
  begin(signal: AbortSignal): void {
    this.#signal = signal;
    const { time, plan } = this.#request;
    const began = time.now();
    const until = (ms: number) => time.sleep(Math.max(0, ms - (time.now() - began) / 1e6), signal);
    for (let first = 0; first < plan.faults.length; first += faultsPerBatch) {
      const batch = plan.faults.slice(first, first + faultsPerBatch);
      const opened = first > 0 ? until(Math.min(...batch.map(({ atMs }) => atMs))) : undefined;
      for (const scheduled of batch) {
        const due = opened?.then(() => until(scheduled.atMs)) ?? time.sleep(scheduled.atMs, signal);
        this.#executions = Promise.all([
          this.#executions,
          this.#execute(scheduled, due, signal, this.#executions),
        ]);
      }
    }
  }

  /**
   * Ends the schedule of an application, and then kills each service and disrupts each link that no fault has hit yet.
   * Rejects if the signal passed to {@link begin} is aborted.
   */
  async finishRound(): Promise<void> {
    const { time, plan } = this.#request;
    const signal = this.#signal;
    if ((await this.#coverage.missing()).length === 0) return;
    this.#isScheduleOver = true;
    await this.#executions;
    for (let added; (added = await this.#coverage.next());) {
      await this.#untilServing(added.fault, signal);
      const scheduled = { ...added, number: ++this.#lastNumber, atMs: 0 };
      const quorum = keepsMajority(plan, scheduled) ? 'never' : 'always';
      this.#executions = this.#injectAndHeal(
        { ...scheduled, random: randomOf(plan, scheduled), quorum },
        signal,
      );
      await this.#executions;
      signal.throwIfAborted();
    }
    await time.sleep(lastQuietMs, signal);
  }

  /**
   * Heals all faults, most recent first, including any fault that is still being injected. Call this method only after
   * the signal passed to {@link begin} has been aborted. Rejects with a {@link NodeError} if a node fails to restart,
   * and with an {@link EnvironmentError} if a fault cannot be healed for any other reason.
   */
  async healAll(): Promise<void> {
    const { time, cluster, plan } = this.#request;
    if (plan.faults.length === 0) return;
    await this.#lastInjection;
    const heals = [];
    for (const fault of this.#stack.toReversed()) {
      const heal = this.#heal(fault);
      heals.push(heal);
      await Promise.race([heal, time.sleep(healStaggerMs)]);
    }
    await Promise.all(heals);
    await this.#executions;
    // Restore the links even if a fault's own heal was incomplete.
    await withTimeout(time, this.#healTimeoutMs(), undefined, async () => {
      await cluster.network.setCuts([]);
      await cluster.network.setShaping?.([]);
    });
    // Try again for nodes that failed to restart, because they may have depended on other nodes that were still down.
    for (const fault of this.#stack.toReversed())
      if (await this.#exitedNode(fault)) await this.#healNow(fault);
    const [unhealed] = this.#stack;
    if (unhealed) throw await this.#notHealed(unhealed);
  }

  #healTimeoutMs(): number {
    return healTimeoutMs + this.#request.restartMs();
  }

  async #notHealed(fault: InjectedFault): Promise<LabrysError> {
    const { scheduled, injection, failure } = fault;
    const hint =
      'The history up to this point can still be checked with `labrys check`. `labrys clean` removes the nodes.';
    const node = await this.#exitedNode(fault);
    if (node) {
      const { exitStatus, lastLines } = await endingOf(node, this.#request.readiness);
      // If the last exit is still the kill, Labrys has not started the node, as when the cluster refused to add it.
      const ending =
        exitStatus?.signal === 'SIGKILL' && failure !== undefined
          ? `, because ${failure}`
          : exitStatus && `, but terminated${exitDescription(exitStatus)}`;
      return new NodeError(node.name, `it did not start again after ${scheduled.fault}${ending ?? ''}`, {
        lastLines,
        hint,
      });
    }
    const what = `${scheduled.fault} (${injection.what})`;
    return new EnvironmentError(`${what} could not be healed: ${failure ?? 'see run.log'}`, { hint });
  }

  /**
   * Returns a node of the fault that has exited instead of starting. Labrys may already be starting it once more. A node
   * whose state is unknown, for example because its machine was lost, does not count.
   */
  async #exitedNode({ injection, restartedNode }: InjectedFault): Promise<Node | undefined> {
    for (const node of this.#request.cluster.nodes)
      if (injection.nodes.includes(node.name) && (await node.state().catch(() => undefined)) === 'dead')
        return node;
    return restartedNode;
  }

  async #execute(
    scheduled: ScheduledFault,
    isDue: Promise<void>,
    signal: AbortSignal,
    earlier: Promise<unknown>,
  ): Promise<void> {
    const { time, plan } = this.#request;
    const { exclusive } = scheduled;
    try {
      await isDue;
      if (exclusive && APPLICATION_VARIANTS.includes(scheduled.variant)) {
        // Wait for all earlier faults, however far behind schedule they are.
        await earlier;
        if (this.#isScheduleOver) throw new Error('the schedule is over');
        await this.#untilServing(scheduled.fault, signal);
      } else if (exclusive) await Promise.race([earlier, time.sleep(exclusiveWaitMs, signal)]);
    } catch {
      this.#counts.missed++;
      return;
    }
    const quorum = keepsMajority(plan, scheduled) ? 'never' : 'always';
    const due: DueFault = { ...scheduled, random: randomOf(plan, scheduled), quorum };
    // Wait for recovering nodes to become ready. Otherwise, a fault that directly follows a heal would be skipped in
    // order to preserve the majority.
    const readyBy = quorum === 'never' && exclusive ? time.now() + exclusiveWaitMs * 1e6 : 0;
    while (this.#returning.notReady.length > 0 && time.now() < readyBy && !signal.aborted)
      await time.sleep(retryMs, signal).catch(() => {});
    await this.#injectAndHeal(scheduled.aimed ? await this.#aim(due, signal) : due, signal);
  }

  async #injectAndHeal(due: DueFault, signal: AbortSignal): Promise<void> {
    const fault = await this.#injectOrRetry(due, signal);
    if (!fault) return;
    if (fault.injection.finished !== true)
      await this.#request.time.sleep(due.durationMs, signal).catch(() => {});
    // If the phase has ended, leave this fault to `healAll`, which heals the faults in the right order.
    if (signal.aborted) return;
    await this.#heal(fault);
    if (!fault.fault.mayEndPrograms || !this.#waitsForLateExits()) return;
    const { time } = this.#request;
    const { until = 0, mayBeExiting } = fault.effect ?? {};
    while (!signal.aborted && (time.now() < until || mayBeExiting?.size))
      await time.sleep(lateExitPollMs, signal).catch(() => {});
  }

  /**
   * Returns whether an exclusive fault must wait until no program can exit because of an earlier fault. The wait takes
   * much of a short test. It is needed only if such an exit could cost the majority, if a scenario would keep the node
   * from being restarted, or if the exit would disturb the probe of a fault between the services of an application.
   */
  #waitsForLateExits(): boolean {
    const { faults, plan } = this.#request;
    return (
      faults.some((fault) => isScenario(fault) && !isMaintenance(fault)) ||
      plan.faults.some((one) => keepsMajority(plan, one) || APPLICATION_VARIANTS.includes(one.variant))
    );
  }

  /**
   * Waits until the application acknowledges a write again. The services may be idle after a fault, for example while
   * the database replays its log, and injecting the next fault at that point would reveal nothing.
   */
  async #untilServing(next: string, signal: AbortSignal): Promise<void> {
    const { time, scenario } = this.#request;
    const before = scenario.acknowledgedWrites();
    const isLong = this.#request.faults.some((one) => one.name === next && one.minDurationMs !== undefined);
    if (before === this.#stalledAtWrites && !isLong) return;
    const wanted = before + (isLong ? longFaultWrites : 1);
    for (
      const end = time.now() + (isLong ? longFaultWaitMs : exclusiveWaitMs) * 1e6;
      time.now() < end;
      await time.sleep(retryMs, signal)
    )
      if (scenario.acknowledgedWrites() >= wanted) return;
    this.#stalledAtWrites = before;
  }

  /**
   * Waits for an event that triggers the fault. A fault with the variant `one` then targets the node at which the event
   * occurred, unless that node is already killed or paused.
   */
  async #aim(due: DueFault, signal: AbortSignal): Promise<DueFault> {
    const { eventsOf, scenario, faults } = this.#request;
    const aimsAtDisk =
      scenario.tolerated.has('disk') &&
      faults.some((fault) => fault.name === due.fault && isPowerFailure(fault));
    const events = eventsOf(aimsAtDisk ? due.random.fork('event').pick(DISK_EVENTS) : undefined);
    const trigger = await events.next('any', aimMs, due.random.fork('moment'), signal);
    if (trigger === undefined) return due;
    const isDown = this.#activeFaults.nodesAffectedBy(['kill', 'pause']).has(trigger.node);
    const targets = this.#request.cluster.nodes.filter(({ name }) => name === trigger.node);
    return { ...due, trigger, ...(due.variant === 'one' && !isDown && { targets }) };
  }

  async #injectOrRetry(scheduled: DueFault, signal: AbortSignal): Promise<InjectedFault | undefined> {
    const { time } = this.#request;
    const waitMs = roleIn(scheduled.variant) === undefined ? 0 : electionWaitMs;
    for (const end = time.now() + waitMs * 1e6; ; await time.sleep(retryMs, signal).catch(() => {})) {
      const next = this.#lastInjection.then(() => this.#inject(scheduled, signal, time.now() < end));
      this.#lastInjection = next;
      const result = await next;
      if (result !== 'retry') return result;
    }
  }

  /**
   * Injects one fault and records the result.
   *
   * @param mayRetry whether to return `retry`, instead of skipping the fault, if the fault has no target
   */
  async #inject(
    scheduled: DueFault,
    signal: AbortSignal,
    mayRetry: boolean,
  ): Promise<InjectedFault | 'retry' | undefined> {
    const { faults, cluster, time, journal, progress } = this.#request;
    const { number, variant } = scheduled;
    if (progress && !this.hadFaults) await progress.observeHealthy();
    if (signal.aborted) {
      this.#counts.missed++;
      return undefined;
    }
    this.#injecting++;
    const since = time.now();
    try {
      const fault = this.#faultNamed(scheduled.fault);
      journal.begun({ number, fault: scheduled.fault, variant });
      let abandoned = false;
      const restartMs = fault.needs.includes('kill') ? this.#request.restartMs() : 0;
      const limitMs =
        injectTimeoutMs + this.#request.scenario.maxElectionMs + restartMs + (progress?.longestMs ?? 0);
      const injection = await withTimeout(time, limitMs, undefined, async () => {
        const result = await fault.inject(this.#contextFor(scheduled, signal), variant);
        if (abandoned) await result.heal();
        return result;
      }).catch((error: unknown) => {
        abandoned = true;
        throw error;
      });
      if (mayRetry && injection.evidence.outcome === 'skipped') {
        await injection.heal();
        this.#endEffect(this.#addEffect(fault, injection.nodes, since));
        journal.healed(number);
        if (wasApplied(injection))
          this.#annotateSkipped(scheduled, injection, injection.evidence.reason, fault, since);
        return 'retry';
      }
      return await this.#recordInjection(scheduled, this.#checkMajority(scheduled, injection), fault, since);
    } catch (error) {
      // Nothing is known about the fault's effects, so it may kill any node at any time.
      const fault = faults.find(({ name }) => name === scheduled.fault);
      if (fault)
        this.#addEffect(
          { ...fault, mayEndPrograms: undefined },
          cluster.nodes.map(({ name }) => name),
          since,
        );
      this.#recordFailure(scheduled, error, since);
      return undefined;
    } finally {
      for (const effect of this.#ofSteps.splice(0)) this.#endEffect(effect);
      this.#injecting--;
    }
  }

  /** Notes that a fault may end the processes of these nodes, unless it never does that. */
  #addEffect(
    fault: Pick<Fault, 'name' | 'needs' | 'outsideFaultModel'> & {
      readonly mayEndPrograms?: true | undefined;
    },
    nodes: readonly string[],
    from: number,
  ): Effect | undefined {
    const { name, needs, mayEndPrograms = false, outsideFaultModel = false } = fault;
    if (!mayEndPrograms && !needs.includes('kill')) return undefined;
    const isLasting = outsideFaultModel && needs.includes('disk');
    const effect = { fault: name, nodes, from, isLasting, deniesResource: mayEndPrograms || isLasting };
    this.#effects.push(effect);
    return effect;
  }

  #endEffect(effect: Effect | undefined): void {
    if (effect === undefined || effect.isLasting) return;
    effect.until = this.#request.time.now() + (effect.deniesResource ? lateExitMs * 1e6 : 0);
    if (effect.deniesResource && !this.#request.readiness.traits.isReadyWhileRunning)
      effect.mayBeExiting = new Set(effect.nodes);
  }

  #recordFailure({ number, fault, variant }: ScheduledFault, error: unknown, since: number): void {
    const evidence: Evidence = { outcome: 'indeterminate', reason: messageOf(error) };
    this.#counts.unconfirmed++;
    this.#request.log({ number, fault, variant, message: 'could not be injected', error: evidence.reason });
    this.#annotate('failed', `${fault} ${variant}: ${evidence.reason}`, {
      details: { fault, variant, number, evidence, since },
    });
  }

  async #recordInjection(
    scheduled: ScheduledFault & Pick<DueFault, 'trigger'>,
    injection: Injection,
    fault: Fault,
    since: number,
  ): Promise<InjectedFault | undefined> {
    const { log, journal } = this.#request;
    const { number, variant } = scheduled;
    const { what, nodes, finished } = injection;
    const evidence = withTrigger(injection.evidence, scheduled.trigger);
    log({ number, fault: scheduled.fault, variant, what, nodes, evidence });
    if (finished) this.#checkNodesAfter(injection);
    const effect = this.#addEffect(fault, nodes, since);
    if (evidence.outcome === 'skipped') {
      this.#counts.skipped++;
      await injection.heal();
      this.#endEffect(effect);
      journal.healed(number);
      this.#annotateSkipped(scheduled, injection, evidence.reason, fault, since);
      return undefined;
    }
    this.#counts[evidence.outcome === 'confirmed' ? 'confirmed' : 'unconfirmed']++;
    if (evidence.outcome === 'confirmed') this.#coverage.confirmed(number, fault, injection);
    const active: InjectedFault = {
      injectedAt: this.#request.time.now(),
      fault,
      scheduled,
      injection,
      annotation: this.#annotate('fault', `${scheduled.fault} ${what}`, {
        nodes,
        details: { ...detailsOf(scheduled, injection, fault, since), evidence, effect: what },
      }),
      release: this.#activeFaults.add(injection, fault),
      effect,
      healing: undefined,
    };
    this.#stack.push(active);
    journal.applied(number, what, nodes);
    return active;
  }

  /** Records a skipped fault. Call this after its heal, so that the annotation marks the end of any effect. */
  #annotateSkipped(
    scheduled: ScheduledFault,
    injection: Injection,
    reason: string,
    fault: Fault,
    since: number,
  ): void {
    const details = detailsOf(scheduled, injection, fault, since);
    this.#annotate(
      'skipped',
      `${scheduled.fault} ${scheduled.variant}: ${reason}`,
      wasApplied(injection) ? { nodes: injection.nodes, details: { ...details, undone: true } } : { details },
    );
  }

  /**
   * Heals a fault, and retries once if that fails. Repeated calls share the same attempt. The promise never rejects,
   * and a fault that cannot be healed remains on the stack of active faults.
   */
  #heal(active: InjectedFault): Promise<void> {
    active.healing ??= this.#healNow(active);
    return active.healing;
  }

  async #healNow(active: InjectedFault): Promise<void> {
    const { time, log, journal } = this.#request;
    const { scheduled, injection, annotation } = active;
    const since = time.now();
    for (let tries = 2; ; tries--) {
      active.restartedNode = undefined;
      try {
        const evidence = await withTimeout(time, this.#healTimeoutMs(), undefined, () => injection.heal());
        const at = this.#stack.indexOf(active);
        if (at >= 0) this.#stack.splice(at, 1);
        active.release();
        if (!injection.finished) this.#checkNodesAfter(injection);
        this.healedAt.push(time.now());
        this.#endEffect(active.effect);
        log({ number: scheduled.number, fault: scheduled.fault, message: 'healed', evidence });
        this.#annotate('heal', `${scheduled.fault} ${injection.what}`, {
          ends: annotation,
          nodes: injection.nodes,
          details: {
            fault: scheduled.fault,
            number: scheduled.number,
            since,
            evidence: evidence ?? undefined,
          },
        });
        journal.healed(scheduled.number);
        return;
      } catch (error) {
        const output = error instanceof NodeError ? errorLine(error.lastLines) : undefined;
        active.failure = `${messageOf(error)}${output === undefined ? '' : `; its last output was “${output}”`}`;
        log({
          number: scheduled.number,
          fault: scheduled.fault,
          message: 'could not be healed',
          error: active.failure,
        });
        if (tries <= 1) return;
      }
    }
  }

  #checkNodesAfter({ nodes, disables = { nodes } }: Injection): void {
    const returning = disables.nodes ?? (disables.cuts ? nodes : []);
    this.#returning.afterFault(this.#request.cluster.nodes, returning, this.#signal);
  }

  #faultNamed(name: string): Fault {
    const fault = this.#request.faults.find((one) => one.name === name);
    if (!fault) throw new Error(`unknown fault ${name}`);
    return fault;
  }

  /**
   * Returns the counter with which a fault cycles through its targets. It is the fault's `turn` in the plan, plus an
   * offset that the seed determines. See {@link FaultContext.turn}.
   */
  #turnOf({ fault, turn = 0 }: ScheduledFault): number {
    return seeded(this.#request.plan.seed).fork(`turns of ${fault}`).below(1000) + turn;
  }

  #contextFor(scheduled: DueFault, signal: AbortSignal): FaultContext {
    const { cluster, system, time, monitor, eventsOf, restart, features, scenario } = this.#request;
    const { random, quorum, targets = cluster.nodes } = scheduled;
    const spared = cluster.nodes.filter((node) => !targets.includes(node)).map(({ name }) => name);
    return {
      nodes: cluster.nodes,
      network: cluster.network,
      serves: (node) => system.serves?.(node) ?? true,
      cut: (links) => (this.#coverage.touches(scheduled.number, links), this.#cut(links)),
      shape: (links) => (this.#coverage.touches(scheduled.number, links), this.#shape(links)),
      random,
      turn: this.#turnOf(scheduled),
      isVariantNamed: this.#request.namedVariants?.includes(scheduled.variant),
      time,
      signal,
      quorum,
      unavailable: this.#activeFaults.unavailable,
      // Partitions do not count as impairments here, because an isolated node can still be killed.
      impaired: this.#activeFaults
        .nodesAffectedBy(['kill', 'pause'])
        .union(new Set([...spared, ...this.#restarting])),
      leaders: (among) => monitor.leaders(signal, among),
      inRole: (role, among) => monitor.inRole(role, signal, among),
      clients: this.#request.clients(),
      note: (what, nodes, { mayEndPrograms, ...step } = {}) => {
        const { fault, number } = scheduled;
        this.#annotate('step', what, { nodes, details: { fault, number, ...step } });
        if (!mayEndPrograms) return;
        const effect = { fault: step.actsAs ?? fault, nodes, from: time.now(), deniesResource: true };
        for (const effects of [this.#effects, this.#ofSteps]) effects.push(effect);
      },
      restart,
      features,
      scenario: {
        ...scenario,
        progress: this.#request.progress,
        haveRejoined:
          quorum === 'never' && system.needs === 'majority'
            ? (nodes) => this.#returning.areReady(nodes, signal)
            : undefined,
        async next(kind, ms, at) {
          return (await eventsOf(at).next(kind, ms, random, signal))?.node;
        },
      },
    };
  }

  /**
   * Marks an injection as skipped if a majority of the nodes must stay up, but would not survive this fault on top of
   * the active faults. The caller then heals the fault immediately.
   */
  #checkMajority({ quorum }: DueFault, injection: Injection): Injection {
    if (
      quorum !== 'never' ||
      injection.evidence.outcome === 'skipped' ||
      this.#activeFaults.keepsMajorityWith(injection)
    )
      return injection;
    const reason = `a majority must stay up, and ${injection.what} would have prevented that`;
    return { ...injection, evidence: { outcome: 'skipped', reason } };
  }

  /**
   * Adds an annotation to the history. A full disk is ignored, because faults must be healed even if the history can no
   * longer be written.
   */
  #annotate(...annotation: AnnotationArguments): number | undefined {
    return ignoringFullDisk(() => this.#request.recorder.annotate(...annotation));
  }
}

/**
 * Wraps `cut` so that it rejects links to or from the clients. No system can respond to clients that cannot reach it,
 * so a test that requires availability must not cut those links.
 */
function betweenNodesOnly(cut: FaultContext['cut']): FaultContext['cut'] {
  return (links) =>
    links.some(({ from, to }) => from === CLIENTS || to === CLIENTS)
      ? Promise.reject(new Error('it would cut the clients’ links, which --availability does not allow'))
      : cut(links);
}

/** Returns the details that the annotation of an injection has, whether or not the fault is skipped. */
function detailsOf(
  { fault: name, variant, number }: ScheduledFault,
  { evidence, disables, link, finished }: Injection,
  { leaves, needs, outsideFaultModel }: Fault,
  since: number,
): NonNullable<AnnotationNamed<'fault'>['details']> {
  return {
    fault: name,
    variant,
    number,
    evidence,
    since,
    cuts: disables?.intermittent ? undefined : disables?.cuts?.map(nameOf),
    link: variant === 'link' && link ? `${link.from}..${link.to}` : undefined,
    finished,
    leaves,
    needs,
    outsideFaultModel,
  };
}

function withTrigger(evidence: Evidence, trigger: Trigger | undefined): Evidence {
  if (trigger === undefined || evidence.outcome !== 'confirmed') return evidence;
  const { kind, node, afterMs } = trigger;
  return {
    ...evidence,
    how: `${evidence.how}; it was scheduled for ${afterMs} ms after “${kind}” at ${node}`,
  };
}
