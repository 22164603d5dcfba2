/**
 * Simulates the kernel's scheduler for one incarnation of a program. It decides when the program runs and which events
 * it receives.
 */
import { EnvironmentError } from '../../errors.ts';
import { CLIENTS, type ExitStatus } from '../../runtime.ts';
import { FileError, type FileOperation } from '../file-system.ts';
import type { SocketOwner } from '../tcp.ts';
import type { ProcessContext } from './context.ts';
import { Pool } from './pool.ts';
import type { ProgramCall, Event, Launch, SocketCall } from './protocol.ts';
import { refusal } from './refusal.ts';
import { reportActivity } from './activity.ts';
import { MAX_TURN_SECONDS, Thread } from './threads.ts';
import { ThreadGroup } from './thread-group.ts';
import { transform } from './transform.ts';
import { docs } from '../../support/hints.ts';

type Done = Extract<Event, { 0: 'done' }>;

/**
 * The shortest time for which a thread can wait. Without this minimum, rounding errors could produce a wait that does
 * not advance virtual time at all.
 */
const MIN_WAIT_MS = 1e-7;
/** How long a measurement waits for a thread that is blocked, for example in a sync. */
const MEASURE_MS = 250;

/**
 * The main thread of a simulated process, or one of its worker threads. The thread runs in time slices called turns,
 * and a turn ends when the thread has to wait. Every turn is a separate event on the timeline. An error during a turn
 * therefore aborts the whole simulation, instead of being caught by a fault or a client.
 */
export class SimulatedProcess implements SocketOwner {
  readonly name: string;
  /** How the thread exited, or undefined while it is still running. */
  exitStatus: ExitStatus | undefined;
  readonly #machine: ProcessContext;
  readonly #thread: Thread;
  readonly #pool: Pool;
  readonly #group: ThreadGroup;
  #events: Event[] = [];
  /**
   * The number of the request that the thread is blocked on. The thread receives no other events until that request
   * completes. The number 0 means that the thread is waiting to start.
   */
  #blockedBy: number | undefined = 0;
  /** The synchronous file operation that is in progress and has not taken effect yet. */
  #fileCall: FileOperation | undefined;
  /** The asynchronous file operations that have not taken effect yet, keyed by request number. */
  readonly #pending = new Map<number, FileOperation>();
  /**
   * The data that the thread pool has read for the program's buffers, in the form of `filled` events. These events do
   * not wake the thread, but are delivered the next time it runs.
   */
  readonly #filled: Event[] = [];
  #unblocking: Event | undefined;
  #measured: ((bytes: number) => void) | undefined;
  #isPaused = false;
  #isScheduled = false;
  /** The time on the monotonic clock at which the thread is due to run even if no event arrives. */
  #dueMs = Infinity;
  /**
   * The virtual time at which the next alarm goes off. An alarm is a timeline event that wakes the thread for its
   * timers.
   */
  #alarmAt = Infinity;

  constructor(machine: ProcessContext, launch: Launch, options: readonly string[], group?: ThreadGroup) {
    this.name = machine.name;
    this.#machine = machine;
    this.#thread = Thread.for(launch, options, machine.world.reuse);
    const { world } = machine;
    this.#pool = new Pool(
      world,
      world.random.fork(`pool ${launch.serial}${launch.threadId ? `.${launch.threadId}` : ''}`),
    );
    this.#group = group ?? new ThreadGroup(machine, (...args) => new SimulatedProcess(machine, ...args));
    this.#group.add(this, { launch, options, thread: this.#thread });
    this.#unblocking = ['start', launch];
    this.#schedule();
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    if (!isPaused) this.#schedule();
    for (const worker of this.#group.workersOf(this)) worker.setPaused(isPaused);
  }

  deliver(event: Event): void {
    if (this.exitStatus) return;
    if (event[0] === 'done' && event[1] === this.#blockedBy) this.#unblocking = event;
    else this.#events.push(event);
    this.#schedule();
    if (event[0] === 'datagram') for (const worker of this.#group.workersOf(this)) worker.deliver(event);
  }

  /** Resolves with the size of the thread's state in bytes, or with undefined if the thread does not get to run. */
  measure(): Promise<number | undefined> {
    const { promise, resolve } = Promise.withResolvers<number | undefined>();
    this.#measured = resolve;
    this.deliver(['measure']);
    this.#machine.world.after(MEASURE_MS, () => resolve(undefined));
    return promise;
  }

  /** Makes a worker thread exit, even if it is in the middle of a function. */
  terminate(): void {
    if (this.#unblocking?.[0] === 'start') return this.end({ code: 1, signal: undefined });
    [this.#blockedBy, this.#unblocking] = [0, ['terminate']];
    this.#schedule();
  }

  /**
   * Must be called after the machine's clock is skewed, because the thread's timers may now be due at a different time.
   */
  clockChanged(): void {
    this.#schedule();
    for (const worker of this.#group.workersOf(this)) worker.clockChanged();
  }

  end(status: ExitStatus): void {
    if (this.exitStatus) return;
    this.exitStatus = status;
    this.#thread.end();
    if (this.#fileCall && status.signal) this.#machine.disk.fileSystem.interrupt(this.#fileCall);
    this.#pool.end(status.signal === undefined);
    const unread = this.#events.flatMap((event) =>
      event[0] === 'data' || event[0] === 'connection' ? event[1] : [],
    );
    this.#events = [];
    this.#machine.world.tcp.closeAll(this, new Set(unread));
    this.#group.ended(this, status);
  }

  /** Schedules the thread to run. Events that arrive at the same virtual time are delivered to it together. */
  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#machine.world.after(0, () => {
      this.#isScheduled = false;
      this.#turn();
    });
  }

  #turn(): void {
    if (this.exitStatus || this.#isPaused) return;
    const { clocks } = this.#machine;
    const events =
      this.#blockedBy === undefined ? this.#events.splice(0) : this.#unblocking && [this.#unblocking];
    if (events === undefined) return;
    if (events.length === 0 && this.#dueMs - clocks.monotonic() > MIN_WAIT_MS) return this.#setAlarm();
    if (this.#blockedBy === undefined) events.unshift(...this.#filled.splice(0));
    this.#blockedBy = this.#unblocking = undefined;
    const calls = this.#thread.turn([['time', clocks.wall(), clocks.monotonic()], ...events]);
    if (calls === undefined)
      throw new EnvironmentError(
        `${this.name} has not returned to its event loop within ${MAX_TURN_SECONDS} s of CPU time, or has run out of memory`,
        {
          hint: `It may be in an endless loop. To find the loop with a debugger, see ${docs('how-to/simulate-a-node-program.md')}.`,
        },
      );
    for (let i = 0; i < calls.length; i++) {
      const call = calls[i] as ProgramCall;
      if (call[0] !== 'write') this.#perform(call);
      else {
        // Merge consecutive writes to the same socket, because they are usually sent in a single TCP segment.
        const parts = [call[2]];
        for (let next = calls[i + 1]; next?.[0] === 'write' && next[1] === call[1]; next = calls[++i + 1])
          parts.push(next[2]);
        this.#machine.world.tcp.write(this, call[1], parts);
      }
    }
  }

  /**
   * Schedules an alarm, that is, a timeline event that wakes the thread when its next timer is due. If an alarm is
   * already scheduled for an earlier time, that alarm is kept, and sets the next one when it goes off. This is the
   * usual case, because programs often postpone their timeouts.
   */
  #setAlarm(): void {
    const { world, clocks } = this.#machine;
    const ms = Math.max(MIN_WAIT_MS, (this.#dueMs - clocks.monotonic()) / clocks.rate);
    const at = world.now + ms;
    if (at >= this.#alarmAt) return;
    this.#alarmAt = at;
    world.after(ms, () => {
      if (this.#alarmAt !== at) return;
      this.#alarmAt = Infinity;
      this.#turn();
    });
  }

  #perform(call: Exclude<ProgramCall, { 0: 'write' }>): void {
    const machine = this.#machine;
    switch (call[0]) {
      case 'wait':
        this.#dueMs = call[1] ?? Infinity;
        return this.#events.length > 0 ? this.#schedule() : this.#setAlarm();
      case 'block':
        this.#blockedBy = call[1];
        return;
      case 'sleep':
        return void machine.world.after(call[2] / machine.clocks.rate, () =>
          this.deliver(['done', call[1], null]),
        );
      case 'file': {
        // The operation takes effect at the end of its duration, unless the process has exited by then.
        const operation = (this.#fileCall = call.slice(2) as unknown as FileOperation);
        return void machine.world.after(machine.disk.durationOf(operation), () => {
          this.#fileCall = undefined;
          if (!this.exitStatus) this.deliver(this.#accessFile(call[1], operation));
        });
      }
      case 'start-pool':
        return this.#pool.start(call[1]);
      case 'job':
        return this.#submit(
          call[1],
          call.length > 2 ? (call.slice(2) as unknown as FileOperation) : undefined,
        );
      case 'changed': {
        const operation = this.#pending.get(call[1]);
        return operation?.[0] === 'write' ? operation[3].set(call[2]) : undefined;
      }
      case 'reopened':
        for (const [request, [name, handle, ...rest]] of this.#pending)
          // The file descriptor now refers to a different file, so redirect the pending operations to the new file. For
          // a pending sync, also discard the state of the old file that was recorded when the sync began.
          if (handle === call[1])
            this.#pending.set(request, [name, call[2], ...(name === 'sync' ? [] : rest)] as never);
        return;
      case 'transform':
        return void machine.world.after(0, () => this.deliver(['done', call[1], null, transform(call[2])]));
      case 'spawn':
      case 'terminate':
      case 'uncaught':
      case 'wake':
      case 'await':
      case 'notify':
      case 'databases':
        return this.#group.perform(this, call);
      case 'datagram':
        return machine.world.sendDatagram(this.name, call);
      case 'size':
        return this.#measured?.(call[1]);
      case 'output':
        return machine.print(call[1], call[2]);
      case 'message':
        return machine.onMessage(call.slice(1) as never);
      case 'exit':
        return this.end({ code: call[1] ?? undefined, signal: call[2] ?? undefined });
      case 'refused':
        throw refusal(this.name, call, (text) => machine.world.withoutFolders(text));
      case 'failed':
        throw new EnvironmentError(
          `${this.name} could not be simulated with Node ${process.version}: ${call[1]}`,
          {
            hint: 'The simulation depends on Node’s internals. Try Node 26.15, or --runtime local.',
          },
        );
      default:
        return machine.world.tcp.perform(this, call satisfies SocketCall);
    }
  }

  /** Submits a job to the thread pool. The job is a file operation if `given` is set, and a computation otherwise. */
  #submit(request: number, given: FileOperation | undefined): void {
    const { disk } = this.#machine;
    const pending = this.#pending;
    if (given) pending.set(request, given);
    this.#pool.submit({
      begin: () => {
        const operation = pending.get(request);
        if (operation === undefined) return 0;
        pending.set(request, disk.fileSystem.begin(operation));
        return disk.durationOf(operation);
      },
      perform: () => {
        const operation = pending.get(request);
        pending.delete(request);
        const done: Done = operation ? this.#accessFile(request, operation) : ['done', request, null];
        if (done[3] instanceof Uint8Array) this.#filled.push(['filled', request, done[3]]);
        return () => this.deliver(done);
      },
      interrupt: () => {
        const operation = pending.get(request);
        if (operation) disk.fileSystem.interrupt(operation);
      },
    });
  }

  /** Performs a file operation, and returns the event that reports its result. */
  #accessFile(request: number, operation: FileOperation): Done {
    const { world, disk } = this.#machine;
    if (operation[0] === 'write') world.trace(`${this.name} writes to a file`, operation[3]);
    try {
      const ofAssertions = world.assertions.perform(this.name, operation);
      const result = ofAssertions ? ofAssertions.result : disk.fileSystem.perform(operation);
      if (this.name !== CLIENTS && !ofAssertions) reportActivity(this.#machine, operation);
      return result === undefined ? ['done', request, null] : ['done', request, null, result];
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      return ['done', request, error.code];
    }
  }
}
