import { lowerBound } from '../../support/lower-bound.ts';

/** A range of operations in a history, from the index `first` up to, but not including, the index `end`. */
export type Rows = readonly [first: number, end: number];

/**
 * Chooses about `most` of a history's `length` operations to include in the page. `violations` and `others` are lists
 * of operation indices. The operations in `violations` are always included, and up to half of the budget is spent on
 * their neighbors. The rest is spent on the neighbors of the operations in `others`. The returned ranges are sorted and
 * do not touch each other.
 */
export function windowsOf(
  length: number,
  violations: readonly number[],
  others: readonly number[],
  most: number,
): readonly Rows[] {
  if (length <= most) return [[0, length]];
  const widest = (centres: readonly number[], given: readonly Rows[], limit: number): readonly Rows[] => {
    const within = (radius: number): readonly Rows[] =>
      merged([
        ...given,
        ...centres.map((row): Rows => [Math.max(0, row - radius), Math.min(length, row + radius + 1)]),
      ]);
    return within(lowerBound(1, length, (radius) => sizeOf(within(radius)) <= limit) - 1);
  };
  return widest(others, widest(violations, [], most / 2), most);
}

/** Returns `most` evenly spaced items, including the last one, or all items if there are no more than that. */
export const evenlySpaced = <T>(items: readonly T[], most: number): T[] =>
  items.filter((_, i) => ((items.length - 1 - i) * most) % items.length < most);

const sizeOf = (windows: readonly Rows[]): number =>
  windows.reduce((sum, [first, end]) => sum + end - first, 0);

function merged(ranges: readonly Rows[]): Rows[] {
  const result: [first: number, end: number][] = [];
  for (const [first, end] of ranges.toSorted((a, b) => a[0] - b[0])) {
    const last = result.at(-1);
    if (last !== undefined && first <= last[1]) last[1] = Math.max(last[1], end);
    else result.push([first, end]);
  }
  return result;
}

/** Returns the indices of all operations in the given ranges, in order. */
export function rowsOf(windows: readonly Rows[]): Int32Array {
  const rows = new Int32Array(sizeOf(windows));
  let next = 0;
  for (const [first, end] of windows) for (let row = first; row < end; row++) rows[next++] = row;
  return rows;
}
