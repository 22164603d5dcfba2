import type { Anomaly, Verdict } from './checker.ts';
import type { Key, Operation } from './history.ts';
import { explained, type Words } from './phrase.ts';

/**
 * A verdict explains at most this many anomalies of each kind, so that one kind does not crowd out the others. The rest
 * are still counted.
 */
export const EXPLAINED_PER_KIND = 8;

/**
 * Builds the verdict for a property. It is `false` if there are anomalies. Otherwise, it is `unknown` if a `reason`
 * says why anomalies may have been missed, and `true` if not. Only a `false` verdict includes `extents` and
 * `disproves`. By default, `disproves` lists just the checked property.
 */
export function verdictFrom(
  checker: string,
  {
    anomalies = [],
    reason,
    isSuspicious,
    disproves = [checker],
    extents = [],
    unseen,
    facts = {},
    ...rest
  }: Partial<Omit<Verdict, 'checker' | 'valid'>>,
): Verdict {
  const valid = anomalies.length > 0 ? false : reason === undefined || 'unknown';
  return {
    checker,
    valid,
    ...(valid === 'unknown' && { reason }),
    ...(valid === 'unknown' && isSuspicious === true && { isSuspicious }),
    ...(valid === false && disproves.length > 0 && { disproves }),
    anomalies,
    ...(valid === false && extents.length > 0 && { extents }),
    ...(valid !== false && unseen && { unseen }),
    facts,
    ...rest,
  };
}

/** Returns the first {@link EXPLAINED_PER_KIND} anomalies of each kind. */
export function examplesOf(anomalies: readonly Anomaly[]): Anomaly[] {
  return [...Map.groupBy(anomalies, ({ kind }) => kind).values()].flatMap((each) =>
    each.slice(0, EXPLAINED_PER_KIND),
  );
}

/**
 * Builds an anomaly from the operations that show it. All these operations must have the same key. The operation ids in
 * the result are sorted and unique.
 */
export function anomaly(kind: string, operations: readonly Operation[], explanation: Words): Anomaly {
  const [first] = operations;
  return {
    kind,
    ...(first?.key !== undefined && { key: first.key satisfies Key }),
    operations: [...new Set(operations.map(({ id }) => id))].toSorted((a, b) => a - b),
    ...explained(explanation),
  };
}
