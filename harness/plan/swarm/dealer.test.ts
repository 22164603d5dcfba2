import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { seeded } from '../../random.ts';
import { Dealer } from './dealer.ts';

type Lists = readonly (readonly number[])[];

/** Returns the settings of `count` tests. If `isIndependent` is true, each test has a new dealer. */
function deal(lists: Lists, count: number, seed: number, isIndependent = false): number[][] {
  const shared = new Dealer();
  const random = seeded(seed);
  return Array.from({ length: count }, () => {
    const dealer = isIndependent ? new Dealer() : shared;
    dealer.nextTest();
    return lists.map((choices, i) => dealer.pick(String(i), choices, random));
  });
}

const anyLists = fc.array(fc.array(fc.nat(4), { minLength: 1, maxLength: 6 }), {
  minLength: 1,
  maxLength: 8,
});

test('every entry of a list is used once before any is used again', async () => {
  await fc.assert(
    fc.property(anyLists, fc.nat(), (lists, seed) => {
      const tests = deal(lists, 18, seed);
      for (const [i, choices] of lists.entries())
        for (let first = 0; first + choices.length <= tests.length; first += choices.length) {
          const values = tests.slice(first, first + choices.length).map((one) => one[i] as number);
          expect(values.toSorted((a, b) => a - b)).toEqual(choices.toSorted((a, b) => a - b));
        }
    }),
  );
});

test('the settings of the first test are plain random choices', async () => {
  await fc.assert(
    fc.property(anyLists, fc.nat(), (lists, seed) => {
      const random = seeded(seed);
      expect(deal(lists, 1, seed)).toEqual([lists.map((choices) => random.pick(choices))]);
    }),
  );
});

/** Counts the pairs of values that no test combines. */
function missingPairs(lists: Lists, tests: readonly number[][]): number {
  let missing = 0;
  for (const [i, left] of lists.entries())
    for (const [j, right] of lists.slice(0, i).entries())
      missing +=
        new Set(left).size * new Set(right).size - new Set(tests.map((one) => `${one[i]} ${one[j]}`)).size;
  return missing;
}

test('two settings with two values each are combined in every way within four tests', async () => {
  const lists = [
    [0, 1],
    [0, 1],
  ];
  await fc.assert(
    fc.property(fc.nat(), (seed) => {
      expect(missingPairs(lists, deal(lists, 4, seed))).toBe(0);
    }),
  );
});

test('ten tests miss less than half as many pairs of values as ten independent tests do', () => {
  const lists = [2, 3, 3, 2, 3, 2, 3, 2].map((length) => Array.from({ length }, (_, value) => value));
  const missing = (isIndependent: boolean): number =>
    Array.from({ length: 50 }, (_, seed) => missingPairs(lists, deal(lists, 10, seed, isIndependent))).reduce(
      (sum, count) => sum + count,
    );
  expect(missing(false)).toBeLessThan(missing(true) / 2);
});

test('every value occurs in every group, as soon as the group has as many tests as there are values', async () => {
  await fc.assert(
    fc.property(fc.nat(), fc.array(fc.boolean(), { minLength: 6, maxLength: 12 }), (seed, groups) => {
      const [dealer, random] = [new Dealer(), seeded(seed)];
      const dealt = groups.map((group) => {
        dealer.enter(group);
        const value = dealer.pick('setting', ['a', 'b', 'c'], random);
        dealer.nextTest();
        return { group, value };
      });
      for (const tests of Map.groupBy(dealt, ({ group }) => group).values())
        expect(new Set(tests.slice(0, 3).map(({ value }) => value)).size).toBe(Math.min(3, tests.length));
    }),
  );
});
