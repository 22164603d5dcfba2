import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { check } from '../../check.ts';
import { checkWithCounterexamples } from '../../testing/check-counterexamples.ts';
import { historyFromPicture } from '../../testing/history-from-picture.ts';
import { objectHistory } from '../../testing/object-history.ts';
import type { History, Operation } from '../../history.ts';
import { onFixedSeed, runs } from '../../linearizable/testing/reference-comparison.ts';
import { eventsOf } from '../../testing/events.ts';
import { tabulate } from '../../history/tabulate.ts';
import { balancesOf } from './balances.ts';
import { bank, type BankOptions } from './bank.ts';
import { accounts as model, coveredAccounts } from './order-of-transfers.ts';
import { impossibleReads } from './impossible-reads.ts';

describe('a picture of each anomaly:', () => {
  test.each<{
    title: string;
    options: BankOptions;
    picture: string;
    kind: string;
    operations: number[];
    explanation: string;
  }>([
    {
      title: 'a partially visible transfer',
      options: { total: 100 },
      picture: `
        A  |─ transfer ["a","b",10] ──────────────|
        B   |─ read → {"a":50,"b":40} ─| |─ read → {"a":50,"b":50} ─|`,
      kind: 'wrong total',
      operations: [1],
      explanation:
        'Client 1 read at 0.012 s and found a total of 90 instead of 100; the next read found the correct total again, so this read saw only part of a transfer.',
    },
    {
      title: 'two reads with different totals',
      options: {},
      picture: `
        A  |─ read → {"a":60,"b":40} ─| |─ transfer ["a","b",10] ─|
        B  |─ read → {"a":60,"b":40} ─|                             |─ read → {"a":50,"b":40} ─|`,
      kind: 'wrong total',
      operations: [0, 3],
      explanation:
        'Client 1 read at 0.068 s and found a total of 90, while another read (by client 0) found 100; no later read shows whether the total recovered.',
    },
    {
      title: 'an overdrawn account',
      options: {},
      picture: `
        A  |─ transfer ["a","b",10] ─|
        B                              |─ read → {"a":-1,"b":101} ─|`,
      kind: 'negative balance',
      operations: [1],
      explanation: 'Client 1 read at 0.039 s and found a balance of -1 in account a.',
    },
    {
      title: 'a missing balance',
      options: {},
      picture: `
        A  |─ transfer ["a","b",10] ─|
        B                              |─ read → {"a":null,"b":100} ─|`,
      kind: 'missing balance',
      operations: [1],
      explanation: 'Client 1 read at 0.039 s and found null for the balance of a.',
    },
    {
      title: 'a missing account',
      options: {},
      picture: `
        A  |─ read → {"a":60,"b":40} ─| |─ transfer ["a","b",10] ─|
        B                                                           |─ read → {"b":50} ─|`,
      kind: 'missing balance',
      operations: [0, 2],
      explanation:
        'Client 1 read at 0.068 s and found no balance for a; the others add up to 50 instead of 100.',
    },
    {
      title: 'a missing account that is empty, but was returned before',
      options: {},
      picture: `
        A  |─ read → {"a":0,"b":40} ─| |─ transfer ["a","b",0] ─|
        B                                                          |─ read → {"b":40} ─|`,
      kind: 'missing balance',
      operations: [0, 2],
      explanation: 'Client 1 read at 0.067 s and found no balance for a.',
    },
    {
      title: 'an account that appears from nowhere',
      options: { total: 105 },
      picture: `
        A  |─ read → {"a":60,"b":45} ─| |─ transfer ["a","b",5] ─|
        B                                                           |─ read → {"a":55,"b":45,"c":5} ─|`,
      kind: 'unexpected account',
      operations: [0, 2],
      explanation: 'Client 1 read at 0.068 s and found an unknown account c with balance 5.',
    },
    {
      title: 'an unknown account',
      options: { accounts: ['a', 'b'], total: 100 },
      picture: `
        A  |─ transfer ["a","b",10] ─|
        B                              |─ read → {"a":50,"b":50,"c":0} ─|`,
      kind: 'unexpected account',
      operations: [1],
      explanation: expect.stringMatching(/Client 1 .*0\.039 s.* c .* 0\b/) as string,
    },
  ])('$title', ({ options, picture, kind, operations, explanation }) => {
    const { valid, anomalies } = checkWithCounterexamples(bank(options), historyFromPicture(picture), model);
    expect(valid).toBe(false);
    expect(anomalies).toEqual([{ kind, operations, explanation }]);
  });

  test('an occasionally correct total is explained by lost updates, not by a partial transfer', () => {
    const history = historyFromPicture(`
        A  |─ transfer ["a","b",10] ─|
        B  |─ read → {"a":50,"b":40} ─| |─ read → {"a":60,"b":40} ─| |─ read → {"a":60,"b":50} ─|`);
    const [first] = checkWithCounterexamples(bank({ total: 100 }), history, model).anomalies;
    expect(first?.explanation).toMatch(
      /only 1 of 2 later reads found the correct total, which suggests lost updates.$/,
    );
  });
});

test.each([
  ['there are no transfers', 'A |─ read → {"a":1} ─|', 'there were no transfers'],
  ['there are no reads', 'A |─ transfer 1 ─|', 'no read of balances succeeded'],
  [
    'no read covers all accounts',
    'A |─ transfer ["a","b",1] ─| |─ read → {"a":1} ─| |─ read → {"b":1} ─|',
    'no read returned all accounts',
  ],
  [
    'another operation may change the total',
    'A |─ transfer 1 ─| |─ read → {"a":1} ─| |─ deposit 5 ─| |─ read → {"a":6} ─|',
    'the model bank has no operation deposit, so the effect is unknown',
  ],
])('the verdict is unknown if %s', (_, picture, reason) => {
  expect(checkWithCounterexamples(bank(), historyFromPicture(picture))).toMatchObject({
    valid: 'unknown',
    reason: expect.stringContaining(reason) as string,
  });
});

test.each([
  ['asked for the others', 'read ["a","b"] → {"a":50,"b":40}'],
  ['asked for the others in a transaction', 'txn [["r","a"],["r","b"]] → [["r","a",50],["r","b",40]]'],
  ['asked for one', 'read "a" → {"a":50}'],
])('a read may lack an account if it %s', (_, read) => {
  const picture = `
    A |─ read → {"a":60,"b":30,"c":10} ─| |─ transfer ["a","b",10] ─|
    B                                                                  |─ ${read} ─|`;
  expect(checkWithCounterexamples(bank(), historyFromPicture(picture)).valid).toBe(true);
});

test('an account may be created by the first transfer to it, and removed when it is empty', () => {
  const picture = `
    A |─ read → {"a":5} ─| |─ transfer ["a","b",5] ─| |─ read → {"b":5} ─| |─ transfer ["b","a",5] ─| |─ read → {"a":5} ─| |─ transfer ["a","b",1] ─| |─ read → {"a":4,"b":1} ─|`;
  expect(checkWithCounterexamples(bank(), historyFromPicture(picture)).valid).toBe(true);
  expect(
    checkWithCounterexamples(bank({ accounts: ['a', 'b'] }), historyFromPicture(picture)).facts,
  ).toMatchObject({ 'missing balance': 3 });
});

test('a missing account that a read asked for is no violation if it may be empty, but no pass either', () => {
  const picture = `
    A |─ read → {"a":60,"b":30,"c":10} ─| |─ transfer ["a","b",10] ─| |─ read ["a","b"] → {"a":50} ─|`;
  expect(checkWithCounterexamples(bank(), historyFromPicture(picture))).toMatchObject({
    valid: 'unknown',
    reason: '1 read did not return a requested account, which was either empty or lost',
  });
});

test('removing an account with money from one read is a violation', async () => {
  await fc.assert(
    fc.property(fc.nat(1e6), fc.nat(), fc.nat(3), (seed, which, account) => {
      const complete = simulated(seed, 0);
      const balance = ({ output }: Operation): number => (output as Record<number, number>)[account] ?? 0;
      const reads = [...complete].filter((each) => each.f === 'read' && balance(each) > 0);
      const read = reads[which % reads.length];
      const { [account]: _, ...others } = read.output as Record<number, number>;
      const { history } = tabulate(
        eventsOf(complete).map((event) =>
          event.index === read.return ? { ...event, value: others } : event,
        ),
      );
      expect(checkWithCounterexamples(bank(), history)).toMatchObject({
        valid: false,
        facts: { 'missing balance': 1, 'wrong total': 0, 'unexpected account': 0 },
      });
    }),
    { numRuns: runs(40) },
  );
});

test('balancesOf accepts all documented formats', () => {
  const ways = [
    { 0: 10, 1: 90 },
    [
      [0, 10],
      [1, 90],
    ],
    [
      ['r', 0, 10],
      ['r', 1, 90],
    ],
    [10, 90],
  ];
  for (const way of ways) expect(Object.fromEntries(balancesOf(way) ?? [])).toEqual({ 0: 10, 1: 90 });
  for (const way of [7, null, [['w', 0, 10]], [[0, 10], 'x']]) expect(balancesOf(way)).toBeUndefined();
});

/**
 * Simulates transfers and reads on four accounts. Transfer number `torn` is not atomic: another operation runs between
 * its debit and its credit.
 */
function simulated(seed: number, crashed: number, torn?: number): History {
  const accounts = [50, 50, 50, 50];
  let moves = 0;
  let rest: (() => void) | undefined;
  return objectHistory(
    { operations: 200, clients: 5, seed, crashed },
    {
      ask: (_, fraction) =>
        fraction() < 0.5
          ? { f: 'read' }
          : {
              f: 'transfer',
              input: {
                from: Math.floor(fraction() * 4),
                to: Math.floor(fraction() * 4),
                amount: 1 + Math.floor(fraction() * 5),
              },
            },
      answer({ f, input }) {
        if (f === 'read') {
          const output = { ...accounts };
          rest?.();
          rest = undefined;
          return output;
        }
        rest?.();
        rest = undefined;
        const { from, to, amount } = input as { from: number; to: number; amount: number };
        if (accounts[from] < amount || from === to) return false;
        accounts[from] -= amount;
        const credit = (): void => void (accounts[to] += amount);
        if (torn !== undefined && ++moves >= torn) {
          torn = undefined;
          rest = credit;
        } else credit();
        return true;
      },
    },
  );
}

test('correct banks pass; partially visible transfers are found with and without a given total', async () => {
  let found = 0;
  await fc.assert(
    fc.property(
      fc.nat(1e6),
      fc.integer({ min: 1, max: 40 }),
      fc.constantFrom(undefined, 200),
      (seed, torn, total) => {
        const options = total === undefined ? {} : { total };
        expect(checkWithCounterexamples(bank(options), simulated(seed, 0.05)).valid).toBe(true);
        const history = simulated(seed, 0, torn);
        const wrong = [...history].filter(
          ({ f, output }) =>
            f === 'read' &&
            Object.values(output as object).reduce((a: number, b: number) => a + b, 0) !== 200,
        );
        const { facts, anomalies } = checkWithCounterexamples(bank(options), history, model);
        expect(facts['wrong total']).toBe(wrong.length);
        expect(anomalies.flatMap(({ operations }) => operations)).toEqual(
          expect.arrayContaining(wrong.map(({ id }) => id)),
        );
        found += wrong.length;
      },
    ),
    { numRuns: runs(40) },
  );
  onFixedSeed(() => {
    expect(found).toBeGreaterThan(0);
  });
});

/** Returns whether any order of the operations that respects real time explains all reads. It tries every order. */
function isPossible(operations: readonly Operation[]): boolean {
  const search = (done: readonly Operation[], left: readonly Operation[]): boolean =>
    left.every(({ outcome }) => outcome !== 'ok') ||
    left.some((next) => {
      if (left.some((other) => other.return < next.call)) return false;
      const order = [...done, next];
      return (
        explainsReads(order) &&
        search(
          order,
          left.filter((other) => other !== next),
        )
      );
    });
  return search([], operations);
}

function explainsReads(order: readonly Operation[]): boolean {
  const moved = [0, 0, 0, 0];
  const initial = new Set<string>();
  for (const { f, input, output, outcome } of order) {
    if (f === 'read' && outcome === 'ok')
      initial.add(JSON.stringify(moved.map((sum, i) => (output as Record<string, number>)[i] - sum)));
    if (f === 'read' || output === false) continue;
    const { from, to, amount } = input as { from: number; to: number; amount: number };
    moved[from] -= amount;
    moved[to] += amount;
  }
  return initial.size <= 1;
}

test('with `latest`, a bank is correct exactly if some order of the transfers explains all balances', async () => {
  const found = { true: 0, false: 0, counted: 0 };
  await fc.assert(
    fc.property(fc.nat(1e6), fc.constantFrom(0, 0.2), fc.nat(5), (seed, crashed, stale) => {
      let before: Record<number, number> | undefined;
      const accounts = [50, 50, 50, 50];
      let reads = 0;
      const history = objectHistory(
        { operations: 7, clients: 3, seed, crashed },
        {
          ask: (_, fraction) => {
            const from = Math.floor(fraction() * 4);
            return fraction() < 0.5
              ? { f: 'read' }
              : {
                  f: 'transfer',
                  input: { from, to: (from + 1) % 4, amount: 1 + Math.floor(fraction() * 2) },
                };
          },
          answer({ f, input }) {
            const now = { ...accounts };
            if (f !== 'read') {
              before = now;
              const { from, to, amount } = input as { from: number; to: number; amount: number };
              accounts[from] -= amount;
              accounts[to] += amount;
              return true;
            }
            return ++reads === stale ? (before ?? now) : now;
          },
        },
      );
      const expected = isPossible([...history]);
      // At most one read was changed, so the checker must not report more than one impossible read.
      const impossible = impossibleReads(
        history,
        Array.from(history, ({ id }) => id),
      );
      expect(impossible).toBeLessThanOrEqual(expected ? 0 : 1);
      found.counted += impossible;
      const { valid } = checkWithCounterexamples(bank({ latest: true, total: 200 }), history, model);
      if (valid === 'unknown') return;
      expect(valid).toBe(expected);
      found[`${expected}`]++;
    }),
    { numRuns: Math.max(runs(500), 150) },
  );
  onFixedSeed(() => {
    expect(Math.min(found.true, found.false, found.counted)).toBeGreaterThan(10);
  });
});

test.each([
  [7, { latest: true }, false],
  [5, { latest: true }, true],
  [7, { latest: true, mayBeNegative: true }, true],
  [7, {}, true],
] as const)(
  'an overdraft that no read shows is found in the order of the transfers: %d, %o',
  (amount, options, valid) => {
    const read = '|─ read → {"a":5,"b":5} ─|';
    const history = historyFromPicture(
      `A ${read} |─ transfer ["a","b",${amount}] ─| |─ transfer ["b","a",${amount}] ─| ${read}`,
    );
    expect(checkWithCounterexamples(bank(options), history, coveredAccounts).valid).toBe(valid);
  },
);

test('a balance that has wrapped around is not forgiven like a lack of evidence', async () => {
  const read = { process: 0, f: 'read' };
  const events = [
    { ...read, type: 'invoke', value: null },
    { ...read, type: 'ok', value: { a: 2n ** 64n - 1n, b: 11 } },
  ] as const;
  expect(await check(events, bank({ total: 10 }))).toMatchObject({ valid: 'unknown', isSuspicious: true });
});
