/**
 * If a system does not claim to tolerate a fault, injecting it would cause false positives, so `all` and `swarm` must
 * omit it.
 */
import { expect, test } from 'vitest';
import { isScenario } from '../fault.ts';
import type { Capability } from '../runtime.ts';
import type { System } from '../system.ts';
import { traitsOf } from '../traits.ts';
import type { ResolvedTest } from './resolve-test.ts';
import { selectFaults, type FaultTarget } from './select-faults.ts';
import { realCluster } from './swarm/kinds.ts';
import { roleOf } from './swarm/role.ts';

const capabilities = new Set<Capability>(['kill', 'pause', 'cut', 'shape', 'clock', 'disk', 'upgrade']);

interface Given extends Partial<FaultTarget> {
  readonly system?: Partial<System>;
  readonly seed?: number;
  readonly favorsMaintenance?: boolean;
}

const selected = (nemesis: string, { system, seed = 1, favorsMaintenance, ...target }: Given = {}) =>
  selectFaults(
    {
      nemesis,
      system: { name: 'store', ...system },
      options: { seed },
      role: favorsMaintenance ? { ...roleOf(realCluster, seed), favorsMaintenance } : undefined,
      settings: { options: {} },
    } as ResolvedTest,
    {
      runtime: { name: 'local', capabilities },
      traits: traitsOf('local', {}),
      nodes: 3,
      workloadIntolerantOf: [],
      ...target,
    },
  );

/** Returns the faults that `all` selects or, for a swarm, the faults that a hundred different seeds select. */
async function possible(keyword: string, given: Given = {}) {
  const chosen = [];
  for (let seed = 0; seed < (keyword === 'all' ? 1 : 100); seed++)
    chosen.push(...(await selected(keyword, { ...given, seed })).chosen);
  return chosen;
}

const needsOf = async (keyword: string, given?: Given) =>
  new Set((await possible(keyword, given)).flatMap(({ fault }) => fault.needs));

const SIM = { name: 'sim', capabilities } as const;

test.each(['all', 'swarm'])(
  '%s leaves out what the system, the workload or the machine cannot take',
  async (keyword) => {
    const usual = await needsOf(keyword);
    expect(usual).toEqual(capabilities.difference(new Set(['upgrade'])));
    const leftOut = async (given: Given) => [...usual.difference(await needsOf(keyword, given))];
    const others = await possible(keyword, { system: { intolerantOf: ['disk-full'] } });
    const names = new Set(others.map(({ fault }) => fault.name));
    expect([names.has('disk-full'), names.has('power-failure')]).toEqual([false, true]);
    expect(await leftOut({ system: { intolerantOf: ['pause'] } })).toEqual(['pause']);
    expect(await leftOut({ workloadIntolerantOf: ['clock'] })).toEqual(['clock']);
    const whyUnavailable = async (need: Capability) => (need === 'disk' ? 'no FUSE' : undefined);
    expect(await leftOut({ runtime: { name: 'local', capabilities, whyUnavailable } })).toEqual(['disk']);
    const faults = (await possible(keyword)).map(({ fault }) => fault);
    expect(
      faults.filter((one) => one.outsideFaultModel || one.forSimulation || one.needsFeatures?.length),
    ).toEqual([]);
  },
);

test('scenarios that replace the leader need one that is not fixed', async () => {
  const replacesLeader = async (system: Partial<System>) =>
    (await possible('all', { system: { leaders: async () => [], ...system } })).some(({ fault }) =>
      fault.needsFeatures?.includes('leaders'),
    );
  expect([await replacesLeader({}), await replacesLeader({ fixedLeader: true })]).toEqual([true, false]);
});

test('with monotonic leases, a swarm changes only the wall clock, unless the system does not tolerate that', async () => {
  const clocks = async (system: Partial<System>) =>
    (await possible('swarm', { system, workloadIntolerantOf: ['clock'] })).filter(({ fault }) =>
      fault.needs.includes('clock'),
    );
  const drawn = await clocks({ tolerates: ['wall clock'] });
  expect(drawn).not.toEqual([]);
  for (const { fault, variant } of drawn) expect(fault.wallClockVariants).toContain(variant);
  expect(await clocks({ tolerates: ['wall clock'], intolerantOf: ['clock'] })).toEqual([]);
});

test('a swarm leaves out the faults that would have no effect', async () => {
  const onKit = traitsOf('sim', { simulation: () => expect.unreachable() });
  const ofPrograms = { runtime: SIM, traits: traitsOf('sim', {}) };
  expect(await needsOf('swarm', { runtime: SIM, traits: onKit })).not.toContain('disk');
  expect([...(await needsOf('swarm', ofPrograms))]).toEqual(expect.arrayContaining(['disk', 'shape']));
  expect(await needsOf('swarm', { ...ofPrograms, nodes: 1 })).not.toContain('shape');
  expect(await needsOf('swarm', { nodes: 1 })).toContain('shape');
  expect((await possible('swarm', { nodes: 1 })).filter(({ fault }) => (fault.minNodes ?? 1) > 1)).toEqual(
    [],
  );
});

test('a named fault is used although it is not tolerated, and replaces the included one', async () => {
  const killsOf = async (nemesis: string, system?: Partial<System>) =>
    (await selected(nemesis, { system })).chosen
      .filter(({ fault }) => fault.name === 'kill')
      .map(({ variant }) => variant);
  expect(await killsOf('kill:one', { intolerantOf: ['kill'] })).toEqual(['one']);
  expect(await killsOf('all,kill:one')).toEqual(['one']);
  expect(await selected('none')).toEqual({ chosen: [] });
  expect(await selected('all')).toMatchObject({ oneByOne: true });
});

test('a swarm has one scenario, or only plain faults', async () => {
  for (let seed = 0; seed < 20; seed++) {
    const { chosen } = await selected('swarm', { seed });
    expect(chosen.length === 1 || (chosen.length > 1 && !chosen.some(({ fault }) => isScenario(fault)))).toBe(
      true,
    );
  }
});

test.each([
  ['restart', /needs stop/],
  ['kill:nobody', /has no variant/],
  ['kill:leader', /needs to know the leader/],
  ['kill:@cook', /has no role/],
  ['kill:a..b', /cannot target a link/],
  ['membership', /does not define membership/],
])('%s is refused, because it could not be injected', async (nemesis, message) => {
  await expect(selected(nemesis)).rejects.toThrow(message);
});

test('a real swarm runs maintenance commands beside other faults, and always on a single server', async () => {
  const system = { admin: { compact: { about: 'compacts the data', run: async () => 'compacted' } } };
  const withOthers = async (nodes: number, favorsMaintenance: boolean): Promise<number> => {
    let count = 0;
    for (let seed = 0; seed < 40; seed++) {
      const { chosen } = await selected('swarm', { system, nodes, seed, favorsMaintenance });
      const hasMaintenance = chosen.some(({ fault }) => fault.name === 'admin');
      if (favorsMaintenance) expect(hasMaintenance).toBe(true);
      count += Number(chosen.length > 1 && hasMaintenance);
    }
    return count;
  };
  expect(await withOthers(1, false)).toBe(40);
  expect(await withOthers(1, true)).toBe(40);
  expect(await withOthers(3, false)).toBe(0);
  // In the remaining tests, the swarm chose the maintenance commands as the test's only scenario.
  expect(await withOthers(3, true)).toBeGreaterThan(20);
});
