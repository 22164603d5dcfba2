import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Verdict } from '../checker.ts';
import type { Operation } from '../history.ts';
import type { KnownModel, Model } from '../model.ts';
import * as models from './models/index.ts';
import { linearizable } from './linearizable.ts';
import { historyFromPicture } from '../testing/history-from-picture.ts';
import { linearize } from './reference.ts';
import {
  compareWithReference,
  histories,
  onFixedSeed,
  runs,
  unlimited,
  type OperationChoices,
} from './testing/reference-comparison.ts';

const values = [null, 1, 2, 3];
const pairs = [1, 2, 3].flatMap((from) => [1, 2, 3].map((to) => [from, to]));
const read: OperationChoices = { f: 'read', inputs: [undefined], answers: values };
const write: OperationChoices = { f: 'write', inputs: [1, 2, 3], answers: [undefined] };
const cas: OperationChoices = { f: 'cas', inputs: pairs, answers: [true, false] };
const lists = [[], [1], [2], [1, 2], [2, 1], [1, 2, 3], [3, 2, 1], [2, 3], [1, 3]];

const objects: readonly (readonly [Model<never, unknown>, readonly OperationChoices[]])[] = (
  [
    [models.register, [read, write]],
    [models.casRegister, [read, write, cas]],
    // The values are pairs here, so the input of a compare-and-set is a pair of pairs.
    [
      models.casRegister,
      [
        { ...read, answers: [null, pairs[1], pairs[2]] },
        { ...write, inputs: [pairs[1], pairs[2]] },
        { ...cas, inputs: [pairs.slice(1, 3), pairs.slice(1, 3).toReversed()] },
      ],
    ],
    [
      models.mutex,
      [
        { f: 'acquire', inputs: [undefined], answers: [true, false] },
        { f: 'release', inputs: [undefined], answers: [true, false] },
      ],
    ],
    [
      models.lock,
      [
        { f: 'acquire', inputs: [undefined], answers: [1, 2, 3, false] },
        { f: 'release', inputs: [undefined], answers: [true, false] },
      ],
    ],
    [
      models.set,
      [
        { f: 'add', inputs: [1, 2, 3], answers: [undefined] },
        { f: 'remove', inputs: [1, 2], answers: [undefined] },
        { f: 'contains', inputs: [1, 2, 3], answers: [true, false] },
        { f: 'read', inputs: [undefined], answers: lists },
      ],
    ],
    [
      models.queue,
      [
        { f: 'enqueue', inputs: [1, 2, 3], answers: [undefined] },
        { f: 'dequeue', inputs: [undefined], answers: values },
      ],
    ],
    [
      models.stack,
      [
        { f: 'push', inputs: [1, 2, 3], answers: [undefined] },
        { f: 'pop', inputs: [undefined], answers: values },
      ],
    ],
    [
      models.priorityQueue,
      [
        { f: 'insert', inputs: [3, 1, 2], answers: [undefined] },
        { f: 'take', inputs: [undefined], answers: values },
      ],
    ],
    [
      models.appendList,
      [
        { f: 'append', inputs: [1, 2, 3], answers: [undefined] },
        { f: 'read', inputs: [undefined], answers: lists },
      ],
    ],
    [
      models.counter,
      [
        { f: 'add', inputs: [1, 2], answers: [undefined] },
        { f: 'read', inputs: [undefined], answers: [0, 1, 2, 3, 4, 5] },
      ],
    ],
    [
      models.multiRegister,
      [
        // The result of a transaction must have the same steps as its call.
        ...[1, 2].map((y) => ({
          f: 'txn',
          inputs: [
            [
              ['r', 'x', null],
              ['w', 'y', y],
            ],
          ],
          answers: [null, 1].map((x) => [
            ['r', 'x', x],
            ['w', 'y', y],
          ]),
        })),
        {
          f: 'txn',
          inputs: [
            [
              ['w', 'x', 1],
              ['w', 'y', 2],
            ],
          ],
          answers: [undefined],
        },
        {
          f: 'txn',
          inputs: [
            [
              ['r', 'x', null],
              ['r', 'y', null],
            ],
          ],
          answers: [null, 1].flatMap((x) =>
            [null, 1, 2].map((y) => [
              ['r', 'x', x],
              ['r', 'y', y],
            ]),
          ),
        },
      ],
    ],
  ] as const
).map((entry) => entry as never);

test.each(objects.map(([model, choices]) => [model.name, model, choices] as const))(
  'the checker agrees with brute force on a %s, and proves every verdict',
  async (_, model, choices) => {
    const found = { true: 0, false: 0 };
    await fc.assert(
      fc.property(histories(model, choices, { operations: 8 }), (history) => {
        const { valid } = compareWithReference(history, model);
        found[valid as never]++;
      }),
      { numRuns: runs(2500) },
    );
    onFixedSeed(() => {
      expect(Math.min(found.true, found.false)).toBeGreaterThan(0);
    });
  },
);

test.each(
  objects
    .filter(([model]) => 'closure' in model)
    .map(([model, choices]) => [model.name, model, choices] as const),
)('the closure of a %s selects a legal part of a legal history', async (_, model, choices) => {
  await fc.assert(
    fc.property(
      histories(model, choices, { operations: 8, correctShare: 0.97 }),
      fc.array(fc.boolean(), { minLength: 8, maxLength: 8 }),
      (history, choice) => {
        const all = [...history];
        if (linearize(model, all) === false) return;
        const closure = (model as KnownModel<never, unknown>).closure?.(all);
        const part = closure?.(all.filter((_op, i) => choice[i])) ?? [];
        expect(linearize(model, part)).not.toBe(false);
        expect(closure?.(part)).toHaveLength(part.length);
      },
    ),
    { numRuns: runs(1500) },
  );
});

/** Every write has a distinct value, as the zone algorithm requires. */
const distinct = Array.from({ length: 9 }, (_, i) => i);
test('zones agree with brute force on a register with unique values', async () => {
  const choices: OperationChoices[] = [
    { f: 'read', inputs: [undefined], answers: [null, ...distinct] },
    { f: 'write', inputs: distinct, answers: [undefined] },
    {
      f: 'cas',
      inputs: distinct.flatMap((from) => distinct.map((to) => [from, to])),
      answers: [true, false],
    },
  ];
  let zones = 0;
  await fc.assert(
    fc.property(histories(models.casRegister, choices, { operations: 9 }), (history) => {
      const { facts } = compareWithReference(history, models.casRegister);
      if (String(facts['algorithm']).startsWith('zones')) zones++;
    }),
    { numRuns: runs(30_000) },
  );
  onFixedSeed(() => {
    expect(zones).toBeGreaterThan(0);
  });
});

const wrongHints = fc.record(
  {
    readOnly: fc.constantFrom<(op: Operation) => boolean>(
      () => true,
      (op) => op.input === undefined,
      (op) => op.input !== undefined,
      (op) => op.id % 2 === 0,
    ),
    equals: fc.constantFrom<(a: unknown, b: unknown) => boolean>(
      () => true,
      () => false,
      (a, b) => String(a).length === String(b).length,
    ),
    hash: fc.constant(() => 0),
    // Earlier versions of the checker relied on the following properties of a model, without verifying them.
    anonymous: fc.boolean(),
    register: fc.constant({ read: 'read', write: 'read', cas: 'read', add: 'write', pop: 'read' }),
    container: fc.constant({ put: 'write', take: 'read', order: 'last in, first out' }),
    lock: fc.constant({ acquire: 'write', release: 'read', owned: false }),
    set: fc.constant({ read: 'contains', write: 'add' }),
    growth: fc.constant({ append: 'write', read: 'read', contents: 'text' }),
  },
  { requiredKeys: [] },
);

test.each(objects.map(([model, choices]) => [model.name, model, choices] as const))(
  'no wrong hint on a %s hides a violation, or causes a false positive',
  async (_, { name, initial, step }, choices) => {
    await fc.assert(
      fc.property(
        histories({ name, initial, step }, choices, { operations: 6 }),
        wrongHints,
        fc.boolean(),
        (history, hints, isOwn) => {
          const plain = { name, initial, step: isOwn ? step : step.bind(undefined) };
          const verdict = linearizable({ ...plain, ...hints }).check(history, unlimited()) as Verdict;
          const isLegal = linearize(plain, [...history]) !== false;
          expect(verdict.valid).not.toBe(!isLegal);
        },
      ),
      { numRuns: runs(150) },
    );
  },
);

test('a model whose `step` forgets to return is an error, and not a valid history', () => {
  const forgetful = { name: 'forgetful', initial: 0, step: () => undefined as never };
  const history = historyFromPicture('A |─ write 1 ─| |─ read → 2 ─|');
  expect(() => linearizable(forgetful).check(history, unlimited())).toThrow(
    'forgetful returned undefined after write',
  );
});
