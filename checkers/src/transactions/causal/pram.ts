import type { Anomaly } from '../../checker.ts';
import { NOT_EXTERNAL } from '../register-reads.ts';
import { READ } from '../columns.ts';
import { WR } from '../graph.ts';
import { topologicalOrder, type CausalBase } from './base.ts';
import { orderCycle, type CausalStep } from './commit-order.ts';
import { describeCycle, describeStale } from './explain.ts';
import { sessionViolation } from './memory.ts';
import { sessionPast } from './session-past.ts';
import { writesBySession } from './writes-by-session.ts';
import { Budget } from '../../tools/budget.ts';

/**
 * PRAM (Lipton & Sandberg 1988): for each process, one order explains its reads and contains all writes in
 * the session order of their processes. The algorithm is that of causal memory, but the reads of other
 * processes are ignored.
 */
export function pramViolation(base: CausalBase, budget: Budget): Anomaly | undefined {
  const scratch = new Int32Array(base.txns.length).fill(-1);
  for (let session = 0; session < base.sessions; session++) {
    // A session without reads of other sessions satisfies PRAM.
    if (!readsOfOthers(base, session)) continue;
    const found = violationOf(session, base, scratch, budget);
    if (found) return found;
  }
  return undefined;
}

function readsOfOthers({ txns, source, members, sessionStart }: CausalBase, session: number): boolean {
  for (let i = sessionStart[session]; i < sessionStart[session + 1]; i++) {
    const t = members[i];
    for (let m = txns.start[t]; m < txns.start[t + 1]; m++)
      if (txns.kind[m] === READ && source[m] !== NOT_EXTERNAL) return true;
  }
  return false;
}

function violationOf(
  session: number,
  whole: CausalBase,
  scratch: Int32Array,
  budget: Budget,
): Anomaly | undefined {
  const { base, session: self } = sessionPast(session, whole, scratch);
  // The session reads a value that it writes only later.
  if (topologicalOrder(base).length < base.members.length)
    return describeCycle(base, 'PRAM', orderCycle(base, undefined, WR) as CausalStep[], self);
  const found = sessionViolation(base, writesBySession(base), self, budget);
  if (!found) return undefined;
  return found.steps
    ? describeCycle(base, 'PRAM', found.steps, self, found.constraints)
    : describeStale(
        base,
        'PRAM',
        { micro: found.micro as number, skipped: found.skipped as number },
        found.constraints,
      );
}
