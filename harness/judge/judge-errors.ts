import type { History } from 'knossos-js';
import { AFTERMATH_NS, isCloseTo } from 'knossos-js/authoring';
import { FAIL, OK } from 'knossos-js/results';
import { annotationsNamed, type Annotation } from '../record/annotations.ts';
import type { Sample } from '../record/long/sample.ts';
import type { Plan } from '../record/plan.ts';
import {
  ABANDONED,
  isNoAnswer,
  LATE_ANSWER_NS,
  MAX_LATE_ANSWER_NS,
  soundsLikeDamage,
} from '../support/error-kinds.ts';
import { MessageMap } from '../support/message-map.ts';
import type { AnyWorkload } from '../workload.ts';
import { countWithoutEvaluations } from './evaluations.ts';
import {
  AFTER_STALL_NS,
  damageIn,
  disturbancesIn,
  errorsIn,
  expectedIn,
  type Mishap,
} from './explanations.ts';

/** The errors of a run's operations, apart from normal refusals. */
export interface JudgedErrors {
  readonly unexplained: Mishap[];
  /** The errors that a client threw as a `Violation`, except those that a fault that damages files explains. */
  readonly violations: Mishap[];
  /** The outages that the faults excuse. */
  readonly explained: Mishap[];
}

/** How long a node may still report errors after it has first served an operation, in nanoseconds. */
const WARM_UP_NS = 1e9;
/** After a deadline of this many milliseconds, a request counts as lost even if no late answer was awaited. */
const LONG_DEADLINE_MS = 10_000;
/**
 * Some timeouts are probably just slow responses, because the machine was busy or Labrys did not wait for a late answer.
 * They are excused unless they exceed both this count and this fraction of the operations.
 */
const MAX_SLOW = { operations: 10, share: 0.1 };

/**
 * Returns a function that tells what an error message means in a run. Nothing else about a message decides whether its
 * error is allowed. Of the annotations, only the one that ends the run is needed.
 */
export function meaningsIn(
  annotations: readonly Annotation[],
  expectedErrors?: Plan['requires']['expectedErrors'],
) {
  const end = annotationsNamed(annotations, 'phase').at(-1)?.details ?? {};
  const listed = (messages: readonly string[] = []) => new MessageMap(messages.map((one) => [one, true]));
  const [unexpected, violating] = [listed(end.unexpectedErrors), listed(end.violatingErrors)];
  const routine = listed(end.routineErrors);
  const surprises = new MessageMap(end.surpriseErrors?.map(({ message, status }) => [message, { status }]));
  const isExpected = expectedIn(annotations, expectedErrors);
  return (message: string) => ({
    isUnexpected: unexpected.get(message) === true,
    isViolating: violating.get(message) === true,
    isRoutine: routine.get(message) === true,
    surprise: surprises.get(message),
    isExpected: isExpected(message),
    isDamage: soundsLikeDamage(message),
    isTimeout: isNoAnswer(message),
    isAbandoned: message === ABANDONED,
  });
}

type Meaning = ReturnType<ReturnType<typeof meaningsIn>>;

/** Decides which errors of a run are allowed, in time linear in the size of the history. */
export function judgeErrors(
  history: Sample,
  annotations: readonly Annotation[],
  { deadlineMs, requires }: { deadlineMs: number; requires: Partial<Plan['requires']> },
  { ignoreLateAnswers = [], callbacks }: Pick<AnyWorkload, 'ignoreLateAnswers' | 'callbacks'> = {},
): JudgedErrors {
  const { length, outcome, callTime, returnTime, names, f, key, nodes, node, errors, error } = history;
  const phases = annotationsNamed(annotations, 'phase');
  const end = phases.at(-1)?.details ?? {};
  const meaningOf = meaningsIn(annotations, requires.expectedErrors);
  // A worker may abandon a job that a client has tried to cancel.
  const withdrawn = new Set(
    callbacks ? key.filter((_, id) => names[f[id] as number] === callbacks.withdrawnBy) : [],
  );
  const start = startOf(history, phases.find(({ what }) => what === 'final')?.time ?? Infinity);
  // In an interrupted run, Labrys has abandoned the operations that ended after the last invocation. If the final phase
  // still ran, as after a full disk, only their message identifies them.
  const stop = annotationsNamed(annotations, 'interrupted')[0] ? (callTime.at(-1) ?? Infinity) : Infinity;
  const isAbandoned = ({ to }: Mishap, meaning: Meaning) =>
    to >= stop || (stop < Infinity && meaning.isAbandoned);
  // Labrys waits for late answers until the final phase begins.
  const waitedUntil = phases.find(({ what }) => what === 'final' || what === 'end')?.time ?? -Infinity;
  const damage = damageIn(annotations);
  const busy = annotationsNamed(annotations, 'busy').map(({ details }) => details);
  // Outages are allowed from the first disturbance until the system has recovered from the last one.
  const disturbed = { from: Infinity, to: -Infinity, aftermath: 0 };
  for (const { from, to, aftermath = AFTERMATH_NS } of disturbancesIn(
    annotations,
    requires.electionSeconds,
  )) {
    disturbed.from = Math.min(disturbed.from, from);
    disturbed.to = Math.max(disturbed.to, to + aftermath, end.recoveryCheckedAt ?? 0);
  }
  const mayBeSlow = (mishap: Mishap, { isTimeout }: Meaning): boolean => {
    const deadlineNs = deadlineMs * 1e6;
    const lateNs = ignoreLateAnswers.includes(mishap.what) ? 0 : MAX_LATE_ANSWER_NS;
    const awaitedNs = Math.min(waitedUntil - mishap.from, deadlineNs + lateNs);
    if (isTimeout && deadlineMs < LONG_DEADLINE_MS && awaitedNs < deadlineNs + LATE_ANSWER_NS) return true;
    // A busy machine causes timeouts, unless the operation has gone without a response for more deadlines than the machine
    // was slower. A machine that stands still can also cause an election.
    return busy.some(
      ({ since: from, until: to, slowdown }) =>
        (slowdown === undefined || (isTimeout && slowdown > awaitedNs / deadlineNs)) &&
        isCloseTo({ from, to, aftermath: AFTER_STALL_NS }, mishap),
    );
  };
  const found: JudgedErrors = { unexplained: [], violations: [], explained: [] };
  const slow: Mishap[] = [];
  const add = (mishap: Mishap, isRefusal: boolean, meaning: Meaning): void => {
    const [{ what, node: at, from }, { surprise, isDamage }] = [mishap, meaning];
    const hasDamage = (): boolean => damage.some((fault) => isCloseTo(fault, mishap));
    if (meaning.isViolating) return void (hasDamage() || found.violations.push(mishap));
    if (!isDamage && (isRefusal || isAbandoned(mishap, meaning) || (!surprise && from < start(what, at))))
      return;
    if (meaning.isExpected) return;
    if (surprise) found.unexplained.push({ ...mishap, surprise });
    else if ((!isDamage && isCloseTo(disturbed, mishap)) || hasDamage()) found.explained.push(mishap);
    else (!isDamage && mayBeSlow(mishap, meaning) ? slow : found.unexplained).push(mishap);
  };
  const meanings = new Map<string, Meaning>();
  for (let id = 0; id < length; id++) {
    if (outcome[id] === OK) continue;
    const [what, index] = [names[f[id] as number] as string, error[id] as number];
    const message = errors[index] ?? 'the outcome is unknown';
    const [from, to] = [callTime[id] as number, returnTime[id] as number];
    // An operation that never ended belongs to a run that was cut short.
    if (to === Infinity || (what === callbacks?.f && withdrawn.has(key[id] as number))) continue;
    const meaning = meanings.getOrInsertComputed(message, meaningOf);
    const isRefusal = outcome[id] === FAIL ? !meaning.isTimeout && !meaning.isUnexpected : meaning.isRoutine;
    const mishap = {
      what,
      message,
      from,
      to,
      node: nodes[node[id] as number],
      weight: history.weights?.[id],
    };
    add(mishap, isRefusal, meaning);
  }
  for (const { time: from, until: to, ...hidden } of end.hiddenErrors ?? [])
    add({ ...hidden, from, to }, false, meaningOf(hidden.message));
  const most = Math.max(MAX_SLOW.operations, MAX_SLOW.share * countWithoutEvaluations(history, annotations));
  return errorsIn(slow) <= most ? found : { ...found, unexplained: [...found.unexplained, ...slow] };
}

/**
 * Returns a function that tells when the cluster had finished starting, for one kind of operation at one node. Nodes that are
 * ready may yet have to elect a leader, so the start lasts until shortly after the node first served such an operation, and at
 * most as long as the aftermath of a fault. If it never did, the first success at any node counts instead. Opening a
 * client counts as served with the node's first operation. Successes in the final phase, which begins at `finalAt`, do not count.
 */
function startOf(
  { length, outcome, callTime, returnTime, names, f, nodes, node }: History,
  finalAt: number,
): (what: string, node?: string) => number {
  const latest = (callTime[0] ?? 0) + AFTERMATH_NS;
  const first = new Map<string, number>();
  const seen = new Set<number>();
  for (let id = 0; id < length && (callTime[id] as number) < finalAt; id++) {
    const place = (node[id] as number) * names.length + (f[id] as number);
    if (outcome[id] !== OK || seen.has(place)) continue;
    seen.add(place);
    const [what, at] = [names[f[id] as number], nodes[node[id] as number]];
    for (const key of [`${what} at ${at}`, `${what}`, `connect at ${at}`])
      if (!first.has(key)) first.set(key, returnTime[id] as number);
  }
  const never = (what: string): number => (what === 'connect' ? Infinity : -Infinity);
  return (what, at) =>
    Math.min((first.get(`${what} at ${at}`) ?? first.get(what) ?? never(what)) + WARM_UP_NS, latest);
}
