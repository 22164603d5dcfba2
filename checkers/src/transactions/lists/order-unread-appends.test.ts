import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { runs } from '../../linearizable/testing/reference-comparison.ts';
import { fromSimulation, simulatedTransactions } from '../../testing/transaction-history.ts';
import type { SimulatedTransaction } from '../../testing/transaction-history.ts';
import { checkListAppend } from './list-append.ts';
import { snapshotIsolatedByForce } from '../testing/brute-force.ts';

const seeds = fc.integer({ min: 0, max: 2 ** 31 - 1 });

/** Drops most reads from a history, so that most appends are never read. */
function withFewReads(rows: readonly SimulatedTransaction[], seed: number): readonly SimulatedTransaction[] {
  return rows.map((row, i) => ({
    ...row,
    ops: row.ops.filter(([f], m) => f === 'a' || (seed + 7 * i + m) % 3 === 0),
  }));
}

test.each([
  ['snapshot', 'strong snapshot isolation'],
  ['snapshot', 'snapshot isolation'],
  ['read committed', 'read committed'],
  ['read committed', 'strong read committed'],
] as const)(
  'a correct store with %s is proven to satisfy %s, whatever was read',
  async (isolation, level) => {
    await fc.assert(
      fc.property(seeds, fc.constantFrom(2, 5), fc.constantFrom(0, 0.1), (seed, keys, crashed) => {
        const rows = simulatedTransactions({
          kind: 'append',
          transactions: 60,
          clients: 6,
          keys,
          seed,
          isolation,
          crashed,
          failed: 0.05,
        });
        const { levels, reason } = checkListAppend(fromSimulation(withFewReads(rows, seed)), { level });
        fc.pre(!reason?.startsWith('no successful'));
        expect(levels[level]).toBe('proven');
      }),
      { numRuns: runs(150) },
    );
  },
);

test('the results for snapshot isolation agree with brute force if appends were never read', async () => {
  await fc.assert(
    fc.property(seeds, fc.constantFrom('snapshot', 'read committed', 'dirty' as const), (seed, isolation) => {
      const rows = simulatedTransactions({
        kind: 'append',
        transactions: 5,
        clients: 4,
        steps: 3,
        keys: 2,
        seed,
        isolation,
      });
      const txns = fromSimulation(withFewReads(rows, seed));
      const { levels, reason } = checkListAppend(txns);
      if (reason?.startsWith('no successful')) return;
      for (const [level, keep] of [
        ['snapshot isolation', 'nothing'],
        ['strong session snapshot isolation', 'sessions'],
        ['strong snapshot isolation', 'real time'],
      ] as const) {
        // If the history violates the level, we require only that the checker does not report the level as proven.
        // About one violation in several thousand stays undecided: the known dependencies are consistent with the
        // level, but every order of the unread appends violates it.
        if (snapshotIsolatedByForce(txns, keep)) expect([level, levels[level]]).toEqual([level, 'proven']);
        else expect([level, levels[level]]).not.toEqual([level, 'proven']);
      }
    }),
    { numRuns: runs(1000) },
  );
});
