import type { Anomaly, Checker, Extent, Verdict } from './checker.ts';
import type { History, Operations, UntypedOperations } from './history.ts';
import { anyHistory, dataOf, historyWith, select } from './history/table.ts';
import { asTransaction, withMentions } from './phrase.ts';

/**
 * Applies a checker only to the operations with the given names, for example to the reads and writes of a larger
 * workload. The anomalies still use the ids of the whole history.
 */
export function restrictTo<Ops extends Operations = UntypedOperations>(
  names: readonly NoInfer<keyof Ops & string>[],
  checker: Checker,
): Checker<Ops> {
  const restricted = (history: History<Ops>): History => {
    const isKept = history.names.map((name) => names.includes(name));
    // If every operation is kept, share the data, because a copy would double the memory that the check needs.
    if (isKept.every(Boolean)) return historyWith(dataOf(anyHistory(history)));
    const rows = history.call.map((_, row) => row).filter((row) => isKept[history.f[row]]);
    return anyHistory(select(history, rows));
  };
  return {
    name: checker.name,
    isSafety: checker.isSafety === true,
    needsCoordination: checker.needsCoordination,
    couldRefute: (history) => checker.couldRefute?.(restricted(history)) !== false,
    async check(history, context) {
      const part = restricted(history);
      return withOriginalIds(await checker.check(part, context), part.origin);
    },
  };
}

/**
 * Takes a verdict about a subset of a history, and translates its operation ids into the ids of the whole history.
 * `rows` lists the original ids of the operations in the subset. If `rows` is undefined, the ids are left unchanged.
 */
export function withOriginalIds(verdict: Verdict, rows: ArrayLike<number> | undefined): Verdict {
  const id = (row: number): number => (rows ? rows[row] : row);
  const renumbered = (found: Anomaly): Anomaly => ({
    ...found,
    operations: [...new Set(found.operations.map(id))],
    ...(found.impossible !== undefined && { impossible: id(found.impossible) }),
    ...(found.canBe && {
      canBe: found.canBe.map((each) =>
        each.operation === undefined ? each : { ...each, operation: id(each.operation) },
      ),
    }),
    ...(found.longestOrder && {
      longestOrder: { ...found.longestOrder, operations: found.longestOrder.operations.map(id) },
    }),
    ...(found.cycle && {
      cycle: found.cycle.map((step) => ({ ...step, from: id(step.from), to: id(step.to) })),
    }),
    ...(found.chain && {
      chain: found.chain.map((step) => ({
        ...step,
        operation: id(step.operation),
        readFrom: step.readFrom.map(id),
        missed: step.missed.map(id),
      })),
    }),
  });
  const original = (found: Anomaly): Anomaly =>
    withMentions(renumbered(found), (mention) =>
      mention.operation === undefined ? mention : asTransaction(id(mention.operation)),
    );
  const originalExtent = (extent: Extent): Extent =>
    extent.example ? { ...extent, example: original(extent.example) } : extent;
  return {
    ...verdict,
    anomalies: verdict.anomalies.map(original),
    ...(verdict.allowed && { allowed: verdict.allowed.map(original) }),
    ...(verdict.extents && { extents: verdict.extents.map(originalExtent) }),
    ...(verdict.unseen && { unseen: originalExtent(verdict.unseen) }),
    ...(verdict.proof && {
      proof: verdict.proof.map((order) => ({ ...order, operations: order.operations.map(id) })),
    }),
    ...(verdict.parts && { parts: verdict.parts.map((part) => withOriginalIds(part, rows)) }),
  };
}
