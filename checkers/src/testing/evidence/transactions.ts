import type { Anomaly } from '../../checker.ts';
import { FAMILIES, forbids, type AnomalyClass, type Requirement } from '../../transactions/levels.ts';
import { findCausalityErrorIn } from './causal.ts';
import { causality } from './causality.ts';
import { classifyCycle } from './cycle.ts';
import { counterexampleOf } from './counterexample.ts';
import { hasLostUpdate, missesObservedAppend, phenomena } from './phenomena.ts';
import type { PlainHistory } from './plain-history.ts';
import { precedenceOf, tryOrders } from './try-orders.ts';

/**
 * Verifies that the transactions of an anomaly violate an isolation requirement, regardless of the rest of the history.
 * There are three possible proofs: the transactions' reads show the violation directly, the history supports every edge
 * of a cycle, or no order explains the reads. Returns `undefined` if the violation is proven, and an error message
 * otherwise.
 */
export function findEvidenceError(
  history: PlainHistory,
  anomaly: Anomaly,
  requirement: Requirement,
): string | undefined {
  const example = counterexampleOf(history, anomaly.operations);
  if (typeof example === 'string') return example;
  const forbidden = (kind: AnomalyClass): boolean => forbids(requirement.class, kind);
  if (anomaly.cycle) {
    const cycle = classifyCycle(anomaly.cycle, example.originalRows);
    if (typeof cycle === 'string') return `${anomaly.kind}: ${cycle}`;
    if (FAMILIES.indexOf(cycle.family) > FAMILIES.indexOf(requirement.family) || !forbidden(cycle.class))
      return `the checked level does not forbid the ${anomaly.kind}`;
    if (cycle.family === 'realtime' && !history.timed) return 'the history has no timestamps';
  }
  if ([...phenomena(example)].some(forbidden)) return undefined;
  if (forbidden('lost update') && hasLostUpdate(example)) return undefined;
  if (!anomaly.cycle && forbidden('non-monotonic')) {
    const thereafter = requirement.class === 'non-monotonic';
    if (missesObservedAppend(example, thereafter)) return undefined;
    const level = thereafter ? 'read committed' : 'read atomic';
    const error = findCausalityErrorIn(example, anomaly, level, causality(example, true));
    if (!error || !forbidden('single')) return error;
  }
  if (requirement.class === 'any' || requirement.class === 'fork') {
    const explained = tryOrders(example.rows, {
      precedes: precedenceOf(requirement.family, example.rows),
      snapshot: requirement.class === 'fork',
    });
    if (explained === false) return undefined;
    if (explained) return `the operations of the ${anomaly.kind} have a legal order`;
  }
  return anomaly.cycle ? undefined : `the operations of the ${anomaly.kind} do not prove a violation`;
}
