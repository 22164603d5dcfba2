/**
 * Runs the engine in another process, and is the only module that does so. Nightly runs, `shrink` and test files need a
 * separate process because real nodes need their own namespaces, and because a user's file may terminate the process
 * that loads it. Calls and results travel over IPC, so the child is free to print anything.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { Server } from 'node:net';
import { fileURLToPath } from 'node:url';
import { signalName } from '../support/signal-name.ts';
import { createBirpc, type BirpcReturn } from 'birpc';
import { EnvironmentError, type LabrysError, UsageError } from '../errors.ts';
import { runInstaller } from '../plan/install-version.ts';
import { HEAP_OPTIONS, inNamespaces } from '../provision/local/enter-namespace.ts';
import type { RuntimeName } from '../runtime.ts';
import { errorLine } from '../support/inspect-error.ts';
import type { Interrupts } from '../support/interrupt.ts';
import { releaseCore } from '../support/one-core.ts';
import { printError } from '../support/output.ts';
import type { ChildFunctions, Failure, ParentFunctions } from './child-protocol.ts';

const PROGRAM = fileURLToPath(new URL('./child-main.ts', import.meta.url));
/** How many characters of the child's stderr to keep. They help to explain the failure if the child dies. */
const KEPT_CHARACTERS = 10_000;

export interface ChildOptions extends Partial<ParentFunctions> {
  /** The runtime of the test that the child will run. The default is `local`. */
  readonly runtime: RuntimeName | undefined;
  /**
   * Signals that interrupt the child. `stop` and `abandon` are each forwarded as a Ctrl-C. `kill` terminates the
   * process immediately, so the caller must then remove its leftovers.
   */
  readonly interrupts?: Partial<Pick<Interrupts, 'stop' | 'abandon'>> & { readonly kill?: AbortSignal };
  /** Whether the output of the user's code is passed through to the output of this process. The default is false. */
  readonly showsOutput?: boolean;
}

/**
 * A Labrys child process that never outlives its parent. Disposing of it stops its run as if Ctrl-C had been pressed,
 * and waits until everything has been cleaned up.
 */
export class Child implements AsyncDisposable {
  /**
   * The engine's functions in the child process. A {@link UsageError} in the child is rethrown as the same kind of
   * error here. Any other error, or the death of the child, causes an {@link EnvironmentError}.
   */
  readonly call: BirpcReturn<ChildFunctions, Partial<ParentFunctions>>;
  readonly #process: ChildProcess;
  readonly #ended: Promise<void>;

  constructor({ runtime = 'local', interrupts = {}, showsOutput = false, ...functions }: ChildOptions) {
    releaseCore();
    const child = (this.#process = start(runtime === 'local', showsOutput));
    let stderr = '';
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      stderr = (stderr + text).slice(-KEPT_CHARACTERS);
      if (showsOutput) printError(text);
    });
    const offered = { install: runInstaller, ...functions };
    this.call = createBirpc<ChildFunctions, Partial<ParentFunctions>>(offered, {
      // Ignore send errors. If the child has died, its exit already causes the pending call to be rejected.
      post: (message) => void child.send(message, () => {}),
      on: (receive) => void child.on('message', receive),
      serialize: (message: { readonly e?: Partial<LabrysError> }) => ({
        ...message,
        e: message.e && { message: message.e.message, hint: message.e.hint },
      }),
      deserialize: (message: { readonly e?: Failure }) => ({
        ...message,
        e: message.e && errorOf(message.e),
      }),
      timeout: -1,
    });
    const interrupt = (): void => void child.kill('SIGINT');
    const signals = [interrupts.stop, interrupts.abandon];
    for (const signal of signals) signal?.addEventListener('abort', interrupt);
    const kill = (): void => void child.kill('SIGKILL');
    if (interrupts.kill?.aborted) kill();
    interrupts.kill?.addEventListener('abort', kill);
    this.#ended = once(child, 'close')
      .then(
        ([code, signal]) => howEnded(code as number | null, signal as string | null),
        (error: Error) => `could not be started (${error.message})`,
      )
      .then((how) => {
        for (const signal of signals) signal?.removeEventListener('abort', interrupt);
        interrupts.kill?.removeEventListener('abort', kill);
        const last = errorLine(stderr.split('\n'));
        const message = `the test’s process ${how} before it reached a verdict${last === undefined ? '' : `: ${last}`}`;
        this.call.$close(new EnvironmentError(message));
      });
  }

  /**
   * Hands a listening server over to the child, which then forwards the server's connections to a node's address. This
   * process cannot do so itself, because only the child can reach that address.
   */
  async forward(server: Server, address: string): Promise<void> {
    await new Promise((resolve) => this.#process.send({ forwardTo: address }, server, resolve));
    server.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    if (!this.call.$closed) void this.call.end.asEvent();
    return this.#ended;
  }
}

function start(needsNamespaces: boolean, showsOutput: boolean): ChildProcess {
  const node = [
    process.execPath,
    ...HEAP_OPTIONS,
    ...(PROGRAM.endsWith('.ts')
      ? ['--conditions=@labrys/source', `--import=${import.meta.resolve('../support/source-imports.ts')}`]
      : []),
    PROGRAM,
  ];
  const [program = '', ...words] = needsNamespaces ? inNamespaces(node) : node;
  const child = spawn(program, words, {
    stdio: ['ignore', showsOutput ? 'inherit' : 'ignore', 'pipe', 'ipc'],
    // Detach the child so that the terminal's signals reach only this process, which forwards each signal exactly once.
    detached: true,
    windowsHide: true,
    // The child does not need to watch its parent's PID, because the IPC channel closes when this process exits.
    env: { ...process.env, LABRYS_DIES_WITH: '' },
  });
  // Start a shell that sends the child SIGHUP after this process has exited, which the shell detects when its stdin
  // closes. Without it, a child that hangs while loading the system's file would outlive this process.
  const guard = spawn('sh', ['-c', 'read _; sleep 2; kill -HUP "$0"', String(child.pid)], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  }).on('error', () => {});
  return child.on('exit', () => guard.kill('SIGKILL')).on('error', () => guard.kill('SIGKILL'));
}

const errorOf = ({ message, hint, isUsageError }: Failure): Error =>
  new (isUsageError ? UsageError : EnvironmentError)(message, { hint });

function howEnded(code: number | null, signal: string | null): string {
  const killedBy = signal ?? signalName((code ?? 0) - 128);
  if (killedBy === undefined) return `terminated with exit code ${code}`;
  return `was killed by ${killedBy}${killedBy === 'SIGKILL' ? ', perhaps because the machine ran out of memory,' : ''}`;
}
