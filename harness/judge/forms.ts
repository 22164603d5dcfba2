/** Relates a violation to the forms in which the clients performed their operations. See {@link Call.form}. */
import type { History } from 'knossos-js';
import { lowerBound } from '../support/lower-bound.ts';
import type { ReadHistory } from '../record/annotations.ts';
import { leaves } from '../record/leaves.ts';
import type { Counterexample, Result } from '../record/result.ts';

/** A form is suspect if the probability is below this that it, or another form, occurs in every anomaly by chance. */
const SIGNIFICANCE = 0.01;

/** Adds to a result's counterexample which forms its operations used, and which forms all anomalies have in common. */
export function withForms(result: Result, { history, forms }: ReadHistory): Result {
  const { counterexample } = result;
  if (counterexample === undefined || forms === undefined) return result;
  const ofOperation = formsOfOperations(history, forms);
  const used = new Set(counterexample.operations.flatMap(({ id }) => ofOperation.get(id) ?? []));
  if (used.size === 0) return result;
  const anomalies = leaves(result.checks).flatMap((check) => check.anomalies.map((one) => one.operations));
  const suspects = suspectForms(history, ofOperation, anomalies);
  return {
    ...result,
    counterexample: { ...counterexample, forms: { used: [...used].toSorted(), suspects } },
  };
}

/** Maps the id of each operation that has forms to their names. */
function formsOfOperations(
  { length, process, call }: History,
  forms: NonNullable<ReadHistory['forms']>,
): Map<number, readonly string[]> {
  const idsOf = Map.groupBy(Array(length).keys(), (id) => process[id] as number);
  const found = new Map<number, readonly string[]>();
  for (const [index, { process: one, names }] of forms) {
    const ids = idsOf.get(one) ?? [];
    const id = ids[lowerBound(0, ids.length, (i) => (call[ids[i] as number] as number) <= index) - 1];
    if (id !== undefined) found.set(id, names);
  }
  return found;
}

/**
 * Returns the forms that occur in every anomaly, although they are too rare for that to be a coincidence. Only anomalies
 * without a common operation count as separate evidence. Each operation is compared with the others of the same name.
 *
 * @param anomalies the ids of the operations of each anomaly
 */
export function suspectForms(
  { length, f }: Pick<History, 'length' | 'f'>,
  ofOperation: ReadonlyMap<number, readonly string[]>,
  anomalies: readonly (readonly number[])[],
): NonNullable<Counterexample['forms']>['suspects'] {
  const all = anomalies.filter((ids) => ids.length > 0);
  const seen = new Set<number>();
  const separate = all
    .toSorted((a, b) => a.length - b.length)
    .filter((ids) => ids.every((id) => !seen.has(id)) && ids.every((id) => seen.add(id)));
  const totals = new Map<number | undefined, number>();
  for (let id = 0; id < length; id++) totals.set(f[id], (totals.get(f[id]) ?? 0) + 1);
  const names = new Set(ofOperation.values().flatMap((some) => some));
  return [...names].flatMap((name) => {
    const uses = (id: number): boolean => ofOperation.get(id)?.includes(name) === true;
    if (!all.every((ids) => ids.some(uses))) return [];
    const users = [...ofOperation.keys()].filter(uses);
    const byName = Map.groupBy(users, (id) => f[id]);
    const shareLike = (id: number): number => (byName.get(f[id])?.length ?? 0) / (totals.get(f[id]) ?? 1);
    const chance = separate.reduce(
      (product, ids) => product * (1 - ids.reduce((none, id) => none * (1 - shareLike(id)), 1)),
      1,
    );
    return chance * names.size < SIGNIFICANCE
      ? { name, anomalies: all.length, share: users.length / length }
      : [];
  });
}
