import { expect, test } from 'vitest';
import { allFaults } from './support.ts';
import { randomSwarm } from './swarm.ts';

const faults = await allFaults();
const scenarios = faults.filter(({ injectionMs }) => injectionMs !== undefined).map(({ name }) => name);
const swarm = (seed: number, supported = faults): string[] =>
  randomSwarm(supported, seed).map(({ name }) => name);

test('the seed determines a swarm, and three consecutive seeds get the three kinds', () => {
  const seen = new Set<string>();
  for (let seed = 0; seed < 300; seed++) {
    const names = swarm(seed);
    expect(swarm(seed)).toEqual(names);
    expect(new Set(names).size).toBe(names.length);
    expect(names.length).toBeLessThan(faults.length / 2);
    for (const name of names) seen.add(name);
    expect(names.some((name) => scenarios.includes(name))).toBe(seed % 3 === 2);
    if (seed % 3 === 0) expect(names).toEqual(expect.arrayContaining(['kill', 'partition', 'pause']));
    if (seed % 3 === 0) expect(names).toContain('slow-disk');
    if (seed % 3 === 2) expect(names).toContain('shifting-majorities');
    if (seed % 3 !== 1) continue;
    if (names[0] === 'membership') expect(names).toEqual(['membership', 'kill', 'partition', 'pause']);
    else expect(names.length).toBeLessThanOrEqual(3);
  }
  expect(seen.size).toBe(faults.filter(({ forSimulation }) => !forSimulation).length);
});

test('fifteen consecutive seeds have every scenario, except those for the simulation, where sixteen from a multiple of 16 have all', () => {
  const missing = (seeds: number, runtime: 'real' | 'sim'): string[] => {
    const seen = new Set(
      Array.from({ length: seeds }, (_, i) => randomSwarm(faults, 480 + i, runtime)).flatMap((some) =>
        some.map(({ name }) => name),
      ),
    );
    return scenarios.filter((name) => !seen.has(name));
  };
  expect(missing(15, 'real')).toEqual(['chaos', 'shifting-members']);
  expect(missing(16, 'sim')).toEqual([]);
});

test('three of four simulated tests are dense, and systems without elections get more chaos', () => {
  const count = (supported: typeof faults, name: string): number =>
    Array.from({ length: 28 }, (_, seed) => randomSwarm(supported, seed, 'sim')).filter((some) =>
      some.some((fault) => fault.name === name),
    ).length;
  const without = (prefix: string) => faults.filter(({ name }) => !name.startsWith(prefix));
  const counts = (supported: typeof faults): number[] =>
    ['shifting-majorities', 'shifting-members', 'chaos'].map((name) => count(supported, name));
  expect(counts(faults)).toEqual([12, 6, 3]);
  expect(counts(without('shifting-members'))).toEqual([18, 0, 3]);
  expect(counts(faults.filter(({ needsFeatures }) => needsFeatures === undefined))).toEqual([7, 0, 14]);
  expect(counts(without('shifting'))).toEqual([0, 0, 21]);
});

test('without scenarios, consecutive seeds have all main faults', () => {
  const others = faults.filter(({ name }) => !scenarios.includes(name));
  for (const [runtime, seeds] of [
    ['real', 9],
    ['sim', 36],
  ] as const) {
    const focused = Array.from({ length: seeds }, (_, seed) => randomSwarm(others, seed, runtime)).filter(
      (some) => some.length <= 3,
    );
    expect(new Set(focused.map(([main]) => main?.name)).size).toBe(5);
  }
});

test('a swarm has only supported faults', () => {
  const few = faults.filter(({ name }) => ['kill', 'slow'].includes(name));
  const seeds = Array.from({ length: 20 }, (_, seed) => seed);
  expect(new Set(seeds.flatMap((seed) => swarm(seed, few)))).toEqual(new Set(['kill', 'slow']));
  for (const seed of [0, 1, 2]) expect(swarm(seed, [])).toEqual([]);
});
