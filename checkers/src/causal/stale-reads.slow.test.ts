import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { runs } from '../linearizable/testing/reference-comparison.ts';
import { Suspects } from '../sessions/suspects.ts';
import { replicatedHistory } from '../testing/replicated-history.ts';
import { fromSimulation } from '../testing/transaction-history.ts';
import { Budget } from '../tools/budget.ts';
import { Findings } from '../transactions/findings.ts';
import { registerReads } from '../transactions/registers/register-reads.ts';
import { writersOf } from '../transactions/writers.ts';
import { IncrementalOrder } from './arbitration/incremental-order.ts';
import { causalBase } from './base.ts';
import { checkCausal } from './causal.ts';
import { describeSession } from './memory.ts';
import { RankedHistory } from './ranked-history.ts';
import { SessionOrder } from './session-order.ts';
import { explainsByClosure } from './testing/by-closure.ts';
import { weakViolations } from './weak.ts';

/**
 * Generates histories that contain more stale reads than the checker can process in a single pass. They come from
 * simulated stores, each of which violates some of the causal models.
 */
const histories = fc
  .record({
    store: fc.constantFrom('CC', 'CM', 'CCv', 'read atomic'),
    seed: fc.nat(),
    steps: fc.constantFrom(1, 1, 3),
    keys: fc.constantFrom(2, 4, 12),
    lag: fc.constantFrom(2, 15),
    partition: fc.constantFrom(0, 20),
    timeouts: fc.constantFrom(0, 0.1),
    hasViolation: fc.boolean(),
  })
  .map((load) => {
    const txns = fromSimulation(replicatedHistory({ ...load, transactions: 100, clients: 4, replicas: 3 }));
    const base = causalBase(txns, registerReads(txns, writersOf(txns), new Findings()));
    return { txns, history: new RankedHistory(base, new IncrementalOrder(base)) };
  });

test('CC counts the same transactions as the fixed point on sets', async () => {
  await fc.assert(
    fc.property(histories, ({ history }) => {
      const wrong = history.order.filter((t) => !explainsByClosure(history.base, [t]));
      const found = weakViolations(history, new Budget());
      expect(found?.readers ?? 0).toBe(wrong.length);
      expect(found === undefined || wrong.includes(found.first.reader)).toBe(true);
    }),
    { numRuns: runs(60) },
  );
});

test.for(['CM', 'PRAM'] as const)('%s judges each session like the fixed point on sets', async (model) => {
  await fc.assert(
    fc.property(histories, ({ history }) => {
      const { base } = history;
      const order = new SessionOrder(history, model);
      for (let session = 0; session < base.sessions; session++) {
        const readers = order.readersOf(session);
        const follows = (t: number): boolean => model === 'CM' || base.txns.process[t] === session;
        const isExplained = order.explains(readers);
        const transactions = readers.map((p) => history.order[p]);
        expect(isExplained).toBe(explainsByClosure(base, transactions, { follows }));
        if (!isExplained && model === 'CM') describeSession(history, order, session, model);
      }
    }),
    { numRuns: runs(40) },
  );
});

test('the sessions that may violate a guarantee are those that the fixed point on sets does not explain', async () => {
  await fc.assert(
    fc.property(histories, ({ history: { base } }) => {
      const own = Array.from(base.branchedFrom, (_, s) => [
        ...base.members.subarray(base.sessionStart[s], base.sessionStart[s + 1]),
      ]);
      const suspects = new Suspects(base);
      expect(suspects.of(['monotonic reads'], new Budget())).toEqual(
        [...own.keys()].filter((s) => !explainsByClosure(base, own[s], { isTransitive: false })),
      );
      expect(suspects.of(['monotonic writes'], new Budget())).toEqual(
        [...own.keys()].filter((s) => own[s].some((t) => !explainsByClosure(base, [t]))),
      );
    }),
    { numRuns: runs(40) },
  );
});

test('CCv agrees with the fixed point on sets', async () => {
  await fc.assert(
    fc.property(histories, ({ txns, history: { base, order } }) => {
      expect(checkCausal(txns).valid).toBe(explainsByClosure(base, [...order], { isTransitive: false }));
    }),
    { numRuns: runs(40) },
  );
});
