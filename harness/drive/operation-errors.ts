import { isMistake } from '../support/inspect-error.ts';
import type { Time } from '../time.ts';
import { explain, messageOf } from './timeout.ts';

/** So many calls of an operation must have failed alike before a run is given up. */
const LEAST_CALLS = 50;
/** An operation may fail for this long, because the system may still elect a leader, for example. */
const STARTUP_MS = 5000;
/** The most different errors to count for an operation. Messages may contain ids. */
const MAX_KINDS = 100;
const MAX_LINES = 5;

interface ErrorCount {
  /** The first message of this kind, with the position in the user's code for a mistake there. */
  readonly message: string;
  readonly isMistake: boolean;
  count: number;
}

interface OperationCount {
  ok: number;
  failed: number;
  /** By message without numbers. */
  readonly errors: Map<string, ErrorCount>;
}

/** Counts the errors of each operation, to show those that a user can fix, and to give up a run that cannot succeed. */
export class OperationErrors {
  readonly #time: Pick<Time, 'now'>;
  readonly #began: number;
  readonly #operations = new Map<string, OperationCount>();
  #ok = 0;

  constructor(time: Pick<Time, 'now'>) {
    this.#time = time;
    this.#began = time.now();
  }

  /** A client has connected. Failures are counted as the operation `connect`. */
  connected(): void {
    this.#countOf('connect').ok++;
  }

  succeeded(f: string): void {
    this.#ok++;
    this.#countOf(f).ok++;
  }

  failed(f: string, error: unknown): void {
    const operation = this.#countOf(f);
    operation.failed++;
    const kind = messageOf(error).replace(/\d+/g, '0');
    const known = operation.errors.get(kind);
    if (known) known.count++;
    else if (operation.errors.size < MAX_KINDS)
      operation.errors.set(kind, { message: explain(error), isMistake: isMistake(error), count: 1 });
  }

  /**
   * Why the run cannot succeed: a client method has thrown the same exception in each of its first calls, or
   * every operation has failed alike for some seconds. `mayBeFault` excludes the latter, because a fault can be the
   * reason.
   */
  hopeless(mayBeFault: boolean): string | undefined {
    for (const [f, { ok, failed, errors }] of this.#operations) {
      const [error] = errors.values();
      if (ok === 0 && failed >= LEAST_CALLS && errors.size === 1 && error?.isMistake)
        return `the client’s ${f} failed in each of its first ${failed} calls: ${error.message}`;
    }
    if (mayBeFault || this.#ok > 0) return undefined;
    const operations = [...this.#operations];
    const failed = operations.reduce((sum, [, operation]) => sum + operation.failed, 0);
    const isAlike = operations.every(([, { errors }]) => errors.size <= 1);
    if (!isAlike || failed < LEAST_CALLS) return undefined;
    if (this.#time.now() - this.#began < STARTUP_MS * 1e6) return undefined;
    return `each of the first ${failed} operations failed: ${this.lines.join('; ')}`;
  }

  /**
   * The errors that a user can probably fix, the most frequent first: exceptions in client methods, and all
   * errors of operations that never succeeded. As in `174 × read: status 404`.
   */
  get lines(): readonly string[] {
    return [...this.#operations]
      .flatMap(([f, { ok, errors }]) =>
        [...errors.values()]
          .filter((error) => ok === 0 || error.isMistake)
          .map(({ count, message }) => ({ count, line: `${count} × ${f}: ${message}` })),
      )
      .toSorted((a, b) => b.count - a.count)
      .slice(0, MAX_LINES)
      .map(({ line }) => line);
  }

  #countOf(f: string): OperationCount {
    let operation = this.#operations.get(f);
    if (operation === undefined)
      this.#operations.set(f, (operation = { ok: 0, failed: 0, errors: new Map() }));
    return operation;
  }
}
