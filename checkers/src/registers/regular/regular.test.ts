import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Verdict } from '../../checker.ts';
import { checkWithCounterexamples } from '../../testing/check-counterexamples.ts';
import { historyFromPicture } from '../../testing/history-from-picture.ts';
import { registerHistory } from '../../testing/register-history.ts';
import { linearizable } from '../../linearizable/linearizable.ts';
import {
  histories,
  onFixedSeed,
  runs,
  unlimited,
  type OperationChoices,
} from '../../linearizable/testing/reference-comparison.ts';
import { register } from '../../linearizable/models/register.ts';
import { anyHistory } from '../../history/table.ts';
import { satisfiedConditions } from './testing/brute-force.ts';
import { regularRegister, safeRegister, stronglyRegularRegister } from './regular.ts';

const checkers = {
  safe: safeRegister(),
  regular: regularRegister(),
  'strongly regular': stronglyRegularRegister(),
};
type Name = keyof typeof checkers;
const names = Object.keys(checkers) as Name[];

interface Picture {
  readonly title: string;
  readonly picture: string;
  readonly kind?: string;
  readonly explanation?: string;
  /** The checkers that must report a violation for the history in this diagram. */
  readonly broken: readonly Name[];
}

describe('a picture of each anomaly:', () => {
  const pictures: Picture[] = [
    {
      title: 'a read of an overwritten value',
      picture: `
        A  |─ write 1 ─||─ write 2 ─|
        B                            |─ read → 1 ─|`,
      kind: 'stale read',
      explanation:
        'Client 1 read at 0.037 s and got 1, although client 0’s write of 2, which began after the write of 1 had ended, had completed 1 ms earlier.',
      broken: names,
    },
    {
      title: 'a read of the initial value after a write',
      picture: `
        A  |─ write 1 ─|
        B               |─ read → ∅ ─|`,
      kind: 'stale read',
      explanation:
        'Client 1 read at 0.024 s and got null, the initial value, although client 0’s write of 1 had completed 1 ms earlier.',
      broken: names,
    },
    {
      title: 'a read of a value that was written and overwritten twice',
      picture: `
        A  |─ write 1 ─||─ write 1 ─||─ write 2 ─|
        B                                         |─ read → 1 ─|`,
      kind: 'stale read',
      explanation:
        'Client 1 read at 0.050 s and got 1, although client 0’s write of 2, which began after all writes of 1 had ended, had completed 1 ms earlier.',
      broken: names,
    },
    {
      title: 'a read of a value that is written later',
      picture: `
        A  |─ read → 1 ─||─ write 1 ─|`,
      kind: 'read from the future',
      explanation:
        'Client 0 read at 0.011 s and got 1, which had not been written yet: client 0’s write of it began 1 ms later.',
      broken: names,
    },
    {
      title: 'a thin-air read, which a safe register allows during a write',
      picture: `
        A  |─ write 1 ─||─ read → 1 ─|
        B    |─ read → 7 ─|`,
      kind: 'never written',
      explanation:
        'Client 1 read at 0.013 s and got 7, which was never written: this history contains no write of it.',
      broken: ['regular', 'strongly regular'],
    },
    {
      title: 'a read of a rejected write',
      picture: `
        A  |─ write 1 ─✗
        B                |─ read → 1 ─|`,
      kind: 'aborted read',
      explanation: 'Client 1 read at 0.025 s and got 1, but client 0’s write of it was rejected.',
      broken: names,
    },
    {
      title: 'two reads that disagree on the order of two writes',
      picture: `
        A  |──── write 1 ────|
        B    |─── write 2 ───|
        C                     |─ read → 1 ─|
        D                      |─ read → 2 ─|`,
      kind: 'write order disagreement',
      explanation:
        'Reads disagree on the order of two writes: client 2 read 1 at 0.030 s, after the write of 2 had ended, so 2 came first; client 3 read 2 at 0.031 s, after the write of 1 had ended, so 1 came first.',
      broken: ['strongly regular'],
    },
    {
      title: 'during a write, a read may return an older value than an earlier read',
      picture: `
        A  |─ write 1 ─|  |──────────── write 2 ───────────────|
        B                     |─ read → 2 ─| |─ read → 1 ─|
        C                                                         |─ read → 2 ─|`,
      broken: [],
    },
    {
      title: 'a write that was read before another began may still be ordered after it',
      picture: `
        A  |─ write 3 ─?
        B                |─ read → 3 ─|                |─ read → 3 ─|
        C                               |─ write 1 ─|`,
      broken: [],
    },
    {
      title: 'a write of unknown outcome may take effect at any time',
      picture: `
        A  |─ write 1 ─?
        B               |─ write 2 ─| |─ read → 2 ─| |─ read → 1 ─|`,
      broken: [],
    },
  ];
  test.each(pictures)('$title', ({ picture, kind, explanation, broken }) => {
    for (const name of names) {
      const verdict = checkWithCounterexamples(checkers[name], historyFromPicture(picture));
      if (broken.includes(name)) expect(verdict.anomalies).toMatchObject([{ kind, explanation }]);
      expect([name, verdict.valid === false]).toEqual([name, broken.includes(name)]);
    }
  });
});

const words: readonly OperationChoices[] = [
  { f: 'write', inputs: [1, 2, 3], answers: [undefined] },
  { f: 'read', inputs: [undefined], answers: [1, 2, null, 3, 4] },
];

test('each condition holds if and only if brute force over all orders of the writes says so', async () => {
  const outcomes = new Map<string, number>();
  await fc.assert(
    fc.property(histories(register, words, { operations: 8, correctShare: 0.7 }), (history) => {
      const kept = satisfiedConditions(anyHistory(history));
      for (const name of names) {
        const { valid, reason } = checkWithCounterexamples(checkers[name], anyHistory(history));
        outcomes.set(`${name} ${valid}`, (outcomes.get(`${name} ${valid}`) ?? 0) + 1);
        if (valid === 'unknown') expect(kept.regular || name === 'safe', reason).toBe(true);
        else expect([name, valid]).toEqual([name, kept[name]]);
      }
    }),
    { numRuns: runs(4000) },
  );
  onFixedSeed(() => {
    for (const name of names)
      for (const valid of [true, false]) expect(outcomes.get(`${name} ${valid}`)).toBeGreaterThan(0);
  });
});

test('strongly regular is always decided if every value is written once', async () => {
  let judged = 0;
  const unique = [1, 2, 3, 4, 5, 6];
  const turn = fc.record({
    read: fc.boolean(),
    from: fc.nat(30),
    length: fc.nat(12),
    value: fc.nat(5),
    crashes: fc.nat(9),
  });
  await fc.assert(
    fc.property(fc.array(turn, { minLength: 1, maxLength: 8 }), (turns) => {
      const lines = turns.map(({ read, from, length, value, crashes }, i) => {
        const what = read ? `read → ${value === 5 ? '∅' : unique[value]}` : `write ${unique[i] ?? i + 10}`;
        return `${' '.repeat(3 + from)}|${'─'.repeat(length)} ${what} ${crashes === 0 ? '─?' : '|'}`;
      });
      const history = historyFromPicture(lines.join('\n'));
      const kept = satisfiedConditions(history);
      for (const name of names) {
        const { valid, facts } = checkWithCounterexamples(checkers[name], history);
        if (facts['reads judged'] === 0) continue;
        expect([name, valid]).toEqual([name, kept[name]]);
        judged++;
      }
    }),
    { numRuns: runs(2000) },
  );
  onFixedSeed(() => {
    expect(judged).toBeGreaterThan(0);
  });
});

test('linearizable histories satisfy all three conditions', async () => {
  await fc.assert(
    fc.property(
      fc.nat(1e6),
      fc.constantFrom(undefined, 3),
      fc.constantFrom(0, 0.05),
      (seed, values, crashed) => {
        const { history } = registerHistory({
          operations: 300,
          clients: 5,
          keys: 2,
          seed,
          crashed,
          ...(values && { values }),
        });
        expect((linearizable(register).check(history as never, unlimited()) as Verdict).valid).toBe(true);
        for (const name of names)
          expect(checkWithCounterexamples(checkers[name], anyHistory(history)).valid).not.toBe(false);
      },
    ),
    { numRuns: runs(30) },
  );
});

test('a planted stale read is always found', async () => {
  await fc.assert(
    fc.property(fc.nat(1e6), (seed) => {
      const { history, injected } = registerHistory({ operations: 600, clients: 4, seed, stale: 1 });
      fc.pre(injected.length > 0);
      for (const name of ['regular', 'strongly regular'] as const) {
        const { valid, anomalies } = checkWithCounterexamples(checkers[name], anyHistory(history));
        expect(valid).toBe(false);
        expect(anomalies.map(({ operations }) => operations.includes(injected[0]))).toContain(true);
      }
    }),
    { numRuns: runs(30) },
  );
});
