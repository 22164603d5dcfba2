import { expect, test } from 'vitest';
import { fitsAnotherSeed, timeForFirstSeed, timeForSeeds, timeLeft, type SeedCost } from './budget.ts';

test.each([
  ['a short budget reserves a share of itself', 20_000, 0, 15_000, 19_000],
  ['the wind-down takes at most 10 s', 100_000, 0, 85_000, 95_000],
  ['the reports take at most 10 s', 3_600_000, 0, 3_580_000, 3_590_000],
  ['the budget is spent before it is overdue', 20_000, 16_000, -1000, 3000],
  ['without a budget, the time never runs out', Infinity, 1e9, Infinity, Infinity],
])('the time that is left: %s', (_, budgetMs, elapsedMs, untilSpentMs, untilOverdueMs) => {
  expect(timeLeft(budgetMs, elapsedMs)).toEqual({ untilSpentMs, untilOverdueMs });
});

test.each([
  ['nothing has to be recorded', [], 2, 50_000],
  ['a short recording fits into the wind-down', [3000], 2, 50_000],
  ['a long recording does not', [5000], 2, 45_000],
  ['the recordings share the processors', [4000, 4000, 4000, 4000], 2, 36_000],
  ['more processors do not shorten the longest recording', [1000, 8000, 1000], 8, 36_000],
  ['the recordings need more than is left', [30_000], 2, -30_000],
])('the time for seeds: %s', (_, longestMs, processors, expectedMs) => {
  const left = { untilSpentMs: 50_000, untilOverdueMs: 60_000 };
  expect(timeForSeeds(left, longestMs, processors)).toBe(expectedMs);
});

test.each([
  ['a single test gets half', 1, 2, 30_000],
  ['many tests get equal shares of the processors', 12, 2, 10_000],
  ['no test gets more than half, however many processors there are', 12, 64, 30_000],
])('the time for the first seed: %s', (_, tests, processors, expectedMs) => {
  expect(timeForFirstSeed(60_000, tests, processors)).toBe(expectedMs);
});

test.each<[number, SeedCost, boolean]>([
  [Infinity, { kind: 'real', lastMs: undefined }, false],
  [5001, { kind: 'real', lastMs: 5000 }, true],
  [5000, { kind: 'real', lastMs: 5000 }, false],
  [Infinity, { kind: 'simulation', lastMs: 0 }, false],
  [201, { kind: 'simulation', lastMs: 200 }, true],
  [200, { kind: 'simulation', lastMs: 200 }, false],
  [1, { kind: 'swarm', lastMs: 0 }, true],
  [0, { kind: 'swarm', lastMs: 0 }, false],
  [200, { kind: 'swarm', lastMs: 200 }, false],
])('with %d ms left, whether another seed of %o fits is %s', (remainingMs, cost, fits) => {
  expect(fitsAnotherSeed(remainingMs, cost)).toBe(fits);
});
