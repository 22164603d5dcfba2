import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { piecewiseAxis } from './piecewise-axis.ts';

test('later times are further right, and every demand is met', async () => {
  await fc.assert(
    fc.property(
      fc.uniqueArray(fc.integer({ min: 0, max: 1_000_000 }), { minLength: 2, maxLength: 12 }),
      fc.array(fc.tuple(fc.nat(11), fc.nat(11), fc.integer({ min: 1, max: 90 })), { maxLength: 8 }),
      (times, pairs) => {
        const demands = pairs.flatMap(([a, b, width]) => {
          const [from, to] = [times[a % times.length] as number, times[b % times.length] as number];
          return from < to ? [{ from, to, width }] : [];
        });
        const axis = piecewiseAxis(times, demands, 100, 900);
        const xs = times.toSorted((a, b) => a - b).map((time) => axis.x(time));
        for (const [i, x] of xs.slice(1).entries()) expect(x).toBeGreaterThan(xs[i] as number);
        for (const { from, to, width } of demands)
          expect(axis.x(to) - axis.x(from)).toBeGreaterThanOrEqual(width - 1e-6);
        expect(xs[0]).toBe(100);
        expect(axis.end).toBeGreaterThanOrEqual(900 - 1e-6);
      },
    ),
  );
});

test('an axis with one time, or none, has no division by zero', () => {
  expect(piecewiseAxis([5], [], 10, 90).x(5)).toBe(10);
  expect(piecewiseAxis([], [], 10, 90).x(5)).toBe(10);
});
