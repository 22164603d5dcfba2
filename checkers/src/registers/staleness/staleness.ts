import type { Anomaly, CheckContext, Checker, Extent, Verdict } from '../../checker.ts';
import { extent } from '../../extent.ts';
import type { History } from '../../history.ts';
import { Budget, whyUnknown } from '../../tools/budget.ts';
import { judgeComparisons, registersOf } from '../regular/compare-and-sets.ts';
import {
  linearizableVerdict,
  withRefusalsAsReads,
  withSuccessesAsReads,
} from '../regular/comparisons-as-reads.ts';
import { unexplainedRead } from '../regular/explain.ts';
import { select } from '../../history/table.ts';
import { Evidence } from './evidence.ts';
import { figures } from './figures.ts';
import { isViolated, measure, type Measurements, type StalenessLimits } from './measure.ts';
import { examplesAmong, verdictFrom } from '../../verdict-from.ts';
import { defineChecker } from '../../define-checker.ts';
import { CAS_REGISTER } from '../../linearizable/models/register.ts';

/**
 * # Staleness
 *
 * Non-overlapping quorums, gossiping replicas and caches do not provide linearizable registers. This checker measures
 * how far they deviate in two ways, and can enforce an upper limit on either:
 *
 * - *k-atomic* (Aiyer, Alvisi and Bazzi, 2005): some order of all operations respects real time, and in it every read
 *   returns one of the last k values written. 1-atomic is the same as linearizable.
 * - *Δ-atomic* (Golab, Li and Shah, 2011): the history is linearizable if every read is assumed to have begun Δ
 *   earlier.
 *
 * ```
 * write 1  |───|
 * write 2        |───|
 * write 3              |───|
 * read → 1           ◂────── Δ ──────|───|          2 versions behind: 3-atomic
 * ```
 *
 * If every value is written at most once per key, the checker determines Δ exactly, as well as whether k is 1 or 2, and
 * how far each read was behind in versions and in time. For larger k, the stalest read gives a lower bound and an order
 * of the writes gives an upper bound, and the two are usually equal. If values repeat, all results are lower bounds.
 *
 * A compare-and-set counts as a read and a write (see compare-and-sets.ts), which are atomic only for k = 1 and Δ = 0.
 * Rejected compare-and-sets are excluded from the measurements.
 */
export interface StalenessOptions {
  /** Requires every read to return one of the last `k` values. By default, k is only measured. */
  readonly k?: number;
  /** Requires the staleness Δ to be at most this many milliseconds. By default, Δ is only measured. */
  readonly deltaMs?: number;
  /** The initial value of each register. The default is `null`. */
  readonly initial?: unknown;
}

/**
 * Measures how stale reads are, in versions and in time, and produces a histogram of each. It also enforces the limits
 * `k` and `deltaMs` if they are given. A read of a value that had not been written is always a violation. It takes O(n
 * log n) time.
 */
export function staleness(options: StalenessOptions = {}): Checker {
  const { k = Infinity, deltaMs = Infinity, initial = null } = options;
  if (!(k >= 1 && (k === Infinity || Number.isInteger(k))))
    throw new RangeError(`k must be a positive integer, not ${k}`);
  if (!(deltaMs >= 0))
    throw new RangeError(`deltaMs must be a non-negative number of milliseconds, not ${deltaMs}`);
  const limits = { k, deltaMs, initial };
  return defineChecker({
    name: nameOf(limits),
    id: 'staleness',
    operations: CAS_REGISTER,
    hasInitialValue: true,
    bytesPerOperation: 150,
    isSafety: true,
    check: (history, context) => checkWithComparisons(history, limits, context),
  });
}

function checkWithComparisons(history: History, limits: StalenessLimits, context: CheckContext): Verdict {
  const registers = [...registersOf(history, limits.initial, limits)];
  const { judged, anomalies: wrong, extents } = judgeComparisons(registers);
  const judge = (part: History): Verdict => check(part, limits, context, judged > 0);
  if (judged === 0) return judge(history);
  const checker = nameOf(limits);
  const disproves = ['linearizable', ...(hasLimit(limits) ? [checker] : [])];
  if (wrong.length > 0) {
    const verdict = judge(history);
    return verdictFrom(checker, {
      facts: verdict.facts,
      anomalies: [...verdict.anomalies, ...wrong],
      disproves,
      extents: [...(verdict.extents ?? []), ...extents],
    });
  }
  const verdict = withSuccessesAsReads(registers, judge);
  if (verdict.valid === false || !hasLimit(limits)) return verdict;
  const {
    valid,
    anomalies: found,
    extents: affected,
    reason,
  } = linearizableVerdict(history, limits.initial, context);
  if (valid === true || limits.k === 1 || limits.deltaMs === 0) {
    const { facts, histograms } = verdict;
    return verdictFrom(checker, {
      anomalies: found,
      reason,
      disproves,
      extents: affected,
      facts,
      histograms,
    });
  }
  return verdict.valid === true ? withRefusalsAsReads(registers, verdict, judge, context) : verdict;
}

function hasLimit({ k, deltaMs }: StalenessLimits): boolean {
  return k < Infinity || deltaMs < Infinity;
}

function check(
  history: History,
  limits: StalenessLimits,
  context: CheckContext,
  hasComparisons: boolean,
): Verdict {
  const budget = new Budget(context);
  const measurements = measure(history, limits, budget);
  const checker = nameOf(limits);
  if (!measurements)
    return verdictFrom(checker, {
      reason: whyUnknown(budget.reached()),
      facts: { operations: history.length },
    });
  const violated = isViolated(measurements);
  return verdictFrom(checker, {
    anomalies: violated ? anomalies(history, measurements, limits, context) : [],
    reason: missingEvidence(measurements, limits, hasComparisons),
    disproves: ['linearizable', ...(hasLimit(limits) ? [checker] : [])],
    extents: violated ? extentsOf(measurements, limits) : [],
    ...figures(measurements),
  });
}

/** Measures the extent of a violation by counting the reads that, taken individually, are too stale. */
function extentsOf(
  { versions, ages, tooManyVersions, tooLong }: Measurements,
  { k, deltaMs }: StalenessLimits,
): Extent[] {
  const { reads, unexplained } = versions;
  const isTooOld = (row: number): boolean => ages.behind[row] >= k || ages.nanoseconds[row] > deltaMs * 1e6;
  const tooOld = ages.behind.reduce((sum, _, row) => sum + (isTooOld(row) ? 1 : 0), 0);
  return [
    ...extent(unexplained.length, reads, 'reads', 'returned values that had not been written'),
    ...extent(tooOld, reads, 'reads', 'returned values older than allowed'),
    ...extent(
      new Set([...tooManyVersions, ...tooLong]).size,
      versions.steps.history.keys.length,
      'keys',
      'returned values older than allowed',
    ),
  ];
}

function anomalies(
  history: History,
  measurements: Measurements,
  limits: StalenessLimits,
  context: CheckContext,
): Anomaly[] {
  const { versions, bounds, tooManyVersions, tooLong } = measurements;
  const evidence = new Evidence(measurements, {
    isBroken: (rows, behind) => {
      const part = measure(select(history, rows), limits, new Budget(context));
      if (part === undefined || !isViolated(part)) return false;
      return behind === undefined || part.ages.behind.some((missed) => missed >= behind);
    },
    outOfTime: () => context.now() > context.deadline,
  });
  // Keys are numbered from 1 here. A key without a stale read is placed at its last operation.
  const lastRows = new Int32Array(bounds.stalest.length);
  for (const [row, key] of versions.steps.history.key.entries()) lastRows[key + 1] = row;
  const rowsOf = (key: number): number[] => [bounds.stalest[key] >= 0 ? bounds.stalest[key] : lastRows[key]];
  return [
    ...examplesAmong(versions.unexplained, (row) => [row]).flatMap(
      (row) => unexplainedRead(versions.steps, versions.positions, row) ?? [],
    ),
    ...examplesAmong(tooManyVersions, rowsOf).map((key) => evidence.ofVersions(key, limits.k)),
    ...examplesAmong(tooLong, rowsOf).map((key) => evidence.ofTime(key, limits.deltaMs)),
  ];
}

function missingEvidence(
  { versions, bounds, delta, undecided }: Measurements,
  { k }: StalenessLimits,
  hasComparisons: boolean,
): string | undefined {
  if (versions.reads === 0 && !hasComparisons)
    return 'no read succeeded, so no violation could be observed; read during writes';
  const [key] = undecided;
  if (key === undefined) return undefined;
  if (!versions.exact[key])
    return `${undecided.length} keys have values that were written more than once, so reads do not identify versions, and k and Δ are only lower bounds; make written values unique`;
  if (Number.isNaN(delta[key]))
    return 'the history has no timestamps, and some keys are not linearizable; record timestamps, or check k instead';
  return `k = ${k} is undecided for ${undecided.length} keys: the first of them needs at least ${bounds.low[key]} and at most ${bounds.high[key]}; try a larger k, or deltaMs`;
}

function nameOf({ k, deltaMs }: StalenessLimits): string {
  const promises = [
    ...(k < Infinity ? [`${k}-atomic`] : []),
    ...(deltaMs < Infinity ? [`${deltaMs} ms-atomic`] : []),
  ];
  return promises.length > 0 ? promises.join(', ') : 'staleness';
}
