import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Verdict } from '../../checker.ts';
import { containerHistory } from '../../testing/container-history.ts';
import type { History, HistoryEvent, Operation, Operations } from '../../history.ts';
import type { KnownModel } from '../../model.ts';
import { priorityQueue, queue, stack } from '../models/index.ts';
import { anyHistory, select } from '../../history/table.ts';
import { tabulate } from '../../history/tabulate.ts';
import { linearizable } from '../linearizable.ts';
import { linearize } from '../reference.ts';
import {
  compareWithReference,
  histories,
  onFixedSeed,
  runs,
  unlimited,
  type OperationChoices,
} from '../testing/reference-comparison.ts';
import { Budget } from '../../tools/budget.ts';
import { queueHasOrder } from '../../testing/evidence/queue-order.ts';
import { verify } from '../verify/verify.ts';
import { judgeContainer, judgeRepeatedElements } from './container.ts';

type Container = KnownModel<Operations, unknown>;
type Recorded = History;
// The models have different operation types. The cast lets the tests treat them all alike.
const containers = [queue, stack, priorityQueue].map((model) => model as unknown as Container);
const named = containers.map((model) => [model.name as 'queue' | 'stack' | 'priority-queue', model] as const);

/** The elements are unsorted, so that the smallest element is not also the first to be inserted. */
const elements = [5, 2, 8, 1, 9, 4, 7, 3, 6];

test.each(named)(
  'the checker agrees with brute force on a %s with unique elements, crashes and empty takes',
  async (_, model) => {
    const { put, take } = model.container as { put: string; take: string };
    const choices: OperationChoices[] = [
      { f: put, inputs: elements, once: true, answers: [undefined] },
      { f: take, inputs: [undefined], answers: [null, ...elements] },
    ];
    const found = { true: 0, false: 0, inapplicable: 0 };
    for (const correctShare of [0.7, 0.97])
      await fc.assert(
        fc.property(histories(model, choices, { operations: 9, clients: 5, correctShare }), (history) => {
          compareWithReference(history, model);
          found[String(judgeContainer(history, model.container!).valid) as 'true']++;
        }),
        { numRuns: runs(2500) },
      );
    onFixedSeed(() => {
      expect(Math.min(found.true, found.false)).toBeGreaterThan(runs(300));
      expect(found.inapplicable).toBeLessThan(runs(20));
    });
  },
);

test('the search over pairs agrees with brute force on queues whose elements repeat', async () => {
  const choices: OperationChoices[] = [
    { f: 'enqueue', inputs: [1, 2, 3], answers: [undefined] },
    { f: 'dequeue', inputs: [undefined], answers: [null, 1, 2, 3] },
  ];
  const found = { true: 0, false: 0 };
  for (const correctShare of [0.7, 0.97])
    await fc.assert(
      fc.property(histories(queue, choices, { operations: 10, clients: 5, correctShare }), (history) => {
        const { valid } = judgeRepeatedElements(
          anyHistory(history),
          queue.container!,
          new Budget(unlimited()),
        );
        expect(valid).toBe(linearize(queue, [...history]) !== false);
        expect(queueHasOrder([...history], queue.container!)).toBe(valid);
        compareWithReference(history, queue);
        found[`${valid as boolean}`]++;
      }),
      { numRuns: runs(800) },
    );
  onFixedSeed(() => {
    expect(Math.min(found.true, found.false)).toBeGreaterThan(runs(100));
  });
});

const loads = fc.record({
  seed: fc.nat(),
  operations: fc.integer({ min: 1, max: 600 }),
  clients: fc.integer({ min: 1, max: 20 }),
  takes: fc.constantFrom(0.4, 0.5, 0.6),
});

test.each(named)('histories of a correct %s are valid, with a correct proof', async (kind, model) => {
  await fc.assert(
    fc.property(loads, fc.constantFrom(0, 0.05, 0.2), (load, crashed) => {
      const history: Recorded = containerHistory({ kind, ...load, crashed });
      fc.pre(judgeContainer(history, model.container!).valid !== 'inapplicable');
      const verdict = judge(history, model);
      expect(verdict.valid).toBe(true);
      expect(verify(verdict, history, model)).toBeUndefined();
    }),
    { numRuns: runs(250) },
  );
});

test('a stack that has lost two pops, and has others with an unknown outcome, is decided without a search', async () => {
  await fc.assert(
    fc.property(fc.nat(), (seed) => {
      const load = { seed, operations: 16, clients: 3 + (seed % 4), takes: 0.5, crashed: 0.15 };
      const whole: Recorded = containerHistory({ kind: 'stack', ...load });
      const pops = [...whole].filter(({ f, outcome }) => f === 'pop' && outcome === 'ok');
      const lost = [seed, seed >> 3].map((pick) => pops[pick % pops.length]?.id);
      const history = select(
        whole,
        [...whole.call.keys()].filter((id) => !lost.includes(id)),
      );
      const model = stack as unknown as Container;
      const order = linearize(model, [...history], 100_000);
      fc.pre(order !== undefined);
      expect(judgeContainer(history, model.container!).valid).toBe(order !== false);
    }),
    // About one history in a thousand cannot be decided without distinguishing cases. These seeds give such histories.
    { numRuns: runs(500), examples: [[1388], [1526], [2521], [4289], [7419], [7720]] },
  );
});

test('the counterexample of a long queue with few elements is proved', () => {
  const load = { kind: 'queue', operations: 300, clients: 5, elements: 3, seed: 2 } as const;
  const history: Recorded = containerHistory(load);
  for (let row = 270, changed = 0; changed < 10 && row < history.length; row++)
    if (history.output[row] >= 0 && history.output[row] < 3) {
      history.output[row] = (history.output[row] + 1) % 3;
      changed++;
    }
  const verdict = judge(history, queue as unknown as Container);
  expect(verdict.valid).toBe(false);
  expect(verify(verdict, history, queue as never)).toBeUndefined();
});

/**
 * Changes that make a history illegal. Each returns the ids of the operations that show the violation, or no ids if the
 * change cannot be applied to this history.
 */
const changes = {
  'an element that was not put in': (history: Recorded, { taken }: KnownElements, pick: number) => {
    const { id } = taken[pick % taken.length].take;
    history.output[id] = 2 ** 29 + 1;
    return [id];
  },
  'an element twice': (history: Recorded, { taken }: KnownElements, pick: number) => {
    const { id } = taken[pick % taken.length].take;
    const other = taken.find(({ take }) => take.id !== id);
    if (!other) return [];
    history.output[id] = history.output[other.take.id];
    return [id];
  },
  'an element before it was put in': (history: Recorded, { put, taken }: KnownElements, pick: number) => {
    const { take } = taken[pick % taken.length];
    const later = put.find(({ call }) => call > take.return);
    if (!later) return [];
    const rightful = taken.find((other) => other.put.id === later.id);
    if (rightful) history.output[rightful.take.id] = history.output[take.id];
    history.output[take.id] = history.input[later.id];
    return [take.id];
  },
  'elements out of order': (history: Recorded, known: KnownElements, pick: number, kind: string) => {
    const pairs = known.taken.flatMap((a) =>
      known.taken.filter((b) => inOrder(kind, a, b)).map((b) => [a, b] as const),
    );
    const pair = pairs[pick % pairs.length];
    if (!pair) return [];
    const [a, b] = pair.map(({ take }) => take.id) as [number, number];
    const answer = history.output[a];
    history.output[a] = history.output[b];
    history.output[b] = answer;
    return [a, b];
  },
} as const;

interface Element {
  readonly put: Operation;
  readonly take: Operation;
}

interface KnownElements {
  readonly put: readonly Operation[];
  readonly taken: readonly Element[];
}

/** Returns whether the element `a` must be removed from the container before the element `b`. */
function inOrder(kind: string, a: Element, b: Element): boolean {
  const both = a.take.return < b.take.call && b.put.return < a.take.call;
  if (kind === 'queue') return both && a.put.return < b.put.call;
  if (kind === 'stack') return both && b.put.return < a.put.call && a.put.return < a.take.call;
  return both && a.put.return < a.take.call && (a.put.input as number) < (b.put.input as number);
}

function elementsOf(history: Recorded, { put }: { readonly put: string }): KnownElements {
  const all = [...history].filter(({ outcome }) => outcome === 'ok');
  const puts = all.filter(({ f }) => f === put);
  const byInput = new Map(puts.map((op) => [op.input, op]));
  const taken = all.flatMap((take) => {
    const op = take.f === put ? undefined : byInput.get(take.output);
    return op ? [{ put: op, take }] : [];
  });
  return { put: puts, taken };
}

test.each(
  named.flatMap(([kind, model]) => Object.keys(changes).map((change) => [kind, change, model] as const)),
)(
  'a %s that returns %s is detected, and the counterexample contains the operation at fault',
  async (kind, change, model) => {
    let changed = 0;
    await fc.assert(
      fc.property(loads, fc.nat(), (load, pick) => {
        const history: Recorded = containerHistory({ kind, ...load });
        const known = elementsOf(history, model.container!);
        fc.pre(known.taken.length > 0);
        const involved = changes[change as 'elements out of order'](history, known, pick, kind);
        fc.pre(involved.length > 0);
        changed++;
        const verdict = judge(history, model);
        expect(verdict.valid).toBe(false);
        expect(verify(verdict, history, model)).toBeUndefined();
        const shown = verdict.anomalies[0]?.operations ?? [];
        expect(involved.some((id) => shown.includes(id))).toBe(true);
      }),
      { numRuns: runs(60) },
    );
    onFixedSeed(() => {
      expect(changed).toBeGreaterThan(0);
    });
  },
);

test.each(named)(
  'the verdict on a %s does not depend on element names, process ids, times, or operations without effect',
  async (kind, model) => {
    const { put, take } = model.container as { put: string; take: string };
    await fc.assert(
      fc.property(loads, fc.nat(), fc.nat(), (load, from, to) => {
        const history: Recorded = containerHistory({ kind, ...load, operations: 40 });
        if (from % 2 === 0) history.output[from % history.length] = history.output[to % history.length]!;
        const { valid } = judge(history, model);
        // Replace every element with a different value. The replacement must preserve the sort order of the elements in
        // a priority queue, but not in the other containers.
        const renamed = (value: unknown): unknown =>
          typeof value !== 'number' ? value : kind === 'priority-queue' ? value / 2 - 7 : { was: -value };
        const others = events(history).map((event) => ({
          ...event,
          process: event.process + 7,
          time: event.time + to,
          ...('value' in event && { value: renamed(event.value) }),
        }));
        expect(judge(tabulate(others).history, model).valid).toBe(valid);
        const last = { time: 0, process: 5000, index: 2 ** 30 };
        const noise: HistoryEvent[] = [
          { ...last, type: 'invoke', f: put, value: 2 ** 28 },
          { ...last, index: last.index + 1, type: 'fail', f: put },
          { ...last, index: last.index + 2, process: 5001, type: 'invoke', f: put, value: 2 ** 27 },
          { ...last, index: last.index + 3, process: 5002, type: 'invoke', f: take },
        ];
        expect(judge(tabulate([...events(history), ...noise]).history, model).valid).toBe(valid);
      }),
      { numRuns: runs(150) },
    );
  },
);

test.each(named)('a legal %s history stays legal without some of its elements', async (kind, model) => {
  await fc.assert(
    fc.property(loads, fc.integer({ min: 2, max: 5 }), (load, every) => {
      const history: Recorded = containerHistory({ kind, ...load });
      const byElement = [...history].filter((op) => {
        const element = op.f === model.container!.put ? op.input : op.output;
        return typeof element !== 'number' || element % every !== 0;
      });
      expect(judge(tabulate(byElement.flatMap(eventsOf).toSorted(byIndex)).history, model).valid).toBe(true);
    }),
    { numRuns: runs(60) },
  );
});

test('a history with a repeated element is left to the search', () => {
  const { history } = tabulate(
    [
      [0, 'invoke', 'enqueue', 1],
      [0, 'ok', 'enqueue'],
      [1, 'invoke', 'enqueue', 1],
      [1, 'ok', 'enqueue'],
      [2, 'invoke', 'dequeue'],
      [2, 'ok', 'dequeue', 1],
    ].map(
      ([process, type, f, value], index) => ({ index, time: 0, process, type, f, value }) as HistoryEvent,
    ),
  );
  const { valid, facts } = judge(history, queue as unknown as Container);
  expect({ valid, algorithm: facts['algorithm'] }).toEqual({
    valid: true,
    algorithm: 'search over pairs of puts and takes: an element was put in more than once',
  });
});

test.each([
  [
    'out of order',
    /’s dequeue returned 2, although 1, added by client 0, had been there longer; it was not removed until later\./,
    'enqueue 1 · enqueue 2 · dequeue 2 · dequeue 1',
  ],
  [
    'lost',
    /’s dequeue returned 2, although 1, .* had been there longer; it was never removed\./,
    'enqueue 1 · enqueue 2 · dequeue 2',
  ],
  [
    'lost',
    /found it empty, although client 0’s enqueue of 1 had completed earlier and 1 was never removed\./,
    'enqueue 1 · dequeue ∅',
  ],
  [
    'taken twice',
    /’s dequeue returned 1, although client 1 had already removed it and it was added only once\./,
    'enqueue 1 · dequeue 1 · dequeue 1',
  ],
  [
    'never put in',
    /’s dequeue returned 3, but it was never added: this history contains no enqueue of 3\./,
    'enqueue 1 · dequeue 3',
  ],
  [
    'taken before it was put in',
    /’s dequeue returned 1 before it was added: the enqueue of 1 began later\./,
    'dequeue 1 · enqueue 1',
  ],
])('the anomaly “%s” is explained', (kind, explanation, text) => {
  const all = text.split(' · ').map((word) => word.split(' ') as [string, string]);
  const history = tabulate(
    all.flatMap(([f, value], process): HistoryEvent[] => {
      const element = value === '∅' ? null : Number(value);
      const common = { process, f, time: NaN };
      return [
        { ...common, index: 2 * process, type: 'invoke', ...(f === 'enqueue' && { value: element }) },
        { ...common, index: 2 * process + 1, type: 'ok', ...(f === 'dequeue' && { value: element }) },
      ];
    }),
  ).history;
  const [anomaly] = judge(history, queue as unknown as Container).anomalies;
  expect(anomaly).toMatchObject({ kind, explanation: expect.stringMatching(explanation) });
});

function judge(history: Recorded, model: Container): Verdict {
  return linearizable(model, { proof: true }).check(history, unlimited()) as Verdict;
}

function events(history: Recorded): HistoryEvent[] {
  return [...history].flatMap(eventsOf).toSorted(byIndex);
}

function eventsOf(op: Operation): HistoryEvent[] {
  const common = { process: op.process, f: op.f };
  const call = { ...common, index: op.call, time: op.callTime, type: 'invoke', value: op.input } as const;
  if (op.return === Infinity) return [call];
  return [call, { ...common, index: op.return, time: op.returnTime, type: op.outcome, value: op.output }];
}

function byIndex(a: HistoryEvent, b: HistoryEvent): number {
  return a.index - b.index;
}

test('elements left without a known take can conflict with each other alone (seed 20261124)', () => {
  // A `take` finds the container empty while other takes and an insert have unknown outcomes. Each row gives the
  // operation, its element, its outcome, and the indexes of its invocation and completion.
  const operations = [
    ['insert', 5, 'ok', 0, 4],
    ['insert', 2, 'info', 1, 6],
    ['insert', 8, 'ok', 2, 7],
    ['insert', 1, 'ok', 3, 9],
    ['take', undefined, 'info', 5, 11],
    ['take', undefined, 'ok', 8, 12],
    ['take', undefined, 'info', 10, 13],
    ['insert', 3, 'ok', 14, 15],
  ] as const;
  const events: HistoryEvent[] = [];
  for (const [process, [f, value, type, call, end]] of operations.entries()) {
    const about = { process, f, ...(value !== undefined && { value }) };
    events[call] = { ...about, index: call, time: call * 1e6, type: 'invoke' };
    events[end] = {
      process,
      f,
      index: end,
      time: end * 1e6,
      type,
      ...(f === 'take' && type === 'ok' && { value: null }),
    };
  }
  expect(compareWithReference(tabulate(events).history as never, priorityQueue).valid).toBe(false);
});
