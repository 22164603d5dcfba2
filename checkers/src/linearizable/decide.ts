import type { History, Operations } from '../history.ts';
import type { KnownModel, Model } from '../model.ts';
import { behaviourOf, withoutOwnEquality } from './models/named.ts';
import { anyHistory, historyWith, rowsByKey, select } from '../history/table.ts';
import { groupBy } from '../tools/groups.ts';
import { Budget, type Limits, tooLarge } from '../tools/budget.ts';
import { judge } from './judge.ts';
import type { Evidence } from './judgement.ts';
import { registerSteps } from './register/steps.ts';
import { VIOLATED, UNDECIDED, zones, type Zones } from './register/zones.ts';
import { isLinearization } from './witness.ts';

/** The result for one key. Rows are those of the whole history. */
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
/** The memory that {@link zones} needs. */
const BYTES_PER_OPERATION = 100;
/**
 * A longer history is decided in about {@link PARTS} parts, each of which costs a pass over the keys. Parts of a shorter one save
 * nothing, because V8 frees their arrays only after tens of megabytes.
 */
const WHOLE_ROWS_MAX = 2 ** 19;
const PARTS = 128;
const WITNESS = 'the order reported by the system';

type RegisterActions = NonNullable<KnownModel<Operations, unknown>['register']>;

/**
 * Decides each key with the cheapest exact algorithm whose precondition it meets. Keys that the linear
 * algorithm decides come first, then the others from the shortest to the longest, so that a timeout leaves as
 * few keys as possible undecided. `witness` are the rows in the order in which they took effect according to the system.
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
  const reportedOrders = witness && groupBy(witness, (row) => history.key[row]);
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

/** Judges one object. An order that `step` does not allow was found with a wrong `equals`, which is then ignored. */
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

/** The indexes of `some` in the sorted `rows`. */
function indexesIn(rows: Int32Array, some: readonly number[]): number[] {
  const indexOf = new Map(Array.from(rows, (row, i) => [row, i]));
  return some.map((row) => indexOf.get(row) as number);
}

/** Yields the keys that zones can decide and returns the others. It takes some keys at a time, to need little memory. */
function* byZones(
  history: History,
  actions: RegisterActions,
  initial: unknown,
  context: Limits,
): Generator<KeyDecision, ReadonlySet<number>> {
  const lengths = rowsPerKey(history);
  const parts = history.length > WHOLE_ROWS_MAX ? PARTS : 1;
  const most = Math.min(context.memoryBytes / BYTES_PER_OPERATION / 2, history.length / parts);
  // Only the last part is kept. Orders and evidence of others are computed again.
  let last: Solved | undefined;
  const solved = (part: Part): Solved => {
    if (last?.part === part) return last;
    last = undefined;
    const isWhole = part.from === -1 && part.length === history.length;
    const own = isWhole ? history : historyOf(part, history);
    const found = zones(registerSteps(own, actions, initial));
    return (last = { part, found, rows: isWhole ? undefined : own.origin });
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

/** The keys `from` … `to` − 1, with `length` rows together. In the history of the part, key `first` has the number 0. */
interface Part {
  readonly from: number;
  readonly to: number;
  readonly first: number;
  readonly length: number;
}

interface Solved {
  readonly part: Part;
  readonly found: Zones;
  /** The rows of the part in the whole history, unless it is all of it. */
  readonly rows: Int32Array | undefined;
  orders?: ReadonlyMap<number, readonly number[]>;
}

/** Consecutive keys with at most `most` rows together, or with those of a single key. */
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

function historyOf({ from, to, first, length }: Part, history: History): History {
  const { key } = history;
  const rows = new Int32Array(length);
  for (let row = 0, i = 0; i < length; row++) if (key[row] >= from && key[row] < to) rows[i++] = row;
  const part = select(history, rows);
  for (let i = 0; i < length; i++) part.key[i] -= first;
  return historyWith({ ...part, keys: history.keys.slice(first, to) });
}

/** Rows of a part of a history as rows of the whole. */
function inWhole(own: readonly number[], rows: Int32Array | undefined): readonly number[] {
  return rows ? own.map((row) => rows[row]) : own;
}

/** A decision about one object, with the rows of the whole history. */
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

/** The number of rows of each key, at index key + 1. */
function rowsPerKey({ key, keys, length }: Pick<History, 'key' | 'keys' | 'length'>): Int32Array {
  const lengths = new Int32Array(keys.length + 1);
  for (let i = 0; i < length; i++) lengths[key[i] + 1]++;
  return lengths;
}
