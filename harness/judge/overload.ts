import { AFTERMATH_NS } from 'knossos-js/authoring';
import {
  annotationsNamed,
  phaseAnnotation,
  type Annotation,
  type AnnotationNamed,
} from '../record/annotations.ts';
import { mainPhase } from '../record/main-phase.ts';
import { punctuateForeign } from '../support/foreign-sentence.ts';
import type { Result } from '../record/result.ts';
import type { Finding } from './finding.ts';
import { count } from './operation-phrases.ts';

/** The machine counts as overloaded while its processes run at least this many times slower than on an idle machine. */
export const OVERLOADED = 8;
/** A machine that is this much slower changes no verdict, but is the likely cause if a run ends without one. */
const SUSPECT = 4;
/** A slow machine is the likely cause of a failure to recover if it was slow for this fraction of the healing phase. */
const SLOW_HEALING = 0.25;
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
  return {
    slowdown: periods.reduce((most, { slowdown = 1 }) => Math.max(most, slowdown), 1),
    ns: periods.reduce((sum, period) => sum + period.until - Math.max(since, period.since), 0),
    lastedMostOfLoad: timeWithin(periods, from, to) > (to - from) / 2,
  };
}

type Period = Pick<AnnotationNamed<'busy'>['details'], 'since' | 'until'>;

/** Returns how much of these disjoint periods lies between two times. */
const timeWithin = (periods: readonly Period[], from: number, to: number): number =>
  periods.reduce(
    (sum, { since, until }) => sum + Math.max(0, Math.min(to, until) - Math.max(from, since)),
    0,
  );

/** Returns the fraction of the healing phase that lies within these periods, or 0 if there was no such phase. */
function shareOfHealing(periods: readonly Period[], annotations: readonly Annotation[]): number {
  const from = phaseAnnotation(annotations, 'healing')?.time ?? Infinity;
  const to = (phaseAnnotation(annotations, 'final') ?? annotations.at(-1))?.time ?? 0;
  return to > from ? timeWithin(periods, from, to) / (to - from) : 0;
}

const OVERLOAD_WORDS = 'the machine was overloaded';

/** Returns whether a sentence of a result names an overloaded machine as a cause. */
export const namesOverload = (text: string): boolean => text.includes(OVERLOAD_WORDS);

/** Returns a clause such as `the machine was overloaded (its processes ran up to 30 times slower than usual)`. */
export const describeOverload = ({ slowdown }: Overload): string =>
  `${OVERLOAD_WORDS} (its processes ran up to ${count(Math.round(slowdown))} times slower than usual)`;

/**
 * Adds to the summary of a run that the machine was overloaded, if that is the likely cause of its result. This is the
 * case if the machine was slow for most of the load, or shortly before a crash, an unexplained error or another failure.
 * It is also the case if the system has not recovered, and the machine was slow for over a quarter of the healing phase.
 *
 * @param times the times of those crashes and errors, in nanoseconds
 */
export function withOverload<Summary extends Pick<Result, 'sentence' | 'statement' | 'reason'>>(
  summary: Summary,
  annotations: readonly Annotation[],
  times: readonly number[],
  hasRecovered: boolean,
): Summary {
  const { sentence, statement, reason } = summary;
  const overload = overloadIn(annotations, -Infinity, SUSPECT);
  if (overload === undefined) return summary;
  const failures = annotationsNamed(annotations, 'failed', 'violation').map(({ time }) => time);
  const slow = annotationsNamed(annotations, 'busy')
    .map(({ details }) => details)
    .filter(({ slowdown = 1 }) => slowdown >= SUSPECT);
  const isClose = (time: number): boolean =>
    slow.some(({ since, until }) => since <= time && time <= until + AFTERMATH_NS);
  const isLikely =
    overload.lastedMostOfLoad ||
    [...times, ...failures].some(isClose) ||
    (!hasRecovered && shareOfHealing(slow, annotations) > SLOW_HEALING);
  if (!isLikely) return summary;
  const addition = ` This may be because ${describeOverload(overload)}.`;
  return {
    ...summary,
    ...(!namesOverload(sentence) && {
      sentence: `${sentence}${addition}`,
      statement: [...statement, addition],
    }),
    ...(reason !== undefined &&
      !namesOverload(reason) && { reason: `${punctuateForeign(reason)}${addition}` }),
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
