/** What a system, a workload and the options contribute to the fields of a plan on which the verdict depends. */
import { expect, test } from 'vitest';
import kill from '../../nemesis/kill.ts';
import type { System } from '../system.ts';
import { traitsOf } from '../traits.ts';
import type { AnyWorkload } from '../workload.ts';
import { planTest, type Selection } from './plan-test.ts';
import type { TestOptions } from './test-options.ts';

interface Given {
  readonly system?: Partial<System>;
  readonly workload?: Partial<AnyWorkload>;
  readonly options?: TestOptions;
  readonly electsQuickly?: boolean;
  readonly hasFaults?: boolean;
}

function planOf({ system, workload, options, electsQuickly = false, hasFaults = true }: Given = {}) {
  return planTest({
    specifier: 'store',
    system: { name: 'store', ...system },
    options: { seed: 1, time: 20_000, ...options },
    settings: { options: {}, runtime: 'local' },
    runtime: 'local',
    traits: { ...traitsOf('local', {}), electsQuickly },
    nodes: 3,
    load: {
      workload: { name: 'own', ...workload },
      requested: 'own',
      specifier: 'own',
      options: {},
      models: [],
    },
    faults: { chosen: hasFaults ? [{ fault: kill, specifier: 'kill' }] : [], oneByOne: false },
  } as unknown as Selection);
}

test('by default, a pass requires ten successes and confirmed faults, and nothing is excused', () => {
  const { requires, deadlineMs, promisesLinearizability, check } = planOf();
  expect(requires).toEqual({ okOperations: 10, faultsConfirmed: true, limits: {} });
  expect([deadlineMs, promisesLinearizability, check.seconds]).toEqual([3000, undefined, 60]);
});

test.each<readonly [Given, object]>([
  [{ options: { allowCrashes: true } }, { allowCrashes: true }],
  [{ options: { evidence: 'basic' } }, { evidence: 'basic' }],
  [{ options: { availability: 'total' }, hasFaults: false }, { availability: 1 }],
  [{ options: { availability: 0.9 }, hasFaults: false }, { availability: 0.9 }],
  [{ system: { mayForget: true } }, { mayForget: true, limits: { isolatedWrites: 'any' } }],
  [{ system: { fixedLeader: true } }, { limits: { isolatedWrites: 'any', silence: 'any' } }],
  [
    { system: { fixedLeader: true, limits: { silence: 9 } } },
    { limits: { isolatedWrites: 'any', silence: 9 } },
  ],
  [{ electsQuickly: true }, { electionSeconds: 1 }],
  [{ system: { electionSeconds: 40 }, electsQuickly: true }, { electionSeconds: 40 }],
])('%j changes the requirements to %j', (given, changed) => {
  expect(planOf(given).requires).toEqual({ okOperations: 10, faultsConfirmed: true, limits: {}, ...changed });
});

test('a workload with final operations gets a final phase without faults, which is longer by the time that it waits', () => {
  const phasesOf = (given: Given) =>
    planOf(given).phases.map(({ name, seconds, faultsAllowed }) => `${name} ${seconds} ${faultsAllowed}`);
  const final = (): [] => [];
  expect(phasesOf({ hasFaults: false })).toEqual(['main 20 false']);
  expect(phasesOf({ workload: { final } })).toEqual(['main 20 true', 'final 20 false']);
  expect(phasesOf({ workload: { final, finalWaitMs: () => 7000 } })).toEqual([
    'main 20 true',
    'final 27 false',
  ]);
});

test('outages need faults, stored data, and a system that tolerates kills', () => {
  const options = { outages: true };
  const hasOutages = (given: Given): boolean => planOf(given).outages === true;
  expect(hasOutages({ options })).toBe(true);
  expect(hasOutages({})).toBe(false);
  expect(hasOutages({ options, hasFaults: false })).toBe(false);
  expect(hasOutages({ options, workload: { storesNothing: 'it only echoes' } })).toBe(false);
  expect(hasOutages({ options, system: { intolerantOf: ['kill'] } })).toBe(false);
});
