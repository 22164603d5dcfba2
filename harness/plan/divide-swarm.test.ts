import { expect, test } from 'vitest';
import type { RunVerdict } from '../record/result.ts';
import { divideSwarm, isBudgetSpent, recordedOf, type Work } from './divide-swarm.ts';

test('a simulated swarm is divided into tests of about 15 s with consecutive seeds', () => {
  const options = { runtime: 'sim', nemesis: 'swarm', time: 60_000, nodes: 5 } as const;
  expect(divideSwarm({ ...options, seed: 7 })).toEqual(
    [28, 29, 30, 31].map((seed) => ({
      ...options,
      time: 15_000,
      seed,
      outages: seed === 31,
    })),
  );
  expect(divideSwarm({ ...options, time: 10_000, seed: 7 })).toEqual([
    { ...options, time: 10_000, seed: 7, outages: true },
  ]);
  expect(divideSwarm({ runtime: 'sim', nemesis: 'swarm' })).toHaveLength(240);
  expect(divideSwarm({ ...options, outages: true }).filter(({ outages }) => !outages)).toEqual([]);
  const long = divideSwarm({ ...options, time: 600_000 });
  expect(long.map(({ time }) => time)).toEqual(Array.from({ length: 40 }, () => 15_000));
  expect(new Set(long.map(({ seed }) => seed)).size).toBe(40);
});

test('expensive tests end a swarm sooner, but it has at least twelve', () => {
  const testsOf = (work: Work): number => {
    const done = [work];
    while (!isBudgetSpent(done)) done.push(work);
    return done.length;
  };
  const usual = { events: 3500, operations: 1000, marks: 0, elements: 0, ofPrograms: false };
  expect(testsOf(usual)).toBe(100);
  for (const more of [{ events: 13_500 }, { elements: 400_000 }, { marks: 910 }])
    expect(testsOf({ ...usual, ...more })).toBe(50);
  expect(testsOf({ ...usual, ofPrograms: true })).toBe(69);
  expect(testsOf({ ...usual, events: 200_000 })).toBe(12);
});

test.each([
  ['pass pass pass pass undecided', 3],
  ['pass undecided pass pass', 1],
  ['undecided undecided violation', 2],
  ['could-not-run pass', 0],
  ['pass crashed pass pass pass pass crashed pass pass pass', 1],
  ['crashed violation', 1],
  ['pass', 0],
  ['undecided', 0],
])('of tests that end with %s, number %i is recorded', (verdicts, expected) => {
  const tests = verdicts.split(' ').map((word, number) => ({
    verdict: word.replace('crashed', 'undecided') as RunVerdict,
    hasCrashed: word === 'crashed',
    number,
  }));
  expect(recordedOf(tests).number).toBe(expected);
});

test('other tests are not divided', () => {
  for (const options of [
    { runtime: 'sim', nemesis: 'kill', time: 60_000 },
    { runtime: 'local', nemesis: 'swarm', time: 60_000 },
  ] as const)
    expect(divideSwarm(options)).toEqual([options]);
});
