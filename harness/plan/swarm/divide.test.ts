import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { RunVerdict } from '../../record/result.ts';
import { argumentsOf } from '../../support/shell-words.ts';
import { parseTest } from '../command-line.ts';
import { isBudgetSpent, type Work } from './budget.ts';
import { divideRealSwarm, divideSwarm, testOfSwarm } from './divide.ts';
import { recordedOf } from './outcome.ts';
import { kit, realCluster } from './kinds.ts';
import { roleOf, stepsOf } from './role.ts';
import type { TestOptions } from '../test-options.ts';
import { prepare } from '../prepare.ts';

test('a simulated swarm divides its time among tests of about 15 s, each with a seed of its own', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1000, max: 4_000_000 }), fc.nat(1000), (time, seed) => {
      const options = { runtime: 'sim', nemesis: 'swarm', time, nodes: 5, seed } as const;
      const tests = divideSwarm(options);
      expect(Math.abs(tests.reduce((sum, one) => sum + (one.time ?? 0), 0) - time)).toBeLessThan(
        tests.length,
      );
      const seeds = [...tests, ...divideSwarm({ ...options, seed: seed + 1 })].map((one) => one.seed);
      expect(new Set(seeds).size).toBe(2 * tests.length);
      expect(tests.some(({ outages }) => outages)).toBe(true);
      // Applying `divideSwarm` to one of the resulting tests must change nothing, because that happens when the test is
      // rerun to record its results.
      for (const one of tests.slice(0, 12)) expect(divideSwarm(one)).toEqual([one]);
    }),
  );
  const options = { runtime: 'sim', nemesis: 'swarm', seed: 7 } as const;
  expect(divideSwarm({ ...options, time: 10_000 })).toEqual([{ ...options, time: 10_000, outages: true }]);
  expect(divideSwarm({ ...options, outages: true }).filter(({ outages }) => !outages)).toEqual([]);
  expect(divideSwarm({ ...options, time: 48_000 }).map(({ time }) => time)).toEqual([16_000, 16_000, 16_000]);
});

const STORE = join(import.meta.dirname, '../../simulation/programs/testing/store-system.ts');
const TOYKV = join(import.meta.dirname, '../../../examples/toykv/system.ts');

test.each([
  [7, 'raft', 'raft'],
  [9, 'a single Node program', STORE],
  [9, 'three Node programs', TOYKV],
])(
  'the first %i tests of a swarm of %s have every kind of fault, and the first one the basic kinds',
  async (count, _, system) => {
    for (const [seed, time] of [
      [1, undefined],
      [2, undefined],
      [3, 60_000],
      [4, 30_000],
      [5, 120_000],
    ] as const) {
      const first = divideSwarm({ runtime: 'sim', nemesis: 'swarm', seed, time }).slice(0, count);
      const tests = await Promise.all(first.map((options) => prepare(system, options)));
      const planned = tests.map(({ plan }) => plan.faults.map(({ fault }) => fault));
      expect(tests[0]?.faultKinds?.length).toBeGreaterThan(8);
      expect(tests[0]?.faultKinds?.filter((kind) => !planned.flat().includes(kind))).toEqual([]);
      if (system !== STORE)
        expect(planned[0]).toEqual(expect.arrayContaining(['kill', 'pause', 'partition']));
    }
  },
);

test('a swarm of Node programs begins with drills and different scenarios under a light load', async () => {
  for (const seed of [1, 2]) {
    const first = divideSwarm({ runtime: 'sim', nemesis: 'swarm', seed }).slice(0, 8);
    const scenariosOf = async (system: string) =>
      (await Promise.all(first.map((options) => prepare(system, options)))).map(({ plan }) =>
        (plan.phases[0]?.perSecond ?? Infinity) <= 15 ? plan.faults[0]?.fault : undefined,
      );
    const [recovery, compaction] = ['recovery-drill', 'compaction-drill'];
    const one = await scenariosOf(STORE);
    expect(one).toEqual([undefined, recovery, compaction, 'chaos', recovery, compaction, undefined, 'chaos']);
    const three = await scenariosOf(TOYKV);
    const other = expect.not.stringContaining('drill') as string;
    expect(three).toEqual([undefined, recovery, compaction, recovery, other, recovery, undefined, other]);
    expect(new Set([undefined, three[4], three[7]]).size).toBe(3);
    expect((await scenariosOf('raft')).join()).not.toContain('drill');
  }
});

test('the command of each test with a role repeats its plan', async () => {
  const tests = divideSwarm({ runtime: 'sim', nemesis: 'swarm', seed: 1 }).slice(0, 60);
  for (const options of tests.filter((_, number) => stepsOf(kit, 240)[number] !== 'any')) {
    const { plan } = await prepare(TOYKV, options);
    const again = await prepare(TOYKV, parseTest(argumentsOf(plan.reproduce).slice(3)).options);
    expect([again.plan.faults, again.plan.phases]).toEqual([plan.faults, plan.phases]);
  }
});

test('expensive tests end a swarm sooner, but it has at least twelve', () => {
  const testsOf = (work: Work): number => {
    const done = [work];
    while (!isBudgetSpent(done)) done.push(work);
    return done.length;
  };
  const usual = {
    events: 3500,
    operations: 1000,
    annotations: 0,
    elements: 0,
    ofPrograms: false,
    hasRole: false,
  };
  expect(testsOf(usual)).toBe(100);
  for (const more of [{ events: 13_500 }, { elements: 400_000 }, { annotations: 910 }])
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
    hasBadNews: word === 'crashed' || word === 'could-not-run',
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

const withRole = ({ position, ...options }: TestOptions) => ({
  ...options,
  role: roleOf(realCluster, options.seed ?? 0, position),
});

test('a swarm on real nodes spends its time on different tests, and a shorter one is its beginning', async () => {
  await fc.assert(
    fc.property(fc.nat(2 ** 32 - 2), fc.integer({ min: 2, max: 40 }), (seed, count) => {
      const options = { nemesis: 'swarm', seed, time: count * 30_000 };
      const tests = divideRealSwarm(options);
      expect(tests.reduce((sum, { time = 0 }) => sum + time, 0)).toBe(options.time);
      for (const { time, role } of tests.slice(0, -1).map(withRole))
        expect(time).toBe(role.isLong ? 120_000 : 30_000);
      expect(tests.some((one) => withRole(one).role.isLong)).toBe(count > 13);
      expect(tests[0]).toMatchObject({ ...options, time: 30_000, outages: false });
      expect(tests[1]?.outages).toBe(true);
      const seeds = [...tests, ...divideRealSwarm({ ...options, seed: seed + 1 })].map((one) => one.seed);
      expect(new Set(seeds).size).toBe(2 * tests.length);
      // The last test may have been cut short.
      const longer = divideRealSwarm({ ...options, time: 2 * options.time }).slice(0, tests.length - 1);
      expect(longer.map(withRole)).toEqual(tests.slice(0, -1).map(withRole));
      for (const one of tests) expect(divideRealSwarm(one)).toEqual([one]);
    }),
  );
  const other = { nemesis: 'kill', time: 300_000 };
  expect(divideRealSwarm(other)).toEqual([other]);
});

test('five minutes on real nodes include every part of the tour', () => {
  const tour = divideRealSwarm({ nemesis: 'swarm', seed: 1, time: 300_000 })
    .map(withRole)
    .flatMap(({ role }) => (typeof role.faults === 'object' ? role.faults : []));
  expect(tour).toEqual([0, 1, 2, 3].map((part) => ({ part, parts: 4, seed: 1 })));
});

test.each([
  ['sim', divideSwarm],
  ['local', divideRealSwarm],
] as const)('every test of a swarm on %s can be found again by its seed', (runtime, divide) => {
  const swarm = { runtime, nemesis: 'swarm', seed: 7, time: 300_000 };
  const tests = divide(swarm);
  expect(tests.map(({ seed }) => testOfSwarm(swarm, seed))).toEqual(tests);
  expect(testOfSwarm(swarm, undefined)).toBeUndefined();
});
