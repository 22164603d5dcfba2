import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { runs, unlimited } from '../linearizable/testing/reference-comparison.ts';
import { serializableByForce } from '../transactions/testing/brute-force.ts';
import { transactionsIn } from '../testing/transactions-in.ts';
import { asRegisters } from '../transactions/registers/initial-writes.ts';
import { replay, respects } from '../transactions/replay.ts';
import {
  fractions,
  fromSimulation,
  simulate,
  simulatedTransactions,
  type SimulatedTransaction,
} from '../testing/transaction-history.ts';
import { checkSequential, sequential } from './sequential.ts';
import { checkCausal } from '../causal/causal.ts';
import { checkSessions } from '../sessions/sessions.ts';
import { historyFromPicture } from '../testing/history-from-picture.ts';
import { searchFrontiers } from './frontiers.ts';
import { Budget } from '../tools/budget.ts';

describe('sequential consistency', () => {
  test('allows a stale read, but not a return to an older value', () => {
    expect(checkSequential(transactionsIn('w 0 1\n=====\nr 0 0\n-----\nr 0 1')).valid).toBe(true);
    expect(checkSequential(transactionsIn('w 0 1\n=====\nr 0 1\n-----\nr 0 0')).valid).toBe(false);
  });
  test('forbids that two processes observe two writes in opposite orders (independent reads of independent writes)', () => {
    const text = 'w 0 1\n=====\nw 1 1\n=====\nr 0 1\n-----\nr 1 0\n=====\nr 1 1\n-----\nr 0 0';
    const verdict = checkSequential(transactionsIn(text));
    expect(verdict.valid).toBe(false);
    expect(checkCausal(transactionsIn(text)).valid).toBe(true);
  });
  test('is not local: each key can be sequential without the whole history being so', () => {
    const text = 'w 0 1\n-----\nr 1 0\n=====\nw 1 1\n-----\nr 0 0';
    expect(checkSequential(transactionsIn(text)).valid).toBe(false);
  });
  test('a compare-and-set of unknown outcome explains a read only if it could have found its value', async () => {
    const verdictWith = (from: number) =>
      sequential().check(
        historyFromPicture(`
A |─ write 1 ─| |─ write 1 ─|
B |─ cas [${from},2] ─?
C |─ cas [${from},2] ─?
D |─ read → 2 ─|`),
        unlimited(),
      );
    expect((await verdictWith(1)).valid).toBe(true);
    expect((await verdictWith(3)).valid).toBe(false);
  });
});

/**
 * Generates single reads and writes with only a few distinct values, so that the result of a read does not reveal which
 * write it observed.
 */
function repeating(seed: number, count: number): SimulatedTransaction[] {
  const random = fractions(seed);
  const below = (limit: number): number => Math.floor(random() * limit);
  return Array.from({ length: count }, (_, t): SimulatedTransaction => {
    const f = random() < 0.5 ? 'w' : 'r';
    const value = f === 'w' ? 1 + below(2) : ([null, 1, 2][below(3)] ?? null);
    return {
      p: below(3),
      t: f === 'w' ? outcomeFor(random()) : 'ok',
      i: 2 * t,
      e: 2 * t + 1,
      ops: [[f, below(2), value]],
    };
  });
}

const outcomeFor = (fraction: number): SimulatedTransaction['t'] =>
  fraction < 0.1 ? 'info' : fraction < 0.2 ? 'fail' : 'ok';

const seeds = fc.integer({ min: 0, max: 2 ** 31 - 1 });

test('the frontier search agrees with brute force if values repeat', async () => {
  await fc.assert(
    fc.property(seeds, fc.integer({ min: 3, max: 6 }), (seed, count) => {
      const txns = fromSimulation(repeating(seed, count));
      const order = searchFrontiers(txns, new Budget());
      expect(Boolean(order)).toBe(serializableByForce(txns, 'sessions'));
      expect(checkSequential(txns).valid).toBe(Boolean(order));
      if (order) expect(replay(txns, order) ?? respects(txns, order, 'sessions')).toBe(undefined);
    }),
    { numRuns: runs(1000) },
  );
});

// Only the frontier search can check this history. The other algorithm guesses which write each read observed, and it
// gives up here, even if it treats a delete as just another repeated value.
test('the frontier search decides a history with deletes, two values and times that say nothing', () => {
  const rows = simulatedTransactions({
    kind: 'register',
    transactions: 100,
    clients: 5,
    keys: 1,
    writesPerKey: 100,
    steps: 1,
    seed: 3,
  });
  for (const step of rows.flatMap(({ ops }) => ops))
    if (typeof step[2] === 'number') step[2] = step[2] % 5 === 0 ? null : 1 + (step[2] % 2);
  const byClient = rows.toSorted((a, b) => a.p - b.p).map((row, t) => ({ ...row, i: 2 * t, e: 2 * t + 1 }));
  const txns = fromSimulation(byClient);
  let readings = 0;
  const {
    valid,
    facts,
    order = [],
  } = checkSequential(txns, { deadline: 400, now: () => readings++, memoryBytes: 1e9 });
  expect([valid, facts['algorithm']]).toEqual([true, expect.stringContaining('frontiers')]);
  expect(replay(asRegisters(txns), order) ?? respects(txns, order, 'sessions')).toBe(undefined);
});

test('the version order and the frontier search agree if values are unique', async () => {
  await fc.assert(
    fc.property(seeds, fc.constantFrom('dirty', 'serializable' as const), (seed, isolation) => {
      const txns = simulate({
        kind: 'register',
        transactions: 14,
        clients: 3,
        keys: 2,
        steps: 1,
        seed,
        isolation,
        corrupted: 0.1,
      });
      fc.pre(checkSessions(txns).reason === undefined || txns.length > 0);
      const verdict = checkSequential(txns);
      fc.pre(verdict.valid !== 'unknown');
      expect(Boolean(searchFrontiers(txns, new Budget()))).toBe(verdict.valid);
    }),
    { numRuns: runs(300) },
  );
});

test('sequential consistency implies every causal consistency and the session guarantees', async () => {
  await fc.assert(
    fc.property(seeds, (seed) => {
      const txns = simulate({
        kind: 'register',
        transactions: 25,
        clients: 4,
        keys: 2,
        steps: 1,
        seed,
        corrupted: 0.03,
      });
      fc.pre(checkSequential(txns).valid === true);
      expect(['CC', 'CCv', 'CM'].map((level) => checkCausal(txns, { level: level as 'CC' }).valid)).toEqual([
        true,
        true,
        true,
      ]);
      expect(checkSessions(txns).valid).not.toBe(false);
    }),
    { numRuns: runs(150) },
  );
});
