import type { History } from '../../history.ts';
import { OK } from '../../history/outcome-codes.ts';
import { dataOf, historyWith, select } from '../../history/table.ts';
import { decode, ValueEncoder } from '../../history/values.ts';

/** A history in which every result is a list, with one row for each element. */
export interface Batches {
  /** `origin` has the id of the operation that returned the element. */
  readonly history: History;
  /** Whether each list must be a batch of ids. Otherwise each may be one id, such as `[node 17]`. */
  readonly isCertain: boolean;
}

/** The list in `{"ids": [1, 2]}`, and other values as they are. */
function onlyField(value: unknown): unknown {
  const fields =
    typeof value === 'object' && value !== null && !Array.isArray(value) ? Object.values(value) : [];
  return fields.length === 1 && Array.isArray(fields[0]) ? fields[0] : value;
}

/**
 * Reads each result of `generate` as a batch of ids. `undefined` if that makes no sense: some result is no list, or all
 * lists are equally long, and a position always has another type than the first one, or few different values. Linear.
 */
export function inBatches(history: History): Batches | undefined {
  const f = history.names.indexOf('generate');
  const rows: number[] = [];
  const lists: (readonly unknown[])[] = [];
  for (let row = 0; row < history.length; row++) {
    if (history.f[row] !== f || history.outcome[row] !== OK) continue;
    const list = onlyField(decode(history.output[row], history.values));
    if (!Array.isArray(list)) return undefined;
    lists.push(list);
    for (const _ of list) rows.push(row);
  }
  const [first = []] = lists;
  const isCertain = lists.some(({ length }) => length !== first.length);
  const isPartOfId = (_: unknown, i: number): boolean =>
    typeof first[i] !== typeof first[0] || new Set(lists.map((list) => list[i])).size * 2 <= lists.length;
  if (!isCertain && first.some(isPartOfId)) return undefined;
  const encoder = new ValueEncoder();
  const output = Int32Array.from(lists.flat(), (id) => encoder.encode(id));
  const selected = select(history, rows);
  return {
    isCertain,
    history: historyWith({
      ...dataOf(selected),
      input: output,
      output,
      values: encoder.finish(),
      origin: Int32Array.from(rows),
    }),
  };
}
