import type { Anomaly, Extent } from './checker.ts';

/**
 * Describes what happened to the items that a violation affected. It is either a phrase that works in both singular and
 * plural, such as `returned stale values`, or an object with both forms.
 */
export type Effect = string | Required<Pick<Extent, 'effect' | 'effectOnOne'>>;

/** Builds an effect in the passive voice. For example, `passive('lost')` gives `were lost` and `was lost`. */
export const passive = (words: string): Exclude<Effect, string> => ({
  effect: `were ${words}`,
  effectOnOne: `was ${words}`,
});

/**
 * Builds an {@link Extent}, which counts how many items (such as writes) a violation affected. The result is a list,
 * which is empty if nothing was affected, so that a checker can simply concatenate the results of several calls.
 */
export function extent(
  affected: number,
  total: number,
  of: string,
  effect: Effect,
  ...kinds: readonly string[]
): readonly Extent[] {
  const words = typeof effect === 'string' ? { effect } : effect;
  return affected > 0 ? [{ affected, total, of, ...words, ...(kinds.length > 0 && { kinds }) }] : [];
}

/**
 * Marks the counts in the given {@link Extent}s as lower bounds, meaning that the violation may have affected more than
 * the checker counted.
 */
export function atLeast(extents: readonly Extent[]): Extent[] {
  return extents.map((each) => ({ ...each, atLeast: true }));
}

/**
 * Computes a lower bound on the number of incorrect operations, for a checker that reports only some of its anomalies.
 * Every anomaly contains at least one incorrect operation, so this function counts anomalies that share no operations
 * with each other.
 */
export function extentOfExamples(examples: readonly Anomaly[], total: number, of: string): Extent[] {
  const included = new Set<number>();
  let disjoint = 0;
  for (const { operations } of examples) {
    if (operations.some((id) => included.has(id))) continue;
    for (const id of operations) included.add(id);
    disjoint++;
  }
  const areMissed = examples.every(({ chain = [] }) => chain.flatMap(({ missed }) => missed).length === 1);
  return atLeast(
    extent(
      disjoint,
      total,
      of,
      areMissed ? 'missed an earlier write' : passive(`inconsistent with other ${of}`),
    ),
  );
}

/**
 * Computes the extent of a violation by counting the anomalies of each kind, assuming that each anomaly affects one
 * thing, such as one read. `effects` maps each kind to a phrase such as `returned stale values`, and determines the
 * order of the result.
 */
export function extentsByKind(
  anomalies: readonly Anomaly[],
  total: number,
  of: string,
  effects: Readonly<Record<string, Effect>>,
): Extent[] {
  return Object.entries(effects).flatMap(([kind, effect]) =>
    extent(anomalies.filter((anomaly) => anomaly.kind === kind).length, total, of, effect, kind),
  );
}

/**
 * Attaches an example to the element of `extents` that counts lost data. The example is the `lost` anomaly with the
 * fewest operations. The counts themselves come from another checker.
 */
export function withExampleOfLoss(extents: readonly Extent[], anomalies: readonly Anomaly[]): Extent[] {
  const [example] = anomalies
    .filter(({ kind }) => kind === 'lost')
    .toSorted((a, b) => a.operations.length - b.operations.length);
  return extents.map((each) => (example && each.kinds?.includes('lost') ? { ...each, example } : each));
}

/**
 * A percentage is shown only if the total is at least this large. For a smaller total, it would suggest more precision
 * than there is.
 */
const FEWEST_FOR_PERCENT = 20;

/**
 * Describes the extent of a violation as a clause, such as `20 % of acknowledged writes were lost (1,645 of 8,411)`,
 * `3 of 12 acknowledged writes were lost` or `all 12 acknowledged writes were lost`.
 *
 * Returns `undefined` if only one thing could have been affected. A lower bound is given without a percentage, which
 * would suggest that the rest was unaffected.
 */
export function describeExtent({
  affected,
  total,
  of,
  effect,
  effectOnOne = effect,
  atLeast,
}: Extent): string | undefined {
  if (affected < 1 || total < 2) return undefined;
  if (affected >= total) return `all ${withCommas(total)} ${of} ${effect}`;
  const numbers = `${withCommas(affected)} of ${withCommas(total)}`;
  if (total >= FEWEST_FOR_PERCENT && !atLeast)
    return `${percent(affected / total)} of ${of} ${effect} (${numbers})`;
  return `${atLeast ? 'at least ' : ''}${numbers} ${of} ${affected === 1 ? effectOnOne : effect}`;
}

/**
 * Formats a fraction as `20 %`, `2.4 %` or `0.012 %`. The result is capped at `99 %`, so that a part never looks like
 * the whole.
 */
function percent(share: number): string {
  const value = 100 * share;
  if (value < 10) return `${Number(value.toPrecision(2))} %`;
  return `${Math.min(Math.round(value), 99)} %`;
}

function withCommas(n: number): string {
  return String(n).replace(/\B(?=(\d{3})+$)/g, ',');
}
