/**
 * These tests cover the fields of a plan that affect the verdict, and how they are derived from the system, the
 * workload and the options.
 */
import { expect, test } from 'vitest';
import kill from '../../nemesis/kill.ts';
import type { Fault } from '../fault.ts';
import type { System } from '../system.ts';
import { traitsOf } from '../traits.ts';
import type { AnyWorkload } from '../workload.ts';
import { planTest, type TestSelection } from './plan-test.ts';
import type { TestOptions } from './test-options.ts';

interface Given {
  readonly system?: Partial<System>;
  readonly workload?: Partial<AnyWorkload>;
  readonly options?: TestOptions;
  readonly electsQuickly?: boolean;
  readonly hasFaults?: boolean;
  readonly fault?: Fault;
  readonly isCompose?: boolean;
  readonly load?: Partial<TestSelection['load']>;
}

function planOf(given: Given = {}) {
  const { system, workload, options, electsQuickly = false, hasFaults = true, fault = kill } = given;
  return planTest({
    specifier: 'store',
    system: { name: 'store', ...system },
    options: { seed: 1, time: 20_000, ...options },
    settings: { options: {}, runtime: 'local' },
    runtime: 'local',
    traits: { ...traitsOf('local', {}), electsQuickly },
    nodes: 3,
    project: given.isCompose && {},
    load: {
      workload: { name: 'own', ...workload },
      requested: 'own',
      specifier: 'own',
      options: {},
      models: [],
      ...given.load,
    },
    faults: { chosen: hasFaults ? [{ fault, specifier: 'kill' }] : [], oneByOne: false },
  } as unknown as TestSelection);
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
  [{ system: { limits: { evictions: 'any' } } }, { limits: { isolatedWrites: 'any', evictions: 'any' } }],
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

test('a workload that stores something gets a final phase without faults, which is longer by the time that it waits', () => {
  const phasesOf = (given: Given) =>
    planOf(given).phases.map(({ name, seconds, faultsAllowed }) => `${name} ${seconds} ${faultsAllowed}`);
  const final = (): [] => [];
  expect(phasesOf({ hasFaults: false })).toEqual(['main 20 false', 'final 20 false']);
  expect(phasesOf({ workload: { storesNothing: 'An echo needs no data' } })).toEqual(['main 20 true']);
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

test('properties replace the limits that suit a replicated store, unless the system sets its own', () => {
  const given = {
    workload: { hasProperties: true },
    system: { limits: { silence: 9 } },
    options: { outages: true },
  } as const;
  expect(planOf(given).requires).toEqual({
    okOperations: 1,
    faultsConfirmed: true,
    hasProperties: true,
    limits: { isolatedWrites: 'any', silence: 9, slowdown: 'any' },
  });
  expect(planOf(given).outages).toBe(false);
});

test.each<readonly [Given, string]>([
  [{}, 'mix'],
  [{ system: { size: 2 } }, 'mix'],
  [{ options: { quorum: 'always' } }, 'always'],
  [{ isCompose: true, system: { size: 3 } }, 'mix'],
  [{ isCompose: true, system: { size: 2 } }, 'always'],
  [{ isCompose: true, system: { size: 3 }, workload: { hasProperties: true } }, 'always'],
  [{ isCompose: true, system: { size: 2 }, options: { quorum: 'never' } }, 'never'],
])('whether faults may take down a majority of %j is %s', (given, quorum) => {
  expect(planOf(given).quorum).toBe(quorum);
});

test('the options take precedence over the system, and that over the pace of the workload', () => {
  const workload = { pace: () => ({ rate: 5, deadlineMs: 9000 }) };
  const paceOf = (given: Given) => {
    const { phases, deadlineMs } = planOf({ workload, ...given });
    return [phases[0]?.perSecond, deadlineMs];
  };
  expect(paceOf({})).toEqual([5, 9000]);
  expect(paceOf({ system: { rate: 7 } })).toEqual([7, 9000]);
  expect(paceOf({ system: { rate: 7 }, options: { rate: 'max', deadline: 100 } })).toEqual([undefined, 100]);
});

test('the plan has the models, the seeded bug and the limits of the check', () => {
  const options = { bug: 'stale', checkBudget: 5000, stopOnViolation: true };
  expect(planOf({ options, load: { models: ['causal'], promisesLinearizability: true } })).toMatchObject({
    models: ['causal'],
    promisesLinearizability: true,
    bug: 'stale',
    check: { seconds: 5 },
    stopOnViolation: true,
  });
  expect(planOf().models).toBeUndefined();
});

test('availability can be required only under faults that do nothing but cut links', () => {
  const planUnder = (declared: Partial<Fault>) => () =>
    planOf({ options: { availability: 1 }, fault: { ...kill, ...declared } });
  expect(planUnder({ needs: ['cut'] })).not.toThrow();
  for (const declared of [{}, { needs: ['cut', 'kill'] }, { needs: ['cut'], injectionMs: 1000 }] as const)
    expect(planUnder(declared)).toThrow('--availability cannot be required');
});

test.each<readonly [Partial<Fault>, Given, boolean]>([
  [{ needs: ['pause'] }, {}, true],
  [{ needs: ['cut', 'shape'] }, {}, true],
  [{ needs: ['pause'] }, { electsQuickly: true }, false],
  [{ needs: ['kill'] }, {}, false],
  [{ needs: ['clock'] }, {}, false],
])(
  'with a fault that declares %j and %j, every test has time for a failover: %s',
  (declared, given, expected) => {
    const hasLongFault = (seed: number): boolean =>
      planOf({
        ...given,
        system: { electionSeconds: 5 },
        options: { seed },
        fault: { ...kill, ...declared },
      }).faults.some(({ durationMs }) => durationMs >= 5000);
    expect([1, 2, 3, 4, 5, 6].every(hasLongFault)).toBe(expected);
  },
);
