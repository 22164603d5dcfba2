import { isSteps } from './history/format/jepsen-translator.ts';
import type { History, Operation } from './history.ts';
import { print } from './linearizable/models/print.ts';
import type { CheckerDescription, MalformedOperation, StoredValue } from './checker-description.ts';
import {
  FORM_DEPTH,
  isMissing,
  isStatus,
  LIST,
  meansNothing,
  statesFailure,
  SUCCESS,
  TRANSACTION,
} from './forms.ts';
import { OK } from './history/outcome-codes.ts';
import { FIRST_LIST } from './history/packed-lists.ts';
import { dataOf, historyWith } from './history/table.ts';
import { canonical, decode, FALSE, FIRST_PAIR, NOTHING, NULL } from './history/values.ts';

const WRITES = new Set(['add', 'append', 'a', 'broadcast', 'write', 'put', 'enqueue', 'push', 'insert', 'w']);
const READS = new Set(['read', 'get', 'dequeue', 'pop', 'take', 'drain', 'receive', 'r']);

/**
 * Yields the operations that returned a value that does not look like any stored value. For example, a read may have
 * returned a whole database row instead of one column, a number as text, all values instead of the last, or a status
 * such as `timeout`. Such a result is not evidence against the system, because its meaning is unknown. The same
 * applies to an update that is recorded as successful, but whose result states a failure.
 *
 * The checker's signatures say which values each operation stores and returns. The operations in `skipped` are not
 * examined. The search runs in linear time.
 */
export function* unlikeWritten(
  history: History,
  { operations = {}, takesSteps, initial }: CheckerDescription,
  skipped: ReadonlySet<number>,
): Generator<MalformedOperation> {
  const finders = history.names.map((name) =>
    Object.hasOwn(operations, name) ? operations[name].values : undefined,
  );
  const valuesIn = (id: number): readonly StoredValue[] => {
    if (skipped.has(id)) return [];
    const operation = history.operation(id);
    const hasSteps = takesSteps && (isSteps(operation.input, true) || isSteps(operation.output, true));
    return (hasSteps ? TRANSACTION.values : finders[history.f[id]])?.(operation) ?? [];
  };
  const stored = new StoredForms();
  let example: unknown = null;
  const statuses = new Set<unknown>();
  let hasAdds = false;
  const examined = new Uint8Array(history.names.length * SHAPES_PER_NAME);
  for (let id = 0; id < history.length; id++) {
    const shape = shapeOf(history, id);
    if (shape >= 0 && examined[shape] === 1) continue;
    if (shape >= 0 && !skipped.has(id)) examined[shape] = 1;
    for (const [role, value = null] of valuesIn(id)) {
      if (role !== 'written' && role !== 'added') continue;
      hasAdds ||= role === 'added';
      stored.add(value);
      example ??= value;
      if (isStatus(value)) statuses.add(value);
    }
  }
  const expected = stored.isEmpty
    ? 'a value instead of a status'
    : `a result of the same form as the written values, such as ${print(example)}`;
  const isAlike = (value: unknown): boolean => {
    if (isStatus(value)) return statuses.has(value);
    return stored.isEmpty ? SUCCESS.matches(value) : stored.has(value);
  };
  const isInitial = (value: unknown): boolean =>
    initial !== undefined && canonical(value) === canonical(initial);
  const isExpected = ([role, value]: StoredValue): boolean => {
    if (role !== 'read') return role !== 'found' || isAlike(value);
    if (isMissing(value) || isInitial(value)) return true;
    return hasAdds && LIST.matches(value) ? (value as readonly unknown[]).every(isAlike) : isAlike(value);
  };
  const isUpdate = history.names.map((name) => Object.hasOwn(operations, name) && operations[name].isUpdate);
  const accepted = new Uint8Array(examined.length);
  for (let id = 0; id < history.length; id++) {
    const shape = shapeOf(history, id);
    if (history.outcome[id] !== OK || (shape >= 0 && accepted[shape] === 1)) continue;
    const result = isUpdate[history.f[id]] && !skipped.has(id) && decode(history.output[id], history.values);
    // An update may also return its own value, or the value that it has replaced.
    if (statesFailure(result) && !isAlike(result))
      yield { id, at: 'return', expected: 'the result of an update that has succeeded', found: result };
    const values = valuesIn(id);
    const unlike = values.find((each) => !isExpected(each));
    if (unlike) yield { id, at: 'return', expected, found: unlike[1], isUnlikeWritten: true };
    // The initial value is accepted whatever its form, so it says nothing about other operations.
    else if (
      shape >= 0 &&
      !skipped.has(id) &&
      values.every(([, value]) => isMissing(value) || !isInitial(value))
    )
      accepted[shape] = 1;
  }
}

/** The number of results of {@link classOf}. */
const CLASSES = 6;
const SHAPES_PER_NAME = 3 * CLASSES * CLASSES;

/**
 * Returns the same number for operations that differ only in their keys and in the integers that they contain, or −1 if
 * an operation has other values. The values of such operations have the same forms, so it is enough to examine one.
 */
function shapeOf({ f, outcome, input, output }: History, id: number): number {
  const given = classOf(input[id]);
  const returned = classOf(output[id]);
  if (given < 0 || returned < 0) return -1;
  return f[id] * SHAPES_PER_NAME + (outcome[id] * CLASSES + given) * CLASSES + returned;
}

/** Tells apart no value, an integer, null, true, false and a pair of integers. Returns −1 for any other code. */
function classOf(code: number): number {
  if (code < NULL) return code === NOTHING ? 0 : 1;
  if (code <= FALSE) return 2 + code - NULL;
  return code >= FIRST_PAIR && code < FIRST_LIST ? 5 : -1;
}

/**
 * Returns a copy of the history in which reads return `null` instead of a string such as `empty` or `not-found`, unless
 * a client wrote that string as a value. It runs in linear time.
 */
export function withNullForNothing(history: History): History {
  const { names, f, output, values } = history;
  const isRead = names.map((name) => READS.has(name));
  const words = new Set<unknown>(values.filter(meansNothing));
  if (words.size === 0) return history;
  for (const operation of history)
    for (const [name, , value] of accessesOf(operation)) if (WRITES.has(name)) words.delete(value);
  return historyWith({
    ...dataOf(history),
    output: output.map((code, id) => (isRead[f[id]] && words.has(decode(code, values)) ? NULL : code)),
  });
}

/**
 * Finds the first successful operation that has one of the given names and returned `false`. That result may mean that
 * an update was rejected, whereas checkers would assume that it took effect. Nothing is found if clients also wrote
 * `false` as a value. The search runs in linear time.
 */
export function answeredWithFalse(history: History, names: readonly string[]): Operation | undefined {
  const { f, input, output, outcome } = history;
  const isNamed = history.names.map((name) => names.includes(name));
  const findFalse = (column: Int32Array): number => {
    let id = column.indexOf(FALSE);
    while (id >= 0 && !(isNamed[f[id]] && outcome[id] === OK)) id = column.indexOf(FALSE, id + 1);
    return id;
  };
  const id = findFalse(output);
  return id < 0 || findFalse(input) >= 0 ? undefined : history.operation(id);
}

/**
 * Finds the first successful read that has a list or an object as its input, such as a list of items to read. An input
 * equal to the output is ignored, because Knossos histories copy a read's output into its input. The search runs in
 * linear time.
 */
export function readWithInput(history: History): MalformedOperation | undefined {
  const read = history.names.indexOf('read');
  const hasInput = (row: number): boolean => {
    const input = decode(history.input[row], history.values);
    return (
      typeof input === 'object' &&
      input !== null &&
      canonical(input) !== canonical(history.operation(row).output)
    );
  };
  const { f, outcome, input, length } = history;
  let id = 0;
  while (id < length && !(input[id] > FALSE && f[id] === read && outcome[id] === OK && hasInput(id))) id++;
  if (id === length) return undefined;
  return { id, at: 'call', expected: 'a read without input', found: history.operation(id).input };
}

/** A read or write of one value, either as an operation of its own or as a step of a transaction. */
export type Access = readonly [f: string, key: unknown, value: unknown];

/** Returns the reads and writes that an operation performs. A compare-and-set counts as a write of its new value. */
export function accessesOf({ f, key, input, output }: Operation): readonly Access[] {
  if (f === 'cas')
    return [['write', key, Array.isArray(input) ? (input as readonly unknown[])[1] : undefined]];
  if (f !== 'txn') return [[f, key, READS.has(f) ? output : input]];
  const steps = output ?? input;
  return isSteps(steps) ? (steps as readonly Access[]) : [];
}

/** The forms of a number of values, and the forms of their elements and fields. */
class StoredForms {
  readonly #forms = new Set<string>();
  readonly #parts = new Map<string, StoredForms>();

  get isEmpty(): boolean {
    return this.#forms.size === 0;
  }

  add(value: unknown, depth = FORM_DEPTH): void {
    this.#forms.add(formOf(value));
    if (depth === 0) return;
    for (const [name, part] of partsOf(value)) {
      if (!this.#parts.has(name)) this.#parts.set(name, new StoredForms());
      this.#parts.get(name)?.add(part, depth - 1);
    }
  }

  /** Returns whether a value has one of the forms. A part may have any form if no added value has such a part. */
  has(value: unknown): boolean {
    return (
      this.#forms.has(formOf(value)) &&
      partsOf(value).every(([name, part]) => this.#parts.get(name)?.has(part) ?? true)
    );
  }
}

/** Returns the fields or elements of a value that are not null. All elements of a list have the same name. */
function partsOf(value: unknown): readonly (readonly [name: string, part: unknown])[] {
  if (typeof value !== 'object' || value === null || isSteps(value, true)) return [];
  const parts = Array.isArray(value) ? value.map((part) => ['[]', part] as const) : Object.entries(value);
  return parts.filter(([, part]) => !isMissing(part));
}

/**
 * Returns a string that describes the shape of a value, without its parts. Objects with different fields have different
 * shapes, and so do transactions with different steps.
 */
function formOf(value: unknown): string {
  if (typeof value === 'bigint') return 'number';
  if (value === null || Number.isNaN(value)) return String(value);
  if (typeof value !== 'object') return typeof value;
  if (!Array.isArray(value)) return `{${Object.keys(value).toSorted().join()}}`;
  return isSteps(value, true) ? `steps ${value.map(([name]: readonly unknown[]) => name).join()}` : 'list';
}
