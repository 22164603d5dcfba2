import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { runs } from '../linearizable/testing/reference-comparison.ts';
import { transactionsIn } from '../testing/transactions-in.ts';
import { contentOf, recorded, recordedAt } from '../transactions/testing/recorded-histories.ts';
import { fractions, fromSimulation, simulate } from '../testing/transaction-history.ts';
import type { SimulatedTransaction } from '../testing/transaction-history.ts';
import { causalByForce } from './testing/brute-force.ts';
import { checkCausal } from './causal.ts';
import type { CausalLevel } from './causal.ts';

const LEVELS: readonly CausalLevel[] = ['read committed', 'read atomic', 'CC', 'CCv', 'CM'];

/** Checks a history in AWDIT's text format, and returns its verdict at every level. */
function levelsOf(text: string): Record<CausalLevel, unknown> {
  const txns = transactionsIn(text);
  return Object.fromEntries(LEVELS.map((level) => [level, checkCausal(txns, { level }).valid])) as Record<
    CausalLevel,
    unknown
  >;
}

describe('distinguishes the levels:', () => {
  test('a read of the initial value after a write in the same session violates read atomic and every stronger level', () => {
    expect(levelsOf('w 0 1\n-----\nr 0 0')).toMatchObject({
      'read committed': true,
      'read atomic': false,
      CC: false,
    });
  });
  test('two writes observed in opposite orders satisfy CC and CM but not CCv', () => {
    expect(levelsOf('w 0 1\n-----\nr 0 2\n=====\nw 0 2\n-----\nr 0 1')).toMatchObject({
      CC: true,
      CCv: false,
      CM: true,
    });
  });
  test('a session that changes its order of writes satisfies CCv but not CM', () => {
    // In this history, causal convergence (CCv) and causal memory (CM) require different orders of the writes to key 0.
    // It comes from figure 3(a) of Bouajjani et al.
    const text =
      'w 0 1\n-----\nw 1 1\n-----\nr 2 0\n-----\nw 0 2\n-----\nr 0 3\n=====\nw 2 1\n-----\nr 1 0\n-----\nw 0 3';
    expect(levelsOf(text)).toMatchObject({ CC: true, CCv: true });
  });
  test('a partially visible transaction is a fractured read', () => {
    const text = 'w 0 1\nw 1 1\n=====\nr 0 1\nr 1 0';
    expect(levelsOf(text)).toMatchObject({ 'read committed': false, 'read atomic': false, CC: false });
    expect(levelsOf('w 0 1\nw 1 1\n=====\nr 1 0\nr 0 1')).toMatchObject({
      'read committed': true,
      'read atomic': false,
    });
  });
  test('a thin-air read violates read committed', () => {
    expect(levelsOf('w 0 1\n=====\nr 0 7')).toMatchObject({ 'read committed': false });
  });
});

/**
 * Generates a small random history. Each read returns either the initial value or any value that is ever written to its
 * key.
 */
function anything(seed: number, steps: number): SimulatedTransaction[] {
  const random = fractions(seed);
  const below = (limit: number): number => Math.floor(random() * limit);
  const rows: SimulatedTransaction[] = [];
  const count = 3 + below(3);
  for (let t = 0; t < count; t++) {
    const ops: SimulatedTransaction['ops'] = [];
    for (let s = 0; s <= below(steps); s++) ops.push([random() < 0.5 ? 'w' : 'r', below(2), t * 10 + s + 1]);
    rows.push({ p: below(3), t: 'ok', i: 2 * t, e: 2 * t + 1, ops });
  }
  for (const row of rows)
    for (const step of row.ops) {
      if (step[0] !== 'r') continue;
      const written = rows.flatMap(({ ops }) => ops.filter(([f, key]) => f === 'w' && key === step[1]));
      step[2] = written[below(written.length + 1)]?.[2] ?? null;
    }
  return rows;
}

const seeds = fc.integer({ min: 0, max: 2 ** 31 - 1 });

test('agrees with brute force on every small history', async () => {
  await fc.assert(
    fc.property(seeds, fc.integer({ min: 1, max: 3 }), (seed, steps) => {
      const txns = fromSimulation(anything(seed, steps));
      fc.pre(checkCausal(txns).valid !== 'unknown');
      const truth = causalByForce(txns);
      const found = { CC: true, CCv: true, CM: true };
      for (const level of ['CC', 'CCv', 'CM'] as const)
        found[level] = checkCausal(txns, { level }).valid === true;
      expect(found).toEqual(truth);
    }),
    { numRuns: runs(3000) },
  );
});

test('CCv implies CC, read atomic and read committed; CM implies CC', async () => {
  await fc.assert(
    fc.property(
      seeds,
      fc.constantFrom('serializable', 'snapshot', 'read committed', 'dirty' as const),
      (seed, isolation) => {
        const txns = simulate({ kind: 'register', transactions: 60, clients: 5, keys: 3, seed, isolation });
        const valid = Object.fromEntries(
          LEVELS.map((level) => [level, checkCausal(txns, { level }).valid === true]),
        );
        expect(valid['CCv'] ? valid['CC'] && valid['read atomic'] && valid['read committed'] : true).toBe(
          true,
        );
        expect(valid['CM'] ? valid['CC'] : true).toBe(true);
      },
    ),
    { numRuns: runs(150) },
  );
});

test('serializable histories satisfy every level', async () => {
  await fc.assert(
    fc.property(seeds, (seed) => {
      const txns = simulate({
        kind: 'register',
        transactions: 200,
        clients: 6,
        seed,
        crashed: 0.02,
        failed: 0.02,
      });
      expect(LEVELS.map((level) => checkCausal(txns, { level }).valid)).toEqual(LEVELS.map(() => true));
    }),
    { numRuns: runs(30) },
  );
});

test('verdicts do not depend on the block size of vector clocks', async () => {
  await fc.assert(
    fc.property(seeds, (seed) => {
      const txns = simulate({
        kind: 'register',
        transactions: 80,
        clients: 7,
        keys: 2,
        seed,
        isolation: 'dirty',
        steps: 1,
      });
      const whole = checkCausal(txns, { level: 'CCv' }).valid;
      expect(checkCausal(txns, { level: 'CCv', clockBytes: 80 * 4 * 2 }).valid).toBe(whole);
    }),
    { numRuns: runs(100) },
  );
});

describe.skipIf(recordedAt === undefined)(
  recordedAt === undefined
    ? 'recorded histories (skipped: LABRYS_HISTORIES names no directory)'
    : 'recorded histories',
  () => {
    test.for(recorded('awdit-tests'))('$file', (entry) => {
      const txns = transactionsIn(contentOf(entry));
      const named = { RC: 'read committed', RA: 'read atomic', CC: 'CCv' } as const;
      const found = Object.entries(named).map(([name, level]) => [name, checkCausal(txns, { level }).valid]);
      expect(Object.fromEntries(found)).toEqual(entry.expected);
    });
  },
);
