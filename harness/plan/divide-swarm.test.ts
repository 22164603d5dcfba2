import { expect, test } from 'vitest';
import type { RunVerdict } from '../record/result.ts';
import { divideSwarm, isBudgetSpent, recordedOf, type Work } from './divide-swarm.ts';

test('a simulated swarm is divided into tests of about 15 s with consecutive seeds', () => {
  const options = { runtime: 'sim', nemesis: 'swarm', time: '60s', nodes: '5' } as const;
  expect(divideSwarm({ ...options, seed: '7' })).toEqual(
    ['28', '29', '30', '31'].map((seed) => ({
      ...options,
      time: '15s',
      seed,
      ...(seed !== '31' && { outages: false }),
    })),
  );
  expect(divideSwarm({ ...options, time: '10s', seed: '7' })).toEqual([
    { ...options, time: '10s', seed: '7' },
  ]);
  expect(divideSwarm({ runtime: 'sim', nemesis: 'swarm' })).toHaveLength(240);
  const long = divideSwarm({ ...options, time: '10m' });
  expect(long.map(({ time }) => time)).toEqual(Array.from({ length: 40 }, () => '15s'));
  expect(new Set(long.map(({ seed }) => seed)).size).toBe(40);
});

test('after the first sixteen, most tests that are not dense come last', () => {
  const seeds = divideSwarm({ runtime: 'sim', nemesis: 'swarm', time: '10m', seed: '0' }).map(({ seed }) =>
    Number(seed),
  );
  expect(seeds.slice(0, 16)).toEqual([...Array(16).keys()]);
  expect(seeds.slice(-6)).toEqual([38, 19, 23, 31, 35, 39]);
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
  expect(testsOf({ ...usual, ofPrograms: true })).toBe(12);
});

test.each([
  ['pass pass pass pass undecided', 3],
  ['pass undecided pass pass', 1],
  ['undecided undecided violation', 2],
  ['could-not-run pass', 0],
  ['pass', 0],
  ['undecided', 0],
])('of tests that end with %s, number %i is recorded', (verdicts, expected) => {
  const tests = (verdicts.split(' ') as RunVerdict[]).map((verdict, number) => ({ verdict, number }));
  expect(recordedOf(tests).number).toBe(expected);
});

test('other tests are not divided', () => {
  for (const options of [
    { runtime: 'sim', nemesis: 'kill', time: '60s' },
    { runtime: 'local', nemesis: 'swarm', time: '60s' },
  ] as const)
    expect(divideSwarm(options)).toEqual([options]);
});
