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
  const used = new Float64Array(2 * length).fill(Infinity);
  for (let i = 0; i < length; i++) {
    used[2 * i] = call[i];
    if (returned[i] !== NEVER) used[2 * i + 1] = returned[i];
  }
  const order = Uint32Array.from(used, (_, i) => i).sort((a, b) => used[a] - used[b] || a - b);
  const dense = new Int32Array(2 * length).fill(NEVER);
  let position = 0;
  for (const i of order) if (used[i] !== Infinity) dense[i] = position++;
  return {
    call: Int32Array.from({ length }, (_, i) => dense[2 * i]),
    return: Int32Array.from({ length }, (_, i) => dense[2 * i + 1]),
    last: position - 1,
  };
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
