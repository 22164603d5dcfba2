import {
  FIRST_RETURN,
  KEY,
  LATEST,
  NEXT,
  REFUSAL_FIELDS,
  VALUE_FIELDS,
  type ValueRecords,
} from './value-order.ts';

/** Adds each value at the first return among its operations. */
export function addFirstReturns(events: Int32Array, values: ValueRecords): void {
  for (let at = 0; at < values.length; at += VALUE_FIELDS) {
    const rank = values[at + FIRST_RETURN];
    if (rank === 0) continue;
    const position = LATEST - rank;
    const known = events[position];
    const value = at / VALUE_FIELDS;
    // A compare-and-set can be the first operation of two values that returns. It wrote the second one.
    if (known === 0 || values[VALUE_FIELDS * (known - 1) + NEXT] === value) events[position] = value + 1;
  }
}

/** The events of each key, in order. */
export function* groupEvents(
  events: Int32Array,
  values: ValueRecords,
  refusals: Int32Array,
  keys: number,
): Generator<[key: number, events: Int32Array]> {
  const keyOf = (event: number): number =>
    (event > 0 ? values[VALUE_FIELDS * (event - 1) + KEY] : refusals[REFUSAL_FIELDS * (-1 - event) + 3]) - 1;
  const ends = new Int32Array(keys + 1);
  const forEach = (use: (event: number, key: number) => void): void => {
    for (let e = 0; e < events.length; e++) {
      const event = events[e];
      const key = event === 0 ? -1 : keyOf(event);
      if (key >= 0) use(event, key);
    }
  };
  forEach((_, key) => ends[key + 1]++);
  for (let k = 0; k < keys; k++) ends[k + 1] += ends[k];
  const grouped = new Int32Array(ends[keys]);
  const next = ends.slice();
  forEach((event, key) => (grouped[next[key]++] = event));
  for (let k = 0; k < keys; k++)
    if (ends[k] !== ends[k + 1]) yield [k, grouped.subarray(ends[k], ends[k + 1])];
}
