import { AFTERMATH_NS } from 'knossos-js/authoring';
import { annotationsNamed, type Annotation } from '../record/annotations.ts';
import { mainPhase } from '../record/main-phase.ts';
import { punctuateForeign } from '../support/foreign-sentence.ts';
import type { Result } from '../record/result.ts';
import type { Finding } from './finding.ts';
import { count } from './operation-phrases.ts';

/** The machine counts as overloaded while its processes run at least this many times slower than on an idle machine. */
export const OVERLOADED = 8;
/** A machine that is this much slower changes no verdict, but is the likely cause if a run ends without one. */
const SUSPECT = 4;
/** On an overloaded machine, a pass requires this fraction of the requested rate. */
const LEAST_RATE = 0.25;

/** Describes how the machine was overloaded during a run. */
export interface Overload {
  /** The greatest factor by which processes were slowed down. */
  readonly slowdown: number;
  /** How long the machine was overloaded in total, in nanoseconds. */
  readonly ns: number;
  /** Whether the machine was overloaded for more than half of the load. */
  readonly lastedMostOfLoad: boolean;
}

/**
 * Returns how the machine was overloaded after the time `since`, in nanoseconds, or undefined if it was not. The
 * evidence comes from the operating system, so a slow system on an idle machine never counts.
 */
export function overloadIn(
  annotations: readonly Annotation[],
  since = -Infinity,
  least = OVERLOADED,
): Overload | undefined {
  const periods = annotationsNamed(annotations, 'busy')
    .map(({ details }) => details)
    .filter(({ slowdown = 1, until }) => slowdown >= least && until >= since);
  if (periods.length === 0) return undefined;
  const { from = 0, to = Infinity } = mainPhase(annotations) ?? {};
  const duringLoad = periods.reduce(
    (sum, period) => sum + Math.max(0, Math.min(to, period.until) - Math.max(from, period.since)),
    0,
  );
  return {
    slowdown: periods.reduce((most, { slowdown = 1 }) => Math.max(most, slowdown), 1),
    ns: periods.reduce((sum, period) => sum + period.until - Math.max(since, period.since), 0),
    lastedMostOfLoad: duringLoad > (to - from) / 2,
  };
}

const OVERLOAD_WORDS = 'the machine was overloaded';

/** Returns a clause such as `the machine was overloaded (its processes ran up to 30 times slower than usual)`. */
export const describeOverload = ({ slowdown }: Overload): string =>
  `${OVERLOAD_WORDS} (its processes ran up to ${count(Math.round(slowdown))} times slower than usual)`;

/**
 * Adds to the summary of a run that the machine was overloaded, if that is the likely cause of its result. It is if the
 * machine was slow for most of the load, or shortly before a crash, an unexplained error or another failure.
 *
 * @param times the times of those crashes and errors, in nanoseconds
 */
export function withOverload<Summary extends Pick<Result, 'sentence' | 'statement' | 'reason'>>(
  summary: Summary,
  annotations: readonly Annotation[],
  times: readonly number[],
): Summary {
  const { sentence, statement, reason } = summary;
  const overload = overloadIn(annotations, -Infinity, SUSPECT);
  if (overload === undefined) return summary;
  const failures = annotationsNamed(annotations, 'failed', 'violation').map(({ time }) => time);
  const slow = annotationsNamed(annotations, 'busy').filter(
    ({ details }) => (details.slowdown ?? 1) >= SUSPECT,
  );
  const isClose = (time: number): boolean =>
    slow.some(({ details }) => details.since <= time && time <= details.until + AFTERMATH_NS);
  if (!overload.lastedMostOfLoad && ![...times, ...failures].some(isClose)) return summary;
  const addition = ` This may be because ${describeOverload(overload)}.`;
  const isNamed = (text: string): boolean => text.includes(OVERLOAD_WORDS);
  return {
    ...summary,
    ...(!isNamed(sentence) && { sentence: `${sentence}${addition}`, statement: [...statement, addition] }),
    ...(reason !== undefined && !isNamed(reason) && { reason: `${punctuateForeign(reason)}${addition}` }),
  };
}

/** Returns a finding if an overloaded machine kept the load far below the requested rate, in operations per second. */
export function starvationFindings(
  overload: Overload | undefined,
  reached: number,
  requested = 0,
): Finding[] {
  if (!overload?.lastedMostOfLoad || requested === Infinity || reached >= LEAST_RATE * requested) return [];
  const reason = `${describeOverload(overload)}, and the load reached only ${count(reached)} of the requested ${count(requested)} operations per second`;
  return [
    {
      what: 'operations per second on an overloaded machine',
      required: `≥ ${count(Math.ceil(LEAST_RATE * requested))}`,
      seen: count(reached),
      enough: false,
      shortfall: `${reason}. Repeat the test when the machine has less to do.`,
      reason,
    },
  ];
}
