/**
 * These tests check how a run handles crashes, and which disruptions the run itself is allowed to cause. A bug in
 * either area could make Labrys report a violation in a correct system.
 */
import { exit } from './testing/register-cluster.ts';
import { expect, test } from 'vitest';
import type { Fault } from '../fault.ts';
import type { Plan } from '../record/plan.ts';
import type { Cluster, Node } from '../runtime.ts';
import type { System } from '../system.ts';
import { traitsOf } from '../traits.ts';
import { basePlan, driven, scheduled, violationsIn } from './testing/driven.ts';
import { isolate, kill } from './testing/faults.ts';
import { anyRegisters } from './testing/register-cluster.ts';

const SHORT: Partial<Plan> = {
  phases: [
    { name: 'main', perSecond: 5, seconds: 4, faultsAllowed: true },
    { name: 'final', seconds: 1, faultsAllowed: false },
  ],
};
const ALLOWED = { requires: { ...basePlan.requires, allowCrashes: true } };
const FORGETFUL = { intolerantOf: ['kill'] } as const;

interface Crashing {
  /** The number of nodes that exit on their own after one second. */
  readonly crashes: number;
  readonly plan?: Partial<Plan>;
  readonly system?: Partial<System>;
  readonly faults?: readonly Fault[];
}

test.each<readonly [string, Crashing, string]>([
  ['a node crashes', { crashes: 1 }, 'main healing final end'],
  ['no node of a system that forgets crashes', { crashes: 0, system: FORGETFUL }, 'main healing final end'],
  ['one of them crashes', { crashes: 1, system: FORGETFUL }, 'main end'],
  ['it may crash', { crashes: 1, system: FORGETFUL, plan: ALLOWED }, 'main healing final end'],
  [
    'the test kills nodes anyway',
    { crashes: 1, system: FORGETFUL, faults: [isolate, kill] },
    'main healing final end',
  ],
  ['all simulated nodes crash', { crashes: 3 }, 'main healing final end'],
  ['all real nodes crash', { crashes: 3, plan: { runtime: 'local' } }, 'main healing final end'],
  ['they crash and forget', { crashes: 3, system: FORGETFUL, plan: { runtime: 'local' } }, 'main end'],
  ['they may crash', { crashes: 3, plan: { runtime: 'local', ...ALLOWED } }, 'main healing final end'],
  [
    'they crash after a fault',
    { crashes: 3, plan: { runtime: 'local', faults: [scheduled(0, 'isolate', 100, 100)] } },
    'main healing final end',
  ],
])('the phases of a run if %s', async (_, { crashes, plan, system, faults = [isolate] }, phases) => {
  const setup: System['setup'] = async (nodes, { time }) => {
    for (const node of nodes.slice(0, crashes)) time.after(1000, () => void exit(node));
  };
  const { annotations, summary } = await driven(
    { ...SHORT, ...plan },
    { faults, systemFrom: (own) => ({ ...own, ...system, setup }) },
  );
  expect(annotations.flatMap(({ name, what }) => (name === 'phase' ? what : [])).join(' ')).toBe(phases);
  expect([summary.crashes.length, violationsIn(annotations)]).toEqual([crashes, []]);
});

test('the restart of a node that is down after the faults is recorded before it begins', async () => {
  const setup: System['setup'] = async ([node], { time }) => void time.after(1000, () => void exit(node));
  const { annotations } = await driven(SHORT, { systemFrom: (own) => ({ ...own, setup }) });
  const ofNode = annotations.filter(({ name, nodes }) => name !== 'role' && nodes?.join() === 'n1');
  expect(ofNode.map(({ name }) => name)).toEqual(['crash', 'step', 'restarted']);
});

/** Runs a test in which n1 disappears from the list of members after the faults. */
async function losingMember(isRequested: boolean) {
  const delays = { pendingMs: 2000 } as NonNullable<Cluster['delays']>;
  let isAdded = false;
  const membership: System['membership'] = {
    list: async (_, { nodes, time }) =>
      nodes
        .filter(({ name }) => name !== 'n1' || isAdded || time.now() < 6e9)
        .map(({ name }) => ({ node: name, id: name, role: 'voter' })),
    add: async () => void (isAdded = true),
    remove: async () => {},
  };
  const requesting: Fault = {
    ...isolate,
    async inject(context, variant) {
      const [first, second] = context.nodes as [Node, Node];
      if (isRequested) await context.features.members?.remove(first, second);
      return isolate.inject(context, variant);
    },
  };
  return await driven(
    { ...SHORT, faults: [scheduled(0, 'isolate', 1000, 1000)] },
    { delays, faults: [requesting], systemFrom: (own) => ({ ...own, membership }) },
  );
}

test('a member is added again if a late message removes it after the faults', async () => {
  const { annotations } = await losingMember(true);
  expect(annotations.map(({ what }) => what)).toContain('n1 is a voter again');
  expect(annotations.filter(({ name }) => name === 'checked')).toEqual([]);
});

test('a member that disappears without a request is reported, and keeps its data', async () => {
  const { annotations, did } = await losingMember(false);
  expect(did.join()).not.toContain('dead');
  expect(annotations.find(({ name }) => name === 'checked')).toMatchObject({
    what: 'members',
    details: { reason: 'n1 does not list n1 as a voter, although nobody asked to remove it' },
  });
});

test('nodes that have crashed are restarted before they are asked for their members', async () => {
  const membership: System['membership'] = {
    async list(_, { nodes }) {
      if ((await Promise.all(nodes.map((node) => node.state()))).includes('dead'))
        throw new Error('no majority');
      return nodes.map(({ name }) => ({ node: name, id: name, role: 'voter' }));
    },
    add: async () => expect.unreachable(),
    remove: async () => {},
  };
  const crashing: Fault = {
    ...isolate,
    async inject(context, variant) {
      const [first, second, third] = context.nodes as [Node, Node, Node];
      await context.features.members?.remove(first, second);
      context.time.after(2990, () => void Promise.all([exit(second), exit(third)]));
      return isolate.inject(context, variant);
    },
  };
  const { annotations, summary } = await driven(
    { ...SHORT, faults: [scheduled(0, 'isolate', 1000, 1000)] },
    { faults: [crashing], systemFrom: (own) => ({ ...own, membership }) },
  );
  expect([summary.crashes.length, violationsIn(annotations)]).toEqual([2, []]);
  expect(annotations.map(({ what }) => what)).toContain('final');
});

interface Tolerating {
  readonly system?: Partial<System>;
  readonly workload?: Partial<typeof anyRegisters>;
  readonly traits?: ReturnType<typeof traitsOf>;
}

test.each<readonly [Tolerating, string, readonly string[]]>([
  [{}, 'cut, shape, pause, clock, disk, stop, connections, wall clock', ['messages', 'syncs']],
  [{ traits: traitsOf('local', {}) }, '', []],
  [
    { traits: { ...traitsOf('sim', {}), killLosesUnsyncedData: true } },
    'cut, shape, pause, clock, wall clock',
    ['messages', 'syncs'],
  ],
  [
    { system: { intolerantOf: ['cut', 'clock'], tolerates: ['wall clock'] } },
    'shape, pause, disk, stop, connections',
    ['syncs'],
  ],
  [{ workload: { intolerantOf: ['pause', 'clock'] } }, 'cut, shape, disk, stop, connections', ['messages']],
  [
    { workload: { intolerantOf: ['shape', 'clock'] }, system: { tolerates: ['wall clock'] } },
    'cut, pause, disk, stop, connections, wall clock',
    ['syncs'],
  ],
])(
  'scenarios and delays add only what is tolerated, and only during the faults (%#)',
  async (given, tolerated, delayed) => {
    const delays = { allowed: { messages: false, syncs: false } } as NonNullable<Cluster['delays']>;
    const allowed = () => Object.entries(delays.allowed).flatMap(([what, is]) => (is ? what : []));
    const seen: unknown[] = [];
    const observer: Fault = {
      ...isolate,
      async inject(context, variant) {
        await context.time.sleep(100);
        seen.push([...context.scenario.tolerated].join(', '), allowed());
        context.time.after(1000, () => seen.push(allowed()));
        return isolate.inject(context, variant);
      },
    };
    await driven(
      { ...SHORT, faults: [scheduled(0, 'isolate', 1000, 1000)] },
      {
        delays,
        faults: [observer],
        traits: given.traits ?? traitsOf('sim', {}),
        workload: { ...anyRegisters, ...given.workload },
        systemFrom: (own) => ({ ...own, ...given.system }),
      },
    );
    expect(seen).toEqual([tolerated, delayed, []]);
  },
);

test('a node that has used up its time after a restart gets only ten more seconds after the faults', async () => {
  let isStuck = false;
  const restarting: Fault = {
    ...kill,
    async inject(context, variant) {
      const injection = await kill.inject(context, variant);
      isStuck = true;
      return { ...injection, heal: () => injection.heal().catch(() => {}) };
    },
  };
  const { summary } = await driven(
    { ...SHORT, faults: [{ ...scheduled(0, 'kill', 1000, 1000), variant: 'first' }] },
    {
      faults: [restarting],
      systemFrom: (own) => ({
        ...own,
        readySeconds: 20,
        ready: async ({ name }) => expect(isStuck && name === 'n1').toBe(false),
      }),
    },
  );
  expect([summary.failure?.message, Math.floor(summary.seconds)]).toEqual([
    expect.stringContaining('did not recover'),
    2 + 20 + 10,
  ]);
});
