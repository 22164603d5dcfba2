import { printJson } from '../../exact-json.ts';
import { statesFailure } from '../../forms.ts';
import type { HistoryEvent, Key, Mark } from '../../history.ts';
import { canonical, keyOf } from '../values.ts';
import { isNemesis, type Clients } from './clients.ts';
import type { RecordedEvent, Translator } from './recorded-event.ts';
import type { Semantics } from './semantics.ts';
import { MalformedHistory } from './malformed.ts';

export interface JepsenOptions extends Semantics {
  readonly file: string;
  /** Whether values are pairs of a key and a value, as written by `jepsen.independent`. */
  readonly keyed: boolean;
  /** The initial value of registers. The default is nil. */
  readonly initial?: unknown;
}

/**
 * Translates Jepsen's events. Client events become {@link HistoryEvent}s, and nemesis events become {@link Mark}s. If
 * the completion of a compare-and-set echoes its input, the output is set to `true`. The value of a completed write is
 * dropped, because Jepsen only echoes the input there, unless it says whether the write succeeded.
 */
export class JepsenTranslator implements Translator {
  readonly #options: JepsenOptions;
  readonly #initial: string;
  readonly #clients: Clients;
  /** For each process, whether its pending operation is a transaction, regardless of its `:f`. */
  readonly #inTransaction = new Map<unknown, boolean>();
  /** The keys whose value was deleted by a write of nil. Such a write is stored as {@link DELETED}. */
  readonly #deleted = new Set<Key | undefined>();
  /**
   * Whether any operation so far had a boolean input. If not, a boolean in a completion must be a real result.
   * Otherwise, it may just be a copy of the input, which Jepsen often echoes in the completion.
   */
  #hasBooleans = false;

  constructor(options: JepsenOptions, clients: Clients) {
    this.#options = options;
    this.#clients = clients;
    this.#initial = canonical(options.initial ?? null);
  }

  translate(event: RecordedEvent, index: number, time: number): HistoryEvent | Mark {
    const { type, error } = event;
    const isRenamed = this.#isTransactionByAnotherName(event);
    const f = isRenamed ? 'txn' : event.f;
    const recorded = isRenamed ? (event.process ?? 0) : event.process;
    if (typeof f !== 'string') throw this.#error(event, 'an operation to have an :f', 'f');
    if (recorded === undefined) throw this.#error(event, 'an event to have a :process', 'process');
    const process = this.#clients.numberOf(recorded, type);
    if (process === undefined) return markOf(f, event.value, index, time);
    const { key, value: plain } = this.#splitKey(event);
    let value = this.#replaceInitial(f, f === 'txn' ? shortNames(plain) : plain);
    let outcome = type;
    let reason: string | undefined;
    if (type === 'invoke') {
      // Writing nil deletes the value. For other operations, nil means that they take no input.
      if (f === 'write') value ??= null;
      else if (value === null || (f === 'read' && typeof value !== 'object')) value = undefined;
      else if (f === 'assign' && event.fromBeginning === true) value = { logs: value, fromBeginning: true };
      if (value === DELETED) this.#deleted.add(key);
      this.#hasBooleans ||= typeof plain === 'boolean';
    } else if (type === 'ok') {
      if (f === 'cas') value = event.refused !== true && (Array.isArray(plain) || (plain ?? true));
      else if (WITHOUT_OUTPUT.has(f))
        value = (typeof plain === 'boolean' ? !this.#hasBooleans : statesFailure(plain)) ? plain : undefined;
      else if (f === 'read' && (plain ?? null) === null) {
        if (this.#options.nilRead === 'nothing known')
          [outcome, value, reason] = ['fail', undefined, 'nil: the value is unknown'];
        else value = this.#deleted.has(key) ? DELETED : null;
      }
    } else if (type !== 'fail' && type !== 'info')
      throw this.#error(event, 'a type of :invoke, :ok, :fail or :info', 'type');
    else if (
      type === 'fail' &&
      f === 'cas' &&
      (this.#options.failedCas === 'refused' || event.refused === true)
    )
      [outcome, value] = ['ok', false];
    else {
      value = undefined;
      reason = textOf(error);
    }
    const session = this.#clients.sessionOf(event.session);
    const node = textOf(event.node);
    // Always include the same fields, because V8 creates objects of a fixed shape ten times faster.
    return {
      index,
      time,
      process,
      session,
      node,
      type: outcome,
      f,
      key,
      value,
      error: reason,
    } as HistoryEvent;
  }

  /**
   * Returns whether an event is a transaction even though it is not named as one. Elle's examples omit `:f` and
   * `:process`. Other tests, such as Jepsen's long-fork, call a read-only transaction `:read` and a write-only
   * transaction `:write`.
   */
  #isTransactionByAnotherName({ f, type, value, process }: RecordedEvent): boolean {
    const pending = this.#inTransaction;
    const wasTransaction = pending.size > 0 && pending.get(process) === true;
    const isTransaction = isSteps(value, f !== undefined) || (type !== 'invoke' && wasTransaction);
    if (type === 'invoke' ? isTransaction : wasTransaction) pending.set(process, type === 'invoke');
    return isTransaction && (f === undefined || f === 'read' || f === 'write');
  }

  /**
   * Replaces the initial value with `null` in an input or output, because the checkers expect registers to start as
   * `null`.
   */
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

  #error(event: RecordedEvent, expected: string, field: keyof RecordedEvent): MalformedHistory {
    const { line, column } = event;
    return new MalformedHistory(
      { file: this.#options.file, line, column },
      expected,
      printJson(event[field]),
    );
  }

  #splitKey(event: RecordedEvent): { key: Key | undefined; value: unknown } {
    const { key, value } = event;
    if (key !== undefined && key !== null) return { key: keyOf(key), value };
    // A completion without a value needs no key, because it inherits the key of its call.
    if (!this.#options.keyed || (event.type !== 'invoke' && (value ?? null) === null))
      return { key: undefined, value };
    // Some tests write a compare-and-set as [key old new] instead of [key [old new]].
    const isFlat = Array.isArray(value) && value.length === 3 && event.f === 'cas';
    if (!Array.isArray(value) || (value.length !== 2 && !isFlat))
      throw this.#error(event, 'a value of the form [key value]', 'value');
    const first: unknown = value[0];
    if (first === null || first === undefined) throw this.#error(event, 'a key', 'value');
    return { key: keyOf(first), value: isFlat ? value.slice(1) : value[1] };
  }
}

/**
 * Detects whether the values in a file are key-value pairs, as written by `jepsen.independent`.
 *
 * It looks first at the operations that take no input, such as reads. All of them must be invoked with `[key nil]`, and
 * reads must also return a pair. If the file has no such operations, every compare-and-set must have the form
 * `[key [old new]]` and every write the form `[key value]`, with a number or a name as the key.
 */
export class KeyedValues {
  #withoutInput = false;
  #isInvoked = false;
  #areKeyed = true;
  #hasCas = false;
  #areWritesKeyed = true;

  add({ type, f, process, value }: RecordedEvent): void {
    const pair = isPair(value) ? value : undefined;
    if (f === 'write' || f === 'cas') {
      this.#hasCas ||= f === 'cas';
      this.#areWritesKeyed &&= pair !== undefined && isKey(pair[0]) && (f === 'write' || isPair(pair[1]));
    } else if (WITHOUT_INPUT.has(f) && !isNemesis(process)) {
      this.#withoutInput = true;
      this.#isInvoked ||= type === 'invoke';
      this.#areKeyed &&=
        type === 'invoke' ? pair?.[1] === null : type !== 'ok' || f !== 'read' || pair !== undefined;
    }
  }

  /** Whether the values are key-value pairs, judging by the events seen so far. */
  get arePairs(): boolean {
    return this.#withoutInput ? this.#isInvoked && this.#areKeyed : this.#hasCas && this.#areWritesKeyed;
  }
}

const isPair = (value: unknown): value is readonly [unknown, unknown] =>
  Array.isArray(value) && value.length === 2;

const WITHOUT_INPUT = new Set<unknown>([
  'read',
  'get',
  'dequeue',
  'drain',
  'pop',
  'take',
  'acquire',
  'release',
]);

/**
 * The placeholder for a nil that a client wrote to a register. It is used only if registers start with a value other
 * than nil. `null` would be ambiguous there, because it stands for the initial value.
 */
const DELETED = 'nil (deleted)';

/** Converts a node name or an error to a string, since other programs may record them as any type of value. */
export function textOf(value: unknown): string | undefined {
  if (value === undefined || value === null) return undefined;
  return typeof value === 'string' ? value : printJson(value);
}

/** Returns whether a value is a number or a string, as most keys are. */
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
    (value.length > 0 && value.every((step: unknown[]) => step.length === 3 && STEPS.has(step[0])))
  );
}

const STEPS = new Set<unknown>(['r', 'w', 'append', 'read', 'write']);

/** The operations that have no real output, because their `:ok` event only echoes the input. */
const WITHOUT_OUTPUT = new Set(['write', 'add', 'put', 'append']);

/** Abbreviates the step names `:read` and `:write` to the more common `:r` and `:w`. */
function shortNames(value: unknown): unknown {
  const isLong = (step: unknown): step is unknown[] =>
    Array.isArray(step) && (step[0] === 'read' || step[0] === 'write');
  if (!Array.isArray(value) || !value.some(isLong)) return value;
  return value.map((step: unknown) => (isLong(step) ? step.with(0, step[0] === 'read' ? 'r' : 'w') : step));
}

/** Creates the annotation for an event from the nemesis or any other process that is not a client. */
export function markOf(f: string, value: unknown, index: number, time: number): Mark {
  const what = value === null || value === undefined ? f : `${f} ${printJson(value)}`;
  return { index, time, type: 'mark', name: f, what };
}
