import type { Family } from '../../transactions/levels.ts';
import { NOTHING, type Row, type Step } from './plain-history.ts';

/** The rules for {@link tryOrders}, which determine the allowed orders and whether transactions read from snapshots. */
export interface OrderConstraints {
  /** Whether `a` must take effect before `b`, provided that both take effect. */
  readonly precedes: (a: Row, b: Row) => boolean;
  /** Whether each transaction reads from a snapshot instead of executing atomically. The default is `false`. */
  readonly snapshot?: boolean;
}

/** A state in the search for a legal order of transactions. */
interface SearchState {
  readonly store: Store;
  /** The number of writes to each key, which is used to detect that a snapshot is outdated. */
  readonly writeCounts: readonly number[];
  /** The snapshots of the transactions that have started but not yet committed. */
  readonly started: ReadonlyMap<number, Snapshot>;
  readonly done: readonly boolean[];
}

type Store = readonly string[];
type Snapshot = Pick<SearchState, 'store' | 'writeCounts'>;

/**
 * Returns whether the operations have a legal order, or `undefined` if the search needs more than `limit` states. It
 * tries all orders, but never visits a state twice.
 *
 * With `snapshot`, each transaction reads at one instant and commits at a later one. It cannot commit if, in between,
 * another transaction has committed a write to a key that it also writes.
 */
export function tryOrders(
  operations: readonly Row[],
  { precedes, snapshot = false }: OrderConstraints,
  limit = 30_000,
): boolean | undefined {
  const rows = operations.filter(({ outcome }) => outcome !== 'fail');
  const keys = [...new Set(rows.flatMap(({ steps }) => steps.map(({ key }) => key)))];
  const programs = rows.map(({ steps }) => steps.map((step) => ({ step, key: keys.indexOf(step.key) })));
  const mustPrecede = rows.map((row) =>
    rows.flatMap((other, j) => (other !== row && precedes(other, row) ? [j] : [])),
  );
  const visited = new Set<string>();
  const empty = keys.map(() => NOTHING);
  const stack: SearchState[] = [
    { store: empty, writeCounts: keys.map(() => 0), started: new Map(), done: rows.map(() => false) },
  ];
  for (;;) {
    const state = stack.pop();
    if (!state) return false;
    if (rows.every(({ outcome }, i) => outcome !== 'ok' || state.done[i])) return true;
    const id = idOf(state);
    if (visited.has(id)) continue;
    if (visited.size >= limit) return undefined;
    visited.add(id);
    for (const [i, program] of programs.entries()) {
      if (state.done[i]) continue;
      const start = state.started.get(i);
      if (!start && mustPrecede[i].some((j) => !state.done[j] && rows[j]?.outcome === 'ok')) continue;
      const after = executeOn(program, (start ?? state).store);
      if (!after) continue;
      // A read-only transaction can commit immediately, so only a writer needs to keep its snapshot.
      if (snapshot && !start && program.some(({ step }) => isWrite(step)))
        stack.push({ ...state, started: new Map([...state.started, [i, snapshotOf(state)]]) });
      else stack.push(...commit(state, i, program, start));
    }
  }
}

const isWrite = ({ f }: Step): boolean => f === 'write' || f === 'append';

function snapshotOf({ store, writeCounts }: SearchState): Snapshot {
  return { store, writeCounts };
}

/**
 * Returns a string that identifies a search state. A snapshot is identified by its contents and by the keys that have
 * been written since it was taken.
 */
function idOf({ store, writeCounts, started, done }: SearchState): string {
  const snapshots = [...started].map(([i, start]) => [
    i,
    start.store,
    writeCounts.map((count, key) => count === start.writeCounts[key]),
  ]);
  return JSON.stringify([store, snapshots, done]);
}

/**
 * Commits transaction `i` and returns the resulting state in an array. The array is empty if another transaction
 * committed a conflicting write first.
 */
function commit(state: SearchState, i: number, program: Program, start: Snapshot | undefined): SearchState[] {
  const ownKeys = new Set(program.filter(({ step }) => isWrite(step)).map(({ key }) => key));
  if (start && [...ownKeys].some((key) => start.writeCounts[key] !== state.writeCounts[key])) return [];
  const after = executeOn(
    program.filter(({ step }) => isWrite(step)),
    state.store,
  ) as Store;
  const started = new Map(state.started);
  started.delete(i);
  return [
    {
      store: after,
      writeCounts: state.writeCounts.map((count, key) => (ownKeys.has(key) ? count + 1 : count)),
      started,
      done: state.done.with(i, true),
    },
  ];
}

type Program = readonly { readonly step: Step; readonly key: number }[];

/**
 * Executes the steps of a transaction. Returns the new store, or `undefined` if a read would not return its recorded
 * value. A list is stored as a string in which each element is preceded by a space.
 */
function executeOn(program: Program, store: Store): Store | undefined {
  const after = [...store];
  for (const { step, key } of program)
    if (step.f === 'write') after[key] = step.value;
    else if (step.f === 'append') after[key] += ` ${step.value}`;
    else if (after[key] !== (step.f === 'list' ? step.value.map((each) => ` ${each}`).join('') : step.value))
      return undefined;
  return after;
}

/**
 * Returns the precedence relation that session order or real time imposes. `rows` must be in history order. Session
 * order does not apply to two overlapping operations of the same process.
 */
export function precedenceOf(family: Family, rows: readonly Row[]): OrderConstraints['precedes'] {
  const position = new Map(rows.map(({ id }, i) => [id, i]));
  const listedFirst = (a: Row, b: Row): boolean =>
    (position.get(a.id) as number) < (position.get(b.id) as number);
  return (a, b) =>
    family !== 'data' &&
    ((a.process === b.process && a.outcome === 'ok' && a.return < b.call && listedFirst(a, b)) ||
      (family === 'realtime' && a.return < b.call));
}
