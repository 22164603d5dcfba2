import type { Anomaly, Checker, Verdict } from './checker.ts';
import type { Operations } from './history.ts';
import { select } from './history/table.ts';

/**
 * Apply a checker only to the operations with the given names, for example to reads and writes of a larger
 * workload. The anomalies refer to the ids of the whole history.
 */
export function restrictTo<Ops extends Operations, Some extends Operations>(
  names: readonly (keyof Ops & keyof Some & string)[],
  checker: Checker<Some>,
): Checker<Ops> {
  return {
    name: checker.name,
    isSafety: checker.isSafety === true,
    async check(history, context) {
      const isSelected = history.names.map((name) => names.includes(name));
      const rows = Array.from(history.f.keys()).filter((row) => isSelected[history.f[row]]);
      const part = select(history, rows);
      // The remaining rows contain only operations that `Some` knows.
      return withOriginalIds(
        await checker.check(part as unknown as Parameters<typeof checker.check>[0], context),
        rows,
      );
    },
  };
}

/** A verdict on some rows of a history, with the ids of the whole history. */
export function withOriginalIds(verdict: Verdict, rows: ArrayLike<number>): Verdict {
  const id = (row: number): number => rows[row];
  return {
    ...verdict,
    anomalies: verdict.anomalies.map((found): Anomaly => ({
      ...found,
      operations: [...new Set(found.operations.map(id))],
      ...(found.cycle && {
        cycle: found.cycle.map((step) => ({ ...step, from: id(step.from), to: id(step.to) })),
      }),
    })),
    ...(verdict.proof && {
      proof: verdict.proof.map((order) => ({ ...order, operations: order.operations.map(id) })),
    }),
    ...(verdict.parts && { parts: verdict.parts.map((part) => withOriginalIds(part, rows)) }),
  };
}
