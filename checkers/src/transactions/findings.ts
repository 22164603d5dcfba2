import type { Anomaly } from '../checker.ts';
import type { Transactions } from './columns.ts';
import { weakestForbidding, type AnomalyClass, type Requirement } from './levels.ts';
import { explained, type Words, type Explained } from '../phrase.ts';
import { Examples } from '../verdict-from.ts';

/** A transaction anomaly that is not a dependency cycle, such as an aborted read or a lost update. */
export interface Finding extends Explained {
  readonly kind: string;
  readonly class: AnomalyClass;
  readonly key: number;
  readonly transactions: readonly number[];
}

/** The number of examples that are always retained for each combination of anomaly kind and class. */
const FIRST_EXAMPLES = 4;

/**
 * Collects the anomalies that are not dependency cycles. It counts all of them, but keeps only a few examples of each
 * kind.
 */
export class Findings {
  readonly found: Finding[] = [];
  readonly counts: Record<string, number> = {};
  /** The anomaly classes of all findings, including the findings that were not retained as examples. */
  readonly classes: Set<AnomalyClass> = new Set();
  /** For each kind of finding, the transactions that observed or caused it. */
  readonly affected: Map<string, Set<number>> = new Map();
  readonly #examples: Examples;

  /** @param transactions The number of transactions in the history. Without it, only the first examples are retained. */
  constructor(transactions: number = Infinity) {
    this.#examples = new Examples(transactions, FIRST_EXAMPLES);
  }

  add(finding: Omit<Finding, keyof Explained>, explain: () => Words): void {
    this.classes.add(finding.class);
    this.counts[finding.kind] = (this.counts[finding.kind] ?? 0) + 1;
    // The affected transaction is normally listed first. In a lost update or a dirty update it is listed second, after
    // the earlier transaction that it conflicts with.
    const isResponse = finding.kind === 'lost update' || finding.kind === 'dirty update';
    const affected = this.affected.get(finding.kind) ?? new Set();
    this.affected.set(finding.kind, affected.add(finding.transactions[isResponse ? 1 : 0]));
    if (this.#examples.admits(`${finding.kind}, ${finding.class}`, finding.transactions))
      this.found.push({ ...finding, ...explained(explain()) });
  }
}

/**
 * Returns the isolation requirements that the collected anomalies violate. These anomalies are not cycles and never
 * depend on session order or real time, so all the requirements are in the `data` family.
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
