import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Checker, Verdict } from '../../checker.ts';
import { checkWithCounterexamples } from '../../testing/check-counterexamples.ts';
import { historyFromPicture } from '../../testing/history-from-picture.ts';
import { objectHistory } from '../../testing/object-history.ts';
import type { History, Operation } from '../../history.ts';
import { linearizable } from '../../linearizable/linearizable.ts';
import {
  histories,
  onFixedSeed,
  runs,
  unlimited,
  type OperationChoices,
} from '../../linearizable/testing/reference-comparison.ts';
import { queue } from '../../linearizable/models/queue.ts';
import { anyHistory } from '../../history/table.ts';
import { totalQueue } from './total-queue.ts';

describe('a picture of each anomaly:', () => {
  test.each([
    {
      title: 'an acknowledged element that is missing',
      picture: `
        A  |─ enqueue 1 ─| |─ enqueue 2 ─|
        B                                  |─ dequeue → 2 ─| |─ dequeue → ∅ ─|`,
      kind: 'lost',
      operations: [0, 3],
      explanation:
        'Client 0’s enqueue of 1 was acknowledged at 0.025 s and never dequeued, but client 1 found the queue empty at 0.061 s.',
    },
    {
      title: 'two missing elements and one crashed dequeue',
      picture: `
        A  |─ enqueue 1 ─| |─ enqueue 2 ─|
        B                                  |─ dequeue ─? |─ drain → [] ─|`,
      kind: 'lost',
      operations: [0, 1, 2, 3],
      explanation:
        '2 elements were acknowledged and never dequeued, but client 1 found the queue empty at 0.057 s; only one dequeue with an unknown outcome could have removed any of them.',
    },
    {
      title: 'an element that was dequeued twice',
      picture: `
        A  |─ enqueue 1 ─|
        B                  |─ dequeue → 1 ─|
        C                     |─ dequeue → 1 ─|`,
      kind: 'duplicated',
      operations: [0, 1, 2],
      explanation:
        'Client 2 dequeued 1 at 0.030 s, although client 1 had already dequeued it and it had been enqueued only once.',
    },
    {
      title: 'an element that no client enqueued',
      picture: `
        A  |─ dequeue → 1 ─|`,
      kind: 'unexpected',
      operations: [0],
      explanation: 'Client 0 dequeued 1 at 0.011 s, which no client had enqueued.',
    },
    {
      title: 'an element whose enqueue was rejected',
      picture: `
        A  |─ enqueue 1 ─✗ |─ dequeue → 1 ─|`,
      kind: 'unexpected',
      operations: [0, 1],
      explanation: 'Client 0 dequeued 1 at 0.027 s, although client 0’s enqueue of it was rejected.',
    },
    {
      title: 'an element that was enqueued only later',
      picture: `
        A  |─ dequeue → 1 ─| |─ enqueue 1 ─|`,
      kind: 'unexpected',
      operations: [0, 1],
      explanation: 'Client 0 dequeued 1 at 0.011 s, but client 0’s enqueue of it began 2 ms later.',
    },
  ])('$title', ({ picture, kind, operations, explanation }) => {
    const { valid, anomalies } = checkWithCounterexamples(totalQueue(), historyFromPicture(picture));
    expect(valid).toBe(false);
    expect(anomalies).toMatchObject([{ kind, operations, explanation }]);
  });
});

test('a missing element is unaccounted for if no operation found the queue empty later', () => {
  expect(
    checkWithCounterexamples(
      totalQueue(),
      historyFromPicture(`
        A  |─ enqueue 1 ─| |─ enqueue 2 ─|
        B                   |─ dequeue → 1 ─| |─ dequeue ─?`),
    ),
  ).toMatchObject({ valid: 'unknown', facts: { lost: 0, 'unaccounted for': 1 } });
});

test('an element that a dequeue of unknown outcome may have removed does not prevent a valid verdict', () => {
  const picture = `
        A  |─ enqueue 1 ─| |─ enqueue 2 ─|
        B                   |─ dequeue → 1 ─| |─ dequeue ─?
        C                                                   |─ dequeue → ∅ ─|`;
  const unseen = { affected: 1, total: 2 };
  expect(checkWithCounterexamples(totalQueue(), historyFromPicture(picture))).toMatchObject({
    valid: true,
    facts: { lost: 0, 'unaccounted for': 1 },
    unseen,
  });
  expect(
    (linearizable(queue) as unknown as Checker).check(historyFromPicture(picture), unlimited()),
  ).toMatchObject({
    valid: true,
    unseen,
  });
});

test('a drain of unknown outcome may have removed all elements', () => {
  const picture = `
        A  |─ enqueue 1 ─|             |─ enqueue 2 ─|
        B                  |─ drain ─?                 |─ dequeue → ∅ ─|`;
  expect(checkWithCounterexamples(totalQueue(), historyFromPicture(picture))).toMatchObject({
    facts: { lost: 0, 'unaccounted for': 2 },
  });
});

test('with mayDuplicate, duplicates are counted but are no violation', () => {
  const history = historyFromPicture('A  |─ enqueue 1 ─| |─ dequeue → 1 ─| |─ dequeue → 1 ─|');
  expect(checkWithCounterexamples(totalQueue({ mayDuplicate: true }), history)).toMatchObject({
    valid: true,
    facts: { duplicated: 1 },
  });
});

test('an enqueue of unknown outcome counts as recovered if its element is dequeued', () => {
  expect(
    checkWithCounterexamples(totalQueue(), historyFromPicture('A  |─ enqueue 1 ─? \nB  |─ dequeue → 1 ─|')),
  ).toMatchObject({
    valid: true,
    facts: { recovered: 1 },
  });
});

/**
 * Computes the minimum number of lost elements by brute force. Each missing element was either lost or removed by one
 * of the crashed dequeues. All values must be unique.
 */
function leastLost(history: History): number {
  const ops = [...history];
  const outcomes = new Set(
    ops
      .filter(({ outcome }) => outcome === 'ok')
      .flatMap(({ f, output }) => (f === 'dequeue' ? [output] : [])),
  );
  const due = (enqueue: Operation): number =>
    Math.min(
      ...ops
        .filter(
          ({ f, outcome, output, call }) =>
            f === 'dequeue' && outcome === 'ok' && output === null && call > enqueue.return,
        )
        .map((op) => op.return),
    );
  const missing = ops.filter(
    (op) => op.f === 'enqueue' && op.outcome === 'ok' && !outcomes.has(op.input) && due(op) < Infinity,
  );
  const takers = ops.filter(({ f, outcome }) => f === 'dequeue' && outcome === 'info');
  const least = (left: readonly Operation[], free: readonly Operation[]): number => {
    const [first, ...rest] = left;
    if (!first) return 0;
    return Math.min(
      1 + least(rest, free),
      ...free
        .filter((taker) => taker.call < due(first))
        .map((taker) =>
          least(
            rest,
            free.filter((other) => other !== taker),
          ),
        ),
    );
  };
  return least(missing, takers);
}

const words: readonly OperationChoices[] = [
  { f: 'enqueue', inputs: [1, 2, 3, 4, 5, 6, 7, 8], answers: [undefined] },
  { f: 'dequeue', inputs: [undefined], answers: [null, 1, 2, 3, 4, 5, 6, 7, 8] },
];

test('the number of lost elements is the minimum over all explanations', async () => {
  const turn = fc.record({
    put: fc.boolean(),
    from: fc.nat(40),
    length: fc.nat(14),
    empty: fc.nat(2),
    crashes: fc.nat(4),
  });
  let lost = 0;
  await fc.assert(
    fc.property(fc.array(turn, { minLength: 2, maxLength: 10 }), (turns) => {
      const lines = turns.map(({ put, from, length, empty, crashes }, i) => {
        const what = put ? `enqueue ${i}` : `dequeue → ${empty > 0 ? '∅' : (i * 7) % turns.length}`;
        return `${' '.repeat(3 + from)}|${'─'.repeat(length)} ${what} ${crashes === 0 ? '─?' : '|'}`;
      });
      const history = historyFromPicture(lines.join('\n'));
      const { facts } = checkWithCounterexamples(totalQueue(), history);
      expect(facts['lost']).toBe(leastLost(history));
      lost += Number(facts['lost']);
    }),
    { numRuns: runs(2000) },
  );
  onFixedSeed(() => {
    expect(lost).toBeGreaterThan(0);
  });
});

test('linearizable queues pass, also with repeated values', async () => {
  const outcomes = { true: 0, false: 0, unknown: 0 };
  await fc.assert(
    fc.property(histories(queue, words, { operations: 9, correctShare: 0.9 }), (history) => {
      const { valid } = checkWithCounterexamples(totalQueue(), anyHistory(history));
      outcomes[`${valid}`]++;
      const { valid: whole } = linearizable(queue).check(history, unlimited()) as Verdict;
      if (whole === true) expect(valid).not.toBe(false);
    }),
    { numRuns: runs(1500) },
  );
  onFixedSeed(() => {
    expect(Math.min(outcomes.true, outcomes.false)).toBeGreaterThan(0);
  });
});

/**
 * Simulates a queue, which is correct by default. With `wrong`, it loses or duplicates one element. The affected
 * enqueue is the first one at or after operation number `when`.
 */
function simulated(seed: number, crashed: number, wrong?: 'loses' | 'repeats', when = 0): History {
  const operations = 300;
  const elements: unknown[] = [];
  let moves = 0;
  return objectHistory(
    { operations, clients: 5, seed, crashed },
    {
      ask: (turn, fraction) =>
        turn >= operations - 5
          ? { f: 'drain' }
          : fraction() < 0.5
            ? { f: 'enqueue', input: turn }
            : { f: 'dequeue' },
      answer({ f, input }) {
        const isWrong = ++moves === when;
        if (f === 'drain') return elements.splice(0);
        if (f === 'enqueue') {
          const times = isWrong ? (wrong === 'loses' ? 0 : 2) : 1;
          for (let i = 0; i < times; i++) elements.push(input);
          return undefined;
        }
        // Only an enqueue can be lost or duplicated, so wait for the next one.
        if (isWrong) when++;
        return elements.shift() ?? null;
      },
    },
  );
}

/** Returns whether every enqueued element was eventually dequeued. */
function cameOut(history: History): boolean {
  const out = new Set([...history].flatMap(({ f, output }) => (f === 'enqueue' ? [] : [output].flat())));
  return [...history].every(({ f, input }) => f !== 'enqueue' || out.has(input));
}

test('correct queues pass; a planted loss or duplicate is always found', async () => {
  await fc.assert(
    fc.property(fc.nat(1e6), fc.integer({ min: 20, max: 150 }), (seed, when) => {
      const correct = simulated(seed, 0);
      // The verdict is unknown if an element was enqueued during the final drain and is still in the queue.
      expect(checkWithCounterexamples(totalQueue(), correct).valid).toBe(cameOut(correct) || 'unknown');
      expect(checkWithCounterexamples(totalQueue(), simulated(seed, 0.05)).valid).not.toBe(false);
      for (const [wrong, kind] of [
        ['loses', 'lost'],
        ['repeats', 'duplicated'],
      ] as const)
        expect(
          checkWithCounterexamples(totalQueue(), simulated(seed, 0, wrong, when)).anomalies,
        ).toMatchObject([{ kind }]);
    }),
    { numRuns: runs(15) },
  );
});
