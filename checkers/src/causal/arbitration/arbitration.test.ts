import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { runs } from '../../linearizable/testing/reference-comparison.ts';
import { fromSimulation, simulatedTransactions } from '../../testing/transaction-history.ts';
import { Findings } from '../../transactions/findings.ts';
import { WW } from '../../transactions/graph/graph.ts';
import { registerReads } from '../../transactions/registers/register-reads.ts';
import { writersOf } from '../../transactions/writers.ts';
import { causalBase } from '../base.ts';
import { orderCycle } from '../commit-order.ts';
import { arbitrate, arbitrateByClocks } from './arbitration.ts';
import { IncrementalOrder } from './incremental-order.ts';
import { Budget } from '../../tools/budget.ts';

test('incremental ordering and vector clocks agree, with and without times, for any order of sessions', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 0, max: 2 ** 31 - 1 }),
      fc.constantFrom('serializable', 'snapshot', 'read committed', 'dirty' as const),
      fc.constantFrom(0, 0.01, 0.1),
      fc.constantFrom('as it came', 'untimed', 'session by session' as const),
      (seed, isolation, corrupted, listed) => {
        const rows = simulatedTransactions({
          kind: 'register',
          transactions: 60,
          clients: 5,
          keys: 3,
          seed,
          isolation,
          corrupted,
          crashed: 0.05,
        });
        if (listed === 'session by session') rows.sort((a, b) => a.p - b.p);
        const simulated = fromSimulation(rows);
        const txns = listed === 'as it came' ? simulated : { ...simulated, timed: false };
        const limits = new Budget();
        const reads = registerReads(txns, writersOf(txns), new Findings());
        const base = causalBase(txns, reads);
        const ordering = new IncrementalOrder(base);
        fc.pre(ordering.order.length === base.members.length);
        const byClocks = arbitrateByClocks(base, ordering.order.slice(), 4 * 60 * 2, limits);
        const mended = arbitrate(base, ordering);
        const holds = !('stale' in byClocks) && orderCycle(base, byClocks.constraints, WW) === undefined;
        expect(mended.holds).toBe(holds);
        if ('constraints' in mended) expect(orderCycle(base, mended.constraints, WW)).not.toBe(undefined);
      },
    ),
    { numRuns: runs(400) },
  );
});
