import { inspect } from 'node:util';
import type { ExitStatus } from '../../runtime.ts';
import { Clocks } from '../../simulation/clocks.ts';
import type { Random } from '../../random.ts';
import { AT_MESSAGE, MAX_OTHER_MESSAGES, type Failpoint } from '../failpoints.ts';
import { replay, type Contents, type JournalRecord } from '../journal.ts';
import type { Messages, ProtocolNode, Status, Timer } from '../kit.ts';
import type { SimContext } from './context.ts';
import type { SimulatedJournalFile } from './journal-file.ts';
import { nodeContext } from '../../simulation/uncaught-errors.ts';

const KILLED: ExitStatus = { code: undefined, signal: 'SIGKILL' };
const FAILED: ExitStatus = { code: 1, signal: undefined };

/** A simulated machine with a disk and clocks. It runs a node while it is up. */
export class SimulatedMachine {
  readonly id: string;
  readonly context: SimContext;
  readonly random: Random;
  readonly clocks: Clocks;
  /** A counter that is incremented by each start and each crash. Callbacks from an earlier incarnation are dropped. */
  incarnation = 0;
  up = false;
  /** How the node's process ended, while it is down. */
  exitStatus: ExitStatus | undefined;
  /** What a real process would have printed about the error that ended it, until the driver has read it. */
  stderr = '';
  /**
   * The event that the node most recently began to handle. It is either the name of a message, or one of `request`,
   * `timer`, `sync`, `failed call` and `start`.
   */
  handles = 'start';
  /** The peers that no longer receive the messages sent by the node's current process. */
  muted: Set<string> = new Set();
  status: Status | undefined;
  node: ProtocolNode<Messages, Messages> | undefined;
  /**
   * The contents that the disk had when the node last started. Unless the machine has a journal {@link file}, each sync
   * also updates these contents with the synced records.
   */
  contents: Contents | undefined;
  /**
   * The state of the journal. `unsynced` holds the records that have not been synced yet, and `durable` counts the
   * records that have been synced since the node last started.
   */
  readonly disk: { unsynced: JournalRecord[]; durable: number } = { unsynced: [], durable: 0 };
  /**
   * The journal file, which exists only in runs with disk faults. In other runs, a synced record cannot be damaged, so
   * there is no need to store the records as bytes in a file.
   */
  file: SimulatedJournalFile | undefined;
  /** The name of the armed failpoint. A restart disarms it. */
  failpoint = '';
  /** The kinds of messages that have arrived so far. `#awaitedMessage` is the kind that will trigger the crash. */
  readonly #messageKinds = new Set<string>();
  #awaitedMessage: string | undefined;
  /** The number of messages of other kinds that have arrived while the node waits for `#awaitedMessage`. */
  #otherMessages = 0;
  /** The messages and timers that have become due while the node is paused. */
  #deferredByPause: (() => void)[] | undefined;
  /** The subset of the callbacks deferred during a pause that handle client requests. */
  readonly #ofClients = new WeakSet<() => void>();
  /** The messages that arrived before the node's `start` had finished. */
  #deferredByStart: (() => void)[] | undefined;
  #crashListeners: (() => void)[] = [];
  /** Runs code in the context of the current incarnation. See {@link nodeContext}. */
  #enter: <T>(run: () => T) => T = (run) => run();
  readonly #make: (machine: SimulatedMachine) => ProtocolNode<Messages, Messages>;

  constructor(
    context: SimContext,
    id: string,
    make: (machine: SimulatedMachine) => ProtocolNode<Messages, Messages>,
  ) {
    this.context = context;
    this.id = id;
    this.clocks = new Clocks(context);
    this.#make = make;
    this.random = context.random.fork(`machine ${id}`);
  }

  get paused(): boolean {
    return this.#deferredByPause !== undefined;
  }

  start(): void {
    if (this.up) return;
    const records = this.file ? this.file.open() : this.disk.unsynced;
    this.exitStatus = records === undefined ? FAILED : undefined;
    if (records === undefined) return;
    Object.assign(this.disk, { unsynced: [], durable: 0 });
    this.contents = replay(records, this.file ? undefined : this.contents);
    this.up = true;
    this.handles = 'start';
    this.incarnation++;
    this.status = undefined;
    this.failpoint = '';
    const { incarnation } = this;
    this.#enter = nodeContext((error) => this.#crash(error, incarnation));
    const node = this.#make(this);
    this.node = node;
    this.#deferredByStart = [];
    this.run(
      () => node.start(),
      () => {
        if (this.incarnation === incarnation) this.#startFinished();
      },
      (error) => this.#endWith(error),
    );
  }

  /**
   * Returns whether the unsynced journal record at index `position` is a preferred place for a crash to truncate the
   * journal. This is the case if the record and its predecessor make different kinds of change, or change different
   * values or lists.
   */
  mayTearAt(position: number): boolean {
    const { unsynced } = this.disk;
    const [before, after] = [unsynced[position - 1], unsynced[position]];
    return position > 0 && (before?.[0] !== after?.[0] || before?.[1] !== after?.[1]);
  }

  /**
   * Crashes the machine, as in a power failure. A random prefix of the unsynced records survives. Often none of them
   * survive, and none ever do if the disk is stalled. If some survive, the prefix usually ends between two different
   * kinds of record, such as a snapshot and the truncation of a log.
   */
  kill(status = KILLED): void {
    if (!this.up) return;
    this.exitStatus = status;
    const { unsynced } = this.disk;
    const isStalled = this.context.delays.stalledMs(this.id) > 0;
    const mayKeep = this.random.below(3) === 0 || isStalled ? 0 : unsynced.length;
    const tears = Array.from({ length: mayKeep }, (_, i) => i).filter((at) => this.mayTearAt(at));
    const isTorn = tears.length > 0 && this.random.below(4) > 0;
    unsynced.length = isTorn ? this.random.pick(tears) : this.random.below(mayKeep + 1);
    this.file?.append(unsynced, { sync: false });
    this.up = false;
    this.muted = new Set();
    this.incarnation++;
    this.node = undefined;
    if (this.status?.role === 'leader') this.context.roleChanged(this.id, { role: 'other' });
    this.status = undefined;
    this.#deferredByPause = undefined;
    this.#deferredByStart = undefined;
    const listeners = this.#crashListeners;
    this.#crashListeners = [];
    for (const listener of listeners) listener();
  }

  /**
   * Makes the first `records` records of the journal durable. If the disk fails, this kills the node and returns false.
   */
  sync(records: number): boolean {
    const { disk } = this;
    const synced = disk.unsynced.splice(0, Math.max(0, records - disk.durable));
    disk.durable += synced.length;
    // Apply the synced records to `contents` for the next restart. This does not affect the running node, which keeps
    // its own copy of every change that it has made.
    if (!this.file) replay(synced, this.contents);
    const hasFailed = this.file && !this.file.append(synced, { sync: true });
    if (hasFailed) {
      disk.unsynced.length = 0;
      this.kill(FAILED);
    }
    return !hasFailed;
  }

  /**
   * Crashes the machine if one of the given failpoints is armed, and returns whether it did. A crash at `before-append`
   * loses all unsynced records, because a real process would still hold them only in memory.
   */
  crashesAt(...points: readonly Failpoint[]): boolean {
    if (!points.some((reached) => reached === this.failpoint)) return false;
    if (this.failpoint === 'before-append') this.disk.unsynced.length = 0;
    this.kill();
    return true;
  }

  /**
   * Called when the node has begun to handle a message. If this triggers the failpoint `at-message`, the crash is
   * postponed to the next simulation event, so any messages that the node sends immediately still go out.
   */
  messageArrived(name: string): void {
    this.handles = name;
    this.#messageKinds.add(name);
    if (this.failpoint !== AT_MESSAGE) {
      this.#awaitedMessage = undefined;
      this.#otherMessages = 0;
      return;
    }
    this.#awaitedMessage ??= this.random.pick([...this.#messageKinds]);
    // Crash when a message of the awaited kind arrives. That kind may be so rare that no such message ever arrives, so
    // also crash after many messages of other kinds.
    if (name === this.#awaitedMessage || ++this.#otherMessages >= MAX_OTHER_MESSAGES)
      this.schedule(0, () => void this.crashesAt(AT_MESSAGE));
  }

  pause(): void {
    if (this.up) this.#deferredByPause ??= [];
  }

  /**
   * Resumes a paused node. A process reads its sockets in no particular order, so a client's request may be handled
   * before older messages and timers.
   */
  resume(): void {
    const missed = this.#deferredByPause ?? [];
    const rank = (run: () => void): number => (this.#ofClients.has(run) ? 0 : 1);
    if (this.random.below(3) > 0) missed.sort((a, b) => rank(a) - rank(b));
    this.#deferredByPause = undefined;
    for (const run of missed) this.context.after(0, () => this.whenRunning(run));
  }

  /**
   * Runs the callback now, or when the node resumes if it is paused. The callback is dropped if the node crashes first.
   */
  whenRunning(run: () => void, isOfClient = false): void {
    if (!this.#deferredByPause) return run();
    const deferred = this.context.withCause(run);
    this.#deferredByPause.push(deferred);
    if (isOfClient) this.#ofClients.add(deferred);
  }

  /** Runs the callback as soon as the node has started and is not paused. */
  whenStarted(run: () => void, isOfClient = false): void {
    if (this.#deferredByStart) this.#deferredByStart.push(this.context.withCause(run));
    else this.whenRunning(run, isOfClient);
  }

  #startFinished(): void {
    const deferred = this.#deferredByStart ?? [];
    this.#deferredByStart = undefined;
    for (const run of deferred) this.whenRunning(run);
  }

  /**
   * Runs the callback after `ms` on this machine's monotonic clock, unless the node crashes first. The callback is
   * deferred while the node is paused.
   */
  schedule(ms: number, run: () => void): Timer {
    const { incarnation } = this;
    return this.context.after(ms / this.clocks.rate, () =>
      this.whenRunning(() => {
        if (this.incarnation === incarnation) run();
      }),
    );
  }

  /** Runs a timer's callback. If the callback throws, the node crashes, as a real process would. */
  runTimer(callback: () => void): void {
    const { incarnation } = this;
    this.handles = 'timer';
    try {
      this.#enter(callback);
    } catch (error) {
      this.#crash(error, incarnation);
    }
  }

  #crash(error: unknown, incarnation: number): void {
    this.context.nodeThrew(this.id, error, true);
    if (this.incarnation === incarnation) this.#endWith(error);
  }

  #endWith(error: unknown): void {
    if (this.up) this.stderr += `${inspect(error).replaceAll(`${process.cwd()}/`, '')}\n`;
    this.kill(FAILED);
  }

  /** Registers `callback` to be called if the node crashes. Returns a function that unregisters it. */
  onCrash(callback: () => void): () => void {
    this.#crashListeners.push(callback);
    return () => {
      const at = this.#crashListeners.indexOf(callback);
      if (at >= 0) this.#crashListeners.splice(at, 1);
    };
  }

  /**
   * Runs some of the node's code, and records any unexpected error. `onResult` and `onError` run in a later microtask.
   */
  run(code: () => unknown, onResult?: (result: unknown) => void, onError?: (error: Error) => void): void {
    const fail = (error: unknown): void => {
      this.context.nodeThrew(this.id, error);
      onError?.(error as Error);
    };
    try {
      Promise.resolve(this.#enter(code)).then(onResult, fail);
    } catch (error) {
      void Promise.resolve(error).then(fail);
    }
  }
}
