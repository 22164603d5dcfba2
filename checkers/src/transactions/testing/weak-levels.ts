import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { onFixedSeed, runs } from '../../linearizable/testing/reference-comparison.ts';
import { simulate } from '../../testing/transaction-history.ts';
import type { Transactions } from '../columns.ts';
import type { Level } from '../levels.ts';
import type { TransactionVerdict } from '../verdict.ts';
import { committedByForce } from './brute-force.ts';

/**
 * Defines tests that compare a checker with a brute-force search, for the isolation levels from read committed to read
 * atomic. `mayBeUndecided` receives the reason for an undecided verdict, and returns whether it is acceptable.
 */
export function weakLevelsConformance(
  kind: 'append' | 'register',
  check: (txns: Transactions, level: Level) => TransactionVerdict,
  mayBeUndecided: (reason: string | undefined) => boolean,
): void {
  const load = fc.record({
    seed: fc.nat(),
    isolation: fc.constantFrom('serializable', 'snapshot', 'read committed', 'dirty' as const),
    corrupted: fc.constantFrom(0, 0.1),
  });
  const fixed = { kind, transactions: 5, clients: 4, steps: 4, keys: 2, crashed: 0.1, failed: 0.1 };

  test.each([
    ['read committed', 'nothing'],
    ['cursor stability', 'lost updates'],
    ['monotonic atomic view', 'non-monotonic reads'],
    ['read atomic', 'fractured reads'],
  ] as const)('%s agrees with brute force on small histories', async (level, forbidden) => {
    const seen = new Set<unknown>();
    await fc.assert(
      fc.property(load, (options) => {
        const txns = simulate({ ...fixed, ...options });
        const { valid, reason } = check(txns, level);
        seen.add(valid);
        if (valid === 'unknown') expect(mayBeUndecided(reason)).toBe(true);
        else expect(valid).toBe(committedByForce(txns, forbidden));
      }),
      { numRuns: runs(400) },
    );
    onFixedSeed(() => {
      expect([...seen]).toEqual(expect.arrayContaining([true, false]));
    });
  });
}
