import type { History, Key, Operation, Operations, Outcome } from '../history.ts';
import { decode } from './values.ts';
import { membersOf, grouped } from '../tools/groups.ts';

/** The data of a history without its methods, as sent to a worker. */
export type TableData = Omit<History, 'operation' | 'byKey' | typeof Symbol.iterator>;

const COLUMNS = [
  'f',
  'process',
  'session',
  'key',
  'outcome',
  'call',
  'return',
  'callTime',
  'returnTime',
  'input',
  'output',
  'node',
  'error',
] as const;
export type Columns = { -readonly [Name in (typeof COLUMNS)[number]]: History[Name] };
type Column = Columns[keyof Columns];

/** The names of the outcomes, indexed by their codes in {@link History.outcome}. */
export const OUTCOMES: readonly Outcome[] = ['ok', 'fail', 'info'];

/**
 * The event index that stands for "never". It is greater than every real index, and marks the return of an operation
 * that never returned or has an unknown outcome.
 */
export const NEVER: number = 2 ** 31 - 1;

/** Creates a history from its data, for example from the result of calling {@link dataOf} in another thread. */
export function historyWith<Ops extends Operations = Operations>(data: TableData): History<Ops> {
  // The cast is safe because the columns were built from events of type `Ops`, although the compiler cannot see that.
  return { ...data, operation, byKey, [Symbol.iterator]: operations } as unknown as History<Ops>;
}

function operation(this: History, id: number): Operation {
  if (!(id >= 0 && id < this.length))
    throw new RangeError(`there is no operation ${id} in a history of ${this.length} operations`);
  const key = this.key[id];
  const node = this.node[id];
  const error = this.error[id];
  return {
    id,
    process: this.process[id],
    session: this.session[id],
    node: node < 0 ? undefined : this.nodes[node],
    f: this.names[this.f[id]],
    key: key < 0 ? undefined : this.keys[key],
    input: decode(this.input[id], this.values),
    output: decode(this.output[id], this.values),
    outcome: OUTCOMES[this.outcome[id]],
    call: this.call[id],
    return: this.return[id] === NEVER ? Infinity : this.return[id],
    callTime: this.callTime[id],
    returnTime: this.returnTime[id],
    error: error < 0 ? undefined : this.errors[error],
  } as Operation;
}

function* operations(this: History): Iterator<Operation> {
  for (let id = 0; id < this.length; id++) yield this.operation(id);
}

function byKey(this: History): ReadonlyMap<Key, History> {
  const groups = rowsByKey(this).filter(({ key }) => key >= 0);
  return new Map(groups.map(({ key, rows }) => [this.keys[key], select(this, rows)]));
}

/** Applies `replace` to every column. The callback must return a column of the same type as its argument. */
export function mapColumns(columns: Columns, replace: (column: Column) => Column): Columns {
  return Object.fromEntries(COLUMNS.map((name) => [name, replace(columns[name])])) as Columns;
}

/**
 * Returns a history that consists of the operations at the indexes `rows`, in that order. Its ids start at 0, and
 * `origin` maps them back to the original ids.
 */
export function select<Ops extends Operations>(history: History<Ops>, rows: ArrayLike<number>): History<Ops> {
  const { names, keys, nodes, errors, values, redirectedReads } = history;
  const columns = mapColumns(history, (column) => gather(column, rows));
  return historyWith({
    length: rows.length,
    names,
    keys,
    nodes,
    errors,
    values,
    ...(redirectedReads && { redirectedReads }),
    ...columns,
    origin: new Int32Array(rows),
  });
}

/**
 * Like {@link select}, for the operations whose keys satisfy a condition. The condition receives the number of a key,
 * or −1 for operations without a key. If it accepts every operation, the result is the history itself.
 */
export function selectKeys(history: History, isSelected: (key: number) => boolean): History {
  const { key, keys, length } = history;
  const flags = Uint8Array.from({ length: keys.length + 1 }, (_, k) => Number(isSelected(k - 1)));
  const rows: number[] = [];
  for (let row = 0; row < length; row++) if (flags[key[row] + 1] === 1) rows.push(row);
  return rows.length === length ? history : select(history, rows);
}

/**
 * Returns a history's data without its methods. The columns are in shared memory, so sending them to a thread does not
 * copy them.
 */
export function dataOf(history: History): TableData {
  const { operation: _, byKey: __, [Symbol.iterator]: ___, origin: ____, ...data } = history;
  return data;
}

/** Erases the operation types of a history, for code that only reads columns. */
export function anyHistory<Ops extends Operations>(history: History<Ops>): History {
  return history as unknown as History;
}

/**
 * Groups the operations of a history by key, as lists of row indexes. Operations stay in order within a group, and the
 * groups are in order of first appearance. Operations without a key come first, under the key −1.
 */
export function rowsByKey(
  history: Pick<History, 'length' | 'key' | 'keys'>,
): { readonly key: number; readonly rows: Int32Array }[] {
  const { key, length } = history;
  const groups = grouped(history.keys.length + 1, (add) => {
    for (let i = 0; i < length; i++) add(key[i] + 1, i);
  });
  const all = Array.from({ length: history.keys.length + 1 }, (_, k) => ({
    key: k - 1,
    rows: membersOf(groups, k),
  }));
  return all.filter(({ rows }) => rows.length > 0);
}

/** Returns a new column that holds the entries of `from` at the given rows. */
export function gather<T extends Column>(from: T, rows: ArrayLike<number>): T {
  const to = new (from.constructor as new (length: number) => T)(rows.length);
  for (let i = 0; i < rows.length; i++) to[i] = from[rows[i]];
  return to;
}
