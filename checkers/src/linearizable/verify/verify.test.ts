import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Anomaly, Verdict } from '../../checker.ts';
import {
  simulatedTransactions,
  fromSimulation,
  type SimulatedTransaction,
} from '../../testing/transaction-history.ts';
import { onFixedSeed, runs } from '../testing/reference-comparison.ts';
import { checkListAppend } from '../../transactions/lists/list-append.ts';
import { checkRwRegister } from '../../transactions/registers/rw-register.ts';
import { LEVELS } from '../../transactions/levels.ts';
import type { Transactions } from '../../transactions/columns.ts';
import { findVerdictError } from '../../testing/evidence/verdict.ts';
import { verify } from './verify.ts';
import { checkCausal } from '../../causal/causal.ts';
import { checkSequential } from '../../sequential/sequential.ts';
import { checkSessions, GUARANTEES } from '../../sessions/sessions.ts';

/**
 * The checkers whose verdicts `findVerdictError` can verify. We omit the linearizability checker, because its own tests
 * verify every verdict.
 */
const checkersByName: Readonly<
  Record<string, { kind: 'append' | 'register'; steps: number; check: (txns: Transactions) => Verdict }>
> = Object.fromEntries([
  ...LEVELS.map((level) => [
    `list-append ${level}`,
    { kind: 'append', steps: 3, check: (txns: Transactions) => checkListAppend(txns, { level }) },
  ]),
  ...LEVELS.map((level) => [
    `rw-register ${level}`,
    { kind: 'register', steps: 3, check: (txns: Transactions) => checkRwRegister(txns, { level }) },
  ]),
  ...(['read committed', 'read atomic', 'CC', 'CCv', 'CM'] as const).map((level) => [
    `causal ${level}`,
    { kind: 'register', steps: 2, check: (txns: Transactions) => checkCausal(txns, { level }) },
  ]),
  ['sequential', { kind: 'register', steps: 1, check: checkSequential }],
  [
    'sessions',
    {
      kind: 'register',
      steps: 1,
      check: (txns: Transactions) => checkSessions(txns, { guarantees: GUARANTEES }),
    },
  ],
]);

const histories = (kind: 'append' | 'register', steps: number): fc.Arbitrary<SimulatedTransaction[]> =>
  fc
    .record({
      seed: fc.nat(),
      isolation: fc.constantFrom('serializable', 'snapshot', 'read committed', 'dirty' as const),
      corrupted: fc.constantFrom(0, 0.05, 0.2),
      transactions: fc.integer({ min: 2, max: 30 }),
      clients: fc.integer({ min: 1, max: 5 }),
      keys: fc.integer({ min: 1, max: 3 }),
    })
    .map((options) => simulatedTransactions({ kind, steps, crashed: 0.05, failed: 0.05, ...options }));

const names = Object.keys(checkersByName);

/**
 * The names of the checkers whose counterexamples and proofs were actually tested. We collect them across all tests,
 * because a single test may happen to generate only valid histories.
 */
const reached = {
  refuted: new Set<string>(),
  tampered: new Set<string>(),
  rejected: new Set<string>(),
};

test.each(names)('verdicts of %s can be verified, valid or not', async (name) => {
  const { kind, steps, check } = checkersByName[name];
  const counts = { true: 0, false: 0, unknown: 0 };
  await fc.assert(
    fc.property(histories(kind, steps), (rows) => {
      const txns = fromSimulation(rows);
      const verdict = check(txns);
      counts[`${verdict.valid}`]++;
      if (verdict.valid === 'unknown') return;
      const wrong = findVerdictError(verdict, txns);
      if (verdict.valid) expect(wrong ?? 'carries no proof').toMatch(/carries no proof/);
      else {
        expect(wrong).toBeUndefined();
        expect(verify(verdict, txns)).toMatch(/violations of linearizability only/);
      }
      if (/serializable$|sequential/.test(name) && verdict.valid) expect(wrong).toBeUndefined();
    }),
    { numRuns: runs(60) },
  );
  if (counts.false > 0) reached.refuted.add(name);
});

test.each(names.filter((name) => /serializable$|sequential/.test(name)))(
  'a changed proof of %s is rejected',
  async (name) => {
    const { kind, steps, check } = checkersByName[name];
    let tampered = 0;
    await fc.assert(
      fc.property(histories(kind, steps), fc.nat(), fc.nat(), (rows, a, b) => {
        const txns = fromSimulation(rows);
        const verdict = check(txns) as Verdict & { readonly order?: readonly number[] };
        const { order } = verdict;
        if (verdict.valid !== true || !order || order.length < 2) return;
        const [i, j] = [a % order.length, b % order.length];
        const ok = order.find((id) => rows[id]?.t === 'ok');
        const as = (changed: readonly number[]): string | undefined =>
          findVerdictError({ ...verdict, order: changed } as Verdict, txns);
        if (ok !== undefined) expect(as(order.filter((id) => id !== ok))).toBeDefined();
        expect(as([...order, order[i]])).toMatch(/twice/);
        expect(as([...order, rows.length + 3])).toMatch(/did not happen/);
        // The swapped order may be correct too, so we cannot require that it is rejected.
        const swapped = order.with(i, order[j]).with(j, order[i]);
        if (i !== j && as(swapped) !== undefined) tampered++;
      }),
      { numRuns: runs(40) },
    );
    if (tampered > 0) reached.tampered.add(name);
  },
);

test.each(names)(
  'a counterexample of %s without one of its operations is rejected, and so is one for a valid history',
  async (name) => {
    const { kind, steps, check } = checkersByName[name];
    let rejected = 0;
    await fc.assert(
      fc.property(histories(kind, steps), fc.nat(), (rows, at) => {
        const txns = fromSimulation(rows);
        const verdict = check(txns);
        const claim = (anomaly: Anomaly): string | undefined =>
          findVerdictError({ ...verdict, valid: false, anomalies: [anomaly] }, txns);
        if (verdict.valid === true) {
          const from = at % rows.length;
          const operations = rows.map((_, id) => id).slice(from, from + 7);
          // A valid history has no counterexample, so any claimed counterexample must be rejected.
          expect(claim({ kind: 'G2-item', operations, explanation: '' })).toBeDefined();
        }
        if (verdict.valid !== false) return;
        const [anomaly] = verdict.anomalies;
        if (!anomaly) return;
        const { cycle: _, ...bare } = anomaly;
        expect(claim({ ...anomaly, operations: [...anomaly.operations, rows.length + 1] })).toMatch(
          /no operation/,
        );
        for (const removed of anomaly.operations) {
          const operations = anomaly.operations.filter((id) => id !== removed);
          if (claim({ ...bare, operations }) !== undefined) rejected++;
        }
      }),
      { numRuns: runs(40) },
    );
    if (rejected > 0) reached.rejected.add(name);
  },
);

test('the tests above have covered both outcomes', () => {
  onFixedSeed(() => {
    expect(reached.refuted.size).toBeGreaterThan(names.length / 2);
    expect(reached.tampered.size).toBeGreaterThan(0);
    expect(reached.rejected.size).toBeGreaterThan(names.length / 4);
  });
});
