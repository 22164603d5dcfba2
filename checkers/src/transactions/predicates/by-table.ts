import { atLeast } from '../../extent.ts';
import { examplesOf, verdictFrom } from '../../verdict-from.ts';
import { implies, LEVELS, requirementOf, type Consistency, type Level } from '../levels.ts';
import { NO_READS, type TransactionVerdict } from '../verdict.ts';

/**
 * Builds a passing verdict in which an isolation level is proven only if it is proven in `found` and the predicate
 * `counts` returns true for it. All other levels are reported as unknown.
 */
export function provenOnly(found: Consistency, counts: (level: Level) => boolean): TransactionVerdict {
  const levels = LEVELS.map((each) => [
    each,
    found[each] === 'proven' && counts(each) ? 'proven' : 'unknown',
  ]);
  return { ...verdictFrom('', {}), levels: Object.fromEntries(levels) as Consistency };
}

/**
 * Combines the verdicts for individual tables into one. No transaction uses two tables, so a level holds if it holds
 * for each table. The levels that respect session order are an exception, because a session orders transactions on
 * different tables. Those levels are proven only through the real-time levels that imply them.
 */
export function combineTables(
  all: readonly TransactionVerdict[],
  tables: number,
  level: Level,
  transactions: number,
): TransactionVerdict {
  const verdicts = all.some(({ reason }) => reason !== NO_READS)
    ? all.filter(({ reason }) => reason !== NO_READS)
    : all;
  const proven = LEVELS.filter(
    (each) =>
      all.length === tables &&
      (tables === 1 || requirementOf(each).family !== 'process') &&
      verdicts.every(({ levels }) => levels[each] === 'proven'),
  );
  const proofOf = (each: Level): Consistency[Level] => {
    if (verdicts.some(({ levels }) => levels[each] === 'refuted')) return 'refuted';
    const follows = (strong: Level): boolean =>
      requirementOf(strong).family === 'realtime' && implies(strong, each);
    return proven.includes(each) || (requirementOf(each).family === 'process' && proven.some(follows))
      ? 'proven'
      : 'unknown';
  };
  const levels = Object.fromEntries(LEVELS.map((each) => [each, proofOf(each)])) as Consistency;
  const extents = Map.groupBy(
    verdicts.flatMap((verdict) => verdict.extents ?? []),
    ({ effect }) => effect,
  );
  const verdict = verdictFrom('', {
    anomalies: examplesOf(verdicts.flatMap(({ anomalies }) => anomalies)),
    reason:
      levels[level] === 'unknown'
        ? (verdicts.find(({ reason }) => reason !== undefined)?.reason ??
          'some sessions use more than one table')
        : undefined,
    disproves: LEVELS.filter((each) => levels[each] === 'refuted'),
    extents: atLeast(
      Array.from(extents.values(), (alike) => ({
        ...alike[0],
        affected: alike.reduce((sum, { affected }) => sum + affected, 0),
        total: transactions,
      })),
    ),
  });
  return {
    ...verdict,
    levels,
    ...(all.some(({ isMapDeferred }) => isMapDeferred) && { isMapDeferred: true }),
  };
}
