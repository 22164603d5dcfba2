import type { Position } from './edn.ts';
import { printJson } from '../../exact-json.ts';
import type { HistoryEvent, Key, Mark } from '../../history.ts';
import { canonical, keyOf } from '../values.ts';
import type { Clients } from './clients.ts';
import { RunClock } from './run-clock.ts';
import type { Semantics } from './semantics.ts';
import type { MalformedHistory } from './malformed.ts';

/** An event in Jepsen's notation, as a plain map. */
export type JepsenMap = Readonly<Record<string, unknown>>;

export interface JepsenOptions extends Semantics {
  /** Whether values are pairs of a key and a value, as written by `jepsen.independent`. */
  readonly keyed: boolean;
  /** The initial value of registers. Default: nil. */
  readonly initial?: unknown;
}

/**
 * Translates Jepsen's events. Client events become {@link HistoryEvent}s, nemesis events become
 * {@link Mark}s. A successful compare-and-set returns `true`. The value of a completed write is dropped,
 * because Jepsen repeats the input there.
 */
export class JepsenTranslator {
  readonly #options: JepsenOptions;
  readonly #initial: string;
  readonly #clients: Clients;
  readonly #clock = new RunClock();
  /** Processes whose pending operation is a transaction, regardless of its `:f`. */
  readonly #inTransaction = new Set<unknown>();

  constructor(options: JepsenOptions, clients: Clients) {
    this.#options = options;
    this.#clients = clients;
    this.#initial = canonical(options.initial ?? null);
  }

  /** `index` is the position of the event in the history. */
  translate(
    map: JepsenMap,
    index: number,
    errorAt: (expected: string, field: string) => MalformedHistory,
  ): HistoryEvent | Mark {
    const { type, f, process: recorded, error } = this.#normalise(map);
    const time = this.#clock.read(map['time']);
    if (typeof f !== 'string') throw errorAt('an operation to have an :f', 'f');
    if (recorded === undefined) throw errorAt('an event to say its :process', 'process');
    const process = this.#clients.numberOf(recorded, type);
    if (process === undefined)
      return { index, time, type: 'mark', name: f, what: describeMark(f, map['value']) };
    const { key, value: plain } = this.#splitKey(map, errorAt);
    const value = this.#replaceInitial(f, f === 'txn' ? shortNames(plain) : plain);
    const event = { index, time, process, f, ...(key !== undefined && { key }) };
    const reason =
      error === undefined || error === null
        ? {}
        : { error: typeof error === 'string' ? error : printJson(error) };
    switch (type) {
      case 'invoke':
        // Writing nil deletes the value. Other operations are invoked with nil if they take no input.
        return f === 'write'
          ? { ...event, type, value: value ?? null }
          : {
              ...event,
              type,
              ...(value !== null &&
                value !== undefined &&
                (f !== 'read' || typeof value === 'object') && { value }),
            };
      case 'ok':
        return this.#onOk(event, value, plain !== null && plain !== undefined);
      case 'fail':
        if (f === 'cas' && (this.#options.failedCas === 'refused' || map['refused'] === true))
          return { ...event, type: 'ok', value: false };
        return { ...event, type, ...reason };
      case 'info':
        return { ...event, type, ...reason };
      default:
        throw errorAt('a type of :invoke, :ok, :fail or :info', 'type');
    }
  }

  /**
   * Elle's examples omit `:f` and `:process`. Other tests, such as Jepsen's long-fork, name a read-only
   * transaction `:read` and a write-only one `:write`.
   */
  #normalise(map: JepsenMap): JepsenMap {
    const { f, type, value, process } = map;
    const isTransaction =
      isSteps(value, f !== undefined) || (type !== 'invoke' && this.#inTransaction.has(process));
    if (type === 'invoke' && isTransaction) this.#inTransaction.add(process);
    else if (type !== 'invoke') this.#inTransaction.delete(process);
    if (!isTransaction || (f !== undefined && f !== 'read' && f !== 'write')) return map;
    return { ...map, f: 'txn', process: process ?? 0 };
  }

  /** Replaces the initial value by `null` in every input and output, as the checkers expect it. */
  #replaceInitial(f: string, value: unknown): unknown {
    if (this.#initial === 'null') return value;
    const replace = (content: unknown): unknown =>
      canonical(content ?? null) === this.#initial ? null : content;
    const replaceWritten = (content: unknown): unknown =>
      (content === null || content === undefined) && this.#options.nilRead !== 'initial value'
        ? DELETED
        : replace(content);
    if (f === 'read' || f === 'get') return replace(value);
    if (f === 'write' || f === 'put' || f === 'set') return replaceWritten(value);
    if (!Array.isArray(value)) return value;
    if (f === 'cas') return value.map(replaceWritten);
    if (f !== 'txn') return value;
    return value.map((step: unknown) =>
      Array.isArray(step) && (step[0] === 'r' || step[0] === 'w')
        ? [step[0], step[1], replace(step[2])]
        : step,
    );
  }

  #onOk(event: Omit<HistoryEvent, 'type'>, value: unknown, hasValue: boolean): HistoryEvent {
    if (event.f === 'cas') return { ...event, type: 'ok', value: value !== false };
    if (WITHOUT_OUTPUT.has(String(event.f))) return { ...event, type: 'ok' };
    if (event.f === 'read' && !hasValue)
      return this.#options.nilRead === 'initial value'
        ? { ...event, type: 'ok', value: null }
        : { ...event, type: 'fail', error: 'nil: nothing is known of the value' };
    return { ...event, type: 'ok', ...(value !== undefined && { value }) };
  }

  #splitKey(
    map: JepsenMap,
    errorAt: (expected: string, field: string) => MalformedHistory,
  ): { key?: Key; value: unknown } {
    const { key, value } = map;
    if (isKey(key)) return { key: keyOf(key), value };
    // The key of a completion is that of its call.
    if (!this.#options.keyed || (map['type'] !== 'invoke' && (value ?? null) === null)) return { value };
    // Some tests write a compare-and-set as [key old new] instead of [key [old new]].
    const isFlat = Array.isArray(value) && value.length === 3 && map['f'] === 'cas';
    if (!Array.isArray(value) || (value.length !== 2 && !isFlat))
      throw errorAt('a value of the form [key value]', 'value');
    const [first, second, third] = value as readonly unknown[];
    if (first === null || first === undefined) throw errorAt('a key', 'value');
    return { key: keyOf(first), value: isFlat ? [second, third] : second };
  }
}

/** What a register with another initial value than nil holds after a write of nil. */
const DELETED = 'nil (deleted)';

/** Whether a value is a number or a name, which most keys are. */
export function isKey(value: unknown): value is string | number | bigint {
  return typeof value === 'string' || typeof value === 'number' || typeof value === 'bigint';
}

/**
 * Whether a value is a list of transaction steps: `[[:r 1 nil] [:append 2 3]]`. With `strictly`, each step
 * must have three parts and a known name.
 */
export function isSteps(value: unknown, strictly = false): boolean {
  if (!Array.isArray(value) || !value.every((step: unknown) => Array.isArray(step))) return false;
  return (
    !strictly ||
    (value.length > 0 && value.every((step: unknown[]) => step.length === 3 && STEPS.has(String(step[0]))))
  );
}

const STEPS = new Set(['r', 'w', 'append', 'read', 'write']);

/** Operations whose `:ok` event repeats the input. */
const WITHOUT_OUTPUT = new Set(['write', 'add', 'put', 'append']);

/** Abbreviates the step names `:read` and `:write` to the more common `:r` and `:w`. */
function shortNames(value: unknown): unknown {
  if (!Array.isArray(value)) return value;
  return value.map((step: unknown) => {
    if (!Array.isArray(step)) return step;
    const [f, ...rest] = step as unknown[];
    return [f === 'read' ? 'r' : f === 'write' ? 'w' : f, ...rest];
  });
}

export function describeMark(f: string, value: unknown): string {
  return value === null || value === undefined ? f : `${f} ${printJson(value)}`;
}

/** An event in Jepsen's notation, with its position in the file. */
export interface PlacedEvent {
  readonly map: JepsenMap;
  /** Computes the position. Called only for error messages. */
  readonly position: () => Position;
  /** The line, in formats with one event a line. */
  readonly line?: number;
  /** When a logger wrote it, in ms. */
  readonly logged?: number;
}
