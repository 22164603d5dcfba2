/** Simulates the CPUs. Each program has a real thread, which runs only while the simulation is waiting for it. */
import { MessageChannel, receiveMessageOnPort, Worker, type MessagePort } from 'node:worker_threads';
import { noteTurn } from '../../support/one-core.ts';
import { Mailbox } from './mailbox.ts';
import type { ProgramCall, Event, Launch } from './protocol.ts';

/**
 * If a program uses this much CPU time without yielding to the simulation, it is assumed to be in an infinite loop. CPU
 * time is measured because elapsed time would depend on the machine's load.
 */
export const MAX_TURN_SECONDS = 30;
/** A thread that has not responded after this many seconds is assumed to have died, unless a debugger is attached. */
const MAX_SILENCE_SECONDS = 300;

const isDebugged = (): boolean =>
  process.features.inspector && process.getBuiltinModule('node:inspector').url() !== undefined;

/** Controls and records how one simulation reuses the threads of earlier incarnations. */
export class Reuse {
  /** The number of incarnations that started in a reused thread. */
  threads = 0;
  /** Whether any program has been started more than once. */
  hasRestarts = false;
  readonly #freshIncarnations: number;
  readonly #incarnations = new Map<string, number>();

  /**
   * @param freshIncarnations The number of times that each program starts in a fresh thread before threads are reused.
   */
  constructor(freshIncarnations = 0) {
    this.#freshIncarnations = freshIncarnations;
  }

  /** Records a start of the given program, and returns whether that incarnation may reuse a thread. */
  admits(program: string): boolean {
    const earlier = this.#incarnations.get(program) ?? 0;
    this.#incarnations.set(program, earlier + 1);
    this.hasRestarts ||= earlier > 0;
    return earlier >= this.#freshIncarnations;
  }
}

/** The threads that are waiting to be reused, keyed by program and machine, oldest first. */
const idle = new Map<string, Thread>();
const MAX_IDLE = 16;
const MAX_FORGETTING_MS = 10_000;

export class Thread {
  readonly #mailbox = new Mailbox<Event, ProgramCall>('simulation');
  readonly #worker: Worker;
  /** A channel for the values that the mailbox cannot carry, namely message ports and shared memory. */
  readonly #attachments: MessagePort;
  /** The thread's key in {@link idle}, or undefined if the thread must not be reused. */
  readonly #key: string | undefined;
  /** Whether the thread yielded normally the last time it ran, so that it is now waiting for more events. */
  #isWaiting = false;

  /**
   * Returns a thread for this launch. It is either an idle thread that can be reused, or a new thread that starts in
   * the background. `options` are command-line options for `node`.
   */
  static for(
    { hostname, file, source, systemUrl }: Launch,
    options: readonly string[],
    reuse: Reuse | undefined,
  ): Thread {
    if (reuse === undefined) return new Thread(hostname, options, undefined);
    const key = JSON.stringify([hostname, file, source, systemUrl, options]);
    const thread = reuse.admits(key) ? idle.get(key) : undefined;
    if (thread === undefined) return new Thread(hostname, options, key);
    idle.delete(key);
    const last = thread.#mailbox.receive(MAX_FORGETTING_MS)?.at(-1);
    if (last?.[0] === 'wait') {
      reuse.threads++;
      while (thread.attachment() !== undefined);
      return thread;
    }
    void thread.#worker.terminate();
    return new Thread(hostname, options, key);
  }

  private constructor(name: string, options: readonly string[], key: string | undefined) {
    this.#key = key;
    const { port1, port2 } = new MessageChannel();
    this.#attachments = port1;
    this.#worker = new Worker(new URL('./thread/main.ts', import.meta.url), {
      name,
      workerData: { memory: this.#mailbox.memory, attachments: port2 },
      transferList: [port2],
      execArgv: ['--expose-internals', ...options],
      // Share the compile cache, because every thread would otherwise recompile the simulation's files and the system's
      // files. The program does not see this variable.
      env: { NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] ?? '' },
      // Limit the young generation to save memory. By default, V8 lets it grow to 192 MB in each thread.
      resourceLimits: { maxYoungGenerationSizeMb: 24 },
      stdout: true,
      stderr: true,
    });
    // The worker's errors can be ignored here. A thread that has failed never hands control back to the simulation, and
    // the failure is reported when the simulation notices that.
    this.#worker.on('error', () => {}).unref();
  }

  /**
   * Lets the thread run and handle the given events, and returns the calls that it made. Returns undefined if the
   * thread does not hand control back.
   */
  turn(events: readonly Event[]): readonly ProgramCall[] | undefined {
    noteTurn();
    this.#mailbox.send(events);
    let since: NodeJS.CpuUsage | undefined;
    for (let seconds = 0; seconds < MAX_SILENCE_SECONDS || isDebugged(); seconds++) {
      const calls = this.#mailbox.receive(1000);
      this.#isWaiting = ['wait', 'block', 'exit'].includes(calls?.at(-1)?.[0] ?? '');
      if (calls) return calls;
      since ??= process.cpuUsage();
      if (process.cpuUsage(since).user > MAX_TURN_SECONDS * 1e6 && !isDebugged()) break;
    }
    return undefined;
  }

  /** Returns the next message port or shared memory that the thread has sent along with one of its calls. */
  attachment(): unknown {
    return receiveMessageOnPort(this.#attachments)?.message;
  }

  attach(port: MessagePort): void {
    this.#attachments.postMessage(port, [port]);
  }

  /**
   * Called when the thread's program has exited. The thread is kept for reuse if possible, and terminated otherwise.
   */
  end(): void {
    if (this.#key === undefined || !this.#isWaiting || idle.has(this.#key))
      return void this.#worker.terminate();
    this.#isWaiting = false;
    this.#mailbox.send([['time', 0, 0], ['forget']]);
    idle.set(this.#key, this);
    for (const [key, thread] of idle)
      if (idle.size > MAX_IDLE && idle.delete(key)) void thread.#worker.terminate();
  }
}
