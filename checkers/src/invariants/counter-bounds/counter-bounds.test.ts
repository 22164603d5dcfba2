import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Verdict } from '../../checker.ts';
import { checkWithCounterexamples } from '../../testing/check-counterexamples.ts';
import { historyFromPicture } from '../../testing/history-from-picture.ts';
import type { History } from '../../history.ts';
import { linearizable } from '../../linearizable/linearizable.ts';
import { histories, onFixedSeed, runs, unlimited } from '../../linearizable/testing/reference-comparison.ts';
import { counter } from '../../linearizable/models/counter.ts';
import { anyHistory } from '../../history/table.ts';
import { counterBounds } from './counter-bounds.ts';

describe('a picture of each anomaly:', () => {
  test.each([
    {
      title: 'a read that misses an addition',
      picture: `
        A  |─ add 3 ─| |─ add 1 ─|
        B                          |─ read → 2 ─|`,
      kind: 'lost update',
      operations: [0, 2],
      explanation:
        'Client 1 read at 0.035 s and got 2, although the additions up to that point sum to at least 4.',
    },
    {
      title: 'a read of more than the sum of all additions',
      picture: `
        A  |─ add 3 ─| |─ add 1 ─?
        B                          |─ read → 5 ─|`,
      kind: 'surplus update',
      operations: [0, 1, 2],
      explanation:
        'Client 1 read at 0.035 s and got 5, although the additions up to that point sum to at most 4 (and at least 3).',
    },
    {
      title: 'a subtraction of unknown outcome',
      picture: `
        A  |─ add 3 ─| |─ add -1 ─?
        B                          |─ read → 1 ─|`,
      kind: 'lost update',
      operations: [0, 1, 2],
      explanation:
        'Client 1 read at 0.035 s and got 1, although the additions up to that point sum to at least 2 (and at most 3).',
    },
  ])('$title', ({ picture, kind, operations, explanation }) => {
    const { valid, anomalies } = checkWithCounterexamples(counterBounds(), historyFromPicture(picture));
    expect(valid).toBe(false);
    expect(anomalies).toMatchObject([{ kind, operations, explanation }]);
  });
});

test('failed additions never count; overlapping ones may', () => {
  expect(
    checkWithCounterexamples(
      counterBounds(),
      historyFromPicture(`
        A  |─ add 2 ─✗ |──── add 1 ────|
        B               |─ read → 0 ─|
        C               |─ read → 1 ─|`),
    ),
  ).toMatchObject({ valid: true, facts: { adds: 1, reads: 2, 'reads that could only be one value': 0 } });
});

/**
 * Returns whether every read of the counter is within its bounds. It tries all subsets of the additions that may or may
 * not have taken effect.
 */
function within(history: History): boolean {
  const ops = [...history];
  return ops
    .filter(({ f, outcome }) => f === 'read' && outcome === 'ok')
    .every((read) => {
      const sums = ops
        .filter(({ f, outcome, call }) => f === 'add' && outcome !== 'fail' && call < read.return)
        .reduce(
          (totals, op) =>
            op.return < read.call
              ? totals.map((sum) => sum + Number(op.input))
              : totals.flatMap((sum) => [sum, sum + Number(op.input)]),
          [0],
        );
      return Math.min(...sums) <= Number(read.output) && Number(read.output) <= Math.max(...sums);
    });
}

test('a read is valid if and only if it lies between the smallest and the largest possible sum', async () => {
  const outcomes = { true: 0, false: 0, unknown: 0 };
  await fc.assert(
    fc.property(
      histories(
        counter,
        [
          { f: 'add', inputs: [1, 2, -1, 5], answers: [undefined] },
          { f: 'read', inputs: [undefined], answers: [-1, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10] },
        ],
        { operations: 8, correctShare: 0.8 },
      ),
      (history) => {
        const { valid, facts } = checkWithCounterexamples(counterBounds(), anyHistory(history));
        outcomes[`${valid}`]++;
        if (facts['reads'] !== 0) expect(valid).toBe(within(anyHistory(history)));
        const one = linearizable(counter).check(history, unlimited()) as Verdict;
        if (one.valid === true) expect(valid).not.toBe(false);
      },
    ),
    { numRuns: runs(1500) },
  );
  onFixedSeed(() => {
    expect(Math.min(outcomes.true, outcomes.false)).toBeGreaterThan(0);
  });
});

test('the verdict is unknown if an amount is not a number', () => {
  expect(
    checkWithCounterexamples(counterBounds(), historyFromPicture('A  |─ add one ─| |─ read → 1 ─|')),
  ).toMatchObject({
    valid: 'unknown',
    reason: expect.stringContaining('operation 0 cannot be interpreted') as string,
  });
});

test('the latest read of each counter tells how much can have been lost unseen', () => {
  const unseen = (picture: string) => {
    const verdict = counterBounds().check(historyFromPicture(picture), unlimited()) as Verdict;
    expect(verdict.valid).toBe(true);
    return verdict.unseen && [verdict.unseen.affected, verdict.unseen.total];
  };
  expect(unseen('A  |─ add 9 ─| |─ read → 9 ─|')).toBe(undefined);
  // Either the addition of 4 never happened, or it did and 4 of the original 9 were lost.
  expect(unseen('A  |─ add 9 ─| |─ add 4 ─?\nB                              |─ read → 9 ─|')).toEqual([4, 9]);
  expect(unseen('A  |─ add 9 ─| |─ add 4 ─?\nB                              |─ read → 13 ─|')).toBe(
    undefined,
  );
  // The read is 5 above the smallest possible sum, -4. The unacknowledged addition of 5 may explain that, but losing a
  // negative addition would also raise the sum.
  expect(unseen('A  |─ add -4 ─| |─ add 5 ─?\nB                               |─ read → 1 ─|')).toEqual([
    5, 4,
  ]);
});
