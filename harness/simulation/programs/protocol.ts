/**
 * The messages that the simulation and a program's thread exchange. Each message is an array. Byte arrays may appear
 * only as its top-level elements, not nested inside them.
 */
import type { FileOperation } from '../file-system.ts';
import type { Topic } from './reasons.ts';

/** Describes a program to launch and the machine on which it runs. */
export interface Launch {
  /** The path of the program's main file, or undefined if the program is given as {@link source}. */
  readonly file: string | undefined;
  readonly source: string | undefined;
  readonly args: readonly string[];
  /**
   * The files to load before the program, each with the name of the option that requested it: `require`, `import`,
   * `loader`, `tsconfig`, `env-file` or `env-file-if-exists`.
   */
  readonly preloads: readonly (readonly [option: string, file: string])[];
  /** Maps the name of each replaced npm package to the name of its replacement. */
  readonly replacedPackages: Readonly<Record<string, string>>;
  /** The URL of the file that defines the system. Replacement packages are resolved relative to this file. */
  readonly systemUrl: string;
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
  /**
   * The directory in which Labrys was started. Paths in the command may be relative to it, as they may for a real node.
   */
  readonly startFolder: string;
  readonly pid: number;
  /** A number that is unique among all processes of a simulation, unlike {@link pid}. */
  readonly serial: number;
  /**
   * The offset of the program's monotonic clock, in whole milliseconds. It is added to the monotonic time that the
   * simulation sends in each `time` event.
   */
  readonly uptimeMs: number;
  /**
   * The ID of the thread, which is 0 for the main thread. A worker thread also needs a message port for talking to its
   * parent, and receives it along with its `start` event.
   */
  readonly threadId: number;
  readonly hostname: string;
  /** The IP addresses of all machines, keyed by host name. */
  readonly hosts: Readonly<Record<string, string>>;
  /** The seed for the program's random numbers, as four 32-bit integers. */
  readonly seed: readonly number[];
  /** Whether the thread may be kept and reused for another incarnation of the program. */
  readonly reusesThread: boolean;
}

/** The launch settings in which a worker thread can differ from its parent. */
export interface WorkerLaunch extends Pick<Launch, 'file' | 'source' | 'args' | 'env' | 'cwd'> {
  /** The Node options for the worker. If this is undefined, the worker inherits its parent's options. */
  readonly execArgv: readonly string[] | undefined;
}

/** The arguments for esbuild's `transform` function, together with the path of esbuild's main file. */
export interface Transform {
  readonly esbuild: string;
  readonly source: string;
  readonly options: unknown;
}

export interface Address {
  readonly address: string;
  readonly port: number;
}

/**
 * An event that the simulation sends to a program. Events are sent in batches, and every batch begins with a `time`
 * event. Sockets and requests are identified by numbers.
 */
export type Event =
  | readonly ['time', wallMs: number, monotonicMs: number]
  | readonly ['start', Launch]
  /** The program has exited, and the thread should reset itself and wait for another `start`. */
  | readonly ['forget']
  | readonly ['signal', name: string]
  /** The thread should respond with a `size` call. */
  | readonly ['measure']
  | readonly ['done', request: number, errorCode: string | null, result?: unknown]
  /** A pool thread has read these bytes into the program's buffer. The request itself completes later. */
  | readonly ['filled', request: number, bytes: Uint8Array]
  /** A message may have arrived on one of the thread's ports. */
  | readonly ['wake']
  | readonly ['resumed', wait: number, errorCode: null, result: string]
  | readonly ['worker', threadId: number, kind: 'error' | 'exit', value: unknown]
  /** The worker thread must exit immediately. */
  | readonly ['terminate']
  | SocketEvent
  | Datagram
  | readonly ['message', ...content: unknown[]];

export type SocketEvent =
  | readonly ['connection', socket: number, listener: number, local: Address, remote: Address]
  | readonly ['connected' | 'ended' | 'window-probe' | 'window-open', socket: number]
  | readonly ['data', socket: number, bytes: Uint8Array]
  | readonly ['broken', socket: number, errorCode: string];

export type Datagram = readonly ['datagram', from: Address, to: Address, bytes: Uint8Array];

/**
 * A call that a program makes to the simulation. Calls are sent in batches. Every batch ends with a {@link LastCall},
 * which hands control back to the simulation.
 */
export type ProgramCall =
  | readonly ['output', stream: 'stdout' | 'stderr', text: string]
  /** Reports the size of the program's state. */
  | readonly ['size', bytes: number]
  | readonly ['sleep', request: number, ms: number]
  | readonly ['file', request: number, ...FileOperation]
  | readonly ['start-pool', size: string]
  /**
   * Submits a job to the simulated thread pool. The job is either a file operation or a computation. For a computation,
   * the program's thread does the work itself, and the pool only determines when the result is delivered.
   */
  | readonly ['job', request: number, ...(FileOperation | [])]
  /** The program has modified the buffer of a pending write job. */
  | readonly ['changed', request: number, bytes: Uint8Array]
  /**
   * A file descriptor was closed and then reused for another file. If a pending job has not used the descriptor yet, it
   * will access the new file.
   */
  | readonly ['reopened', oldHandle: number, handle: number]
  | readonly ['transform', request: number, Transform]
  | ThreadCall
  | SocketCall
  | Datagram
  | readonly ['message', ...content: unknown[]]
  | LastCall;

/**
 * The calls that involve other threads of the same process. A `spawn` call is accompanied by a message port, and
 * `await` and `notify` calls by shared memory, which are sent over a side channel.
 */
export type ThreadCall =
  | readonly ['spawn', request: number, WorkerLaunch]
  | readonly ['terminate', threadId: number]
  /** Reports the serialized exception that is about to terminate a worker. */
  | readonly ['uncaught', error: Uint8Array]
  | readonly ['wake']
  | readonly ['await', answer: 'done' | 'resumed', id: number, offset: number, timeoutMs: number | null]
  | readonly ['notify', request: number, offset: number, count: number | null]
  /**
   * Reports which SQLite databases this thread has open. If another thread also has one of them open, the simulation
   * responds with that database's path.
   */
  | readonly ['databases', request: number, paths: readonly string[]];

/**
 * The calls that operate on TCP sockets. `window-probe` and `window-open` implement flow control. A writer whose buffer
 * is full sends `window-probe`. The reader replies with `window-open` once it has read everything up to that probe.
 */
export type SocketCall =
  | readonly ['listen', socket: number, local: Address]
  | readonly ['connect', socket: number, local: Address, remote: Address]
  | readonly ['write', socket: number, bytes: Uint8Array]
  /** Configures TCP keep-alive probes. An idle time of 0 turns them off. */
  | readonly ['keep-alive', socket: number, idleMs: number, intervalMs: number, count: number]
  | readonly ['end' | 'close' | 'reset' | 'window-probe' | 'window-open', socket: number];

/**
 * Reports that the program used something that cannot be simulated. `detail` identifies the function or file involved,
 * and may be empty.
 */
export type Refusal = readonly ['refused', topic: Topic, detail: string, stack: string];

export type LastCall =
  /** Waits for the next event, or until the monotonic clock reaches `dueMs`. */
  | readonly ['wait', dueMs: number | null]
  /** Blocks until the given request completes. Other events stay queued in the meantime. */
  | readonly ['block', request: number]
  | readonly ['exit', code: number | null, signal: string | null]
  | Refusal
  /** Reports an error in the simulation's own code, rather than in the program. */
  | readonly ['failed', stack: string];

/**
 * The channel over which a simulated program exchanges messages with the harness. It is available as
 * `process[Symbol.for('labrys.simulation')]`.
 */
export interface Channel {
  send(message: readonly unknown[]): void;
  /** Registers a handler for messages from the harness. After this call, the program never exits on its own. */
  listen(onMessage: (message: never) => void): void;
  /**
   * Prevents the ES modules in a directory from being unloaded when the thread is reused for another incarnation.
   * `folder` is the URL of the directory. The modules must be stateless.
   */
  keepModules(folder: string): void;
  /** Aborts the run because the program needs something that is not simulated. */
  refuse(topic: Topic, detail: string): never;
  /**
   * Lists the native functions that simulated programs are not allowed to call. To find them all, it loads every native
   * binding of the running Node version. The result maps each function to the name of its feature, or to null if the
   * function has not been classified yet.
   */
  refusedFunctions(): Readonly<Record<string, string | null>>;
}
