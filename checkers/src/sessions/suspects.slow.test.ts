import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { causalBase } from '../causal/base.ts';
import { runs } from '../linearizable/testing/reference-comparison.ts';
import { replicatedHistory } from '../testing/replicated-history.ts';
import { fromSimulation } from '../testing/transaction-history.ts';
import { Budget } from '../tools/budget.ts';
import type { Transactions } from '../transactions/columns.ts';
import { Findings } from '../transactions/findings.ts';
import { registerReads } from '../transactions/registers/register-reads.ts';
import { writersOf } from '../transactions/writers.ts';
import { SESSION_GUARANTEES } from './guarantees.ts';
import { Suspects } from './suspects.ts';

function suspectsOf(txns: Transactions): readonly number[] {
  const base = causalBase(txns, registerReads(txns, writersOf(txns), new Findings()));
  return new Suspects(base).of(SESSION_GUARANTEES, new Budget());
}

test('the order of a node clears only sessions that have an order of their own, also if the nodes are not the replicas', () => {
  const loads = fc.record({
    store: fc.constantFrom('CM', 'CC' as const),
    seed: fc.nat(),
    keys: fc.constantFrom(3, 30),
    lag: fc.constantFrom(5, 200),
    hasViolation: fc.boolean(),
  });
  fc.assert(
    fc.property(loads, fc.constantFrom(2, 3), (load, nodes) => {
      const txns = fromSimulation(
        replicatedHistory({ ...load, transactions: 1500, clients: 60, replicas: 3 }),
      );
      const node = new Int32Array(Math.max(...txns.operation) + 1);
      for (let t = 0; t < txns.length; t++) node[txns.operation[t]] = txns.processes[txns.process[t]] % nodes;
      expect(suspectsOf({ ...txns, node })).toEqual(suspectsOf(txns));
    }),
    { numRuns: runs(40) },
  );
});
