import type { History, Operations } from '../history.ts';
import type { KnownModel, Model } from '../model.ts';
import { behaviourOf, withoutOwnEquality } from './models/named.ts';
import { anyHistory, rowsByKey, select } from '../history/table.ts';
import { groupBy } from '../tools/groups.ts';
import { Budget, type Limits, tooLarge } from '../tools/budget.ts';
import { judge } from './judge.ts';
import type { Evidence } from './judgement.ts';
import { registerSteps } from './register/steps.ts';
import { VIOLATED, UNDECIDED, zones } from './register/zones.ts';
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
  const undecided = register && (yield* byZones(history, register, model.initial, context));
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

    yield inWhole(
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

/** Yields the keys that zones can decide and returns the others. If the memory does not suffice for all keys, it takes some at a time. */
function* byZones<Ops extends Operations>(
  history: History<Ops>,
  actions: RegisterActions,
  initial: unknown,
  context: Limits,
): Generator<KeyDecision, ReadonlySet<number>> {
  const most = context.memoryBytes / BYTES_PER_OPERATION;
  const undecided = new Set<number>();
  for (const rows of history.length <= most ? [undefined] : partsOf(history, most / 2)) {
    const part = anyHistory(rows ? select(history, rows) : history);
    const reason = tooLarge(BYTES_PER_OPERATION * part.length, context);
    const found = reason === undefined ? zones(registerSteps(part, actions, initial)) : undefined;
    let orders: ReadonlyMap<number, readonly number[]> | undefined;
    for (const [k, length] of rowsPerKey(part).entries()) {
      if (length === 0) continue;
      const key = k - 1;
      const common = { key, length, algorithm: ZONES, explored: 0 };
      if (!found) yield { ...common, valid: 'unknown', reason: reason as string, reached: 0 };
      else if (found.answers[k] === UNDECIDED) undecided.add(key);
      else if (found.answers[k] === VIOLATED)
        yield inWhole({ ...common, valid: false, evidence: () => found.evidence(key) }, rows);
      else
        yield inWhole(
          { ...common, valid: true, order: () => (orders ??= found.order()).get(key) ?? [] },
          rows,
        );
    }
  }
  return undecided;
}

/** The rows of several keys at a time, in order: at most `most`, or those of a single key. */
function* partsOf(history: Pick<History, 'length' | 'key' | 'keys'>, most: number): Generator<Int32Array> {
  let part: number[] = [];
  for (const { rows } of rowsByKey(history)) {
    if (part.length > 0 && part.length + rows.length > most) {
      yield Int32Array.from(part).sort();
      part = [];
    }
    for (const row of rows) part.push(row);
  }
  yield Int32Array.from(part).sort();
}

/** A decision about a part of a history, with the rows of the whole. */
function inWhole(decision: KeyDecision, rows: Int32Array | undefined): KeyDecision {
  if (!rows) return decision;
  const toWhole = (row: number): number => rows[row];
  if (decision.valid === true) return { ...decision, order: () => decision.order().map(toWhole) };
  if (decision.valid === 'unknown') return decision;
  const evidence = (): Evidence => {
    const { rows: own, closed, blockedAt } = decision.evidence();
    return { rows: own.map(toWhole), closed, ...(blockedAt !== undefined && { blockedAt: rows[blockedAt] }) };
  };
  return { ...decision, evidence };
}

/** The number of rows of each key, at index key + 1. */
function rowsPerKey({ key, keys, length }: Pick<History, 'key' | 'keys' | 'length'>): Int32Array {
  const lengths = new Int32Array(keys.length + 1);
  for (let i = 0; i < length; i++) lengths[key[i] + 1]++;
  return lengths;
}
