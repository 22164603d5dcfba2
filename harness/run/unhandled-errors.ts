/**
 * Keeps the unhandled errors of clients and their libraries from terminating the process. Such an error is an `error`
 * event without a listener, an exception in a timer, or a rejected promise that nothing awaits.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { promiseHooks } from 'node:v8';
import type { ClientBinding, Connection } from '../client.ts';
import { ClientError, ClientFailure } from '../errors.ts';
import type { Roles, System } from '../system.ts';
import { isMistake } from '../support/inspect-error.ts';
import { printableLine } from '../support/last-output.ts';
import { isFromLibrary, isThrownByLabrys, locatedMessage, locationOf } from '../support/source-location.ts';

/** A run reports at most this many different errors, and this many lines of the stack trace of each. */
const MAX_KINDS = 5;
const STACK_LINES = 6;

/** A client, or the system's other code, such as its `setup`. */
interface Owner {
  readonly errors: UnhandledErrors;
  readonly name: string;
  /** Makes the client's pending and future calls fail. It is absent for the system's other code. */
  readonly fail?: (error: Error) => void;
}

/** One call from Labrys into the code of the system under test. */
interface Entry {
  readonly owner: Owner;
  readonly isWrite?: boolean;
  outcome?: 'returned' | 'threw';
}

/** The call that started the code that is now running. Timers, sockets and promises inherit it. */
const current = new AsyncLocalStorage<Entry>();
/** The property of a promise that holds the write during which the promise was created. */
const WRITE = Symbol('write');
type Marked = Promise<unknown> & { [WRITE]?: Entry };

/** The most recent run, which receives the errors that cannot be traced to a call. */
let latest: UnhandledErrors | undefined;
let lastHandled: unknown = Symbol('none');

/** Returns whether a run has dealt with an uncaught exception. Other listeners must then not end the process. */
export const isHandledByRun = (error: unknown): boolean => Object.is(error, lastHandled);

type Method = (...words: unknown[]) => unknown;

/**
 * Handles the unhandled errors of one run on real nodes. The client that caused an error fails, so its pending
 * operation has an unknown outcome and the driver opens a new client. An error from Labrys itself still terminates the
 * process.
 *
 * There is one exception. If a write has returned without awaiting a promise that is then rejected, the client may have
 * reported success for a write that failed. The history then proves nothing, and the run ends with a {@link mistake}.
 */
export class UnhandledErrors implements Disposable {
  readonly #controller = new AbortController();
  readonly #report: (what: string, stack: readonly string[]) => void;
  readonly #reported = new Set<string>();
  readonly #stopMarking: () => void;
  /** The first error that showed an `await` to be missing. */
  mistake: ClientError | undefined;

  /** @param report Shows an error to the user. It may be called after the run has ended. */
  constructor(report: (what: string, stack: readonly string[]) => void) {
    this.#report = report;
    this.#stopMarking = promiseHooks.onInit((promise: Marked) => {
      const entry = current.getStore();
      if (entry?.isWrite && entry.outcome === undefined) promise[WRITE] = entry;
    }) as () => void;
    // The listeners are never removed, because requests can still fail while the cluster is being torn down.
    if (latest === undefined)
      process
        .prependListener('uncaughtException', UnhandledErrors.#onException)
        .on('unhandledRejection', UnhandledErrors.#onRejection);
    // oxlint-disable-next-line typescript/no-this-alias
    latest = this;
  }

  /** A signal that is aborted when a {@link mistake} is found. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /**
   * Returns a copy of a system whose unhandled errors can be traced to their cause.
   *
   * @param reads The names of the operations that have no side effects.
   */
  watch(system: System, reads: readonly string[]): System {
    const entry = { owner: { errors: this, name: 'the system’s code' } };
    const methods = Object.entries(system)
      .filter((member): member is [string, Method] => typeof member[1] === 'function')
      .map(([name, method]): [string, unknown] => [
        name,
        (...words: unknown[]) => current.run(entry, () => method.apply(system, words)),
      ]);
    const { roles } = system;
    if (roles)
      methods.push([
        'roles',
        { ...roles, of: (...words: Parameters<Roles['of']>) => current.run(entry, () => roles.of(...words)) },
      ]);
    const watchBinding = (binding: ClientBinding): ClientBinding => {
      const start = binding.start?.bind(binding);
      return {
        ...binding,
        open: (connection) => this.#open(binding, connection, reads),
        start:
          start &&
          (async (run) => {
            const started = await current.run(entry, start, run);
            const allReads = started.properties.map(({ name }) => name);
            return { ...started, open: (connection) => this.#open(started, connection, allReads) };
          }),
      };
    };
    // A client program runs in its own process, which has its own monitor.
    const clients = system.clients.map((binding) => (binding.isProgram ? binding : watchBinding(binding)));
    return { ...system, ...Object.fromEntries(methods), clients };
  }

  [Symbol.dispose](): void {
    this.#stopMarking();
  }

  async #open(
    binding: Pick<ClientBinding, 'open'>,
    connection: Connection,
    reads: readonly string[],
  ): ReturnType<ClientBinding['open']> {
    const pending = new Set<(error: Error) => void>();
    let failure: Error | undefined;
    const owner: Owner = {
      errors: this,
      name: `client ${connection.process} at ${connection.node.name}`,
      fail(error) {
        failure ??= error;
        for (const reject of pending) reject(error);
      },
    };
    const call = (method: () => unknown, isWrite: boolean): unknown => {
      if (failure) throw failure;
      const entry: Entry = { owner, isWrite };
      const result = current.run(entry, method) as PromiseLike<unknown> | undefined;
      if (typeof result?.then !== 'function') return result;
      const { promise, resolve, reject } = Promise.withResolvers();
      const end = (outcome: Entry['outcome'], settle: (value: unknown) => void) => (value: unknown) => {
        pending.delete(fail);
        entry.outcome ??= outcome;
        settle(value);
      };
      const fail = end('threw', reject);
      pending.add(fail);
      // A library may return an object that starts its request only when `then` is called.
      current.run({ owner }, () => void result.then(end('returned', resolve), fail));
      return promise;
    };
    const opening = current.run({ owner }, async () => binding.open(connection));
    const client = await (call(() => opening, false) as typeof opening).catch((error: unknown) => {
      // Close the client if it opens after all.
      void opening.then(async (late) => late[Symbol.asyncDispose]?.()).catch(() => {});
      throw error;
    });
    // The target of the proxy is not the client itself, because a proxy cannot replace the methods of a frozen object.
    return new Proxy({} as typeof client, {
      ownKeys: () => Object.keys(client),
      getOwnPropertyDescriptor: () => ({ configurable: true, enumerable: true }),
      has: (_, name) => name in client,
      get(_, name) {
        const member = Reflect.get(client, name) as unknown;
        if (typeof member !== 'function') return member;
        return (...words: unknown[]) => {
          const method = (): unknown => (member as Method).apply(client, words);
          // A client that has failed must still be closed.
          return typeof name === 'symbol'
            ? current.run({ owner }, method)
            : call(method, !reads.includes(name));
        };
      },
    });
  }

  static readonly #onException = (error: unknown): void => {
    if (UnhandledErrors.#handle(error)) lastHandled = error;
    else if (process.listenerCount('uncaughtException') === 1) throw error;
  };

  static readonly #onRejection = (error: unknown, promise: Marked): void => {
    const write = promise[WRITE];
    const errors = write?.owner.errors ?? latest;
    // Code that belongs to no call, such as the user's own workload or fault, may have missed an `await` too.
    const isUnawaited = write
      ? write.outcome === 'returned'
      : current.getStore() === undefined && locationOf(error) !== undefined;
    if (isUnawaited && errors) {
      errors.mistake ??= new ClientError(locatedMessage(error), {
        hint: 'The promise that was rejected with this error is never awaited. Add `await` before the call that returns it.',
      });
      errors.#controller.abort(errors.mistake);
    } else if (!UnhandledErrors.#handle(error, write?.owner)) throw error;
  };

  /** Reports an error and fails the client that caused it. Returns false if the error is Labrys' own. */
  static #handle(error: unknown, owner = current.getStore()?.owner): boolean {
    const errors = owner?.errors ?? latest;
    // Labrys' code can run on behalf of a client, so a programming error in that code is never blamed on the client.
    const isOwn = owner
      ? isMistake(error) && isThrownByLabrys(error)
      : locationOf(error) === undefined && !isFromLibrary(error);
    if (isOwn || errors === undefined) return false;
    const message = printableLine(locatedMessage(error));
    owner?.fail?.(new ClientFailure(`unhandled error: ${message}`));
    const kind = message.replaceAll(/\d+/g, '0');
    if (errors.#reported.has(kind) || errors.#reported.size >= MAX_KINDS) return true;
    errors.#reported.add(kind);
    const stack = error instanceof Error ? (error.stack ?? '').split('\n').slice(0, STACK_LINES) : [];
    const what = owner?.fail
      ? `${owner.name} failed with`
      : `${owner?.name ?? 'a library or the system’s code'} had`;
    errors.#report(`${what} an unhandled error: ${message}`, stack.map(printableLine));
    return true;
  }
}
