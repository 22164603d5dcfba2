import { expect, test } from 'vitest';
import { divideSwarm, isBudgetSpent, type Work } from './divide-swarm.ts';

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
  expect(divideSwarm({ runtime: 'sim', nemesis: 'swarm' })).toHaveLength(48);
  const long = divideSwarm({ ...options, time: '10m' });
  expect(long.map(({ time }) => time)).toEqual(Array.from({ length: 40 }, () => '15s'));
  expect(new Set(long.map(({ seed }) => seed)).size).toBe(40);
});

test('expensive tests end a swarm sooner, but it has at least twelve', () => {
  const testsOf = (work: Work): number => {
    const done = [work];
    while (!isBudgetSpent(done)) done.push(work);
    return done.length + 1;
  };
  expect(testsOf({ events: 4000, operations: 1000, ofPrograms: false })).toBe(61);
  expect(testsOf({ events: 24_000, operations: 1000, ofPrograms: false })).toBe(21);
  expect(testsOf({ events: 4000, operations: 1000, ofPrograms: true })).toBe(12);
});

test('other tests are not divided', () => {
  for (const options of [
    { runtime: 'sim', nemesis: 'kill', time: '60s' },
    { runtime: 'local', nemesis: 'swarm', time: '60s' },
  ] as const)
    expect(divideSwarm(options)).toEqual([options]);
});
