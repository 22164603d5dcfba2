/**
 * Tests of what the nemesis reports about its faults to the rest of a run. `drive.test.ts` covers the schedule, the
 * quorum and healing.
 */
import { exit } from '../testing/register-cluster.ts';
import { expect, test } from 'vitest';
import type { Fault, FaultContext, Injection } from '../../fault.ts';
import { annotationsNamed, type Annotation } from '../../record/annotations.ts';
import type { Plan } from '../../record/plan.ts';
import { disturbingFaults, recordedFaults } from '../../record/recorded-faults.ts';
import { CLIENTS } from '../../runtime.ts';
import { basePlan, driven, ms, scheduled, sparse, violationsIn } from '../testing/driven.ts';
import * as faults from '../testing/faults.ts';

const CONFIRMED = { outcome: 'confirmed', how: 'probed' } as const;

/** Creates a fault named `own` that only calls `act`, which may return fields for the injection. */
const own = (
  act: (context: FaultContext) => Promise<Partial<Injection> | void>,
  more: Partial<Fault> = {},
): Fault => ({
  name: 'own',
  about: 'acts as a test says',
  needs: [],
  variants: ['once', 'one'],
  inject: async (context) => ({
    what: 'it',
    nodes: [],
    evidence: CONFIRMED,
    heal: async () => {},
    ...(await act(context)),
  }),
  ...more,
});

/** Drives a run with the given fault. By default, the fault begins after one second and lasts for one second. */
async function runWith(fault: Fault, plan: Partial<Plan> = {}) {
  const run = await driven(
    { ...sparse, faults: [scheduled(0, 'own', 1000, 1000)], ...plan },
    { faults: [fault, ...Object.values(faults)] },
  );
  const annotations = run.annotations as readonly Annotation[];
  return {
    ...run,
    annotations,
    recorded: recordedFaults(annotations),
    began: (annotations[0]?.time ?? NaN) / 1e9,
  };
}

test('the history has the evidence of a fault, what it cuts and leaves, and the times of its injection and heal', async () => {
  const cuts = [{ from: 'n1', to: 'n2' }];
  const { recorded, began } = await runWith(
    own(
      async ({ time }) => {
        await time.sleep(100);
        return { nodes: ['n1'], disables: { cuts }, heal: () => time.sleep(200) };
      },
      { leaves: 'restarted' },
    ),
  );
  const at = (seconds: number): unknown => expect.closeTo(began + seconds, 6);
  expect(recorded).toMatchObject([
    {
      name: 'own',
      nodes: ['n1'],
      evidence: CONFIRMED,
      tookEffect: true,
      from: at(1),
      steady: [at(1.1), at(2.1)],
      to: at(2.3),
      cuts: ['n1 n2'],
      leaves: 'restarted',
    },
  ]);
  const flapping = await runWith(own(async () => ({ disables: { cuts, intermittent: true } })));
  expect(flapping.recorded[0]).not.toHaveProperty('cuts');
});

test.each([
  [CONFIRMED, { confirmed: 1 }, true],
  [{ outcome: 'indeterminate', reason: 'not probed' }, { unconfirmed: 1 }, true],
  [{ outcome: 'skipped', reason: 'no target' }, { skipped: 1 }, false],
] as const)(
  'a fault with the evidence %j is counted as such, and healed once',
  async (evidence, counts, tookEffect) => {
    let heals = 0;
    const { summary, recorded } = await runWith(
      own(async () => ({ evidence, heal: async () => void heals++ })),
    );
    expect(summary.faults).toEqual({
      planned: 1,
      confirmed: 0,
      unconfirmed: 0,
      skipped: 0,
      missed: 0,
      ...counts,
    });
    expect([recorded, heals]).toMatchObject([[{ evidence, tookEffect }], 1]);
  },
);

test.each([
  ['once', ['n1'], 1],
  ['once', [], 0],
  // A fault that aims at the leader is tried again for a second.
  ['leader', ['n1'], 4],
  ['leader', [], 0],
])(
  'each attempt of a skipped fault (%s) that has hit %j is recorded until its heal',
  async (variant, nodes, attempts) => {
    const evidence = { outcome: 'skipped', reason: 'no effect was seen' } as const;
    const { recorded } = await runWith(
      own(async ({ time }) => ({ nodes, evidence, heal: () => time.sleep(400) })),
      { faults: [{ ...scheduled(0, 'own', 1000, 1000), variant }] },
    );
    expect(disturbingFaults(recorded).map(({ nodes: hit, from, to = 0 }) => [hit, to - from])).toEqual(
      Array.from({ length: attempts }, () => [nodes, expect.closeTo(0.4)]),
    );
  },
);

test('a fault that is due after the main phase is missed, and one that is being injected at its end is healed', async () => {
  const { summary, annotations } = await runWith(
    own(({ time }) => time.sleep(3000)),
    {
      faults: [
        scheduled(0, 'own', 9000, 1000),
        scheduled(1, 'own', 9500, 1000),
        scheduled(2, 'own', 11_000, 1000),
      ],
    },
  );
  expect(summary.faults).toMatchObject({ confirmed: 1, missed: 2 });
  const names = annotationsNamed(annotations, 'phase', 'fault', 'heal').map(({ name, what }) =>
    name === 'phase' ? what : name,
  );
  expect(names).toEqual(['main', 'fault', 'heal', 'healing', 'final', 'end']);
});

test('a scenario that has finished is healed at once', async () => {
  const { recorded } = await runWith(own(async () => ({ finished: true })));
  expect(recorded).toMatchObject([{ isScenario: true, to: recorded[0]?.from }]);
});

test('an injection that takes too long is unconfirmed, and is healed when it returns', async () => {
  let heals = 0;
  const { summary } = await runWith(
    own(({ time }) => time.sleep(60_000).then(() => ({ heal: async () => void heals++ }))),
    { phases: [{ name: 'main', perSecond: 1, seconds: 70, faultsAllowed: true }] },
  );
  expect([summary.faults, heals]).toMatchObject([{ confirmed: 0, unconfirmed: 1 }, 1]);
});

test('an injection that kills nodes also gets the time that their restart may take', async () => {
  const { summary } = await runWith(own(({ time }) => time.sleep(33_000), { needs: ['kill'] }));
  expect(summary.faults).toMatchObject({ confirmed: 1, unconfirmed: 0 });
});

test('links that a fault has left cut are restored before the final phase', async () => {
  const { did } = await runWith(own(async ({ cut }) => void (await cut([{ from: 'n1', to: 'n2' }]))));
  expect(did).toEqual([expect.stringMatching(/cuts n1 n2$/), expect.stringMatching(/cuts none$/)]);
});

test.each([
  { from: 'n1', to: 'n2', availability: 1, confirmed: 1 },
  { from: CLIENTS, to: 'n2', availability: 1, confirmed: 0 },
  { from: 'n1', to: CLIENTS, availability: 1, confirmed: 0 },
  { from: CLIENTS, to: 'n2', availability: undefined, confirmed: 1 },
])(
  'with an availability of $availability, $confirmed fault cuts the link from $from to $to',
  async ({ from, to, availability, confirmed }) => {
    const { summary } = await runWith(
      own(async ({ cut }) => ({ heal: await cut([{ from, to }]) })),
      {
        requires: { ...basePlan.requires, availability },
      },
    );
    expect(summary.faults.confirmed).toBe(confirmed);
  },
);

test.each([
  { needs: ['kill'], target: 'n2', fails: false, crashes: 0 },
  { needs: ['kill'], target: 'n1', fails: false, crashes: 1 },
  { needs: ['cut'], target: 'n2', fails: false, crashes: 1 },
  { needs: ['kill'], target: 'n1', fails: true, crashes: 0 },
  { needs: ['cut'], target: 'n2', fails: true, crashes: 1 },
] as const)(
  'the end of n2 during a fault that needs $needs and hits $target (fails: $fails) counts as $crashes crashes',
  async ({ needs, target, fails, crashes }) => {
    const fault = own(
      async ({ nodes: [, n2], time, restart }) => {
        time.after(100, () => void exit(n2));
        if (fails) throw new Error('no tool');
        return { nodes: [target], heal: async () => n2 && restart(n2) };
      },
      { needs },
    );
    const { summary } = await runWith(fault, { faults: [scheduled(0, 'own', 1000, 5000)] });
    expect(summary.crashes).toHaveLength(crashes);
  },
);

test('an aimed fault that hits one node hits the node of its event, and says so', async () => {
  const aimed = [0, 1, 2, 3].map((i) => ({
    ...scheduled(i, 'kill', 500 + 2300 * i, 100),
    aimed: true as const,
  }));
  const { recorded } = await runWith(
    own(async () => {}),
    { ...basePlan, faults: aimed },
  );
  const events = recorded.map(
    ({ evidence }) => 'how' in evidence && /was scheduled for .* at (n\d)$/.exec(evidence.how)?.[1],
  );
  expect(events).toHaveLength(4);
  expect(events).toEqual(recorded.map(({ nodes }) => nodes[0]));
});

test('the steps of a fault are recorded with its name and number', async () => {
  const { annotations } = await runWith(own(async ({ note }) => note('first step', ['n3'])));
  expect(annotationsNamed(annotations, 'step')).toMatchObject([
    { what: 'first step', nodes: ['n3'], details: { fault: 'own', number: 0 } },
  ]);
});

test('a node whose fault has been healed gets a read at once', async () => {
  const { annotations, history } = await runWith(own(async () => ({ nodes: ['n3'] })));
  const [heal] = annotationsNamed(annotations, 'heal');
  expect([...history].filter(({ callTime }) => ms(callTime) === ms(Number(heal?.time)))).toMatchObject([
    { f: 'read', node: 'n3' },
  ]);
});

test.each([
  { runtime: 'sim', outsideFaultModel: false, violations: 1 },
  { runtime: 'sim', outsideFaultModel: true, violations: 0 },
  { runtime: 'local', outsideFaultModel: false, violations: 0 },
] as const)(
  'if a node never starts after the first fault on $runtime (outside the fault model: $outsideFaultModel), there are $violations violations',
  async ({ runtime, outsideFaultModel, violations }) => {
    const ruin = own(
      async ({ nodes: [n1] }) => {
        await n1?.kill();
        return { nodes: ['n1'], heal: () => Promise.reject(new Error('it ended')) };
      },
      { needs: ['kill'], ...(outsideFaultModel && { outsideFaultModel }) },
    );
    const { annotations, summary } = await runWith(ruin, { runtime });
    expect([summary.failure?.name, violationsIn(annotations).length]).toEqual(['NodeError', violations]);
  },
);

test('each of more than a thousand faults begins at its planned time', async () => {
  const planned = Array.from({ length: 1100 }, (_, i) => scheduled(i, 'own', 100 + 2 * i, 1));
  const { recorded, began } = await runWith(
    own(async () => {}),
    { faults: planned },
  );
  expect(recorded.map(({ from }) => Math.round(1000 * (from - began)))).toEqual(
    planned.map(({ atMs }) => atMs),
  );
});
