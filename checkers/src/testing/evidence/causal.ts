import type { Anomaly } from '../../checker.ts';
import type { CausalLevel } from '../../causal/causal.ts';
import { causality, externalReads, wrote, type Causality } from './causality.ts';
import { counterexampleOf, type Counterexample } from './counterexample.ts';
import { phenomena } from './phenomena.ts';
import { NOTHING, type PlainHistory, type Row } from './plain-history.ts';
import { tryOrders } from './try-orders.ts';

/**
 * Verifies from the definition of a causal consistency model that the operations of an anomaly violate it, regardless
 * of the rest of the history. Returns `undefined` if they do, and an error message otherwise.
 */
export function findCausalityError(
  history: PlainHistory,
  anomaly: Anomaly,
  level: CausalLevel,
): string | undefined {
  const example = counterexampleOf(history, anomaly.operations);
  if (typeof example === 'string') return example;
  return findCausalityErrorIn(example, anomaly, level, causality(example));
}

/** Works like {@link findCausalityError}, but takes a counterexample and its causal order, both already computed. */
export function findCausalityErrorIn(
  example: Counterexample,
  anomaly: Anomaly,
  level: CausalLevel,
  causalOrder: Causality,
): string | undefined {
  const anomalies = phenomena(example);
  if (anomalies.has('dirty write') || anomalies.has('dirty read')) return undefined;
  if (anomalies.has('fractured') && level !== 'read committed') return undefined;
  const { rows } = example;
  if (rows.some((row) => causalOrder.before(row, row))) return undefined;
  const explained =
    level === 'CC' || level === 'CM'
      ? hasOrderPerOperation(example, causalOrder, level === 'CM')
      : satisfiesAxioms(example, causalOrder, level);
  return explained === true
    ? `the operations of the ${anomaly.kind} satisfy ${level}`
    : explained === false
      ? undefined
      : `the operations of the ${anomaly.kind} have too many orders to try them all`;
}

/**
 * Returns whether each operation's reads can be explained by some order of its causal past, as CC requires. With
 * `withSessionReads`, that order must also explain the session's earlier reads, as CM requires.
 */
function hasOrderPerOperation(
  { rows }: Counterexample,
  causalOrder: Causality,
  withSessionReads: boolean,
): boolean | undefined {
  let all: boolean | undefined = true;
  for (const row of rows) {
    const past = rows
      .filter((other) => other === row || causalOrder.before(other, row))
      .map((other) =>
        other === row || (withSessionReads && causalOrder.session(other, row)) ? other : withoutReads(other),
      )
      // An operation in a causal past must have taken effect, even if its client never learned the outcome.
      .map((other) => ({ ...other, outcome: 'ok' as const }));
    const byId = new Map(rows.map((each) => [each.id, each]));
    const originalOf = ({ id }: Row): Row => byId.get(id) as Row;
    const explained = tryOrders(past, {
      precedes: (a, b) => causalOrder.before(originalOf(a), originalOf(b)),
    });
    if (explained === false) return false;
    if (explained === undefined) all = undefined;
  }
  return all;
}

function withoutReads(row: Row): Row {
  return { ...row, steps: row.steps.filter(({ f }) => f === 'write' || f === 'append') };
}

/**
 * Checks the axioms of Biswas and Enea (2019). Suppose that a transaction reads a key from the write w. Every other
 * write to that key that the transaction had observed must then precede w. The history satisfies the level if these
 * constraints form no cycle.
 */
function satisfiesAxioms({ rows }: Counterexample, causalOrder: Causality, level: CausalLevel): boolean {
  const next = new Map<Row, Set<Row>>(
    rows.map((a) => [a, new Set(rows.filter((b) => causalOrder.session(a, b) || causalOrder.read(a, b)))]),
  );
  for (const reader of rows)
    for (const { step, position } of externalReads(reader)) {
      const from = rows.find((row) => row !== reader && wrote(row, step.key, step.value));
      for (const other of rows) {
        if (other === reader || other === from || !wrote(other, step.key)) continue;
        if (!mustPrecede(reader, position, other, causalOrder, level)) continue;
        if (step.value === NOTHING) return false;
        if (from) next.get(other)?.add(from);
      }
    }
  return !hasCycle(next);
}

function mustPrecede(
  reader: Row,
  position: number,
  other: Row,
  causalOrder: Causality,
  level: CausalLevel,
): boolean {
  if (level === 'CCv') return causalOrder.before(other, reader);
  if (level === 'read atomic') return causalOrder.session(other, reader) || causalOrder.read(other, reader);
  return externalReads(reader).some(
    ({ step, position: earlier }) =>
      earlier < position && step.value !== NOTHING && wrote(other, step.key, step.value),
  );
}

/**
 * Returns whether the graph has a cycle. It repeatedly removes the operations that have no predecessors, and checks
 * whether any remain.
 */
function hasCycle(next: ReadonlyMap<Row, ReadonlySet<Row>>): boolean {
  let remaining = [...next.keys()];
  for (;;) {
    const kept = remaining.filter((row) => remaining.some((before) => next.get(before)?.has(row)));
    if (kept.length === remaining.length) return remaining.length > 0;
    remaining = kept;
  }
}
