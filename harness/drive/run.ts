import type { Operations } from 'knossos-js';
import type { ClientBinding } from '../client.ts';
import { EnvironmentError, NodeError } from '../errors.ts';
import { errorLine } from '../support/inspect-error.ts';
import type { Tolerated, Step } from '../fault.ts';
import type { Phase } from '../record/plan.ts';
import { seeded, type Random } from '../random.ts';
import { ignoringFullDisk } from '../record/full-disk.ts';
import { noJournal } from '../record/heal-journal.ts';
import type { Node } from '../runtime.ts';
import { hasElections, intolerancesOf, maxElectionMs } from '../system.ts';
import type { OperationGenerator } from '../workload.ts';
import type { WatchedCallbacks } from './load/callbacks.ts';
import { ClientPrograms } from './start/client-programs.ts';
import { delayDuringFaults, recordConditions } from './faults/simulated-delays.ts';
import { NodeExits } from './watch/exits.ts';
import { FinalPhase } from './ending/final-phase.ts';
import { Load } from './load/load.ts';
import { sessionRulesOf } from './load/sessions.ts';
import type { RunMembers } from './faults/members.ts';
import { Triggers } from './faults/triggers.ts';
import { SuspectNodes } from './load/suspect-nodes.ts';
import type { AnnotationArguments } from '../record/annotations.ts';
import type { Recorder } from '../record/recorder.ts';
import { Nemesis } from './faults/nemesis.ts';
import { measureSizes } from './watch/measure-sizes.ts';
import { collectMessages } from './watch/collect-messages.ts';
import { collectStatus } from './watch/collect-status.ts';
import { featuresOf } from './faults/system-features.ts';
import { type Readiness, readySeconds, recover, repairOf, untilReady } from './start/ready.ts';
import type { DriveRequest, DriveSummary, RunStage } from './request.ts';
import { generatorOf } from './load/source.ts';
import { recordWrongData, verifyStoredData } from './ending/stored-data.ts';
import { NodeMonitor } from './watch/node-monitor.ts';
import { collectReports, NodeReports } from './watch/node-reports.ts';
import { checksProgress, ProgressCheck } from './faults/progress-check.ts';
import { RecoveryCheck } from './ending/recovery-check.ts';
import { messageOf, withTimeout } from './timeout.ts';
import { RollingUpgrade } from './faults/upgrade.ts';
import { SteadyState } from './ending/steady-state.ts';

/** How long the nodes are given to reconnect after the faults are healed, before the final operations begin. */
const settleMs = 1000;
const startTimeoutMs = 30_000;
/**
 * The time limit for starting a node if something other than Labrys restarts it. Kubernetes waits longer each time a
 * container exits, up to five minutes.
 */
const externalStartTimeoutMs = 330_000;
/**
 * How long a scenario waits for a new leader if the system has fast elections, as systems built on the protocol kit do.
 * A system with a fixed leader never elects a new one, so its leader simply stays down for this long.
 */
const quickSuccessorMs = 1200;
const progressMs = 250;
/**
 * The upper limit on the timeout for connecting. Even if operations have a long deadline, clients should retry soon
 * when a node does not accept their connection.
 */
const maxOpenTimeoutMs = 3000;

/** Once a node has not been ready for this long, the nodes that have exited are restarted even during an injection. */
const dependencyWaitMs = 3000;
const startLimitMs = ({ restartedBy }: Node): number =>
  restartedBy === undefined ? startTimeoutMs : externalStartTimeoutMs;

/**
 * Returns the kinds of disturbance that the simulation may cause. A kind is included only if both the system and the
 * workload tolerate it. See {@link ScenarioContext.tolerated}.
 */
function toleratedIn({
  system,
  settings,
  traits,
  workload: { intolerantOf = [] },
}: DriveRequest): ReadonlySet<Tolerated> {
  if (!traits.hasVirtualTime) return new Set();
  const ofSystem = intolerancesOf(system, settings.options);
  const ofPrograms = traits.killLosesUnsyncedData ? [] : (['disk', 'stop', 'connections'] as const);
  const tolerated = (['cut', 'shape', 'pause', 'clock', ...ofPrograms] as const).filter(
    (need) => !ofSystem.includes(need) && !intolerantOf.includes(need),
  );
  const hasWallClock =
    tolerated.includes('clock') || (system.tolerates?.includes('wall clock') && !ofSystem.includes('clock'));
  return new Set(hasWallClock ? [...tolerated, 'wall clock'] : tolerated);
}

/**
 * Returns the time until which an annotation that is recorded at `now` shows a disturbance other than an active fault,
 * or `-Infinity` if it shows none. The judge lets these disturbances explain errors, so the recovery check must outlast
 * them. Times are in nanoseconds.
 */
function disturbsUntil([name, , extra]: AnnotationArguments, now: number): number {
  if (name === 'delay') return extra.details.until;
  const hasEnded =
    name === 'restarted' ||
    (name === 'step' && extra?.details?.fault === undefined) ||
    (name === 'skipped' && extra?.details?.undone);
  return hasEnded ? now : -Infinity;
}

/** Drives one run of a plan, from the first operation to the last. See {@link drive}. */
export class RunDriver {
  readonly #request: DriveRequest;
  readonly #random: Random;
  readonly #began: number;
  readonly #triggers: Triggers;
  readonly #exits: NodeExits;
  readonly #monitor: NodeMonitor;
  readonly #nemesis: Nemesis;
  readonly #load: Load;
  readonly #programs: ClientPrograms | undefined;
  readonly #upgrade: RollingUpgrade | undefined;
  readonly #members: RunMembers | undefined;
  readonly #steady: SteadyState;
  readonly #recovery: RecoveryCheck;
  readonly #progress: ProgressCheck | undefined;
  readonly #reports = new NodeReports();
  readonly #final: FinalPhase;
  readonly #readiness: Readiness;
  /** The nodes that are not yet ready after a fault, each with the reason why. */
  readonly #waitingFor = new Map<string, string>();
  /**
   * Aborted when all nodes have crashed and stay down. This ends the main phase, because no operation could succeed
   * anymore.
   */
  readonly #allCrashed = new AbortController();
  /**
   * The nodes that are running but failed to become ready after a restart, each with the time at which it was started,
   * in nanoseconds.
   */
  readonly #overdue = new Map<string, number>();
  /** While this signal exists and is not aborted, a node that exits on its own is restarted. */
  #restartsUntil: AbortSignal | undefined;
  #faultsEndedAt = 0;
  /** The end of the latest disturbance that has no heal, in nanoseconds. See {@link disturbsUntil}. */
  #disturbedUntil = -Infinity;
  /** How many times as long as planned the main phase lasted. See {@link Phase.finishesRound}. */
  #overrun = 1;
  #stage: RunStage = 'main';
  #reportedAt = -Infinity;

  constructor(given: DriveRequest & WatchedCallbacks, binding: ClientBinding) {
    const triggers = new Triggers(given.time);
    const suspects = new SuspectNodes(given.time);
    given.cluster.watchMessages?.((kind, from, to) => triggers.happened(kind, to, from));
    given.cluster.watchActivity?.((event, kind, node) => triggers.ofActivity(event).happened(kind, node));
    const annotate: Recorder['annotate'] = (...recorded) => {
      const index = given.recorder.annotate(...recorded);
      this.#disturbedUntil = Math.max(this.#disturbedUntil, disturbsUntil(recorded, given.time.now()));
      this.#progress?.onAnnotation(...recorded);
      if (recorded[0] === 'role')
        triggers.happened(`became ${recorded[2].details.role}`, recorded[2].nodes?.[0] ?? '');
      if (recorded[0] === 'role' && recorded[2].details.role === 'leader') this.#steady.restartControl();
      // Defer the read at the suspect node. A simulated node may have caused this annotation, and the read must not
      // start from within that node's code.
      for (const node of suspects.marked(...recorded)) given.time.after(0, () => this.#load.onSuspect(node));
      return index;
    };
    const recorder = { ...given.recorder, annotate };
    this.#exits = new NodeExits({
      ...given,
      recorder,
      faults: () => this.#nemesis,
      onDown: (node) => this.#restartsUntil && this.#nemesis.restartSoon(node, this.#restartsUntil),
    });
    const request = { ...given, system: this.#exits.system, recorder, triggers, suspects };
    const { plan, cluster, workload, traits, journal = noJournal } = request;
    this.#request = request;
    this.#triggers = triggers;
    this.#random = seeded(plan.seed);
    this.#began = request.time.now();
    const startIfExited = (node: Node): void => {
      if (this.#exits.needsRestart(node) && !this.#nemesis.downNodes.some((one) => one.node === node.name))
        void this.#nemesis.startExited(node);
    };
    this.#readiness = {
      ...request,
      repair: repairOf(request, (what, nodes) => this.#note(what, nodes)),
      wereReady: true,
      waitingSince: (node) =>
        this.#stage === 'healing' && this.#overdue.has(node)
          ? Math.max(this.#faultsEndedAt, this.#overdue.get(node) ?? 0)
          : undefined,
      onAttempt: (node, reason, waitedMs = 0) => {
        if (reason === undefined) {
          this.#overdue.delete(node);
          this.#waitingFor.delete(node);
          this.#nemesis.noteReady(node);
          this.#exits.noteReady(node);
        } else {
          this.#waitingFor.set(node, reason);
          // The node may be waiting for one that has exited.
          if (waitedMs >= dependencyWaitMs && this.#survivesCrashes) cluster.nodes.forEach(startIfExited);
        }
        this.#reportProgress();
      },
    };
    const detectCrashes = async (): Promise<void> => {
      await this.#exits.detect();
      if (
        !traits.hasVirtualTime &&
        !plan.requires.allowCrashes &&
        this.#exits.areAllLost(this.#survivesCrashes)
      )
        this.#allCrashed.abort(new Error('all nodes have crashed'));
    };
    this.#monitor = new NodeMonitor({ ...request, detectCrashes });
    if (cluster.nodes.some(({ install }) => install))
      this.#upgrade = new RollingUpgrade({
        ...request,
        restart: (node) => this.#restart(node),
      });
    const features = featuresOf(
      request,
      cluster,
      (error, during) => recordWrongData(request, error, during),
      {
        onChange: (what, node) =>
          void ignoringFullDisk(() =>
            recorder.annotate('step', what, {
              nodes: [node],
              details: { actsAs: 'membership', confirmsChange: true },
            }),
          ),
        onErased: (node) => this.#reports.forget(node),
        needsRunning: startIfExited,
      },
    );
    this.#members = request.plan.faults.length > 0 ? features.members : undefined;
    if (checksProgress(request))
      this.#progress = new ProgressCheck({
        ...request,
        monitor: this.#monitor,
        reports: this.#reports,
        members: features.members,
        load: () => this.#load,
        hasNoOtherFault: () => this.#nemesis.hasNoOtherFault,
        hasClientFailedSince: (since) => this.#programs?.hasFailedSince(since) === true,
      });
    this.#nemesis = new Nemesis({
      ...request,
      progress: this.#progress,
      journal,
      monitor: this.#monitor,
      readiness: this.#readiness,
      eventsOf: (at) => {
        const isReported =
          traits.reportsAllActivity || at === 'further write' || (at && triggers.ofActivity(at).count > 0);
        return at && cluster.watchActivity && isReported ? triggers.ofActivity(at) : triggers;
      },
      restart: (node) => this.#restart(node),
      restartMs: () =>
        Math.max(...cluster.nodes.map(startLimitMs)) + readySeconds(request.system, request.time) * 1000,
      scenario: {
        acknowledgedWrites: () => this.#load.acknowledgedWrites,
        hasElections: hasElections(request.system),
        maxElectionMs: maxElectionMs(request.system),
        electionsMs: [],
        successorMs:
          request.system.fixedLeader || traits.electsQuickly
            ? quickSuccessorMs
            : maxElectionMs(request.system),
        tolerated: toleratedIn(request),
        delays: cluster.delays,
        ...(!traits.hasVirtualTime && { realNodes: {} }),
      },
      clients: () => this.#load.clients,
      features: {
        ...features,
        members: this.#progress?.voters.members ?? features.members,
        upgrade: this.#upgrade,
        rarePathsAt: request.rarePathsAt,
      },
    });
    this.#programs = binding.isProgram && new ClientPrograms(request);
    const served = cluster.nodes.filter((node) => request.system.serves?.(node) ?? true);
    const hadFaults = (): boolean =>
      this.#nemesis.hadFaults || (plan.faults.length > 0 && this.#disturbedUntil > -Infinity);
    const healedAt = (): number => Math.max(this.#disturbedUntil, this.#nemesis.healedAt.at(-1) ?? -Infinity);
    const steady = (this.#steady = new SteadyState({ hadFaults, healedAt }));
    given.watchCallbacks?.((call) => steady.add(call));
    this.#load = new Load(
      {
        ...request,
        binding,
        nodes: served,
        programs: this.#programs,
        openTimeoutMs: this.#programs?.startMs ?? Math.min(plan.deadlineMs, maxOpenTimeoutMs),
        clients: plan.clients,
        deadlineMs: plan.deadlineMs,
        reads: new Set(workload.reads),
        takes: workload.takes,
        withdrawal: workload.callbacks?.withdrawnBy,
        hasProperties: workload.hasProperties,
        steady,
        expectedErrors: request.system.expectedErrors,
        hadFaults,
        ignoreLateAnswers: new Set(workload.ignoreLateAnswers),
        sessions: sessionRulesOf(plan, workload),
        returnsObjects: workload.returnsObjects,
        mayAnswerAtOnce: traits.mayAnswerAtOnce || Object.keys(request.system.ports).length === 0,
        virtualTime: traits.hasVirtualTime ? request.time : undefined,
        usesBatches: !traits.hasVirtualTime,
        random: this.#random,
        onEnd: this.#progress?.onEnd,
        onWrite: (f, invokedAt) => this.#recovery.onWrite(f, invokedAt),
      },
      () => this.#reportProgress(),
    );
    this.#final = new FinalPhase({ ...request, load: this.#load, monitor: this.#monitor, nodes: served });
    this.#recovery = new RecoveryCheck({
      ...request,
      nemesis: this.#nemesis,
      programs: this.#programs,
      steady,
      healedAt,
      runLoad: (phase, source) => this.#load.run(phase, source, request.signal),
      stopLoad: () => this.#load.stop(),
      isFutile: () => this.#hasRecurringCrash,
    });
  }

  async drive(): Promise<DriveSummary> {
    const { time, signal, cluster, messageLog, statusLog, traits } = this.#request;
    using exits = this.#exits;
    if (this.#request.beforeLoad) await exits.noteKilled();
    const done = new AbortController();
    const observers = Promise.all([
      this.#monitor.run(done.signal),
      messageLog && collectMessages({ ...this.#request, nodes: cluster.nodes, messageLog }, done.signal),
      statusLog && collectStatus({ ...this.#request, nodes: cluster.nodes, statusLog }, done.signal),
      collectReports(
        { ...this.#request, nodes: cluster.nodes, untilNeeded: this.#progress?.untilReportsNeeded },
        done.signal,
        this.#reports,
      ),
      measureSizes(this.#request, traits.hasVirtualTime ? [] : cluster.nodes, done.signal),
    ]);
    let failure = await this.#phases();
    done.abort(new Error('the run has ended'));
    await observers;
    await exits.detect(true);
    const loop = await this.#load.close();
    const { recorder } = this.#request;
    // These periods are recorded after a failure too, because they may be its cause.
    const writeError = this.#annotate(() => {
      for (const details of this.#load.busyPeriods)
        recorder.annotate('busy', details.slowdown ? 'the machine was busy' : 'the machine stalled', {
          details,
        });
    });
    failure ??= writeError;
    failure ??= this.#annotate(() => {
      for (const line of this.#load.errors) recorder.annotate('errors', line);
      if (loop.coarse)
        recorder.annotate('coarse', `the event loop lagged by up to ${loop.maxMs} ms`, {
          details: { ...loop },
        });
      const { usedOthersSince, classifiedErrors } = this.#load;
      recorder.annotate('phase', 'end', {
        details: { usedOthersSince, ...classifiedErrors, recoveryCheckedAt: this.#recovery.checkedAt },
      });
    });
    return {
      interrupted: signal.aborted,
      failure,
      operations: this.#load.counts,
      faults: this.#nemesis.counts,
      crashes: exits.crashes,
      loop,
      events: this.#triggers.count,
      seconds: (time.now() - this.#began) / 1e9,
    };
  }

  /**
   * True if all nodes crashed before the first fault. If they crash after a fault, they are restarted instead, and the
   * final phase shows which data survived.
   */
  get #cannotRun(): boolean {
    return this.#allCrashed.signal.aborted && !this.#nemesis.hadFaults;
  }

  /**
   * False if the system is not designed to survive crashes. If a node were restarted, the final operations would then
   * blame the system for the lost data. A test that kills nodes on purpose expects the system to survive that.
   */
  get #survivesCrashes(): boolean {
    const { system, settings, plan, faults } = this.#request;
    const isKilled = faults.some(({ needs }) => needs.includes('kill') || needs.includes('stop'));
    return (
      isKilled ||
      plan.requires.allowCrashes === true ||
      !intolerancesOf(system, settings.options).includes('kill')
    );
  }

  /** A crash that keeps recurring is a violation already, and would make the check of the recovery wait in vain. */
  get #hasRecurringCrash(): boolean {
    const { crashes } = this.#exits;
    return (
      !this.#request.plan.requires.allowCrashes &&
      new Set(crashes.map(({ title }) => title)).size < crashes.length
    );
  }

  async #hasLostNode(): Promise<boolean> {
    await this.#exits.detect();
    return this.#exits.crashes.some(({ isRunning }) => !isRunning);
  }

  /** Runs all phases, and resolves with the error that ended them early, if any. */
  async #phases(): Promise<Error | undefined> {
    const { plan, workload, recorder, traits, signal, endOfLoad, log } = this.#request;
    let main: { readonly phase: Phase; readonly source: OperationGenerator<Operations> } | undefined;
    /** The workload's own generator for the main phase, without any wrapper. */
    let mainSource: OperationGenerator<Operations> | undefined;
    try {
      recordConditions(this.#request);
      if (this.#programs) await this.#programs.untilStarted(signal);
      // The first client may take seconds to load its library, and a short load has no seconds to spare.
      else if (!traits.hasVirtualTime) await this.#load.firstAttempt;
      if (this.#upgrade) await this.#upgrade.begin();
      for (const phase of plan.phases) {
        if (this.#cannotRun) return undefined;
        if (phase.name === 'final' && !this.#survivesCrashes && (await this.#hasLostNode())) return undefined;
        // Recover before creating the final generator. The main generator keeps running during the recovery, and the
        // final generator must account for all of its operations.
        if (phase.name === 'final' && !signal.aborted)
          await this.#recover(endOfLoad?.aborted ? undefined : main);
        if (phase.name === 'final' && !signal.aborted) await this.#final.untilLeadersStepDown();
        if (signal.aborted) return undefined;
        const random = this.#random.fork(`source ${phase.name}`);
        const source =
          phase.name === 'main'
            ? workload.main(plan.workload.options, random)
            : this.#final.source(random, mainSource);
        if (source === undefined) continue;
        this.#stage = phase.name;
        recorder.annotate('phase', phase.name);
        if (phase.name === 'final') {
          // A longer load leaves more to check.
          const seconds = phase.seconds && phase.seconds * this.#overrun;
          await this.#withRestarts(() => this.#final.run({ ...phase, seconds }, generatorOf(source)));
          await verifyStoredData(this.#request);
          continue;
        }
        mainSource = generatorOf(source);
        const generator = this.#final.followMain(mainSource);
        main = { phase, source: generator };
        const { misused } = this.#monitor;
        const end = AbortSignal.any([
          signal,
          this.#allCrashed.signal,
          misused,
          ...(endOfLoad ? [endOfLoad] : []),
        ]);
        const open = phase.finishesRound || this.#progress ? { ...phase, seconds: undefined } : phase;
        const runLoad = (): Promise<void> => this.#withRestarts(() => this.#load.run(open, generator, end));
        await (phase.faultsAllowed ? this.#withFaults(phase, runLoad) : runLoad());
        misused.throwIfAborted();
      }
      return undefined;
    } catch (error) {
      const failure = error instanceof Error ? error : new Error(String(error));
      log({ message: 'the run failed', error: failure.stack ?? failure.message });
      return failure;
    }
  }

  /** Restarts the nodes that exit while a load runs, if the system is designed to survive that. */
  async #withRestarts(runLoad: () => Promise<void>): Promise<void> {
    const ended = new AbortController();
    if (this.#survivesCrashes) this.#restartsUntil = ended.signal;
    await runLoad().finally(() => ended.abort(new Error('the load has ended')));
  }

  /** Injects faults while the load runs, and heals them when the phase ends. */
  async #withFaults(phase: Phase, runLoad: () => Promise<void>): Promise<void> {
    const { time, traits, signal } = this.#request;
    const phaseEnd = new AbortController();
    const end = (): void => {
      if (!phaseEnd.signal.aborted) this.#faultsEndedAt = time.now();
      phaseEnd.abort(new Error('the phase has ended'));
    };
    signal.addEventListener('abort', end, { once: true });
    const began = time.now();
    const finish = async (): Promise<void> => {
      if (phase.finishesRound) await this.#nemesis.finishRound().catch(() => {});
      if (phaseEnd.signal.aborted) return;
      this.#overrun = (time.now() - began) / 1e9 / (phase.seconds as number);
      end();
      // A scenario ends with a progress check even if it is cut short, and that check needs the load.
      if (this.#progress) await this.#nemesis.injected;
      this.#load.stop();
    };
    const onTimeUp = phase.finishesRound || this.#progress ? () => void finish() : end;
    const timer = phase.seconds === undefined ? undefined : time.after(phase.seconds * 1000, onTimeUp);
    const loadEnd = new AbortController();
    this.#progress?.begin(loadEnd.signal);
    this.#nemesis.begin(phaseEnd.signal);
    void delayDuringFaults(this.#request, toleratedIn(this.#request), phaseEnd.signal);
    // Heal the faults without waiting for the last operations to complete, because some of them may be waiting for an
    // isolated node.
    const healed = new Promise<void>((resolve, reject) => {
      phaseEnd.signal.addEventListener('abort', () => void this.#nemesis.healAll().then(resolve, reject), {
        once: true,
      });
    });
    const [load, healing] = await Promise.allSettled([
      runLoad().finally(() => (loadEnd.abort(), end())),
      healed,
    ]);
    timer?.cancel();
    signal.removeEventListener('abort', end);
    for (const result of [load, healing]) {
      if (result.status === 'fulfilled') continue;
      const { reason } = result;
      if (reason instanceof NodeError)
        this.#recovery.recordFailure(`${reason.message} (${errorLine(reason.lastLines) ?? 'no output'})`);
      // The simulation can always undo a fault, so if healing fails, the cause must lie in the system under test.
      else if (result === healing && traits.hasVirtualTime && reason instanceof EnvironmentError)
        this.#recovery.recordFailure(reason.message);
      throw reason;
    }
  }

  async #recover(main?: { phase: Phase; source: OperationGenerator<Operations> }): Promise<void> {
    const { plan, system, cluster, recorder, time, traits, signal, log } = this.#request;
    this.#stage = 'healing';
    recorder.annotate('phase', 'healing');
    const note = this.#note.bind(this);
    try {
      // A late message may still ask the cluster to remove a member.
      const lateMs = system.membership && cluster.delays?.pendingMs;
      if (lateMs) await time.sleep(lateMs + settleMs, signal);
      await recover(this.#readiness, cluster.nodes, signal, log, note, () => this.#members?.restore(note));
      if (plan.faults.length > 0) await time.sleep(settleMs, signal);
    } catch (error) {
      if (signal.aborted) return;
      // A problem with the environment, such as a lost machine, says nothing about the system.
      if (!traits.hasVirtualTime && error instanceof EnvironmentError) throw error;
      // Extend the message, so that the system's author knows that the faults had already been healed.
      if (plan.faults.length > 0 && error instanceof Error) {
        const lost = await this.#members?.disagreement(false);
        error.message = `the system did not recover after all faults were healed: ${lost ? `${lost}, and ` : ''}${error.message}`;
        this.#recovery.recordFailure(error.message);
      }
      throw error;
    }
    const crashes = this.#exits.crashes.length;
    if (main && !this.#hasRecurringCrash)
      await this.#withRestarts(() => this.#recovery.run(main.phase, main.source));
    // Restart any node that crashed under the load of the recovery check, so that the final reads show which of its
    // data survived.
    await this.#exits.detect();
    if (this.#exits.crashes.length > crashes && !signal.aborted)
      await recover(this.#readiness, cluster.nodes, signal, log, note).catch((error: unknown) =>
        log({ message: 'a node that crashed did not start again', error: messageOf(error) }),
      );
    const reason = await this.#members?.disagreement(true);
    if (reason !== undefined)
      recorder.annotate('checked', 'members', { details: { reason, isSuspicious: true } });
  }

  async #restart(node: Node): Promise<void> {
    const { time, signal } = this.#request;
    await withTimeout(time, startLimitMs(node), undefined, () => node.start());
    // A node that has been removed would never become ready, and may exit at once.
    if (this.#members?.mayLackVote(node)) return;
    // If the run has been interrupted, there is no need to wait until the node is ready.
    const since = time.now();
    this.#overdue.delete(node.name);
    try {
      if (!signal.aborted) await untilReady(this.#readiness, node, signal);
    } catch (error) {
      if ((await node.state()) === 'running') this.#overdue.set(node.name, since);
      // Examine the exit now, while the faults that surrounded it are still active.
      else await this.#exits.detect();
      throw error;
    }
    // The node may have needed several attempts to start while its dependencies were down. Clear those restarts, so
    // that they are not reported as crashes.
    if (node.takeRestart) await node.takeRestart();
  }

  #note(what: string, nodes: readonly string[], details?: Step): void {
    this.#request.recorder.annotate('step', what, { nodes, details });
  }

  #annotate(annotate: () => void): Error | undefined {
    try {
      annotate();
      return undefined;
    } catch (error) {
      return error as Error;
    }
  }

  #reportProgress(): void {
    const { time, onProgress, log } = this.#request;
    const now = time.now();
    if (!onProgress || now - this.#reportedAt < progressMs * 1e6) return;
    this.#reportedAt = now;
    const { counts, underWay } = this.#load;
    try {
      const seconds = (now - this.#began) / 1e9;
      const waitingFor = [...this.#waitingFor].map(([node, reason]) => `${node}: ${reason}`);
      onProgress({
        stage: this.#stage,
        seconds,
        ...counts,
        underWay,
        faults: this.#nemesis.activeFaults,
        waitingFor,
      });
    } catch (error) {
      log({ message: 'progress callback failed', error: messageOf(error) });
    }
  }
}
