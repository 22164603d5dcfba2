import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { onFixedSeed, runs } from '../linearizable/testing/reference-comparison.ts';
import { checkTrace } from './check-trace.ts';
import { stateText, type Specification, type TraceEvent } from './specification.ts';

const lock: Specification<{ readonly holders: ReadonlySet<string> }> = {
  name: 'Lock',
  initial: () => [{ holders: new Set() }],
  actions: {
    Acquire: ({ holders }, { node }) => [{ holders: new Set([...holders, node]) }],
    Release: ({ holders }, { node }) =>
      holders.has(node) ? [{ holders: new Set([...holders].filter((other) => other !== node)) }] : [],
  },
  invariants: { Exclusive: ({ holders }) => holders.size <= 1 },
};

/** Parses a trace such as `n1 Acquire, n2 Release`, with one event per millisecond. */
const traceOf = (text: string): TraceEvent[] =>
  text.split(', ').map((step, time) => ({ node: step.split(' ')[0], action: step.split(' ')[1], time }));

test('names the first event that no action explains, and the state before it', () => {
  const { valid, anomalies } = checkTrace(lock, traceOf('n1 Acquire, n1 Release, n2 Release, n1 Release'));
  expect(valid).toBe(false);
  expect(anomalies).toEqual([
    {
      kind: 'unexplained event',
      operations: [0, 1, 2],
      explanation:
        'No action of Lock explains n2’s Release, in any order of the nodes’ events. After n1’s Acquire and n1’s Release, the state can be {holders: {}}, in which Release is not enabled.',
    },
  ]);
});

test('times order the events of different nodes only as far as the clocks can be trusted', () => {
  const overlap = traceOf('n1 Acquire, n2 Acquire, n2 Release, n1 Release');
  expect(checkTrace(lock, overlap).valid).toBe(true);
  expect(checkTrace({ ...lock, clockErrorMs: 2 }, overlap).valid).toBe(true);
  const [anomaly] = checkTrace({ ...lock, clockErrorMs: 1 }, overlap).anomalies;
  expect(anomaly.kind).toBe('broken invariant');
  expect(anomaly.explanation).toContain('in which Acquire violates the invariant Exclusive');
});

test('a key in the middle of a trace is listed, although many before and after it are wrong too', () => {
  const events = Array.from({ length: 300 }, (_, key) => {
    const action = key < 50 || key === 150 || key >= 250 ? 'Release' : 'Acquire';
    return { node: 'n1', action, key, time: key };
  });
  expect(checkTrace(lock, events).anomalies.map(({ key }) => key)).toContain(150);
});

test('each key has its own state', () => {
  const [acquire, release] = traceOf('n1 Acquire, n1 Release');
  const events = [
    { ...acquire, key: 'a' },
    { ...release, key: 'b' },
  ];
  expect(checkTrace(lock, events)).toMatchObject({
    valid: false,
    anomalies: [{ key: 'b', operations: [1] }],
  });
});

test('a trace without events, with a misspelt action or with an endless search is undecided', () => {
  expect(checkTrace(lock, []).valid).toBe('unknown');
  expect(checkTrace(lock, traceOf('n1 Aquire')).reason).toBe(
    'n1 recorded the action Aquire, but the specification has only Acquire and Release',
  );
  const endless: Specification<number> = {
    name: 'Endless',
    initial: () => [0],
    actions: { Never: () => [] },
    unrecorded: (n) => [n + 1],
  };
  expect(checkTrace(endless, traceOf('n1 Never'), { seconds: 0.01 })).toMatchObject({
    valid: 'unknown',
    reason: expect.stringContaining('all events before n1’s Never'),
  });
});

test('an action that changes its state is an error', () => {
  const careless: Specification<number[]> = {
    name: 'Careless',
    initial: () => [[]],
    actions: { Push: (list) => (list.push(1) > 0 ? [list] : []) },
  };
  expect(() => checkTrace(careless, traceOf('n1 Push'))).toThrow('changed the state []');
});

test('states have the same text exactly if they have the same contents', async () => {
  expect(stateText({ b: new Set([2, 1]), a: new Map([['k', [1]]]) })).toBe('{a: {"k" → [1]}, b: {1, 2}}');
  await fc.assert(
    fc.property(fc.json({ maxDepth: 2 }), fc.json({ maxDepth: 2 }), (a, b) => {
      if (stateText(JSON.parse(a)) === stateText(JSON.parse(b))) expect(JSON.parse(a)).toEqual(JSON.parse(b));
    }),
  );
});

const STATES = 4;
const relation = fc.array(fc.uniqueArray(fc.nat(STATES - 1), { maxLength: 2 }), {
  minLength: STATES,
  maxLength: STATES,
});
const machines = fc
  .record({
    A: relation,
    B: relation,
    silent: fc.option(relation),
    forbidden: fc.integer({ min: 1, max: STATES }),
    clockErrorMs: fc.constantFrom(0, 2, Infinity),
  })
  .map(({ A, B, silent, forbidden, clockErrorMs }): Specification<number> => ({
    name: 'Drawn',
    initial: () => [0],
    actions: { A: (state) => A[state], B: (state) => B[state] },
    unrecorded: (state) => silent?.[state] ?? [],
    invariants: { Allowed: (state) => state !== forbidden },
    clockErrorMs,
  }));
const traces = fc
  .array(fc.record({ node: fc.constantFrom('n1', 'n2', 'n3'), action: fc.constantFrom('A', 'B') }), {
    minLength: 1,
    maxLength: 6,
  })
  .map((events) => events.map((event, time) => ({ ...event, time })));

/**
 * Checks a trace by trying every order of its events. Returns the time of the event at which the trace first becomes
 * impossible under the specification, or `Infinity` if the whole trace is possible.
 */
function bruteForce(
  specification: Specification<number>,
  left: readonly Required<Pick<TraceEvent, 'node' | 'action' | 'time'>>[],
  from: readonly number[],
): number {
  const states = new Set(from.filter(specification.invariants!['Allowed']));
  for (const state of states)
    for (const next of specification.unrecorded!(state))
      if (specification.invariants!['Allowed'](next)) states.add(next);
  if (states.size === 0) return -1;
  const possible = left.filter(
    (event, i) =>
      left.slice(0, i).every(({ node }) => node !== event.node) &&
      event.time - left[0].time <= specification.clockErrorMs!,
  );
  const after = possible.map((event) =>
    bruteForce(
      specification,
      left.filter((other) => other !== event),
      [...states].flatMap((state) => specification.actions[event.action](state, event)),
    ),
  );
  return Math.max(left[0]?.time ?? Infinity, ...after);
}

test('the verdict and the first unexplained event are those of brute force', async () => {
  const answers = new Set<unknown>();
  await fc.assert(
    fc.property(machines, traces, (specification, events) => {
      const { valid, anomalies } = checkTrace(specification, events);
      answers.add(valid);
      expect(anomalies[0]?.operations.at(-1) ?? Infinity).toBe(bruteForce(specification, events, [0]));
    }),
    { numRuns: runs(1500) },
  );
  onFixedSeed(() => {
    expect(answers).toEqual(new Set([true, false]));
  });
});
