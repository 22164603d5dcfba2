import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { onFixedSeed, runs } from '../../linearizable/testing/reference-comparison.ts';
import { serializableByForce, snapshotIsolatedByForce } from '../testing/brute-force.ts';
import { weakLevelsConformance } from '../testing/weak-levels.ts';
import { findVerdictError } from '../../testing/evidence/verdict.ts';
import { implies, LEVELS, type Level } from '../levels.ts';
import { transactionsIn } from '../../testing/transactions-in.ts';
import { contentOf, recorded, recordedAt } from '../testing/recorded-histories.ts';
import { respects } from '../replay.ts';
import { checkRwRegister } from './rw-register.ts';
import {
  fractions,
  fromSimulation,
  simulate,
  simulatedTransactions,
} from '../../testing/transaction-history.ts';
import type { SimulatedTransaction } from '../../testing/transaction-history.ts';
import { Budget } from '../../tools/budget.ts';
import type { Transactions } from '../columns.ts';
import { Findings } from '../findings.ts';
import { internalAnomalies } from '../internal.ts';
import { forcedCycle } from './forced-order.ts';
import type { OrderRequirement } from './minimal-core.ts';
import { analyseRegisters } from './register-versions.ts';
import { schedule } from './schedule/schedule.ts';
import { closedSubHistoryOf } from './sub-history.ts';
import { NO_READS } from '../verdict.ts';

const kinds = (text: string): string[] =>
  checkRwRegister(transactionsIn(text)).anomalies.map((anomaly) => anomaly.kind);

test('read uncommitted allows an aborted read, also if other values repeat', () => {
  const rows = [
    ['ok', 'w', 0, 1],
    ['ok', 'w', 0, 1],
    ['fail', 'w', 1, 2],
    ['ok', 'r', 1, 2],
  ] as const;
  const txns = fromSimulation(rows.map(([t, ...step], p) => ({ p, t, i: 2 * p, e: 2 * p + 1, ops: [step] })));
  const { valid, levels } = checkRwRegister(txns, { level: 'read uncommitted' });
  expect([valid, levels['read committed']]).toEqual([true, 'refuted']);
});

describe('names each anomaly:', () => {
  test('lost update', () => {
    expect(kinds('r 0 0\nw 0 1\n=====\nr 0 0\nw 0 2')).toContain('lost update');
  });
  test('anomalies of a repeated read in one transaction', () => {
    expect(kinds('w 0 1\n=====\nr 0 1\nr 0 7')).toContain('thin-air read');
    expect(kinds('w 0 1\nw 0 2\n=====\nr 0 2\nr 0 1')).toContain('G1b');
    expect(kinds('w 0 1\nr 1 2\n=====\nw 1 2\nr 0 0\nr 0 1')).toContain('G1c');
  });
  test('a transaction whose own write disappears violates every level', () => {
    const { levels } = checkRwRegister(transactionsIn('w 0 1\nr 0 1\nr 0 2\n=====\nw 0 2'));
    expect(levels['read uncommitted']).toBe('refuted');
  });
  test('write skew', () => {
    expect(kinds('r 0 0\nw 1 1\n=====\nr 1 0\nw 0 2')).toEqual(['G2-item']);
  });
  test('thin-air read', () => {
    expect(kinds('w 0 1\n=====\nr 0 7')).toContain('thin-air read');
    expect(checkRwRegister(transactionsIn('w 0 1\n=====\nr 0 7')).levels['read uncommitted']).toBe('refuted');
  });
  test('a cycle of reads', () => {
    expect(kinds('w 0 1\nr 1 2\n=====\nw 1 2\nr 0 1')).toContain('G1c');
  });
  test('a read of an intermediate state', () => {
    expect(kinds('w 0 1\nw 0 2\n=====\nr 0 1')).toContain('G1b');
  });
  test('a long fork of blind writes, which no order of versions explains', () => {
    const text = 'w 0 1\n=====\nw 0 2\n=====\nr 0 1\n-----\nr 0 2\n=====\nr 0 2\n-----\nr 0 1';
    const { levels } = checkRwRegister(transactionsIn(text));
    expect(levels).toMatchObject({ serializable: 'proven', 'strong session serializable': 'refuted' });
  });
});

/**
 * Generates a small history in which every read returns a random written value, regardless of who wrote it and when.
 */
function randomHistory(seed: number): SimulatedTransaction[] {
  const random = fractions(seed);
  const below = (limit: number): number => Math.floor(random() * limit);
  const rows: SimulatedTransaction[] = [];
  let event = 0;
  const count = 3 + below(3);
  for (let t = 0; t < count; t++) {
    const ops: SimulatedTransaction['ops'] = [];
    for (let s = 0; s <= below(3); s++) ops.push([random() < 0.5 ? 'w' : 'r', below(2), t * 10 + s + 1]);
    const p = below(3);
    const earlier = rows.find((row) => row.p === p && row.e === null);
    if (earlier) earlier.e = event++;
    rows.push({ p, t: 'ok', i: event++, e: random() < 0.5 ? event++ : null, ops });
  }
  for (const row of rows) row.e ??= event++;
  for (const row of rows)
    for (const step of row.ops) {
      if (step[0] !== 'r') continue;
      const written = rows.flatMap(({ ops }) => ops.filter(([f, key]) => f === 'w' && key === step[1]));
      step[2] = written[below(written.length + 1)]?.[2] ?? null;
    }
  return rows;
}

const seeds = fc.integer({ min: 0, max: 2 ** 31 - 1 });
const isolations = fc.constantFrom('serializable', 'snapshot', 'read committed', 'dirty' as const);

/**
 * Returns the levels on which the checker and the brute-force search disagree. The checker may be undecided only for
 * histories without reads.
 */
function disagreements(rows: readonly SimulatedTransaction[]): unknown[] {
  const txns = fromSimulation(rows);
  const { levels, reason } = checkRwRegister(txns);
  if (reason?.startsWith('no successful transaction')) return [];
  const expected = {
    serializable: serializableByForce(txns, 'nothing'),
    'strong session serializable': serializableByForce(txns, 'sessions'),
    'strict serializable': serializableByForce(txns, 'real time'),
    'snapshot isolation': snapshotIsolatedByForce(txns, 'nothing'),
    'strong session snapshot isolation': snapshotIsolatedByForce(txns, 'sessions'),
    'strong snapshot isolation': snapshotIsolatedByForce(txns, 'real time'),
  } as const;
  return Object.entries(expected)
    .filter(([level, isValid]) => levels[level as keyof typeof expected] !== (isValid ? 'proven' : 'refuted'))
    .map(([level, isValid]) => ({ level, isValid, result: levels[level as keyof typeof expected] }));
}

test('the result agrees with brute force on small random histories', async () => {
  await fc.assert(
    fc.property(seeds, (seed) => {
      expect(disagreements(randomHistory(seed))).toEqual([]);
    }),
    { numRuns: runs(1500) },
  );
});

const requirements = fc.record({
  family: fc.constantFrom('data', 'process' as const),
  snapshot: fc.boolean(),
});
/**
 * Generates small histories without read anomalies, so that their validity depends only on whether the transactions
 * have a legal order.
 */
const orderProblems = fc
  .tuple(seeds, fc.constantFrom(0, 0.3))
  .map(([seed, unknown]) => {
    const random = fractions(seed + 1);
    const rows = randomHistory(seed).map((row, t) =>
      random() < unknown ? { ...row, p: 3 + t, t: 'info' as const, e: null } : row,
    );
    const findings = new Findings();
    const analysis = analyseRegisters(fromSimulation(rows), findings);
    internalAnomalies(analysis.txns, findings);
    return { analysis, findings };
  })
  .filter(({ findings }) => findings.found.length === 0)
  .map(({ analysis }) => analysis);

function hasOrderByForce(txns: Transactions, { family, snapshot }: OrderRequirement): boolean {
  return (snapshot ? snapshotIsolatedByForce : serializableByForce)(
    txns,
    family === 'data' ? 'nothing' : 'sessions',
  );
}

test('a search that assumes timely writes agrees with brute force, which does not', async () => {
  await fc.assert(
    fc.property(orderProblems, requirements, (analysis, requirement) => {
      const { explains } = schedule({ ...analysis, ...requirement, timelyWrites: 'assumed' }, new Budget());
      expect(explains).toBe(hasOrderByForce(analysis.txns, requirement));
    }),
    { numRuns: runs(1500) },
  );
});

test('the transactions of a forced cycle have no order on their own', async () => {
  let cycles = 0;
  await fc.assert(
    fc.property(orderProblems, requirements, (analysis, requirement) => {
      const { txns, writers } = analysis;
      const core = forcedCycle(analysis, requirement, Infinity, new Budget());
      if (core.length === 0) return;
      cycles++;
      expect(hasOrderByForce(txns, requirement)).toBe(false);
      expect(hasOrderByForce(closedSubHistoryOf(txns, core, writers), requirement)).toBe(false);
    }),
    { numRuns: runs(1500) },
  );
  onFixedSeed(() => {
    expect(cycles).toBeGreaterThan(0);
  });
});

test('with repeated values the result is unknown or agrees with brute force', async () => {
  const withRepeatedValues = (rows: readonly SimulatedTransaction[]): SimulatedTransaction[] =>
    rows.map((row) => ({
      ...row,
      ops: row.ops.map(([f, key, value]) => [f, key, typeof value === 'number' ? (value * 7) % 3 : value]),
    }));
  await fc.assert(
    fc.property(seeds, (seed) => {
      const wrong = disagreements(withRepeatedValues(randomHistory(seed))) as { readonly result: string }[];
      expect(wrong.filter(({ result }) => result !== 'unknown')).toEqual([]);
    }),
    { numRuns: runs(400) },
  );
});

test('with repeated values the requested level is decided like by brute force, and violations are proved', async () => {
  const found = { true: 0, false: 0 };
  await fc.assert(
    fc.property(seeds, isolations, fc.constantFrom(0, 0.1), (seed, isolation, corrupted) => {
      const rows = simulatedTransactions({
        kind: 'register',
        transactions: 6,
        clients: 3,
        steps: 3,
        keys: 2,
        seed,
        isolation,
        corrupted,
        crashed: 0.1,
      });
      for (const { ops } of rows)
        for (const step of ops) if (typeof step[2] === 'number') step[2] = 1 + (step[2] % 2);
      const txns = fromSimulation(rows);
      for (const [level, isValid] of [
        ['serializable', serializableByForce(txns, 'nothing')],
        ['strict serializable', serializableByForce(txns, 'real time')],
        ['strong session snapshot isolation', snapshotIsolatedByForce(txns, 'sessions')],
      ] as const) {
        const verdict = checkRwRegister(txns, { level });
        if (verdict.reason?.startsWith('no successful transaction')) continue;
        expect({ level, valid: verdict.valid }).toEqual({ level, valid: isValid });
        found[`${isValid}`]++;
        if (!isValid) expect(findVerdictError(verdict, txns)).toBeUndefined();
      }
    }),
    { numRuns: runs(150) },
  );
  onFixedSeed(() => {
    expect(Math.min(found.true, found.false)).toBeGreaterThan(runs(20));
  });
});

test('a thousand transactions of ten sessions with ten values a key are decided', () => {
  const repeated = (isolation: 'serializable' | 'snapshot'): ReturnType<typeof fromSimulation> => {
    const load = { kind: 'register', transactions: 1000, clients: 10, seed: 1, writesPerKey: 1e9 } as const;
    const rows = simulatedTransactions({ ...load, isolation });
    for (const { ops } of rows)
      for (const step of ops) if (typeof step[2] === 'number') step[2] = step[2] % 10;
    return fromSimulation(rows);
  };
  const level = 'strict serializable';
  expect(checkRwRegister(repeated('serializable'), { level }).valid).toBe(true);
  expect(checkRwRegister(repeated('snapshot'), { level: 'snapshot isolation' }).valid).toBe(true);
  const skewed = repeated('snapshot');
  const verdict = checkRwRegister(skewed, { level });
  expect(verdict.valid).toBe(false);
  expect(findVerdictError(verdict, skewed)).toBeUndefined();
});

test('two writes of the same value are two versions, and neither is taken for the next one of a read', () => {
  const txns = fromSimulation([
    {
      p: 0,
      t: 'ok',
      i: 0,
      e: 1,
      ops: [
        ['r', 'x', null],
        ['w', 'x', 2],
      ],
    },
    { p: 0, t: 'ok', i: 2, e: 3, ops: [['w', 'x', 3]] },
    { p: 0, t: 'ok', i: 4, e: 5, ops: [['w', 'x', 2]] },
  ] as unknown as SimulatedTransaction[]);
  expect(checkRwRegister(txns).levels['strict serializable']).not.toBe('refuted');
});

test('the result agrees with brute force on small histories of simulated stores', async () => {
  await fc.assert(
    fc.property(seeds, isolations, fc.constantFrom(0, 0.1), (seed, isolation, corrupted) => {
      const rows = simulatedTransactions({
        kind: 'register',
        transactions: 5,
        clients: 3,
        steps: 3,
        keys: 2,
        seed,
        isolation,
        corrupted,
        crashed: 0.1,
        failed: 0.1,
      });
      expect(disagreements(rows)).toEqual([]);
    }),
    { numRuns: runs(800) },
  );
});

test('a correct store is never refuted, and levels stronger than a refuted one are refuted', async () => {
  await fc.assert(
    fc.property(seeds, fc.boolean(), (seed, readBeforeWrite) => {
      const load = {
        kind: 'register',
        transactions: 120,
        clients: 5,
        keys: 4,
        seed,
        crashed: 0.02,
        readBeforeWrite,
      } as const;
      const serial = checkRwRegister(simulate(load), { level: 'strict serializable' });
      expect(serial.valid).toBe(true);
      expect(respects(simulate(load), serial.order ?? [], 'real time')).toBe(undefined);
      const { levels } = checkRwRegister(simulate({ ...load, isolation: 'snapshot' }));
      expect(levels['strong snapshot isolation']).not.toBe('refuted');
      const violations = LEVELS.flatMap((strong) =>
        LEVELS.filter((weak) => implies(strong, weak)).filter(
          (weak) => levels[weak] === 'refuted' && levels[strong] !== 'refuted',
        ),
      );
      expect(violations).toEqual([]);
    }),
    { numRuns: runs(25) },
  );
});

test('the transactions of a counterexample are refuted on their own', async () => {
  await fc.assert(
    fc.property(seeds, fc.constantFrom('snapshot', 'read committed' as const), (seed, isolation) => {
      const rows = simulatedTransactions({
        kind: 'register',
        transactions: 40,
        clients: 5,
        keys: 3,
        seed,
        isolation,
      });
      const verdict = checkRwRegister(fromSimulation(rows), { level: 'strict serializable' });
      const notRefuted = verdict.anomalies.filter(
        ({ operations }) =>
          checkRwRegister(fromSimulation(rows.filter((_, t) => operations.includes(t))), {
            level: 'strict serializable',
          }).valid !== false,
      );
      expect(verdict.valid === false ? verdict.anomalies.length : 1).toBeGreaterThan(0);
      expect(notRefuted).toEqual([]);
    }),
    { numRuns: runs(40) },
  );
});

describe.skipIf(recordedAt === undefined)(
  recordedAt === undefined
    ? 'recorded histories (skipped: LABRYS_HISTORIES names no folder)'
    : 'recorded histories',
  () => {
    test.for(recorded('cobra'))('serializable or not: $file', (entry) => {
      const verdict = checkRwRegister(transactionsIn(contentOf(entry)), { level: 'serializable' });
      expect(verdict.valid).toBe(entry.expected['serializable']);
    });
    test.for(recorded('polysi'))('snapshot isolated or not: $file', (entry) => {
      const verdict = checkRwRegister(transactionsIn(contentOf(entry)), {
        level: 'strong session snapshot isolation',
      });
      expect(verdict.valid).toBe(entry.expected['snapshot_isolation']);
    });
  },
);

test('an anomaly that is shown is forbidden by the requested level, and proves the violation', async () => {
  const seen = new Set<string>();
  await fc.assert(
    fc.property(seeds, fc.boolean(), (seed, simulated) => {
      const rows = simulated
        ? simulatedTransactions({
            kind: 'register',
            transactions: 6,
            clients: 4,
            steps: 4,
            keys: 2,
            seed,
            isolation: 'read committed',
          })
        : randomHistory(seed);
      const txns = fromSimulation(rows);
      for (const level of LEVELS) {
        const verdict = checkRwRegister(txns, { level });
        if (verdict.valid !== false) continue;
        seen.add(level);
        const [first] = verdict.anomalies;
        expect(implies(level, first?.forbiddenBy as Level)).toBe(true);
        expect(findVerdictError(verdict, txns)).toBeUndefined();
      }
    }),
    { numRuns: runs(150) },
  );
  onFixedSeed(() => {
    expect(seen.size).toBe(LEVELS.length);
  });
});

weakLevelsConformance(
  'register',
  (txns, level) => checkRwRegister(txns, { level }),
  (reason) => reason === NO_READS,
);
