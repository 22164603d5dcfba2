import type { Anomaly, CheckContext, Extent, Verdict } from '../checker.ts';
import { extentOfExamples } from '../extent.ts';
import { APPEND, type Transactions } from './columns.ts';
import { implies, LEVELS, type Consistency, type Level } from './levels.ts';
import { gather } from '../history/table.ts';

/**
 * The verdict of a transaction checker. In addition to the usual fields, it has a result for every isolation level and,
 * if the history is serializable, an order of the transactions that proves it.
 */
export interface TransactionVerdict extends Verdict {
  readonly levels: Consistency;
  /** The operation IDs in an order that {@link replay} accepts. It is present only if serializability was proven. */
  readonly order?: readonly number[];
}

export interface TransactionResults {
  readonly levels: Consistency;
  readonly anomalies: readonly Anomaly[];
  readonly facts: Readonly<Record<string, number | string>>;
  /** The extent of the anomalies, as counts of the affected transactions. */
  readonly extents: readonly Extent[];
  /** Explains why some isolation levels could be neither proven nor refuted. */
  readonly reason: string;
  readonly order?: Int32Array | undefined;
  readonly isMapDeferred?: boolean | undefined;
}

export function verdictOf(
  checker: string,
  txns: Transactions,
  level: Level,
  findings: TransactionResults,
): TransactionVerdict {
  const { levels, facts, reason, order, isMapDeferred } = findings;
  const forbids = ({ forbiddenBy }: Anomaly): boolean =>
    forbiddenBy === undefined || implies(level, forbiddenBy as Level);
  const anomalies = findings.anomalies.filter(forbids);
  const allowed = findings.anomalies.filter((anomaly) => !forbids(anomaly));
  const extents =
    findings.extents.length > 0 ? findings.extents : extentOfExamples(anomalies, txns.length, 'transactions');
  const proof = levels[level];
  const disproves = LEVELS.filter((other) => levels[other] === 'refuted');
  return {
    checker,
    valid: proof === 'proven' ? true : proof === 'refuted' ? false : 'unknown',
    ...(proof === 'unknown' && { reason }),
    ...(disproves.length > 0 && { disproves }),
    anomalies,
    ...(allowed.length > 0 && { allowed }),
    ...(proof === 'refuted' && extents.length > 0 && { extents }),
    facts: { transactions: txns.length, ...facts, ...summary(levels) },
    levels,
    ...(isMapDeferred && { isMapDeferred }),
    ...(order && { order: [...gather(txns.operation, order)] }),
  };
}

/** The reason given for an `unknown` verdict when the history has no successful reads. */
export const NO_READS: string =
  'no successful transaction read anything, so no violation could be observed; add reads of the written data';

/** The reason given for an `unknown` verdict when a register checker is applied to a history with lists. */
export const HAS_LISTS: string =
  'some transactions append to lists, and this model is only defined for registers; use the list-append or sequential model';

/** Returns whether any transaction appends to a list. */
export function hasLists(txns: Transactions): boolean {
  return txns.kind.includes(APPEND);
}

/** Summarizes the isolation levels that had been decided when the check exceeded a limit. */
export function describeKnown(levels: Consistency): string {
  const { proven, refuted } = summary(levels);
  const known = [...(proven ? [`${proven} holds`] : []), ...(refuted ? [`${refuted} is violated`] : [])];
  return known.length > 0 ? known.join('; ') : 'nothing';
}

/** Lists the strongest levels that were proven and the weakest levels that were refuted. */
export function summary(levels: Consistency): { readonly proven?: string; readonly refuted?: string } {
  const proven = LEVELS.filter((level) => levels[level] === 'proven');
  const refuted = LEVELS.filter((level) => levels[level] === 'refuted');
  const strongest = proven.filter(
    (level) => !proven.some((other) => implies(other, level) && !implies(level, other)),
  );
  const weakest = refuted.filter(
    (level) => !refuted.some((other) => implies(level, other) && !implies(other, level)),
  );
  return {
    ...(strongest.length > 0 && { proven: strongest.join(', ') }),
    ...(weakest.length > 0 && { refuted: weakest.join(', ') }),
  };
}

/** Returns whether the check's deadline has passed. Without a context there is no deadline, so the result is false. */
export function outOfTime(context: CheckContext | undefined): boolean {
  return context !== undefined && context.now() > context.deadline;
}
