import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SeedSet, sizeOf } from './seed-set.ts';

test('a set of ranges behaves like a set of single seeds', async () => {
  const range = fc.record({ first: fc.nat(40), count: fc.integer({ min: 1, max: 6 }) });
  await fc.assert(
    fc.property(fc.array(range), fc.nat(45), (ranges, asked) => {
      const [seeds, plain] = [new SeedSet(), new Set<number>()];
      for (const { first, count } of ranges) {
        const { size } = plain;
        for (let seed = first; seed < first + count; seed++) plain.add(seed);
        expect(seeds.add({ first, count })).toBe(plain.size - size);
      }
      let unused = asked;
      while (plain.has(unused)) unused++;
      expect([seeds.firstUnused(asked), sizeOf(seeds.ranges)]).toEqual([unused, plain.size]);
    }),
  );
});
