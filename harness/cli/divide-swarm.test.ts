import { expect, test } from 'vitest';
import { divideSwarm } from './divide-swarm.ts';

test('a simulated swarm is divided into tests of about 15 s with consecutive seeds', () => {
  const options = { runtime: 'sim', nemesis: 'swarm', time: '60s', nodes: '5' } as const;
  expect(divideSwarm({ ...options, seed: '7' })).toEqual(
    ['28', '29', '30', '31'].map((seed) => ({
      ...options,
      time: '15s',
      seed,
      ...((seed === '29' || seed === '30') && { outages: false }),
    })),
  );
  expect(divideSwarm({ ...options, time: '10s', seed: '7' })).toEqual([
    { ...options, time: '10s', seed: '7' },
  ]);
  expect(divideSwarm({ runtime: 'sim', nemesis: 'swarm' })).toHaveLength(12);
  const long = divideSwarm({ ...options, time: '10m' });
  expect(long.map(({ time }) => time)).toEqual(Array.from({ length: 40 }, () => '15s'));
  expect(new Set(long.map(({ seed }) => seed)).size).toBe(40);
});

test('other tests are not divided', () => {
  for (const options of [
    { runtime: 'sim', nemesis: 'kill', time: '60s' },
    { runtime: 'local', nemesis: 'swarm', time: '60s' },
  ] as const)
    expect(divideSwarm(options)).toEqual([options]);
});
