import type { SwarmTotals } from '../record/plan.ts';
import { recordedFaults } from '../record/recorded-faults.ts';
import type { SwarmTest } from './search.ts';
import { marksNamed, type Mark } from '../record/marks.ts';

export const NO_TESTS: SwarmTotals = { tests: 0, undecided: 0, operations: 0, ok: 0, faults: {} };

/** The totals with one more test. */
export function withTest(
  totals: SwarmTotals,
  { result, marks, faultKinds }: Pick<SwarmTest, 'result' | 'marks' | 'faultKinds'>,
): SwarmTotals {
  const faults = { ...Object.fromEntries(faultKinds.map((name) => [name, 0])), ...totals.faults };
  for (const name of faultsIn(marks)) if (Object.hasOwn(faults, name)) faults[name] = (faults[name] ?? 0) + 1;
  return {
    tests: totals.tests + 1,
    undecided: totals.undecided + Number(result.verdict !== 'pass'),
    operations: totals.operations + result.metrics.operations,
    ok: totals.ok + result.metrics.ok,
    faults,
  };
}

/** The name of each confirmed fault, and for each step of a scenario that of the fault which it stands for. */
function faultsIn(marks: readonly Mark[]): readonly string[] {
  const all = recordedFaults(marks);
  const scenarios = new Set<unknown>(all.flatMap(({ name, isScenario }) => (isScenario ? name : [])));
  const steps = marksNamed(marks, 'step').filter(({ details }) => scenarios.has(details?.fault));
  return [
    ...all.flatMap(({ name, evidence }) => (evidence.outcome === 'confirmed' ? name : [])),
    ...steps.flatMap(({ details }) => details?.actsAs ?? []),
  ];
}
