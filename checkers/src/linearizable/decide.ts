import type { History, Operations } from '../history.ts';
import type { KnownModel, Model } from '../model.ts';
import { behaviourOf, withoutOwnEquality } from './models/named.ts';
import { anyHistory, gather, rowsByKey, select, selectKeys } from '../history/table.ts';
import { Budget, type Limits, tooLarge } from '../tools/budget.ts';
import { judge } from './judge.ts';
import type { Evidence } from './judgement.ts';
import { registerSteps, type RegisterColumns } from './register/steps.ts';
import { VIOLATED, UNDECIDED, zones, type Zones } from './register/zones.ts';
import { isLinearization } from './witness.ts';

/**
 * The result of checking one key for linearizability. Operations are identified by their indexes in the whole history.
 */
export type KeyDecision = {
  readonly key: number;
  readonly length: number;
  readonly algorithm: string;
  readonly explored: number;
} & (
  | { readonly valid: true; order(): readonly number[] }
  | { readonly valid: false; evidence(): Evidence }
  | { readonly valid: 'unknown'; readonly reason: string; readonly reached: number }
);

const ZONES = 'zones (every value is written once)';
/** The memory that the {@link zones} algorithm needs per operation, in bytes. */
const BYTES_PER_OPERATION = 100;
/**
 * The maximum number of operations in a history that is checked in one piece, which takes half as long as checking it in
 * batches. To save memory, a longer history is split into at most about {@link PARTS} batches of keys, each of which
 * costs a pass over the column of keys. A batch may always have {@link PART_ROWS} operations.
 */
const WHOLE_ROWS_MAX = 2 ** 21;
const PARTS = 64;
const PART_ROWS = 2 ** 18;
const WITNESS = 'the order reported by the system';

type RegisterActions = NonNullable<KnownModel<Operations, unknown>['register']>;

/**
 * Decides whether each key is linearizable, using the cheapest exact algorithm whose precondition the key meets. Keys
 * that the linear-time algorithm can decide are checked first. The others follow in order of history length, so that a
 * timeout leaves as few keys as possible undecided. `witness` lists the operations in the order in which the system
 * claims that they took effect.
 */
export function* decide<Ops extends Operations, State>(
  history: History<Ops>,
  model: Model<Ops, State>,
  context: Limits,
  witness?: readonly number[],
): Generator<KeyDecision> {
  const { register } = behaviourOf(model);
  const undecided = register && (yield* byZones(anyHistory(history), register, model.initial, context));
  if (undecided?.size === 0) return;
  const objects = rowsByKey(history).filter(({ key }) => undecided?.has(key) ?? true);
  const reportedOrders = witness && Map.groupBy(witness, (row) => history.key[row]);
  for (const { key, rows } of objects.toSorted((a, b) => a.rows.length - b.rows.length)) {
    const object = rows.length === history.length ? history : select(history, rows);
    const reported = reportedOrders?.get(key);
    if (reported && isLinearization(indexesIn(rows, reported), object, model)) {
      yield { key, length: rows.length, algorithm: WITNESS, explored: 0, valid: true, order: () => reported };
      continue;
    }

    yield decisionInWhole(
      { key, length: rows.length, explored: 0, ...judgeAndConfirm(object, model, context) },
      rows,
    );
  }
}

/**
 * Returns the part of a register history that may not be linearizable, which consists of all keys that the zones
 * algorithm does not prove linearizable. It takes linear time.
 */
export function doubtfulKeys(history: History, actions: RegisterActions, context: Limits): History {
  const proven = new Set<number>();
  for (const { key, valid } of byZones(history, actions, null, context)) if (valid === true) proven.add(key);
  return selectKeys(history, (key) => !proven.has(key));
}

/**
 * Checks one object, and confirms a legal order by replaying it. If the model's `step` does not allow the order, then
 * its `equals` is wrong, and the check is rerun without `equals`.
 */
function judgeAndConfirm<Ops extends Operations, State>(
  object: History<Ops>,
  model: Model<Ops, State>,
  context: Limits,
): ReturnType<typeof judge> {
  const judged = judge(object, model, new Budget(context));
  const plain = withoutOwnEquality(model);
  if (plain === model || judged.valid !== true || isLinearization(judged.order(), object, plain))
    return judged;
  const confirmed = judge(object, plain, new Budget(context));
  return {
    ...confirmed,
    algorithm: `${confirmed.algorithm}, without the model’s \`equals\`, which contradicts its \`step\``,
  };
}

/** For each number in `some`, returns its index in the sorted array `rows`. */
function indexesIn(rows: Int32Array, some: readonly number[]): number[] {
  const indexOf = new Map(Array.from(rows, (row, i) => [row, i]));
  return some.map((row) => indexOf.get(row) as number);
}

/**
 * Yields a decision for each key that the zones algorithm can decide, and returns the remaining keys. It processes a
 * batch of keys at a time to limit memory use.
 */
function* byZones(
  history: History,
  actions: RegisterActions,
  initial: unknown,
  context: Limits,
): Generator<KeyDecision, ReadonlySet<number>> {
  const lengths = rowsPerKey(history);
  const most = Math.min(
    context.memoryBytes / BYTES_PER_OPERATION / 2,
    history.length > WHOLE_ROWS_MAX ? Math.max(PART_ROWS, history.length / PARTS) : history.length,
  );
  // The keys are checked in batches, and only the result for the most recent batch is cached. If the caller asks for
  // the legal order or the violation of a key in another batch, that batch is checked again.
  let last: Solved | undefined;
  const solved = (part: Part): Solved => {
    if (last?.part === part) return last;
    last = undefined;
    const isWhole = part.from === -1 && part.length === history.length;
    const rows = isWhole ? undefined : rowsOf(part, history.key);
    const found = zones(registerSteps(rows ? columnsOf(part, history, rows) : history, actions, initial));
    return (last = { part, found, rows });
  };
  const undecided = new Set<number>();
  for (const part of partsOf(lengths, most)) {
    const reason = tooLarge(BYTES_PER_OPERATION * part.length, context);
    for (let key = part.from; key < part.to; key++) {
      const common = { key, length: lengths[key + 1], algorithm: ZONES, explored: 0 };
      if (common.length === 0) continue;
      const own = key - part.first;
      const order = (): readonly number[] => {
        const one = solved(part);
        return inWhole((one.orders ??= one.found.order()).get(own) ?? [], one.rows);
      };
      const evidence = (): Evidence => {
        const { found, rows } = solved(part);
        const shown = found.evidence(own);
        return { ...shown, rows: inWhole(shown.rows, rows) };
      };
      if (reason !== undefined) yield { ...common, valid: 'unknown', reason, reached: 0 };
      else if (solved(part).found.answers[own + 1] === UNDECIDED) undecided.add(key);
      else if (solved(part).found.answers[own + 1] === VIOLATED) yield { ...common, valid: false, evidence };
      else yield { ...common, valid: true, order };
    }
  }
  return undecided;
}

/**
 * A batch of consecutive keys, from `from` up to but not including `to`, which have `length` operations in total. In
 * the batch's own history, the keys are renumbered so that key `first` becomes 0.
 */
interface Part {
  readonly from: number;
  readonly to: number;
  readonly first: number;
  readonly length: number;
}

interface Solved {
  readonly part: Part;
  readonly found: Zones;
  /**
   * Maps the index of an operation in this batch of keys to its index in the whole history. It is undefined if the
   * batch is the whole history.
   */
  readonly rows: Int32Array | undefined;
  orders?: ReadonlyMap<number, readonly number[]>;
}

/**
 * Splits the keys into batches of consecutive keys with at most `most` operations in total. A key with more operations
 * than that forms a batch of its own.
 */
function* partsOf(lengths: Int32Array, most: number): Generator<Part> {
  for (let from = -1, to = -1; to + 1 < lengths.length; from = to) {
    let length = 0;
    while (
      to + 1 < lengths.length &&
      (length === 0 || lengths[to + 1] === 0 || length + lengths[to + 1] <= most)
    )
      length += lengths[++to];
    yield { from, to, first: Math.max(0, from), length };
  }
}

/** Returns the indexes of the operations on the keys of a batch. */
function rowsOf({ from, to, length }: Part, key: Int32Array): Int32Array {
  const rows = new Int32Array(length);
  for (let row = 0, i = 0; i < length; row++) {
    rows[i] = row;
    // This adds 1 if the key is in the batch. A branch would be slower, because the processor cannot predict it.
    i += ((key[row] - to) & ~(key[row] - from)) >>> 31;
  }
  return rows;
}

/** Copies the given rows of a batch, but only from the columns that the zones algorithm reads. */
function columnsOf({ to, first }: Part, history: History, rows: Int32Array): RegisterColumns {
  const key = gather(history.key, rows);
  for (let i = 0; i < key.length; i++) key[i] -= first;
  return {
    length: rows.length,
    names: history.names,
    keys: history.keys.slice(first, to),
    values: history.values,
    key,
    f: gather(history.f, rows),
    outcome: gather(history.outcome, rows),
    call: gather(history.call, rows),
    return: gather(history.return, rows),
    input: gather(history.input, rows),
    output: gather(history.output, rows),
  };
}

/** Converts the indexes of operations in a subset of a history to their indexes in the whole history. */
function inWhole(own: readonly number[], rows: Int32Array | undefined): readonly number[] {
  return rows ? own.map((row) => rows[row]) : own;
}

/** Converts a decision about one object so that it identifies operations by their indexes in the whole history. */
function decisionInWhole(decision: KeyDecision, rows: Int32Array): KeyDecision {
  if (decision.valid === true) return { ...decision, order: () => inWhole(decision.order(), rows) };
  if (decision.valid === 'unknown') return decision;
  const evidence = (): Evidence => {
    const { rows: own, closed, blockedAt } = decision.evidence();
    return {
      rows: inWhole(own, rows),
      closed,
      ...(blockedAt !== undefined && { blockedAt: rows[blockedAt] }),
    };
  };
  return { ...decision, evidence };
}

/** Counts the operations on each key. The count for a key is stored at index key + 1. */
function rowsPerKey({ key, keys, length }: Pick<History, 'key' | 'keys' | 'length'>): Int32Array {
  const lengths = new Int32Array(keys.length + 1);
  for (let i = 0; i < length; i++) lengths[key[i] + 1]++;
  return lengths;
}
