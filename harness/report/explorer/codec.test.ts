import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeColumn, encodeColumn } from './codec.ts';

test.each([1, 8, 31, 51])('decoding restores a column of integers of %i bits and a sign', async (bits) => {
  const integer = fc.integer({ min: -(2 ** bits), max: 2 ** bits });
  await fc.assert(
    fc.property(fc.array(fc.oneof(integer, fc.constantFrom(-(2 ** bits), 0, 2 ** bits))), (numbers) => {
      expect([...decodeColumn(encodeColumn(numbers), new Float64Array(numbers.length))]).toEqual(numbers);
    }),
    { numRuns: 300 },
  );
});

test('a narrow array holds the numbers, even if it could not hold their differences', async () => {
  await fc.assert(
    fc.property(fc.int32Array(), fc.uint8Array(), (wide, narrow) => {
      expect(decodeColumn(encodeColumn(wide), new Int32Array(wide.length))).toEqual(wide);
      expect(decodeColumn(encodeColumn(narrow), new Uint8Array(narrow.length))).toEqual(narrow);
    }),
  );
});

test('the bytes of the differences are grouped by position', () => {
  expect([...encodeColumn([1000, 1003, 1001, 1300])]).toEqual([208, 6, 3, 86, 7, 0, 0, 2]);
});

test('a number that cannot be encoded spoils no other', async () => {
  await fc.assert(
    fc.property(fc.oneof(fc.double(), fc.constantFrom(NaN, Infinity, 0.5)), (number) => {
      const [first, , last] = decodeColumn(encodeColumn([7, number, 9]), new Float64Array(3));
      expect([first, last]).toEqual([7, 9]);
    }),
  );
});
