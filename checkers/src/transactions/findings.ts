import type { Anomaly } from '../checker.ts';
import type { Transactions } from './columns.ts';
import { weakestForbidding, type AnomalyClass, type Requirement } from './levels.ts';
import { explained, type Words, type Explained } from '../phrase.ts';

/** An anomaly that is not a cycle. */
export interface Finding extends Explained {
  readonly kind: string;
  readonly class: AnomalyClass;
  readonly key: number;
  readonly transactions: readonly number[];
}

/** The number of examples that are kept of each kind and class. */
const MAX_EXAMPLES = 4;

/** Counts all findings, and keeps a few examples of each kind. */
export class Findings {
  readonly found: Finding[] = [];
  readonly counts: Record<string, number> = {};
  /** The classes of all findings, including those without an example. */
  readonly classes: Set<AnomalyClass> = new Set();
  /** For each kind, the transactions that observed or caused it. */
  readonly affected: Map<string, Set<number>> = new Map();
  readonly #kept = new Map<string, number>();

  add(finding: Omit<Finding, keyof Explained>, explain: () => Words): void {
    this.classes.add(finding.class);
    this.counts[finding.kind] = (this.counts[finding.kind] ?? 0) + 1;
    // The transaction that a finding is about comes first, except where it responds to an earlier one.
    const isResponse = finding.kind === 'lost update' || finding.kind === 'dirty update';
    const affected = this.affected.get(finding.kind) ?? new Set();
    this.affected.set(finding.kind, affected.add(finding.transactions[isResponse ? 1 : 0]));
    const alike = `${finding.kind}, ${finding.class}`;
    const kept = (this.#kept.get(alike) ?? 0) + 1;
    this.#kept.set(alike, kept);
    if (kept <= MAX_EXAMPLES) this.found.push({ ...finding, ...explained(explain()) });
  }
}

/**
 * The requirements that the findings violate. All are visible in the data, without session or real-time
 * order.
 */
export function requirementsOf({ classes }: Findings): Requirement[] {
  return [...classes].map((each) => ({ family: 'data', class: each }));
}

export function findingsAsAnomalies(
  txns: Transactions,
  findings: { readonly found: readonly Finding[] },
): Anomaly[] {
  return findings.found.map(({ kind, class: forbidden, transactions, key, ...sentences }) => ({
    kind,
    forbiddenBy: weakestForbidding({ family: 'data', class: forbidden }),
    key: txns.keys[key],
    operations: transactions.map((t) => txns.operation[t]),
    ...sentences,
  }));
}
