import { readJsonl } from 'knossos-js';
import { expect, test } from 'vitest';
import upgrade from '../../../nemesis/upgrade.ts';
import { createPlan } from '../../plan/create-plan.ts';
import { recordedVersions } from '../../record/recorded-versions.ts';
import { memoryRecorder } from '../../record/recorder.ts';
import type { Node, Release } from '../../runtime.ts';
import { drive } from '../drive.ts';
import { anyRegisters, registerCluster } from '../testing/register-cluster.ts';
import { virtualTime } from '../testing/virtual-time.ts';
import { traitsOf } from '../../traits.ts';
import { knownAnnotation } from '../../record/annotations.ts';

interface Case {
  readonly variant: string;
  readonly nodes?: number;
  readonly bootMs?: number;
  /** Whether the old version exits immediately if it is started after all nodes have been upgraded. */
  readonly refusesDowngrade?: boolean;
}

/** Runs an upgrade. Resolves with the annotations, and with the number of upgraded nodes after each replacement. */
async function upgraded({ variant, nodes: size = 3, bootMs = 30, refusesDowngrade }: Case) {
  const time = virtualTime();
  const plan = createPlan({
    now: new Date(0),
    seed: 1,
    system: { specifier: 'register', name: 'register', electionMs: 5000 },
    options: {},
    workload: { name: 'register', options: {} },
    runtime: 'sim',
    faults: [{ name: 'upgrade', variants: [variant], injectionMs: upgrade.injectionMs }],
    nodes: size,
    rate: 5,
    time: 60_000,
    reproduce: '',
    versions: {},
  });
  const { system, cluster } = registerCluster(time, plan.nodes, 1, { bootMs });
  const fresh = new Set<string>();
  const counts: number[] = [];
  const nodes = cluster.nodes.map((node): Node => ({
    ...node,
    stop: () => node.kill().then(() => 'ended'),
    async install(release: Release) {
      const states = await Promise.all(cluster.nodes.map((one) => one.state()));
      expect(states).toEqual(cluster.nodes.map((one) => (one === node ? 'dead' : 'running')));
      fresh[release === 'new' ? 'add' : 'delete'](node.name);
      counts.push(fresh.size);
    },
    start: async () =>
      refusesDowngrade && counts.includes(size) && !fresh.has(node.name) ? undefined : node.start(),
  }));
  const recorder = memoryRecorder(time);
  const { failure, faults } = await time.run(() =>
    drive({
      plan,
      system: { ...system, version: async ({ name }) => (fresh.has(name) ? '2.0' : '1.0') },
      settings: { options: {}, bug: undefined, runtime: 'sim' },
      traits: traitsOf('sim', {}),
      workload: anyRegisters,
      faults: [upgrade],
      cluster: { ...cluster, nodes },
      time,
      recorder,
      log: () => {},
      signal: new AbortController().signal,
    }),
  );
  expect({ failure, unconfirmed: faults.unconfirmed }).toEqual({ failure: undefined, unconfirmed: 0 });
  return { counts, annotations: readJsonl(recorder.text()).marks.map(knownAnnotation) };
}

test.each([
  [3, 30],
  [5, 30],
  [3, 4500],
  [5, 3500],
])(
  '%i nodes that start in %i ms go forth and back one at a time, and all are upgraded only in the end',
  async (nodes, bootMs) => {
    const { counts, annotations } = await upgraded({ variant: 'rollback', nodes, bootMs });
    expect(counts.indexOf(nodes)).toBe(counts.length - 1);
    expect(counts.length).toBeGreaterThan(nodes);
    const versions = recordedVersions(annotations) ?? [];
    expect(versions).toHaveLength(nodes + counts.length);
    for (const { release, version } of versions) expect(version).toBe(release === 'new' ? '2.0' : '1.0');
  },
);

test('with `forward` no node goes back, and with `downgrade` all do', async () => {
  expect((await upgraded({ variant: 'forward' })).counts).toEqual([1, 2, 3]);
  expect((await upgraded({ variant: 'downgrade' })).counts.slice(0, 7)).toEqual([1, 2, 3, 2, 1, 0, 1]);
});

test('a node that refuses a downgrade gets the new version again, and has not crashed', async () => {
  const { counts, annotations } = await upgraded({ variant: 'downgrade', refusesDowngrade: true });
  expect(counts).toEqual([1, 2, 3, 2, 3]);
  expect(annotations.filter(({ name }) => ['crash', 'stop', 'violation'].includes(name))).toMatchObject([
    {
      name: 'stop',
      what: expect.stringMatching(/^n\d stopped after starting with the old version$/),
    },
  ]);
});
