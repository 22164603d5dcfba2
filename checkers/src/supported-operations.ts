import { balancesOf } from './invariants/bank/balances.ts';
import type { Checker, Verdict, CheckContext } from './checker.ts';
import type { History, Operation } from './history.ts';
import { answersLogSteps, isLogTransaction, logSteps } from './invariants/log/log-steps.ts';
import { valueReturned } from './linearizable/models/counter.ts';
import { print } from './linearizable/models/print.ts';
import { withOriginalIds } from './restrict-to.ts';
import { select, NEVER } from './history/table.ts';
import { canonical, decode, NOTHING } from './history/values.ts';
import { tooLarge, whyUnknown } from './tools/budget.ts';
import { verdictFrom } from './verdict-from.ts';

/**
 * # What each checker understands
 *
 * A recorded history may contain operations that the chosen model does not define, and results of another
 * form than it expects. Neither is evidence for or against the system: it may change the state in an unknown
 * way, so nothing can be concluded from the operations after it. A malformed operation is an error in the
 * file, or a sign that another model applies. An operation that failed had no effect, whatever it is.
 */

/** A condition on the input or output of an operation, and a description for error messages. */
interface Form {
  readonly matches: (value: unknown) => boolean;
  readonly description: string;
}

interface Signature {
  readonly input?: Form;
  /** The output of a successful operation. */
  readonly output?: Form;
}

const isNumber = (value: unknown): boolean => typeof value === 'number' || typeof value === 'bigint';
const isMissing = (value: unknown): boolean => value === null || value === undefined;

const PAIR: Form = {
  matches: (value) => Array.isArray(value) && value.length === 2,
  description: 'a compare-and-set of the form [expected new]',
};
/** Anything else says that it succeeded, such as `OK` or a revision. */
const SWAPPED: Form = {
  matches: (value) => value !== 0 && value !== '' && value !== 'false',
  description: 'true or false',
};
const BOOLEAN: Form = { matches: (value) => typeof value === 'boolean', description: 'true or false' };
const NUMBER: Form = { matches: isNumber, description: 'a number' };
const NUMBER_OR_NONE: Form = {
  matches: (value) => isMissing(value) || isNumber(value),
  description: 'a number',
};
/** Larger numbers are `bigint`s, which cannot be added to a `number`. */
const SUMMAND: Form = {
  matches: (value) => typeof value === 'number',
  description: 'a number (below 2⁵³, so that sums are exact)',
};
const SUMMAND_OR_NONE: Form = {
  matches: (value) => isMissing(value) || typeof value === 'number',
  description: SUMMAND.description,
};
const TIMESTAMP: Form = {
  matches: (value) => [value].flat().every(isNumber),
  description: 'a number or a list of numbers',
};
const NO_INPUT: Form = { matches: isMissing, description: 'no input, and the key as "key" or [key nil]' };
const TEXT: Form = { matches: (value) => typeof value === 'string', description: 'a text' };
const TEXT_OR_NONE: Form = {
  matches: (value) => isMissing(value) || typeof value === 'string',
  description: 'a text',
};
const isList = (value: unknown): boolean => Array.isArray(value) || ArrayBuffer.isView(value);
const LIST: Form = { matches: isList, description: 'a list of elements' };
const LIST_OR_NONE: Form = {
  matches: (value) => isMissing(value) || isList(value),
  description: 'a list of elements',
};

/** Results that are no balances, such as those of writes in a transaction, are ignored. */
const BALANCES: Form = {
  matches: (value) => {
    const balances = balancesOf(value)?.values() ?? [];
    return [...balances].every((balance) => isMissing(balance) || isNumber(balance));
  },
  description: 'the balances of accounts, such as {:a 10 :b 90}',
};

type Signatures = Readonly<Record<string, Signature>>;

const REGISTER: Signatures = { read: {}, write: {} };
const CAS_REGISTER: Signatures = { ...REGISTER, cas: { input: PAIR, output: SWAPPED } };
const LOCK: Signatures = { acquire: {}, release: {} };
const COUNTER: Signatures = {
  add: { input: SUMMAND },
  increment: { input: SUMMAND_OR_NONE },
  decrement: { input: SUMMAND_OR_NONE },
  read: { output: SUMMAND },
};
/** The operations of the workload `log`, and those of Jepsen's tests of Kafka. */
const LOG: Signatures = {
  append: {},
  read: { output: LIST_OR_NONE },
  send: {},
  poll: {},
  txn: {},
  assign: {},
  subscribe: {},
  crash: {},
  'debug-topic-partitions': {},
};
const STEPS: Signatures = { txn: {}, ...CAS_REGISTER, append: {} };
const SNAPSHOTS: Signatures = { txn: {}, ...REGISTER };

/** The operations of each checker. */
const SIGNATURES: Readonly<Record<string, Signatures>> = {
  register: REGISTER,
  'cas-register': CAS_REGISTER,
  'safe-register': CAS_REGISTER,
  'regular-register': CAS_REGISTER,
  'strongly-regular-register': CAS_REGISTER,
  staleness: CAS_REGISTER,
  'multi-register': { txn: {} },
  mutex: LOCK,
  lock: LOCK,
  set: { add: {}, remove: {}, contains: { output: BOOLEAN }, read: { output: LIST } },
  'set-full': { add: {}, remove: {}, append: {}, read: { output: LIST_OR_NONE } },
  queue: { enqueue: {}, dequeue: {} },
  'total-queue': { enqueue: {}, dequeue: {}, drain: {} },
  redelivery: { enqueue: {}, receive: {}, ack: {}, nack: {} },
  stack: { push: {}, pop: {} },
  'priority-queue': { insert: { input: NUMBER }, take: { output: NUMBER_OR_NONE } },
  'append-list': { append: {}, read: { output: LIST_OR_NONE } },
  log: LOG,
  counter: COUNTER,
  'counter-bounds': { ...COUNTER, add: { input: SUMMAND_OR_NONE } },
  kv: { get: { input: NO_INPUT, output: TEXT_OR_NONE }, put: { input: TEXT }, append: { input: TEXT } },
  'unique-ids': { generate: {} },
  timestamps: { generate: { output: TIMESTAMP } },
  bank: { transfer: {}, read: { output: BALANCES }, txn: { output: BALANCES } },
  'list-append': STEPS,
  'rw-register': STEPS,
  'linearizable-keys': STEPS,
  causal: STEPS,
  sessions: STEPS,
  sequential: STEPS,
  'long-fork': SNAPSHOTS,
  convergence: { ...CAS_REGISTER, append: {}, add: {}, remove: {}, broadcast: {} },
};

/** Operations that return nothing about the state, so that their success contradicts no other operation. */
const UPDATES = new Set(['write', 'put', 'add', 'remove', 'append', 'enqueue', 'push', 'insert', 'transfer']);

function isUpdate(history: History, id: number): boolean {
  const f = history.names[history.f[id]];
  const isStep = f === 'increment' || f === 'decrement';
  return isStep ? valueReturned(history.operation(id)) === undefined : UPDATES.has(f);
}

/** What {@link defineChecker} makes a checker of. */
export interface CheckerDefinition extends Pick<Checker, 'name' | 'isSafety'> {
  /** The names of the operations that it understands, or the name of a checker of this package that understands the same. Default: all. */
  readonly operations: readonly string[] | string | undefined;
  /** The memory that it needs. A longer history than fits is not checked. Default: the check itself observes the limit. */
  readonly bytesPerOperation?: number;
  readonly check: (history: History, context: CheckContext) => Verdict;
}

/**
 * A checker that judges only what it understands. If operations that may have taken effect are unknown to it, or malformed, the
 * verdict is `unknown` and names them, unless the rest proves a violation that they cannot excuse: one on other keys, or one that was
 * complete before they began.
 */
export function defineChecker(definition: CheckerDefinition): Checker {
  const { operations, bytesPerOperation = 0, check, ...checker } = definition;
  const name = typeof operations === 'string' ? operations : checker.name;
  const signatures =
    typeof operations === 'object' ? Object.fromEntries(operations.map((f) => [f, {}])) : SIGNATURES[name];
  const judge = (history: History, context: CheckContext): Verdict => {
    if (context === undefined) throw new TypeError('call check(events, checker), not checker.check(events)');
    const unknown = (reason: string): Verdict =>
      verdictFrom(checker.name, { reason, facts: { operations: history.length } });
    const limit = tooLarge(bytesPerOperation * history.length, context);
    if (limit !== undefined)
      return unknown(whyUnknown({ limit, after: `0 of ${history.length} operations` }));
    const problem = operations === undefined ? undefined : findMisunderstood(history, name, signatures);
    if (!problem) return check(history, context);
    const { part, rows } = unaffected(history, problem.rows, name);
    const verdict = part.length > 0 ? check(part, context) : undefined;
    return verdict?.valid === false ? withOriginalIds(verdict, rows) : unknown(problem.reason);
  };
  // Appends to logs return positions, and any operation of a model of your own may be impossible.
  const hasUpdates = typeof operations === 'string' && signatures !== LOG;
  const couldRefute = (history: History): boolean =>
    history.outcome.some((outcome, id) => outcome === 0 && !(hasUpdates && isUpdate(history, id)));
  return { ...checker, check: judge, couldRefute };
}

/** Checkers that judge each key by itself, but need the operations after a violation to confirm it. */
const BY_KEY = new Set(['set-full', 'total-queue', 'redelivery', 'convergence']);
/** Checkers for which operations of all keys, before and after, depend on each other. */
const CONNECTED = new Set(
  Object.keys(SIGNATURES).filter((name) => SIGNATURES[name] === STEPS || SIGNATURES[name] === LOG),
);

/**
 * The operations that the given rows cannot have affected: those on other keys, and those that were invoked
 * earlier. If they returned later, their result is unknown.
 */
function unaffected(
  history: History,
  by: readonly number[],
  name: string,
): { readonly part: History; readonly rows: readonly number[] } {
  const { call, key, length } = history;
  /** For each key, when it was first affected. An operation without a key affects all, and is affected by all. */
  const affected = new Int32Array(history.keys.length + 1).fill(NEVER);
  const affect = (k: number, from: number): void => void (affected[k + 1] = Math.min(affected[k + 1], from));
  for (const row of by) {
    const from = BY_KEY.has(name) ? -1 : call[row];
    affect(-1, from);
    if (key[row] >= 0) affect(key[row], from);
    else for (let k = 0; k < history.keys.length; k++) affect(k, from);
  }
  const end = (row: number): number => affected[key[row] + 1];
  const rows: number[] = [];
  if (!CONNECTED.has(name)) for (let row = 0; row < length; row++) if (call[row] < end(row)) rows.push(row);
  const part = select(history, rows);
  for (const [i, row] of rows.entries()) {
    if (part.outcome[i] !== 0 || part.return[i] < end(row)) continue;
    part.outcome[i] = 2;
    part.return[i] = NEVER;
    part.returnTime[i] = Infinity;
    part.output[i] = NOTHING;
  }
  return { part, rows };
}

/** The number of names in a reason. */
const NAMED_MAX = 5;

/** The operations that a checker does not understand, and why not. */
function findMisunderstood(
  history: History,
  checker: string,
  signatures: Signatures,
): { readonly rows: readonly number[]; readonly reason: string } | undefined {
  const names = unsupportedOperations(history, checker, signatures);
  const rows: number[] = [];
  let malformed: MalformedOperation | undefined;
  for (const found of malformedOperations(history, checker)) {
    malformed ??= found;
    rows.push(found.id);
  }
  if (names.length > 0) {
    const unsupported = new Set(names.map((name) => history.names.indexOf(name)));
    for (let id = 0; id < history.length; id++)
      if (history.outcome[id] !== 1 && unsupported.has(history.f[id])) rows.push(id);
    return { rows, reason: whyUnsupported(names, checker, signatures) };
  }
  return (
    malformed && {
      rows,
      reason: `operation ${malformed.id} has an unknown meaning: the model ${checker} expects ${malformed.expected}, found ${print(malformed.found)}`,
    }
  );
}

function whyUnsupported(operations: readonly string[], checker: string, signatures: Signatures): string {
  const names = [...new Set(operations)];
  const others = names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} others` : '';
  const known = Object.keys(signatures).join(', ');
  return `the model ${checker} has no operation ${names.slice(0, NAMED_MAX).join(', ')}${others}, so the effect is unknown; it has ${known}. Select another model, or check a history without ${names.length === 1 ? 'it' : 'them'}`;
}

/** The names of operations that took effect, or may have, and that a checker does not know. */
export function unsupportedOperations(
  history: History,
  checker: string,
  signatures: Signatures | undefined = SIGNATURES[checker],
): readonly string[] {
  if (!signatures) return [];
  const unknown = new Set([...history.names.keys()].filter((f) => !isKnown(signatures, history, f)));
  if (unknown.size === 0) return [];
  const used = new Set<number>();
  for (let id = 0; id < history.length; id++)
    if (history.outcome[id] !== 1 && unknown.has(history.f[id])) used.add(history.f[id]);
  return [...used].map((f) => history.names[f]);
}

/** In tests of transactions, every operation may consist of steps, whatever its name. */
function isKnown(signatures: Signatures, history: History, f: number): boolean {
  if (Object.hasOwn(signatures, history.names[f])) return true;
  if (signatures !== STEPS && signatures !== SNAPSHOTS) return false;
  return history.f.every(
    (name, id) => name !== f || stepsIn(decode(history.input[id], history.values)) !== undefined,
  );
}

/** An operation whose input or output a checker does not understand. */
export interface MalformedOperation {
  readonly id: number;
  /** Whether the call or the return is malformed. */
  readonly at: 'call' | 'return';
  readonly expected: string;
  readonly found: unknown;
}

/** The operations that may have taken effect, with a malformed input or output. Linear. */
export function* malformedOperations(history: History, checker: string): Generator<MalformedOperation> {
  const signatures = SIGNATURES[checker];
  if (!signatures) return;
  const { names, f, outcome, input, output, values, length } = history;
  const forms = names.map((name) => (Object.hasOwn(signatures, name) ? signatures[name] : undefined));
  const hasSteps = names.map((name) => signatures === STEPS || signatures === LOG || name === 'txn');
  if (!hasSteps.includes(true) && !forms.some((form) => form?.input || form?.output)) return;
  const contents = new KeyContents();
  for (let id = 0; id < length; id++) {
    if (outcome[id] === 1) continue;
    const name = f[id];
    const form = forms[name];
    const mismatch =
      (form?.input && findMismatch('call', decode(input[id], values), form.input)) ??
      (form?.output && outcome[id] === 0 && findMismatch('return', decode(output[id], values), form.output));
    const problem =
      mismatch || (hasSteps[name] && findMismatchOfSteps(history.operation(id), checker, contents));
    if (problem) yield { id, ...problem };
  }
  const value = contents.valueReadFromList();
  if (value) yield value;
}

/** Checks that each key holds either a list or a register. No model defines both at once. */
class KeyContents {
  readonly #contents = new Map<unknown, 'list' | 'register'>();
  /** For each key, the first read that returned a single value. */
  readonly #values = new Map<unknown, MalformedOperation>();

  add({ id, f, key, input, output, outcome }: Operation): Mismatch | undefined {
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

  /** A read that returned a single value, although its key is a list. */
  valueReadFromList(): MalformedOperation | undefined {
    return [...this.#values].find(([key]) => this.#contents.get(key) === 'list')?.[1];
  }
}

type Mismatch = Omit<MalformedOperation, 'id'>;

function findMismatch(at: Mismatch['at'], found: unknown, form: Form): Mismatch | undefined {
  if (form.matches(found)) return undefined;
  return { at, expected: at === 'call' ? form.description : `the result to be ${form.description}`, found };
}

function findMismatchOfSteps(
  operation: Operation,
  checker: string,
  contents: KeyContents,
): Mismatch | undefined {
  const signatures = SIGNATURES[checker];
  if (signatures === LOG) return findLogMismatch(operation);
  return (
    findStepMismatch(operation, checker === 'multi-register' ? REGISTER_STEPS : WRITES) ??
    (signatures === STEPS ? contents.add(operation) : undefined)
  );
}

function findLogMismatch(operation: Operation): Mismatch | undefined {
  const { f, input, output, outcome } = operation;
  if (!isLogTransaction(input))
    return ['send', 'poll', 'txn'].includes(f)
      ? { at: 'call', expected: 'steps of the form [:send key value] or [:poll]', found: input }
      : undefined;
  if (!logSteps(input, false))
    return { at: 'call', expected: 'each step to be [:send key value] or [:poll]', found: input };
  if (outcome !== 'ok' || isMissing(output) || answersLogSteps(operation)) return undefined;
  return {
    at: 'return',
    expected: 'the results [:send key [offset value]] and [:poll {key [[offset value]]}] of the steps',
    found: output,
  };
}

type Step = readonly [f: unknown, key?: unknown, value?: unknown];

/** The steps of a transaction. `undefined` if a value is not a list of lists. */
function stepsIn(value: unknown): readonly Step[] | undefined {
  return Array.isArray(value) && value.every((step) => Array.isArray(step) && typeof step[0] === 'string')
    ? value
    : undefined;
}

const READS: readonly unknown[] = ['r', 'read'];
const REGISTER_STEPS: readonly unknown[] = ['w', 'write'];
const WRITES: readonly unknown[] = [...REGISTER_STEPS, 'a', 'append'];

/** Finds an unknown step, and a result that does not answer the steps that were requested. */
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
  for (const [at, steps] of [
    ['call', requested],
    ['return', answered],
  ] as const)
    for (const step of steps ?? [])
      if ((!READS.includes(step[0]) && !writes.includes(step[0])) || step.length < 2)
        return {
          at,
          expected: `each step to be [:r key]${writes === WRITES ? ', [:w key value] or [:append key element]' : ' or [:w key value]'}`,
          found: step,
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

/** Whether a step of a result belongs to the step that was requested. Only a read may return another value. */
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
