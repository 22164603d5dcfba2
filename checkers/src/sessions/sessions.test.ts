import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { runs } from '../linearizable/testing/reference-comparison.ts';
import { IncrementalOrder } from '../causal/arbitration/incremental-order.ts';
import { causalBase } from '../causal/base.ts';
import { Findings } from '../transactions/findings.ts';
import { registerReads } from '../transactions/registers/register-reads.ts';
import { writersOf } from '../transactions/writers.ts';
import { plainHistory } from '../testing/evidence/plain-history.ts';
import { findSessionError } from '../testing/evidence/sessions.ts';
import { IndirectPaths } from './indirect-paths.ts';
import { Clients } from './clients.ts';
import { newerWrites } from './newer-writes.ts';
import {
  indirectStaleReads,
  indirectStaleReadsByClocks,
  type IndirectStaleReads,
} from './indirect-stale-reads.ts';
import { transactionsIn } from '../testing/transactions-in.ts';
import {
  fromSimulation,
  simulate,
  simulatedTransactions,
  type SimulatedTransaction,
} from '../testing/transaction-history.ts';
import { checkSessions, GUARANTEES, type Guarantee } from './sessions.ts';
import { Budget } from '../tools/budget.ts';
import { checkCausal } from '../causal/causal.ts';

const verdicts = (text: string): Record<Guarantee, unknown> => {
  const { parts } = checkSessions(transactionsIn(text), { guarantees: GUARANTEES });
  return Object.fromEntries((parts ?? []).map((part) => [part.checker, part.valid])) as Record<
    Guarantee,
    unknown
  >;
};

describe('names the guarantee that a stale read violates:', () => {
  test('read your writes', () => {
    expect(verdicts('w 0 1\n-----\nr 0 0')).toMatchObject({
      'read your writes': false,
      'monotonic reads': true,
      PRAM: false,
    });
  });
  test('read your writes, with an older write by the same client', () => {
    expect(verdicts('w 0 1\n-----\nw 0 2\n-----\nr 0 1')).toMatchObject({ 'read your writes': false });
  });
  test('monotonic reads', () => {
    expect(verdicts('w 0 1\n=====\nr 0 1\n-----\nr 0 0')).toMatchObject({
      'monotonic reads': false,
      'read your writes': true,
    });
    expect(verdicts('w 0 1\n-----\nw 0 2\n=====\nr 0 2\n-----\nr 0 1')).toMatchObject({
      'monotonic reads': false,
    });
  });
  test('monotonic reads, with alternating values', () => {
    expect(verdicts('w 0 1\n=====\nw 0 2\n=====\nr 0 1\n-----\nr 0 2\n-----\nr 0 1')).toMatchObject({
      'monotonic reads': false,
    });
  });
  test('monotonic writes', () => {
    expect(verdicts('w 0 1\n-----\nw 1 2\n=====\nr 1 2\n-----\nr 0 0')).toMatchObject({
      'monotonic writes': false,
      'monotonic reads': true,
      PRAM: false,
    });
  });
  test('writes follow reads, which PRAM does not include', () => {
    expect(verdicts('w 0 1\n=====\nr 0 1\n-----\nw 1 2\n=====\nr 1 2\n-----\nr 0 0')).toMatchObject({
      'writes follow reads': false,
      'monotonic writes': true,
      PRAM: true,
    });
  });
});

test('a violation inferred from causality is reported, and leaves the verdict unknown', () => {
  // The process that wrote 2 had read 1 before, and reads 1 again afterwards.
  const { parts } = checkSessions(transactionsIn('w 0 1\n=====\nr 0 1\n-----\nw 0 2\n-----\nr 0 1'));
  expect(parts?.[0]).toMatchObject({
    checker: 'read your writes',
    valid: 'unknown',
    facts: { certain: 0, inferred: 1 },
  });
  expect(parts?.[0]?.anomalies[0]?.kind).toBe('read your writes (inferred)');
});

test('explains a stale read', () => {
  const { anomalies } = checkSessions(transactionsIn('w 0 1\n-----\nr 0 0'));
  expect(anomalies[0]?.explanation).toBe(
    'Client 0 wrote 1 to 0 in T0, and then in T1 read the initial value of 0.',
  );
});

const seeds = fc.integer({ min: 0, max: 2 ** 31 - 1 });

test('causal memory implies all guarantees and PRAM', () => {
  fc.assert(
    fc.property(seeds, fc.constantFrom('snapshot', 'read committed', 'dirty' as const), (seed, isolation) => {
      const txns = simulate({
        kind: 'register',
        transactions: 40,
        clients: 4,
        keys: 3,
        seed,
        isolation,
        steps: 2,
        corrupted: 0.02,
      });
      fc.pre(checkCausal(txns, { level: 'CM' }).valid === true);
      const { parts } = checkSessions(txns, { guarantees: GUARANTEES });
      expect((parts ?? []).filter((part) => part.valid === false)).toEqual([]);
    }),
    { numRuns: runs(150) },
  );
});

test('backward walks and vector clocks find the same stale reads', () => {
  fc.assert(
    fc.property(
      seeds,
      fc.constantFrom('serializable', 'snapshot', 'read committed', 'dirty' as const),
      fc.constantFrom(0, 0.02),
      fc.boolean(),
      (seed, isolation, corrupted, timed) => {
        const simulated = simulate({
          kind: 'register',
          transactions: 60,
          clients: 5,
          keys: 3,
          seed,
          isolation,
          corrupted,
          crashed: 0.05,
        });
        const txns = { ...simulated, timed };
        const limits = new Budget();
        const reads = registerReads(txns, writersOf(txns), new Findings());
        const base = causalBase(txns, reads);
        const arrangement = new IncrementalOrder(base);
        fc.pre(arrangement.order.length === base.members.length);
        const clients = new Clients(base);
        const newer = newerWrites(base, clients);
        const paths = new IndirectPaths(base, arrangement.rank);
        const counts = ({ found }: IndirectStaleReads): readonly boolean[] =>
          CLASSICAL.flatMap((each) => [found.count(each, true) > 0, found.count(each, false) > 0]);
        expect(counts(indirectStaleReads(base, clients, newer, limits))).toEqual(
          counts(indirectStaleReadsByClocks(base, clients, newer, paths, limits)),
        );
      },
    ),
    { numRuns: runs(300) },
  );
});

/** Lets clients continue after an operation of unknown outcome, instead of replacing them by new ones. */
function withoutRetiring(rows: readonly SimulatedTransaction[], clients: number): SimulatedTransaction[] {
  const client = new Map(Array.from({ length: clients }, (_, p) => [p, p]));
  return rows.map((row) => {
    const p = client.get(row.p) as number;
    if (row.t === 'info') client.set(client.size, p);
    return { ...row, p };
  });
}

const CLASSICAL = GUARANTEES.slice(0, 4) as readonly Exclude<Guarantee, 'PRAM'>[];

test('each guarantee is refuted if and only if its definition is violated', () => {
  const refuted = new Map<string, number>();
  fc.assert(
    fc.property(
      seeds,
      fc.constantFrom('serializable', 'snapshot', 'read committed', 'dirty' as const),
      fc.integer({ min: 1, max: 2 }),
      fc.boolean(),
      (seed, isolation, steps, staying) => {
        const drawn = simulatedTransactions({
          kind: 'register',
          transactions: 14,
          clients: 3,
          keys: 3,
          seed,
          isolation,
          steps,
          corrupted: 0.15,
          crashed: 0.1,
        });
        const rows = staying ? withoutRetiring(drawn, 3) : drawn;
        const txns = fromSimulation(rows);
        // Thin-air reads and non-repeatable reads are other anomalies, which session guarantees do not cover.
        const findings = new Findings();
        const { rereads: again } = registerReads(txns, writersOf(txns), findings);
        fc.pre(again.length === 0 && findings.found.length === 0);
        const all = rows.map((_, id) => id);
        const { parts = [] } = checkSessions(txns);
        for (const guarantee of CLASSICAL) {
          const part = parts.find(({ checker }) => checker === guarantee);
          if (!part) continue;
          const claim = { kind: guarantee, operations: all, explanation: '' };
          const broken = findSessionError(plainHistory(txns), claim, guarantee) === undefined;
          expect([guarantee, part.valid === false]).toEqual([guarantee, broken]);
          if (broken) refuted.set(guarantee, (refuted.get(guarantee) ?? 0) + 1);
        }
      },
    ),
    { numRuns: runs(600) },
  );
  expect(refuted.size).toBe(CLASSICAL.length);
});

test('a read from a write of unknown outcome counts as knowledge of that write', () => {
  const txns = fromSimulation([
    {
      p: 2,
      t: 'info',
      i: 0,
      e: null,
      ops: [
        ['w', 'y', 1],
        ['w', 'x', 2],
      ],
    },
    {
      p: 2,
      t: 'ok',
      i: 1,
      e: 2,
      ops: [
        ['r', 'y', 1],
        ['w', 'y', 3],
      ],
    },
    { p: 1, t: 'ok', i: 3, e: 4, ops: [['r', 'y', 1]] },
    { p: 1, t: 'ok', i: 5, e: 6, ops: [['r', 'y', 3]] },
    { p: 1, t: 'ok', i: 7, e: 8, ops: [['r', 'x', null]] },
  ]);
  const { parts } = checkSessions(txns, { guarantees: ['monotonic writes'] });
  expect(parts?.map(({ checker, valid }) => [checker, valid])).toEqual([['monotonic writes', false]]);
});

test('a read that skipped an observed write violates monotonic reads even if others have written since', () => {
  expect(
    verdicts('w 0 1\n-----\nw 0 2\n=====\nr 0 1\n-----\nr 1 9\n-----\nr 0 0\n=====\nr 0 2\n-----\nw 1 9'),
  ).toMatchObject({ 'monotonic reads': false, 'writes follow reads': false, PRAM: false });
});

test('reads of values written later form a cycle that violates writes follow reads', () => {
  expect(verdicts('r 0 1\n-----\nw 1 2\n=====\nr 1 2\n-----\nw 0 1')).toMatchObject({
    'writes follow reads': false,
  });
});

test('a thin-air read violates every guarantee', () => {
  const { valid, anomalies } = checkSessions(transactionsIn('w 0 1\n=====\nr 0 7'));
  expect([valid, anomalies.map(({ kind }) => kind)]).toEqual([false, ['thin-air read']]);
});

test('correct stores with single operations pass', () => {
  fc.assert(
    fc.property(seeds, (seed) => {
      const txns = simulate({ kind: 'register', transactions: 300, clients: 6, keys: 3, seed, steps: 1 });
      expect(checkSessions(txns, { guarantees: GUARANTEES }).valid).toBe(true);
    }),
    { numRuns: runs(50) },
  );
});

test('a read of the initial value after a write by the same client is always found', () => {
  fc.assert(
    fc.property(seeds, (seed) => {
      const rows = simulatedTransactions({
        kind: 'register',
        transactions: 200,
        clients: 4,
        keys: 2,
        seed,
        steps: 1,
      });
      const wrote = new Set<string>();
      const stale = rows.findIndex((row) => {
        const [f, key] = row.ops[0];
        if (f === 'w') wrote.add(`${row.p} ${key}`);
        return f === 'r' && wrote.has(`${row.p} ${key}`);
      });
      fc.pre(stale >= 0);
      const step = rows[stale]?.ops[0];
      if (step) step[2] = null;
      const verdict = checkSessions(fromSimulation(rows), { guarantees: ['read your writes'] });
      expect(verdict.valid).toBe(false);
      expect(verdict.anomalies.some(({ operations }) => operations.includes(stale))).toBe(true);
    }),
    { numRuns: runs(60) },
  );
});
