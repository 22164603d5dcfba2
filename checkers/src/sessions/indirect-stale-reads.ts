import { type CausalBase, topologicalOrder } from '../causal/base.ts';
import { IncrementalOrder } from '../causal/arbitration/incremental-order.ts';
import { CausalPast } from '../causal/arbitration/causal-past.ts';
import { SkippedWrites } from '../causal/arbitration/skipped-writes.ts';
import { clocksOf } from '../causal/clocks.ts';
import { forEachVisibleWrite, writesBySession } from '../causal/writes-by-session.ts';
import { IndirectPaths } from './indirect-paths.ts';
import type { Clients } from './clients.ts';
import type { NewerWrites } from './newer-writes.ts';
import { StaleReads } from './stale-read.ts';
import { StaleReadClassifier } from './classify-stale-reads.ts';
import type { Budget } from '../tools/budget.ts';

/**
 * Reads that skipped a newer write in their causal past. If the write is certainly newer and the client knew
 * of it through others, this violates "writes follow reads"; `directStaleReads` finds the other certain
 * violations. If the write is newer only by causality or time, the violation is inferred, and assigned to a
 * guarantee by how the client knew of the write.
 *
 * In an order that respects causality and real time, older versions precede newer ones. So only the writes
 * between a read and the version that it returned need examination.
 */
export function indirectStaleReads(
  base: CausalBase,
  clients: Clients,
  newer: NewerWrites,
  budget: Budget,
): IndirectStaleReads {
  const ordering = new IncrementalOrder(base);
  // Without such an order, the cycle itself is reported.
  if (ordering.order.length < base.members.length)
    return {
      found: new StaleReads(),
      hasCycle: true,
      reason: 'reads and session order form a cycle, so inferred violations were not searched for',
    };
  const paths = new IndirectPaths(base, ordering.rank);
  return (
    searchBackwards(base, clients, newer, ordering, paths) ??
    indirectStaleReadsByClocks(base, clients, newer, paths, budget)
  );
}

/** Stale reads with regard to writes that clients knew of through others. */
export interface IndirectStaleReads {
  readonly found: StaleReads;
  /** Session order and reads-from form a cycle, so the search did not run. */
  readonly hasCycle?: true;
  /** Why the search was incomplete. Guarantees without a certain violation are then unknown. */
  readonly reason?: string;
  /** The same for "writes follow reads" alone. */
  readonly incompletePathsReason?: string;
}

function resultOf({ found, reason }: StaleReadClassifier, { incomplete }: IndirectPaths): IndirectStaleReads {
  return {
    found,
    reason,
    ...(incomplete && {
      incompletePathsReason:
        'too many reads needed a search for how their clients could know of a newer write',
    }),
  };
}

/** Average number of visits per transaction above which vector clocks are cheaper. */
const MAX_VISITS_PER_TRANSACTION = 100;

function searchBackwards(
  base: CausalBase,
  clients: Clients,
  newer: NewerWrites,
  ordering: IncrementalOrder,
  paths: IndirectPaths,
): IndirectStaleReads | undefined {
  const skippedWrites = new SkippedWrites(base, ordering);
  const past = new CausalPast(base, ordering.rank);
  const classifier = new StaleReadClassifier(base, clients, newer, paths, (a, b) => {
    past.compute(b, ordering.rank[a]);
    return past.has(a);
  });
  for (const reader of ordering.order) {
    skippedWrites.checkTransaction(reader, (micro, _, skipped) =>
      classifier.classify(reader, micro, skipped),
    );
    if (skippedWrites.visited + past.visited > MAX_VISITS_PER_TRANSACTION * ordering.order.length)
      return undefined;
  }
  return resultOf(classifier, paths);
}

/** The same with vector clocks, for reads so stale that backward walks take too long. */
export function indirectStaleReadsByClocks(
  base: CausalBase,
  clients: Clients,
  newer: NewerWrites,
  paths: IndirectPaths,
  budget: Budget,
): IndirectStaleReads {
  const order = topologicalOrder(base);
  const clocks = clocksOf(base, order, { first: 0, width: base.sessions }, budget);
  const classifier = new StaleReadClassifier(
    base,
    clients,
    newer,
    paths,
    (a, b) => clocks.row[b * clocks.width + base.txns.process[a]] > base.position[a],
  );
  forEachVisibleWrite(base, writesBySession(base), clocks, budget, (reader, micro, _, skipped) =>
    classifier.classify(reader, micro, skipped),
  );
  return resultOf(classifier, paths);
}
