import { expect, test } from 'vitest';
import type { RunVerdict } from '../../record/result.ts';
import { Search, type Tried } from './search-seeds.ts';

const tried = (verdict: RunVerdict, ...signatures: string[]): Tried[] => [
  { verdict, signatures, seconds: 1, elections: 0, faults: [], states: [], options: {}, tookMs: 1 },
];

test('only the first seed with each signature, and the first that could not run, are new', () => {
  const search = new Search();
  const seeds = [
    tried('pass'),
    tried('violation', 'a'),
    tried('violation', 'a'),
    tried('violation', 'a', 'b'),
    tried('could-not-run'),
    tried('could-not-run'),
  ];
  expect(seeds.map((tests, seed) => search.add(seed, tests))).toEqual([
    false,
    true,
    false,
    true,
    true,
    false,
  ]);
  expect(search.searched).toMatchObject({
    tests: 6,
    violations: 3,
    failed: 2,
    seeds: [{ first: 0, count: 6 }],
    signatures: { a: 3, b: 1 },
  });
});

test('the last pass stands for a search, unless more than a fifth is undecided', () => {
  const search = new Search();
  for (const seed of [1, 2, 3, 4]) search.add(seed, tried('pass'));
  search.add(5, tried('undecided'));
  expect(search.representative?.seed).toBe(4);
  search.add(6, tried('undecided'));
  expect(search.representative?.seed).toBe(6);
});

test('a crash stands for a search, however many seeds pass', () => {
  const search = new Search();
  search.add(1, [{ ...(tried('undecided')[0] as Tried), hasCrashed: true }]);
  for (let seed = 2; seed < 10; seed++) search.add(seed, tried('pass'));
  expect(search.representative?.seed).toBe(1);
});
