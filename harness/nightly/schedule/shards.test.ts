import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { assignShards, parseShard } from './shards.ts';

test('every test is in one part, and no part is longer than the shortest by more than one test', async () => {
  await fc.assert(
    fc.property(
      fc.uniqueArray(fc.string()),
      fc.iterator(fc.integer({ min: 1, max: 100 }), { minLength: Infinity }),
      fc.integer({ min: 1, max: 9 }),
      (tests, stream, of) => {
        const seconds = new Map(tests.map((name) => [name, stream.next().value as number]));
        const secondsOf = (name: string): number => seconds.get(name) as number;
        const parts = assignShards(tests, secondsOf, of);
        expect(assignShards(tests.toReversed(), secondsOf, of)).toEqual(parts);
        const load = Array.from({ length: of }, (_, i) =>
          tests.reduce((sum, name) => sum + (parts.get(name) === i + 1 ? secondsOf(name) : 0), 0),
        );
        expect(load.reduce((sum, part) => sum + part, 0)).toBe(
          [...seconds.values()].reduce((a, b) => a + b, 0),
        );
        expect(Math.max(...load) - Math.min(...load)).toBeLessThanOrEqual(Math.max(0, ...seconds.values()));
      },
    ),
  );
  expect(parseShard('2/4')).toEqual({ number: 2, of: 4 });
  for (const wrong of ['0/4', '5/4', '2', '2/0', 'a/b'])
    expect(() => parseShard(wrong)).toThrow(/such as 2\/4/);
});
