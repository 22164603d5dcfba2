import type { Mark } from 'knossos-js';
import type { SwarmTotals } from '../record/plan.ts';
import { recordedFaults } from '../record/recorded-faults.ts';
import type { SwarmTest } from './search.ts';

export const NO_TESTS: SwarmTotals = { tests: 0, undecided: 0, operations: 0, ok: 0, faults: {} };

/** The steps of scenarios that do what a fault does, by the name of that fault. Other such steps begin with that name. */
const STEPS: Readonly<Record<string, RegExp>> = {
  partition: /^cut /,
  slow: /^(hold|delay) /,
  'slow-disk': /^let syncs hang /,
  clock: /^(run the clock|let the \w+ clock jump) /,
  membership: /^ask \S+ to remove /,
};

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
  const steps = marks.filter(({ name, details }) => name === 'step' && scenarios.has(details?.['fault']));
  return [
    ...all.flatMap(({ name, evidence }) => (evidence.outcome === 'confirmed' ? name : [])),
    ...steps.map(
      ({ what }) => Object.keys(STEPS).find((name) => STEPS[name]?.test(what)) ?? what.replace(/ .*/s, ''),
    ),
  ];
}
