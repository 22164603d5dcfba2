import { expect, test } from 'vitest';
import type { RunVerdict } from '../../record/result.ts';
import * as samples from '../../report/testing/runs.ts';
import { Search, type SeedTrial } from './search-seeds.ts';

const tried = (verdict: RunVerdict, ...signatures: string[]): SeedTrial[] => [
  { verdict, signatures, elections: 0, faults: [], states: [], options: {}, tookMs: 1 },
];

test('only the first seed with each signature, and the first that could not run, are recorded', async () => {
  const search = new Search();
  const seeds = [
    tried('pass'),
    tried('violation', 'a'),
    tried('violation', 'a'),
    tried('violation', 'a', 'b'),
    tried('could-not-run'),
    tried('could-not-run'),
  ];
  const recorded: number[] = [];
  for (const [seed, tests] of seeds.entries()) {
    await search.recordIfNew(tests[0] as SeedTrial, async () => recorded.push(seed) > 0);
    search.add(seed, tests);
  }
  expect(recorded).toEqual([1, 3, 4]);
  expect(search.searched).toMatchObject({
    tests: 6,
    violations: 3,
    failed: 2,
    seeds: [{ first: 0, count: 6 }],
    signatures: { a: 3, b: 1 },
  });
});

test('a violation that was an effect of reused threads does not hide another one with its signature', async () => {
  const search = new Search();
  const [violation] = tried('violation', 'a') as [SeedTrial];
  const recorded: boolean[] = [];
  const answers = [false, true, true].map((isReal) =>
    search.recordIfNew(violation, async () => (recorded.push(isReal), isReal)),
  );
  expect([await Promise.all(answers), recorded]).toEqual([
    [false, true, true],
    [false, true],
  ]);
});

test('the last pass stands for a search, unless more than a fifth is undecided', () => {
  const search = new Search();
  for (const seed of [1, 2, 3, 4]) search.add(seed, tried('pass'));
  search.add(5, tried('undecided'));
  expect(search.representative?.seed).toBe(4);
  search.add(6, tried('undecided'));
  expect(search.representative?.seed).toBe(6);
});

test('tests with known problems count with the passes', () => {
  const search = new Search();
  const symptoms = [{ name: 'a', known: { reason: 'It is listed.', source: 'system' } }] as const;
  const result = { ...samples.pass().result, verdict: 'violation', symptoms } as const;
  for (const seed of [1, 2, 3, 4])
    search.add(seed, [{ ...(tried('violation', 'a')[0] as SeedTrial), isKnown: true, result }]);
  search.add(5, tried('undecided'));
  expect(search.representative).toBeUndefined();
  search.add(6, tried('undecided'));
  expect(search.representative?.seed).toBe(6);
});

test('a crash stands for a search, however many seeds pass', () => {
  const search = new Search();
  search.add(1, [{ ...(tried('undecided')[0] as SeedTrial), hasBadNews: true }]);
  for (let seed = 2; seed < 10; seed++) search.add(seed, tried('pass'));
  expect(search.representative?.seed).toBe(1);
});
