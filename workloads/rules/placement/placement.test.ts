import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Verdict, type History, type HistoryEvent, tabulate } from 'knossos-js';
import {
  onFixedSeed,
  runs,
  unlimited,
} from '../../../checkers/src/linearizable/testing/reference-comparison.ts';
import { placement, type PlacementOptions } from './placement.ts';

type Action =
  | { readonly write: string; readonly type?: 'ok' | 'info' | 'fail' }
  | { readonly node: string; readonly owned: readonly string[]; readonly epoch?: number }
  | { readonly resize: readonly [before: number, after: number, moved: number, total: number] };

const members = ['n1', 'n2'];

/** Builds a history in which the actions run one after another. */
function history(actions: readonly Action[]): History {
  const events: HistoryEvent[] = [];
  for (const [process, action] of actions.entries()) {
    const [f, key, value, type] =
      'write' in action
        ? ['write', action.write, undefined, action.type ?? 'ok']
        : 'owned' in action
          ? ['owned', 'all', [action.epoch ?? 1, members, action.owned], 'ok']
          : ['resize', 'all', action.resize, 'ok'];
    const node = 'node' in action ? action.node : 'n1';
    const about = { process, f, key };
    events.push({
      index: events.length,
      time: events.length * 5e8,
      ...about,
      node,
      type: 'invoke',
    });
    const more = type === 'ok' && value !== undefined ? { value } : {};
    events.push({ index: events.length, time: events.length * 5e8, ...about, type, ...more } as HistoryEvent);
  }
  return tabulate(events).history;
}

const judge = (actions: readonly Action[], options?: PlacementOptions): Verdict =>
  placement(options).check(history(actions), unlimited()) as Verdict;
const kinds = (actions: readonly Action[], options?: PlacementOptions): string[] =>
  judge(actions, options).anomalies.map(({ kind }) => kind);

test('a key is without an owner only if all members have reported', () => {
  expect(kinds([{ write: 'a' }, { node: 'n1', owned: [] }])).toEqual([]);
  expect(kinds([{ write: 'a' }, { node: 'n1', owned: [] }, { node: 'n2', owned: [] }])).toEqual([
    'key without an owner',
  ]);
});

test('a key has one owner', () => {
  const all: Action[] = [{ write: 'a' }, { write: 'b' }];
  expect(kinds([...all, { node: 'n1', owned: ['a'] }, { node: 'n2', owned: ['b'] }])).toEqual([]);
  expect(kinds([...all, { node: 'n1', owned: ['a', 'b'] }, { node: 'n2', owned: ['b'] }])).toEqual([
    'two owners',
  ]);
  expect(kinds([...all, { node: 'n1', owned: ['a'] }, { node: 'n2', owned: [] }])).toEqual([
    'key without an owner',
  ]);
  expect(
    judge([...all, { node: 'n1', owned: ['a', 'b'] }, { node: 'n2', owned: ['b'] }]).anomalies[0],
  ).toMatchObject({
    operations: [2, 3],
    explanation:
      'b has two owners in epoch 1: n1 told client 2 that it owned the key at 2.500 s, and n2 told client 3 that it owned the key at 3.500 s.',
  });
});

test('movement and balance are limited relative to the average share', () => {
  expect(kinds([{ resize: [3, 4, 100, 400] }])).toEqual([]);
  expect(kinds([{ resize: [3, 4, 300, 400] }])).toEqual(['moved too many keys']);
  expect(kinds([{ resize: [3, 4, 300, 400] }], { moves: Infinity })).toEqual([]);
  const many = Array.from({ length: 400 }, (_, i) => `x${i}`);
  const split = (at: number): Action[] => [
    ...many.map((write) => ({ write })),
    { node: 'n1', owned: many.slice(0, at) },
    { node: 'n2', owned: many.slice(at) },
  ];
  expect(kinds(split(250))).toEqual([]);
  expect(kinds(split(398))).toEqual(['out of balance']);
  expect(kinds(split(398), { share: Infinity })).toEqual([]);
});

test('what a random placement does once in a million changes is no violation, however few the keys are', () => {
  for (const total of [1, 5, 10, 30, 100])
    for (let after = 2; after <= 9; after++) {
      // With random placement, the number of moved keys follows a binomial distribution. If a number has a probability
      // above one in a million, the checker must not report it as a violation.
      let chance = (1 - 1 / after) ** total;
      for (let moved = 0; moved <= total; moved++) {
        if (chance > 1e-6) expect(kinds([{ resize: [after - 1, after, moved, total] }])).toEqual([]);
        chance *= (total - moved) / (moved + 1) / (after - 1);
      }
    }
  expect(kinds([{ resize: [5, 6, 25, 30] }])).toEqual(['moved too many keys']);
});

test('ownership anomalies are found if and only if brute force finds them', async () => {
  const key = fc.constantFrom('a', 'b', 'c');
  const action = fc.oneof(
    fc.record({ write: key, type: fc.constantFrom('ok', 'ok', 'info', 'fail') }),
    fc.record({
      node: fc.constantFrom('n1', 'n2'),
      owned: fc.uniqueArray(key, { maxLength: 3 }),
      epoch: fc.constantFrom(1, 1, 2),
    }),
  ) as fc.Arbitrary<Action>;
  const outcomes = new Set<string>();
  await fc.assert(
    fc.property(fc.array(action, { maxLength: 8 }), (actions) => {
      const claims = actions.flatMap((it, at) => ('owned' in it ? [{ ...it, at }] : []));
      const both = claims.some((a) =>
        claims.some(
          (b) => a.epoch === b.epoch && a.node !== b.node && a.owned.some((k) => b.owned.includes(k)),
        ),
      );
      const none = [1, 2].some((epoch) => {
        const mine = claims.filter((claim) => claim.epoch === epoch);
        const complete =
          mine.length > 0 && members.every((node) => mine.some((claim) => claim.node === node));
        return (
          complete &&
          actions.some(
            (it, at) =>
              'write' in it &&
              it.type === 'ok' &&
              mine.every((claim) => at < claim.at && !claim.owned.includes(it.write)),
          )
        );
      });
      const found = new Set(kinds(actions, { share: Infinity }));
      expect([found.has('two owners'), found.has('key without an owner')]).toEqual([both, none]);
      outcomes.add(`${both} ${none}`);
    }),
    { numRuns: runs(3000) },
  );
  onFixedSeed(() => {
    expect(outcomes.size).toBe(4);
  });
});
