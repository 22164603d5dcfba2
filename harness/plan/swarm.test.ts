import { expect, test } from 'vitest';
import type { Fault } from '../fault.ts';
import { allFaults } from './fault-support.ts';
import { randomSwarm } from './swarm.ts';

const faults = await allFaults();
const scenarios = faults.filter(({ injectionMs }) => injectionMs !== undefined).map(({ name }) => name);
const swarm = (seed: number, supported = faults): string[] =>
  randomSwarm(supported, seed).map(({ name }) => name);

test('on real nodes, odd seeds shift the leader or the majority, as far as the system has elections', () => {
  const dense = (supported: typeof faults): string[] =>
    [1, 3, 5, 7].flatMap((seed) => swarm(seed, supported));
  const [leaders, majorities] = ['shifting-leaders', 'shifting-majorities'];
  expect(dense(faults)).toEqual([leaders, leaders, majorities, leaders]);
  expect(new Set(dense(faults.filter(({ needsFeatures }) => !needsFeatures)))).toEqual(new Set([majorities]));
});

test('the seed determines a swarm, and three consecutive even seeds get the three kinds', () => {
  const seen = new Set<string>();
  for (let turn = 0; turn < 300; turn++) {
    const names = swarm(2 * turn);
    expect(swarm(2 * turn)).toEqual(names);
    expect(new Set(names).size).toBe(names.length);
    expect(names.length).toBeLessThan(faults.length / 2);
    for (const name of names) seen.add(name);
    expect(names.some((name) => scenarios.includes(name))).toBe(turn % 3 === 2);
    if (turn % 3 === 0) expect(names).toEqual(expect.arrayContaining(['kill', 'partition', 'pause']));
    if (turn % 3 === 0) expect(names).toContain('slow-disk');
    if (turn % 3 !== 1) continue;
    if (names[0] === 'membership') expect(names).toEqual(['membership', 'kill', 'partition', 'pause']);
    else expect(names.length).toBeLessThanOrEqual(3);
  }
  expect(seen.size).toBe(faults.filter(({ continuous }) => !continuous).length);
});

test('thirty consecutive seeds have every scenario for real nodes, and 32 every one for a simulation with elections', () => {
  const missing = (seeds: number, runtime: 'real' | 'sim'): string[] => {
    const seen = new Set(
      Array.from({ length: seeds }, (_, i) => randomSwarm(faults, 480 + i, runtime)).flatMap((some) =>
        some.map(({ name }) => name),
      ),
    );
    return scenarios.filter((name) => !seen.has(name));
  };
  expect(missing(30, 'real')).toEqual(
    faults.filter((one) => one.continuous && one.forSimulation).map(({ name }) => name),
  );
  expect(missing(32, 'sim')).toEqual(['cascade', 'shifting-leaders']);
});

test.each<[string, (fault: Fault) => boolean, string]>([
  ['elections', () => true, 'majorities|brief-leaders'],
  ['fixed members', ({ needsFeatures }) => !needsFeatures?.includes('membership'), 'majorities'],
  ['no leader', ({ needsFeatures }) => !needsFeatures, 'chaos|ambush'],
  ['no pauses', ({ needs }) => !needs.includes('pause'), 'flapping|ambush'],
  ['crashes only', ({ needs }) => needs.every((need) => need === 'kill'), 'chaos|cascade'],
])('with %s, three of four simulated tests are dense', (_, isSupported, most) => {
  const dense = Array.from({ length: 400 }, (_, seed) => randomSwarm(faults.filter(isSupported), seed, 'sim'))
    .flat()
    .filter(({ continuous }) => continuous);
  expect(dense).toHaveLength(300);
  expect(dense.filter(({ name }) => name.match(most)).length).toBeGreaterThan(100);
});

test('without scenarios, consecutive seeds have all main faults', () => {
  const others = faults.filter(({ name }) => !scenarios.includes(name));
  for (const [runtime, seeds] of [
    ['real', 18],
    ['sim', 36],
  ] as const) {
    const focused = Array.from({ length: seeds }, (_, seed) => randomSwarm(others, seed, runtime)).filter(
      (some) => some.length <= 3,
    );
    expect(new Set(focused.map(([main]) => main?.name)).size).toBe(5);
  }
});

test('without scenarios, an odd seed does not repeat the faults of the seed before it', () => {
  const others = faults.filter(({ name }) => !scenarios.includes(name));
  for (let seed = 0; seed < 24; seed += 2) expect(swarm(seed + 1, others)).not.toEqual(swarm(seed, others));
});

test('a swarm has only supported faults', () => {
  const few = faults.filter(({ name }) => ['kill', 'slow'].includes(name));
  const seeds = Array.from({ length: 20 }, (_, seed) => seed);
  expect(new Set(seeds.flatMap((seed) => swarm(seed, few)))).toEqual(new Set(['kill', 'slow']));
  for (const seed of [0, 1, 2]) expect(swarm(seed, [])).toEqual([]);
});
