import type { Anomaly } from '../../checker.ts';
import { SESSION_GUARANTEES } from '../../sessions/guarantees.ts';
import type { Guarantee } from '../../sessions/sessions.ts';
import { guaranteesByForce, holds, pramByForce } from '../../sources/testing/definitions.ts';
import type { SmallOperation } from '../../sources/testing/small-histories.ts';
import { numberIn } from '../../tools/groups.ts';
import { externalReads } from './causality.ts';
import { counterexampleOf } from './counterexample.ts';
import { phenomena } from './phenomena.ts';
import { NOTHING, type PlainHistory } from './plain-history.ts';

/**
 * Verifies from the definitions that the operations of an anomaly violate a session guarantee (or all four combined),
 * assuming that a single node served them all. Returns `undefined` if they do, and an error message otherwise.
 */
export function findSessionError(
  history: PlainHistory,
  anomaly: Anomaly,
  guarantee: Guarantee | 'session guarantees',
): string | undefined {
  const example = counterexampleOf(history, anomaly.operations);
  if (typeof example === 'string') return example;
  const numbers = new Map<string, number>();
  const valueOf = (text: string): number | null => (text === NOTHING ? null : numberIn(numbers, text));
  const operations = example.rows.map((row): SmallOperation => ({
    session: row.process,
    node: 0,
    outcome: row.outcome,
    reads: externalReads(row).map(({ step }) => ({
      key: step.key,
      accepts: (value) => value === valueOf(step.value),
    })),
    writes: row.steps.flatMap((step) =>
      step.f === 'write' ? { key: step.key, value: valueOf(step.value) } : [],
    ),
    call: { f: 'txn' },
  }));
  const definition =
    guarantee === 'PRAM'
      ? pramByForce
      : guaranteesByForce(guarantee === 'session guarantees' ? SESSION_GUARANTEES : [guarantee]);
  return holds(definition, operations) ? `the operations do not violate ${anomaly.kind}` : undefined;
}

/**
 * Verifies that an operation of the anomaly read an impossible value. A value is impossible if it was never written,
 * was written only by a failed operation, or was written later by the reader itself.
 */
export function findReadError(history: PlainHistory, anomaly: Anomaly): string | undefined {
  const part = counterexampleOf(history, anomaly.operations);
  if (typeof part === 'string') return part;
  const found = phenomena(part);
  return found.has('dirty write') || found.has('dirty read')
    ? undefined
    : `all values that the operations of the ${anomaly.kind} read had been written`;
}
