import type { Anomaly, Extent, Verdict } from 'knossos-js';
import { describeExtent, nounOf, Phrase } from 'knossos-js/results';
import { CRASH } from '../known-problem.ts';
import type { SwarmTotals } from '../record/plan.ts';
import {
  PROPERTIES,
  type PropertyResult,
  type ShownOperation,
  type RunVerdict,
  type Result,
} from '../record/result.ts';
import { anomalySentence } from './anomaly-sentence.ts';
import type { Finding } from './finding.ts';
import type { CutShort, HistoryStatistics } from './statistics.ts';
import { count, plural } from './operation-phrases.ts';
import { NO_PROOF } from '../record/statement.ts';
import { punctuateForeign } from '../support/foreign-sentence.ts';
import { explainCutShort } from './cut-short.ts';

/** A one-sentence summary of a run's result, along with the reason if the run neither passed nor found a violation. */
export type Summary = Pick<Result, 'sentence' | 'statement' | 'extent' | 'reason' | 'reasonKind'>;

export interface SummaryInput {
  readonly verdict: RunVerdict;
  readonly checks: readonly Verdict[];
  readonly findings: readonly Finding[];
  /** A piece of evidence that is missing, but was not required for a pass. */
  readonly missing?: Finding | undefined;
  readonly statistics: Omit<HistoryStatistics, 'concurrency' | 'health'>;
  readonly cutShort: CutShort | undefined;
  /** The measures of the violation's extent, most severe first. */
  readonly extents: readonly Extent[];
  /** The totals across all tests of a swarm, if this run was recorded to represent that swarm. */
  readonly swarm?: SwarmTotals | undefined;
  /** The number of operations per second that the plan requested, if the run was expected to reach that rate. */
  readonly requestedRate?: number | undefined;
  readonly properties?: readonly PropertyResult[] | undefined;
  /** False for a history file that does not say whether faults were injected. The default is true. */
  readonly areFaultsKnown?: boolean;
  /** The anomaly to describe, with its operations. */
  readonly violation:
    | { readonly anomaly: Anomaly; readonly operations: readonly ShownOperation[] }
    | undefined;
}

export function summarize(input: SummaryInput): Summary {
  switch (input.verdict) {
    case 'violation':
      return withStops(violationSummary(input), input);
    case 'could-not-run': {
      const reason = input.cutShort?.message ?? 'Nothing was recorded.';
      return withStops({ ...stating(reason), reason, reasonKind: 'run failed' }, input);
    }
    case 'undecided':
      return withStops(undecided(input), input);
    case 'pass':
      if (input.swarm) return stating(`${swarmSentences(input.swarm)}${crashSentences(input)}`);
      return stating(
        `${passSentence(input)}${partsSentence(input)}${sessionSentence(input)}${untestedSentence(input)}${rateSentence(input)}${skippedSentence(input)}${progressSentences(input.statistics.metrics)}${crashSentences(input)}${missingSentence(input)}`,
        NO_PROOF,
      );
  }
}

/** Appends the deliberate stops that a fault excuses, because they may have played a part in what went wrong. */
function withStops(summary: Summary, { statistics: { stops = [] } }: SummaryInput): Summary {
  if (stops.length === 0) return summary;
  const text = ` ${stops.join(' ')}`;
  return { ...summary, sentence: summary.sentence + text, statement: [...summary.statement, text] };
}

/** Returns the summary for a plain statement that mentions no keys or values. */
const stating = (statement: string, caveat?: string): Summary => ({
  sentence: caveat === undefined ? statement : `${statement} ${caveat}`,
  statement: [statement],
});

/** Summarizes the violations. The crashes come first, because they may have caused the others. */
function violationSummary(input: SummaryInput): Summary {
  const crashes = input.checks.find(({ checker }) => checker === CRASH)?.anomalies ?? [];
  if (crashes.length === 0) return anomalySummary(input);
  const first = crashes
    .slice(0, MOST_CRASHES)
    .map(({ explanation }) => explanation)
    .join(' ');
  if (input.violation === undefined || crashes.includes(input.violation.anomaly)) return stating(first);
  const { sentence, statement, extent } = anomalySummary(input);
  const start = `${first} There is also another violation. `;
  return {
    sentence: start + sentence,
    statement: [start, ...statement],
    ...(extent !== undefined && { extent }),
  };
}

const MOST_CRASHES = 3;

/** Summarizes a violation by stating its extent and then giving an example. */
function anomalySummary({ violation, checks, extents }: SummaryInput): Summary {
  const described = violation && anomalySentence(violation.anomaly, violation.operations);
  const { text, parts: statement } = described?.text ? described : new Phrase([violationCount(checks)]);
  const extent = extents.map(describeExtent).find((phrase) => phrase !== undefined);
  return extent === undefined
    ? { sentence: text, statement }
    : { sentence: `${extent[0]?.toUpperCase()}${extent.slice(1)}. ${text}`, statement, extent };
}

function swarmSentences({
  tests,
  undecided: open,
  reasons = [],
  operations,
  ok,
  faults,
  rarePaths = {},
  ...progress
}: SwarmTotals): string {
  const paths = Object.entries(rarePaths);
  const reached = paths.flatMap(([name, times]) =>
    times > 0 ? `“${name}” in ${plural(times, 'test')}` : [],
  );
  const missed = paths.flatMap(([name, times]) => (times === 0 ? `“${name}”` : []));
  const kinds = Object.entries(faults).toSorted(([, a], [, b]) => b - a);
  const injected = kinds.flatMap(([name, times]) => (times > 0 ? `${count(times)} × ${name}` : []));
  const never = kinds.flatMap(([name, times]) => (times === 0 ? name : []));
  return [
    `${plural(tests, 'test')} with ${plural(operations, 'operation')} (${count(ok)} ok) found no violation${open > 0 ? `; ${count(open)} of them had no verdict` : ''}.`,
    reasons.length > 0
      ? `${open === 1 ? 'The reason was' : 'The reasons included'}: ${reasons.map((reason) => punctuateForeign(reason)).join(' ')}`
      : [],
    injected.length > 0 ? `Faults injected, including the steps of scenarios: ${injected.join(', ')}.` : [],
    never.length > 0 ? `Never injected: ${never.join(', ')}.` : [],
    progress.memberChanges
      ? `The members’ lists confirmed ${plural(progress.memberChanges, 'change')} of membership.`
      : [],
    progressSentences(progress).trim() || [],
    reached.length > 0 ? `Rare paths that occurred: ${reached.join(', ')}.` : [],
    missed.length > 0 ? `Rare paths that no test reached: ${missed.join(', ')}.` : [],
    'This does not prove that no violation exists. The rest of this report is about one of the tests.',
  ]
    .flat()
    .join(' ');
}

function passSentence(input: SummaryInput): string {
  const { checks, statistics, properties = [] } = input;
  const others = checks.filter(({ checker }) => checker !== PROPERTIES);
  const ofProperties = others.length < checks.length ? propertiesSentence(properties, statistics) : '';
  if (others.length > 0) return `${modelsSentence({ ...input, checks: others })} ${ofProperties}`.trimEnd();
  const { operations, faults } = statistics.metrics;
  const underFaults =
    faults > 0 ? ` under ${plural(faults, 'confirmed fault')}` : ', with no faults injected';
  return `${ofProperties} The run had ${plural(operations, 'operation')}${underFaults}. No consistency model was checked.`;
}

/**
 * Describes the properties that held. A user's check may be unable to detect anything, so the sentence states only what
 * was evaluated and how often.
 */
function propertiesSentence(
  properties: readonly PropertyResult[],
  { metrics }: SummaryInput['statistics'],
): string {
  const held = properties.filter(({ kind, outcome }) => kind !== 'sometimes' && outcome === 'held');
  const total = held.reduce((sum, { evaluations }) => sum + evaluations, 0);
  const late = held.reduce((sum, { afterFaults = 0 }) => sum + afterFaults, 0);
  const subject = held.length === 1 ? `“${held[0]?.name}”` : plural(held.length, 'property', 'properties');
  const share = late === total ? '' : `, ${count(late)} of them`;
  const afterFaults = metrics.faults > 0 ? `${share} after the faults had ended` : '';
  return `${subject} held in ${plural(total, 'evaluation')}${afterFaults}.`;
}

function modelsSentence({ checks, statistics, areFaultsKnown = true }: SummaryInput): string {
  const { operations, faults } = statistics.metrics;
  const keys = statistics.keys > 1 ? ` on ${plural(statistics.keys, 'key')}` : '';
  const subject = `All ${plural(operations, 'operation')}${keys}`;
  const underFaults = !areFaultsKnown
    ? ''
    : faults > 0
      ? ` under ${plural(faults, 'confirmed fault')}`
      : ', with no faults injected';
  if (checks.some(({ checker }) => checker === 'linearizable'))
    return `${subject} are linearizable${underFaults}.`;
  const models = checks.flatMap(namesOf).map((name) => (name === 'echo' ? 'the echo check' : nounOf(name)));
  return `${subject} satisfy ${new Intl.ListFormat('en-GB').format(models)}${underFaults}.`;
}

/**
 * Returns the names to report for a check. Usually this is just the check's own name. If that name merely lists the
 * sub-checks, as in `a, b`, the names of the sub-checks are returned separately.
 */
function namesOf({ checker, parts = [] }: Verdict): readonly string[] {
  const names = parts.map((part) => part.checker);
  const counts = names.map((_, i) => i + 1);
  const listed = counts.find((n) => names.slice(0, n).join(', ') === checker);
  return listed === undefined ? [checker] : names.slice(0, listed);
}

/** Says what the check could not see, if the history was divided into parts that are not independent. */
const partsSentence = ({
  statistics: {
    metrics: { parts },
  },
}: SummaryInput): string =>
  parts?.overlap && parts.count > 1
    ? ` The history was checked in ${count(parts.count)} parts, which can hide a violation between keys that were first used more than ${count(parts.overlap)} operations apart.`
    : '';

/** Describes how much the sessions moved between nodes, which shows how meaningful a pass is. */
function sessionSentence({ statistics: { metrics } }: SummaryInput): string {
  if (metrics.sessions === undefined) return '';
  const { count: sessions, moves, readsFromOtherNodes: reads } = metrics.sessions;
  const moved = moves === 0 ? 'never changed nodes' : `moved between nodes ${plural(moves, 'time')}`;
  const read =
    reads === 0
      ? ''
      : `, and at least ${plural(reads, 'read')} returned data that another session had written at a different node`;
  return ` ${plural(sessions, 'session')} ${moved}${read}.`;
}

const untestedSentence = ({ statistics: { storesNothing } }: SummaryInput): string =>
  storesNothing === undefined ? '' : ` ${storesNothing}, so replication and durability were not tested.`;

/** If the load reached less than this fraction of the requested rate, the summary of a pass says so. */
const LOW_RATE = 0.5;

function rateSentence({ statistics: { metrics }, requestedRate = 0 }: SummaryInput): string {
  const { operationsPerSecond: reached } = metrics;
  // Add 0.5 because the achieved rate has been rounded to a whole number.
  if (reached + 0.5 >= LOW_RATE * requestedRate) return '';
  const cause = metrics.progressChecks ? ', partly because progress checks suspend it' : '';
  return ` The load reached ${reached === 0 ? 'less than 1' : `only ${count(reached)}`} of the requested ${count(requestedRate)} operations per second${cause}.`;
}

/** Returns a warning if most faults were skipped, because a pass then means less than it appears to. */
function skippedSentence({ statistics: { faults } }: SummaryInput): string {
  const reasons = faults.flatMap(({ evidence }) => (evidence.outcome === 'skipped' ? evidence.reason : []));
  if (2 * reasons.length <= faults.length) return '';
  const [[reason] = []] = [...Map.groupBy(reasons, String)].toSorted(([, a], [, b]) => b.length - a.length);
  return ` ${count(reasons.length)} of ${count(faults.length)} faults were skipped, most often because ${reason}.`;
}

/** Describes the progress checks of a test or a swarm that has passed, and its longest stall. */
function progressSentences({
  progressChecks,
  longestStall,
}: {
  readonly progressChecks?: number;
  readonly longestStall?: { readonly what: string; readonly seed?: number; readonly hadQuorum?: boolean };
}): string {
  const checks = progressChecks
    ? ` Progress was checked ${progressChecks === 1 ? 'once' : plural(progressChecks, 'time')}.`
    : '';
  if (longestStall === undefined) return checks;
  if (longestStall.hadQuorum === false) return `${checks} In the longest stall, ${longestStall.what}.`;
  return `${checks} The longest stall${longestStall.seed === undefined ? '' : `, in the test with seed ${longestStall.seed},`} broke no promise: ${longestStall.what}.`;
}

const missingSentence = ({ missing }: SummaryInput): string =>
  missing
    ? ` The evidence is weak: ${missing.reason === undefined ? missing.shortfall : `${missing.reason}.`}`
    : '';

function crashSentences({ statistics }: SummaryInput): string {
  const { crashes, stops = [] } = statistics;
  return [...crashes.map(({ what }) => `${what}.`), ...stops].map((sentence) => ` ${sentence}`).join('');
}

/**
 * Summarizes an undecided run. A check without a result is reported in preference to missing evidence, because a longer
 * time limit may complete the check without another run.
 */
function undecided({ checks, findings, statistics, cutShort }: SummaryInput): Summary {
  // Skip undecided properties here, because the findings already explain them.
  const unknown = checks.find(({ checker, valid }) => valid === 'unknown' && checker !== PROPERTIES);
  if (unknown !== undefined) {
    const reason = unknown.reason ?? 'it gave no reason';
    // The reason may come from a user's checker, or quote an exception.
    const sentence = `The ${unknown.checker} check gave no result: ${punctuateForeign(reason)}`;
    return { ...stating(sentence), reason, reasonKind: 'check undecided' };
  }
  const missing = findings.find(({ enough }) => !enough);
  if (statistics.metrics.operations === 0)
    return {
      ...stating(
        `Nothing was tested: ${cutShort ? explainCutShort(cutShort) : 'the history has no operations.'}`,
      ),
      reason: 'not enough evidence',
      reasonKind: 'too little happened',
    };
  return {
    ...stating(
      `No violation was found, but the run is inconclusive: ${missing?.shortfall ?? 'nothing was checked.'}`,
    ),
    reason: missing?.reason ?? 'not enough evidence',
    reasonKind: missing?.reason === undefined ? 'too little happened' : 'missing evidence',
  };
}

function violationCount(checks: readonly Verdict[]): string {
  const verdict = checks.find(({ valid }) => valid === false);
  return `The history violates ${verdict?.checker ?? 'a model'}: ${plural(anomalies(verdict), 'anomaly', 'anomalies')}.`;
}

const anomalies = (verdict: Verdict | undefined): number => verdict?.anomalies.length ?? 0;
