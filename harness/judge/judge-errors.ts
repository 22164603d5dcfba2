import type { History } from 'knossos-js';
import { AFTERMATH_NS } from 'knossos-js/authoring';
import { FAIL, OK } from 'knossos-js/results';
import { annotationsNamed, type Annotation } from '../record/annotations.ts';
import { isNoAnswer, LATE_ANSWER_NS, MAX_LATE_ANSWER_NS, soundsLikeDamage } from '../support/error-kinds.ts';
import type { AnyWorkload } from '../workload.ts';
import { countWithoutEvaluations } from './evaluations.ts';
import { type Explanations, type Mishap } from './explanations.ts';

/** The errors of a run's operations, apart from normal refusals. */
export interface JudgedErrors {
  readonly unexplained: readonly Mishap[];
  /** The errors that a client threw as a `Violation`, except those that a fault that damages files explains. */
  readonly violations: readonly Mishap[];
  /** The errors that a fault or a declaration explains, if {@link ErrorOptions.keepsExplained} is set. */
  readonly explained: readonly Mishap[];
}

export interface ErrorOptions extends Partial<Pick<AnyWorkload, 'ignoreLateAnswers' | 'callbacks'>> {
  readonly deadlineMs: number;
  readonly keepsExplained?: boolean | undefined;
}

/** How long a node may still report errors after it has first served an operation, in nanoseconds. */
const WARM_UP_NS = 1e9;
/** After a deadline of this many milliseconds, a request counts as lost even if no late answer was awaited. */
const LONG_DEADLINE_MS = 10_000;
/**
 * Some errors are probably just slow responses: those that a busy machine may have caused, and timeouts after which
 * Labrys did not wait for a late answer, as at the end of the load. They need no other explanation unless they exceed
 * both this count and this fraction of the operations.
 */
const MAX_SLOW = { operations: 10, share: 0.1 };

/**
 * Looks for an explanation for every operation that ended with an error, in time linear in the size of the history.
 *
 * An error that the client threw as `NotApplied` is a refusal, which is part of the system's normal behavior. The
 * driver lists the other errors that are recorded as `fail`, such as those of reads and of broken connections.
 */
export function judgeErrors(
  history: History,
  annotations: readonly Annotation[],
  explanations: Explanations,
  { deadlineMs, ignoreLateAnswers = [], callbacks, keepsExplained }: ErrorOptions,
): JudgedErrors {
  const { length, outcome, callTime, returnTime, names, f, nodes, node, errors, error } = history;
  const phases = annotationsNamed(annotations, 'phase');
  const {
    unexpectedErrors,
    violatingErrors,
    routineErrors,
    hiddenErrors = [],
  } = phases.at(-1)?.details ?? {};
  const [unexpected, violating] = [new Set(unexpectedErrors), new Set(violatingErrors)];
  const routine = new Set(routineErrors);
  const isWithdrawn = withdrawalsOf(history, callbacks?.withdrawnBy);
  const isDamage = errors.map(soundsLikeDamage);
  const isTimeout = errors.map(isNoAnswer);
  const isStartingUp = startOf(history, phases.find(({ what }) => what === 'final')?.time ?? Infinity);
  const stop = annotationsNamed(annotations, 'interrupted')[0] ? lastCallOf(history) : Infinity;
  // Labrys waits for late answers until the final phase begins.
  const waitedUntil = phases.find(({ what }) => what === 'final' || what === 'end')?.time ?? -Infinity;
  const found = { unexplained: [] as Mishap[], violations: [] as Mishap[], slow: [] as Mishap[] };
  const explained: Mishap[] = [];
  for (let id = 0; id < length; id++) {
    if (outcome[id] === OK) continue;
    const [what, index] = [names[f[id] as number] as string, error[id] as number];
    const message = errors[index] ?? 'the outcome is unknown';
    // An operation that never ended belongs to a run that was cut short.
    if (returnTime[id] === Infinity || (what === callbacks?.f && isWithdrawn(id))) continue;
    const from = callTime[id] as number;
    const to = returnTime[id] as number;
    const mishap = { what, message, from, to, node: nodes[node[id] as number] };
    if (violating.has(message)) {
      if (!explanations.hasDamageCloseTo(mishap)) found.violations.push(mishap);
      continue;
    }
    const isRefusal =
      outcome[id] === FAIL ? !isTimeout[index] && !unexpected.has(message) : routine.has(message);
    if (!isDamage[index] && (isRefusal || isStartingUp(id) || to >= stop)) continue;
    if (explanations.explains(mishap)) {
      if (keepsExplained) explained.push(mishap);
      continue;
    }
    const deadlineNs = deadlineMs * 1e6;
    const awaitedNs = ignoreLateAnswers.includes(what)
      ? deadlineNs
      : Math.min(waitedUntil - from, deadlineNs + MAX_LATE_ANSWER_NS);
    const wasAwaited = deadlineMs >= LONG_DEADLINE_MS || awaitedNs >= deadlineNs + LATE_ANSWER_NS;
    const maybeSlow =
      (isTimeout[index] && !wasAwaited) || explanations.mayBeMachine(mishap, awaitedNs / deadlineNs);
    (maybeSlow ? found.slow : found.unexplained).push(mishap);
  }
  const warmAt = new Map(
    hiddenErrors.length > 0 ? nodes.map((name) => [name, endOfStart(history, name)]) : [],
  );
  // A request may have gone to a service to which no client is assigned.
  const firstWarmAt = Math.min(...warmAt.values());
  for (const { time, until, ...error } of hiddenErrors) {
    const mishap = { ...error, from: time, to: until };
    if (violating.has(error.message)) {
      if (!explanations.hasDamageCloseTo(mishap)) found.violations.push(mishap);
    } else if (
      soundsLikeDamage(error.message) ||
      (time > (warmAt.get(error.node) ?? (error.what === 'connect' ? Infinity : firstWarmAt)) && time < stop)
    ) {
      if (!explanations.explains(mishap))
        (explanations.mayBeMachine(mishap) ? found.slow : found.unexplained).push(mishap);
    }
  }
  const { unexplained, violations, slow } = found;
  const areRare =
    slow.length <=
    Math.max(MAX_SLOW.operations, MAX_SLOW.share * countWithoutEvaluations(history, annotations));
  return { unexplained: areRare ? unexplained : [...unexplained, ...slow], violations, explained };
}

/**
 * Returns a function that tells whether a client called the operation `withdrawal` with the key of a callback. A worker
 * may abandon a job that a client has tried to cancel.
 */
function withdrawalsOf(history: History, withdrawal: string | undefined): (id: number) => boolean {
  const keys = new Set<unknown>();
  if (withdrawal !== undefined) for (const { f, key } of history) if (f === withdrawal) keys.add(key);
  return (id) => keys.has(history.keys[history.key[id] as number]);
}

/** Returns the time by which a node has certainly finished starting. See {@link startOf}. */
function endOfStart({ length, outcome, returnTime, nodes, node }: History, name: string): number {
  for (let id = 0; id < length; id++)
    if (outcome[id] === OK && nodes[node[id] as number] === name)
      return (returnTime[id] as number) + WARM_UP_NS;
  return Infinity;
}

/** Returns the time of the last invocation. In an interrupted run, Labrys abandoned the operations that ended later. */
const lastCallOf = ({ callTime }: History): number => callTime.at(-1) ?? Infinity;

/**
 * Returns a function that tells whether an operation was invoked while the cluster was still starting. Nodes that are
 * ready may yet have to elect a leader, so the start lasts until shortly after the operation's node first served that
 * kind of operation, and at most as long as the aftermath of a fault. If the node never served one, the first success
 * at any node counts instead. Successes in the final phase, which begins at `finalAt`, do not count.
 */
function startOf(
  { length, outcome, callTime, returnTime, names, f, node }: History,
  finalAt: number,
): (id: number) => boolean {
  const latest = (callTime[0] ?? 0) + AFTERMATH_NS;
  const placeOf = (id: number): number => ((node[id] as number) + 1) * names.length + (f[id] as number);
  const firstAt = new Map<number, number>();
  const firstOf = new Map<number | undefined, number>();
  for (let id = 0; id < length && (callTime[id] as number) < finalAt; id++) {
    if (outcome[id] !== OK || firstAt.has(placeOf(id))) continue;
    firstAt.set(placeOf(id), returnTime[id] as number);
    if (!firstOf.has(f[id])) firstOf.set(f[id], returnTime[id] as number);
  }
  return (id) => {
    const first = firstAt.get(placeOf(id)) ?? firstOf.get(f[id]) ?? -Infinity;
    return (callTime[id] as number) < Math.min(first + WARM_UP_NS, latest);
  };
}
