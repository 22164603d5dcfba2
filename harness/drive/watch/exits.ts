/** Accounts for every exit of a node, by comparing it with what Labrys did to that node. */
import type { AnnotationArguments } from '../../record/annotations.ts';
import { ignoringFullDisk } from '../../record/full-disk.ts';
import type { Recorder } from '../../record/recorder.ts';
import type { Cluster, ExitStatus, Node, Release, SignaledProcess } from '../../runtime.ts';
import { causeOf, fatalSignalOf } from '../../support/crash-cause.ts';
import { decisiveOf } from '../../support/crash-report.ts';
import { excerptOf, exitDescription, lastOutputLines, printableLine } from '../../support/last-output.ts';
import type { System } from '../../system.ts';
import type { Time } from '../../time.ts';
import { CrashOutput, type QuotedReport } from './crash-output.ts';
import { denialIn, rulingOn, type Excuse, type ProcessFailure } from './excuses.ts';
import { endingOf } from './node-ending.ts';
import { extendedWhileBusy, type Readiness } from '../start/ready.ts';
import { withTimeout } from '../timeout.ts';

const STATE_TIMEOUT_MS = 2000;
/** How long an engine or Kubernetes may take to say whether a node has restarted, and how it exited. */
const STATUS_TIMEOUT_MS = 10_000;
/**
 * How long a program may take to exit after it has reported a failure, unless the machine is busy. MongoDB has taken 29 s to
 * print its stack.
 */
const DYING_NS = 30e9;
/** A node may still reach a failpoint this long after Labrys has begun to disarm it, in nanoseconds. */
const DISARMING_NS = 3e9;
/** A node is left down until the load ends if it has exited this many times without becoming ready in between. */
const FAILED_STARTS = 3;
/** A report that does not end the node may be repeated for every request, so it is recorded only this many times. */
const REPEATED_REPORTS = 3;

/** The signals with which a program aborts. V8 uses `SIGTRAP`. */
const ABORTS: readonly unknown[] = ['SIGABRT', 'SIGTRAP'];

/** A failure that Labrys has seen. It is a crash unless a fault excuses it. */
export interface Crash extends ProcessFailure {
  readonly node: string;
  /** The time by which the failure is known to have happened, in nanoseconds since the run began. */
  readonly time: number;
  /** The same, but without regard to a report that has announced the failure. */
  readonly endedAt: number;
  readonly lastLines: readonly string[];
  /** True if the node kept running, because only a thread or a child process failed, or a sanitizer objected. */
  readonly isRunning: boolean;
  /** True if the node had not become ready since Labrys started it. */
  readonly isStarting: boolean;
  /** The signal that has ended a child process, if that is known. */
  readonly signal: string | undefined;
  readonly whyNoStack: string | undefined;
}

/** What the nemesis knows about the circumstances of an exit. */
export interface FaultKnowledge {
  /** True while a fault is being injected, and so its targets are not known yet. */
  readonly isInjecting: boolean;
  /** Returns the faults that may have ended a node at a time, in nanoseconds. */
  excusesFor(node: string, time: number): readonly Excuse[];
  /** Returns whether no fault has been active since a time, except for those that are restarting this node. */
  hasLeftAlone(node: string, since: number): boolean;
}

export interface ExitsRequest extends Pick<Readiness, 'system' | 'time' | 'traits'> {
  readonly cluster: Pick<Cluster, 'nodes'>;
  readonly recorder: Pick<Recorder, 'annotate'>;
  readonly log: (line: Readonly<Record<string, unknown>>) => void;
  /** Aborted when the run is interrupted. */
  readonly signal?: AbortSignal;
  readonly faults: () => FaultKnowledge;
  /** Called when a node has exited on its own, and may be started again. */
  readonly onDown: (node: Node) => void;
}

/** The time from one start of a node to its next. */
interface Life {
  readonly since: number;
  /** The version that was installed just before the start, if any. */
  readonly release?: Release | undefined;
  /** How Labrys has told the node to end. */
  sent?: 'kill' | 'stop';
  /** The time until which a failpoint may crash the node. */
  armedUntil?: number;
  readyAt?: number;
  isOver?: true;
  /** The latest failure that was seen while the node was running. Its exit may be the result. */
  reported?: Crash;
}

class Watch {
  readonly node: Node;
  /** The runtime's own methods, which {@link NodeExits} replaces in the node. */
  readonly own: Pick<Node, 'kill' | 'start' | 'stop' | 'install' | 'takeRestart' | 'group'>;
  readonly output: CrashOutput;
  life: Life = { since: -Infinity, readyAt: -Infinity };
  /** Whether the node is being removed or added. A node may then exit on purpose. */
  isChangingMembership = false;
  failedStarts = 0;
  /** The number of starts that are in progress. The node may still appear to be dead until they are complete. */
  launches = 0;
  /** The version that has been installed since the node was last started, if any. */
  installed: Release | undefined;
  /** Whether the node has crashed and has not been ready since. */
  hasCrashed = false;
  /** The restarts that the driver has dismissed, although a fatal signal caused them. */
  readonly fatalRestarts: ExitStatus[] = [];
  examined: Promise<void> = Promise.resolve();

  constructor(node: Node) {
    this.node = node;
    this.own = {
      kill: node.kill.bind(node),
      start: node.start.bind(node),
      ...(node.stop && { stop: node.stop.bind(node) }),
      ...(node.install && { install: node.install }),
      ...(node.takeRestart && { takeRestart: node.takeRestart.bind(node) }),
      ...(node.group && { group: node.group }),
    };
    this.output = new CrashOutput(node);
  }
}

/**
 * Finds the crashes of the nodes, and records them in the history. Until it is disposed of, it intercepts the methods
 * that start and end each node, so that it knows what was done to the node and sees every exit before the next start.
 * The nodes keep their identity, because systems use them as keys. The rest of the driver must use {@link system}.
 */
export class NodeExits implements Disposable {
  readonly system: System;
  readonly crashes: Crash[] = [];
  readonly #request: ExitsRequest;
  readonly #watches: ReadonlyMap<string, Watch>;
  #undecided: Crash[] = [];

  constructor(request: ExitsRequest) {
    const { cluster, system, time } = request;
    this.#request = request;
    this.#watches = new Map(cluster.nodes.map((node) => [node.name, new Watch(node)]));
    for (const watch of this.#watches.values()) Object.assign(watch.node, this.#intercepted(watch));
    this.system = this.#observedSystem(system);
    // Services may exit and restart until their dependencies are up, but that is no excuse for a memory error.
    for (const watch of this.#watches.values())
      for (const report of watch.output.afterExit(time.now()).reports)
        if (report.kind === 'memory') this.#addReport(watch, report);
  }

  [Symbol.dispose](): void {
    for (const { node, own } of this.#watches.values()) Object.assign(node, own);
  }

  /** Notes the nodes that a user's test has killed before the load, so that they do not count as crashed. */
  async noteKilled(): Promise<void> {
    for (const { node, life } of this.#watches.values())
      if ((await this.#ask(STATUS_TIMEOUT_MS, async () => node.exitStatus?.()))?.signal === 'SIGKILL')
        life.sent = 'kill';
  }

  /** Whether every node has exited on its own, and keeps doing so or cannot be restarted. */
  areAllLost(isRestarted: boolean): boolean {
    return this.#watches
      .values()
      .every(
        ({ node, life, hasCrashed, failedStarts }) =>
          life.isOver &&
          hasCrashed &&
          node.restartedBy === undefined &&
          (!isRestarted || failedStarts >= FAILED_STARTS),
      );
  }

  /** Notes that a node has passed a readiness check. */
  noteReady(name: string): void {
    const watch = this.#watches.get(name) as Watch;
    const { life } = watch;
    if (life.isOver) return;
    if (life.readyAt === undefined) watch.isChangingMembership = false;
    life.readyAt ??= this.#request.time.now();
    watch.failedStarts = 0;
    if (watch.hasCrashed) this.#annotate('restarted', `${name} restarted after crashing`, { nodes: [name] });
    watch.hasCrashed = false;
  }

  /**
   * Examines all nodes. Never rejects.
   *
   * @param isLast whether the run is ending, so that nothing may be left for a later call
   */
  async detect(isLast = false): Promise<void> {
    await Promise.all(this.#watches.values().map((watch) => this.#examine(watch, isLast)));
    this.#decide(isLast);
    for (const { node } of this.#watches.values())
      if (this.needsRestart(node) && !isLast) this.#request.onDown(node);
  }

  /** Returns whether a node has been seen to exit on its own, and is worth starting again. */
  needsRestart({ name, restartedBy }: Node): boolean {
    const { life, failedStarts } = this.#watches.get(name) as Watch;
    return life.isOver === true && !life.sent && restartedBy === undefined && failedStarts < FAILED_STARTS;
  }

  #intercepted(watch: Watch): Watch['own'] {
    const { node, own } = watch;
    const examine = async (): Promise<void> => {
      await this.#examine(watch);
      this.#decide();
    };
    const start = async (): Promise<void> => {
      await examine();
      if (!watch.life.isOver && !watch.life.sent) return await own.start();
      const life: Life = { since: this.#request.time.now(), release: watch.installed };
      Object.assign(watch, { life, installed: undefined });
      watch.launches++;
      try {
        await own.start();
      } catch (error) {
        // No process was started, so the status is still that of the previous one.
        Object.assign(life, { isOver: true, sent: 'kill' });
        throw error;
      } finally {
        watch.launches--;
      }
      if (!this.#request.traits.hasVirtualTime)
        this.#annotate('start', `${node.name} was started`, {
          nodes: [node.name],
          details: { since: life.since },
        });
    };
    const send = (how: Life['sent']): void => void (watch.life.sent ??= how);
    const { stop, install, takeRestart, group } = own;
    return {
      // If the node had already crashed, a power failure would destroy its core dump, so that is read at once.
      kill: () => (send('kill'), node.signaled ? own.kill().then(examine) : own.kill()),
      start,
      ...(takeRestart && {
        async takeRestart() {
          const status = await takeRestart();
          if (status && fatalSignalOf(status)) watch.fatalRestarts.push(status);
          return status;
        },
      }),
      // Any exit code is a valid response to SIGTERM, so an exit that has already happened must be examined first.
      ...(stop && {
        stop: (ms) => examine().then(() => (send('stop'), stop(ms))),
      }),
      // The kernel kills the processes one at a time, so a parent may exit in any way after it has lost its child.
      ...(group && {
        group: {
          ...group,
          async triggerOomKill() {
            await examine();
            const { life } = watch;
            const { sent } = life;
            send('stop');
            return await group.triggerOomKill().catch((error: unknown) => {
              // The kernel has killed nothing, so an exit is the node's own.
              Object.assign(life, { sent });
              throw error;
            });
          },
        },
      }),
      ...(install && {
        install: (release) => examine().then(() => install((watch.installed = release))),
      }),
    };
  }

  #observedSystem(system: System): System {
    const { membership, failpoints } = system;
    const watchOf = ({ name }: Node): Watch => this.#watches.get(name) as Watch;
    const [add, join] = [membership?.add?.bind(membership), membership?.join?.bind(membership)];
    const own: Partial<System> = {
      membership: membership && {
        list: (...request) => membership.list(...request),
        remove: (node, ...rest) => (
          (watchOf(node).isChangingMembership = true),
          membership.remove(node, ...rest)
        ),
        add: add && ((node, ...rest) => ((watchOf(node).isChangingMembership = true), add(node, ...rest))),
        join: join && ((node, ...rest) => ((watchOf(node).isChangingMembership = true), join(node, ...rest))),
        promote: membership.promote?.bind(membership),
      },
      failpoints: failpoints && {
        ...failpoints,
        arm: (node, name, context) => {
          watchOf(node).life.armedUntil = name === '' ? context.time.now() + DISARMING_NS : Infinity;
          return failpoints.arm(node, name, context);
        },
      },
    };
    return { ...system, ...own };
  }

  /** Looks for an exit, for reports and for core dumps. The examinations of one node never overlap. */
  #examine(watch: Watch, isLast = false): Promise<void> {
    const examine = async (): Promise<void> => {
      const { node, own, life } = watch;
      if (watch.launches > 0 || (life.isOver && life.sent)) return;
      if (life.isOver) {
        // Something else, such as Kubernetes, may have started the node again.
        if ((await this.#ask(STATE_TIMEOUT_MS, () => node.state())) !== 'running') return;
        watch.life = { since: this.#request.time.now() };
        return;
      }
      const restart =
        watch.fatalRestarts.pop() ??
        (own.takeRestart && (await this.#ask(STATUS_TIMEOUT_MS, own.takeRestart)));
      if (restart) {
        await this.#addExit(watch, restart);
        // The restart policy has started the node again, unless Labrys has ended it since.
        if (life.sent === undefined) watch.life = { since: this.#request.time.now() };
        return;
      }
      if ((await this.#ask(STATE_TIMEOUT_MS, () => node.state())) === 'dead')
        return await this.#addExit(watch);
      await this.#addReports(watch, isLast);
    };
    return (watch.examined = watch.examined.then(examine));
  }

  /** Resolves with undefined if the request fails. */
  #ask<T>(ms: number, request: () => Promise<T>): Promise<T | undefined> {
    const { time, traits } = this.#request;
    return (traits.hasVirtualTime ? request() : withTimeout(time, ms, undefined, request)).catch(
      () => undefined,
    );
  }

  /** Adds the failures of a node that is still running. */
  async #addReports(watch: Watch, isLast: boolean): Promise<void> {
    const { time } = this.#request;
    const reports = [...watch.output.whileRunning(time.now(), isLast)];
    const ended = watch.node.signaled ? await signaledIn(watch.node, isLast || reports.length > 0) : [];
    if (ended.length > 0) reports.push(...watch.output.whileRunning(time.now(), true));
    for (const report of reports) this.#addReport(watch, report, ended.shift());
    for (const signaled of ended) {
      const report = ABORTS.includes(signaled.signal) ? watch.output.takeAnnouncement(time.now()) : undefined;
      this.#addReport(watch, report, signaled);
    }
  }

  #addReport(watch: Watch, report: QuotedReport | undefined, signaled?: SignaledProcess): void {
    const { life } = watch;
    const failure = this.#failureOf(watch, { report, signaled });
    if (isPartOf(life.reported, failure, report, this.#request.time)) return;
    // The threads of a node that is shutting down may well lose what they depend on.
    if (failure.kind === 'stop' && life.sent === 'stop') return;
    if (!report?.goesOn) life.reported = failure;
    if (failure.kind === 'memory' || failure.time >= (life.armedUntil ?? 0)) this.#undecided.push(failure);
  }

  async #addExit(watch: Watch, known?: ExitStatus): Promise<void> {
    const { node, life } = watch;
    const seenAt = this.#request.time.now();
    const status = known ?? (await this.#ask(STATUS_TIMEOUT_MS, async () => node.exitStatus?.()));
    // Waiting for the last output takes time, so it is done only if the exit may be a crash.
    const ending = isAsTold(life, status) ? undefined : await endingOf(node, this.#request);
    const { reports, lines } = watch.output.afterExit(
      this.#request.time.now(),
      ABORTS.includes(fatalSignalOf(status)),
    );
    const report = ending && decisiveOf(reports);
    const [signaled] = node.signaled && ending ? await signaledIn(node, true, true) : [];
    life.isOver = true;
    // If the node has crashed, the other failures may be results of the first one, but a race is a finding of its own.
    for (const other of reports)
      if (other.isCertain && other !== report && (!ending || other.goesOn)) this.#addReport(watch, other);
    if (ending === undefined) {
      // The core dumps of the failures just before a kill must not count against the next process.
      if (isDying(life.reported, this.#request.time)) await signaledIn(node, true, true);
      return;
    }
    const exit = { status, seenAt, lines: node.readOutput ? lines : ending.lastLines };
    const failure = this.#failureOf(watch, { report, signaled, exit });
    if (failure.isStarting) watch.failedStarts++;
    const isArmed = failure.kind !== 'memory' && failure.time < (life.armedUntil ?? 0);
    // Whatever has interrupted Labrys, such as a shutdown of the machine, may have told the node to stop too.
    const mayStop = life.sent === 'stop' || this.#request.signal?.aborted === true;
    if (isArmed || (failure.kind === 'stop' && mayStop)) return;
    if (!isPartOf(life.reported, failure, report, this.#request.time)) this.#undecided.push(failure);
    else if (this.crashes.includes(life.reported as Crash)) watch.hasCrashed = true;
  }

  #failureOf(
    { node, life, isChangingMembership }: Watch,
    facts: {
      readonly report: QuotedReport | undefined;
      readonly signaled: SignaledProcess | undefined;
      readonly exit?: {
        readonly status: ExitStatus | undefined;
        readonly seenAt: number;
        readonly lines: readonly string[];
      };
    },
  ): Crash {
    const { report, signaled, exit } = facts;
    const cause = causeOf({ report, signaled, ...exit });
    const isStarting = life.readyAt === undefined;
    const areOthersUp = this.#watches
      .values()
      .every(
        (other) =>
          other.node === node ||
          (!other.life.isOver && !other.life.sent && (other.life.readyAt ?? Infinity) <= life.since),
      );
    const printed = report?.lines.map(printableLine) ?? excerptOf(exit?.lines ?? []);
    const stack = (report?.frames.length ?? 0) > 1 ? [] : (signaled?.stack ?? []).map(printableLine);
    const isNative =
      fatalSignalOf(exit?.status ?? { signal: signaled?.signal ?? report?.message }) !== undefined;
    // Reading a core dump takes seconds, and a disk fault can hide one until it is healed.
    const now = this.#request.time.now();
    const dumpAgeNs = signaled?.dumpedAt === undefined ? 0 : 1e6 * (performance.now() - signaled.dumpedAt);
    const endedAt = Math.max(0, Math.min(exit?.seenAt ?? now, Math.round(now - dumpAgeNs)));
    return {
      ...cause,
      node: node.name,
      time: Math.min(report?.announcedAt ?? endedAt, endedAt),
      endedAt,
      exitStatus: exit?.status,
      signal: signaled?.signal,
      isRunning: exit === undefined,
      isStarting,
      release: isStarting ? life.release : undefined,
      wasChangingMembership: isChangingMembership,
      wasHindered: isStarting && !(areOthersUp && this.#request.faults().hasLeftAlone(node.name, life.since)),
      lastLines:
        stack.length > 0 ? [...printed.slice(report ? 0 : -8, report ? 8 : undefined), ...stack] : printed,
      whyNoStack: isNative && cause.place === undefined ? whyNoStack(node, signaled) : undefined,
    };
  }

  /** Records the failures, except for those that the fault that is being injected may yet excuse. */
  #decide(isLast = false): void {
    if (this.#undecided.length === 0) return;
    const faults = this.#request.faults();
    const failures = this.#undecided;
    this.#undecided = [];
    const { failStops } = this.#request.system;
    for (const failure of failures) {
      const { node, time, exitStatus, release } = failure;
      const excuses = faults.excusesFor(node, time);
      const ruling = rulingOn(failure, excuses, failStops);
      const mayBeExcused = rulingOn(failure, [{ fault: '', deniesResource: true }], failStops).is !== 'crash';
      if (ruling.is === 'stop') this.#recordStop(failure, ruling.why, denialIn(excuses));
      else if (ruling.is === 'refusal') {
        const what = this.#recordStop(failure, `after starting with the ${release} version`);
        this.#annotate('checked', 'upgrade', { details: { reason: what, isSuspicious: true } });
      } else if (ruling.is === 'kill')
        this.#request.log({ node, message: 'was ended by a fault', ...exitStatus });
      else if (mayBeExcused && faults.isInjecting && !isLast) this.#undecided.push(failure);
      else this.#recordCrash(failure, failure.kind === 'assertion' ? denialIn(excuses) : undefined);
    }
  }

  /** Records a deliberate stop, and returns its description. */
  #recordStop(failure: Crash, why: string, fault?: string): string {
    const { node, time, exitStatus, message, lastLines, isRunning, release } = failure;
    const what = `${isRunning ? `a process of ${node}` : node} stopped${exitDescription(exitStatus)} ${why}`;
    const details = { ...exitStatus, since: time, fault, message, lastLines, release };
    this.#annotate('stop', what, { nodes: [node], details });
    return what;
  }

  /** Records a crash in the history, and shows it to the user at once. Only the first of its kind shows the output. */
  #recordCrash(failure: Crash, fault: string | undefined): void {
    const { traits, log } = this.#request;
    const { node, time, exitStatus, lastLines, title, message, place, isRunning, isStarting, release } =
      failure;
    const earlier = this.crashes.filter((one) => one.title === title);
    if (isRunning && earlier.filter((one) => one.node === node).length >= REPEATED_REPORTS) return;
    this.crashes.push(failure);
    const watch = this.#watches.get(node) as Watch;
    const what = isRunning
      ? `a process or thread of ${node} failed${exitDescription({ signal: failure.signal })}`
      : `${node} crashed${exitDescription(exitStatus)}${isStarting ? ` while it was starting${release ? ` with the ${release} version` : ''}` : ''}`;
    log({ node, message: 'crashed unexpectedly', ...exitStatus, lastLines });
    this.#annotate('crash', what, {
      nodes: [node],
      details: {
        ...exitStatus,
        since: time,
        title,
        message,
        place,
        lastLines,
        whyNoStack: failure.whyNoStack,
        fault,
        ...(isRunning && { isRunning }),
        ...(isStarting && !isRunning && { isStarting }),
      },
    });
    watch.hasCrashed ||= !isRunning;
    if (watch.life.since > time && watch.life.readyAt !== undefined) this.noteReady(node);
    // In a simulation, the verdict follows immediately and shows the crash anyway.
    if (traits.hasVirtualTime) return;
    for (const progress of earlier.length === 0 ? lastOutputLines(what, lastLines) : [what])
      log({ progress });
  }

  #annotate(...annotation: AnnotationArguments): void {
    ignoringFullDisk(() => this.#request.recorder.annotate(...annotation));
  }
}

const signaledIn = async (
  { signaled }: Node,
  isThorough: boolean,
  hasExited = false,
): Promise<SignaledProcess[]> => [...((await signaled?.take(isThorough, hasExited).catch(() => [])) ?? [])];

/** Returns whether a node has ended in the way that the signal from Labrys explains. */
function isAsTold({ sent }: Life, status: ExitStatus | undefined): boolean {
  const isKilled = [undefined, 'SIGKILL', 137].includes(status?.signal ?? status?.code);
  return sent === 'kill' ? isKilled : sent === 'stop' && !fatalSignalOf(status) && !status?.code;
}

/** Returns whether a process may still be on its way to exiting after a failure. */
const isDying = (failure: Crash | undefined, time: Time): boolean =>
  failure !== undefined && time.now() <= failure.endedAt + extendedWhileBusy(DYING_NS, time);

/** Returns whether a fatal signal without a report of its own is the end of a failure that has already been seen. */
function isPartOf(
  earlier: Crash | undefined,
  failure: Crash,
  report: QuotedReport | undefined,
  time: Time,
): boolean {
  const isBare = report === undefined || report.message === 'SIGSEGV';
  if (earlier === undefined || !isBare || !isDying(earlier, time)) return false;
  const isElsewhere = earlier.place && failure.place && earlier.place !== failure.place;
  if (failure.kind === 'memory') return earlier.title.includes('SEGV') && !isElsewhere;
  return failure.kind === 'assertion' && (earlier.message !== undefined || !isElsewhere);
}

/** Explains why a native crash has no stack, in a clause that says what to do. */
function whyNoStack(node: Node, signaled: SignaledProcess | undefined): string {
  if (node.signaled === undefined) return 'Labrys does not read core dumps of nodes of this kind';
  if (signaled?.dumpedAt === undefined) return node.signaled.whyNoDump;
  return signaled.stack === undefined
    ? 'gdb is needed to read the core dump. Install it on the node’s machine, or in its image'
    : 'the core dump names none of the program’s functions. Build the program with -g, and do not strip it';
}
