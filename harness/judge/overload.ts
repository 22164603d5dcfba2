import { annotationsNamed, type Annotation } from '../record/annotations.ts';
import { mainPhase } from '../record/main-phase.ts';
import type { Finding } from './finding.ts';
import { count } from './operation-phrases.ts';

/** The machine counts as overloaded while its processes run at least this many times slower than on an idle machine. */
export const OVERLOADED = 8;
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
export function overloadIn(annotations: readonly Annotation[], since = -Infinity): Overload | undefined {
  const periods = annotationsNamed(annotations, 'busy')
    .map(({ details }) => details)
    .filter(({ slowdown = 1, until }) => slowdown >= OVERLOADED && until >= since);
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

/** Returns a clause such as `the machine was overloaded (its processes ran up to 30 times slower than usual)`. */
export const describeOverload = ({ slowdown }: Overload): string =>
  `the machine was overloaded (its processes ran up to ${count(Math.round(slowdown))} times slower than usual)`;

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
