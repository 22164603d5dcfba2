import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Verdict } from '../../checker.ts';
import { checkWithCounterexamples } from '../../testing/check-counterexamples.ts';
import { historyFromPicture } from '../../testing/history-from-picture.ts';
import { unlimited, runs } from '../../linearizable/testing/reference-comparison.ts';
import { uniqueIds } from './unique-ids.ts';

test('a duplicate id is reported with both clients and times', () => {
  const verdict = checkWithCounterexamples(
    uniqueIds(),
    historyFromPicture(`
      A  |─ generate → 7 ─|  |─ generate → 8 ─|
      B                       |─ generate → 7 ─|`),
  );
  expect(verdict).toMatchObject({
    valid: false,
    facts: { given: 3, 'ids given more than once': 1, copies: 1 },
  });
  expect(verdict.anomalies).toMatchObject([
    {
      kind: 'duplicate id',
      operations: [0, 2],
      explanation:
        'Client 1 requested an id at 0.030 s and received 7, the same id that client 0 received for a request 21 ms earlier.',
    },
  ]);
});

test('operations that failed or never returned do not count', () => {
  expect(
    checkWithCounterexamples(
      uniqueIds(),
      historyFromPicture('A  |─ generate → 7 ─✗|─ generate → 7 ─?|─ generate → 8 ─|'),
    ),
  ).toMatchObject({
    valid: 'unknown',
    reason: 'only one id was generated, so no violation could be observed; run the test longer',
  });
});

test('different keys may have equal ids', () => {
  expect(
    checkWithCounterexamples(
      uniqueIds(),
      historyFromPicture('A  |─ x: generate → 7 ─| |─ y: generate → 7 ─|'),
    ).valid,
  ).toBe(true);
});

const part = fc.oneof(fc.nat(3), fc.constantFrom('a', 'b', '1'));
const text = fc.constantFrom('a', 'b', 'c', '1');
const nonText = fc.oneof(
  fc.nat(3),
  fc.array(part, { maxLength: 2 }),
  fc.record({ node: part, number: part }),
);
/** A text among other ids is malformed, because it may be an error message. */
const anyIds = fc.oneof(
  ...[text, nonText].map((id) => fc.array<unknown>(id, { minLength: 2, maxLength: 8 })),
);

test('a number, a text, a list or an object can be an id; equal JSON is a violation', async () => {
  await fc.assert(
    fc.property(anyIds, (raw) => {
      const ids = (JSON.parse(JSON.stringify(raw)) as unknown[]).map((id, i) => [id, i % 2]);
      const picture = ids
        .map(([id]) => `A |─ generate → ${JSON.stringify(id).replaceAll(/[|─→?✗]/gu, '_')} ─|`)
        .join('\n');
      const history = historyFromPicture(picture);
      const given = [...history]
        .filter(({ output }) => output !== undefined)
        .map(({ output }) => JSON.stringify(output));
      // We exclude histories in which every id is a list, because the checker may treat those as batches of ids.
      fc.pre(given.length >= 2 && !given.every((id) => id.startsWith('[')));
      const { valid, facts } = checkWithCounterexamples(uniqueIds(), history);
      expect(valid).toBe(new Set(given).size === given.length);
      expect(facts['copies']).toBe(given.length - new Set(given).size);
    }),
    { numRuns: runs(300) },
  );
});

test('ids in batches are judged as if each had been a result of its own', async () => {
  const batches = fc.array(fc.array(fc.integer({ min: 0, max: 99 }), { maxLength: 4 }), { minLength: 2 });
  await fc.assert(
    fc.property(batches, (lists) => {
      fc.pre(new Set(lists.map(({ length }) => length)).size > 1);
      const history = historyFromPicture(
        lists.map((ids) => `A |─ generate → ${JSON.stringify(ids)} ─|`).join('\n'),
      );
      const { valid } = uniqueIds().check(history, unlimited()) as Verdict;
      const ids = lists.flat();
      expect(valid).toBe(new Set(ids).size < ids.length ? false : ids.length < 2 ? 'unknown' : true);
    }),
    { numRuns: runs(300) },
  );
});

test.each([
  ['[1,2,3]', '[3,4,5]', 'unknown'],
  ['[1,2,3]', '[4,5,6]', true],
  ['{"ids":[1,2]}', '{"ids":[2,3]}', 'unknown'],
  ['["n1",1]', '["n1",2]', true],
  ['["n1",1]', '["n1",1]', false],
] as const)('%s and %s may be two ids or two batches', (one, other, valid) => {
  const history = historyFromPicture(`A  |─ generate → ${one} ─| |─ generate → ${other} ─|`);
  expect(checkWithCounterexamples(uniqueIds(), history).valid).toBe(valid);
});
