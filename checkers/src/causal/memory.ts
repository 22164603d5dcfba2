import { WW } from '../transactions/graph/graph.ts';
import { topologicalOrder, type CausalBase } from './base.ts';
import { clocksOf } from './clocks.ts';
import {
  noConstraints,
  orderCycle,
  addConstraint,
  type CausalStep,
  type OrderConstraints,
} from './commit-order.ts';
import { forEachVisibleWrite, type WritesBySession } from './writes-by-session.ts';
import { type Budget, withinBudget } from '../tools/budget.ts';

/**
 * Causal memory (CM): for each session, one order of its causal past explains all of its reads (Ahamad et al.
 * 1995). The polynomial algorithm is that of Bouajjani et al. (POPL 2017).
 *
 * For each session: if it reads x from T1 and T2's write to x is in its causal past, T2 must precede T1. That
 * constraint may extend the causal past. Repeat until there are no new constraints. A cycle is a violation,
 * and so is a read of the initial value with a write in the causal past.
 */
export interface MemoryViolation {
  readonly session: number;
  readonly kind: 'WriteHBInitRead' | 'CyclicHB';
  readonly steps?: readonly CausalStep[];
  /** The read of the initial value, and the write that it skipped. */
  readonly micro?: number;
  readonly skipped?: number;
  readonly constraints: OrderConstraints;
}

export type MemoryResult =
  | { readonly holds: true }
  | {
      readonly holds: false;
      readonly first: MemoryViolation;
      /** The number of clients with a violation. If time is up earlier, not all are judged. */
      readonly clients: number;
      readonly isComplete: boolean;
    };

export function causalMemory(base: CausalBase, writes: WritesBySession, budget: Budget): MemoryResult {
  let first: MemoryViolation | undefined;
  const clients = new Set<number>();
  const judge = (session: number): void => {
    const found = sessionViolation(base, writes, session, budget);
    if (found) clients.add(base.txns.processes[session]);
    first ??= found;
  };
  let session = 0;
  while (session < base.sessions && !first) judge(session++);
  if (!first) return { holds: true };
  budget.startExtraBudget();
  const isComplete = withinBudget(
    () => {
      while (session < base.sessions) judge(session++);
      return true;
    },
    () => false,
  );
  return { holds: false, first, clients: clients.size, isComplete };
}

/** The violation of causal memory by one session, if there is one. */
export function sessionViolation(
  base: CausalBase,
  writes: WritesBySession,
  session: number,
  budget: Budget,
): MemoryViolation | undefined {
  const constraints = noConstraints();
  const knownPairs = new Set<number>();
  for (;;) {
    const { found, stale } = addKnownConstraints(base, writes, session, constraints, knownPairs, budget);
    if (stale) return { session, kind: 'WriteHBInitRead', ...stale, constraints };
    if (!found) return undefined;
    const steps = orderCycle(base, constraints, WW);
    if (steps) return { session, kind: 'CyclicHB', steps, constraints };
  }
}

/** One iteration: adds a constraint for every skipped write, and returns whether there were new ones. */
function addKnownConstraints(
  base: CausalBase,
  writes: WritesBySession,
  session: number,
  constraints: OrderConstraints,
  knownPairs: Set<number>,
  budget: Budget,
): { found: boolean; stale?: { micro: number; skipped: number } } {
  const known = constraints.edges.length;
  const order = topologicalOrder(base, constraints.edges);
  const clocks = clocksOf(
    base,
    order,
    { first: 0, width: base.sessions },
    budget,
    undefined,
    constraints.edges,
  );
  const own = {
    ...base,
    members: base.members.subarray(base.sessionStart[session], base.sessionStart[session + 1]),
  };

  let stale: { micro: number; skipped: number } | undefined;
  forEachVisibleWrite(own, writes, clocks, budget, (_, micro, from, skipped) => {
    if (from < 0) {
      stale ??= { micro, skipped };
      return;
    }
    const name = skipped * base.txns.length + from;
    if (knownPairs.has(name)) return;
    knownPairs.add(name);
    addConstraint(constraints, skipped, from, micro);
  });

  return { found: constraints.edges.length > known, ...(stale && { stale }) };
}
