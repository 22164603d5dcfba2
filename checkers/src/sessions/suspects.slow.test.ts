import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { causalBase, predecessor, topologicalOrder, type CausalBase } from '../causal/base.ts';
import { runs } from '../linearizable/testing/reference-comparison.ts';
import { replicatedHistory } from '../testing/replicated-history.ts';
import { fromSimulation, type SimulatedTransaction } from '../testing/transaction-history.ts';
import { Budget } from '../tools/budget.ts';
import { WRITE } from '../transactions/columns.ts';
import { Findings } from '../transactions/findings.ts';
import { addEdge, emptyEdges, WW } from '../transactions/graph/graph.ts';
import { INITIAL_WRITER, registerReads } from '../transactions/registers/register-reads.ts';
import { writersOf } from '../transactions/writers.ts';
import { SESSION_GUARANTEES } from './guarantees.ts';
import { Suspects } from './suspects.ts';
import { externalReads } from './views.ts';

/**
 * Returns whether some order of the writes explains all reads of one session. The reads impose ordering constraints on
 * the writes, and an order exists if these constraints and the causal dependencies form no cycle.
 */
function hasOwnOrder(base: CausalBase, session: number): boolean {
  const { txns, source, members, sessionStart } = base;
  const demands = emptyEdges(16);
  const past = new Set<number>();
  const writers = Array.from(txns.keys, (): number[] => []);
  const addPastOf = (t: number): void => {
    for (const before of [predecessor(base, t), ...externalReads(base, t).map((m) => source[m])]) {
      if (before < 0 || past.has(before)) continue;
      past.add(before);
      for (let m = txns.start[before]; m < txns.start[before + 1]; m++)
        if (txns.kind[m] === WRITE) writers[txns.key[m]].push(before);
      addPastOf(before);
    }
  };
  for (const reader of members.subarray(sessionStart[session], sessionStart[session + 1])) {
    addPastOf(reader);
    for (const m of externalReads(base, reader))
      for (const skipped of writers[txns.key[m]]) {
        if (source[m] === INITIAL_WRITER) return false;
        if (skipped !== source[m]) addEdge(demands, skipped, source[m], WW);
      }
  }
  return topologicalOrder(base, demands).length === members.length;
}

/**
 * Makes one read stale, by copying the result of an earlier read of the same key. `back` is the number of reads of that
 * key to go back.
 */
function makeStale(history: readonly SimulatedTransaction[], [which, back]: readonly [number, number]): void {
  const reads = history.flatMap(({ t, ops }) => (t === 'ok' ? ops.filter(([f]) => f === 'r') : []));
  const read = reads[which % reads.length];
  const earlier = reads.slice(0, which % reads.length).filter(([, key]) => key === read[1]);
  Object.assign(read, earlier.at(-back));
}

test('the suspects are exactly the sessions whose reads have no order of their own', async () => {
  const loads = fc.record({
    store: fc.constantFrom('CM', 'CM', 'CC', 'CCv' as const),
    seed: fc.nat(),
    keys: fc.constantFrom(2, 5, 30),
    lag: fc.constantFrom(5, 40, 200),
    clients: fc.constantFrom(4, 15, 40),
    steps: fc.constantFrom(1, 1, 3),
    timeouts: fc.constantFrom(0, 0.02),
  });
  const staleReads = fc.array(fc.tuple(fc.nat(), fc.integer({ min: 1, max: 10 })), { maxLength: 10 });
  await fc.assert(
    fc.property(loads, staleReads, (load, stale) => {
      const history = replicatedHistory({ ...load, transactions: 600, replicas: 3 });
      for (const each of stale) makeStale(history, each);
      const txns = fromSimulation(history);
      const base = causalBase(txns, registerReads(txns, writersOf(txns), new Findings()));
      const suspects = new Suspects(base);
      fc.pre(!suspects.isCyclic);
      expect(suspects.of(SESSION_GUARANTEES, new Budget())).toEqual(
        [...base.branchedFrom.keys()].filter((session) => !hasOwnOrder(base, session)),
      );
    }),
    { numRuns: runs(150) },
  );
});
