/** Plays the processors: each program has a thread, which runs only while the simulation waits for it. */
import { Worker } from 'node:worker_threads';
import { cacheCompiledCode } from '../../compile-cache.ts';
import { Mailbox } from './mailbox.ts';
import type { Call, Event } from './protocol.ts';

/** A turn that takes this much processor time is an endless loop. Real time would depend on the machine's load. */
export const MAX_TURN_SECONDS = 30;
/** A thread that has not answered after this time has died, unless a debugger holds it. */
const MAX_SILENCE_SECONDS = 300;

const isDebugged = (): boolean =>
  process.features.inspector && process.getBuiltinModule('node:inspector').url() !== undefined;

export class Thread {
  readonly #mailbox = new Mailbox<Event, Call>('simulation');
  readonly #worker: Worker;

  /** It starts in the background. `options` are those of `node`. */
  constructor(name: string, options: readonly string[]) {
    this.#worker = new Worker(new URL('./thread/main.ts', import.meta.url), {
      name,
      workerData: this.#mailbox.memory,
      execArgv: ['--expose-internals', ...options],
      env: cacheCompiledCode(),
      stdout: true,
      stderr: true,
    });
    // The turn in which it fails never ends, which is reported.
    this.#worker.on('error', () => {}).unref();
  }

  /** Let it handle events. Returns its calls, or undefined if it does not finish. */
  turn(events: readonly Event[]): readonly Call[] | undefined {
    this.#mailbox.send(events);
    let since: NodeJS.CpuUsage | undefined;
    for (let seconds = 0; seconds < MAX_SILENCE_SECONDS || isDebugged(); seconds++) {
      const calls = this.#mailbox.receive(1000);
      if (calls) return calls;
      since ??= process.cpuUsage();
      if (process.cpuUsage(since).user > MAX_TURN_SECONDS * 1e6 && !isDebugged()) break;
    }
    return undefined;
  }

  end(): void {
    void this.#worker.terminate();
  }
}
