import { printJson } from '../exact-json.ts';
import { UNKNOWN_CALL_TIME } from '../history/format/missing-calls.ts';
import type { History, Key } from '../history.ts';
import { FAIL, INFO, OK } from '../history/outcome-codes.ts';
import { decode, keyOf } from '../history/values.ts';
import type { Transactions } from './columns.ts';
import { confirmedCas } from './confirmed-cas.ts';
import { TransactionsBuilder } from './builder.ts';

/** One step of a transaction: `['append', key, element]`, `['w', key, value]`, or `['r', key, result]`. */
export type MicroOperation = readonly [f: string, key: Key, value?: unknown];

/** The operations of a workload of transactions. The output is the input with the results of its reads. */
export type TransactionOperations = {
  readonly txn: { readonly in: readonly MicroOperation[]; readonly out: readonly MicroOperation[] };
};

/**
 * Converts a history into transactions:
 *
 * - Operations with lists of micro-operations are transactions.
 * - `read` or `get`, `write` or `put`, `delete` and `append` are transactions of one step. A delete writes `null`.
 * - A successful `cas` is a read and a write. A refused one is a read of any other value than it expected. One of unknown
 *   outcome counts as successful if its value was read (see {@link confirmedCas}), and otherwise requires its expected
 *   value if it took effect.
 *
 * Other operations are ignored. Linear.
 */
export function transactionsOf(history: History, contents?: Contents): Transactions {
  const builder = new TransactionsBuilder();
  // Deriving the contents takes a pass over the history, and they matter only for arrays.
  const add = (step: MicroOperation, known: boolean): void =>
    addStep(builder, step, known, Array.isArray(step[2]) ? (contents ?? contentsOf(history)) : 'registers');
  const txns = confirmedCas(history);
  for (const row of history) {
    const committed = row.outcome === 'ok' || txns.has(row.id);
    const outcome = committed ? OK : row.outcome === 'fail' ? FAIL : INFO;
    const known = stepsOf(row.f, row.key, row.input, row.output, outcome === OK);
    // A step that did not happen has no effect, whatever it is.
    const steps = outcome === FAIL ? known?.filter(([f]) => STEPS.includes(f)) : known;
    if (!steps) continue;
    if (row.callTime === UNKNOWN_CALL_TIME) builder.begin(row.id, row.session, outcome);
    else
      builder.begin(row.id, row.session, outcome, row.call, row.return < Infinity ? row.return : undefined);
    const [first, ...others] = steps;
    if (!first && row.f === 'cas' && row.output === false)
      builder.refuse(row.key ?? UNNAMED_KEY, (row.input as readonly unknown[])[0]);
    else if (first && outcome === INFO && row.f === 'cas') {
      builder.require(first[1], (row.input as readonly unknown[])[0]);
      for (const step of others) add(step, false);
    } else for (const step of steps) add(step, outcome === OK);
  }
  return { ...builder.finish(), callTime: history.callTime, node: history.node };
}

const STEPS: readonly string[] = ['r', 'read', 'w', 'write', 'a', 'append'];

/** What the keys hold. An array that was read is a whole list, or one value of a register. */
export type Contents = 'lists' | 'registers';

/**
 * Derives the contents of the keys: lists if any step appends, or if none writes and a read returned an
 * array. Linear.
 */
export function contentsOf(history: History): Contents {
  let contents = knownContents.get(history);
  if (contents === undefined) knownContents.set(history, (contents = deriveContents(history)));
  return contents;
}

const knownContents = new WeakMap<History, Contents>();

function deriveContents({ names, input, output, values }: History): Contents {
  if (names.includes('append')) return 'lists';
  let writes = names.some((name) => ['write', 'put', 'cas'].includes(name));
  let readsArrays = false;
  for (const column of [input, output])
    for (const code of column) {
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
 * Adds one step. `known` says whether reads include their result. Throws an `Error` for an unknown step name.
 */
export function addStep(
  builder: TransactionsBuilder,
  step: MicroOperation,
  known: boolean,
  contents: Contents = 'lists',
): void {
  const [f, key, value] = step;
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

/** The name of the object in explanations, if operations have no key. */
const UNNAMED_KEY = 'the object';

/** The steps of an operation. `undefined` if it is neither a transaction nor a single step. */
export function stepsOf(
  f: string,
  key: Key | undefined,
  input: unknown,
  output: unknown,
  ok: boolean,
): readonly MicroOperation[] | undefined {
  if (ok && isSteps(output) && (f === 'txn' || isSteps(input))) return within(key, output);
  // Without a result, nothing is known of what its reads returned.
  if (isSteps(input))
    return within(
      key,
      ok ? input.map(([name, of, value]) => (name.startsWith('r') ? [name, of] : [name, of, value])) : input,
    );
  const object = key ?? UNNAMED_KEY;
  if (f === 'read') return [['r', object, ok ? (output ?? null) : undefined]];
  if (f === 'write') return [['w', object, input]];
  // Some stores answer a get of a missing key with an empty text.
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

/** Transactions with different keys are independent, like all operations. So the key `x` of a step in one with the key `t` becomes `t.x`. */
function within(key: Key | undefined, steps: readonly MicroOperation[]): readonly MicroOperation[] {
  return key === undefined ? steps : steps.map(([f, of, value]) => [f, `${key}.${keyOf(of)}`, value]);
}

function isSteps(value: unknown): value is readonly MicroOperation[] {
  return Array.isArray(value) && value.every((step) => Array.isArray(step) && typeof step[0] === 'string');
}
