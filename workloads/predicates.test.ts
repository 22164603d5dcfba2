import type { Key } from 'knossos-js';
import predicates, { type PredicateOps, type PredicateStep } from './predicates.ts';
import { workloadConformance } from './testing/conformance.ts';
import type { Reference } from './testing/simulate.ts';

/** Tables whose selects miss the rows of the last `behind` other transactions. */
function tables(behind: number): Reference<PredicateOps> {
  const all = new Map<Key | undefined, (readonly [string, number])[]>();
  return (key, _, input) => {
    const rows = all.get(key) ?? [];
    all.set(key, rows);
    const visible = rows.slice(0, Math.max(0, rows.length - behind));
    return (input as readonly PredicateStep[]).map((step) => {
      if (step[0] === 'rp')
        return [
          'rp',
          step[1],
          Object.fromEntries(visible.filter(([, value]) => value % step[1][1] === step[1][2])),
        ];
      for (const list of [rows, visible]) list.push([step[1], step[2]]);
      return step;
    });
  };
}

workloadConformance(predicates, {
  operations: 400,
  reference: () => tables(0),
  mistakes: { 'transactions read snapshots': () => tables(1) },
});
