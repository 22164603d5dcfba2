/** Lists everything that went wrong in a run, and recognizes the known problems among it. */
import type { Anomaly, History, Verdict } from 'knossos-js';
import { AFTERMATH_NS } from 'knossos-js/authoring';
import { covers, CRASH, NO_VERDICT } from '../known-problem.ts';
import {
  annotationsNamed,
  phaseAnnotation,
  type Annotation,
  type AnnotationNamed,
} from '../record/annotations.ts';
import { leaves } from '../record/leaves.ts';
import { rowIn } from '../record/long/long-history.ts';
import type { Plan, PlannedProblem } from '../record/plan.ts';
import { disturbingFaults, recordedFaults } from '../record/recorded-faults.ts';
import type { Symptom } from '../record/result.ts';
import { soundsLikeDamage } from '../support/error-kinds.ts';
import { truncate } from '../support/truncate.ts';
import type { RecordedCrash } from './crashes.ts';
import type { Mishap } from './explanations.ts';
import type { Finding } from './finding.ts';
import type { CutShort } from './statistics.ts';

/** A period on the history's clock, in nanoseconds. */
interface Period {
  readonly from: number;
  readonly to: number;
}

/** One occurrence of a symptom. */
interface Occurrence {
  readonly name: string;
  /** Its description, and the output that belongs to it. */
  readonly text: string;
  /** The periods of the operations that show it. If there are none, it may have occurred at any time. */
  readonly periods: readonly Period[];
  /** True if it is to be expected of a system that has not recovered. */
  readonly needsRecovery?: boolean | undefined;
}

/** What the judge has found out about a run that did not pass. */
interface Outcome {
  readonly checks: readonly Verdict[];
  /** The checks that gave no result, if that counts against the system. */
  readonly suspicious: readonly Verdict[];
  /** The findings that a pass requires. */
  readonly findings: readonly Finding[];
  readonly cutShort: CutShort | undefined;
  readonly crashes: readonly RecordedCrash[];
  /** True if the run was cut short because a node crashed whenever it started. */
  readonly isEndedByCrash: boolean;
  /** The errors that clients threw as a `Violation`. The checks list them only in groups. */
  readonly forbidden: readonly Mishap[];
}

export const FORBIDDEN = { check: 'errors of the system', kind: 'forbidden error' } as const;

/** The recorded events of a run. */
export interface Events {
  /** The history, or at least those of its operations that belong to an anomaly. */
  readonly history: Pick<History, 'callTime' | 'returnTime' | 'origin'>;
  readonly annotations: readonly Annotation[];
}

const MAX_EXAMPLE = 500;
/** A write that was acknowledged this long before a fault may not have been replicated yet, in nanoseconds. */
const BEFORE_FAULT_NS = 1e9;

/**
 * Returns the symptoms of a run that did not pass. Every listed anomaly, every crash and every unexplained error is
 * compared with the plan's known problems on its own, so one that is known cannot hide another of the same kind. A name
 * therefore appears twice if only some of its occurrences are known.
 */
export function symptomsOf(plan: Plan, outcome: Outcome, events: Events): Symptom[] {
  const timeline = new FaultTimeline(plan.known ? events.annotations : []);
  const symptoms = new Map<string, Symptom>();
  for (const occurrence of occurrencesIn(outcome, events)) {
    const { name } = occurrence;
    const problem = plan.known?.find((one) => isMatch(one, occurrence, plan.versions['system'], timeline));
    const key = `${name}\n${problem?.reason}`;
    const example = truncate(occurrence.text.split('\n')[0] ?? '', MAX_EXAMPLE);
    if (!symptoms.has(key))
      symptoms.set(key, problem ? { name, known: descriptionOf(problem) } : { name, example });
  }
  // The verdict may describe a known problem, so the user needs an example of what is new beside it.
  const all = [...symptoms.values()];
  return all.some(({ known }) => known) ? all : all.map(({ name }) => ({ name }));
}

const descriptionOf = ({ reason, issue, until, source }: PlannedProblem): Symptom['known'] => ({
  reason,
  issue,
  until,
  source,
});

/**
 * Returns the violations and the bad news of a run. Only if there are none does it return what else prevented a
 * verdict, because a run that goes wrong usually tests too little as well.
 */
function occurrencesIn(outcome: Outcome, events: Events): Occurrence[] {
  const { checks, suspicious, findings, cutShort, crashes, isEndedByCrash, forbidden } = outcome;
  const output = annotationsNamed(events.annotations, 'failed').flatMap(
    (one) => one.details?.lastLines ?? [],
  );
  const violations = leaves(checks)
    .filter(({ valid, checker }) => valid === false && checker !== CRASH && checker !== FORBIDDEN.check)
    .flatMap(({ checker, anomalies }): Occurrence[] =>
      anomalies.length === 0
        ? [{ name: checker, text: '', periods: [] }]
        : anomalies.map((anomaly) => ({
            name: `${checker}/${anomaly.kind}`,
            text: [anomaly.explanation, ...(checker === RECOVERY ? output : [])].join('\n'),
            periods: periodsOf(anomaly, events),
          })),
    );
  const missing = findings.filter(({ enough, isViolation }) => !enough && !isViolation);
  const isFailureReported =
    isEndedByCrash || violations.some(({ name }) => covers({ signature: RECOVERY }, name));
  const failures = cutShort?.why === 'failed' && !isFailureReported ? [cutShort.message] : [];
  const healedAt = phaseAnnotation(events.annotations, 'healing')?.time ?? Infinity;
  const bad = [
    ...crashes.map(ofCrash),
    ...violations,
    ...forbidden.map((one) => ({
      name: `${FORBIDDEN.check}/${FORBIDDEN.kind}`,
      text: one.message,
      periods: [one],
    })),
    ...failures.map((message) => withoutVerdict('could not run', [message, ...output].join('\n'))),
    // An early end explains why the final state is unknown, but not the errors before it.
    ...missing
      .filter(({ isBadNews, cases }) => isBadNews && (!cutShort || cases))
      .flatMap((finding) => ofFinding(finding, healedAt)),
    ...suspicious.map(ofCheck).filter(({ needsRecovery }) => !cutShort || !needsRecovery),
  ];
  if (bad.length > 0) return withOneOutage(bad);
  return [
    ...leaves(checks)
      .filter(({ valid }) => valid === 'unknown')
      .map(ofCheck),
    ...missing.flatMap((finding) => ofFinding(finding, healedAt)),
  ];
}

/** The check that reports a failure to recover. If a node did not become ready again, that also ends the run. */
export const RECOVERY = 'recovery';

/**
 * Merges the consequences of a failure to recover into that failure. A system that stays down also keeps its data from
 * being read and its checks from reaching a result, in ways that differ between workloads. Wrong answers, crashes and
 * earlier errors are not consequences, so they remain symptoms of their own.
 */
function withOneOutage(occurrences: Occurrence[]): Occurrence[] {
  const isFailure = ({ name }: Occurrence): boolean =>
    name === `${RECOVERY}/no recovery` || name === `${NO_VERDICT}/${RECOVERY}`;
  if (!occurrences.some(isFailure)) return occurrences;
  const isConsequence = (one: Occurrence): boolean => one.needsRecovery === true && !isFailure(one);
  const details = new Set(occurrences.filter(isConsequence).map(({ text }) => text));
  return occurrences
    .filter((one) => !isConsequence(one))
    .map((one) => (isFailure(one) ? { ...one, text: [one.text, ...details].join('\n') } : one));
}

const withoutVerdict = (what: string, text: string, periods: readonly Period[] = []): Occurrence => ({
  name: `${NO_VERDICT}/${what}`,
  text,
  periods,
});

const ofCrash = ({ what, title, time, details: { message, lastLines = [] } }: RecordedCrash): Occurrence => ({
  name: `${CRASH}/${title}`,
  text: [message === undefined ? what : `${what}: ${message}`, ...lastLines].join('\n'),
  periods: [{ from: time, to: time }],
});

const ofCheck = ({ checker, reason = '', reasonKind }: Verdict): Occurrence => ({
  ...withoutVerdict(checker, reason),
  // No outage explains an answer that cannot be interpreted.
  needsRecovery: reasonKind === undefined,
});

const ofFinding = ({ what, shortfall, cases, needsRecovery }: Finding, healedAt: number): Occurrence[] =>
  cases?.map((one) => ({
    ...withoutVerdict(what, one.message, [one]),
    needsRecovery: one.to >= healedAt && !one.surprise && !soundsLikeDamage(one.message),
  })) ?? [{ ...withoutVerdict(what, shortfall), needsRecovery }];

/** Returns the periods of an anomaly's operations. An operation that never ended counts only at its invocation. */
function periodsOf({ operations }: Anomaly, { history }: Events): readonly Period[] {
  return operations.flatMap((id) => {
    const row = rowIn(history, id);
    const [from, to] = [history.callTime[row], history.returnTime[row] ?? Infinity];
    return from === undefined ? [] : { from, to: to === Infinity ? from : to };
  });
}

const orAnyTime = (periods: readonly Period[]): readonly Period[] =>
  periods.length > 0 ? periods : [{ from: -Infinity, to: Infinity }];

function isMatch(
  { symptom, when: { versions, after, during, message, printed } = {} }: PlannedProblem,
  { name, text, periods }: Occurrence,
  version: string | undefined,
  timeline: FaultTimeline,
): boolean {
  const isAfter = (fault: Period): boolean => orAnyTime(periods).some(({ to }) => fault.from <= to);
  // The final reads reveal whatever went wrong at any time, so they say nothing about when it did.
  const isDuring = (fault: Period): boolean =>
    orAnyTime(periods.filter(({ from }) => from < timeline.finalPhaseAt)).some(
      ({ from, to }) => fault.from - BEFORE_FAULT_NS <= to && from <= fault.to + AFTERMATH_NS,
    );
  return (
    covers({ signature: symptom }, name) &&
    (versions?.some((one) => `${version}.`.startsWith(`${one}.`)) ?? true) &&
    (message?.some((part) => text.includes(part)) ?? true) &&
    (printed?.some((part) => timeline.ofPrinting(part).some(isAfter)) ?? true) &&
    (after?.some((fault) => timeline.of(fault).some(isAfter)) ?? true) &&
    (during?.some((fault) => timeline.of(fault).some(isDuring)) ?? true)
  );
}

/** The periods in which each kind of fault was active, including the steps of scenarios and the changes of leader. */
class FaultTimeline {
  readonly finalPhaseAt: number;
  readonly #periods: ReadonlyMap<string, readonly Period[]>;
  readonly #printed: readonly AnnotationNamed<'printed'>[];

  constructor(annotations: readonly Annotation[]) {
    this.finalPhaseAt = phaseAnnotation(annotations, 'final')?.time ?? Infinity;
    this.#printed = annotationsNamed(annotations, 'printed');
    const faults = disturbingFaults(recordedFaults(annotations)).map(({ name, from, to = Infinity }) => ({
      name,
      from: from * 1e9,
      to: to * 1e9,
    }));
    const steps = annotationsNamed(annotations, 'step').flatMap(({ time, details }) =>
      details?.actsAs === undefined ? [] : { name: details.actsAs, from: time, to: time },
    );
    const failovers = annotationsNamed(annotations, 'role').flatMap(({ time, details }) => {
      if (details.role !== 'leader') return [];
      const causes = [...faults, ...steps].filter(
        ({ from, to }) => from <= time && time <= to + AFTERMATH_NS,
      );
      if (causes.length === 0) return [];
      const [from, to] = [causes.map((one) => one.from), causes.map((one) => one.to)];
      return { name: 'leader change', from: Math.min(...from), to: Math.max(time, ...to) };
    });
    this.#periods = Map.groupBy([...faults, ...steps, ...failovers], ({ name }) => name);
  }

  of(fault: string): readonly Period[] {
    return this.#periods.get(fault) ?? [];
  }

  /** Returns the moment at which a node first printed a text, if any did. */
  ofPrinting(text: string): readonly Period[] {
    return this.#printed.flatMap(({ what, details: { since } }) =>
      what === text ? { from: since, to: since } : [],
    );
  }
}
