import {
  type ValueRecords,
  FIRST_RETURN,
  KEY,
  LATEST,
  NEXT,
  REFUSAL_FIELDS,
  VALUE_FIELDS,
  LAST_CALL,
  ValueOrder,
  WRITTEN,
} from './value-order.ts';
import { membersOf, grouped } from '../../tools/groups.ts';
import { firstWhere } from '../../tools/binary-search.ts';
import { INITIAL, type Clusters } from './clusters.ts';
import type { Positions } from './positions.ts';
import { CAS_REFUSED, SKIP, WRITE, type RegisterSteps } from './steps.ts';

/** The result of looking for a legal order for each key on which a compare-and-set was rejected. */
export interface PlacedRefusals {
  /** The keys for which no order was found. This does not prove that they have none. */
  readonly unplaced: ReadonlySet<number>;
  order(): Map<number, number[]>;
}

/**
 * Fits the rejected compare-and-sets into the order of each key. A rejection shows only that the register did *not*
 * hold the expected value. If it definitely held that value from before the invocation until after the return, the
 * rejection is a violation. Otherwise, {@link ValueOrder} looks for an order in which the register held another value
 * at some point in between.
 */
export function placeRefusals(steps: RegisterSteps, groups: Clusters, at: Positions): PlacedRefusals {
  const { kind, length, history } = steps;
  const { key } = history;
  for (let i = 0; i < length; i++) {
    const c = groups.of[i];
    if (kind[i] !== CAS_REFUSED || c < 0 || !groups.distinct[key[i] + 1] || groups.violations.has(key[i]))
      continue;
    const { since, until } = certainPresence(groups, c, at);
    if (since < at.call[i] && at.return[i] < until)
      groups.violations.set(key[i], {
        kind: 'refused',
        evidence: () => [i, ...boundaryRows(groups, c, at, since, until)],
      });
  }

  const { values, replaced, optional } = recordsOf(steps, groups, at);
  const refusals = new Int32Array(REFUSAL_FIELDS * steps.refused);
  const events = new Int32Array(at.last + 1);
  const keys = new Set<number>();
  let refusal = 0;
  for (let i = 0; i < length; i++) {
    const k = key[i];
    if (kind[i] !== CAS_REFUSED || !groups.distinct[k + 1] || groups.violations.has(k)) continue;
    keys.add(k);
    events[at.return[i]] = -1 - refusal / REFUSAL_FIELDS;
    refusals[refusal++] = groups.of[i];
    refusals[refusal++] = at.call[i];
    refusals[refusal++] = at.return[i];
    refusals[refusal++] = k + 2;
  }
  addFirstReturns(events, values);
  const order = new ValueOrder(values, replaced, groups.expected, refusals);
  const optionalByKey = Map.groupBy(optional, (c) => groups.key[c] + 1);
  const unplaced = new Set<number>();
  const orders = new Map<number, Int32Array>();
  for (const [k, ofKey] of groupEvents(events, values, refusals, groups.distinct.length)) {
    if (!keys.has(k - 1)) continue;
    const found = order.arrange({ initial: k, events: ofKey, optional: optionalByKey.get(k) ?? [] });
    if (found) orders.set(k - 1, found);
    else unplaced.add(k - 1);
  }
  return { unplaced, order: () => rowsInOrder(steps, groups, at, orders, order) };
}

/** Converts each cluster (a written value together with its reads) into the record that {@link ValueOrder} works on. */
function recordsOf(
  { kind }: RegisterSteps,
  { count, key, writer, firstReturn, lastCall, next, expected, idle }: Clusters,
  at: Positions,
): {
  readonly values: ValueRecords;
  readonly replaced: readonly number[];
  readonly optional: readonly number[];
} {
  const values = new Int32Array(VALUE_FIELDS * count);
  const replaced: number[] = [];
  const optional: number[] = [];
  for (let c = 0; c < count; c++) {
    const i = VALUE_FIELDS * c;
    const w = writer[c];
    values[i + KEY] = key[c] + 2;
    values[i + WRITTEN] = w === INITIAL ? 0 : at.call[w] + 1;
    if (idle[c]) {
      if (kind[w] === WRITE || expected.has(c)) optional.push(c);
      continue;
    }
    let first = firstReturn[c];
    let last = lastCall[c];
    const involve = (row: number): void => {
      first = Math.min(first, at.return[row]);
      last = Math.max(last, at.call[row]);
    };
    if (w !== INITIAL) involve(w);
    const n = next[c] ?? -1;
    if (n >= 0) {
      involve(writer[n]);
      values[i + NEXT] = n;
      replaced.push(c);
    }
    values[i + FIRST_RETURN] = LATEST - first;
    values[i + LAST_CALL] = last + 1;
  }
  return { values, replaced, optional };
}

/**
 * Returns the operations on each key in a legal order, going through the key's values in the order in which they were
 * written. A value's write comes first, followed by the operations that observed the value. These include the
 * compare-and-sets that were rejected because they expected a different value. It runs in linear time, apart from a
 * binary search for each rejection.
 */
function rowsInOrder(
  { kind, length, history }: RegisterSteps,
  { of, writer, count }: Clusters,
  at: Positions,
  orders: ReadonlyMap<number, Int32Array>,
  valueOrder: ValueOrder,
): Map<number, number[]> {
  const values = [...orders.values()].reduce((sum, order) => sum + order.length, 0);
  /**
   * When each value was written, given as the position of the next event. The values are listed key by key, in the
   * order in which they were written.
   */
  const since = new Int32Array(values);
  /** For each cluster, the index of its value in `since`, or −1 if it is not part of any order. */
  const placeOf = new Int32Array(count).fill(-1);
  /** The values of key k occupy the indexes from `ends[k + 1]` up to `ends[k + 2]` in `since`. */
  const ends = new Int32Array(history.keys.length + 2);
  let place = 0;
  for (let k = -1; k < history.keys.length; k++) {
    for (const c of orders.get(k) ?? []) {
      placeOf[c] = place;
      since[place++] = valueOrder.effectOf(c);
    }
    ends[k + 2] = place;
  }
  const rows = new Int32Array(length);
  const places = new Int32Array(length);
  /**
   * When each operation took effect, given as the position of the preceding event plus 2. It is used to sort the
   * operations that saw the same value.
   */
  const effects = new Int32Array(length);
  let placed = 0;
  for (let i = 0; i < length; i++) {
    const k = history.key[i] + 1;
    const c = of[i];
    const ofValue = c < 0 ? -1 : placeOf[c];
    if (kind[i] === CAS_REFUSED) {
      if (ends[k] === ends[k + 1]) continue;
      // Determine which value the rejected compare-and-set saw. Normally this is the last value written before it
      // returned. If that is the expected value, however, it would not have been rejected, so use the previous value.
      const returnedAt = at.return[i];
      const begin = firstWhere(ends[k] + 1, ends[k + 1], (place) => since[place] > returnedAt) - 1;
      const isExpected = begin === ofValue;
      places[i] = isExpected ? begin - 1 : begin;
      effects[i] = (isExpected ? since[begin] : returnedAt) + 1;
    } else if (kind[i] !== SKIP && ofValue >= 0) {
      places[i] = ofValue;
      if (writer[c] !== i) effects[i] = Math.max(since[ofValue] - 1, at.call[i]) + 2;
    } else continue;
    rows[placed++] = i;
  }
  const sorted = sortRows(sortRows(rows.subarray(0, placed), effects, at.last + 3), places, values);
  const found = new Map<number, number[]>();
  for (let begin = 0; begin < placed;) {
    const k = history.key[sorted[begin]];
    let end = begin + 1;
    while (end < placed && history.key[sorted[end]] === k) end++;
    found.set(k, Array.from(sorted.subarray(begin, end)));
    begin = end;
  }
  return found;
}

/** Sorts operations by their entries in `numbers`, which must be integers below `limit`. The sort is stable. */
function sortRows(rows: Int32Array, numbers: Int32Array, limit: number): Int32Array {
  return grouped(limit, (add) => rows.forEach((row) => add(numbers[row], row))).members;
}

/** Returns the interval during which the register definitely held the value of cluster `c`. */
function certainPresence(
  groups: Clusters,
  c: number,
  at: Positions,
): { readonly since: number; readonly until: number } {
  const w = groups.writer[c];
  const n = groups.next.length > 0 ? groups.next[c] : -1;
  const wrote = w === INITIAL ? -1 : at.return[w];
  const swapped = n < 0 ? -1 : at.call[groups.writer[n]];
  return {
    since: Math.min(wrote, groups.firstReturn[c]),
    until: Math.max(groups.lastCall[c], swapped),
  };
}

/**
 * Returns proof that the register held the value numbered `c` from `since` to `until`. The proof consists of the
 * operations on that value that return at `since` or are invoked at `until`.
 */
function boundaryRows(groups: Clusters, c: number, at: Positions, since: number, until: number): number[] {
  const n = groups.next.length > 0 ? groups.next[c] : -1;
  const rows = Array.from(groups.of.keys()).filter((i) => groups.of[i] === c);
  if (n >= 0) rows.push(groups.writer[n]);
  return rows.filter((i) => at.return[i] === since || at.call[i] === until);
}

/** Stores each value in `events`, at the position where an operation on that value first returns. */
function addFirstReturns(events: Int32Array, values: ValueRecords): void {
  for (let at = 0; at < values.length; at += VALUE_FIELDS) {
    const rank = values[at + FIRST_RETURN];
    if (rank === 0) continue;
    const position = LATEST - rank;
    const known = events[position];
    const value = at / VALUE_FIELDS;
    // A compare-and-set involves two values, the old and the new. For both values, it may be the first operation to
    // return. `events` has room for only one value per event, so record the new value.
    if (known === 0 || values[VALUE_FIELDS * (known - 1) + NEXT] === value) events[position] = value + 1;
  }
}

/** Groups the events by key, and yields each key with its events in order. */
function* groupEvents(
  events: Int32Array,
  values: ValueRecords,
  refusals: Int32Array,
  keys: number,
): Generator<[key: number, events: Int32Array]> {
  const keyOf = (event: number): number =>
    (event > 0 ? values[VALUE_FIELDS * (event - 1) + KEY] : refusals[REFUSAL_FIELDS * (-1 - event) + 3]) - 1;
  const groups = grouped(keys, (add) => {
    for (const event of events) if (event !== 0 && keyOf(event) >= 0) add(keyOf(event), event);
  });
  for (let k = 0; k < keys; k++) if (groups.start[k] < groups.start[k + 1]) yield [k, membersOf(groups, k)];
}
