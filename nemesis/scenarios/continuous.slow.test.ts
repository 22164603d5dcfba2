import { expect, test } from 'vitest';
import { prepare } from '../../harness/plan/prepare.ts';
import { runTest } from '../../harness/run/run-test.ts';
import type { System } from '../../harness/system.ts';
import type { TestOptions } from '../../harness/plan/test-options.ts';

async function runs(nemesis: string, system: string, options: TestOptions = {}) {
  const all = [];
  for (let seed = 1; seed <= 6; seed++) {
    const common = { runtime: 'sim', nemesis, time: 15_000, rate: 30, quorum: 'always' } as const;
    const prepared = await prepare(system, { ...common, ...options, seed });
    const run = await runTest(prepared);
    all.push({
      history: run.history,
      roles: run.annotations.filter(({ name }) => name === 'role'),
      steps: run.annotations.filter(({ name }) => name === 'step'),
      clientsSeeIt: run.result.checks[0]?.valid === false,
      verdict: run.result.verdict,
    });
  }
  return all;
}

test.each([
  ['ambush', 'raft', 'stale-read'],
  ['brief-leaders', 'raft', 'compares-lengths'],
  ['cascade', 'three-phase-commit', 'commits-with-the-votes'],
  ['long-outage', 'order-services', 'gives-up'],
])('under %s, %s passes, and clients see its bug %s', async (nemesis, system, bug) => {
  for (const { verdict } of await runs(nemesis, system)) expect(verdict).toBe('pass');
  expect((await runs(nemesis, system, { bug })).filter((run) => run.clientsSeeIt).length).toBeGreaterThan(1);
});

test('brief-leaders isolates some leaders in the instant of their election', async () => {
  const count = (await runs('brief-leaders', 'raft')).flatMap(({ steps, roles }) =>
    roles.filter(
      ({ what, time, nodes = [] }) =>
        what.includes(' is the leader ') &&
        steps.some((step) => step.time === time && step.what.startsWith(`cut ${nodes[0]}→`)),
    ),
  ).length;
  expect(count).toBeGreaterThan(6);
});

test('an ambush strikes even if no node does anything unusual', async () => {
  for (const { steps } of await runs('ambush', 'swim'))
    expect(steps.some(({ what }) => what.startsWith('cut '))).toBe(true);
});

test.each([3, 4, 5])(
  'former-members leaves raft on %s nodes with several configurations, and it passes',
  async (nodes) => {
    for (const { steps, verdict } of await runs('former-members', 'raft', { nodes })) {
      expect(verdict).toBe('pass');
      expect(steps.map(({ what }) => what).join()).toMatch(/to remove .*cut .* as a new /);
    }
  },
);

test('the key of a write of unknown outcome is read at once, first at its node and then at another one', async () => {
  let count = 0;
  for (const { history } of await runs('chaos', 'nwr', { workload: 'register', with: { read: '0.001' } })) {
    const reads = [...history].filter(({ f }) => f === 'read');
    for (const write of [...history].filter(({ f, outcome }) => f === 'write' && outcome === 'info')) {
      const first = reads.find(
        (one) => one.key === write.key && one.node === write.node && one.id > write.id,
      );
      count += Number(
        reads.some(
          (one) => one.key === write.key && one.callTime === first?.returnTime && one.node !== write.node,
        ),
      );
    }
  }
  expect(count).toBeGreaterThan(20);
});

const KEEPING_A_MAJORITY = [
  'ambush',
  'brief-leaders',
  'cascade',
  'chaos',
  'compaction-drill',
  'flapping-majorities',
  'former-members',
  'long-outage',
  'recovery-drill',
  'shifting-leaders',
  'shifting-majorities',
];

test.each(KEEPING_A_MAJORITY)(
  'with --quorum never, %s takes at most one of three nodes down',
  async (nemesis) => {
    for (const { steps } of await runs(nemesis, 'raft', { quorum: 'never' })) {
      expect(steps).not.toEqual([]);
      const down = new Set<string>();
      // We ignore the replacement of a removed member, because it happens within a single step.
      for (const { what, nodes = [] } of steps.filter((step) => !step.what.includes(' as a new '))) {
        for (const node of nodes)
          if (/^(kill|pause) /.test(what)) down.add(node);
          else if (/^(restart|resume) /.test(what)) down.delete(node);
        expect(down.size).toBeLessThanOrEqual(1);
      }
    }
  },
);

test.each(KEEPING_A_MAJORITY)(
  'if the system needs a majority, %s lets a node rejoin before it takes away another',
  async (nemesis) => {
    const readyMs = 400;
    const options = { runtime: 'sim', nemesis, time: 20_000, rate: 30, quorum: 'never', seed: 1 } as const;
    const prepared = await prepare('raft', options);
    const ready: System['ready'] = async (node, context) => {
      await context.time.sleep(readyMs);
      return prepared.system.ready(node, context);
    };
    const run = await runTest({ ...prepared, system: { ...prepared.system, needs: 'majority', ready } });
    const steps = run.annotations.filter(({ name }) => name === 'step');
    expect(steps).not.toEqual([]);
    let returnedAt = -Infinity;
    for (const { what, time } of steps)
      if (/^(unblock|resume) /.test(what)) returnedAt = time;
      else if (/^(kill|pause|cut|hold) /.test(what) && !what.includes(' as a new '))
        expect(time - returnedAt, what).toBeGreaterThanOrEqual(readyMs * 1e6);
  },
);

test.each([
  [3, false],
  [5, true],
])(
  'if the system needs a majority, a scenario on %i nodes kills one only if a majority remains',
  async (nodes, kills) => {
    const options = { runtime: 'sim', time: 10_000, rate: 30, quorum: 'never', seed: 1 } as const;
    const prepared = await prepare('raft', { ...options, nodes, nemesis: 'restarted-successor' });
    const { annotations } = await runTest({ ...prepared, system: { ...prepared.system, needs: 'majority' } });
    const has = (pattern: RegExp): boolean => annotations.some(({ what }) => pattern.test(what));
    expect([has(/^kill /), has(/a majority must stay up, and it needs n\d/)]).toEqual([kills, !kills]);
  },
);
