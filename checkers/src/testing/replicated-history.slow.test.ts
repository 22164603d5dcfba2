import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { checkCausal, type CausalLevel } from '../causal/causal.ts';
import type { CheckContext, Verdict } from '../checker.ts';
import { runs } from '../linearizable/testing/reference-comparison.ts';
import type { Transactions } from '../transactions/columns.ts';
import type { Level } from '../transactions/levels.ts';
import { checkRwRegister } from '../transactions/registers/rw-register.ts';
import { replicatedHistory, type ReplicatedLoad } from './replicated-history.ts';
import { fromSimulation } from './transaction-history.ts';

type Check = (txns: Transactions, context?: CheckContext) => Verdict;

const causal =
  (level: CausalLevel): Check =>
  (txns, context) =>
    checkCausal(txns, { level }, context);
const isolation =
  (level: Level): Check =>
  (txns, context) =>
    checkRwRegister(txns, { level }, context);

const stores: readonly {
  readonly store: ReplicatedLoad['store'];
  readonly steps: number;
  readonly keeps: Check;
  readonly violates: readonly Check[];
}[] = [
  {
    store: 'serializable',
    steps: 4,
    keeps: isolation('serializable'),
    violates: [isolation('strong snapshot isolation')],
  },
  {
    store: 'snapshot',
    steps: 4,
    keeps: isolation('snapshot isolation'),
    violates: [isolation('strong session serializable')],
  },
  { store: 'CCv', steps: 1, keeps: causal('CCv'), violates: [isolation('strong session serializable')] },
  { store: 'CM', steps: 1, keeps: causal('CM'), violates: [causal('CCv')] },
  { store: 'CC', steps: 1, keeps: causal('CC'), violates: [causal('CCv'), causal('CM')] },
  { store: 'read atomic', steps: 4, keeps: causal('read atomic'), violates: [causal('CC')] },
  { store: 'read committed', steps: 4, keeps: causal('read committed'), violates: [causal('read atomic')] },
];

const shapes = fc.record({
  seed: fc.nat(),
  keys: fc.constantFrom(5, 100, 3000),
  clients: fc.constantFrom(3, 10, 40),
  lag: fc.constantFrom(5, 100),
  partition: fc.constantFrom(0, 400),
  timeouts: fc.constantFrom(0, 0.02, 0.2),
});

/**
 * Returns a context whose clock advances by one each time it is read, so that the deadline limits work rather than
 * time. The context allows no memory for vector clocks.
 */
function limitedWork(): CheckContext {
  let readings = 0;
  return { deadline: 2000, now: () => readings++, memoryBytes: 0 };
}

describe.each(stores)('the store $store', ({ store, steps, keeps, violates }) => {
  const historyOf = (shape: Partial<ReplicatedLoad>): Transactions =>
    fromSimulation(replicatedHistory({ store, steps, transactions: 2000, seed: 1, ...shape }));

  test('keeps no stronger model', () => {
    const txns = historyOf({ keys: 12, lag: 10, transactions: 3000 });
    expect(violates.map((check) => check(txns).valid)).toEqual(violates.map(() => false));
  });

  test('keeps its model in every shape, and one wrong read near the end has a short proof', async () => {
    await fc.assert(
      fc.property(shapes, (shape) => {
        expect(keeps(historyOf(shape), limitedWork()).valid).toBe(true);
        const { valid, anomalies } = keeps(historyOf({ ...shape, hasViolation: true }), limitedWork());
        expect(valid).toBe(false);
        expect(anomalies[0].operations.length).toBeLessThanOrEqual(8);
      }),
      { numRuns: runs(4) },
    );
  });
});
