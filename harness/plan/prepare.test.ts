import { join } from 'node:path';
import { expect, test } from 'vitest';
import { unless } from '../../test/integration/labrys.ts';
import { UsageError } from '../errors.ts';
import type { Fault } from '../fault.ts';
import { keepsMajority } from '../record/plan.ts';
import { commandPath } from '../support/command-path.ts';
import { argumentsOf } from '../support/shell-words.ts';
import { traitsOf } from '../traits.ts';
import { parseTest } from './command-line.ts';
import { staleRead } from '../report/testing/runs.ts';
import { trendLine } from '../report/trend/trend.ts';
import { prepare } from './prepare.ts';
import { resolveTest } from './resolve-test.ts';
import { selectFaults } from './select-faults.ts';
import { whySkipped } from './skipped-faults.ts';

/** Returns the reason to skip a test if a program is missing, because `prepare` requires the programs of a product. */
const lacks = (program: string): string | undefined =>
  commandPath(program) === undefined ? `${program} is not on the PATH` : undefined;
const noEtcd = lacks('etcd');
const noLockServices = noEtcd ?? lacks('redis-server');

test.each([
  ['raft', 'register'],
  ['swim', 'membership'],
  ['two-phase-commit', 'atomic-commit'],
])('the default workload of %s is %s', async (system, workload) => {
  const { plan } = await prepare(system, { runtime: 'sim', time: 5000 });
  expect(plan.workload.name).toBe(workload);
});

test.each([
  ['primary-backup', 1, 2],
  ['nwr', 1, 2],
  ['hashing', 2, 3],
])('%s with %s nodes is refused, and the hint suggests %s', async (system, nodes, least) => {
  const prepared = prepare(system, { runtime: 'sim', time: 5000, nodes });
  await expect(prepared).rejects.toMatchObject({
    message: expect.stringContaining(`${system} does not work with`),
    hint: `Use --nodes ${least} or more.`,
  });
  await expect(prepare(system, { runtime: 'sim', time: 5000, nodes: least })).resolves.toBeDefined();
});

test('the seed of a swarm draws the whole test, and the command that repeats it contains all of it', async () => {
  const seen = new Map<string, Set<unknown>>();
  for (let seed = 1; seed <= 60; seed++) {
    const options = { runtime: 'sim', time: 5000, nemesis: 'swarm', seed } as const;
    const { plan } = await prepare('raft', options);
    const { run: _, ...again } = (
      await prepare('raft', parseTest(argumentsOf(plan.reproduce).slice(3)).options)
    ).plan;
    expect(plan).toMatchObject(again);
    const { workload, nodes, clients } = plan;
    for (const [what, value] of Object.entries({ workload: workload.name, nodes: nodes.length, clients }))
      seen.set(what, (seen.get(what) ?? new Set()).add(value));
  }
  expect(seen.get('workload')).toContain('register');
  expect(seen.get('workload')?.size).toBeGreaterThan(2);
  expect([...(seen.get('nodes') ?? [])]).toEqual(expect.arrayContaining([3, 4, 5]));
  expect(seen.get('clients')?.size).toBeGreaterThan(1);
});

test('a swarm passes --stop-on-violation on only to the tests that can be checked before their end', async () => {
  const swarm = { runtime: 'sim', time: 5000, nemesis: 'swarm', seed: 1, stopOnViolation: true } as const;
  for (const mayBeStale of [false, true]) {
    const { plan } = await prepare('raft', { ...swarm, workload: 'set', with: { mayBeStale } });
    expect([plan.stopOnViolation === true, plan.reproduce.includes('--stop-on')]).toEqual([
      !mayBeStale,
      !mayBeStale,
    ]);
  }
});

test('a swarm leaves alone what the command line says, and what a system does not support', async () => {
  const common = { runtime: 'sim', time: 5000, nemesis: 'swarm', seed: 1 } as const;
  const { plan } = await prepare('raft', {
    ...common,
    workload: 'set',
    nodes: 4,
    clients: 9,
    with: { sets: '2' },
    options: { pipeline: '3' },
  });
  expect(plan).toMatchObject({
    workload: { name: 'set', options: { sets: 2 } },
    options: { pipeline: '3' },
    clients: 9,
  });
  expect(plan.nodes).toHaveLength(4);
  const orders = await prepare('order-services', { ...common, seed: 2 });
  expect(orders.plan.nodes.length).toBeGreaterThanOrEqual(4);
  const commit = await prepare('three-phase-commit', common);
  expect([...commit.faults.values()].flatMap(({ needs }) => needs)).not.toContain('cut');
});

test('an invalid option of a protocol on the kit is refused before the test starts', async () => {
  for (const runtime of ['sim', 'local'] as const)
    await expect(prepare('nwr', { runtime, options: { w: '4' } })).rejects.toThrow(UsageError);
});

test.each([
  ['raft', true],
  ['swim', false],
  [join(import.meta.dirname, '../simulation/programs/testing/log-system.ts'), false],
])('a swarm of %s has outages: %s', async (system, outages) => {
  const options = system.endsWith('.ts') ? { tolerates: 'nothing' } : undefined;
  const { plan } = await prepare(system, { runtime: 'sim', nemesis: 'swarm', seed: 1, options });
  expect([plan.outages === true, plan.reproduce.includes('--outages')]).toEqual([outages, outages]);
});

test.each([
  ['reset:n1..n9', 'raft has no node or role "n9"'],
  ['reset:n1..clients', 'the clients only make calls, so they cannot be the second end of a link'],
  ['kill:n1..n2', 'kill cannot target a link'],
  ['lost-reply', 'lost-reply is not supported by the runtime sim'],
])('--nemesis %s is refused', async (nemesis, message) => {
  await expect(prepare('raft', { runtime: 'sim', time: 5000, nemesis })).rejects.toThrow(message);
});

test('the swarm of an application has faults on one service or link at a time, and only its stalls are long', async () => {
  const system = join(import.meta.dirname, '../adapters/application/testing/system.ts');
  for (let seed = 1; seed <= 5; seed++) {
    const options = { runtime: 'local', nemesis: 'swarm', seed } as const;
    const { plan } = await prepare(system, options, { checkMachine: false });
    expect(plan.faults.map(({ fault, variant }) => `${fault}:${variant}`)).toEqual(
      expect.arrayContaining([
        'kill:service',
        'pause:service',
        'partition:link',
        'reset:link',
        'lost-reply:link',
        'lost-request:link',
        'stall:link',
      ]),
    );
    expect(new Set(plan.faults.map(({ variant }) => variant))).toEqual(new Set(['link', 'service']));
    for (const [i, { fault, atMs, durationMs }] of plan.faults.entries()) {
      expect(fault === 'stall' ? durationMs > 10_000 : durationMs < 4000).toBe(true);
      expect(atMs + durationMs).toBeLessThan(plan.faults[i + 1]?.atMs ?? Infinity);
    }
    const again = parseTest(argumentsOf(plan.reproduce).slice(3)).options;
    expect((await prepare(system, again, { checkMachine: false })).plan.faults).toEqual(plan.faults);
    // Selecting a fault with `onlyFaults` must not change the fault. In particular, it must keep its `turn` field,
    // which determines the link or service that it targets.
    const { plan: shrunk } = await prepare(system, { ...again, onlyFaults: [4] }, { checkMachine: false });
    expect(shrunk.faults).toEqual([plan.faults[4]]);
    expect(
      plan.faults
        .filter(({ fault }) => fault === 'kill')
        .map(({ turn }) => turn)
        .slice(0, 2),
    ).toEqual([0, 1]);
  }
});

test.skipIf(noEtcd)(
  unless(
    noEtcd,
    'the swarm of a single server has one fault at a time, aims faults of links at its clients, and skips none',
  ),
  async () => {
    for (let seed = 1; seed <= 3; seed++) {
      const options = { runtime: 'local', nemesis: 'swarm', nodes: 1, time: 300_000, seed } as const;
      const { plan, faults } = await prepare('etcd', options, { checkMachine: false });
      expect(plan.faults.map(({ fault, variant }) => `${fault}:${variant}`)).toEqual(
        expect.arrayContaining(['partition:clients', 'reset:clients', 'lost-reply:clients']),
      );
      for (const scheduled of plan.faults) {
        const cluster = { nodes: 1, keepsMajority: keepsMajority(plan, scheduled) };
        expect(whySkipped(faults.get(scheduled.fault) as Fault, scheduled.variant, cluster)).toBeUndefined();
        expect(scheduled.exclusive).toBe(true);
      }
      const again = parseTest(argumentsOf(plan.reproduce).slice(3)).options;
      expect((await prepare('etcd', again, { checkMachine: false })).plan.faults).toEqual(plan.faults);
    }
  },
);

test.skipIf(noEtcd)(
  unless(noEtcd, 'some tests of a single server with transactions run only maintenance commands'),
  async () => {
    const faultsOf = (workload: string) =>
      Promise.all(
        [1, 2, 3, 4, 5, 6].map(async (seed) => {
          const options = { runtime: 'local', nemesis: 'swarm', nodes: 1, workload, seed } as const;
          return [...(await prepare('etcd', options, { checkMachine: false })).faults.keys()];
        }),
      );
    const withTransactions = await faultsOf('list-append');
    expect(withTransactions).toContainEqual(['admin']);
    expect(withTransactions).toContainEqual(expect.arrayContaining(['admin', 'kill']));
    expect(await faultsOf('set')).not.toContainEqual(['admin']);
  },
);

test('a version that the runtime would not start is refused', async () => {
  const options = { version: '1.6.18' };
  await expect(prepare('memcached', { runtime: 'local', options }, { checkMachine: false })).rejects.toThrow(
    'the runtime local would start the installed memcached',
  );
  // Labrys can install a version of etcd for local nodes, but not in a virtual machine.
  await expect(
    prepare(
      'etcd',
      { runtime: 'vm', useImage: false, options: { version: '3.5.30' } },
      { checkMachine: false },
    ),
  ).rejects.toThrow('the runtime vm would start the installed etcd');
  await expect(
    prepare('memcached', { runtime: 'docker', options }, { checkMachine: false }),
  ).resolves.toBeDefined();
});

test.for([
  [{ nemesis: 'kill' }, 'never'],
  [{ nemesis: 'swarm', nodes: 3 }, 'never'],
  [{ nemesis: 'swarm', quorum: 'always' }, 'always'],
  [{ nemesis: 'swarm', nodes: 1 }, 'always'],
  [{ nemesis: 'kill', nodes: 1 }, undefined],
] as const)('a system that needs its majority runs %j with the quorum %s', async ([given, quorum]) => {
  for (const seed of [1, 2, 3])
    expect((await resolveTest('mysql', { runtime: 'local', seed, ...given })).options.quorum).toBe(quorum);
});

test('a known problem can be listed with a signature in which a secret was masked', async () => {
  const signature = 'talkative password=[masked]/*/linearizable';
  const { plan } = await prepare(
    'test/integration/talkative.ts',
    { options: { password: 'made-up-password' }, known: [{ signature, reason: 'It is documented.' }] },
    { checkMachine: false },
  );
  expect(plan.known).toMatchObject([{ symptom: 'linearizable' }]);
});

test('a known problem that the options rule out is still recorded as one that did not match', async () => {
  const when = { options: { password: ['another'] } };
  const { plan } = await prepare(
    'test/integration/talkative.ts',
    { known: [{ signature: 'talkative/*/linearizable', reason: 'It is documented.', when }] },
    { checkMachine: false },
  );
  const { unmatchedProblems } = trendLine(plan, {
    ...staleRead().result,
    symptoms: [{ name: 'linearizable/stale read' }],
  });
  expect([plan.known, unmatchedProblems]).toEqual([undefined, ['It is documented.']]);
});

test('a system may need every node', async () => {
  const resolved = (system: string, nemesis = 'kill', seed = 1) =>
    resolveTest(system, { runtime: 'local', nemesis, seed });
  const [usual, sharded] = [await resolved('mongodb'), await resolved('mongodb-sharded')];
  expect([usual.system.size, usual.options.quorum]).toEqual([undefined, undefined]);
  expect([sharded.system.size, sharded.options.quorum]).toEqual([4, 'always']);

  const runtime = { name: 'local', capabilities: new Set(['kill', 'disk', 'cut'] as const) } as const;
  const target = { runtime, traits: traitsOf('local', {}), nodes: 4, workloadIntolerantOf: [] };
  for (let seed = 1; seed <= 10; seed++) {
    const { chosen } = await selectFaults(await resolved('mongodb-sharded', 'swarm', seed), target);
    const drawn = chosen.map(({ fault }) => fault.name);
    expect(drawn).toContain('stalled-restart');
    expect(drawn).not.toContain('shifting-majorities');
  }
});

test.skipIf(noLockServices)(
  unless(noLockServices, 'no fault aims at a leader that the system does not have with these options'),
  async () => {
    const planOf = async (service: string, nemesis: string) =>
      (
        await prepare(
          'locks',
          { nemesis, time: 200_000, seed: 1, options: { service } },
          { checkMachine: false },
        )
      ).plan;
    const aimsAtLeader = async (service: string): Promise<boolean> =>
      (await planOf(service, 'kill')).faults.some(({ variant }) => variant === 'leader');
    expect([await aimsAtLeader('etcd'), await aimsAtLeader('redlock')]).toEqual([true, false]);
    await expect(planOf('redlock', 'kill:leader')).rejects.toThrow(UsageError);
  },
);
