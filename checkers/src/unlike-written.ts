import { isSteps } from './history/format/jepsen-translator.ts';
import type { History, Operation } from './history.ts';
import { print } from './linearizable/models/print.ts';
import type { MalformedOperation } from './checker-description.ts';
import { canonical, decode } from './history/values.ts';

const WRITES = new Set(['write', 'put', 'enqueue', 'push', 'add', 'append', 'w', 'a']);
const READS = new Set(['read', 'get', 'dequeue', 'pop', 'drain', 'receive', 'r']);

/** {@link unlikeWritten} for models whose answers are single values that were written. */
export function unlikeWrittenValues(history: History): MalformedOperation | undefined {
  return unlikeWritten(history, false);
}

/** {@link unlikeWritten} for models whose answers are lists of the values that were written. */
export function unlikeWrittenElements(history: History): MalformedOperation | undefined {
  return unlikeWritten(history, true);
}

/**
 * The first answer, if none has the form of anything written: a row instead of its value, a value with its version, or all
 * values instead of the last. A model that was guessed from the names of operations is then not the right one, and the
 * answers are no evidence. The same holds if the input of a read names what to read, which these models do not know. Linear.
 */
function unlikeWritten(history: History, ofLists: boolean): MalformedOperation | undefined {
  const asking = readWithInput(history);
  if (asking) return { id: asking.id, at: 'call', expected: 'a read without input', found: asking.input };
  const written = new Map<string, unknown>();
  const read = new Set<string>();
  let first: { readonly id: number; readonly found: unknown } | undefined;
  for (const operation of history)
    for (const [name, , value] of accessesOf(operation)) {
      if (READS.has(name)) {
        if (operation.outcome !== 'ok' || value === null || value === undefined) continue;
        const values = ofLists && Array.isArray(value) ? (value as readonly unknown[]) : [value];
        if (values.length > 0) first ??= { id: operation.id, found: value };
        for (const each of values) read.add(formOf(each));
        if (values.some((each) => written.has(formOf(each)))) return undefined;
      } else if (WRITES.has(name) && value !== null && value !== undefined) {
        if (read.has(formOf(value))) return undefined;
        written.set(formOf(value), value);
      }
    }
  const [example] = written.values();
  if (!first || written.size === 0) return undefined;
  return { ...first, at: 'return', expected: `a result like what was written, such as ${print(example)}` };
}

/** The first read that was invoked with a list or an object. Knossos repeats the output there. */
function readWithInput(history: History): Operation | undefined {
  const read = history.names.indexOf('read');
  const row = history.f.findIndex((f, id) => {
    if (f !== read || history.outcome[id] !== 0) return false;
    const input = decode(history.input[id], history.values);
    return (
      typeof input === 'object' &&
      input !== null &&
      canonical(input) !== canonical(history.operation(id).output)
    );
  });
  return row < 0 ? undefined : history.operation(row);
}

/** A read or write of one value, in an operation or a transaction. */
export type Access = readonly [f: string, key: unknown, value: unknown];

/** What an operation reads and writes. A compare-and-set writes its new value. */
export function accessesOf({ f, key, input, output }: Operation): readonly Access[] {
  if (f === 'cas')
    return [['write', key, Array.isArray(input) ? (input as readonly unknown[])[1] : undefined]];
  if (f !== 'txn') return [[f, key, READS.has(f) ? output : input]];
  const steps = output ?? input;
  return isSteps(steps) ? (steps as readonly Access[]) : [];
}

/** What kind of value it is. Objects with other fields, and transactions with other steps, have another form. */
function formOf(value: unknown): string {
  if (typeof value === 'bigint') return 'number';
  if (typeof value !== 'object' || value === null) return typeof value;
  if (!Array.isArray(value)) return `{${Object.keys(value).toSorted().join()}}`;
  return isSteps(value, true) ? `steps ${value.map(([name]: readonly unknown[]) => name).join()}` : 'list';
}
