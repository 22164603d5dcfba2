import type { HistoryEvent, Mark } from 'knossos-js';
import { tabulate } from 'knossos-js';
import { expect, test } from 'vitest';
import { recordedFaults } from '../record/recorded-faults.ts';
import { healthOf } from './health.ts';
import { knownAnnotation } from '../record/annotations.ts';

type Event = Omit<HistoryEvent, 'index'> | Omit<Mark, 'index'>;

/**
 * The next unused process id. The function `operation` below gives every operation its own process. Its times are in
 * seconds.
 */
let processes = 0;
function operation(
  node: string,
  call: number,
  end: number,
  { f = 'write', type = 'ok' as HistoryEvent['type'], value = 1 as unknown } = {},
): Event[] {
  const common = { process: processes++, f };
  return [
    { ...common, time: call * 1e9, node, type: 'invoke', value },
    { ...common, time: end * 1e9, type, ...(type === 'ok' && { value: null }) },
  ];
}

/** Builds the annotations of a confirmed fault. Its injection and its heal each take 0.1 s. */
const fault = (name: string, nodes: string[], from: number, to: number, details: object = {}): Event[] => [
  {
    type: 'mark',
    name: 'fault',
    what: `${name} ${nodes.join(' ')}`,
    time: (from + 0.1) * 1e9,
    nodes,
    details: { fault: name, since: from * 1e9, evidence: { outcome: 'confirmed', how: 'seen' }, ...details },
  },
  {
    type: 'mark',
    name: 'heal',
    what: `${name} ${nodes.join(' ')}`,
    time: to * 1e9,
    nodes,
    details: { fault: name, since: (to - 0.1) * 1e9, begins: from },
  },
];

const phase = (what: string, time: number, details?: object): Event => ({
  type: 'mark',
  name: 'phase',
  what,
  time: time * 1e9,
  ...(details && { details: details as Record<string, unknown> }),
});

function health(
  events: readonly Event[],
  {
    seconds = 30,
    loadSeconds = Infinity,
    perSecond = Infinity,
    usedOthersSince = {},
    needsMajority = true,
  } = {},
) {
  const sorted = [phase('main', 0), ...events, phase('end', seconds, { usedOthersSince })].toSorted(
    (a, b) => a.time - b.time,
  );
  const numbered = sorted.map((event, index): HistoryEvent | Mark => {
    if (!('details' in event) || event.name !== 'heal') return { ...event, index } as HistoryEvent | Mark;
    const began = (event.details as { begins: number }).begins * 1e9;
    const ends = sorted.findIndex((one) => 'details' in one && one.details?.['since'] === began);
    return { ...event, index, ends } as Mark;
  });
  const { history, marks: recorded } = tabulate(numbered);
  const annotations = recorded.map(knownAnnotation);
  return healthOf(history, annotations, recordedFaults(annotations), {
    loadSeconds,
    perSecond,
    nodes: ['n1', 'n2', 'n3'],
    reads: ['read'],
    needsMajority,
    electionSeconds: 1,
  });
}

const cuts = ['n1 n2', 'n1 n3', 'n2 n1', 'n3 n1'];
const isolated = fault('partition', ['n1'], 10, 20, { cuts });

test('writes that began and ended while their node was certainly isolated are counted', () => {
  const events = [
    ...isolated,
    ...operation('n1', 11, 12),
    ...operation('n1', 12, 13),
    ...operation('n2', 11, 12),
    // These writes do not count as acknowledged during the isolation. One was invoked before the partition was
    // confirmed, and the other returned after healing had begun.
    ...operation('n1', 10.05, 12),
    ...operation('n1', 19, 19.95),
    // These operations do not count, because none of them is an acknowledged write.
    ...operation('n1', 11, 12, { f: 'read' }),
    ...operation('n1', 11, 12, { type: 'info' }),
    ...operation('n1', 11, 12, { f: 'txn', value: [['r', 'x', null]] }),
    ...operation('n1', 11, 12, { f: 'dequeue', value: null }),
  ];
  expect(health(events).isolated).toEqual({ node: 'n1', writes: 2 });
  // Writes after 12.5 s do not count, because from then on n1's clients may have followed a redirect to another node.
  expect(health(events, { usedOthersSince: { n1: 12.5e9 } }).isolated).toEqual({ node: 'n1', writes: 1 });
  expect(health(events, { needsMajority: false }).isolated).toBeUndefined();
});

test('a node that reaches one other node is not isolated', () => {
  const reachesOne = fault('partition', ['n1'], 10, 20, { cuts: ['n1 n2', 'n2 n1'] });
  expect(health([...reachesOne, ...operation('n1', 11, 12)]).isolated).toBeUndefined();
  const cannotSend = fault('partition', ['n1'], 10, 20, { cuts: ['n1 n2', 'n1 n3'] });
  expect(health([...cannotSend, ...operation('n1', 11, 12)]).isolated).toEqual({ node: 'n1', writes: 1 });
});

/** Builds writes that fail on each of the given nodes, one every half second. */
const refusals = (from: number, to: number, nodes: readonly string[] = ['n1', 'n2', 'n3']): Event[] =>
  Array.from({ length: 2 * (to - from) }, (_, i) => from + i / 2).flatMap((time) =>
    nodes.flatMap((node) => operation(node, time, time + 0.5, { type: 'fail' })),
  );

test('silence is the time without an acknowledged write in which a majority was healthy and clients tried', () => {
  const around = [...operation('n2', 4, 5), ...operation('n2', 25, 26)];
  expect(health([...around, ...refusals(5, 25)]).silence).toEqual({ from: 5, to: 26, healthy: 21 });
  expect(health(around).silence).toBeUndefined();
  const oneIsDown = fault('kill', ['n1'], 8, 20);
  expect(health([...around, ...refusals(5, 25), ...oneIsDown]).silence?.healthy).toBe(21);
  const twoAreDown = fault('kill', ['n1', 'n2'], 8, 20);
  expect(health([...around, ...refusals(5, 25), ...twoAreDown]).silence?.healthy).toBe(9);
  const scenario = fault('shifting-leaders', ['n1'], 8, 20, { finished: true });
  expect(health([...around, ...refusals(5, 25), ...scenario]).silence?.healthy).toBe(9);
  const stopped = ['n1', 'n2'].flatMap((node): Event[] => [
    {
      type: 'mark',
      name: 'stop',
      what: `${node} stopped`,
      time: 8e9,
      nodes: [node],
      details: { since: 8e9, lastLines: [] },
    },
    {
      type: 'mark',
      name: 'start',
      what: `${node} was started`,
      time: 20e9,
      nodes: [node],
      details: { since: 20e9 },
    },
  ]);
  expect(health([...around, ...refusals(5, 25), ...stopped]).silence?.healthy).toBe(9);
  // These failures do not show that the cluster is unavailable, because the only client is connected to the dead node.
  expect(health([...around, ...refusals(8, 20, ['n1']), ...oneIsDown]).silence).toBeUndefined();
});

test('each further leader that a fault deposes during a silence excuses one more election', () => {
  const reports = (role: string, node: string, time: number): Event => ({
    type: 'mark',
    name: 'role',
    what: `${node} has the role ${role}`,
    time: time * 1e9,
    nodes: [node],
    details: { role },
  });
  const leads = (node: string, time: number): Event => reports('leader', node, time);
  const silent = [...operation('n2', 4, 5), ...operation('n2', 25, 26), ...refusals(5, 25)];
  const kills = [...fault('kill', ['n1'], 6, 8), ...fault('kill', ['n2'], 15, 17)];
  const healthyWith = (...roles: Event[]) => health([...silent, ...kills, ...roles]).silence?.healthy;
  expect(healthyWith(leads('n1', 1), leads('n2', 14), leads('n3', 24))).toBe(20);
  expect(healthyWith(leads('n1', 1), leads('n2', 14), reports('other', 'n2', 16))).toBe(20);
  expect(healthyWith(leads('n1', 1), leads('n2', 14))).toBe(21);
  expect(healthyWith(leads('n1', 1), leads('n3', 14))).toBe(21);
  expect(healthyWith(leads('n3', 1))).toBe(21);
  // A leader that is stuck gets no more time for being hit again and again.
  const pauses = [6, 9, 12].flatMap((from) => fault('pause', ['n1'], from, from + 1));
  expect(health([...silent, ...pauses, leads('n1', 1)]).silence?.healthy).toBe(21);
  expect(health([...silent, ...pauses, leads('n1', 1), leads('n2', 24)]).silence?.healthy).toBe(21);
});

test('a cluster that never acknowledges a write is silent from the first try to the last', () => {
  expect(health(refusals(1, 28)).silence).toEqual({ from: 1, to: 28, healthy: 27 });
});

/** Builds the annotations that record a node's memory use, in MB, every two seconds starting at second 2. */
const sizes = (node: string, memory: readonly number[], disk = 1): Event[] =>
  memory.map((megabytes, i) => ({
    type: 'mark',
    name: 'size',
    what: `${node} grows`,
    time: (i + 1) * 2e9,
    nodes: [node],
    details: { memory: megabytes * 1e6, disk: disk * 1e6 },
  }));

test('growth is that of the node that grew the most in the second half, at each measurement', () => {
  const grows = [100, 200, 300, 400, 500, 600, 700, 800, 900, 1000, 1100, 1200, 1300, 1400];
  const load = [...operation('n1', 1, 2), ...operation('n1', 16, 17), ...operation('n1', 20, 21)];
  const growth = { node: 'n2', of: 'memory', bytes: 600e6, seconds: 15, operations: 2 };
  expect(health([...load, ...sizes('n1', [50, 60]), ...sizes('n2', grows)]).growth).toEqual(growth);
  const stopped = grows.map((size) => Math.min(size, 800));
  const shrankOnce = grows.with(10, 900);
  const slow = grows.map((size) => size / 3);
  const restarted = grows.map((size, i) => (i < 6 ? 1300 : size));
  for (const memory of [stopped, shrankOnce, slow, restarted])
    expect(health(sizes('n2', memory)).growth).toBeUndefined();
  // Three measurements are too few to show growth.
  expect(health(sizes('n2', grows), { seconds: 12 }).growth).toBeUndefined();
});

test('throughput is compared before the first fault and after the last', () => {
  const events = [...load(0, 10, 20), ...isolated, ...load(21, 30, 2)];
  expect(health(events).throughput).toEqual({ before: 20, after: 2 });
  expect(health(events, { seconds: 21.5 }).throughput).toBeUndefined();
  // Here the clients stopped invoking operations when the fault ended, and spent the rest of the phase waiting for a
  // response.
  const blocked = [...load(0, 10, 20), ...isolated, ...operation('n1', 19.9, 29, { type: 'info' })];
  expect(health(blocked).throughput).toEqual({ before: 20, after: 0 });
  expect(health(blocked, { loadSeconds: 20 }).throughput).toBeUndefined();
  // Throughput is not compared after an abandoned scenario, because the scenario may have left some links blocked.
  const reason = 'the fault injection period had ended';
  const givenUp: Event = {
    type: 'mark',
    name: 'skipped',
    what: 'zombie-leader default',
    time: 29.5e9,
    details: { since: 20e9, evidence: { outcome: 'skipped', reason }, finished: true },
  };
  expect(health([...events, givenUp]).throughput).toBeUndefined();
});

test.each([
  [[1, 2], true, 1],
  [[1, 2], false, 0],
  [null, 7, 1],
  [undefined, undefined, 0],
  [[], null, 1],
  [
    [
      ['r', 'x', null],
      ['w', 'x', 1],
    ],
    null,
    1,
  ],
])('an isolated node that answers the input %j with %j has made %i changes', (input, output, writes) => {
  const common = { process: processes++, f: 'change' };
  const events: Event[] = [
    { ...common, time: 11e9, node: 'n1', type: 'invoke', value: input },
    { ...common, time: 12e9, type: 'ok', value: output },
  ];
  expect(health([...isolated, ...events]).isolated?.writes).toBe(writes);
});

test('a node is isolated if it cannot receive, but not by a cut that no probe has confirmed', () => {
  const writes = [...operation('n2', 1, 2), ...operation('n1', 11, 12)];
  const isolatedBy = (details: object) =>
    health([...fault('cut', ['n1'], 10, 20, details), ...writes]).isolated;
  expect(isolatedBy({ cuts: ['n2 n1', 'n3 n1'] })).toEqual({ node: 'n1', writes: 1 });
  expect(isolatedBy({ cuts: ['n1 n2', 'n3 n1'] })).toBeUndefined();
  expect(isolatedBy({ cuts, evidence: { outcome: 'indeterminate', reason: 'not probed' } })).toBeUndefined();
  expect(isolatedBy({})).toBeUndefined();
});

const crash = (node: string, time: number): Event => ({
  type: 'mark',
  name: 'crash',
  what: '',
  time: time * 1e9,
  nodes: [node],
});

test.each<readonly [string, readonly Event[], readonly [from: number, to: number, healthy: number]]>([
  ['a successful read does not end it', operation('n2', 10, 11, { f: 'read' }), [2, 20, 18]],
  ['failed reads do not extend it', operation('n2', 21, 28, { f: 'read', type: 'fail' }), [2, 20, 18]],
  ['the longer part counts if a write divides it early', operation('n2', 5.9, 6), [6, 20, 14]],
  ['the longer part counts if a write divides it late', operation('n2', 14.9, 15), [2, 15, 13]],
  ['it ends with the main phase', [phase('healing', 12), ...operation('n2', 14, 15)], [2, 12, 10]],
  ['a crashed node stays down', [crash('n1', 1), crash('n2', 8)], [2, 20, 6]],
  [
    'only the overlap of two faults is excused',
    [...fault('kill', ['n1'], 4, 10), ...fault('kill', ['n2'], 7, 25)],
    [2, 20, 15],
  ],
  [
    'faults before and after it excuse nothing',
    [...fault('kill', ['n1', 'n2'], 0.5, 1), ...fault('kill', ['n1', 'n2'], 22, 25)],
    [2, 20, 18],
  ],
])('writes are rejected from 2 s to 20 s: %s', (_, more, [from, to, healthy]) => {
  expect(health([...refusals(2, 20), ...more]).silence).toEqual({ from, to, healthy });
});

/** Builds successful operations at regular intervals. */
const load = (from: number, to: number, perSecond: number): Event[] =>
  Array.from({ length: (to - from) * perSecond }, (_, i) => from + (i + 0.5) / perSecond).flatMap((time) =>
    operation('n2', time - 0.001, time),
  );

test('throughput leaves out the time between faults and the election after them, and needs twenty expected operations', () => {
  const faults = [...fault('kill', ['n1'], 10, 12), ...fault('kill', ['n1'], 15, 19)];
  const before = (perSecond: number) => [...load(0, 10, perSecond), ...faults, ...load(10, 20, 5)];
  expect(health([...before(4), ...load(20, 30, 1), ...refusals(20, 29)]).throughput).toEqual({
    before: 4,
    after: 1,
  });
  expect(health(before(4), { seconds: 26 }).throughput).toBeDefined();
  expect(health(before(4), { seconds: 24 }).throughput).toBeUndefined();
  expect(health(before(1.5), { seconds: 90 }).throughput).toBeUndefined();
  expect(health(load(0, 30, 4)).throughput).toBeUndefined();
  expect(health([...load(0, 30, 4), crash('n1', 10)]).throughput).toBeUndefined();
});

test('throughput is not compared with a burst at the start', () => {
  const after = (from: number) => [
    ...load(0, from, 100),
    ...fault('kill', ['n1'], from, 5),
    ...load(5, 30, 10),
  ];
  expect(health(after(0.5)).throughput).toBeUndefined();
  expect(health(after(3), { perSecond: 10 }).throughput?.before).toBeCloseTo(10);
});

test('growth needs four increasing measurements in the second half of the load, and 250 MB', () => {
  const grown = (...memory: number[]) => health(sizes('n3', memory), { seconds: 15.9 }).growth?.bytes;
  expect(grown(1, 1, 1, 100, 200, 300, 350)).toBe(250e6);
  expect(grown(1, 1, 1, 100, 200, 300, 349)).toBeUndefined();
  expect(grown(1, 1, 1, 100, 200, 200, 900)).toBeUndefined();
  expect(grown(1, 1, 1, 100, 200, 900)).toBeUndefined();
  expect(grown(1, 500, 1, 100, 200, 300, 900)).toBe(400e6);
  const afterLoad = [...sizes('n3', [1, 1, 1, 100, 200, 300, 400, 1]), phase('healing', 15.9)];
  expect(health(afterLoad).growth?.bytes).toBe(300e6);
});
