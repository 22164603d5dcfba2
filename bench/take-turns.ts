/**
 * Measures several subjects, such as versions of Labrys, side by side. Each subject runs in its own process, and they
 * take turns so that a busy machine slows them all equally.
 */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { isAbsolute, join } from 'node:path';

/** The outcome of one benchmark task, and the user and system CPU time that the task took, in seconds. */
export interface Measured<Outcome> {
  readonly outcome: Outcome;
  readonly user: number;
  readonly system: number;
}

/**
 * Runs one process for each subject of a benchmark, in a temporary directory. A subject is either a version of Labrys,
 * identified by the absolute path of its checkout, or a baseline with any other name.
 */
export class Subjects<Task extends object, Outcome> implements Disposable {
  /**
   * The measurements so far. Each subject of the benchmark, such as a version of Labrys, has its own list, with one
   * measurement per task.
   */
  readonly runs: readonly Measured<Outcome>[][];
  readonly #stack = new DisposableStack();
  readonly #processes: readonly { readonly child: ChildProcess; readonly signal: AbortSignal }[];

  /** @param program the file that each process runs, which must call {@link serveTurns}. */
  constructor(program: string, names: readonly string[]) {
    const cwd = mkdtempSync(join(tmpdir(), 'labrys-bench-'));
    this.#stack.defer(() => rmSync(cwd, { recursive: true }));
    this.runs = names.map(() => []);
    this.#processes = names.map((name) => {
      const cache = join(
        isAbsolute(name) ? name : join(import.meta.dirname, '..'),
        'node_modules/.cache/labrys',
      );
      const env = { ...process.env, SUBJECT: name, NODE_COMPILE_CACHE: cache };
      const child = this.#stack.use(fork(program, { cwd, env, execArgv: ['--conditions=@labrys/source'] }));
      const ended = new AbortController();
      child.on('exit', () => ended.abort(`${name} failed`));
      return { child, signal: ended.signal };
    });
  }

  /**
   * Runs one task in each of the measured processes, one process after another. `makeTask` is called for a process only
   * after the preceding processes have finished their tasks. Rejects if a process exits.
   */
  async takeTurns(makeTask: () => Task): Promise<void> {
    for (const [i, { child, signal }] of this.#processes.entries()) {
      child.send(makeTask());
      this.runs[i]?.push((await once(child, 'message', { signal }))[0] as Measured<Outcome>);
    }
  }

  [Symbol.dispose](): void {
    this.#stack.dispose();
  }
}

/**
 * If {@link Subjects} started this process, starts executing the tasks that the parent process sends, and returns true.
 * Otherwise, returns false.
 */
export function serveTurns(perform: (subject: string, task: never) => Promise<unknown>): boolean {
  const subject = process.env['SUBJECT'];
  if (subject === undefined) return false;
  const serve = async (task: never): Promise<void> => {
    const before = process.cpuUsage();
    const outcome = await perform(subject, task);
    const { user, system } = process.cpuUsage(before);
    process.send?.({ outcome, user: user / 1e6, system: system / 1e6 } satisfies Measured<unknown>);
  };
  process.on('message', (task) => void serve(task as never));
  return true;
}

export async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await server[Symbol.asyncDispose]();
  return port;
}
