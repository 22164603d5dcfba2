import type { Operation, Operations } from '../../history.ts';
import { print } from './print.ts';

/** The elements that an operation inserts, removes or reads. */
interface ElementAccess {
  /** Elements that it inserts, or removes if `removes` is set. */
  readonly changes?: readonly unknown[];
  readonly reads?: readonly unknown[];
  readonly removes?: boolean;
  /** It may have removed any element. */
  readonly removesUnknown?: boolean;
}

/**
 * The closure for containers (see {@link KnownModel.closure}): an element is kept or removed entirely, with all
 * operations that may have inserted or removed it.
 *
 * A take of unknown outcome is kept if it may have removed an element that was inserted more often than it is
 * known to have been removed, unless it was invoked after all other operations, where its effect is never
 * observed.
 */
export function closureByElement<Ops extends Operations>(
  all: readonly Operation<Ops>[],
  accessOf: (operation: Operation<Ops>) => ElementAccess,
): (kept: readonly Operation<Ops>[]) => readonly Operation<Ops>[] {
  const accesses = new Map(
    all.map((op) => {
      const { changes = [], reads = [], removes = false, removesUnknown = false } = accessOf(op);
      return [op.id, { changes: changes.map(print), reads: reads.map(print), removes, removesUnknown }];
    }),
  );
  /** For each element, the number of possible inserts minus the number of certain removals. */
  const surplus = new Map<string, number>();
  for (const op of all) {
    const { changes = [], removes = false } = accesses.get(op.id) ?? {};
    if (op.outcome === 'fail' || (removes && op.outcome !== 'ok')) continue;
    for (const element of changes) surplus.set(element, (surplus.get(element) ?? 0) + (removes ? -1 : 1));
  }
  return (kept) => {
    const elements = new Set(
      kept.flatMap(({ id }) => [...(accesses.get(id)?.changes ?? []), ...(accesses.get(id)?.reads ?? [])]),
    );
    const keptIds = new Set(kept.map(({ id }) => id));
    const chosen = all.filter(
      (op) =>
        keptIds.has(op.id) ||
        (op.outcome !== 'fail' && accesses.get(op.id)?.changes.some((element) => elements.has(element))),
    );
    if (![...elements].some((element) => (surplus.get(element) ?? 0) > 0)) return chosen;
    const end = chosen.reduce((last, op) => (op.outcome === 'ok' ? Math.max(last, op.return) : last), -1);
    const chosenIds = new Set(chosen.map(({ id }) => id));
    return all.filter(
      (op) =>
        chosenIds.has(op.id) ||
        (op.outcome !== 'fail' && accesses.get(op.id)?.removesUnknown === true && op.call < end),
    );
  };
}
