import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { evenlySpaced, rowsOf, windowsOf } from './windows.ts';

const cases = fc.integer({ min: 1, max: 2000 }).chain((length) => {
  const rows = fc.array(fc.nat(length - 1), { maxLength: 8 });
  return fc.tuple(fc.constant(length), rows, rows, fc.integer({ min: 32, max: 600 }));
});

test('the windows have at most as many rows as allowed, and each violation has its share of the first half', async () => {
  await fc.assert(
    fc.property(cases, ([length, violations, others, most]) => {
      const rows = [...rowsOf(windowsOf(length, violations, others, most))];
      expect(rows).toEqual([...new Set(rows)].toSorted((a, b) => a - b));
      expect(rows.length).toBeLessThanOrEqual(Math.min(length, most));
      if (length <= most) expect(rows).toHaveLength(length);
      // The windows into the history are as large as possible: extending each window by one operation on both sides
      // would exceed the limit.
      else if (others.length > 0) expect(rows.length).toBeGreaterThan(most - 2 * others.length - 1);
      const radius = Math.floor((most / 2 / violations.length - 1) / 2);
      const near = violations.flatMap((row) => [
        Math.max(0, row - radius),
        row,
        Math.min(length - 1, row + radius),
      ]);
      expect(rows).toEqual(expect.arrayContaining([...near, ...others]));
    }),
  );
});

test('evenly spaced items end with the last one, and no gap is longer than necessary', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 2000 }), fc.integer({ min: 1, max: 300 }), (length, most) => {
      const chosen = evenlySpaced([...Array.from({ length }).keys()], most);
      expect(chosen).toHaveLength(Math.min(length, most));
      expect(chosen.at(-1)).toBe(length - 1);
      const gaps = chosen.map((item, i) => item - (chosen[i - 1] ?? -1));
      expect(Math.max(...gaps)).toBe(Math.ceil(length / most));
    }),
  );
});
