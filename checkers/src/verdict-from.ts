import type { Anomaly, Verdict } from './checker.ts';
import type { Key, Operation } from './history.ts';
import { groupBy } from './tools/groups.ts';
import { explained, type Words } from './phrase.ts';

/** The number of anomalies that are explained per kind, so that one kind does not crowd out the others. All are counted. */
export const EXPLAINED_PER_KIND = 8;

/**
 * The verdict on a property: `false` if there are anomalies, otherwise `unknown` if there is a `reason` why none may have been
 * found, otherwise `true`. Only a `false` keeps `disproves`, by default the property itself, and `extents`.
 */
export function verdictFrom(
  checker: string,
  {
    anomalies = [],
    reason,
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
    ...(valid === false && disproves.length > 0 && { disproves }),
    anomalies,
    ...(valid === false && extents.length > 0 && { extents }),
    ...(valid !== false && unseen && { unseen }),
    facts,
    ...rest,
  };
}

/** The first anomalies of each kind. */
export function examplesOf(anomalies: readonly Anomaly[]): Anomaly[] {
  return [...groupBy(anomalies, ({ kind }) => kind).values()].flatMap((each) =>
    each.slice(0, EXPLAINED_PER_KIND),
  );
}

/** An anomaly shown by these operations, which must all have the same key. Its operation ids are sorted and unique. */
export function anomaly(kind: string, operations: readonly Operation[], explanation: Words): Anomaly {
  const [first] = operations;
  return {
    kind,
    ...(first?.key !== undefined && { key: first.key satisfies Key }),
    operations: [...new Set(operations.map(({ id }) => id))].toSorted((a, b) => a - b),
    ...explained(explanation),
  };
}
