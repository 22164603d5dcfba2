import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { nthSmallest } from './nth-smallest.ts';

test('the nth smallest value is the one at that index after sorting', async () => {
  const value = fc.oneof(fc.nat(5), fc.double({ noNaN: true }));
  await fc.assert(
    fc.property(fc.array(value, { minLength: 1, maxLength: 40 }), fc.nat(), (values, seed) => {
      const n = seed % values.length;
      expect(nthSmallest(Float64Array.from(values), n) + 0).toBe(
        // Positive and negative zero count as equal.
        values.map((one) => one + 0).toSorted((a, b) => a - b)[n],
      );
    }),
  );
});

test('the same of many values, most of them different or most of them equal', async () => {
  await fc.assert(
    fc.property(fc.integer(), fc.nat(4999), fc.constantFrom(3, 2 ** 31), (seed, n, kinds) => {
      const values = Float64Array.from(
        { length: 5000 },
        (_, i) => Math.abs(Math.imul(i ^ seed, 0x9e3779b1)) % kinds,
      );
      const sorted = values.toSorted();
      expect(nthSmallest(values, n)).toBe(sorted[n]);
    }),
  );
});
