import { expect, test } from 'vitest';
import type { FaultContext, Members } from '../../harness/fault.ts';
import type { Capability, Node, NodeState } from '../../harness/runtime.ts';
import { faultConformance } from '../testing/conformance.ts';
import { faultContexts } from '../testing/fault-context.ts';
import { memoryTestbed, type Defects } from '../testing/memory-testbed.ts';
import { scenario, type Scenario } from './scenario.ts';
import ambush from '../scenarios/ambush.ts';
import briefLeaders from '../scenarios/brief-leaders.ts';
import cascade from '../scenarios/cascade.ts';
import catchUp from '../scenarios/catch-up.ts';
import changingMembers from '../scenarios/changing-members.ts';
import compactionDrill from '../scenarios/compaction-drill.ts';
import recoveryDrill from '../scenarios/recovery-drill.ts';
import formerMembers from '../scenarios/former-members.ts';
import longOutage from '../scenarios/long-outage.ts';
import deafLeader from '../scenarios/deaf-leader.ts';
import failover from '../scenarios/failover.ts';
import restartedSuccessor from '../scenarios/restarted-successor.ts';
import laggingSuccessor from '../scenarios/lagging-successor.ts';
import shiftingLeaders from '../scenarios/shifting-leaders.ts';
import flappingMajorities from '../scenarios/flapping-majorities.ts';
import shiftingMajorities from '../scenarios/shifting-majorities.ts';
import shiftingMembers from '../scenarios/shifting-members.ts';
import stalledRestart from '../scenarios/stalled-restart.ts';
import zombieLeader from '../scenarios/zombie-leader.ts';
import { allLinks } from './shapes.ts';
import { linksBetween, linksTo, type ScenarioCluster } from './scenario-cluster.ts';

const capabilities = new Set<Capability>(['kill', 'pause', 'cut', 'shape', 'clock']);
const threeNodeScenarios = [
  zombieLeader,
  deafLeader,
  failover,
  laggingSuccessor,
  restartedSuccessor,
  shiftingLeaders,
  shiftingMajorities,
  flappingMajorities,
  ambush,
  briefLeaders,
  cascade,
  longOutage,
  catchUp,
];
for (const fault of threeNodeScenarios)
  faultConformance(fault, async () => memoryTestbed(3), { capabilities });
for (const fault of [stalledRestart, recoveryDrill, compactionDrill])
  faultConformance(fault, async () => memoryTestbed(3), { capabilities: new Set([...capabilities, 'disk']) });
for (const fault of [zombieLeader, shiftingMajorities, shiftingMembers, formerMembers])
  faultConformance(fault, async () => memoryTestbed(5), { capabilities });

test.each([
  { takesPath: true, absences: 1 },
  { takesPath: false, absences: 2 },
])(
  'catch-up cuts its follower off again only if that has taken no new rare path: %o',
  async ({ takesPath, absences }) => {
    const base = faultContexts(memoryTestbed(3)).context(1);
    const paths = ['an ordinary start'];
    let cuts = 0;
    const cut: FaultContext['cut'] = async (links) => {
      cuts++;
      const heal = await base.cut(links);
      return () => heal().then(() => void (takesPath && paths.push('a snapshot')));
    };
    const { evidence } = await catchUp.inject(
      { ...base, cut, features: { rarePathsAt: async () => [...paths] } },
      'default',
    );
    expect([evidence.outcome, cuts]).toEqual(['confirmed', absences]);
  },
);

/**
 * Runs a scenario on three in-memory nodes. The result includes the evidence that the scenario took effect, the notes
 * that it recorded, and any effects that it left behind.
 */
async function runScenario(
  run: Scenario['run'],
  {
    defects = {},
    signal,
    probeMs = 0,
    healMs = 0,
  }: { defects?: Defects; signal?: AbortSignal; probeMs?: number; healMs?: number } = {},
) {
  const testbed = memoryTestbed(3, defects);
  const { network } = testbed.cluster;
  const notes: string[] = [];
  const base = faultContexts(testbed).context(1);
  const context: FaultContext = {
    ...base,
    cut: async (links) => {
      const heal = await base.cut(links);
      return async () => {
        await heal();
        await new Promise((resolve) => setTimeout(resolve, healMs));
      };
    },
    note: (what) => void notes.push(what),
    ...(signal && { signal }),
    ...(probeMs > 0 && {
      network: {
        ...network,
        probe: async (links) => {
          await new Promise((resolve) => setTimeout(resolve, probeMs));
          return await network.probe(links);
        },
      },
    }),
  };
  const fault = scenario({
    name: 'test',
    about: 'for a test',
    needs: [...capabilities],
    durationMs: 1000,
    run,
  });
  const { evidence, nodes, finished } = await fault.inject(context, 'default');
  const states = await Promise.all(testbed.nodes.map((node) => node.state()));
  const connected = await testbed.cluster.network.probe(allLinks(testbed.nodes.map(({ name }) => name)));
  return {
    evidence,
    nodes,
    finished,
    notes,
    remaining: [...states.filter((s) => s !== 'running'), ...connected.filter((w) => !w)],
  };
}

test('a scenario with too few healthy nodes is skipped with a reason', async () => {
  for (const fault of threeNodeScenarios)
    for (const impaired of [['n1'], ['n3'], ['n1', 'n3']]) {
      const { evidence } = await fault.inject(
        faultContexts(memoryTestbed(3)).context(1, { impaired }),
        fault.variants[0] as string,
      );
      expect([fault.name, impaired, evidence]).not.toContainEqual(
        expect.objectContaining({ outcome: 'indeterminate' }),
      );
    }
});

const [n1, n2] = [0, 1].map((i) => (cluster: ScenarioCluster) => cluster.nodes[i] as Node) as [
  (cluster: ScenarioCluster) => Node,
  (cluster: ScenarioCluster) => Node,
];

test('all effects of a scenario are undone at its end, and each step is noted and probed', async () => {
  const states: NodeState[] = [];
  const { evidence, nodes, finished, notes, remaining } = await runScenario(async (cluster) => {
    await cluster.pause(n1(cluster));
    await cluster.kill(n2(cluster));
    await cluster.hold(linksTo(n1(cluster), cluster.nodes));
    await cluster.cut([{ from: 'n3', to: 'n2' }]);
    states.push(await n1(cluster).state(), await n2(cluster).state());
    await cluster.sleep(1000);
  });
  expect(states).toEqual(['paused', 'dead']);
  expect(remaining).toEqual([]);
  expect({ nodes, finished }).toEqual({ nodes: ['n1', 'n2'], finished: true });
  expect(notes).toEqual([
    'pause n1',
    'kill n2',
    'hold n2→n1 n3→n1',
    'cut n3→n2',
    'unblock n3→n2',
    'unblock n2→n1 n3→n1',
  ]);
  expect(evidence).toEqual({
    outcome: 'confirmed',
    how: 'probed: n1 paused, n2 dead, n2→n1 n3→n1 blocked, n3→n2 blocked',
  });
});

test('a node that is isolated counts as affected, but the ends of a single cut link do not', async () => {
  const isolated = await runScenario(async (cluster) => {
    await cluster.cut(linksBetween([n1(cluster)], cluster.nodes));
    await cluster.sleep(200);
  });
  const oneLink = await runScenario(async (cluster) => {
    await cluster.cut(linksBetween([n1(cluster)], [n2(cluster)]));
    await cluster.sleep(200);
  });
  expect([isolated.nodes, oneLink.nodes]).toEqual([['n1'], []]);
});

test('links that were held one by one are released one by one', async () => {
  const probes: boolean[][] = [];
  const { remaining } = await runScenario(async (cluster) => {
    const links = linksTo(n1(cluster), cluster.nodes);
    const undo = [];
    for (const link of links) undo.push(await cluster.hold([link]));
    for (const heal of undo) {
      probes.push([...(await cluster.probe(links))]);
      await heal();
    }
    probes.push([...(await cluster.probe(links))]);
  });
  expect(probes).toEqual([
    [false, false],
    [true, false],
    [true, true],
  ]);
  expect(remaining).toEqual([]);
});

test('a scenario that waits too long for a condition is skipped with a reason, and undone', async () => {
  const { evidence, remaining } = await runScenario(async (cluster) => {
    await cluster.pause(n1(cluster));
    await cluster.until('a condition', () => undefined, 500);
  });
  expect(evidence).toEqual({
    outcome: 'skipped',
    reason: 'test: a condition did not happen within 500 ms',
  });
  expect(remaining).toEqual([]);
});

test('when the time for faults is over, a scenario is aborted and undone', async () => {
  const controller = new AbortController();
  const { evidence, remaining } = await runScenario(
    async (cluster) => {
      await cluster.pause(n1(cluster));
      controller.abort();
      await cluster.sleep(10_000);
    },
    { signal: controller.signal },
  );
  expect(evidence).toEqual({ outcome: 'skipped', reason: 'test: the fault injection period had ended' });
  expect(remaining).toEqual([]);
});

test('paused and dead nodes are not considered as leaders', async () => {
  const { evidence } = await runScenario(async (cluster) => {
    const first = await cluster.leader();
    await cluster.pause(first);
    const second = await cluster.leader();
    await cluster.kill(second);
    const third = await cluster.leader();
    expect(new Set([first, second, third]).size).toBe(3);
    await cluster.resume(first);
    expect([first, third]).toContain(await cluster.leader());
  });
  expect(evidence.outcome).toBe('confirmed');
});

test('steps without effect are not confirmed', async () => {
  const paused = await runScenario((cluster) => cluster.pause(n1(cluster)), {
    defects: { ignoresSignals: true },
  });
  expect(paused.evidence).toEqual({ outcome: 'indeterminate', reason: 'n1 is running' });
  const held = await runScenario(
    async (cluster) => {
      await cluster.hold([{ from: 'n1', to: 'n2' }]);
      await cluster.sleep(100);
    },
    { defects: { ignoresLinkFaults: true } },
  );
  expect(held.evidence).toEqual({ outcome: 'indeterminate', reason: 'n1→n2 still let messages through' });
  const nothing = await runScenario(async () => {});
  expect(nothing.evidence).toEqual({
    outcome: 'indeterminate',
    reason: 'no probe saw an effect',
  });
  for (const healMs of [0, 50]) {
    const brief = await runScenario(
      async (cluster) => {
        const heal = await cluster.cut([{ from: 'n1', to: 'n2' }]);
        await heal();
      },
      { probeMs: 10, healMs },
    );
    expect(brief.evidence).toEqual({
      outcome: 'skipped',
      reason: 'it ended before a probe could see an effect',
    });
  }
});

test('an exception in a scenario makes its result indeterminate, not skipped', async () => {
  const { evidence, remaining } = await runScenario(async (cluster) => {
    await cluster.pause(n1(cluster));
    throw new Error('oops');
  });
  expect(evidence).toEqual({ outcome: 'indeterminate', reason: 'test: oops' });
  expect(remaining).toEqual([]);
});

test('a restarted node that needs a link which the scenario has cut gets it back', async () => {
  const testbed = memoryTestbed(3);
  const base = faultContexts(testbed).context(1);
  const links = allLinks(testbed.nodes.map(({ name }) => name));
  const context: FaultContext = {
    ...base,
    async restart(node) {
      await base.restart(node);
      while ((await base.network.probe(links)).includes(false)) await base.time.sleep(500);
    },
  };
  const fault = scenario({
    name: 'test',
    about: 'for a test',
    needs: ['cut', 'kill'],
    durationMs: 1000,
    async run(cluster) {
      const [first, second] = cluster.nodes as [Node, Node];
      await cluster.cut(linksBetween([first], [second]));
      await cluster.kill(first);
      await cluster.restart(first);
    },
  });
  expect(await fault.inject(context, 'default')).toMatchObject({
    finished: true,
    evidence: { outcome: 'confirmed' },
  });
});

test.each(['by the scenario', 'at its end'])(
  'a node that is restarted %s gets back a killed node that it needs, which starts only once',
  async (when) => {
    const testbed = memoryTestbed(3);
    const base = faultContexts(testbed).context(1);
    const [primary, replica] = testbed.cluster.nodes as [Node, Node];
    const started: string[] = [];
    const context: FaultContext = {
      ...base,
      async restart(node) {
        started.push(node.name);
        await base.restart(node);
        while ((await primary.state()) === 'dead') await base.time.sleep(500);
      },
    };
    const fault = scenario({
      name: 'test',
      about: 'for a test',
      needs: ['kill'],
      durationMs: 1000,
      async run(cluster) {
        await cluster.kill(primary, replica);
        if (when === 'by the scenario') await cluster.restart(replica);
      },
    });
    expect(await fault.inject(context, 'default')).toMatchObject({ evidence: { outcome: 'confirmed' } });
    expect(started).toEqual(['n2', 'n1']);
  },
);

test('a pause that a kill overtakes does not leave the scenario unconfirmed', async () => {
  const { evidence } = await runScenario(async (cluster) => {
    const node = cluster.nodes[0] as Node;
    await Promise.all([cluster.pause(node), cluster.kill(node)]);
  });
  expect(evidence.outcome).toBe('confirmed');
});

test('a node that is still shutting down when its scenario ends is restarted after it has exited', async () => {
  let stopped: Promise<Node> | undefined;
  const { remaining } = await runScenario(async (cluster) => {
    const node = cluster.nodes[0] as Node;
    node.stop = async () => {
      await new Promise((resolve) => setTimeout(resolve, 20));
      await node.kill();
      return 'ended';
    };
    stopped = cluster.stop(node).then(() => node);
  });
  expect(remaining).toEqual([]);
  expect(await (await stopped)?.state()).toBe('running');
});

test.each([
  [undefined, 1],
  [150, 1],
  [900, 3],
  [60_000, 5000 / 1200],
])(
  'on real nodes whose failover takes %s ms, a paced scenario waits %d times as long',
  async (failoverMs, pace) => {
    const context = faultContexts(memoryTestbed(3)).context(1);
    let sleptMs = 0;
    const paced = scenario({
      name: 'paced',
      about: 'sleeps',
      needs: [],
      pacedByElections: true,
      durationMs: 1000,
      async run({ time, sleep }) {
        const since = time.now();
        await sleep(120);
        sleptMs = (time.now() - since) / 1e6;
      },
    });
    await paced.inject(
      { ...context, scenario: { ...context.scenario, realNodes: { failoverMs } } },
      'default',
    );
    expect(sleptMs).toBeCloseTo(120 * pace);
  },
);

test('changing-members is skipped if no removal has any effect', async () => {
  const evidenceWith = async (ignoresRemovals: boolean) =>
    (await changingMembers.inject(faultContexts(memoryTestbed(3, { ignoresRemovals })).context(1), 'leader'))
      .evidence;
  expect(await evidenceWith(false)).toMatchObject({ outcome: 'confirmed' });
  expect(await evidenceWith(true)).toEqual({
    outcome: 'skipped',
    reason: 'changing-members: no member could be removed',
  });
});

test.each([true, false])(
  'a real node that rejoins loses its clients only if it is replaced (%s)',
  async (isReplaced) => {
    const context = faultContexts(memoryTestbed(3)).context(1);
    const events: string[] = [];
    const members: Members = {
      ...(context.features.members as Members),
      async join({ name }, _, note) {
        if (isReplaced) note?.(`kill ${name}`, [name], { replacesMember: true });
        events.push('joined');
      },
    };
    const redirect = () => (events.push('redirected'), () => void events.push('restored'));
    await scenario({
      name: 'removal',
      about: 'removes a member',
      needs: [],
      durationMs: 1000,
      run: async ({ nodes: [node, at], removeMember }) => void (await removeMember(node!, at!)),
    }).inject(
      {
        ...context,
        features: { members },
        clients: { ...context.clients, redirect },
        scenario: { ...context.scenario, realNodes: {} },
      },
      'default',
    );
    expect(events).toEqual(isReplaced ? ['redirected', 'joined', 'restored'] : ['joined']);
  },
);
