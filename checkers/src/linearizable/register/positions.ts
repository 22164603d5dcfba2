import type { History } from '../../history.ts';
import { NEVER } from '../../history/table.ts';

/** Invocations and returns as dense positions in one order, so that arrays can be indexed by position. */
export interface Positions {
  readonly call: Int32Array;
  readonly return: Int32Array;
  /** The highest position. */
  readonly last: number;
}

/**
 * Returns the history's own event indexes if they are dense, as in complete histories. Otherwise renumbers
 * them.
 */
export function densePositions(history: Pick<History, 'length' | 'call' | 'return'>): Positions {
  const { length, call, return: returned } = history;
  let last = -1;
  for (let i = 0; i < length; i++) {
    const c = call[i];
    const r = returned[i];
    if (c > last) last = c;
    if (r !== NEVER && r > last) last = r;
  }
  if (last < 16 * length + 1024) return { call, return: returned, last };
  // The position in the high half and the event in the low half, because a sort without a comparator is ten times faster.
  const events = new BigUint64Array(2 * length);
  const halves = new Int32Array(events.buffer);
  const low = new Int32Array(BigUint64Array.of(1n).buffer).indexOf(1);
  for (let event = 0; event < 2 * length; event++) {
    halves[2 * event + low] = event;
    halves[2 * event + 1 - low] = (event % 2 === 0 ? call : returned)[event >> 1];
  }
  events.sort();
  const dense = [new Int32Array(length), new Int32Array(length).fill(NEVER)];
  let position = 0;
  for (; position < 2 * length && halves[2 * position + 1 - low] !== NEVER; position++) {
    const event = halves[2 * position + low];
    dense[event % 2][event >> 1] = position;
  }
  return { call: dense[0], return: dense[1], last: position - 1 };
}

/** For each position, the row that is invoked or returns there; −1 for none, or if `matters` excludes it. */
export function rowsAt(at: Positions, length: number, matters: (row: number) => boolean): Int32Array {
  const rows = new Int32Array(at.last + 1).fill(-1);
  for (let i = 0; i < length; i++) {
    if (!matters(i)) continue;
    rows[at.call[i]] = i;
    if (at.return[i] !== NEVER) rows[at.return[i]] = i;
  }
  return rows;
}
