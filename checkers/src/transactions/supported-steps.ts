/** Defines and validates the steps that the checkers accept in transactions on registers and lists. */
import type { CheckerDescription, MalformedOperation, Signatures } from '../checker-description.ts';
import {
  ADD,
  BOOLEAN,
  isMissing,
  LIST,
  orNone,
  PUT,
  READ,
  stepsIn,
  TRANSACTION,
  UPDATE,
  WRITE,
  type Step,
} from '../forms.ts';
import type { History, Key, Operation } from '../history.ts';
import { FAIL } from '../history/outcome-codes.ts';
import { UNKNOWN_CALL_TIME } from '../history/format/missing-calls.ts';
import { canonical } from '../history/values.ts';
import { SUMMAND } from '../linearizable/models/counter.ts';
import { CAS_REGISTER } from '../linearizable/models/register.ts';
import { mismatches, type Mismatch } from '../supported-operations.ts';
import type { Level } from './levels.ts';

const READS: readonly unknown[] = ['r', 'read'];
const REGISTER_STEPS: readonly unknown[] = ['w', 'write'];
const WRITES: readonly unknown[] = [...REGISTER_STEPS, 'a', 'append'];

/**
 * The part of the checker description that all transaction checkers share. A plain operation counts as a transaction
 * with one step.
 */
export const OF_TRANSACTIONS: Omit<CheckerDescription, 'id'> = {
  operations: { txn: TRANSACTION, ...CAS_REGISTER, append: ADD },
  takesSteps: true,
  excusable: 'all',
  *findMalformed(history) {
    // Without appends, no key holds a list, so it is enough to examine the transactions.
    if (!mayAppend(history)) return yield* mayHaveSteps(history) ? malformedSteps(history) : [];
    const contents = new KeyContents();
    yield* mismatches(history, (operation) => findStepMismatch(operation, WRITES) ?? contents.add(operation));
    const value = contents.valueReadFromList();
    if (value) yield value;
  },
};

/** Returns false if the names and the dictionary of values show that no operation or step is an append. */
function mayAppend({ names, values }: History): boolean {
  const isAppend = (name: unknown): boolean => name === 'a' || name === 'append';
  return names.some(isAppend) || values.some((value) => isAppend(value) || stepsIn(value) !== undefined);
}

/** Returns false if no operation is a transaction, provided that the dictionary of values contains no steps. */
function mayHaveSteps({ names, values }: History): boolean {
  return names.includes('txn') || values.lists !== undefined;
}

/** The operations that are specific to sets and counters. Both types also have `read`. */
const COLLECTION_OPERATIONS: Signatures = {
  add: PUT,
  remove: PUT,
  contains: { output: BOOLEAN },
  increment: { ...UPDATE, input: orNone(SUMMAND) },
  decrement: { ...UPDATE, input: orNone(SUMMAND) },
};

/**
 * The checker description that the session-based models share. It extends {@link OF_TRANSACTIONS} with the operations
 * of key-value stores, sets and counters.
 */
export const OF_SESSIONS: Omit<CheckerDescription, 'id'> = {
  ...OF_TRANSACTIONS,
  operations: {
    ...OF_TRANSACTIONS.operations,
    get: READ,
    put: WRITE,
    delete: { ...UPDATE, input: { matches: isMissing, description: 'a delete without a value' } },
    ...COLLECTION_OPERATIONS,
  },
  findMalformed: (history) =>
    hasCollections(history)
      ? malformedCollections(history)
      : (OF_TRANSACTIONS.findMalformed?.(history) ?? []),
};

/** Returns whether the history contains an operation on a set or a counter that may have taken effect. */
export function hasCollections({ names, f, outcome }: History): boolean {
  const isOfCollection = names.map((name) => Object.hasOwn(COLLECTION_OPERATIONS, name));
  return isOfCollection.includes(true) && f.some((name, id) => isOfCollection[name] && outcome[id] !== FAIL);
}

/**
 * Returns the keys that hold counters. A key is a counter if it is incremented or decremented, or if a read of it
 * returned a number. In a history of sets and counters, all other keys hold sets.
 */
export function keysOfCounters(history: History): ReadonlySet<Key | undefined> {
  const keys = new Set<Key | undefined>();
  for (const { f, key, output } of history)
    if (f === 'increment' || f === 'decrement' || (f === 'read' && typeof output === 'number')) keys.add(key);
  return keys;
}

function malformedCollections(history: History): Iterable<MalformedOperation> {
  const counters = keysOfCounters(history);
  return mismatches(history, ({ f, key, input, output }): Mismatch | undefined => {
    if (f !== 'read' && !Object.hasOwn(COLLECTION_OPERATIONS, f))
      return {
        at: 'call',
        expected: 'only set and counter operations in a history with add or increment',
        found: f,
      };
    const form = counters.has(key) ? SUMMAND : LIST;
    if (f === 'read')
      return isMissing(output) || form.matches(output)
        ? undefined
        : { at: 'return', expected: `a read to return ${form.description}`, found: output };
    if (form === SUMMAND && (f === 'remove' || f === 'contains' || (f === 'add' && !form.matches(input))))
      return { at: 'call', expected: 'a counter to be read, or changed by a number', found: [f, input] };
    return undefined;
  });
}

const AS_REGISTER: ReadonlyMap<string, string> = new Map([
  ['get', 'read'],
  ['put', 'write'],
  ['delete', 'write'],
]);

/**
 * Finds the malformed `txn` operations. An operation is malformed if it has a step other than a read, a write or an
 * append, or if its result does not match the requested steps.
 */
export function malformedTransactions(history: History): Iterable<MalformedOperation> {
  return mismatches(history, (operation) => findStepMismatch(operation, WRITES), 'txn');
}

/** Like {@link malformedTransactions}, but also examines other operations whose input is a list of steps. */
export function malformedSteps(history: History): Iterable<MalformedOperation> {
  return mismatches(history, (operation) => findStepMismatch(operation, WRITES));
}

/** Like {@link malformedTransactions}, but also treats appends as malformed. */
export function malformedRegisterTransactions(history: History): Iterable<MalformedOperation> {
  return mismatches(history, (operation) => findStepMismatch(operation, REGISTER_STEPS), 'txn');
}

/**
 * Returns the strongest isolation level that can be checked for a history. If the calls were not recorded, the
 * real-time order is unknown, so strict serializability cannot be checked.
 */
export function strongestLevel(history: History): Level {
  return history.callTime.includes(UNKNOWN_CALL_TIME) ? 'serializable' : 'strict serializable';
}

/** Verifies that each key is used either as a list or as a register, because no model defines a key that is both. */
class KeyContents {
  readonly #contents = new Map<unknown, 'list' | 'register'>();
  /** For each key, the first read that returned a single value rather than a list. */
  readonly #values = new Map<unknown, MalformedOperation>();

  add({ id, f: called, key, input, output, outcome }: Operation): Mismatch | undefined {
    const f = AS_REGISTER.get(called) ?? called;
    const answered = outcome === 'ok' ? stepsIn(output) : undefined;
    const steps =
      stepsIn(input) || answered
        ? (answered ?? stepsIn(input))
        : [[f, key, f === 'read' ? output : input] as const];
    for (const [name, of, value] of steps ?? []) {
      if (READS.includes(name)) {
        if (outcome === 'ok' && !isMissing(value) && !Array.isArray(value) && !this.#values.has(of))
          this.#values.set(of, {
            id,
            at: 'return',
            expected: 'a read of a list to return a list',
            found: value,
          });
        continue;
      }
      if (name !== 'cas' && !WRITES.includes(name)) continue;
      const found = name === 'a' || name === 'append' ? 'list' : 'register';
      const known = this.#contents.get(of);
      if (known === undefined) this.#contents.set(of, found);
      else if (known !== found)
        return { at: 'call', expected: 'each key to be either written or appended to', found: [name, of] };
    }
    return undefined;
  }

  /** Returns a read that returned a single value even though its key holds a list, if there is one. */
  valueReadFromList(): MalformedOperation | undefined {
    return [...this.#values].find(([key]) => this.#contents.get(key) === 'list')?.[1];
  }
}

/**
 * Checks a transaction for an unrecognized step, and for a result that does not match the steps that were requested.
 */
function findStepMismatch(
  { f, input, output, outcome }: Operation,
  writes: readonly unknown[],
): Mismatch | undefined {
  const requested = stepsIn(input);
  const answered = outcome === 'ok' ? stepsIn(output) : undefined;
  if (f === 'txn') {
    if (!requested && !(isMissing(input) && answered))
      return { at: 'call', expected: 'a transaction to be a list of steps', found: input };
    if (outcome === 'ok' && !answered && !isMissing(output))
      return { at: 'return', expected: 'the result to be the list of steps', found: output };
  } else if (!requested || requested.length === 0) return undefined;
  const isUnknown = (step: Step): boolean =>
    (!READS.includes(step[0]) && !writes.includes(step[0])) || step.length < 2;
  const inCall = requested?.find(isUnknown);
  const unknown = inCall ?? answered?.find(isUnknown);
  if (unknown)
    return {
      at: inCall ? 'call' : 'return',
      expected: `each step to be [:r key]${writes === WRITES ? ', [:w key value] or [:append key element]' : ' or [:w key value]'}`,
      found: unknown,
    };
  if (!requested || !answered) return undefined;
  if (requested.length !== answered.length)
    return {
      at: 'return',
      expected: `the result to have the ${requested.length} steps of the call`,
      found: output,
    };
  for (const [i, step] of requested.entries())
    if (!isAnswer(step, answered[i]))
      return { at: 'return', expected: `the result of ${canonical(step)}`, found: answered[i] };
  return undefined;
}

/**
 * Returns whether a step in a transaction's result corresponds to the step that was requested. Only a read may come
 * back with a different value.
 */
function isAnswer([f, key, value]: Step, [answeredF, answeredKey, answeredValue]: Step): boolean {
  return (
    READS.includes(f) === READS.includes(answeredF) &&
    isSame(key, answeredKey) &&
    (READS.includes(f) || isMissing(value) || isSame(value, answeredValue))
  );
}

function isSame(a: unknown, b: unknown): boolean {
  return a === b || canonical(a) === canonical(b);
}
