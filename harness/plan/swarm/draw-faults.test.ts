import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Fault } from '../../fault.ts';
import { allFaults } from '../fault-support.ts';
import { inTurn } from './draw-faults.ts';
import { kit, programs, realCluster } from './kinds.ts';
import { roleOf } from './role.ts';
import type { SwarmKind } from './swarm-kind.ts';

const faults = await allFaults();
const isScenario = ({ injectionMs }: Fault): boolean => injectionMs !== undefined;
const KINDS = [kit, programs, realCluster];
const SEEDS = 2000;

const drawFaults = (supported: readonly Fault[], seed: number, kind: SwarmKind, nodes: number) =>
  kind.drawFaults(supported, { seed, role: roleOf(kind, seed), nodes, isSimulated: kind.isSimulated });

/** Returns a function that gives the fraction of a swarm's tests that include a given fault. */
function shares(supported: readonly Fault[], kind: SwarmKind, nodes = 3): (name: string) => number {
  const drawn = Array.from({ length: SEEDS }, (_, seed) => drawFaults(supported, seed, kind, nodes)).flat();
  return (wanted) => drawn.filter(({ name }) => name === wanted).length / SEEDS;
}

test('the seed determines a test, which has one supported scenario or some supported plain faults', async () => {
  await fc.assert(
    fc.property(
      fc.subarray([...faults], { minLength: 1 }),
      fc.nat(),
      fc.constantFrom(...KINDS),
      fc.integer({ min: 1, max: 9 }),
      (supported, seed, kind, nodes) => {
        const drawn = drawFaults(supported, seed, kind, nodes);
        expect(drawFaults(supported, seed, kind, nodes)).toEqual(drawn);
        expect(drawn).not.toEqual([]);
        expect(supported.filter((fault) => drawn.includes(fault))).toEqual(drawn);
        if (drawn.some(isScenario)) expect(drawn).toHaveLength(1);
        if (supported.some(isScenario) && !supported.every(isScenario))
          expect(drawn.some(isScenario)).toBe(roleOf(kind, seed).faults === 'scenario');
      },
    ),
  );
  expect(drawFaults([], 1, realCluster, 3)).toEqual([]);
});

test('items that take turns get exactly their share of every full cycle, and the heaviest goes first', async () => {
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1, maxLength: 8 }), (weights) => {
      const items = weights.map((weight) => ({ weight }));
      const length = 2 * weights.reduce((sum, weight) => sum + weight);
      const turns = Array.from({ length }, (_, number) => inTurn(items, ({ weight }) => weight, number));
      expect(turns[0]?.weight).toBe(Math.max(...weights));
      for (const cycle of [turns.slice(0, length / 2), turns.slice(length / 2)])
        expect(items.map((item) => cycle.filter((one) => one === item).length)).toEqual(weights);
    }),
  );
});

test.each(KINDS)('every fault is drawn for $title', (kind) => {
  // Only a system that promises progress gets the faults that are aimed at quorums.
  const [ofAll, ofUsual] = [
    shares(faults, kind),
    shares(
      faults.filter(({ forQuorums }) => !forQuorums),
      kind,
    ),
  ];
  expect(faults.map(({ name }) => name).filter((name) => ofAll(name) + ofUsual(name) === 0)).toEqual([]);
});

test('most tests of the kit have a continuous scenario, and on real nodes many shift the leader', () => {
  const share = shares(faults, kit);
  const continuous = faults.filter((fault) => fault.continuous);
  expect(continuous.reduce((sum, { name }) => sum + share(name), 0)).toBeGreaterThan(0.8);
  const real = faults.filter(({ forSimulation }) => !forSimulation);
  expect(shares(real, realCluster)('shifting-leaders')).toBeGreaterThan(0.13);
  expect(shares(real, realCluster)('frozen-faults')).toBeGreaterThan(0.13);
  // Only a system that lists its rare paths also gets `catch-up`.
  const usual = real.filter(({ name, forQuorums }) => name !== 'catch-up' && !forQuorums);
  expect(shares(usual, realCluster)('shifting-leaders')).toBeGreaterThan(0.2);
});

test('members change more often in larger clusters, and crashes alone are rarer with elections', () => {
  expect(shares(faults, kit, 5)('former-members')).toBeGreaterThan(3 * shares(faults, kit)('former-members'));
  const leaderless = faults.filter(({ needsFeatures }) => !needsFeatures);
  expect(shares(leaderless, kit)('chaos')).toBeGreaterThan(3 * shares(faults, kit)('chaos'));
});
