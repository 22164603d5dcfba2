import type { ModelName } from 'knossos-js';
import { expect, test } from 'vitest';
import { prepare } from '../prepare.ts';
import { divideRealSwarm } from './divide.ts';
import { changingCluster } from './kinds.ts';
import { drawTest, type DrawnTest } from './draw-test.ts';
import { loadSystem, loadWorkload } from '../plugins.ts';
import type { System } from '../../system.ts';
import type { TestOptions } from '../test-options.ts';

const drawOptions = async (...given: Parameters<typeof drawTest>): Promise<TestOptions> =>
  (await drawTest(...given)).options;

test('an option is drawn to suit those that were given or drawn before it', async () => {
  const nwr = await loadSystem('nwr');
  const sloppy = async (given: TestOptions = {}): Promise<Set<string>> => {
    const tests = await Promise.all(
      Array.from({ length: 100 }, (_, seed) => drawOptions(nwr, { runtime: 'sim', ...given }, seed)),
    );
    return new Set(
      tests
        .filter(({ options }) => options?.['sloppy'] === 'yes')
        .map(
          ({ workload, options = {} }) =>
            `${workload} ${Object.entries(options)
              .map((pair) => pair.join('='))
              .toSorted()
              .join(' ')}`,
        ),
    );
  };
  expect(await sloppy()).toEqual(new Set(['cart n=1 r=1 sloppy=yes versions=vector w=1 writeback=yes']));
  expect(await sloppy({ options: { w: '2' } })).toEqual(
    new Set(['cart n=2 r=1 sloppy=yes versions=vector w=2 writeback=yes']),
  );
  expect(await sloppy({ options: { versions: 'lww' } })).toEqual(new Set());
  expect(await sloppy({ workload: 'set' })).toEqual(new Set());
  for (const workload of ['set', 'cart'])
    for (let seed = 0; seed < 12; seed++)
      expect((await drawOptions(nwr, { runtime: 'sim', workload }, seed)).options).toMatchObject({
        versions: 'vector',
      });
});

const drawsOf = (system: System, given: TestOptions): Promise<TestOptions[]> =>
  Promise.all(
    Array.from({ length: 40 }, (_, seed) => drawOptions(system, { runtime: 'sim', ...given }, seed)),
  );

test.each([
  ['values', { hold: '7' }],
  ['a function', () => ({ hold: '7' })],
])('what a system presets for a workload with %s is not drawn', async (_, preset) => {
  expect(Object.keys((await loadWorkload('lock')).variations ?? {})).toEqual(['locks', 'hold']);
  const system = { ...(await loadSystem('leases')), workloads: { lock: { workload: 'lock', with: preset } } };
  for (const drawn of await drawsOf(system, {})) expect(Object.keys(drawn.with ?? {})).toEqual(['locks']);
});

test('the rate of a system is not drawn, nor the size of one that is not on the kit', async () => {
  const system = { ...(await loadSystem('raft')), simulation: undefined, rate: 7, size: 2 };
  for (const drawn of await drawsOf(system, {})) expect(drawn).toMatchObject({ rate: 7, nodes: undefined });
});

test('nothing that the user has set is drawn', async () => {
  const given = {
    workload: 'lock',
    nodes: 8,
    clients: 2,
    time: 3_600_000,
    quorum: 'mix',
    outages: false,
  } as const;
  const raft = await loadSystem('raft');
  for (const drawn of await drawsOf(raft, { ...given, with: { hold: '7' }, options: { batch: '3' } })) {
    expect(drawn).toMatchObject(given);
    expect(drawn.with?.['hold']).toBe('7');
    expect(drawn.options?.['batch']).toBe('3');
  }
  for (const { rate } of await drawsOf(raft, { rate: 7 })) expect(rate).toBe(7);
});

test('a simulated swarm draws every workload of a system', async () => {
  const raft = await loadSystem('raft');
  const drawn = new Set<string | undefined>();
  for (let seed = 0; seed < 500; seed++)
    drawn.add((await drawOptions(raft, { runtime: 'sim' }, seed)).workload);
  expect(drawn).toEqual(new Set(raft.clients.map(({ workload }) => workload)));
});

test.each([
  ['etcd', 'reads', 'serializable', 'sessions'],
  ['zookeeper', 'reads', 'local', 'sessions'],
  ['mongodb', 'write-concern', '1', 'own-keys'],
])('a swarm of %s uses %s=%s only with the workload %s', async (name, option, weak, tolerant) => {
  const system = await loadSystem(name);
  const tests = await Promise.all(Array.from({ length: 200 }, (_, seed) => drawOptions(system, {}, seed)));
  const workloads = tests.filter(({ options }) => options?.[option] === weak).map(({ workload }) => workload);
  expect(new Set(workloads)).toEqual(new Set([tolerant]));
});

const ALWAYS = ['register', 'set', 'counter'];

test.each([
  ['galera', { isolation: 'repeatable-read' }, ['bank', 'unique-ids']],
  ['galera', { isolation: 'read-committed' }, ['list-append', 'unique-ids']],
  ['galera', { isolation: 'serializable' }, ['bank', 'unique-ids']],
  ['postgresql', {}, ['bank', 'list-append', 'predicates', 'sessions']],
  ['postgresql', { isolation: 'repeatable-read' }, ['bank', 'list-append', 'predicates', 'sessions']],
  ['postgresql', { isolation: 'read-committed' }, ['list-append', 'sessions']],
  ['patroni', { isolation: 'read-committed' }, []],
])('a swarm of %s %j draws only workloads whose guarantees it has', async (name, options, more) => {
  const system = await loadSystem(name);
  const drawn = new Set<string | undefined>();
  for (let seed = 0; seed < 200; seed++) drawn.add((await drawOptions(system, { options }, seed)).workload);
  expect(drawn).toEqual(new Set([...ALWAYS, ...more]));
});

test('a system can add variations to a workload, and replace the workload’s own', async () => {
  const variations = { stalls: ['0', '0.1'], hold: ['7'] };
  const system = { ...(await loadSystem('leases')), workloads: { lock: { workload: 'lock', variations } } };
  const drawn = (await drawsOf(system, {})).map((one) => `${one.with?.['stalls']} ${one.with?.['hold']}`);
  expect(new Set(drawn)).toEqual(new Set(['0 7', '0.1 7']));
});

test('a swarm on real nodes uses every value of every setting, both with maintenance and without it', async () => {
  const system = await loadSystem('postgresql');
  for (let seed = 0; seed < 10; seed++) {
    const swarm = { nemesis: 'swarm', workload: 'list-append', nodes: 1, time: 300_000, seed };
    const tests = await Promise.all(
      divideRealSwarm(swarm).map((one) => drawTest(system, one, one.seed ?? 0)),
    );
    const groups = [...Map.groupBy(tests, ({ role }) => role.favorsMaintenance).values()];
    expect(groups.map(({ length }) => length)).toEqual([5, 5]);
    const expectDealt = (values: readonly unknown[], valueOf: (one: DrawnTest) => unknown): void => {
      for (const group of groups)
        expect(group.slice(0, values.length).map(valueOf).map(String).toSorted()).toEqual(
          values.map(String).toSorted(),
        );
    };
    for (const [name, { variations }] of Object.entries(system.options ?? {}))
      if (typeof variations === 'object') expectDealt(variations, (one) => one.options.options?.[name]);
    for (const [name, values] of Object.entries(system.workloads?.['list-append']?.variations ?? {}))
      expectDealt(values, (one) => one.options.with?.[name]);
  }
});

test('a swarm varies the isolation level only as far as the workload and the requested model allow', async () => {
  const levelsOf = async (given: TestOptions, models?: ModelName[]) => {
    const system = await loadSystem('postgresql');
    const drawn = await Promise.all(
      Array.from({ length: 30 }, (_, seed) => drawTest(system, given, seed, models)),
    );
    return [...new Set(drawn.map(({ options }) => options.options?.['isolation']))].map(String).toSorted();
  };
  expect(await levelsOf({ workload: 'counter' })).toEqual([
    'read-committed',
    'repeatable-read',
    'serializable',
  ]);
  expect(await levelsOf({ workload: 'bank' })).toEqual(['repeatable-read', 'serializable']);
  expect(await levelsOf({}, ['snapshot-isolation'])).toEqual(['repeatable-read', 'serializable']);
  expect(await levelsOf({ workload: 'list-append' }, ['serializable'])).toEqual(['serializable']);
});

test('a swarm damages files only if the system tolerates that, and only on the last of at least three nodes', async () => {
  const faultsOf = async (system: string, nodes: number) => {
    const { faultKinds, options } = await prepare(
      system,
      { nemesis: 'swarm', nodes, seed: 1, options: system === 'nats' ? { version: '2.10.27' } : {} },
      { checkMachine: false },
    );
    expect(options.nemesis).not.toMatch(/(bit-flips|truncated-files)(?!:last)/);
    return faultKinds?.filter((name) => ['bit-flips', 'truncated-files'].includes(name));
  };
  expect(await faultsOf('nats', 3)).toEqual(['bit-flips', 'truncated-files']);
  expect(await faultsOf('nats', 2)).toEqual([]);
  expect(await faultsOf('raft', 3)).toEqual([]);
});

test('most tests on real nodes are light, unless the workload needs the full load or the user gives a rate', async () => {
  const etcd = await loadSystem('etcd');
  const ratesOf = async (given: TestOptions) => {
    const tests = divideRealSwarm({ nemesis: 'swarm', time: 120_000, seed: 1, ...given });
    return await Promise.all(tests.map(async (one) => (await drawOptions(etcd, one, one.seed ?? 0)).rate));
  };
  for (const nodes of [1, 3]) {
    expect(await ratesOf({ nodes, workload: 'set' })).toEqual([undefined, 40, 40, 40]);
    for (const workload of ['list-append', 'counter'])
      expect(new Set(await ratesOf({ nodes, workload }))).toEqual(new Set([undefined]));
    expect(new Set(await ratesOf({ nodes, workload: 'set', rate: 200 }))).toEqual(new Set([200]));
  }
});

test('no test of a swarm gets nearly all of many forms, or hardly any', async () => {
  const postgresql = await loadSystem('postgresql');
  for (const one of divideRealSwarm({ nemesis: 'swarm', workload: 'list-append', time: 300_000, seed: 7 })) {
    const { forms = [] } = (await drawTest(postgresql, one, one.seed ?? 0)).options;
    expect(forms.length).toBeGreaterThan(4);
    expect(forms.length).toBeLessThan(24);
  }
});

test('the stock swarm of a system with membership runs every variant of the scenario for members', async () => {
  const tests = divideRealSwarm({ nemesis: 'swarm', time: 390_000, seed: 1 }).filter(
    (_, number) => changingCluster.opening[number] === 'light members',
  );
  const faultsOf = async (system: string): Promise<readonly unknown[]> =>
    await Promise.all(
      tests.map(async (one) => (await prepare(system, one, { checkMachine: false })).options.nemesis),
    );
  expect(await faultsOf('raft')).toEqual(
    ['leader', 'shrink', 'commands', 'snapshot'].map((one) => `changing-members:${one}`),
  );
  expect((await faultsOf('zab')).join()).not.toContain('members');
});

test('after its first tests, a swarm gives each workload the same share, and its long tests have the full rate', async () => {
  const raft = await loadSystem('raft');
  const tests = divideRealSwarm({ nemesis: 'swarm', time: 1_800_000, seed: 1 }).slice(13);
  const drawn = await Promise.all(tests.map((one) => drawTest(raft, one, one.seed ?? 0)));
  const long = drawn.filter(({ role }) => role.isLong);
  expect(long.map(({ options }) => options.rate)).toEqual(Array.from({ length: 7 }, () => undefined));
  for (const some of [long, drawn.filter((one) => !long.includes(one))]) {
    const counts = raft.clients.map(
      ({ workload }) => some.filter((one) => one.options.workload === workload).length,
    );
    expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
  }
});
