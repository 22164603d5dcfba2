import { linearizable, register, setFull, tabulate, type HistoryEvent } from 'knossos-js';
import { expect, test } from 'vitest';
import type { Annotation } from '../record/annotations.ts';
import type { AnyWorkload } from '../workload.ts';
import { check, firstViolation } from './check.ts';
import { disturbancesIn } from './explanations.ts';
import { historyOfSmallRun } from './testing/small-run.ts';

const operation = (at: number, f: string, value: unknown): readonly HistoryEvent[] => {
  const event = { process: 0, key: 'x', f, value };
  return [
    { ...event, index: 2 * at, time: at * 1e9, type: 'invoke' },
    { ...event, index: 2 * at + 1, time: at * 1e9 + 1e6, type: 'ok' },
  ];
};

/** Runs the checkers on the given prefix of a history, and returns the violation that they find, if any. */
function violationIn(checkers: unknown, events: readonly HistoryEvent[]): Promise<string | undefined> {
  const workload = { name: 'test', checkers: () => checkers } as unknown as AnyWorkload;
  const budget = { deadline: Infinity, memoryBytes: 2 ** 28 };
  return firstViolation(
    { workload, options: {}, models: [], nodes: ['n1'] },
    { ...tabulate(events), annotations: [] },
    budget,
  );
}

test('the beginning of a history has a violation as soon as the wrong read has returned', async () => {
  const events = [operation(0, 'write', 1), operation(1, 'read', 2), operation(2, 'read', 1)].flat();
  const checkers = [setFull(), linearizable(register)];
  for (const length of [1, 2, 3])
    expect(await violationIn(checkers, events.slice(0, length))).toBeUndefined();
  for (const length of [4, 5, 6])
    expect(await violationIn(checkers, events.slice(0, length))).toContain(
      'Client 0 read x at 1.000 s and got 2',
    );
});

test('an element that seems lost may reappear, so it is no violation yet', async () => {
  const events = [operation(0, 'add', 1), operation(1, 'read', []), operation(2, 'read', [])].flat();
  for (const length of [1, 3, 5, 6])
    expect(await violationIn([setFull()], events.slice(0, length))).toBeUndefined();
});

test.each([
  [[], -Infinity, () => []],
  [['main', 'healing'], Infinity, () => []],
  [['main', 'healing', 'final', 'end'], 2e9, () => []],
  // If the workload has no `final` function, its last reads do not wait for the nodes to converge, so the checker must
  // treat the faults as never healed.
  [['main', 'healing', 'final', 'end'], Infinity, undefined],
] as const)(
  'with the phases %j, a checker learns that the faults were healed at %d ns',
  async (phases, healedAt, final) => {
    const contexts: unknown[] = [];
    const checker = {
      check: (_: unknown, context: unknown) => (
        contexts.push(context),
        { valid: true, anomalies: [], facts: {} }
      ),
    };
    const workload = { name: 'test', checkers: () => [checker], final } as unknown as AnyWorkload;
    const recorded = historyOfSmallRun({ annotations: phases.map((phase, at) => [at, 'phase', phase]) });
    const subject = { workload, options: {}, models: [], nodes: ['n1', 'n2'] };
    await check(subject, 0, recorded, { deadline: Infinity, memoryBytes: 1000 });
    expect(contexts).toMatchObject([
      { healedAt, nodes: ['n1', 'n2'], deadline: Infinity, memoryBytes: 1000 },
    ]);
  },
);

test('checkers learn which nodes a fault can have affected, and assume the worst of an injection that failed', () => {
  const evidence = { outcome: 'confirmed', how: '' };
  const annotations = [
    { name: 'fault', time: 2e9, nodes: ['n1'], details: { since: 1e9, evidence, needs: ['clock'] } },
    { name: 'heal', time: 3e9, ends: 0 },
    { name: 'fault', time: 4e9, nodes: ['n1'], details: { evidence, needs: ['cut'] } },
    { name: 'skipped', time: 5e9, details: { evidence: { outcome: 'skipped', reason: '' } } },
    {
      name: 'failed',
      time: 9e9,
      details: { since: 6e9, evidence: { outcome: 'indeterminate', reason: '' } },
    },
    { name: 'crash', time: 10e9, nodes: ['n2'] },
  ].map((annotation, index) => ({ index, type: 'mark', what: '', ...annotation }) as Annotation);
  expect(disturbancesIn(annotations)).toEqual([
    { from: 1e9, to: 3e9, nodes: ['n1'], isClock: true },
    { from: 4e9, to: Infinity, isClock: false },
    { from: 6e9, to: Infinity, isClock: true },
    { from: 5e9, to: Infinity, nodes: ['n2'] },
  ]);
});

test.each([
  ['a missed deadline on an idle machine', 1, true, false],
  ['a missed deadline on an overloaded machine', 16, true, 'unknown'],
  ['a violation that no deadline causes on an overloaded machine', 16, false, false],
])('%s', async (_, slowdown, needsDeadline, valid) => {
  const checker = {
    name: 'settles',
    check: (_history: unknown, { healedAt }: { healedAt: number }) => {
      const isViolated = !needsDeadline || healedAt < Infinity;
      const anomalies = isViolated ? [{ kind: 'late', operations: [], explanation: 'It is late.' }] : [];
      return { checker: 'settles', valid: !isViolated, anomalies, facts: {} };
    },
  };
  const workload = { name: 'test', checkers: () => [checker], final: () => [] } as unknown as AnyWorkload;
  const recorded = historyOfSmallRun({
    annotations: [
      [0, 'phase', 'main'],
      [5, 'phase', 'final'],
      [9, 'busy', '', { details: { since: 4e9, until: 8e9, slowdown } }],
    ],
  });
  const subject = { workload, options: {}, models: [], nodes: ['n1'] };
  const { verdict } = await check(subject, 0, recorded, { deadline: Infinity, memoryBytes: 1000 });
  expect(verdict.valid).toBe(valid);
});
