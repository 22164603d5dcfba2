import fc from 'fast-check';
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

const isFrozen = (value: unknown): boolean =>
  typeof value !== 'object' ||
  value === null ||
  (Object.isFrozen(value) && Object.values(value).every(isFrozen));

test('a copy is what a round trip through JSON gives, and each of its parts can be frozen', () => {
  fc.assert(
    fc.property(anything, (value) => {
      const copy = copyJson([value], Object.freeze);
      expect(copy).toEqual(JSON.parse(JSON.stringify([value])));
      expect(JSON.stringify(copy)).toBe(JSON.stringify([value]));
      expect(isFrozen(copy)).toBe(true);
    }),
  );
});

test('what JSON cannot hold is refused', () => {
  const cycle: unknown[] = [];
  cycle.push(cycle);
  for (const value of [cycle, { n: 1n }]) expect(() => copyJson(value)).toThrow(Error);
});
