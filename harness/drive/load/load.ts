import { inspect } from 'node:util';
import type { Key, Operations, Outcome } from 'knossos-js';
import type { Call, CallEnding, Client } from '../../client.ts';
import { ClientFailure, EnvironmentError, UsageError } from '../../errors.ts';
import { ABANDONED, noAnswerIn } from '../../support/error-kinds.ts';
import { isNotApplied } from '../../support/inspect-error.ts';
import type { Phase } from '../../record/plan.ts';
import type { Random } from '../../random.ts';
import type { Recorder } from '../../record/recorder.ts';
import { hasChanged, writtenKeys } from '../../record/used-keys.ts';
import type { Node } from '../../runtime.ts';
import type { Time } from '../../time.ts';
import type { OperationGenerator, Turn } from '../../workload.ts';
import { ClientMistakes, type ClientMistakesOptions } from './client-mistakes.ts';
import { ClientNodes } from './client-nodes.ts';
import { ClientRequests } from './client-control.ts';
import { ClientWorker, type ClientOptions } from './client-worker.ts';
import { ClientCall, Operation } from './operation.ts';
import { LateAnswers } from './late-answers.ts';
import { EventLoopMonitor, type LoopDelay } from './event-loop-monitor.ts';
import type { BusyPeriod } from './machine-monitor.ts';
import { endingOfError, OperationErrors } from './operation-errors.ts';
import {
  OutcomeRecorder,
  outcomeWithoutAnswer,
  UnrecordableOutput,
  type OutcomeCounts,
} from './outcome-recorder.ts';
import { PendingOperations } from './pending-operations.ts';
import { RunningPhase } from './running-phase.ts';
import type { Triggers } from '../faults/triggers.ts';
import { ClientSession, Sessions, type SessionRules } from './sessions.ts';
import type { SuspectNodes } from './suspect-nodes.ts';
import { TargetedReads } from './targeted-reads.ts';
import { messageOf, withTimeout } from '../timeout.ts';
import { CONNECT, type SteadyState } from '../ending/steady-state.ts';

export interface Counts extends OutcomeCounts {
  /** The number of scheduled operations that were dropped because all clients were busy. */
  readonly shed: number;
}

/**
 * Operations that the client does not implement are skipped. If this many are skipped in a row, the workload evidently
 * cannot proceed without them, and the run fails.
 */
const MAX_SKIPPED = 1000;

/** In a burst that favors writes, up to this many reads in a row are skipped. See {@link Burst.favorsWrites}. */
const MAX_SKIPPED_READS = 3;

/** If an operation of one kind is needed, up to this many others in a row are skipped. */
const MAX_SKIPPED_OTHERS = 20;

/** The kinds of operation that a progress check tells apart. A transaction without writes counts as a read. */
export type Access = 'read' | 'write';

const accessOf = ({ isRead, key, value }: { isRead: boolean; key?: Key; value?: unknown }): Access =>
  isRead || writtenKeys(key, value).length === 0 ? 'read' : 'write';

const TOKEN_UNUSED =
  '`session.token` is never used, so sessions cannot move; keep the token there, or set it to null if the system has none';

const NO_NEW_TOKEN = 'the client discarded its session token and returned without setting a new one';

export interface LoadRequest extends Omit<ClientOptions, 'clientNodes'>, ClientMistakesOptions {
  readonly nodes: readonly Node[];
  readonly clients: number;
  readonly deadlineMs: number;
  /** Whether operations that are due at nearly the same time form a batch. See {@link RunningPhase.startArrivals}. */
  readonly usesBatches?: boolean;
  /** See {@link System.expectedErrors}. */
  readonly expectedErrors?: readonly RegExp[] | undefined;
  /**
   * The names of the operations that have no side effects. If such an operation has an unknown outcome, it is recorded
   * as `fail`.
   */
  readonly reads: ReadonlySet<string>;
  /** The names of the operations whose late responses are ignored. See {@link Workload.ignoreLateAnswers}. */
  readonly ignoreLateAnswers: ReadonlySet<string>;
  /**
   * The rules for sessions. They are absent if none of the checked models involves sessions, in which case each process
   * is its own session.
   */
  readonly sessions?: SessionRules | undefined;
  /** The names of the operations that take elements from a queue. See {@link Workload.takes}. */
  readonly takes?: readonly string[] | undefined;
  /** The name of the operation that cancels a job. */
  readonly withdrawal?: string | undefined;
  /** See {@link Workload.hasProperties}. */
  readonly hasProperties?: boolean | undefined;
  /** Receives the outcome of every operation, and of every attempt to open a client. */
  readonly steady: SteadyState;
  readonly recorder: Recorder;
  /** Returns whether any fault has been injected so far, in which case errors may be due to the fault. */
  readonly hadFaults: () => boolean;
  readonly random: Random;
  readonly triggers: Triggers;
  readonly suspects: SuspectNodes;
  /** Called for each operation that has ended. If a client cannot connect, both a read and a write count as failed. */
  readonly onEnd?: (access: Access, node: string, invokedAt: number, error: string | undefined) => void;
  /** Called for each write that has been acknowledged, with the time of its invocation. */
  readonly onWrite?: (f: string, invokedAt: number) => void;
}

/**
 * Generates the load. Throughout a run, it assigns operations to client workers and decides the outcome of each
 * operation. {@link OutcomeRecorder} writes the outcomes to the history, and {@link TargetedReads} observes them in
 * order to propose additional reads.
 *
 * ```
 * arrivals ──► idle worker ──► source.next() ──► recorder.invoke ──► client ──┬─► ok    idle again
 * (a Poisson process, or                                                      ├─► fail  idle after a pause
 * when a worker is idle)                              operation's deadline ───┴─► info  new process, client
 *                                                                                   └─► ok, fail  if a late answer comes
 * ```
 *
 * The hot path uses callbacks, because calling an async function for every event is too slow at 100,000 events per
 * second.
 */
export class Load {
  readonly #request: LoadRequest;
  readonly #time: Time;
  readonly #workers: readonly ClientWorker[];
  readonly #loopMonitor: EventLoopMonitor;
  readonly #pending: PendingOperations;
  readonly #lateAnswers: LateAnswers;
  readonly #outcomes: OutcomeRecorder;
  readonly #targetedReads: TargetedReads;
  readonly #errors: OperationErrors;
  readonly #mistakes: ClientMistakes;
  readonly #clientNodes: ClientNodes;
  readonly #sessions: Sessions | undefined;
  readonly #nodesWithoutClient: Node[];
  /** The names of the operations that were skipped because the client does not implement them. */
  readonly #leftOut = new Set<string>();
  /** The workers that have a connected client but no pending operation. */
  readonly #idle: ClientWorker[] = [];
  /** The workers whose clients will be replaced as soon as they become idle. */
  readonly #outdated = new Set<ClientWorker>();
  /** Tracks what the active faults have asked the clients to do, such as to pause or to send only reads. */
  readonly clients = new ClientRequests(
    (resumed) => {
      if (resumed) this.#targetedReads.onResume(resumed);
      this.#startIdleWorkers();
    },
    () => this.#assignNodes(),
  );
  /** While this is true, only {@link probe} invokes operations. */
  isSuspended = false;
  #phase: RunningPhase | undefined;
  #failure: Error | undefined;
  /** The number of operations that were dropped because all clients were busy. See {@link Counts.shed}. */
  #shed = 0;
  readonly #firstAttempt = Promise.withResolvers<void>();

  constructor(request: LoadRequest, onTick: () => void) {
    this.#request = request;
    this.#time = request.time;
    const { nodes } = request;
    this.#clientNodes = new ClientNodes(nodes, request.time);
    const options = { ...request, clientNodes: this.#clientNodes };
    this.#workers = Array.from(
      { length: request.clients },
      (_, i) => new ClientWorker(i, nodes[i % nodes.length] as Node, options),
    );
    this.#sessions =
      request.sessions &&
      new Sessions(request.sessions, {
        workers: request.clients,
        random: request.random.fork('sessions'),
        nodes: () =>
          this.#phase?.name === 'main' ? nodes.filter((node) => !this.clients.isRedirected(node)) : [],
        isSuspect: (node) => request.suspects.has(node.name),
      });
    this.#nodesWithoutClient = nodes.slice(request.clients);
    this.#lateAnswers = new LateAnswers(request.time, (operation) => {
      const ms = request.deadlineMs + Math.round((this.#time.now() - operation.deadline) / 1e6);
      this.#onLateEnd(operation, 'info', undefined, noAnswerIn(ms));
    });
    this.#pending = new PendingOperations(request.time, (operation) => this.#onDeadline(operation));
    this.#outcomes = new OutcomeRecorder(request.recorder, this.#sessions);
    this.#targetedReads = new TargetedReads({
      ...request,
      random: request.random.fork('suspects'),
      workers: this.#workers,
      available: () => this.#availableForRead(),
      invokeRead: (worker, key) => this.#invokeExtra(worker, key),
    });
    this.#errors = new OperationErrors(request.time);
    this.#mistakes = new ClientMistakes(request);
    this.#loopMonitor = new EventLoopMonitor(request.time, () => {
      this.#phase?.onTick();
      this.#startIdleWorkers();
      onTick();
    });
    for (const worker of this.#workers) this.#connect(worker);
  }

  get counts(): Counts {
    return { ...this.#outcomes.counts, shed: this.#shed };
  }

  /** Resolves as soon as any client has connected or has failed to do so, which takes at most `openTimeoutMs`. */
  get firstAttempt(): Promise<void> {
    return this.#firstAttempt.promise;
  }

  /** The number of acknowledged writes. */
  get acknowledgedWrites(): number {
    return this.#outcomes.acknowledgedWrites;
  }

  /** The errors that the user can probably fix. See {@link OperationErrors.lines}. */
  get errors(): readonly string[] {
    return [...this.#errors.lines, ...(this.#sessions?.couldNotMove ? [TOKEN_UNUSED] : [])];
  }

  /** The periods in which the machine was short of CPU time. */
  get busyPeriods(): readonly BusyPeriod[] {
    return this.#loopMonitor.machine.periods;
  }

  /** See {@link OperationErrors.classified}. */
  get classifiedErrors(): OperationErrors['classified'] {
    return this.#errors.classified;
  }

  /** The time at which each node's clients first used another node. See {@link ClientNodes.usedOthersSince}. */
  get usedOthersSince(): ClientNodes['usedOthersSince'] {
    return this.#clientNodes.usedOthersSince;
  }

  /** The names of the operations that were skipped because the client does not implement them. */
  get leftOut(): ReadonlySet<string> {
    return this.#leftOut;
  }

  get underWay(): number {
    return this.#pending.size;
  }

  /**
   * Runs a phase until its time is up, its generator is exhausted or the signal is aborted, and then waits until all of
   * its operations have completed or passed their deadlines. Late responses are still recorded until the final phase
   * begins. Rejects if the history cannot be written or a plug-in throws an error.
   */
  async run(phase: Phase, source: OperationGenerator<Operations>, signal: AbortSignal): Promise<void> {
    if (this.#failure) throw this.#failure;
    // Stop waiting for late responses, because the checks of the final operations assume that all earlier operations
    // have ended.
    if (phase.name === 'final') void this.#lateAnswers.stop();
    for (const worker of this.#workers) worker.done = false;
    // Sessions may have moved, so send the workers back to their own nodes. Every node needs clients for the final
    // reads.
    if (this.#sessions && phase.name === 'final') this.#assignNodes();
    const running = new RunningPhase(phase, source, this.#request, () => this.#pending.size === 0);
    this.#phase = running;
    const interrupt = (): void => {
      if (running.isStopped) return;
      running.stop();
      for (const operation of this.#pending) this.#abandon(operation, ABANDONED);
    };
    signal.addEventListener('abort', interrupt);
    if (signal.aborted) interrupt();
    else if (phase.perSecond === undefined) this.#startIdleWorkers();
    else {
      const random = this.#request.random.fork('arrivals');
      running.startArrivals(random, () => this.#onArrival(random), {
        // A rate limit would admit only the first operation of each batch.
        usesBatches: () => this.#request.usesBatches === true && !this.clients.hasRateLimit,
        hasIdleClient: () => this.#idle.length > 0,
      });
    }
    await running.ended;
    signal.removeEventListener('abort', interrupt);
    this.#phase = undefined;
    const failure = this.#failure as Error | undefined; // The compiler cannot see that callbacks set this field.
    if (failure) throw failure;
  }

  /** Ends the current phase as if its time were up. */
  stop(): void {
    this.#phase?.stop();
  }

  /**
   * Gives every worker a new process, session and client, at the node that `nodeOf` returns for the worker's index.
   * Call this only between two phases.
   */
  replaceClients(nodeOf: (worker: number) => Node): void {
    for (const [i, worker] of this.#workers.entries()) {
      worker.home = nodeOf(i);
      this.#outdated.add(worker);
    }
    this.#assignNodes();
  }

  async close(): Promise<LoopDelay> {
    const delay = this.#loopMonitor.stop();
    this.#pending.close();
    const { time, log } = this.#request;
    await withTimeout(time, 2000, undefined, () =>
      Promise.all([this.#lateAnswers.stop(), ...this.#workers.map((worker) => worker.close())]),
    ).catch((error: unknown) => log({ message: 'clients did not close', error: messageOf(error) }));
    return delay;
  }

  /**
   * Sends a read to a node that has just become likely to return stale values, for example because it was restarted.
   * See {@link TargetedReads.onSuspect}.
   */
  onSuspect(node: string): void {
    this.#targetedReads.onSuspect(node);
  }

  /** Makes an idle client of a node invoke a read or a write, in addition to the scheduled operations. */
  probe(node: string, access: Access): void {
    const worker = this.#availableForRead().find((one) => one.node.name === node);
    if (worker) this.#invokeExtra(worker, undefined, access);
  }

  /**
   * Returns the idle workers that are free to perform an extra read for {@link TargetedReads}. There are none outside
   * the main phase, because the other phases run only the workload's own operations.
   */
  #availableForRead(): readonly ClientWorker[] {
    if (this.#phase?.name !== 'main' || this.clients.isLimited(this.#time.now())) return [];
    return this.#idle.filter(({ done }) => !done);
  }

  #invokeExtra(worker: ClientWorker, key: Key | undefined, probe?: Access): boolean {
    this.#idle.splice(this.#idle.indexOf(worker), 1);
    if (this.#tryInvoke(worker, { key }, probe)) return true;
    this.#idle.push(worker);
    return false;
  }

  /**
   * Starts one scheduled operation. The worker is chosen at random from the idle workers, skipping any for which the
   * generator has nothing to do.
   */
  #onArrival(random: Random): void {
    if (this.isSuspended || this.clients.isLimited(this.#time.now()) || this.#targetedReads.onArrival())
      return;
    const idle = this.#idle;
    for (let untried = idle.length; untried > 0; untried--) {
      const at = random.below(untried);
      const worker = idle[at] as ClientWorker;
      idle[at] = idle[untried - 1] as ClientWorker;
      idle[untried - 1] = worker;
      if (worker.done) continue;
      idle.splice(untried - 1, 1);
      if (this.#tryInvoke(worker)) return;
      idle.push(worker);
    }
    this.#shed++;
  }

  get #isClosedLoop(): boolean {
    return this.#phase !== undefined && (this.#phase.perSecond === Infinity || this.clients.isFullSpeed);
  }

  /**
   * Makes every idle worker invoke its next operation. This applies only to closed-loop load, in which workers do not
   * wait for scheduled start times.
   */
  #startIdleWorkers(): void {
    if (!this.#isClosedLoop) return;
    const idle = this.#idle.splice(0);
    for (const worker of idle) if (!this.#tryInvoke(worker)) this.#idle.push(worker);
  }

  /**
   * Chooses the node for each worker (see {@link ClientControl.redirect}). Idle workers switch immediately, and busy
   * workers switch after their current operation.
   */
  #assignNodes(): void {
    const { nodes } = this.#request;
    for (const worker of this.#workers) {
      const home = nodes.indexOf(worker.home);
      const candidates = [...nodes.slice(home), ...nodes.slice(0, home)];
      worker.targetNode = candidates.find((node) => !this.clients.isRedirected(node)) ?? worker.home;
    }
    const idle = this.#idle.splice(0);
    for (const worker of idle) this.#onIdle(worker);
  }

  #connect(worker: ClientWorker): void {
    const track = (ending: CallEnding, message?: string): void => {
      const now = this.#time.now();
      this.#firstAttempt.resolve();
      this.#request.steady.add({
        name: CONNECT,
        node: worker.node.name,
        invokedAt: now,
        endedAt: now,
        ending,
        message,
      });
    };
    const onOpen = (): void => {
      this.#errors.succeeded(CONNECT);
      track('answer');
      this.#request.programs?.started(worker);
      this.#onIdle(worker);
    };
    worker.open(onOpen, (error) => {
      this.#countError(CONNECT, error);
      const { name } = worker.node;
      // The failures of a client program are reported with its output instead.
      if (!this.#request.programs) this.#errors.notConnected(name, error);
      track(this.#request.programs ? 'refusal' : this.#endingOf(error), messageOf(error));
      for (const access of ['read', 'write'] as const)
        this.#request.onEnd?.(access, name, this.#time.now(), messageOf(error));
      this.#request.programs?.started(worker, error);
      this.#sessions?.mayMove(worker, 'failure');
    });
  }

  /** Called when a worker has a connected client and no pending operation. */
  #onIdle(worker: ClientWorker): void {
    if (this.#outdated.delete(worker)) {
      worker.discardAllClients();
      this.#retireProcess(worker);
      this.#sessions?.beginAnother(worker);
      return this.#connect(worker);
    }
    if (worker.node !== worker.targetNode) {
      if (this.#sessions?.survivesConnection(worker)) worker.putClientAside();
      else {
        worker.discardClient();
        this.#sessions?.disconnected(worker);
      }
      return this.#connect(worker);
    }
    // If a session has just moved to another node, or the workload has requested `hurry`, invoke the session's next
    // operation immediately. A replica may lag for only a millisecond, so waiting for the next scheduled operation
    // would miss the lag.
    if (
      this.#sessions?.takeHurry(worker) &&
      !this.clients.isLimited(this.#time.now()) &&
      this.#tryInvoke(worker)
    )
      return;
    // Other workers may have been waiting for the result of the operation that just completed, so they get a turn too,
    // after this worker.
    if (!this.#isClosedLoop || !this.#tryInvoke(worker)) this.#idle.push(worker);
    else if (this.#idle.length > 0) this.#startIdleWorkers();
    this.#phase?.startWaiting();
  }

  /**
   * Invokes the worker's next operation. Returns false if the generator has no operation right now, or if the worker
   * has to wait.
   *
   * @param targetedRead if given, asks the generator for a read, preferably of this key
   * @param probe if given, the operation must be of this kind. It is invoked even if the plan selects other operations.
   */
  #tryInvoke(
    worker: ClientWorker,
    targetedRead?: { readonly key: Key | undefined },
    probe?: Access,
  ): boolean {
    const phase = this.#phase;
    const { client } = worker;
    if (phase === undefined || phase.isStopped || worker.done || client === undefined) return false;
    const now = this.#time.now();
    if (this.#isClosedLoop && (this.clients.isLimited(now) || this.#loopMonitor.isLate(now))) return false;
    if (this.clients.isPaused(worker.node) || (this.isSuspended && probe === undefined)) return false;
    try {
      const { source, random } = phase;
      const { process, node } = worker;
      const isBlocked = !this.clients.allowsBlockedWrites && this.#targetedReads.hasBlockedWrites(node, now);
      const readOnly = probe
        ? probe === 'read'
        : targetedRead !== undefined || isBlocked || this.clients.isReadOnly(node);
      const session = this.#sessions?.idFor(worker);
      const turn: Turn = { process, session, node: node.name, time: now, random, readOnly };
      const written = targetedRead?.key;
      const next = this.#nextFor(client, source, written === undefined ? turn : { ...turn, written }, probe);
      if (next === 'wait') return false;
      if (next === 'done') {
        if (this.#visitAnotherNode(worker, phase)) return true;
        worker.done = true;
        if (this.#workers.every(({ done }) => done)) phase.stop();
        return false;
      }
      if (phase.skipsNext() && probe === undefined) {
        // The plan says to skip this operation. Count its scheduled start as used anyway, so that the following
        // operations do not start early.
        this.#idle.push(worker);
        return true;
      }
      const { reads, deadlineMs } = this.#request;
      const operation = new Operation(worker, next, reads.has(next.f), now + deadlineMs * 1e6);
      operation.formSeed = phase.formSeed;
      this.#begin(operation, phase, session, now);
      this.#call(operation, client);
      return true;
    } catch (error) {
      this.#failRun(error);
      return false;
    }
  }

  /** Records the invocation of an operation, and notifies everything that observes operations. */
  #begin(operation: Operation, phase: RunningPhase, session: number | undefined, now: number): void {
    const { process, node, f, key, value } = operation;
    this.#mistakes.invoked(key, value);
    this.#outcomes.invoked(operation, session);
    this.#pending.add(operation);
    this.clients.invoked(now, phase.perSecond);
    this.#targetedReads.onInvoke(operation, now);
    if (!operation.isRead) this.#request.triggers.happened(`${f} was invoked`, node);
    phase.source.observe?.({ process, type: 'invoke', f, key, value });
  }

  /**
   * Called when a worker has finished its final reads. If some node has no client, this method moves the worker to that
   * node to repeat the reads. This is needed when there are fewer clients than nodes.
   */
  #visitAnotherNode(worker: ClientWorker, { name }: RunningPhase): boolean {
    const node = name === 'final' && this.#sessions ? this.#nodesWithoutClient.shift() : undefined;
    if (node === undefined) return false;
    worker.targetNode = node;
    this.#time.after(0, () => this.#onIdle(worker));
    return true;
  }

  /**
   * Returns the next operation that the client implements. Any other operations are skipped, and are reported to the
   * generator as having failed immediately. So are most reads in a burst that favors writes, and the
   * operations that are not of the `wanted` kind.
   */
  #nextFor(
    client: object,
    source: OperationGenerator<Operations>,
    turn: Turn,
    wanted: Access | undefined,
  ): ReturnType<typeof source.next> {
    for (let skipped = 0; ; skipped++) {
      if (wanted && skipped === MAX_SKIPPED_OTHERS) return 'wait';
      const next = source.next(turn);
      if (typeof next === 'string') return next;
      if (Reflect.get(client, next.f) === undefined) {
        if (skipped === MAX_SKIPPED) throw missingOperation(this.#request, next.f, client);
        if (!this.#leftOut.has(next.f)) this.#request.recorder.annotate('left out', next.f);
        this.#leftOut.add(next.f);
      } else if (wanted) {
        if (accessOf({ ...next, isRead: this.#request.reads.has(next.f) }) === wanted) return next;
      } else {
        const wantsWrite = this.clients.favorsWrites && !turn.readOnly && skipped < MAX_SKIPPED_READS;
        if (!wantsWrite || !this.#request.reads.has(next.f)) return next;
      }
      source.observe?.({ ...next, process: turn.process, type: 'invoke' });
      source.observe?.({ ...next, process: turn.process, type: 'fail', value: undefined });
    }
  }

  #call(operation: Operation, client: Client<Operations>): void {
    const { f, value } = operation;
    const method = client[f] as (call: Call) => Promise<unknown>;
    const mistakeOfCall = this.#mistakes.call(f);
    const onReply = (output: unknown): void => {
      const mistake =
        this.#mistakes.inOutput(f, value, output) ??
        mistakeOfCall?.(output) ??
        unknownNode(this.#request, operation);
      // Fail the run, because the client's faulty output would otherwise be recorded as the system's response.
      if (mistake !== undefined) this.#failRun(mistake);
      else this.#onReply(operation, output);
    };
    const onError = (error: unknown): void => this.#onError(operation, error);
    try {
      const call = new ClientCall(operation, this.#request.settings.forms);
      operation.requests.during(() => method.call(client, call)).then(onReply, onError);
    } catch (error) {
      // The method threw synchronously. Handle the error asynchronously, like any other error.
      Promise.reject(error as Error).then(onReply, onError);
    }
  }

  #onReply(operation: Operation, output: unknown): void {
    // The client discarded its session token and has not set a new one, so the response could belong to either the old
    // session or a new one. Ignore the response, which is safe because the operation is a read.
    if (this.#sessions && operation.isRead && operation.session.lacksNewToken)
      return this.#onNoEffect(operation, NO_NEW_TOKEN);
    if (operation.ended) return this.#onLateAnswer(operation, 'ok', output);
    const { worker } = operation;
    if (!this.#end(operation, 'ok', output)) return;
    this.#errors.succeeded(operation.f);
    worker.failures = 0;
    this.#sessions?.succeeded(worker, operation.afterwards ?? (operation.isRead ? 'read' : 'write'));
    this.#onIdle(worker);
  }

  #onError(operation: Operation, error: unknown): void {
    const isNoEffect =
      isNotApplied(error) || (operation.requests.areAllUnsent && !(error instanceof ClientFailure));
    const isLate = operation.ended;
    operation.ending = this.#endingOf(error);
    this.#errors.classify(error, isNoEffect || operation.isRead);
    if (!isLate) this.#countError(operation.f, error);
    if (isNoEffect) this.#onNoEffect(operation, messageOf(error));
    else if (isLate) this.#onLateAnswer(operation, 'info', undefined, messageOf(error));
    else this.#abandon(operation, messageOf(error));
  }

  #endingOf(error: unknown): CallEnding {
    return this.#isExpected(messageOf(error)) ? 'refusal' : endingOfError(error);
  }

  #isExpected(message: string): boolean {
    return this.#request.expectedErrors?.some((one) => message.search(one) >= 0) === true;
  }

  /** Handles an operation that has definitely failed. The worker keeps its client, and continues after a pause. */
  #onNoEffect(operation: Operation, reason: string): void {
    if (operation.ended) return this.#onLateAnswer(operation, 'fail', undefined, reason);
    const { worker } = operation;
    this.#end(operation, 'fail', undefined, reason);
    worker.failures++;
    this.#afterFailure(worker);
    this.#time.after(worker.backoffMs, () => this.#onIdle(worker));
  }

  #countError(f: string, error: unknown): void {
    this.#errors.failed(f, error);
    // Do not abort the run just because the system rejects every request or never responds. The verdict will report
    // that problem.
    const isSilence = isNotApplied(error) || typeof error === 'string';
    const reason = this.#errors.hopeless(isSilence || this.#request.hadFaults());
    if (reason !== undefined)
      this.#failRun(
        new EnvironmentError(reason, {
          hint: `Check ${this.#request.programs ? 'the --client program' : 'the client that `clientFor` opens'}, and the nodes’ output.`,
        }),
      );
  }

  /** Gives up on an operation whose result is unknown. Records the outcome, and replaces the worker's client. */
  #abandon(operation: Operation, reason: string): void {
    if (operation.ended) return;
    const { worker } = operation;
    const type = outcomeWithoutAnswer(operation);
    this.#end(operation, type, undefined, reason);
    // Give the worker a copy of its session before aborting the call. Otherwise, the client could react to the abort by
    // changing the session that the worker goes on to use.
    this.#sessions?.disconnected(worker);
    operation.abort(reason);
    if (type === 'info') this.#retireProcess(worker);
    worker.discardClient();
    this.#reconnect(worker);
  }

  #retireProcess(worker: ClientWorker): void {
    worker.process += this.#workers.length;
    if (!this.#sessions) worker.session = new ClientSession(worker.process);
  }

  /**
   * Handles an operation that has passed its deadline. The worker continues with a new process and a new client, while
   * the old client stays open in case a response arrives late.
   */
  #onDeadline(operation: Operation): void {
    const reason = noAnswerIn(this.#request.deadlineMs);
    this.#request.programs?.hangs(
      operation.worker.client,
      `did not reply to ${operation.f} within ${this.#request.deadlineMs} ms`,
      this.#request.hadFaults() && this.#phase?.name !== 'final',
    );
    this.#countError(operation.f, reason);
    if (!this.#expectsLateAnswer(operation)) return this.#abandon(operation, reason);
    const { worker } = operation;
    if (!this.#end(operation, 'info', undefined, reason)) return;
    this.#lateAnswers.expect(operation, worker.detachClient());
    this.#retireProcess(worker);
    // Begin a new session. If the old session continued, it would include the late response, but the worker's next
    // operations would use a session token from before that response.
    this.#sessions?.beginAnother(worker);
    this.#reconnect(worker);
  }

  #expectsLateAnswer({ f, isRead }: Operation): boolean {
    if (this.#request.ignoreLateAnswers.has(f) || !this.#lateAnswers.hasRoom) return false;
    // In the final phase, there is no need to wait for a late read, because each process repeats its own reads until
    // they succeed.
    return !isRead || this.#phase?.name === 'main';
  }

  #reconnect(worker: ClientWorker): void {
    worker.failures++;
    this.#afterFailure(worker);
    this.#time.after(worker.backoffMs, () => this.#connect(worker));
  }

  #afterFailure(worker: ClientWorker): void {
    // If the session's token refers to a write that was lost, every node may reject the token, so the final reads need
    // a new session.
    if (this.#phase?.name === 'final' && worker.failures >= 2) this.#sessions?.beginAnother(worker);
    this.#sessions?.mayMove(worker, 'failure');
  }

  /**
   * Handles a call that ended after an outcome had already been recorded for its operation. The call's result is
   * ignored unless the call was being kept open for a late response.
   */
  #onLateAnswer(operation: Operation, type: Outcome, output: unknown, error?: string): void {
    if (this.#lateAnswers.end(operation)) this.#onLateEnd(operation, type, output, error);
  }

  /** Records the result of a call that ended, or was abandoned, after its deadline. */
  #onLateEnd(operation: Operation, type: Outcome, output: unknown, error?: string): void {
    try {
      this.#outcomes.endedLate(operation, type, output, error);
      if (type === 'ok') this.#reportEnd(operation, output);
      if (type === 'ok' || operation.ending === 'refusal')
        this.#request.steady.addLateAnswer(this.#invokedAt(operation), operation.deadline);
    } catch (cause) {
      if (!(cause instanceof UnrecordableOutput)) this.#failRun(cause);
    }
  }

  /**
   * Records the outcome of a pending operation, and notifies everything that observes operations. Returns false if the
   * outcome could not be recorded.
   */
  #end(operation: Operation, type: Outcome, output: unknown, error?: string): boolean {
    try {
      this.#outcomes.ended(operation, type, output, error);
    } catch (cause) {
      if (cause instanceof UnrecordableOutput) this.#abandon(operation, cause.message);
      else this.#failRun(cause);
      return false;
    }
    this.#pending.delete(operation);
    this.#targetedReads.onEnd(operation, type);
    const { process, node, f, key, isRead } = operation;
    this.#track(operation, type, output, error);
    if (type === 'ok' && !isRead) {
      this.#request.triggers.happened(`${f} was acknowledged`, node);
      this.#request.onWrite?.(f, this.#invokedAt(operation));
    }
    try {
      this.#phase?.source.observe?.({
        process,
        type,
        f,
        key,
        ...(type === 'ok' && { value: output }),
        ...(operation.ending === 'refusal' && { isRefused: true }),
        ...(error !== undefined && this.#isExpected(error) && { isExpected: true }),
      });
    } catch (cause) {
      this.#failRun(cause);
    }
    this.#phase?.endIfDrained();
    return true;
  }

  #invokedAt({ deadline }: Operation): number {
    return deadline - this.#request.deadlineMs * 1e6;
  }

  /** Counts how an operation and its requests have ended. */
  #track(operation: Operation, type: Outcome, output: unknown, error = ''): void {
    const { steady, hasProperties } = this.#request;
    const { f, node, isRead, details } = operation;
    const [invokedAt, endedAt] = [this.#invokedAt(operation), Math.min(this.#time.now(), operation.deadline)];
    const isAnswered = type === 'ok' || (operation.ending === 'refusal' && details?.isProperAnswer === true);
    this.#reportEnd(operation, output, isAnswered ? undefined : error);
    const message = isAnswered ? this.#whyFruitless(f, output) : error;
    const ending = isAnswered ? (message === undefined ? 'answer' : 'refusal') : operation.ending;
    // A node that has lost its role may still serve the transactions that only read.
    const access = accessOf(operation);
    const name = hasProperties ? `“${f}”` : access === 'read' && !isRead ? `${f} without writes` : f;
    // An application's keys are used only a few times, and its actions may compete for them.
    const key = access === 'write' && !hasProperties ? operation.key : undefined;
    steady.add({ name, node, invokedAt, endedAt, ending, message, access, key });
    for (const request of details?.requests ?? []) {
      const isDeclared = request.message !== undefined && this.#isExpected(request.message);
      const isUndeclared = request.ending === 'refusal' && !isDeclared;
      const own = { ...request, ending: isDeclared ? 'refusal' : request.ending } as const;
      steady.add({ ...own, name: `the requests of “${f}”`, invokedAt, endedAt, isUndeclared });
      this.#errors.ofRequest({ what: f, time: invokedAt, until: endedAt }, own, error);
    }
  }

  /** Calls {@link LoadRequest.onEnd}. `error` is undefined if the operation has succeeded. */
  #reportEnd(operation: Operation, output: unknown, error?: string): void {
    const { onEnd } = this.#request;
    if (onEnd === undefined) return;
    const access = accessOf(operation);
    // A write that may have changed nothing, such as a failed comparison or a deletion, does not show that the system can
    // still store data.
    if (access === 'read' || error !== undefined || hasChanged({ input: operation.value, output }))
      onEnd(access, operation.node, this.#invokedAt(operation), error);
  }

  /** A consumer that no longer receives anything does not work, and neither does a queue that cancels no job. */
  #whyFruitless(f: string, output: unknown): string | undefined {
    const { takes, withdrawal } = this.#request;
    if (f === withdrawal) return output === false ? 'the queue declined it' : undefined;
    const isEmpty = output === null || (Array.isArray(output) && output.length === 0);
    return isEmpty && takes?.includes(f) ? 'the consumer received nothing' : undefined;
  }

  #failRun(cause: unknown): void {
    this.#failure ??= cause instanceof Error ? cause : new Error(String(cause));
    for (const operation of this.#pending) {
      this.#pending.delete(operation);
      operation.abort('the run failed');
    }
    this.#phase?.stop();
  }
}

function unknownNode({ nodes }: LoadRequest, { f, answeredBy }: Operation): UsageError | undefined {
  if (answeredBy === undefined || nodes.some(({ name }) => name === answeredBy)) return undefined;
  return new UsageError(
    `the client's ${f} passed ${inspect(answeredBy, { depth: 0 })} to answeredBy, which is not the name of a node`,
    {
      hint: `Pass one of ${nodes.map(({ name }) => name).join(', ')}: the \`name\` of the node that responded.`,
    },
  );
}

function missingOperation({ binding }: LoadRequest, f: string, client: object): UsageError {
  const methods = Object.keys(client).join(', ');
  return new UsageError(
    `the client for ${binding.workload} has no operation ${JSON.stringify(f)}${methods && `, only ${methods}`}`,
    {
      hint: `Add a method of that name to the client that clientFor(${binding.workload}, …) opens.`,
    },
  );
}
