import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { copyJson } from './copy-json.ts';

const anything = fc.anything({
  key: fc.constantFrom('a', 'b', '1', 'toJSON', '__proto__'),
  withBoxedValues: true,
  withDate: true,
  withMap: true,
  withNullPrototype: true,
  withSparseArray: false,
  withTypedArray: true,
});
const hasBigInts = (value: unknown): boolean => /Big(Int|Uint)64Array/.test(fc.stringify(value));

const isFrozen = (value: unknown): boolean =>
  typeof value !== 'object' ||
  value === null ||
  (Object.isFrozen(value) && Object.values(value).every(isFrozen));

test('a copy is what a round trip through JSON gives, and each of its parts can be frozen', async () => {
  await fc.assert(
    fc.property(anything, (value) => {
      fc.pre(!hasBigInts(value));
      const copy = copyJson([value], Object.freeze);
      expect(copy).toEqual(JSON.parse(JSON.stringify([value])));
      expect(JSON.stringify(copy)).toBe(JSON.stringify([value]));
      expect(isFrozen(copy)).toBe(true);
    }),
  );
});

test.each([7, { a: 7 }])('a long frozen list of %j is copied like any other', (element) => {
  const list = Array.from({ length: 2000 }, () => element);
  const stored = copyJson(list, Object.freeze);
  expect(isFrozen(copyJson([stored], Object.freeze))).toBe(true);
  const received = copyJson(stored) as unknown[];
  expect(received).toEqual(list);
  expect(received.some((part) => typeof part === 'object' && Object.isFrozen(part))).toBe(false);
  received[0] = 8;
  expect(copyJson(stored)).toEqual(list);
});

test('values that JSON cannot represent are rejected', () => {
  const cycle: unknown[] = [];
  cycle.push(cycle);
  for (const value of [cycle, { n: 1n }]) expect(() => copyJson(value)).toThrow(Error);
});
