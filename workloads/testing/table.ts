import type { PredicateStep } from '../predicates.ts';

/**
 * Executes one step of a transaction of the workload `predicates`. A select reads from `index` rather than from `rows`.
 * By default, the two are consistent.
 */
export function executeStep(
  step: PredicateStep,
  rows: Map<string, number>,
  index: Iterable<readonly [row: string, value: number]> = rows,
): PredicateStep {
  if (step[0] === 'r') return ['r', step[1], rows.get(step[1]) ?? null];
  if (step[0] === 'rp') {
    const [, divisor, remainder] = step[1];
    return [
      'rp',
      step[1],
      Object.fromEntries([...index].filter(([, value]) => value % divisor === remainder)),
    ];
  }
  if (step[0] === 'delete') rows.delete(step[1]);
  else rows.set(step[1], step[2]);
  return step;
}
