/** These tests check how the monitor tracks leaders, which affects whether a run can pass. */
import { expect, test } from 'vitest';
import { readHistory } from '../../judge/read-history.ts';
import { annotationsNamed } from '../../record/annotations.ts';
import { memoryRecorder } from '../../record/recorder.ts';
import type { Cluster, Node, NodeState } from '../../runtime.ts';
import type { System } from '../../system.ts';
import { traitsOf } from '../../traits.ts';
import { NodeMonitor, type NodeMonitorRequest } from './node-monitor.ts';
import { virtualTime } from '../testing/virtual-time.ts';

interface Given extends Partial<Omit<NodeMonitorRequest, 'system' | 'cluster'>> {
  readonly leaders?: System['leaders'];
  readonly roles?: Pick<NonNullable<System['roles']>, 'of'>;
  readonly watchRoles?: Cluster['watchRoles'];
  /** Properties that override the defaults of the node n1. */
  readonly first?: Partial<Node>;
}

/** Creates a monitor for the nodes n1 and n2, whose states the test can set. */
function monitored({ leaders, roles, watchRoles, first, ...more }: Given = {}) {
  const time = virtualTime();
  const recorder = memoryRecorder(time);
  const states: Record<string, NodeState> = { n1: 'running', n2: 'running' };
  const nodes = Object.keys(states).map((name) => ({
    name,
    state: async () => states[name],
    lastLines: () => [`${name} says goodbye`],
    ...(name === 'n1' && first),
  })) as unknown as readonly Node[];
  const monitor = new NodeMonitor({
    system: { leaders, roles } as System,
    cluster: { nodes, watchRoles } as Cluster,
    settings: { options: {}, bug: undefined, runtime: 'sim' },
    traits: traitsOf('sim', {}),
    time,
    recorder,
    log: () => {},
    detectCrashes: async () => {},
    ...more,
  });
  /** Lets the monitor observe the nodes while `act` runs. */
  const during = (act: () => Promise<unknown>) =>
    time.run(async () => {
      const end = new AbortController();
      await Promise.all([monitor.run(end.signal), act().finally(() => end.abort())]);
    });
  const annotations = () => readHistory(recorder.bytes()).annotations;
  return { monitor, time, states, nodes, during, annotations };
}

const { signal } = new AbortController();
const never = (): Promise<never> => new Promise(() => {});

/**
 * Simulates a series of leadership changes, and returns what the monitor concluded. Each element of `periods` lists the
 * nodes that are leaders for one second.
 */
async function afterLeaders(how: 'polled' | 'reported', periods: readonly (readonly string[])[]) {
  let leading = periods[0] ?? [];
  let report: Parameters<NonNullable<Cluster['watchRoles']>>[0] | undefined;
  const { monitor, time, nodes, during, annotations } = monitored({
    leaders: async (asked) => asked.flatMap(({ name }) => (leading.includes(name) ? { node: name } : [])),
    ...(how === 'reported' && {
      watchRoles: (onRole) => {
        // At first, only the leaders report a role.
        for (const name of leading) onRole(name, 'leader', undefined);
        report = onRole;
        return () => {};
      },
    }),
  });
  await during(async () => {
    for (leading of periods) {
      if (leading !== periods[0])
        for (const { name } of nodes)
          report?.(name, leading.includes(name) ? 'leader' : 'follower', undefined);
      await time.sleep(1000);
    }
  });
  return {
    beganWithSeveral: monitor.firstLeaders.length > 1,
    hasChanged: monitor.hasLeaderChanged,
    first: nodes.filter(({ name }) => monitor.isFirstLeader(name)).map(({ name }) => name),
    now: (await time.run(() => monitor.leaders(signal))).map(({ node }) => node),
    elections: annotations().filter(
      (annotation) => annotation.name === 'role' && annotation.details.role === 'leader',
    ).length,
  };
}

test.each([
  [[['n1']], { beganWithSeveral: false, hasChanged: false, first: ['n1'], now: ['n1'], elections: 1 }],
  [[['n1'], []], { hasChanged: false, first: [], now: [] }],
  [[['n1'], [], ['n1']], { hasChanged: false, first: ['n1'], elections: 2 }],
  [[['n1'], ['n2']], { beganWithSeveral: false, hasChanged: true, first: [], now: ['n2'] }],
  [[['n1'], ['n1', 'n2']], { beganWithSeveral: false, hasChanged: true, now: ['n1', 'n2'] }],
  [[[], ['n1', 'n2']], { beganWithSeveral: false }],
  [[['n1', 'n2'], ['n1']], { beganWithSeveral: true }],
])('the leaders %j are followed, whether they are polled or reported', async (periods, expected) => {
  expect(await afterLeaders('polled', periods)).toMatchObject(expected);
  expect(await afterLeaders('reported', periods)).toMatchObject(expected);
});

test('a node that names another one as the leader has not begun as a leader itself', async () => {
  const { monitor, time, during } = monitored({ leaders: async () => [{ node: 'n1' }] });
  await during(() => time.sleep(500));
  expect(monitor.firstLeaders).toEqual(['n1']);
});

test('a reported leader counts only while it runs', async () => {
  const { monitor, time, states, during } = monitored({
    leaders: never,
    watchRoles: (onRole) => (onRole('n1', 'leader', 2), () => {}),
  });
  await during(() => time.sleep(1));
  expect(await monitor.leaders(signal)).toEqual([{ node: 'n1', term: 2 }]);
  states['n1'] = 'paused';
  expect(await monitor.leaders(signal)).toEqual([]);
});

test('a silent node does not hide the leaders and roles of the others, and only silence of all is an error', async () => {
  const { monitor, time, nodes } = monitored({
    leaders: async ([node]) => (node?.name === 'n1' ? never() : [{ node: 'n2' }]),
    roles: { of: async ({ name }) => (name === 'n1' ? never() : 'replica') },
  });
  expect(await time.run(() => monitor.leaders(signal))).toEqual([{ node: 'n2' }]);
  await expect(time.run(() => monitor.leaders(signal, nodes.slice(0, 1)))).rejects.toThrow(/500 ms/);
  expect(await time.run(() => monitor.inRole('replica', signal, nodes))).toEqual([nodes[1]]);
  expect(await time.run(() => monitor.inRole('primary', signal, nodes))).toEqual([]);
});

test('a new term and the silence of the leader are marked', async () => {
  let term = 1;
  const { time, during, annotations } = monitored({
    leaders: async ([node]) => (node?.name === 'n2' ? [] : term > 2 ? never() : [{ node: 'n1', term }]),
  });
  await during(async () => {
    for (; term <= 3; term++) await time.sleep(1000);
  });
  expect(annotationsNamed(annotations(), 'role').map(({ details }) => details)).toEqual([
    { role: 'leader', term: 1 },
    { role: 'leader', term: 2 },
    { role: 'other' },
  ]);
});
