import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { onFixedSeed, runs, unlimited } from '../../linearizable/testing/reference-comparison.ts';
import { replicatedHistory } from '../../testing/replicated-history.ts';
import { fromSimulation, simulatedTransactions, type Simulation } from '../../testing/transaction-history.ts';
import { Budget } from '../../tools/budget.ts';
import type { Transactions } from '../columns.ts';
import type { Level } from '../levels.ts';
import { replay, replaySnapshots, respects } from '../replay.ts';
import { committedByForce, serializableByForce, snapshotIsolatedByForce } from '../testing/brute-force.ts';
import { NO_READS, type TransactionVerdict } from '../verdict.ts';
import { executionOrder } from './execution.ts';
import { asRegisters } from './initial-writes.ts';
import { decideWithDeletes } from './open-sources.ts';
import { checkRwRegister } from './rw-register.ts';

/** Simulates a history, and then passes each of its values through `replace`. */
function historyWith(
  load: Omit<Simulation, 'kind'>,
  replace: (value: number) => number | null,
): Transactions {
  const rows = simulatedTransactions({ ...load, kind: 'register' });
  for (const step of rows.flatMap(({ ops }) => ops))
    if (typeof step[2] === 'number') step[2] = replace(step[2]);
  return fromSimulation(rows);
}

const smallLoads = fc
  .record({
    seed: fc.nat(),
    isolation: fc.constantFrom('serializable', 'snapshot', 'read committed', 'dirty' as const),
    corrupted: fc.constantFrom(0, 0.2),
  })
  .map((drawn) => ({ ...drawn, transactions: 5, clients: 4, steps: 4, keys: 2, crashed: 0.1, failed: 0.1 }));

const quickly = (txns: Transactions, level: Level): TransactionVerdict =>
  checkRwRegister(txns, { level }, { ...unlimited(), defersMap: true });

test('read committed with repeated values and deletes is decided as by brute force', async () => {
  const seen = new Set<unknown>();
  await fc.assert(
    fc.property(smallLoads, (load) => {
      const txns = historyWith(load, (value) => value % 3 || null);
      const { valid, reason } = quickly(txns, 'read committed');
      seen.add(valid);
      if (reason !== NO_READS) expect(valid).toBe(committedByForce(asRegisters(txns), 'nothing'));
    }),
    { numRuns: Math.max(runs(200), 100) },
  );
  onFixedSeed(() => {
    expect([...seen]).toEqual(expect.arrayContaining([true, false]));
  });
});

test('what the guessed sources of reads of deleted keys decide agrees with brute force', async () => {
  const seen = new Set<unknown>();
  await fc.assert(
    fc.property(smallLoads, (load) => {
      const txns = historyWith(load, (value) => (value % 2 === 0 ? null : value));
      for (const [level, isValid] of [
        ['snapshot isolation', snapshotIsolatedByForce(asRegisters(txns), 'nothing')],
        ['strict serializable', serializableByForce(asRegisters(txns), 'real time')],
      ] as const) {
        const { valid } =
          decideWithDeletes(txns, level, (unique) => quickly(unique, level), unlimited()) ?? {};
        seen.add(valid);
        expect([isValid, undefined]).toContain(valid);
      }
    }),
    { numRuns: Math.max(runs(100), 50) },
  );
  onFixedSeed(() => {
    expect([...seen]).toEqual(expect.arrayContaining([true, false]));
  });
});

test('execution finds only orders that replay in real time, and finds one if there is one and all outcomes are known', async () => {
  const seen = new Set<unknown>();
  await fc.assert(
    fc.property(smallLoads, fc.constantFrom(0, 0.2), fc.constantFrom(2, 3, 9), (load, crashed, values) => {
      const txns = asRegisters(historyWith({ ...load, crashed }, (value) => value % values || null));
      for (const [snapshot, replayed, byForce] of [
        [false, replay, serializableByForce],
        [true, replaySnapshots, snapshotIsolatedByForce],
      ] as const) {
        const order = executionOrder(txns, snapshot, new Budget());
        seen.add(order !== undefined);
        if (order || crashed === 0) expect(order !== undefined).toBe(byForce(txns, 'real time'));
        if (order) expect(replayed(txns, order)).toBeUndefined();
        if (order && !snapshot) expect(respects(txns, order, 'real time')).toBeUndefined();
      }
    }),
    { numRuns: Math.max(runs(200), 100) },
  );
  onFixedSeed(() => {
    expect([...seen]).toEqual(expect.arrayContaining([true, false]));
  });
});

const LONG = { transactions: 1000, clients: 10, seed: 1, crashed: 0.01 };

test.for([10, 30])(
  'execution needs few attempts for a long history with deletes of %i clients',
  (clients) => {
    const txns = historyWith({ ...LONG, clients, isolation: 'snapshot' }, (value) =>
      value % 5 === 0 ? null : value,
    );
    expect(executionOrder(asRegisters(txns), true, new Budget(), txns.length)).toBeDefined();
  },
);

test('a long history with deletes and old snapshots is decided at snapshot isolation', () => {
  const load = { store: 'snapshot', transactions: 1000, steps: 4, keys: 300, deletes: 0.2, seed: 1 } as const;
  expect(quickly(fromSimulation(replicatedHistory(load)), 'snapshot isolation').valid).toBe(true);
});

test('a read of a deleted key is attributed to a recent delete that timed out, not to a much older one', () => {
  const load = { transactions: 3000, steps: 4, keys: 300, deletes: 0.2, timeouts: 0.05, seed: 1 };
  const txns = fromSimulation(replicatedHistory({ store: 'snapshot', ...load }));
  // This clock advances only when it is read, so the deadline limits work rather than time. The checker guesses which
  // write each read observed, and we want to bound the steps that it spends on correcting wrong guesses.
  let readings = 0;
  const context = { ...unlimited(), deadline: 1000, now: () => readings++ };
  expect(checkRwRegister(txns, { level: 'snapshot isolation' }, context).valid).toBe(true);
});

test('a long history with deletes is decided at snapshot isolation', () => {
  const verdictOn = (isolation: Simulation['isolation']): TransactionVerdict =>
    quickly(
      historyWith({ ...LONG, isolation }, (value) => (value % 5 === 0 ? null : value)),
      'snapshot isolation',
    );
  expect([verdictOn('snapshot').valid, verdictOn('read committed').valid]).toEqual([true, false]);
});

test.for(['read committed', 'strong session read committed', 'strong read committed'] as const)(
  'a long history with three values is decided at %s',
  (level) => {
    const txns = historyWith({ ...LONG, isolation: 'read committed' }, (value) => value % 3);
    expect(quickly(txns, level).valid).toBe(true);
  },
);
