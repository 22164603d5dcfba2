import { printJson } from '../exact-json.ts';
import { UNKNOWN_CALL_TIME } from '../history/format/missing-calls.ts';
import type { History, Key } from '../history.ts';
import { FAIL, INFO, OK } from '../history/outcome-codes.ts';
import { NEVER } from '../history/table.ts';
import { decode, keyOf } from '../history/values.ts';
import type { Transactions } from './columns.ts';
import { confirmedCas } from './confirmed-cas.ts';
import { TransactionsBuilder } from './builder.ts';

/** One step of a transaction: `['append', key, element]`, `['w', key, value]`, or `['r', key, result]`. */
export type MicroOperation = readonly [f: string, key: Key, value?: unknown];

/**
 * The operations of a transactional workload. The output of a transaction is its input with the results of the reads
 * filled in.
 */
export type TransactionOperations = {
  readonly txn: { readonly in: readonly MicroOperation[]; readonly out: readonly MicroOperation[] };
};

/**
 * Converts a history into transactions, in linear time:
 *
 * - An operation with a list of micro-operations becomes a transaction with those steps.
 * - `read` or `get`, `write` or `put`, `delete` and `append` become transactions with a single step. A delete writes
 *   `null`.
 * - A successful `cas` becomes a read and a write, and a rejected one becomes a read of any value other than the
 *   expected one. A `cas` with an unknown outcome counts as successful if its new value was read (see
 *   {@link confirmedCas}). Otherwise, it must have found its expected value if it took effect.
 *
 * All other operations are ignored.
 */
export function transactionsOf(history: History, contents?: Contents): Transactions {
  const builder = new TransactionsBuilder();
  // Determining whether the keys hold lists takes a pass over the history, so do it only when a step's value is an
  // array.
  const add = (step: MicroOperation, known: boolean): void =>
    addStep(builder, step, known, Array.isArray(step[2]) ? (contents ?? contentsOf(history)) : 'registers');
  const txns = confirmedCas(history);
  const { names, keys, values, session, call, return: returned, callTime } = history;
  for (let id = 0; id < history.length; id++) {
    const f = names[history.f[id]];
    const key = history.key[id] < 0 ? undefined : keys[history.key[id]];
    const input = decode(history.input[id], values);
    const output = decode(history.output[id], values);
    const outcome = history.outcome[id] === INFO && txns.has(id) ? OK : history.outcome[id];
    const known = stepsOf(f, key, input, output, outcome === OK);
    // A failed transaction has no effect, so any unrecognized steps in it can be dropped.
    const steps = outcome === FAIL ? known?.filter(([name]) => STEPS.includes(name)) : known;
    if (!steps) continue;
    if (callTime[id] === UNKNOWN_CALL_TIME) builder.begin(id, session[id], outcome);
    else builder.begin(id, session[id], outcome, call[id], returned[id] === NEVER ? undefined : returned[id]);
    if (steps.length === 0 && f === 'cas' && output === false)
      builder.refuse(key ?? UNNAMED_KEY, (input as readonly unknown[])[0]);
    else if (steps.length > 0 && outcome === INFO && f === 'cas') {
      builder.require(steps[0][1], (input as readonly unknown[])[0]);
      for (const step of steps.slice(1)) add(step, false);
    } else for (let i = 0; i < steps.length; i++) add(steps[i], outcome === OK);
  }
  return { ...builder.finish(), callTime: history.callTime, node: history.node };
}

const STEPS: readonly string[] = ['r', 'read', 'w', 'write', 'a', 'append'];

/**
 * Whether the keys of a history hold lists or registers. If a read returns an array, this determines whether the array
 * is a whole list or the single value of a register.
 */
export type Contents = 'lists' | 'registers';

/**
 * Determines whether the keys of a history hold lists or registers, in linear time. They hold lists if any step
 * appends, or if no step writes and some read returned an array.
 */
export function contentsOf(history: History): Contents {
  let contents = knownContents.get(history);
  if (contents === undefined) knownContents.set(history, (contents = deriveContents(history)));
  return contents;
}

const knownContents = new WeakMap<History, Contents>();

function deriveContents({ names, input, output, values }: History): Contents {
  if (names.includes('append')) return 'lists';
  // Packed steps keep their names in the dictionary, so if it mentions no append, the first write settles the question.
  const mayAppend = values.some((value) => value === 'a' || value === 'append' || isSteps(value));
  let writes = names.some((name) => ['write', 'put', 'cas'].includes(name));
  let readsArrays = false;
  for (const column of [input, output])
    for (const code of column) {
      if (writes && !mayAppend) return 'registers';
      const steps = decode(code, values);
      if (!isSteps(steps)) continue;
      readsArrays ||= column === output && steps.length === 0;
      for (const [f, , value] of steps) {
        if (f === 'a' || f === 'append') return 'lists';
        writes ||= f.startsWith('w');
        readsArrays ||= f.startsWith('r') && Array.isArray(value);
      }
    }
  return readsArrays && !writes ? 'lists' : 'registers';
}

/**
 * Adds one step to the current transaction of `builder`. `known` says whether read steps include their result. Throws
 * an `Error` if the name of the step is not recognized.
 */
export function addStep(
  builder: TransactionsBuilder,
  step: MicroOperation,
  known: boolean,
  contents: Contents = 'lists',
): void {
  const { 0: f, 1: key, 2: value } = step;
  switch (f) {
    case 'a':
    case 'append':
      return builder.append(key, value);
    case 'w':
    case 'write':
      return builder.write(key, value);
    case 'r':
    case 'read':
      if (!known || value === undefined) return builder.unread(key);
      return contents === 'lists' && Array.isArray(value)
        ? builder.list(key, value as unknown[])
        : builder.read(key, value);
    default:
      throw new Error(`a transaction's step is "r", "w" or "append", found ${printJson(f)}`);
  }
}

/** The name by which explanations refer to the object if the operations have no key. */
const UNNAMED_KEY = 'the object';

/**
 * Returns the steps that an operation consists of, or `undefined` if it is neither a transaction nor equivalent to a
 * single step.
 */
export function stepsOf(
  f: string,
  key: Key | undefined,
  input: unknown,
  output: unknown,
  ok: boolean,
): readonly MicroOperation[] | undefined {
  if (ok && isSteps(output) && (f === 'txn' || isSteps(input))) return within(key, output);
  // The operation has no usable output, so the results of its reads are unknown.
  if (isSteps(input))
    return within(
      key,
      ok ? input.map(([name, of, value]) => (name.startsWith('r') ? [name, of] : [name, of, value])) : input,
    );
  const object = key ?? UNNAMED_KEY;
  if (f === 'read') return [['r', object, ok ? (output ?? null) : undefined]];
  if (f === 'write') return [['w', object, input]];
  // Some stores return an empty string for a get of a missing key.
  if (f === 'get') return [['r', object, ok ? (output === '' ? null : (output ?? null)) : undefined]];
  if (f === 'put') return [['w', object, input === '' ? null : input]];
  if (f === 'delete') return [['w', object, null]];
  if (f === 'append') return [['append', object, input]];
  if (f === 'cas' && Array.isArray(input))
    return ok && output === false
      ? []
      : [
          ['r', object, ok ? input[0] : undefined],
          ['w', object, input[1]],
        ];
  return undefined;
}

/**
 * Qualifies the keys of a transaction's steps with the key of the transaction itself, so that key `x` in a transaction
 * on key `t` becomes `t.x`. Like all operations, transactions on different keys are independent.
 */
function within(key: Key | undefined, steps: readonly MicroOperation[]): readonly MicroOperation[] {
  return key === undefined ? steps : steps.map(([f, of, value]) => [f, `${key}.${keyOf(of)}`, value]);
}

function isSteps(value: unknown): value is readonly MicroOperation[] {
  return Array.isArray(value) && value.every((step) => Array.isArray(step) && typeof step[0] === 'string');
}
