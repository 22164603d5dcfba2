import * as fc from 'fast-check';
import {
  appendList,
  casRegister,
  linearizable,
  listAppend,
  queue,
  setFull,
  tabulate,
  type HistoryEvent,
  type Operation,
} from 'knossos-js';
import { expect, test } from 'vitest';
import { checkedOf } from './checked.ts';
import { lostWrites } from './lost-writes.ts';
import type { Annotation } from '../record/annotations.ts';
import { onFixedSeed } from '../../checkers/src/linearizable/testing/reference-comparison.ts';

interface Step {
  readonly f: 'read' | 'write' | 'cas' | 'refused cas';
  readonly value: number | null;
  readonly node?: string;
  readonly key?: string;
  readonly outcome?: 'ok' | 'fail' | 'info';
  /** The number of later steps that begin before this step ends. */
  readonly overlaps?: number;
}

/**
 * Builds a history in four parts: the given steps on the register x, a write of 1 to the register y, a read of y, and a
 * final phase. The parameter `y` is the result of the read of y. `finalReads` gives the node and the result of each
 * read of x in the final phase.
 */
function recorded(
  steps: readonly Step[],
  finalReads: readonly (readonly [string, number | null])[],
  y: number | null = 1,
) {
  const all: Step[] = [
    ...steps,
    { f: 'write', key: 'y', value: 1 },
    { f: 'read', key: 'y', value: y },
    ...finalReads.map(([node, value]): Step => ({ f: 'read', node, value })),
  ];
  const events = all.flatMap(
    ({ f, value, key = 'x', node = 'n1', outcome = 'ok', overlaps = 0 }, process) => {
      const common = { process, node, key, f: f === 'refused cas' ? 'cas' : f };
      const input = f === 'read' ? undefined : f === 'write' ? value : [1, value];
      const output = f === 'read' ? value : f === 'write' ? undefined : f === 'cas';
      return [
        { ...common, type: 'invoke', value: input, time: process * 1e9 },
        { ...common, type: outcome, value: output, time: (process + overlaps + 0.5) * 1e9 },
      ];
    },
  );
  const annotation = { type: 'mark', name: 'phase', what: 'final', time: (steps.length + 1.75) * 1e9 };
  const lines = [...events, annotation]
    .toSorted((a, b) => a.time - b.time)
    .map((line, index) => ({ ...line, index }));
  return {
    history: tabulate(lines.filter(({ type }) => type !== 'mark') as HistoryEvent[]).history,
    annotations: lines.filter(({ type }) => type === 'mark') as Annotation[],
  };
}

const write = (value: number): Step => ({ f: 'write', value });
const through = (...values: (number | null)[]) => values.map((value, i) => [`n${i + 1}`, value] as const);

async function checked({ history, annotations }: ReturnType<typeof recorded>) {
  const context = { deadline: Infinity, now: () => 0, memoryBytes: 2 ** 28 };
  return checkedOf(await linearizable(casRegister).check(history as never, context), history, annotations);
}

test('lost writes come before outdated reads, and the example is the read from which on one was gone', async () => {
  const reads = [49, 51, 49].map((value): Step => ({ f: 'read', value }));
  const { verdict, shown } = await checked(
    recorded([write(49), write(50), write(51), ...reads], through(49, 49)),
  );
  expect(verdict.extents?.slice(0, 2)).toMatchObject([
    { affected: 2, total: 4, of: 'acknowledged writes', effect: 'were lost', atLeast: true },
    { effect: 'returned stale values' },
  ]);
  expect(shown?.operations.map(({ id }) => id)).toEqual([0, 1, 5]);
  expect(verdict.anomalies.map(({ kind }) => kind)).toEqual(['stale read', 'lost write']);
  expect(shown?.anomaly.explanation).toBe(
    'The write of 50 on x was acknowledged at 1.500 s, but client 5 got 49 at 5.000 s, and 2 later reads also got older values. In the end, no node returned it or anything newer.',
  );
});

test.each([
  ['one node has it', recorded([write(1), write(2)], through(1, 2))],
  ['a node was not read at the end', recorded([write(1), { ...write(2), node: 'n3' }], through(1, 1))],
  ['the store lags: no later write is visible either', recorded([write(1), write(2)], through(1, 1), null)],
  ['the run has no final phase', { ...recorded([write(1), write(2)], through(1, 1)), annotations: [] }],
])('reads are outdated, but no write is called lost if %s', async (_, run) => {
  expect((await checked(run)).verdict.extents?.[0]?.effect).toBe('returned stale values');
});

test.each([
  [[1], 'were lost'],
  [[2, 1], 'were lost on some or all nodes'],
])(
  'if the last read of a set lacks an element, and another node returns %j, elements %s',
  async (other, effect) => {
    const operations = [
      ['add', 1],
      ['add', 2],
      ['read', other],
      ['read', [1]],
    ] as const;
    const events = operations.flatMap(([f, value], process) =>
      ['invoke', 'ok'].map((type, i) => {
        const index = 3 * process + i;
        return { index, time: index, process, node: `n${process}`, type, f, value };
      }),
    );
    const { history } = tabulate(events as HistoryEvent[]);
    const annotations = [{ index: 5, time: 5, type: 'mark', name: 'phase', what: 'final' }] as Annotation[];
    const found = await setFull().check(history, { deadline: Infinity, now: () => 0, memoryBytes: 2 ** 28 });
    expect(checkedOf(found, history, annotations).verdict.extents?.[0]).toMatchObject({
      affected: 1,
      effect,
    });
  },
);

test('elements that did not reach every node are not also said to be missing on some nodes', () => {
  const events = [
    ['add', 1],
    ['add', 2],
    ['read', [1]],
    ['read', [2]],
  ].flatMap(([f, value], process) =>
    ['invoke', 'ok'].map((type, i) => ({
      index: 2 * process + i,
      time: 2 * process + i,
      process,
      type,
      f,
      value,
    })),
  );
  const extents = [
    {
      affected: 2,
      total: 2,
      of: 'writes',
      effect: 'did not reach every node',
      kinds: ['lost'],
      comparesNodes: true,
    },
  ];
  const annotations = [{ index: 3, time: 3, type: 'mark', name: 'phase', what: 'final' }] as Annotation[];
  const found = { checker: 'convergence', valid: false, anomalies: [], facts: {}, extents };
  expect(checkedOf(found, tabulate(events as HistoryEvent[]).history, annotations).verdict.extents).toEqual(
    extents,
  );
});

const txn = (...step: unknown[]) => ['txn', [step]] as const;

test.each([
  [
    'list',
    linearizable(appendList),
    [
      ['append', 1],
      ['read', [1, 1]],
      ['append', 2],
      ['read', [1]],
    ],
  ],
  [
    'queue',
    linearizable(queue),
    [
      ['enqueue', 1],
      ['dequeue', 1],
      ['dequeue', 1],
      ['enqueue', 2],
      ['dequeue', null],
    ],
  ],
  [
    'transactions',
    listAppend(),
    [txn('append', 'x', 1), txn('r', 'x', [1, 1]), txn('append', 'x', 2), txn('r', 'x', [1])],
  ],
] as const)(
  '%s: if an element is lost and another one repeated, the example shows the loss',
  async (_, checker, operations) => {
    const events = operations.flatMap(([f, value], process) =>
      ['invoke', 'ok'].map((type, i) => ({
        index: 2 * process + i,
        time: 2 * process + i,
        process,
        type,
        f,
        value,
      })),
    );
    const { history } = tabulate(events as HistoryEvent[]);
    const found = await checker.check(history as never, {
      deadline: Infinity,
      now: () => 0,
      memoryBytes: 2 ** 28,
    });
    const { verdict, shown } = checkedOf(found, history, []);
    expect(verdict.extents?.[0]).toMatchObject({ affected: 1, effect: 'were lost' });
    expect(shown?.anomaly).toMatchObject({
      kind: 'lost',
      operations: [history.length - 2, history.length - 1],
    });
  },
);

/** Yields all orders of the writes that respect real time. */
function* ordersOf(writes: readonly Operation[]): Generator<Operation[]> {
  if (writes.length === 0) yield [];
  for (const first of writes)
    if (!writes.some((other) => other.return < first.call))
      for (const rest of ordersOf(writes.filter((other) => other !== first))) yield [first, ...rest];
}

test('a write is lost if and only if, in every order of the writes, all final reads returned earlier values', async () => {
  const value = fc.integer({ min: 1, max: 4 });
  const step = fc.record({
    f: fc.constantFrom('write', 'write', 'write', 'cas', 'refused cas', 'read'),
    value,
    outcome: fc.constantFrom('ok', 'ok', 'ok', 'ok', 'fail', 'info'),
    overlaps: fc.constantFrom(0, 0, 0, 1, 2),
  });
  const written = ({ f, input }: Operation): unknown => (f === 'cas' ? (input as unknown[])[1] : input);
  let losses = 0;
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 6 }), fc.option(value), fc.option(value), (steps, a, b) => {
      const { history, annotations } = recorded(steps, through(a, b));
      const operations = [...history];
      const began = operations[steps.length]?.call as number;
      const writes = operations.filter(
        ({ f, key, outcome, output }) =>
          key === 'x' && f !== 'read' && outcome !== 'fail' && output !== false,
      );
      const orders = [...ordersOf(writes)];
      const isEarlier = (read: number | null, lost: Operation) => (order: Operation[]) => {
        const last = order.findLastIndex((each) => written(each) === read);
        return read === null || (last >= 0 && last < order.indexOf(lost));
      };
      const expected = writes.filter(
        (each) => each.return < began && [a, b].every((read) => orders.every(isEarlier(read, each))),
      );
      const { lost, example } = lostWrites(history, annotations);
      expect(lost).toEqual(expected.map(({ id }) => id));
      expect(example === undefined).toBe(lost.length === 0);
      losses += lost.length;
    }),
    { numRuns: 1000 },
  );
  onFixedSeed(() => {
    expect(losses).toBeGreaterThan(0);
  });
});
