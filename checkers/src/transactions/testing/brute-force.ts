import { FAIL, INFO, OK } from '../../history/outcome-codes.ts';
import { APPEND, INITIAL, LIST, READ, WRITE } from '../columns.ts';
import type { Transactions } from '../columns.ts';
import { replay, respects } from '../replay.ts';

/**
 * Decides serializability by trying all orders. This takes exponential time, but is simple enough to be obviously
 * correct, so it serves as the reference for the checkers on small histories.
 */
export function serializableByForce(txns: Transactions, keep: 'nothing' | 'sessions' | 'real time'): boolean {
  return subsets(txns).some((members) =>
    permutations(members).some(
      (order) =>
        replay(txns, order) === undefined &&
        (keep === 'nothing' || respects(txns, order, keep) === undefined),
    ),
  );
}

/**
 * Decides snapshot isolation by trying all interleavings. Each transaction reads at one instant and commits at a later
 * one. It cannot commit if, in between, another transaction has committed a write to a key that it also writes.
 */
export function snapshotIsolatedByForce(
  txns: Transactions,
  keep: 'nothing' | 'sessions' | 'real time',
): boolean {
  return subsets(txns).some((members) => interleave(txns, members, keep));
}

/**
 * Checks the weak isolation levels, up to read atomic, by trying all orders of the transactions. Each read must return
 * a state that some earlier transaction produced, and the reads must not show the anomaly `forbidden`.
 */
export function committedByForce(
  txns: Transactions,
  forbidden: 'nothing' | 'lost updates' | 'non-monotonic reads' | 'fractured reads',
): boolean {
  return subsets(txns).some((members) =>
    permutations(members).some((order) => {
      const states: State[] = [Array.from(txns.keys, () => [])];
      for (const t of order) states.push(execute(txns, t, states.at(-1) as State, true) as State);
      const views = order.map((t, position) =>
        txns.outcome[t] === OK ? readStates(txns, t, states.slice(0, position + 1)) : [],
      );
      if (views.includes(undefined)) return false;
      if (forbidden === 'nothing') return true;
      if (forbidden === 'lost updates') {
        const replaced = (views as StateRead[][]).flatMap((view) => [
          ...new Set(view.flatMap(({ key, state, isReplaced }) => (isReplaced ? `${key} ${state}` : []))),
        ]);
        return new Set(replaced).size === replaced.length;
      }
      // State i + 1 is the state that the transaction order[i] produced.
      return (views as StateRead[][]).every((view) =>
        view.every(({ state: seen }, i) =>
          view.every(({ key, state }, j) => {
            if (seen === 0 || (forbidden === 'non-monotonic reads' && j < i)) return true;
            const wrote = states[seen]?.[key] !== states[seen - 1]?.[key];
            return !wrote || state >= seen;
          }),
        ),
      );
    }),
  );
}

/**
 * A read of data that another transaction wrote. `state` is the index of the first database state that matches the
 * result.
 */
interface StateRead {
  readonly key: number;
  readonly state: number;
  /** Whether the reading transaction went on to write the same key. */
  readonly isReplaced: boolean;
}

/**
 * Finds a state in `states` that explains each read of the transaction `t`. Returns `undefined` if some read matches
 * none of them.
 */
function readStates(txns: Transactions, t: number, states: readonly State[]): StateRead[] | undefined {
  const found: StateRead[] = [];
  const own = txns.keys.map((): number[] => []);
  const end = txns.start[t + 1];
  for (let m = txns.start[t]; m < end; m++) {
    const [k, value] = [txns.key[m], txns.value[m]];
    const written = own[k];
    const isWrite = (kind: number | undefined): boolean => kind === APPEND || kind === WRITE;
    if (isWrite(txns.kind[m])) written.push(value);
    if (txns.kind[m] === READ && written.length > 0) {
      if (written.at(-1) !== value) return undefined;
      continue;
    }
    if (txns.kind[m] !== READ && txns.kind[m] !== LIST) continue;
    // A transaction's own appends go at the end of the list when it commits, so a read that sees them must also see the
    // latest state.
    const isLatest = txns.kind[m] === LIST && written.length > 0;
    const state = states.findIndex((each) => {
      if (isLatest && each[k] !== states.at(-1)?.[k]) return false;
      const list = each[k];
      if (txns.kind[m] === READ) return (list.at(-1) ?? INITIAL) === value;
      const expected = [...list, ...written];
      return expected.length === txns.size[m] && expected.every((v, i) => v === txns.elements[value + i]);
    });
    if (state === -1) return undefined;
    const isReplaced = txns.kind.subarray(m, end).some((kind, i) => isWrite(kind) && txns.key[m + i] === k);
    found.push({ key: k, state, isReplaced });
  }
  return found;
}

/**
 * Returns every set of transactions that may have taken effect. Each set contains all successful transactions, and any
 * subset of the transactions with unknown outcomes.
 */
function subsets(txns: Transactions): number[][] {
  let sets: number[][] = [[]];
  for (let t = 0; t < txns.length; t++) {
    if (txns.outcome[t] === FAIL) continue;
    const without = txns.outcome[t] === INFO ? sets : [];
    sets = [...without, ...sets.map((members) => [...members, t])];
  }
  return sets;
}

function permutations(members: readonly number[]): number[][] {
  if (members.length === 0) return [[]];
  return members.flatMap((first) =>
    permutations(members.filter((other) => other !== first)).map((rest) => [first, ...rest]),
  );
}

type State = readonly (readonly number[])[];

function interleave(txns: Transactions, members: readonly number[], keep: string): boolean {
  const before = (a: number, b: number): boolean =>
    (keep === 'sessions' && txns.process[a] === txns.process[b] && a < b && txns.outcome[a] === OK) ||
    (keep === 'real time' && txns.return[a] < txns.call[b]);
  const visited = new Set<string>();
  const search = (state: State, started: ReadonlyMap<number, State>, done: ReadonlySet<number>): boolean => {
    if (done.size === members.length) return true;
    const id = JSON.stringify([state, [...started], [...done].toSorted()]);
    if (visited.has(id)) return false;
    visited.add(id);
    for (const t of members) {
      if (done.has(t)) continue;
      const snapshot = started.get(t);
      if (!snapshot) {
        if (members.some((other) => before(other, t) && !done.has(other))) continue;
        if (execute(txns, t, state) && search(state, new Map([...started, [t, state]]), done)) return true;
        continue;
      }
      const next = execute(txns, t, snapshot) as State;
      if (next.some((list, k) => list !== snapshot[k] && state[k] !== snapshot[k])) continue;
      const merged = state.map((list, k) => (next[k] === snapshot[k] ? list : next[k]));
      const remaining = new Map(started);
      remaining.delete(t);
      if (search(merged, remaining, new Set([...done, t]))) return true;
    }
    return false;
  };
  return search(
    Array.from(txns.keys, () => []),
    new Map(),
    new Set(),
  );
}

/**
 * Executes the transaction `t` in the given state. Returns the new state, or `undefined` if a read would not return its
 * recorded value. A register is represented as a list whose last element is the current value.
 */
function execute(
  txns: Transactions,
  t: number,
  state: State,
  ignoresReads: boolean = false,
): State | undefined {
  const next = [...state];
  for (let m = txns.start[t]; m < txns.start[t + 1]; m++) {
    const k = txns.key[m];
    const list = next[k];
    const value = txns.value[m];
    if (txns.kind[m] === APPEND || txns.kind[m] === WRITE) next[k] = [...list, value];
    else if (ignoresReads) continue;
    else if (txns.kind[m] === READ && (list.at(-1) ?? INITIAL) !== value) return undefined;
    else if (
      txns.kind[m] === LIST &&
      (list.length !== txns.size[m] || list.some((v, i) => v !== txns.elements[value + i]))
    )
      return undefined;
  }
  return next;
}
