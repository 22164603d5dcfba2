import { arbitrate } from '../causal/arbitration/arbitration.ts';
import { IncrementalOrder } from '../causal/arbitration/incremental-order.ts';
import { rootOf, type CausalBase } from '../causal/base.ts';
import { orderCycle, type CausalStep } from '../causal/commit-order.ts';
import { describeCycle, type ChainModel } from '../causal/explain.ts';
import { RankedHistory } from '../causal/ranked-history.ts';
import { SessionOrder } from '../causal/session-order.ts';
import type { Anomaly } from '../checker.ts';
import { withinBudget, type Budget } from '../tools/budget.ts';
import { precedesLaterOnes } from '../transactions/graph/order-edges.ts';
import { WR } from '../transactions/graph/graph.ts';
import { contradictions } from './contradictions.ts';
import { anomalyOf } from './evidence.ts';
import { hasDependencies, type SessionGuarantee } from './guarantees.ts';
import { viewsOf } from './views.ts';
import { writeOrders } from './write-order.ts';

export interface Violation {
  readonly anomaly: Anomaly;
  /** Counts the transactions that violate the guarantees, as far as time allows. */
  count(): { readonly readers: number; readonly isComplete: boolean };
}

/** A violation of these guarantees together, if there is one. It is explained as one of `model`. */
export function findViolation(
  base: CausalBase,
  guarantees: readonly SessionGuarantee[],
  model: ChainModel,
  budget: Budget,
): Violation | undefined {
  const ordering = new IncrementalOrder(base);
  const isCyclic = ordering.order.length < base.members.length;
  const rank = new Int32Array(base.txns.length).fill(ordering.order.length);
  ordering.order.forEach((t, i) => (rank[t] = i));
  if (isCyclic) {
    const cycle = guarantees.includes('writes follow reads')
      ? orderCycle(base, undefined, WR)
      : ownCycle(base);
    if (cycle)
      return { anomaly: describeCycle(base, model, cycle), count: () => ({ readers: 1, isComplete: false }) };
  }
  // Causal convergence implies all guarantees, and does not follow the dependencies once for each session.
  else if (hasDependencies(guarantees) && arbitrate(base, ordering, budget).holds === true) return undefined;
  const orders = writeOrders(base, guarantees);
  const problem = { base, guarantees, dependencies: orders.dependencies, rank, budget };
  const isExplained = !isCyclic && hasDependencies(guarantees) ? byCausalMemory(base, budget) : () => false;
  const views = viewsOf(base, guarantees, isExplained);
  const found = contradictions(problem, views, (session) => orders.seenBy(session));
  const first = found.next();
  if (first.done) return undefined;
  return {
    anomaly: anomalyOf(problem, orders.seenBy(first.value.view.session), first.value, model),
    count() {
      let readers = 1;
      budget.startExtraBudget();
      const isComplete = withinBudget(
        () => {
          while (!found.next().done) readers++;
          // Reads that contradict only each other count once for each session.
          return !guarantees.includes('monotonic reads');
        },
        () => false,
      );
      return { readers, isComplete };
    },
  };
}

/** Returns whether causal memory holds for a session, which implies all guarantees and takes less time. */
function byCausalMemory(base: CausalBase, budget: Budget): (session: number) => boolean {
  const order = new SessionOrder(new RankedHistory(base, new IncrementalOrder(base)), 'CM');
  return (session) => order.explains(order.readersOf(session), budget);
}

/** A read that returned a later write of its own session. */
function ownCycle(base: CausalBase): Pick<CausalStep, 'from' | 'to' | 'micro'>[] | undefined {
  const { txns, source, members } = base;
  for (const reader of members)
    for (const writer of source.subarray(txns.start[reader], txns.start[reader + 1]))
      if (writer > reader && rootOf(base, writer) === rootOf(base, reader) && precedesLaterOnes(txns, reader))
        return [
          { from: reader, to: writer, micro: undefined },
          { from: writer, to: reader, micro: undefined },
        ];
  return undefined;
}
