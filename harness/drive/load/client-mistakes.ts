import { printJson } from 'knossos-js/results';
import { ClientError } from '../../errors.ts';
import type { Time } from '../../time.ts';
import { truncate } from '../../support/truncate.ts';
import { masked } from '../../support/secrets.ts';

/** How many operations have their inputs examined for mistakes, counting from the start of the run. */
const EXAMINED_INPUTS = 1000;
/** The run is aborted once this many calls of a write method have returned without waiting for the system. */
const LEAST_CALLS = 20;
/**
 * A method that runs synchronously for longer than this is assumed to have blocked the process, for example to run a
 * program.
 */
const BLOCKING_MS = 0.5;
/**
 * An `async` method that waits for nothing finishes in fewer microtasks than this. Data from the network can arrive
 * only after all of these microtasks have run.
 */
const MICROTASKS = 100;

export interface ClientMistakesOptions {
  /** The names of the operations that have no side effects. */
  readonly reads: ReadonlySet<string>;
  /** Whether the workload's operations may return objects. See {@link Workload.returnsObjects}. */
  readonly returnsObjects?: boolean | undefined;
  /**
   * Whether a write may legitimately return without waiting. This is true for simulated nodes of the protocol kit. It
   * is also true if the system has no ports, because such a system may be a library that runs in this process.
   */
  readonly mayAnswerAtOnce: boolean;
  /** The simulation's clock. A simulated call counts as having waited if this clock advanced during the call. */
  readonly virtualTime?: Pick<Time, 'now'> | undefined;
}

/**
 * Detects bugs in a client by looking for results that cannot have come from the system. Without this check, a client
 * bug would be reported as a violation even if the system is correct.
 */
export class ClientMistakes {
  readonly #options: ClientMistakesOptions;
  #invoked = 0;
  #sentNumber = false;
  #sentDigits = false;
  /**
   * For each kind of write, the number of calls that returned without waiting for the system. The count becomes `NaN`
   * as soon as any call does wait.
   */
  readonly #atOnce = new Map<string, number>();

  constructor(options: ClientMistakesOptions) {
    this.#options = options;
  }

  invoked(key: unknown, value: unknown): void {
    if (this.#invoked++ >= EXAMINED_INPUTS) return;
    this.#sentNumber ||= find(value, (part) => typeof part === 'number') !== undefined;
    this.#sentDigits ||= isDigits(key) || find(value, isDigits) !== undefined;
  }

  /** Checks the output of an operation, and returns an error if the output indicates a bug in the client. */
  inOutput(f: string, input: unknown, output: unknown): ClientError | undefined {
    if (typeof output === 'number' || typeof output === 'boolean' || output === null) return undefined;
    if (output === undefined)
      return this.#options.reads.has(f)
        ? new ClientError(`the client’s ${f} returned undefined`, {
            hint: 'Is a `return` missing? Return the system’s response, or null for a value that does not exist.',
          })
        : undefined;
    // A write may return anything, such as the raw response. The output matters only for reads, operations without an
    // input, and transactions.
    const isAnswer = this.#options.reads.has(f) || input === undefined || Array.isArray(itemsOf(input)[0]);
    if (!isAnswer) return undefined;
    const digits = this.#sentNumber && !this.#sentDigits ? find(output, isDigits) : undefined;
    if (digits !== undefined)
      return new ClientError(
        `the client’s ${f} returned the string ${JSON.stringify(digits)}, but all values are numbers`,
        { hint: 'Convert it with Number(value).' },
      );
    const object = this.#options.returnsObjects === true ? undefined : find(output, isObject);
    return object === undefined
      ? undefined
      : new ClientError(`the client’s ${f} returned an object, ${nameOf(object)}`, {
          hint: 'Return only the value that it contains, and return a list as an array. If your own workload returns objects, set `returnsObjects: true` in it.',
        });
  }

  /**
   * Detects write methods that never wait for the system. That is a mistake, because the write may take effect after it
   * was recorded as complete.
   *
   * Call this method just before calling the client's method. It returns a function, to which you then pass the
   * client's output. That function returns an error if it detects the mistake.
   */
  call(f: string): ((output: unknown) => ClientError | undefined) | undefined {
    if (this.#options.mayAnswerAtOnce || this.#options.reads.has(f)) return undefined;
    if (Number.isNaN(this.#atOnce.get(f))) return undefined;
    const { virtualTime } = this.#options;
    const howItWaited = virtualTime ? observeVirtualWait(virtualTime) : observeWait();
    return (output) => {
      const how = howItWaited();
      // A call that returns anything other than undefined is not suspicious. Either its output came from the system, or
      // the client deliberately sent no request.
      const hasWaited = how === 'awaited' || output !== undefined;
      const calls = hasWaited ? NaN : (this.#atOnce.get(f) ?? 0) + (how === 'blocked' ? 0 : 1);
      this.#atOnce.set(f, calls);
      return !(calls >= LEAST_CALLS)
        ? undefined
        : new ClientError(`the client’s ${f} returned before the system could have responded`, {
            hint: 'Add `await` before the request, or return its promise.',
          });
    };
  }
}

/**
 * A function that reports whether a call to a client's method has waited so far. The call may have waited
 * asynchronously (`awaited`), by blocking the process (`blocked`), or not at all (`not`).
 */
type Wait = () => 'awaited' | 'blocked' | 'not';

function observeWait(): Wait {
  const start = performance.now();
  let isBlocking = false;
  let microtasks = 0;
  const next = (): void => {
    if (microtasks === 0) isBlocking = performance.now() - start > BLOCKING_MS;
    if (++microtasks < MICROTASKS) queueMicrotask(next);
  };
  queueMicrotask(next);
  return () => (microtasks === MICROTASKS ? 'awaited' : isBlocking ? 'blocked' : 'not');
}

function observeVirtualWait(time: Pick<Time, 'now'>): Wait {
  const start = time.now();
  return () => (time.now() > start ? 'awaited' : 'not');
}

const itemsOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);

const isDigits = (value: unknown): value is string => typeof value === 'string' && /^-?\d+$/.test(value);

const isObject = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/**
 * Returns a part of a value that satisfies `matches`. Only the first and last elements of each array are searched,
 * because arrays can be long.
 */
function find<Found>(value: unknown, matches: (part: unknown) => part is Found): Found | undefined;
function find(value: unknown, matches: (part: unknown) => boolean): unknown;
function find(value: unknown, matches: (part: unknown) => boolean): unknown {
  if (!Array.isArray(value)) return matches(value) ? value : undefined;
  const first = value.length === 0 ? undefined : find(value[0], matches);
  return first ?? (value.length > 1 ? find(value.at(-1), matches) : undefined);
}

/**
 * Describes an object for an error message. A plain object is shown as JSON, such as `{"value":3}`, and any other
 * object by its class name, such as `Set`.
 */
function nameOf(value: object): string {
  const name = value.constructor?.name;
  return name === undefined || name === 'Object' ? truncate(masked(printJson(value)), 80) : name;
}
