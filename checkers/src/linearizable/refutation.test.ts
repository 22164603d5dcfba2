import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Anomaly, Verdict } from '../checker.ts';
import type { History, Operation, Operations } from '../history.ts';
import { AnyOf, anyOf, ILLEGAL, type Model } from '../model.ts';
import { historyFromPicture } from '../testing/history-from-picture.ts';
import { linearizable } from './linearizable.ts';
import * as models from './models/index.ts';
import { difference, stateText } from './state-text.ts';
import { identityOf } from './successors.ts';
import {
  histories,
  onFixedSeed,
  runs,
  unlimited,
  type OperationChoices,
} from './testing/reference-comparison.ts';
import { verify } from './verify/verify.ts';

type AnyModel = Model<Operations, unknown>;
const none = [undefined];
const answers = (op: Operation, output: unknown): boolean => op.outcome !== 'ok' || op.output === output;

const account: Model<Operations, number> = {
  name: 'account',
  initial: 0,
  step(balance, op) {
    if (op.f === 'read') return answers(op, balance) ? balance : ILLEGAL;
    const after = balance + (op.input as number);
    return answers(op, after >= -1) ? (after >= -1 ? after : balance) : ILLEGAL;
  },
};

const seats: Model<Operations, ReadonlySet<unknown>> = {
  name: 'seats',
  initial: new Set(),
  step(taken, op) {
    if (!answers(op, taken.has(op.input) === (op.f === 'cancel'))) return ILLEGAL;
    return new Set(op.f === 'cancel' ? [...taken].filter((seat) => seat !== op.input) : [...taken, op.input]);
  },
};

/** A nondeterministic model of a cache that holds two entries, and may evict either of them. */
const cache: Model<Operations, readonly unknown[]> = {
  name: 'cache',
  initial: [],
  step(entries, op) {
    if (op.f === 'has') return answers(op, entries.includes(op.input)) ? entries : ILLEGAL;
    if (entries.includes(op.input)) return entries;
    return entries.length < 2 ? [...entries, op.input] : anyOf(...entries.map((kept) => [kept, op.input]));
  },
};

/** A model of a counter that may ignore an increment, and that only even-numbered processes can reset. */
const lossy: Model<Operations, number> = {
  name: 'lossy',
  initial: 0,
  step(total, op) {
    if (op.f === 'read') return answers(op, total) ? total : anyOf();
    return op.f === 'add' ? anyOf(total, total + 1) : op.process % 2 === 0 ? 0 : total;
  },
};

/** Copies a model with a new `step` function, so that the checker treats it as an unknown model. */
const asOwn = ({ name, initial, step }: Model<never, never>): unknown => ({
  name,
  initial,
  step: step.bind(undefined),
});

const read: OperationChoices = { f: 'read', inputs: none, answers: [null, -1, 0, 1, 2, 3, 4, 5] };
const registerChoices = [
  read,
  { f: 'write', inputs: [1, 2, 3], answers: none },
  {
    f: 'cas',
    inputs: [
      [1, 2],
      [2, 3],
    ],
    answers: [true, false],
  },
];
const queueChoices = [
  { f: 'enqueue', inputs: [1, 2, 3], answers: none },
  { f: 'dequeue', inputs: none, answers: [null, 1, 2, 3] },
];
const lockChoices = ['acquire', 'release'].map((f) => ({ f, inputs: none, answers: [true, false] }));
const own = [
  ['an account', account, [read, { f: 'move', inputs: [-2, -1, 1, 2], answers: [true, false] }]],
  ['seats', seats, ['reserve', 'cancel'].map((f) => ({ f, inputs: [1, 2], answers: [true, false] }))],
  [
    'a cache',
    cache,
    [
      { f: 'put', inputs: [1, 2, 3, 4], once: true, answers: none },
      { f: 'has', inputs: [1, 2, 3], answers: [true, false] },
    ],
  ],
  [
    'a lossy counter',
    lossy,
    [read, ...['add', 'add', 'reset'].map((f) => ({ f, inputs: none, answers: none }))],
  ],
  ['a register', asOwn(models.casRegister as never), registerChoices],
  ['a queue', asOwn(models.queue as never), queueChoices],
] as unknown as readonly (readonly [string, AnyModel, readonly OperationChoices[]])[];
const builtIn = [
  ['the register', models.casRegister, registerChoices],
  ['the queue', models.queue, queueChoices],
  ['the mutex', models.mutex, lockChoices],
  ['the lock', models.lock, lockChoices],
  [
    'the list',
    models.appendList,
    [
      { f: 'append', inputs: [1, 2, 3], answers: none },
      { f: 'read', inputs: none, answers: [[], [1], [2], [1, 2], [2, 1]] },
    ],
  ],
] as unknown as typeof own;

interface Run {
  readonly order: readonly Operation[];
  readonly state: unknown;
}

/**
 * Yields, by brute force, every legal order of any subset of the operations that respects real time and does not skip a
 * `required` operation.
 */
function* allRuns(
  model: AnyModel,
  ops: readonly Operation[],
  required: readonly Operation[],
  run: Run = { order: [], state: model.initial },
): Generator<Run> {
  yield run;
  for (const op of ops) {
    if (op.outcome === 'fail' || run.order.some((placed) => placed === op || placed.call > op.return))
      continue;
    if (required.some((other) => other.return < op.call && !run.order.includes(other))) continue;
    const after = model.step(run.state, op);
    for (const state of after instanceof AnyOf ? after.states : [after])
      if (state !== ILLEGAL) yield* allRuns(model, ops, required, { order: [...run.order, op], state });
  }
}

/** Returns the final states of all legal orders that contain every `required` operation. */
function finalStates(model: AnyModel, ops: readonly Operation[], required: readonly Operation[]): unknown[] {
  return [...allRuns(model, ops, required)]
    .filter(({ order }) => required.every((op) => order.includes(op)))
    .map(({ state }) => state);
}

const successful = (ops: readonly Operation[]): Operation[] => ops.filter(({ outcome }) => outcome === 'ok');

/** Returns the states that the object may be in just before the event `at`. */
function statesBefore(model: AnyModel, ops: readonly Operation[], at: number): unknown[] {
  const invoked = ops.filter(({ call }) => call < at);
  return finalStates(
    model,
    invoked,
    successful(invoked).filter((op) => op.return < at),
  );
}

const check = (model: unknown, history: History): Verdict =>
  linearizable(model as AnyModel, { proof: true }).check(history, unlimited()) as Verdict;

async function forViolations(
  model: AnyModel,
  choices: readonly OperationChoices[],
  holds: (anomaly: Anomaly, ops: readonly Operation[]) => void,
): Promise<void> {
  let violations = 0;
  const property = fc.property(histories(model, choices, { operations: 7, correctShare: 0.7 }), (history) => {
    const [anomaly] = check(model, history).anomalies;
    if (anomaly === undefined) return;
    violations++;
    holds(anomaly, [...history]);
  });
  await fc.assert(property, { numRuns: runs(300) });
  onFixedSeed(() => {
    expect(violations).toBeGreaterThan(0);
  });
}

describe.each(own)('%s without hints', (_, model, choices) => {
  test('gets the verdict of brute force, with a proof that verifies', async () => {
    const property = fc.property(histories(model, choices, { operations: 7 }), (history) => {
      const verdict = check(model, history);
      const ops = [...history];
      expect(verdict.valid).toBe(finalStates(model, ops, successful(ops)).length > 0);
      expect(verify(verdict, history, model)).toBeUndefined();
    });
    await fc.assert(property, { numRuns: runs(300) });
  });

  test('a counterexample is illegal whichever other operations take effect, and none of its operations can be left out', async () => {
    await forViolations(model, choices, ({ operations, since = NaN }, ops) => {
      const shown = operations.map((id) => ops[id]);
      const earlier = successful(ops).filter((op) => op.return < since);
      expect(finalStates(model, ops, [...earlier, ...shown])).toEqual([]);
      for (const omitted of shown)
        expect(finalStates(model, ops, [...earlier, ...shown.filter((op) => op !== omitted)])).not.toEqual(
          [],
        );
      for (const initial of statesBefore(model, ops, since))
        expect(finalStates({ ...model, initial }, shown, shown)).toEqual([]);
    });
  });

  test('the states are exactly the possible ones, and none is left after the impossible response', async () => {
    await forViolations(model, choices, ({ canBe = [], since = NaN, impossible }, ops) => {
      expect(canBe.at(-1)).toEqual({ operation: impossible, edge: 'return', states: [], count: 0 });
      expect(canBe.at(-2)?.count).toBeGreaterThan(0);
      const eventOf = (i: number): number => ops[canBe[i].operation as number][canBe[i].edge ?? 'call'];
      for (const [i, { edge, states, count }] of canBe.entries()) {
        const at = i === 0 ? since : edge ? eventOf(i) + 1 : eventOf(i + 1);
        const expected = new Set(statesBefore(model, ops, at).map((state) => stateText(state)));
        expect(count).toBe(expected.size);
        expect(states.filter((state) => expected.has(state))).toHaveLength(Math.min(count, 8));
      }
    });
  });
});

describe.each([...own, ...builtIn])('a violation of %s', (_, model, choices) => {
  test('has the longest legal order', async () => {
    await forViolations(model, choices, ({ longestOrder }, ops) => {
      const all = [...allRuns(model, ops, successful(ops))];
      const found = all.filter(
        ({ order }) => order.map(({ id }) => id).join() === longestOrder?.operations.join(),
      );
      const most = all.reduce((length, { order }) => Math.max(length, successful(order).length), 0);
      expect(successful(found[0].order)).toHaveLength(most);
      for (const { state } of found)
        expect(longestOrder?.state).toContain(model.describe?.(state) ?? stateText(state));
    });
  });

  test('is marked at an operation that its sentence names', async () => {
    await forViolations(model, choices, ({ kind, explanation, operations, impossible = NaN, canBe }, ops) => {
      expect(operations).toContain(impossible);
      expect(canBe?.at(-1)?.operation).toBe(impossible);
      // The explanation must identify the client of the impossible operation. There are two exceptions: a lost write is
      // explained by all later reads, and an invalid release by a pair of operations.
      if (kind === 'lost write') expect(ops[impossible].f).not.toBe('write');
      else if (!explanation.startsWith('A release succeeded'))
        expect(explanation).toMatch(
          new RegExp(`${kind === 'lost update' ? '[Cc]' : '^C'}lient ${ops[impossible].process}[ ’]`),
        );
    });
  });
});

test('a counterexample begins early enough to show what made the response impossible, and omits the rest', () => {
  const history = historyFromPicture(`
    A |reserve 1 → true| |reserve 2 → true|                                      |reserve 2 → true|
    B                                       |reserve 3 → true| |cancel 1 → true|`);
  expect(check(seats, history).anomalies[0]).toMatchObject({
    operations: [1, 4],
    impossible: 4,
    explanation: expect.stringMatching(
      /^Client 0 ran reserve 2 → true at .*, which is impossible in the state \{2, 3\}\. Client 0’s reserve 2 → true had completed \d+ ms earlier \(\+ 2\)\.$/,
    ),
    longestOrder: { operations: [0, 1, 2, 3], lastChanges: ['+ 1', '+ 2', '+ 3', '− 1'], state: '{2, 3}' },
  });
});

test('with several next states, the changes are those of one choice that explains the later responses', () => {
  const history = historyFromPicture('A |put 1| |put 2| |put 3| |has 1 → false| |has 2 → false|');
  expect(check(cache, history).anomalies[0]).toMatchObject({
    explanation: expect.stringMatching(/has 1 → false had completed \d+ ms earlier\.$/),
    longestOrder: { lastChanges: ['+ 1', '+ 2', '1 → 3', ''], state: '[2, 3]' },
  });
});

test('verify rejects a counterexample that lacks a write which explains its read', () => {
  const history = historyFromPicture('A |move 2 → true| |read → 2| |read → 5|');
  const verdict = check(account, history);
  const anomalies = [{ ...verdict.anomalies[0], operations: [1], since: 0 }];
  expect(verify({ ...verdict, anomalies }, history, account)).toContain('have a legal order');
});

test('a model that changes the state it is given is rejected', () => {
  const inPlace: Model<Operations, Set<unknown>> = {
    name: 'in place',
    initial: new Set(),
    step: (taken, op) => taken.add(op.input),
  };
  expect(() => check(inPlace, historyFromPicture('A |reserve 1 → true|'))).toThrow(
    'the model in place changed the state that it was given for reserve',
  );
});

test('a model may depend on the time of an operation', () => {
  const limiter: Model<Operations, number> = {
    name: 'one request in 40 ms',
    initial: 0,
    step: (window, op) => (answers(op, op.callTime >= 40e6) ? window : ILLEGAL),
  };
  const picture = (last: boolean) => `A |take → false| ${' '.repeat(40)} |take → ${last}|`;
  expect(check(limiter, historyFromPicture(picture(true))).valid).toBe(true);
  expect(check(limiter, historyFromPicture(picture(false))).anomalies[0]?.impossible).toBe(1);
});

test('states are the same only if their contents and their order are', async () => {
  const state = fc.anything({
    withMap: true,
    withSet: true,
    withBigInt: true,
    maxDepth: 2,
    maxKeys: 2,
    values: [fc.constantFrom(1, '1', null, undefined, NaN)],
    key: fc.constantFrom('a', 'b'),
  });
  await fc.assert(
    fc.property(state, state, (a, b) => {
      expect(identityOf(structuredClone(a))).toBe(identityOf(a));
      expect(Object.is(identityOf(a), identityOf(b))).toBe(fc.stringify(a) === fc.stringify(b));
    }),
    { numRuns: runs(1000) },
  );
  const cyclic: unknown[] = [];
  cyclic.push(cyclic, cyclic);
  for (const opaque of [cyclic, { at: new Date(0) }, [() => 1]]) expect(identityOf(opaque)).toBe(opaque);
});

test.each([
  ['10', '2', '10 → 2'],
  ['{a: 1, b: 2}', '{a: 1, b: 3}', 'b: 2 → 3'],
  ['{a: 1}', '{a: 1, b: "x, y"}', '+ b: "x, y"'],
  ['{a: {b: [1, 2], c: 0}}', '{a: {b: [2], c: 0}}', 'a: b: − 1'],
  ['{a: 1}', '{b: 1}', 'a: 1 → b: 1'],
  ['[1, 2]', '[2, 1]', '[1, 2] → [2, 1]'],
  ['free, last token 3', 'held by 1, last token 3', 'free → held by 1'],
  ['[1]', '[1]', ''],
])('from %s to %s, the difference is “%s”', (before, after, expected) => {
  expect(difference(before, after)).toBe(expected);
});
