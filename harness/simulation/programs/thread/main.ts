/**
 * The entry point of a program's thread. It replaces the operating system functions that Node's library uses, and then
 * runs the program.
 *
 * The files in this directory may import only each other and modules that every thread has already loaded. Any other
 * import could load a part of Node's library that holds on to the real functions.
 */
import { MessageChannel } from 'node:worker_threads';
import type { Channel, Event } from '../protocol.ts';
import {
  onLoad,
  refusedFunctions,
  refusing,
  replacePrimordials,
  reviewBindings,
  type Replacements,
} from './bindings.ts';
import { clocks, dateNow, replaceClocks, startClocks } from './clocks.ts';
import { datagrams, hasActiveDatagramSockets, onDatagram } from './datagrams.ts';
import { drive, runEventLoop, timers, type RealIterations } from './event-loop.ts';
import { files, reloadFs } from './files.ts';
import { builtin, define, type Internal } from './internals.ts';
import { awaitLaunch, call, halt, launch, messages, onFilled, onJobDone, refuse, run } from './kernel.ts';
import { IdleRegistry, machine, replaceEngine, StrongRef } from './machine.ts';
import { nativeStreams } from './native-streams.ts';
import { atomics, hasActivePorts, messaging, onResumed, replaceAtomics } from './ports.ts';
import { loadProgram } from './program.ts';
import { programSize } from './program-size.ts';
import { onSignal, processFunctions, replaceOutput, startProcess } from './process.ts';
import { fraction, seedRandom } from './random.ts';
import { keepModules, reset, watchForReuse } from './reuse.ts';
import { hasActiveSockets, network, onSocketEvent } from './sockets.ts';
import { supplyAddOn } from './sqlite/better-sqlite3.ts';
import { sqlite } from './sqlite/database.ts';
import { threadPool } from './thread-pool.ts';
import { pipes, replaceEsbuild } from './tsx.ts';
import { hasActiveWorkers, onWorkerEvent, replaceWorkers, startThread } from './workers.ts';

let onMessage: ((message: never) => void) | undefined;
const earlyMessages: never[] = [];

const channel: Channel = {
  send: (message) => call('message', ...message),
  listen(listener) {
    onMessage = listener;
    for (const message of earlyMessages.splice(0)) listener(message);
  },
  keepModules,
  refuse,
  refusedFunctions,
};

/** Merges several sets of replacements for native functions. Several sets may replace functions in the same binding. */
function combined(parts: readonly Replacements[]): Replacements {
  const replace = (name: string) => (native: unknown) =>
    Object.assign({}, ...parts.map((part) => part[name]?.(native))) as Record<string, unknown>;
  return Object.fromEntries(parts.flatMap((part) => Object.keys(part)).map((name) => [name, replace(name)]));
}

/**
 * Hooks into module compilation so that two packages, better-sqlite3 and esbuild, get their native parts from the
 * simulation.
 */
function replaceModules(): void {
  const { prototype } = builtin('module');
  const compile = prototype['_compile'];
  define(prototype, '_compile', function (this: Internal, source: string, file: string, ...rest: unknown[]) {
    supplyAddOn(this, file);
    return replaceEsbuild(this, file) ? undefined : compile.call(this, source, file, ...rest);
  });
}

function replaceOperatingSystem(): void {
  reviewBindings(
    combined([
      timers,
      clocks,
      threadPool,
      files,
      network,
      datagrams,
      nativeStreams,
      sqlite,
      messaging,
      pipes,
      machine,
      processFunctions(),
    ]),
  );
  replaceClocks();
  replacePrimordials({
    AtomicsWait: atomics.wait,
    AtomicsWaitAsync: atomics.waitAsync,
    AtomicsNotify: atomics.notify,
    Date,
    DateNow: dateNow,
    MathRandom: fraction,
    WeakRef: StrongRef,
    SafeWeakRef: StrongRef,
    SafeFinalizationRegistry: IdleRegistry,
  });
  onLoad.push(({ id, exports }) => {
    if (id === 'internal/histogram')
      define(
        exports.RecordableHistogram.prototype,
        'recordDelta',
        refusing('performance.Histogram.recordDelta'),
      );
  });
  replaceEngine();
  replaceAtomics();
  replaceWorkers();
  replaceModules();
  reloadFs();
  replaceOutput();
  define(process, Symbol.for('labrys.simulation'), channel);
  builtin('module').syncBuiltinESMExports();
}

/** Runs one incarnation of the program. It returns only if the thread will be reused. */
function* live(): RealIterations<void> {
  onMessage = undefined;
  earlyMessages.length = 0;
  seedRandom(launch.seed);
  startClocks();
  startProcess();
  run(startThread() ?? loadProgram);
  const hasHandles = (): boolean =>
    onMessage !== undefined ||
    hasActiveSockets() ||
    hasActiveDatagramSockets() ||
    hasActivePorts() ||
    hasActiveWorkers();
  if ((yield* runEventLoop(onEvent, hasHandles)) === 'killed') return;
  run(() => process.exit());
  run(() => (process as Internal).reallyExit(0));
}

function onEvent(event: Event): void {
  switch (event[0]) {
    case 'done':
      return onJobDone(event[1], event[2], event[3]);
    case 'filled':
      return onFilled(event[1], event[2]);
    case 'datagram':
      return onDatagram(event);
    case 'wake':
      return void (messages.areDue = true);
    case 'resumed':
      return onResumed(event[1], event[3]);
    case 'worker':
      return onWorkerEvent(event);
    case 'measure':
      return call('size', programSize());
    case 'signal':
      return run(() => onSignal(event[1]));
    case 'message': {
      const message = event.slice(1) as never;
      return run(() => (onMessage ? onMessage(message) : earlyMessages.push(message)));
    }
    case 'time':
    case 'start':
    case 'forget':
    case 'terminate':
      throw new Error(`${event[0]} is not the first event`);
    default:
      return onSocketEvent(event);
  }
}

function* main(): RealIterations<void> {
  try {
    awaitLaunch(true);
    replaceOperatingSystem();
    if (launch.reusesThread) watchForReuse();
    for (; ; awaitLaunch(false)) {
      yield* live();
      if (!reset()) halt('exit', null, null);
    }
  } catch (error) {
    halt('failed', (error as Error).stack ?? String(error));
  }
}

// This module is evaluated inside a microtask, from which other microtasks cannot be run. Starting `main` from a
// message handler gives it an empty stack.
const { port1, port2 } = new MessageChannel();
port1.once('message', () => drive(main()));
port2.postMessage(null);
