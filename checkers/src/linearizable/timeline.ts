import { firstWhere } from '../tools/binary-search.ts';
import type { History } from '../history.ts';
import { FAIL, OK } from '../history/outcome-codes.ts';
import { densePositions, type Positions } from './register/positions.ts';

/**
 * # Timeline
 *
 * The operations of one object, in the form that the searches use. Only pending operations can take effect at a given
 * moment, so an operation needs a number only while it is pending. That number is its *slot*, and is reused afterward.
 * The size of a configuration therefore depends on the concurrency rather than on the length of the history.
 *
 * ```
 * slot 0  |── write 1 ──|   |── read 1 ──|
 * slot 1      |─── write 2 ───|    |── write 3 ──|
 * ```
 *
 * Operations with an unknown outcome would occupy their slots until the end of the history, so they are treated as
 * *optional* instead. Interchangeable optional operations form a class, and a configuration records how many operations
 * of each class it has used.
 */
export interface Timeline {
  /** The rows of the operations that returned, in order of invocation. */
  readonly rows: Int32Array;
  /**
   * The invocations and returns in chronological order. Each is encoded as twice the operation's index into `rows`,
   * plus 1 for a return.
   */
  readonly events: Int32Array;
  readonly slot: Int32Array;
  readonly slots: number;
  /**
   * The operations that are pending just before each return. If event `t` is a return, they are
   * `pending[pendingFrom[t]] … pending[pendingFrom[t + 1] − 1]`.
   */
  readonly pending: Int32Array;
  readonly pendingFrom: Int32Array;
  readonly classes: readonly OptionalClass[];
}

/** A class of interchangeable operations whose outcome is unknown. */
interface OptionalClass {
  readonly rows: readonly number[];
  /**
   * For each entry of `rows`, the first event after its invocation. The operation can be used from that event onward.
   */
  readonly from: readonly number[];
}

/**
 * Builds the timeline of a history. `matters` selects the operations to include, although failed operations are always
 * excluded. For operations with an unknown outcome, `kind` must return the same value for those that are
 * interchangeable, and `undefined` for those that can be omitted.
 */
export function timeline(
  history: Pick<History, 'length' | 'call' | 'return' | 'outcome'>,
  matters: (row: number) => boolean,
  kind: (row: number) => string | number | undefined,
): Timeline {
  const { length, outcome } = history;
  const rows = new Int32Array(length);
  const optional: { readonly row: number; readonly kind: string | number | undefined }[] = [];
  let n = 0;
  for (let row = 0; row < length; row++) {
    if (outcome[row] === FAIL || !matters(row)) continue;
    if (outcome[row] === OK) rows[n++] = row;
    else optional.push({ row, kind: kind(row) });
  }
  const events = eventsOf(rows.subarray(0, n), densePositions(history));

  const slot = new Int32Array(n);
  const free: number[] = [];
  let slots = 0;
  let concurrency = 0;
  const size = new Int32Array(2 * n + 1);
  for (let t = 0, open = 0; t < 2 * n; t++) {
    const j = events[t] >> 1;
    if (events[t] & 1) {
      size[t + 1] = open--;
      free.push(slot[j]);
    } else {
      slot[j] = free.pop() ?? slots++;
      concurrency = Math.max(concurrency, ++open);
    }
  }
  for (let t = 0; t < 2 * n; t++) size[t + 1] += size[t];
  const pending = new Int32Array(size[2 * n]);
  const live = new Int32Array(concurrency);
  for (let t = 0, to = 0, open = 0; t < 2 * n; t++) {
    const j = events[t] >> 1;
    if (!(events[t] & 1)) {
      live[open++] = j;
      continue;
    }
    let kept = 0;
    for (let i = 0; i < open; i++) {
      const other = live[i];
      pending[to++] = other;
      if (other !== j) live[kept++] = other;
    }
    open = kept;
  }

  return {
    rows: rows.subarray(0, n),
    events,
    slot,
    slots,
    pending,
    pendingFrom: size,
    classes: classes(optional, rows.subarray(0, n), events, history),
  };
}

/**
 * Returns the invocations and returns of the given operations in chronological order. The events are numbered almost
 * consecutively, so they can be sorted in linear time by using their numbers as array indexes.
 */
function eventsOf(rows: Int32Array, at: Positions): Int32Array {
  const events = new Int32Array(2 * rows.length);
  const byPosition = new Int32Array(at.last + 1).fill(-1);
  for (let j = 0; j < rows.length; j++) {
    byPosition[at.call[rows[j]]] = 2 * j;
    byPosition[at.return[rows[j]]] = 2 * j + 1;
  }
  let t = 0;
  for (let p = 0; p <= at.last; p++) if (byPosition[p] !== -1) events[t++] = byPosition[p];
  return events;
}

function classes(
  optional: readonly { readonly row: number; readonly kind: string | number | undefined }[],
  rows: Int32Array,
  events: Int32Array,
  { call, return: returned }: Pick<History, 'call' | 'return'>,
): OptionalClass[] {
  const groups = Map.groupBy(
    optional.filter(({ kind }) => kind !== undefined),
    ({ kind }) => kind,
  );
  const position = (t: number): number => {
    const event = events[t];
    const row = rows[event >> 1];
    return event & 1 ? returned[row] : call[row];
  };
  const firstAfter = (row: number): number => firstWhere(0, events.length, (t) => position(t) >= call[row]);
  return [...groups.values()].map((group) => {
    const sorted = group.map(({ row }) => row).toSorted((a, b) => call[a] - call[b]);
    return { rows: sorted, from: sorted.map(firstAfter) };
  });
}
