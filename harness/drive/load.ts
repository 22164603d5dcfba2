import { inspect } from 'node:util';
import type { Key, Operations, Outcome } from 'knossos-js';
import type { Call } from '../client.ts';
import { EnvironmentError, LabrysError, UsageError } from '../errors.ts';
import type { Phase } from '../record/plan.ts';
import type { Random } from '../random.ts';
import type { Recorder } from '../record/recorder.ts';
import type { Node } from '../runtime.ts';
import type { Time, Timer } from '../time.ts';
import type { OperationGenerator, Turn } from '../workload.ts';
import { ClientMistakes, type ClientMistakesOptions } from './client-mistakes.ts';
import { ClientNodes } from './client-nodes.ts';
import { ClientRequests } from './client-control.ts';
import { ClientWorker, type ClientOptions } from './client-worker.ts';
import { ClientCall, isNotApplied, Operation } from './operation.ts';
import { LateAnswers } from './late-answers.ts';
import { EventLoopMonitor, type LoopDelay } from './event-loop-monitor.ts';
import { BlockedWrites } from './blocked-writes.ts';
import { OperationErrors } from './operation-errors.ts';
import type { Moments } from './moments.ts';
import { ClientSession, Sessions, type SessionRules } from './sessions.ts';
import type { SuspectNodes } from './suspect-nodes.ts';
import { messageOf, withTimeout } from './timeout.ts';

export interface Counts {
  readonly invoked: number;
  readonly ok: number;
  readonly failed: number;
  readonly unknown: number;
  /** Operations of known outcome whose answer came after the deadline. They are included in `ok` or `failed`. */
  readonly late: number;
  /** Arrivals at which all clients were busy. They were dropped. */
  readonly shed: number;
}

/** If a client lacks this many operations in a row, the workload cannot do without them. */
const MAX_SKIPPED = 1000;
/** The number of reads after a write of unknown outcome. */
const FOLLOW_UPS = 8;
/** The share of arrivals that become reads at suspect nodes, if there are any. */
const SUSPECT_READS = 0.2;

const TOKEN_UNUSED =
  '`session.token` is never used, so sessions cannot move; keep the token there, or set it to null if the system has none';

export interface LoadRequest extends Omit<ClientOptions, 'clientNodes'>, ClientMistakesOptions {
  readonly nodes: readonly Node[];
  readonly clients: number;
  readonly deadlineMs: number;
  /** Operations without side effects. If one has an unknown result, it is recorded as `fail`. */
  readonly reads: ReadonlySet<string>;
  /** See {@link Workload.ignoreLateAnswers}. */
  readonly ignoreLateAnswers: ReadonlySet<string>;
  /** Absent if no model is about sessions. Each process is a session then. */
  readonly sessions?: SessionRules | undefined;
  readonly recorder: Recorder;
  /** Whether a fault has been injected, which may be the reason for errors. */
  readonly hadFaults: () => boolean;
  readonly random: Random;
  readonly moments: Moments;
  readonly suspects: SuspectNodes;
  /** Called for each acknowledged write, with the time of its invocation. */
  readonly onWrite?: (name: string, invokedAt: number) => void;
}

/**
 * Generates load: assigns operations to client workers throughout a run, and records them.
 *
 * ```
 *  arrivals ──► idle worker ──► source.next() ──► recorder.invoke ──► client ──┬─► ok    idle again
 *  (a Poisson process, or                                                      ├─► fail  idle after a pause
 *  when a worker is idle)                              operation's deadline ───┴─► info  new process, client
 *                                                                                    └─► ok, fail  if a late answer comes
 * ```
 *
 * The hot path uses callbacks, because at 100,000 events per second an async function for each is too slow.
 */
export class Load {
  readonly #request: LoadRequest;
  readonly #time: Time;
  readonly #workers: readonly ClientWorker[];
  readonly #loopMonitor: EventLoopMonitor;
  /** In the order of their deadlines, because all have the same timeout. */
  readonly #underWay = new Set<Operation>();
  #deadlineTimer: Timer | undefined;
  readonly #lateAnswers: LateAnswers;
  readonly #blockedWrites: BlockedWrites;
  readonly #errors: OperationErrors;
  readonly #mistakes: ClientMistakes;
  readonly #clientNodes: ClientNodes;
  readonly #sessions: Sessions | undefined;
  readonly #nodesWithoutClient: Node[];
  /** The operations that were skipped because the client lacks them. */
  readonly #leftOut = new Set<string>();
  readonly #suspectRandom: Random;
  #acknowledgedWrites = 0;
  /** The keys of the last one, and of the last successful operation. A node whose clients were paused is asked for them first. */
  #lastWritten: Key | undefined;
  #lastAnswered: Key | undefined;
  /** How many further reads each key gets, whose last write has an unknown outcome. */
  readonly #followUps = new Map<Key, number>();
  readonly #counts = { invoked: 0, ok: 0, failed: 0, unknown: 0, late: 0, shed: 0 };
  /** Workers with a connected client and no operation. */
  readonly #idle: ClientWorker[] = [];
  /** What faults currently request of the clients. */
  readonly clients = new ClientRequests(
    (resumed) => {
      for (const key of new Set([this.#lastWritten, this.#lastAnswered]))
        for (const name of resumed ?? []) this.readAt((node) => node === name, key);
      this.#startIdleWorkers();
    },
    () => this.#assignNodes(),
  );
  #phase: RunningPhase | undefined;
  #failure: Error | undefined;

  constructor(request: LoadRequest, onTick: () => void) {
    this.#request = request;
    this.#time = request.time;
    this.#suspectRandom = request.random.fork('suspects');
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
      this.#onLateEnd(operation, 'info', undefined, `no answer in ${ms} ms`);
    });
    this.#blockedWrites = new BlockedWrites(this.#workers);
    this.#errors = new OperationErrors(request.time);
    this.#mistakes = new ClientMistakes(request);
    this.#loopMonitor = new EventLoopMonitor(request.time, () => {
      this.#startIdleWorkers();
      onTick();
    });
    for (const worker of this.#workers) this.#connect(worker);
  }

  get counts(): Counts {
    return this.#counts;
  }

  /** The number of acknowledged writes. */
  get acknowledgedWrites(): number {
    return this.#acknowledgedWrites;
  }

  /** Errors that the user can probably fix, see {@link OperationErrors.lines}. */
  get errors(): readonly string[] {
    return [...this.#errors.lines, ...(this.#sessions?.couldNotMove ? [TOKEN_UNUSED] : [])];
  }

  /** See {@link ClientNodes.usedOthersSince}. */
  get usedOthersSince(): ClientNodes['usedOthersSince'] {
    return this.#clientNodes.usedOthersSince;
  }

  get underWay(): number {
    return this.#underWay.size;
  }

  /**
   * Run a phase until its time is up, its source is exhausted, or the signal is aborted, and all its
   * operations have completed or passed their deadlines. Late answers are recorded until the next phase begins.
   * Rejects if the history cannot be written, or if a plug-in throws.
   */
  async run(phase: Phase, source: OperationGenerator<Operations>, signal: AbortSignal): Promise<void> {
    if (this.#failure) throw this.#failure;
    // The checks of final operations assume that all earlier ones have ended.
    void this.#lateAnswers.stop();
    for (const worker of this.#workers) worker.done = false;
    // Every node needs clients for the final reads.
    if (this.#sessions && phase.name === 'final') this.#assignNodes();
    await new Promise<void>((resolve) => {
      const timers = new PhaseTimers();
      const stop = (): void => {
        running.stopped = true;
        timers.cancel();
        signal.removeEventListener('abort', interrupt);
        this.#endPhaseIfDrained();
      };
      const interrupt = (): void => {
        stop();
        for (const operation of this.#underWay) this.#abandon(operation, 'the run was interrupted');
      };
      const running: RunningPhase = {
        name: phase.name,
        source,
        random: this.#request.random.fork(`operations ${phase.name}`),
        closedLoop: phase.perSecond === undefined,
        perSecond: phase.perSecond ?? Infinity,
        ...(phase.operations && { selected: new Set(phase.operations) }),
        generated: 0,
        stopped: false,
        stop,
        onDrained: resolve,
      };
      this.#phase = running;
      if (phase.seconds !== undefined) timers.end = this.#time.after(phase.seconds * 1000, stop);
      signal.addEventListener('abort', interrupt, { once: true });
      if (signal.aborted) return interrupt();
      if (phase.perSecond === undefined) this.#startIdleWorkers();
      else this.#startArrivals(running, phase.perSecond, timers);
    });
    this.#phase = undefined;
    const failure = this.#failure as Error | undefined; // Set by callbacks, which the compiler does not see.
    if (failure) throw failure;
  }

  async close(): Promise<LoopDelay> {
    const delay = this.#loopMonitor.stop();
    this.#deadlineTimer?.cancel();
    const { time, log } = this.#request;
    await withTimeout(time, 2000, undefined, () =>
      Promise.all([this.#lateAnswers.stop(), ...this.#workers.map((worker) => worker.close())]),
    ).catch((error: unknown) => log({ message: 'clients did not close', error: messageOf(error) }));
    return delay;
  }

  /**
   * In the main phase, let an idle client of one of these nodes read, if the workload has reads. The last idle client is left for
   * later, because a node that is cut off may block it. Returns whether an operation was invoked.
   */
  readAt(isWanted: (node: string) => boolean, written?: Key): boolean {
    if (this.#phase?.name !== 'main' || (this.#request.reads.size === 0 && written === undefined))
      return false;
    const wanted = this.#idle.filter(({ node, done }) => !done && isWanted(node.name));
    if (wanted.length < (written === undefined ? 2 : 1) || this.clients.isLimited(this.#time.now()))
      return false;
    const worker = this.#suspectRandom.pick(wanted);
    this.#idle.splice(this.#idle.indexOf(worker), 1);
    if (this.#tryInvoke(worker, true, written)) return true;
    this.#idle.push(worker);
    return false;
  }

  /**
   * A write of unknown outcome may have reached only its own node. So its key is read there, and then at one other node after the other,
   * once between two acknowledged writes. If a read has returned its value, all later ones must.
   */
  #followUp({ f, key, worker }: Operation, type: Outcome): void {
    const isRead = this.#request.reads.has(f);
    const left = isRead
      ? this.#followUps.get(key)
      : type === 'info' && !this.#followUps.has(key) && FOLLOW_UPS;
    if (!isRead && type === 'ok') this.#followUps.delete(key);
    if (!left || this.#request.reads.size === 0) return;
    this.#followUps.set(key, left - 1);
    this.#time.after(0, () => this.readAt((node) => (node === worker.node.name) !== isRead, key));
  }

  /** A node that has been replaced without its knowledge shows it only to a read of what its successor has written. */
  #readEverywhere(written: Key | undefined): void {
    for (const { name } of this.#request.nodes) this.readAt((node) => node === name, written);
  }

  /** Open-loop load: operations arrive at the given rate, however slow the replies are. */
  #startArrivals(running: RunningPhase, perSecond: number, timers: PhaseTimers): void {
    const random = this.#request.random.fork('arrivals');
    // In whole nanoseconds. A timer cannot fire with a higher resolution, and would be set again and again.
    const gap = (): number => Math.ceil((-Math.log(1 - random.fraction()) * 1e9) / perSecond);
    let due = this.#time.now() + gap();
    const tick = (): void => {
      const now = this.#time.now();
      // After a stall of more than a second, missed arrivals are skipped instead of invoked all at once.
      if (now - due > 1e9) due = now;
      for (; due <= now && !running.stopped; due += gap()) this.#onArrival(random);
      if (!running.stopped) timers.arrival = this.#time.after((due - now) / 1e6, tick);
    };
    tick();
  }

  /** Handle an arrival: pick a random idle worker for which the source has an operation. */
  #onArrival(random: Random): void {
    if (this.clients.isLimited(this.#time.now())) return;
    if (
      this.#suspectRandom.fraction() < SUSPECT_READS &&
      this.readAt((node) => this.#request.suspects.has(node))
    )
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
    this.#counts.shed++;
  }

  get #isClosedLoop(): boolean {
    return this.#phase !== undefined && (this.#phase.closedLoop || this.clients.isFullSpeed);
  }

  /** Closed-loop load: every idle worker invokes its next operation. */
  #startIdleWorkers(): void {
    if (!this.#isClosedLoop) return;
    const idle = this.#idle.splice(0);
    for (const worker of idle) if (!this.#tryInvoke(worker)) this.#idle.push(worker);
  }

  /**
   * Choose each worker's node, see {@link ClientControl.redirect}. Idle workers switch immediately, busy ones
   * after their current operation.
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
    const onOpen = (): void => {
      this.#errors.connected();
      this.#request.programs?.started(worker);
      this.#onIdle(worker);
    };
    worker.open(onOpen, (error) => {
      this.#countError('connect', error);
      this.#request.programs?.started(worker, error);
      this.#sessions?.mayMove(worker, 'failure');
    });
  }

  /** The worker has a connected client and no operation. */
  #onIdle(worker: ClientWorker): void {
    if (worker.node !== worker.targetNode) {
      if (this.#sessions?.survivesConnection(worker)) worker.putClientAside();
      else {
        worker.discardClient();
        this.#sessions?.disconnected(worker);
      }
      return this.#connect(worker);
    }
    // Replicas may be behind for a millisecond only, so a session that has moved or hurries does not wait for an arrival.
    if (
      this.#sessions?.takeHurry(worker) &&
      !this.clients.isLimited(this.#time.now()) &&
      this.#tryInvoke(worker)
    )
      return;
    // Other workers may have waited for the result of the operation that has just completed. This worker goes
    // first.
    if (!this.#isClosedLoop || !this.#tryInvoke(worker)) this.#idle.push(worker);
    else if (this.#idle.length > 0) this.#startIdleWorkers();
  }

  /**
   * Invoke the worker's next operation. Returns false if the source has none now, or if the worker must wait.
   */
  #tryInvoke(worker: ClientWorker, prefersRead = false, written?: Key): boolean {
    const phase = this.#phase;
    const { client } = worker;
    if (phase === undefined || phase.stopped || worker.done || client === undefined) return false;
    const now = this.#time.now();
    if (this.#isClosedLoop && (this.clients.isLimited(now) || this.#loopMonitor.isLate(now))) return false;
    if (this.clients.isPaused(worker.node)) return false;
    try {
      const { source, random } = phase;
      const { process, node } = worker;
      const isBlocked = !this.clients.allowsBlockedWrites && this.#blockedWrites.isLimitReached(node, now);
      const readOnly = prefersRead || isBlocked || this.clients.isReadOnly(node);
      const session = this.#sessions?.idFor(worker);
      const turn: Turn = { process, session, node: node.name, time: now, random, readOnly };
      const next = this.#nextFor(client, source, written === undefined ? turn : { ...turn, written });
      if (next === 'wait') return false;
      if (next === 'done') {
        if (this.#visitAnotherNode(worker, phase)) return true;
        worker.done = true;
        if (this.#workers.every(({ done }) => done)) phase.stop();
        return false;
      }
      if (phase.selected?.has(phase.generated++) === false) {
        // The operation is skipped at the time at which it would have been invoked.
        this.#idle.push(worker);
        return true;
      }
      const { f, key, value } = next;
      const method = client[f] as (call: Call) => Promise<unknown>;
      const operation = new Operation(worker, f, key, value, now + this.#request.deadlineMs * 1e6);
      operation.afterwards = next.afterwards;
      this.#mistakes.invoked(key, value);
      this.#request.recorder.invoke(process, node.name, f, key, value, session);
      this.#counts.invoked++;
      this.clients.invoked(now, phase.perSecond);
      this.#underWay.add(operation);
      if (!this.#request.reads.has(f)) {
        this.#blockedWrites.started(operation, now);
        this.#request.moments.happened(`${f} was invoked`, node.name);
      }
      source.observe?.({ process, type: 'invoke', f, key, value });
      this.#armDeadline();
      this.#call(operation, client, method);
      return true;
    } catch (error) {
      this.#failRun(error);
      return false;
    }
  }

  /** With fewer clients than nodes, a worker that has done its final reads repeats them at a node without a client. */
  #visitAnotherNode(worker: ClientWorker, { name }: RunningPhase): boolean {
    const node = name === 'final' && this.#sessions ? this.#nodesWithoutClient.shift() : undefined;
    if (node === undefined) return false;
    worker.targetNode = node;
    this.#time.after(0, () => this.#onIdle(worker));
    return true;
  }

  /** The next operation that the client has a method for. To the source, the others fail at once. */
  #nextFor(
    client: object,
    source: OperationGenerator<Operations>,
    turn: Turn,
  ): ReturnType<typeof source.next> {
    for (let skipped = 0; ; skipped++) {
      const next = source.next(turn);
      if (typeof next === 'string' || Reflect.get(client, next.f) !== undefined) return next;
      if (skipped === MAX_SKIPPED) throw missingOperation(this.#request, next.f, client);
      if (!this.#leftOut.has(next.f)) this.#request.recorder.mark('left out', next.f);
      this.#leftOut.add(next.f);
      source.observe?.({ ...next, process: turn.process, type: 'invoke' });
      source.observe?.({ ...next, process: turn.process, type: 'fail', value: undefined });
    }
  }

  #call(operation: Operation, client: object, method: (call: Call) => Promise<unknown>): void {
    const { f, value } = operation;
    const mistakeOfCall = this.#mistakes.call(f);
    const onReply = (output: unknown): void => {
      const mistake =
        this.#mistakes.inOutput(f, value, output) ??
        mistakeOfCall?.(output) ??
        unknownNode(this.#request, operation);
      // The output would be recorded as the system's answer.
      if (mistake !== undefined) this.#failRun(mistake);
      else this.#onReply(operation, output);
    };
    const onError = (error: unknown): void => this.#onError(operation, error);
    try {
      operation.requests.during(() => method.call(client, new ClientCall(operation))).then(onReply, onError);
    } catch (error) {
      // The method threw synchronously. Handle it asynchronously like any other error.
      Promise.reject(error as Error).then(onReply, onError);
    }
  }

  #onReply(operation: Operation, output: unknown): void {
    if (operation.ended) {
      if (this.#lateAnswers.end(operation)) this.#onLateEnd(operation, 'ok', output);
      return;
    }
    const { worker } = operation;
    if (!this.#end(operation, 'ok', output)) return;
    this.#errors.succeeded(operation.f);
    worker.failures = 0;
    this.#sessions?.succeeded(
      worker,
      operation.afterwards ?? (this.#request.reads.has(operation.f) ? 'read' : 'write'),
    );
    this.#onIdle(worker);
  }

  #onError(operation: Operation, error: unknown): void {
    const notApplied = isNotApplied(error) || operation.requests.areAllUnsent;
    if (operation.ended) {
      if (this.#lateAnswers.end(operation))
        this.#onLateEnd(operation, notApplied ? 'fail' : 'info', undefined, messageOf(error));
      return;
    }
    this.#countError(operation.f, error);
    if (!notApplied) return this.#abandon(operation, messageOf(error));
    const { worker } = operation;
    this.#end(operation, 'fail', undefined, messageOf(error));
    worker.failures++;
    this.#afterFailure(worker);
    this.#time.after(worker.backoffMs, () => this.#onIdle(worker));
  }

  #countError(f: string, error: unknown): void {
    this.#errors.failed(f, error);
    // If the system refuses everything, or does not answer, the verdict says so.
    const isSilence = isNotApplied(error) || typeof error === 'string';
    const reason = this.#errors.hopeless(isSilence || this.#request.hadFaults());
    if (reason !== undefined)
      this.#failRun(
        new EnvironmentError(reason, {
          hint: `Check ${this.#request.programs ? 'the program of --client' : 'the client that `clientFor` opens'}, and the nodes’ output.`,
        }),
      );
  }

  /** The result is unknown: record that, and replace the client. */
  #abandon(operation: Operation, reason: string): void {
    if (operation.ended) return;
    const { worker, f } = operation;
    // Whether a read happened makes no difference.
    const type = this.#request.reads.has(f) ? 'fail' : 'info';
    this.#end(operation, type, undefined, reason);
    // The session continues on a copy before the call learns that it was given up.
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

  /** The worker continues with a new process and client. The old client stays open for a late answer. */
  #onDeadline(operation: Operation): void {
    const reason = `no answer in ${this.#request.deadlineMs} ms`;
    this.#request.programs?.hangs(
      operation.worker.client,
      `gave no answer to ${operation.f} in ${this.#request.deadlineMs} ms`,
      this.#request.hadFaults() && this.#phase?.name !== 'final',
    );
    this.#countError(operation.f, reason);
    if (!this.#expectsLateAnswer(operation.f)) return this.#abandon(operation, reason);
    const { worker } = operation;
    if (!this.#end(operation, 'info', undefined, reason)) return;
    this.#lateAnswers.expect(operation, worker.detachClient());
    this.#retireProcess(worker);
    // The late answer belongs to the session, but not to the token of its next operations.
    this.#sessions?.beginAnother(worker);
    this.#reconnect(worker);
  }

  #expectsLateAnswer(f: string): boolean {
    const { reads, ignoreLateAnswers } = this.#request;
    if (ignoreLateAnswers.has(f) || !this.#lateAnswers.hasRoom) return false;
    // In the final phase, a process repeats its own reads until they succeed.
    return !reads.has(f) || this.#phase?.name === 'main';
  }

  #reconnect(worker: ClientWorker): void {
    worker.failures++;
    this.#afterFailure(worker);
    this.#time.after(worker.backoffMs, () => this.#connect(worker));
  }

  #afterFailure(worker: ClientWorker): void {
    // No node may ever reach the token of a write that was lost. That must not prevent the final reads.
    if (this.#phase?.name === 'final' && worker.failures >= 2) this.#sessions?.beginAnother(worker);
    this.#sessions?.mayMove(worker, 'failure');
  }

  /** A call has ended after its deadline, or was given up. */
  #onLateEnd(operation: Operation, type: Outcome, output: unknown, error?: string): void {
    const { process, f, key } = operation;
    const isRead = this.#request.reads.has(f);
    // Without an answer, the recorded `info` is final, except for reads.
    if (type === 'info' && !isRead) return;
    const outcome = type === 'info' ? 'fail' : type;
    try {
      this.#request.recorder.end(process, outcome, f, key, output, error, operation.otherNode);
    } catch (cause) {
      // Without a representation in JSON, the result cannot be recorded, so it remains unknown.
      if (type !== 'ok' || cause instanceof LabrysError) this.#failRun(cause);
      return;
    }
    if (type === 'ok' && !isRead) this.#acknowledgedWrites++;
    if (type !== 'info') this.#counts.late++;
    this.#counts.unknown--;
    this.#counts[outcome === 'ok' ? 'ok' : 'failed']++;
  }

  #end(operation: Operation, type: Outcome, output: unknown, error?: string): boolean {
    operation.ended = true;
    this.#underWay.delete(operation);
    this.#blockedWrites.ended(operation);
    const { process, f, key } = operation;
    try {
      this.#request.recorder.end(process, type, f, key, output, error, operation.otherNode);
    } catch (cause) {
      if (type !== 'ok' || cause instanceof LabrysError) {
        this.#failRun(cause);
        return false;
      }
      // Without a representation in JSON, the result cannot be recorded, so it counts as unknown.
      operation.ended = false;
      this.#abandon(operation, `the client returned a value that is not JSON: ${messageOf(cause)}`);
      return false;
    }
    if (type === 'ok') this.#lastAnswered = key;
    if (key !== undefined) this.#followUp(operation, type);
    if (type === 'ok' && !this.#request.reads.has(f)) {
      this.#acknowledgedWrites++;
      this.#lastWritten = key;
      this.#request.moments.happened(`${f} was acknowledged`, operation.worker.node.name);
      if (this.#request.suspects.takeChange()) this.#time.after(0, () => this.#readEverywhere(key));
      this.#request.onWrite?.(f, operation.deadline - this.#request.deadlineMs * 1e6);
    }
    this.#counts[type === 'ok' ? 'ok' : type === 'fail' ? 'failed' : 'unknown']++;
    try {
      this.#phase?.source.observe?.({
        process,
        type,
        f,
        key,
        ...(type === 'ok' && { value: output }),
      });
    } catch (cause) {
      this.#failRun(cause);
    }
    this.#endPhaseIfDrained();
    return true;
  }

  /** One timer for all operations, set to the earliest deadline. */
  #armDeadline(): void {
    if (this.#deadlineTimer !== undefined) return;
    const [first] = this.#underWay;
    if (first === undefined) return;
    this.#deadlineTimer = this.#time.after(Math.max(0, (first.deadline - this.#time.now()) / 1e6), () => {
      this.#deadlineTimer = undefined;
      const now = this.#time.now();
      for (const operation of this.#underWay) {
        if (operation.deadline > now) break;
        this.#onDeadline(operation);
      }
      this.#armDeadline();
    });
  }

  #endPhaseIfDrained(): void {
    const phase = this.#phase;
    if (phase?.stopped && this.#underWay.size === 0) phase.onDrained();
  }

  #failRun(cause: unknown): void {
    this.#failure ??= cause instanceof Error ? cause : new Error(String(cause));
    for (const operation of this.#underWay) {
      operation.ended = true;
      operation.abort('the run failed');
    }
    this.#underWay.clear();
    this.#phase?.stop();
  }
}

class PhaseTimers {
  end: Timer | undefined;
  arrival: Timer | undefined;

  cancel(): void {
    this.end?.cancel();
    this.arrival?.cancel();
  }
}

interface RunningPhase {
  readonly name: Phase['name'];
  readonly source: OperationGenerator<Operations>;
  readonly random: Random;
  /** Whether a worker invokes its next operation as soon as the last one has completed. */
  readonly closedLoop: boolean;
  readonly perSecond: number;
  /** See {@link Phase.operations}. Absent if all are invoked. */
  readonly selected?: ReadonlySet<number>;
  /** The number of operations that the source has generated. */
  generated: number;
  stopped: boolean;
  stop(): void;
  onDrained(): void;
}

function unknownNode({ nodes }: LoadRequest, { f, answeredBy }: Operation): UsageError | undefined {
  if (answeredBy === undefined || nodes.some(({ name }) => name === answeredBy)) return undefined;
  return new UsageError(
    `the client's ${f} passed ${inspect(answeredBy, { depth: 0 })} to answeredBy, which is not the name of a node`,
    {
      hint: `Pass one of ${nodes.map(({ name }) => name).join(', ')}: the \`name\` of the node that answered.`,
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
