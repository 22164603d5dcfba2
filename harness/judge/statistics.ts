import type { History, Operations, Verdict } from 'knossos-js';
import { errorLine } from '../support/inspect-error.ts';
import { lowerBound } from '../support/lower-bound.ts';
import type { ModelName } from 'knossos-js';
import { FAIL, OK, explained, explanationOf, phrase, type Explained } from 'knossos-js/results';
import type { Plan } from '../record/plan.ts';
import { operationsIn, type Sample } from '../record/long/sample.ts';
import { mainPhase } from '../record/main-phase.ts';
import { nthSmallest } from '../record/nth-smallest.ts';
import type { Metrics, Result } from '../record/result.ts';
import type { RequiredEvent, RunSize, Workload } from '../workload.ts';
import { unavailableIn, type UnavailableOperations } from './availability.ts';
import { sessionMetrics } from './session-metrics.ts';
import { countWithoutEvaluations } from './evaluations.ts';
import { describeStops, recordedCrashes, type RecordedCrash } from './crashes.ts';
import { judgeErrors, type JudgedErrors } from './judge-errors.ts';
import { overloadIn, type Overload } from './overload.ts';
import { healthOf, type Health } from './health.ts';
import { coverageOf, overlapping, type Coverage } from './coverage.ts';
import { endStateOf, type EndState } from './end-state.ts';
import { recordedFaults, injectedFaults, type RecordedFault } from '../record/recorded-faults.ts';
import { recordedVersions } from '../record/recorded-versions.ts';
import { moment } from './operation-phrases.ts';
import {
  annotationsNamed,
  phaseAnnotation,
  type Annotation,
  type AnnotationNamed,
} from '../record/annotations.ts';
import { stallMetrics } from './stalls.ts';
import { reportOf } from '../record/node-reports-check.ts';

/** Facts about a run that do not depend on a consistency model. */
export interface HistoryStatistics {
  readonly metrics: Omit<Metrics, 'checkMs'>;
  readonly keys: number;
  readonly coverage: Coverage;
  readonly health: Health;
  /** The errors of operations that count against the system. It is absent for a history file of unknown origin. */
  readonly judgedErrors?: JudgedErrors;
  /**
   * What the final phase observed. It is absent for a history file of unknown origin, and for workloads with properties
   * or callbacks, whose checkers examine the final state themselves.
   */
  readonly endState?: EndState | undefined;
  /** The operations that did not succeed in time. It is set only if the plan requires a certain availability. */
  readonly unavailable?: UnavailableOperations;
  /** The largest number of operations that were in progress at the same time. */
  readonly concurrency: number;
  readonly faults: readonly RecordedFault[];
  readonly sometimes: readonly Sometimes[];
  /** For a workload that stores no data, the reason why. See {@link Workload.storesNothing}. */
  readonly storesNothing?: string | undefined;
  /** The position at which the history is truncated in the middle of a line, if Labrys was killed while writing it. */
  readonly torn?: { readonly line: number; readonly bytes: number };
  /** The reason that the run did not complete, if the history records one. */
  readonly cutShort?: CutShort;
  /**
   * The phases that were started, followed by `end` if the run completed. The list is empty if the history records no
   * phases.
   */
  readonly phases: readonly AnnotationNamed<'phase'>['what'][];
  readonly crashes: readonly RecordedCrash[];
  /** Sentences that describe the deliberate stops that a fault excuses. */
  readonly stops?: readonly string[];
  /** Whether a client program failed or missed a deadline during the run. */
  readonly hasFailedClient?: boolean;
  readonly lastOutput?: Result['lastOutput'];
  readonly versions?: Result['versions'];
  /** The violations that were detected during the run itself, rather than by checking the history. */
  readonly violations: readonly RecordedViolation[];
  /**
   * The checks that were performed during the run and found no violation. Each of them either passed or gave no result.
   */
  readonly checked: readonly Verdict[];
  /** The operation errors that the user can probably fix, such as `174 × read: status 404`. */
  readonly errors: readonly string[];
  /** Descriptions of the periods in which Labrys was too busy to record precise timestamps. */
  readonly coarse: readonly string[];
  readonly overload?: Overload | undefined;
  /**
   * The beginning of a simulated run is rerun to check that it is deterministic. If the two runs diverged, this
   * describes the first event that differed.
   */
  readonly unrepeatable?: string | undefined;
}

/**
 * Records whether a required event occurred in the run. Without that event, the run is inconclusive. See
 * {@link Workload.sometimes}.
 */
interface Sometimes {
  readonly what: string;
  readonly seen: boolean;
  /** The error that made it impossible to determine whether the event occurred. */
  readonly reason?: string;
  readonly hint?: string | undefined;
  readonly isBadNews?: true;
}

interface RecordedViolation extends Explained {
  /** The name of the check that was violated, such as `reports of the nodes`. */
  readonly check: string;
  readonly kind: string;
}

/**
 * The reason that a run did not complete. The verdict of a `failed` run is `could-not-run` unless it found a violation,
 * whereas an `interrupted` run merely has less evidence.
 */
export interface CutShort {
  readonly why: 'failed' | 'interrupted';
  /**
   * The explanation. It consists of complete sentences if the run failed, and of a clause without a final period if it
   * was interrupted.
   */
  readonly message: string;
  /** True if the system's client has a bug, in which case a violation would prove nothing. */
  readonly faultyClient?: boolean;
  /** The node that failed, along with the last lines of its output. */
  readonly output?: { readonly node: string; readonly lastLines: readonly string[] };
}

/** The result of each required event, by its description. */
export type SeenEvents = Readonly<Record<string, ReturnType<RequiredEvent<Operations>>>>;

/** The statistics of a long history that a sample of it cannot show. */
export interface ExactStatistics extends Pick<HistoryStatistics, 'concurrency' | 'endState'> {
  readonly keys: Coverage['keys'];
  readonly isolated: Health['isolated'];
  readonly seen: SeenEvents;
}

/** Computes the statistics of a run. If `history` is a sample, `exact` must be given. */
export function statistics<Options>(
  history: Sample,
  annotations: readonly Annotation[],
  workload: Pick<
    Workload<Operations, Options>,
    'sometimes' | 'optional' | 'reads' | 'checkers' | 'storesNothing' | 'callbacks' | 'ignoreLateAnswers'
  >,
  options: Options,
  {
    nodes,
    clients,
    requires,
    phases,
    deadlineMs = Infinity,
  }: Pick<Plan, 'nodes' | 'clients' | 'requires'> & Partial<Plan>,
  models: readonly ModelName[] = [],
  exact?: ExactStatistics,
): HistoryStatistics {
  const found = statisticsOfFile(history, annotations, phases?.[0]?.seconds);
  const leftOut = annotationsNamed(annotations, 'left out').map(({ what }) => what);
  const untested = leftOut.filter((f) => !workload.optional?.includes(f));
  const events = requiredEvents(
    workload,
    options,
    models,
    { nodes, clients, requires },
    annotations,
    found.faults,
  );
  const health = healthOf(history, annotations, found.faults, {
    nodes,
    reads: workload.reads,
    needsMajority: workload.checkers(options, models).some(({ needsCoordination }) => needsCoordination),
    electionSeconds: requires.electionSeconds ?? 5,
    loadSeconds: phases?.[0]?.seconds,
    perSecond: phases?.[0]?.perSecond,
  });
  return {
    ...found,
    errors: [...found.errors, ...untested.map((f) => `${f} was not tested: the client has no method for it`)],
    judgedErrors: judgeErrors(history, annotations, { deadlineMs, requires }, workload),
    health: exact && health.isolated ? { ...health, isolated: exact.isolated } : health,
    ...(exact && { keys: exact.keys.invoked, coverage: { ...found.coverage, keys: exact.keys } }),
    metrics: { ...found.metrics, ...stallMetrics(annotations, health) },
    ...(requires.availability !== undefined && {
      unavailable: {
        ...unavailableIn(history, deadlineMs),
        total: countWithoutEvaluations(history, annotations),
      },
    }),
    endState:
      requires.hasProperties || workload.callbacks
        ? undefined
        : exact
          ? exact.endState
          : endStateOf(history, workload.reads, phaseAnnotation(annotations, 'final')?.time ?? Infinity),
    concurrency: exact?.concurrency ?? concurrencyOf(history),
    storesNothing: workload.storesNothing,
    sometimes: Object.entries(events).map(([what, seen]) => ({
      ...evaluate(what, () => Boolean(exact ? exact.seen[what] : seen(history))),
      hint: seen.hint,
      ...(seen.isBadNews && { isBadNews: true }),
    })),
  };
}

/** Returns the events that must occur in a run. See {@link Workload.sometimes}. */
export function requiredEvents<Options>(
  workload: Pick<Workload<Operations, Options>, 'sometimes'>,
  options: Options,
  models: readonly ModelName[],
  { nodes, clients, requires }: Pick<Plan, 'nodes' | 'clients' | 'requires'>,
  annotations: readonly Annotation[],
  faults: readonly RecordedFault[],
): Readonly<Record<string, RequiredEvent<Operations>>> {
  const size = { nodes: nodes.length, clients, kills: requires.limits?.evictions ? [] : killsOf(faults) };
  // A workload can have an option that is named after an operation, and sets how often it is invoked. If the client
  // does not implement the operation, set that option to 0, so that the workload does not require the operation's
  // effects to be seen.
  const leftOut = annotationsNamed(annotations, 'left out').map(({ what }) => [what, 0] as const);
  return workload.sometimes?.({ ...options, ...Object.fromEntries(leftOut) }, size, models) ?? {};
}

/**
 * Returns the confirmed kills among the faults (see {@link RunSize.kills}). Graceful stops are excluded, because they
 * let a node save the state that it would lose in a kill.
 */
function killsOf(faults: readonly RecordedFault[]): NonNullable<RunSize['kills']> {
  return faults.flatMap(({ leaves, needs, evidence, from, to, steady, nodes }) => {
    const isKill = (leaves === 'dead' || leaves === 'restarted') && !needs?.includes('stop');
    const after = (leaves === 'dead' ? steady?.[0] : undefined) ?? to;
    return isKill && evidence.outcome === 'confirmed' && after !== undefined
      ? [[from * 1e9, after * 1e9, nodes] as const]
      : [];
  });
}

/**
 * Computes the statistics that are available for any history, even a file of unknown origin whose event numbers may
 * have gaps.
 */
export function statisticsOfFile(
  history: Sample,
  annotations: readonly Annotation[],
  loadSeconds = Infinity,
): Omit<HistoryStatistics, 'concurrency' | 'health'> {
  const faults = recordedFaults(annotations);
  const cutShort = recordedCutShort(annotations);
  const sessions = history.weights ? undefined : sessionMetrics(history);
  return {
    metrics: { ...metricsOf(history, annotations, faults), ...(sessions && { sessions }) },
    keys: history.keys.length,
    coverage: coverageOf(history, faults, (mainPhase(annotations)?.from ?? 0) / 1e9 + loadSeconds),
    faults,
    sometimes: [],
    cutShort,
    phases: annotationsNamed(annotations, 'phase').map(({ what }) => what),
    crashes: recordedCrashes(annotations),
    stops: describeStops(annotations),
    hasFailedClient: annotations.some(({ name }) => name === 'client failure' || name === 'client late'),
    lastOutput: lastOutputOf(annotations),
    versions: recordedVersions(annotations),
    violations: annotationsNamed(annotations, 'violation').map(recordedViolation),
    checked: annotationsNamed(annotations, 'checked').map(recordedCheck),
    errors: annotationsNamed(annotations, 'errors').map(({ what }) => what),
    coarse: annotationsNamed(annotations, 'coarse').map(({ what }) => what),
    overload: overloadIn(annotations),
    unrepeatable: annotationsNamed(annotations, 'unrepeatable')[0]?.what,
  };
}

/**
 * Returns the reason for an early end that the run recorded in an annotation. A `failed` annotation that has evidence
 * describes a fault rather than the run, so it is ignored.
 */
function recordedCutShort(annotations: readonly Annotation[]): CutShort | undefined {
  const annotation = annotationsNamed(annotations, 'failed', 'interrupted').findLast(
    (one) => one.name === 'interrupted' || one.details?.evidence === undefined,
  );
  return (
    annotation && {
      why: annotation.name,
      message: annotation.what,
      ...(annotation.details?.faultyClient && { faultyClient: true }),
    }
  );
}

const MAX_OUTPUTS = 3;

/**
 * Collects the last output of failed processes (see {@link Result.lastOutput}). Failures that differ only in names and
 * numbers are shown once.
 */
function lastOutputOf(annotations: readonly Annotation[]): Result['lastOutput'] {
  // A node that could not be restarted has been quoted with its crash.
  const crashed = annotationsNamed(annotations, 'crash').flatMap(({ nodes = [], details }) =>
    details?.isStarting ? nodes : [],
  );
  const withOutput = annotationsNamed(
    annotations,
    'crash',
    'stop',
    'client failure',
    'failed',
    'interrupted',
  ).filter(({ name, nodes, details }) =>
    name === 'stop' ? details?.release : name !== 'failed' || !crashed.includes(nodes?.[0] ?? ''),
  );
  const outputs = withOutput.flatMap(({ name, what, time, nodes, details }) => {
    const lines = details?.lastLines;
    if (lines === undefined || (name === 'failed' && lines.length === 0)) return [];
    // If the run failed, the heading above the node's output can be brief, because the verdict already gives the
    // reason.
    const { since = time, title = errorLine(lines) ?? name } = name === 'crash' ? (details ?? {}) : {};
    const heading = name === 'failed' ? `${nodes?.[0]} failed` : `At ${moment(since / 1e9)}, ${what}`;
    return [{ what: heading, lines, kind: title }];
  });
  const kinds = Map.groupBy(outputs, ({ kind }) => kind.replace(/\d+/g, '0'));
  const first = [...kinds.values()].flatMap((alike) => alike.slice(0, 1)).slice(0, MAX_OUTPUTS);
  return first.length === 0 ? undefined : first.map(({ what, lines }) => ({ what, lines }));
}

function recordedViolation(annotation: AnnotationNamed<'violation'>): RecordedViolation {
  const { check = 'violation', kind = 'violation', since, isSentence } = annotation.details ?? {};
  const [what, time] = [explanationOf(reportOf(annotation)), moment((since ?? annotation.time) / 1e9)];
  // If a violation has no start time (`since`), Labrys found it by waiting for an event that never occurred. Its
  // description may already end with a time, so put the timestamp at the start of the sentence.
  const sentence = isSentence
    ? phrase`${what} This happened at ${time}.`
    : since === undefined
      ? phrase`At ${time}, ${what}.`
      : phrase`${what}, at ${time}.`;
  return { check, kind, ...explained(sentence) };
}

function recordedCheck({
  what,
  details: { valid, reason, facts, ...doubts } = {},
}: AnnotationNamed<'checked'>): Verdict {
  const found = { checker: what, anomalies: [], facts: { ...facts } };
  return valid === true
    ? { ...found, valid }
    : { ...found, ...doubts, valid: 'unknown', reason: String(reason) };
}

function evaluate(what: string, seen: () => boolean): Sometimes {
  try {
    return { what, seen: seen() };
  } catch (error) {
    return { what, seen: false, reason: error instanceof Error ? error.message : String(error) };
  }
}

function metricsOf(
  history: Sample,
  annotations: readonly Annotation[],
  faults: readonly RecordedFault[],
): Omit<Metrics, 'checkMs'> {
  const { length, outcome, callTime, returnTime, weights } = history;
  const latencies = new Float64Array(length);
  let [ok, failed, unknown, last] = [0, 0, 0, 0];
  for (let id = 0; id < length; id++) {
    const result = outcome[id] as number;
    const from = callTime[id] as number;
    const to = returnTime[id] as number;
    if (result === OK) latencies[ok++] = (to - from) / 1e6;
    else if (result === FAIL) failed += weights?.[id] ?? 1;
    else unknown += weights?.[id] ?? 1;
    if (from > last) last = from;
    if (to > last && to !== Infinity) last = to;
  }
  const phase = mainPhase(annotations) ?? { from: length > 0 ? (callTime[0] as number) : 0, to: last };
  const main = { from: phase.from, to: Math.min(phase.to, last) };
  const operations = operationsIn(history);
  let inMain = 0;
  for (let id = 0; id < length; id++) {
    const time = callTime[id] as number;
    if (time >= main.from && time <= main.to) inMain += weights?.[id] ?? 1;
  }
  const took = latencies.subarray(0, ok);
  const quantile = (q: number): number => {
    if (weights)
      return weightedQuantile(
        took,
        weights.filter((_, id) => outcome[id] === OK),
        q,
      );
    return ok === 0 ? 0 : nthSmallest(took, Math.min(ok - 1, Math.floor(q * ok)));
  };
  const injected = injectedFaults(faults);
  return {
    operations,
    ok: operations - failed - unknown,
    failed,
    unknown,
    overlappedFaults: overlapping(
      history,
      injected.map(({ from, to = Infinity }) => [from, to]),
    ).reduce((sum, overlaps, id) => sum + overlaps * (weights?.[id] ?? 1), 0),
    faults: injected.length,
    faultsConfirmed: injected.filter(({ evidence }) => evidence.outcome === 'confirmed').length,
    ...(injected.length < faults.length && { faultsSkipped: faults.length - injected.length }),
    seconds: Math.max(last, annotations.at(-1)?.time ?? 0) / 1e9,
    operationsPerSecond: main.to > main.from ? Math.round((inMain / (main.to - main.from)) * 1e9) : 0,
    latencyMs: { p50: quantile(0.5), p99: quantile(0.99), max: quantile(1) },
  };
}

/** Returns the smallest value such that it and the values below it have more than the share `q` of the weight. */
function weightedQuantile(values: Float64Array, weights: Uint32Array, q: number): number {
  const total = weights.reduce((sum, weight) => sum + weight, 0);
  const sorted = values.toSorted();
  const weightUpTo = (limit: number): number =>
    weights.reduce((sum, weight, i) => ((values[i] as number) <= limit ? sum + weight : sum), 0);
  return sorted[lowerBound(0, sorted.length - 1, (i) => weightUpTo(sorted[i] as number) <= q * total)] ?? 0;
}

/**
 * Returns the largest number of operations that were in progress at the same time. The events must be numbered without
 * gaps. An operation with an unknown outcome is considered to end when its client gave up.
 */
function concurrencyOf({ length, call, return: returned, callTime, returnTime }: History): number {
  const events = length === 0 ? 0 : (call[length - 1] as number) + 1;
  /** Flags the events that are returns. Counting them in event order is faster than sorting the return times. */
  const isReturn = new Uint8Array(events);
  const givenUp: number[] = [];
  for (let id = 0; id < length; id++) {
    const at = returned[id] as number;
    if (at < events) isReturn[at] = 1;
    else if (at === NEVER && returnTime[id] !== Infinity) givenUp.push(returnTime[id] as number);
  }
  givenUp.sort((a, b) => a - b);
  let largest = 0;
  let [ended, event, next] = [0, 0, 0];
  for (let id = 0; id < length; id++) {
    for (const at = call[id] as number; event < at; event++) ended += isReturn[event] as number;
    while ((givenUp[next] as number) <= (callTime[id] as number)) next++;
    largest = Math.max(largest, id + 1 - ended - next);
  }
  return largest;
}

/** The placeholder that the history stores as the completion index of an operation that never returned. */
const NEVER = 2 ** 31 - 1;

/** The statistics of an empty history. */
export const emptyStatistics: HistoryStatistics = {
  metrics: {
    operations: 0,
    ok: 0,
    failed: 0,
    unknown: 0,
    overlappedFaults: 0,
    faults: 0,
    faultsConfirmed: 0,
    seconds: 0,
    operationsPerSecond: 0,
    latencyMs: { p50: 0, p99: 0, max: 0 },
  },
  keys: 0,
  coverage: {
    keys: { invoked: 0, ok: 0 },
  },
  health: {},
  concurrency: 0,
  faults: [],
  sometimes: [],
  phases: [],
  crashes: [],
  violations: [],
  checked: [],
  errors: [],
  coarse: [],
};
