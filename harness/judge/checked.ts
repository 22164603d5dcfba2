import type { Anomaly, History, Verdict } from 'knossos-js';
import { examplesOf, withOriginalIds } from 'knossos-js/authoring';
import { passive, withDecisiveAppends } from 'knossos-js/results';
import type { Counterexample, ShownOperation } from '../record/result.ts';
import { mostTelling, shownOf, withRejectedWrite } from './counterexample.ts';
import { finalReadsDiffer, lostWrites } from './lost-writes.ts';
import { recordedFaults } from '../record/recorded-faults.ts';
import { annotationsNamed, type Annotation } from '../record/annotations.ts';
import { quotesIn, reportOf } from '../record/node-reports-check.ts';
import { masked } from '../support/secrets.ts';

/**
 * A checker's verdict, together with the anomaly to show in the report. The anomaly's operations are included, so the
 * caller does not need the history.
 */
export interface Checked {
  readonly verdict: Verdict;
  readonly shown?: Omit<Counterexample, 'checker' | 'faults'>;
  /** True if the checker deferred checking the other isolation levels. See {@link Verdict.isMapDeferred}. */
  readonly isMapDeferred?: boolean;
}

/** The maximum number of anomalies per check in `result.json`. The others can still be found in the history. */
const MAX_ANOMALIES = 200;

/** Returns the anomalies to keep in a result. If there are too many, those that remain cover all kinds and times. */
export function withinLimit(anomalies: readonly Anomaly[]): readonly Anomaly[] {
  if (anomalies.length <= MAX_ANOMALIES) return anomalies;
  const kinds = [...Map.groupBy(examplesOf(anomalies), ({ kind }) => kind).values()];
  const share = Math.max(1, Math.floor(MAX_ANOMALIES / kinds.length));
  return kinds
    .flatMap((all) => all.filter((_, i) => (i * share) % all.length < share))
    .slice(0, MAX_ANOMALIES);
}

/**
 * Prepares a verdict for the result. Adds the operations to show, and removes the parts whose size grows with the
 * history.
 *
 * @param ids the ids by which the result must refer to the operations, if `history` is part of a longer one
 */
export function checkedOf(
  found: Verdict,
  history: History,
  annotations: readonly Annotation[],
  ids?: Int32Array,
): Checked {
  const [verdict, loss] = withLostWrites(found, history, annotations);
  const reported = annotationsNamed(annotations, 'violation').flatMap((annotation) =>
    quotesIn(reportOf(annotation)),
  );
  const chosen =
    verdict.valid === false
      ? (loss ?? mostTelling(verdict, history, recordedFaults(annotations), reported))
      : undefined;
  const anomaly = chosen && withRejectedWrite(withDecisiveAppends(chosen, history), history);
  // A valid verdict includes an ordering of all operations as its proof. Drop it, because it is as long as the history
  // and can be recomputed.
  const { proof: _, order: __, ...brief } = verdict as Verdict & { readonly order?: unknown };
  const { isMapDeferred, anomalies, ...rest } = ids ? withOriginalIds(brief, ids) : brief;
  const kept = withinLimit(anomalies).map(inBrief);
  return {
    verdict: {
      ...rest,
      anomalies: kept,
      ...(rest.allowed && { allowed: withinLimit(rest.allowed).map(inBrief) }),
      ...(kept.length < anomalies.length && { facts: { ...rest.facts, anomalies: anomalies.length } }),
    },
    ...(isMapDeferred && verdict.valid === true && { isMapDeferred }),
    ...(anomaly && { shown: withIds(shownOf(anomaly, history), ids) }),
  };
}

function withIds(shown: NonNullable<Checked['shown']>, ids: Int32Array | undefined): Checked['shown'] {
  if (ids === undefined) return shown;
  const { anomaly, operations, longestOrder } = shown;
  const renumbered = (one: ShownOperation): ShownOperation => ({ ...one, id: ids[one.id] as number });
  const { anomalies } = withOriginalIds({ checker: '', valid: false, anomalies: [anomaly], facts: {} }, ids);
  const last = longestOrder?.last.map((one) => ({ ...one, operation: renumbered(one.operation) })) ?? [];
  return {
    ...shown,
    anomaly: anomalies[0] as Anomaly,
    operations: operations.map(renumbered),
    ...(longestOrder && { longestOrder: { ...longestOrder, last } }),
  };
}

/** Says why a worker thread has no answer. */
export interface WorkerFailure {
  readonly failed: string;
  /** True if the task threw an error, as opposed to running out of time or memory. */
  readonly hasThrown?: true;
}

/** Returns the result of a checker that crashed, or that had to be stopped. */
export const withoutResult = (checker: string, { failed, hasThrown }: WorkerFailure): Checked => ({
  verdict: {
    checker,
    valid: 'unknown',
    reason: masked(failed),
    ...(hasThrown && { isSuspicious: true }),
    anomalies: [],
    facts: {},
  },
});

/** Returns an anomaly without the details that only the counterexample needs. */
function inBrief(anomaly: Anomaly): Anomaly {
  const { longestOrder: _, canBe: __, explanationParts: ___, summaryParts: ____, cycle, ...brief } = anomaly;
  return { ...brief, ...(cycle && { cycle: cycle.map(({ reasonParts: _parts, ...edge }) => edge) }) };
}

/**
 * Corrects what a verdict says about lost writes, and returns an example of a loss if there is one.
 *
 * If registers returned stale values because writes were lost permanently, the loss is added as the verdict's most
 * severe effect. Checkers cannot detect this themselves, because they do not know when the faults were healed. The example
 * becomes one of the anomalies, so that a known stale read does not hide it.
 *
 * Checkers also call an element of a set or list lost if the last read did not return it, although another node may
 * still have it. If the final reads disagree, the description is therefore changed to say "on some or all nodes".
 */
function withLostWrites(
  verdict: Verdict,
  history: History,
  annotations: readonly Annotation[],
): readonly [verdict: Verdict, example?: Anomaly | undefined] {
  const { extents = [] } = verdict;
  const ofElements = extents.find(({ kinds, comparesNodes }) => kinds?.includes('lost') && !comparesNodes);
  if (ofElements && finalReadsDiffer(history, annotations)) {
    const { effect, effectOnOne = effect } = ofElements;
    const where = 'on some or all nodes';
    const partial = { ...ofElements, effect: `${effect} ${where}`, effectOnOne: `${effectOnOne} ${where}` };
    return [
      { ...verdict, extents: extents.map((one) => (one === ofElements ? partial : one)) },
      ofElements.example,
    ];
  }
  if (!extents.some(({ kinds }) => kinds?.includes('lost write'))) return [verdict, ofElements?.example];
  const { lost, acknowledged, example } = lostWrites(history, annotations);
  if (example === undefined) return [verdict];
  const loss = { affected: lost.length, total: acknowledged, of: 'acknowledged writes', ...passive('lost') };
  const counted = { ...loss, atLeast: true, kinds: [example.kind] };
  return [
    { ...verdict, anomalies: [...verdict.anomalies, example], extents: [counted, ...extents] },
    example,
  ];
}
