import type { CausalBase } from '../base.ts';
import { blocksOf, clocksOf } from '../clocks.ts';
import { noConstraints, addConstraint } from '../commit-order.ts';
import { forEachVisibleWrite } from '../visible-writes.ts';
import { writesBySession } from '../writes-by-session.ts';
import type { Arbitration } from './arbitration.ts';
import { Budget } from '../../../tools/budget.ts';

/**
 * All constraints from reads, found with vector clocks. Used if reads are so stale that backward walks would
 * take longer. The caller checks the constraints for cycles.
 */
export function arbitrateByClocks(
  base: CausalBase,
  order: Int32Array,
  clockBytes: number,
  budget: Budget,
): Exclude<Arbitration, { holds: 'unknown' | true }> {
  const constraints = noConstraints();
  const writes = writesBySession(base);
  let stale: { micro: number; skipped: number } | undefined;
  let room: Int32Array | undefined;
  for (const block of blocksOf(base, clockBytes)) {
    const clocks = clocksOf(base, order, block, budget, room);
    room = clocks.row;
    forEachVisibleWrite(base, writes, clocks, budget, (_, micro, from, skipped) => {
      if (from >= 0) addConstraint(constraints, skipped, from, micro);
      else stale ??= { micro, skipped };
    });
  }
  return stale ? { holds: false, stale } : { holds: false, constraints };
}
