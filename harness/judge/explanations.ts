/** Decides which errors the faults or the system's declarations excuse. docs/reference/verdicts.md states the same rules. */
import type { Disturbance } from 'knossos-js';
import { AFTERMATH_NS } from 'knossos-js/authoring';
import { annotationsNamed, restartAfter, type Annotation } from '../record/annotations.ts';
import type { Plan } from '../record/plan.ts';
import { disturbingFaults, recordedFaults } from '../record/recorded-faults.ts';
import type { ErrorGroup } from '../record/result.ts';
import { aftermathOf, declarationOf, kindOfError, soundsLikeDamage } from '../support/error-kinds.ts';
import type { Finding } from './finding.ts';
import { count, moment, plural } from './operation-phrases.ts';
import { describeOverload, type Overload } from './overload.ts';

/** The error of an operation or of one of its requests. It happened between `from` and `to`, which are in nanoseconds. */
export interface Mishap {
  /** The name of the operation, action or check. */
  readonly what: string;
  readonly message: string;
  readonly node?: string | undefined;
  readonly from: number;
  readonly to: number;
  /** Set if no fault can excuse the error. It has the status of the response, if there was one. */
  readonly surprise?: { readonly status?: number | undefined } | undefined;
  /** The number of errors that this one stands for in the sample of a long history. The default is 1. */
  readonly weight?: number | undefined;
}

/** Returns the number of errors that these mishaps stand for. */
export const errorsIn = (mishaps: readonly Mishap[]): number =>
  mishaps.reduce((sum, { weight = 1 }) => sum + weight, 0);

/** The maximum time that Labrys takes to detect a crash, in nanoseconds. */
const CRASH_NOTICED = 5e9;
/** How long errors may continue after the machine has stalled or the simulation has delayed something, in nanoseconds. */
export const AFTER_STALL_NS = 3e9;
const [MAX_MESSAGE, MAX_GROUPS] = [200, 10];

/**
 * Returns the periods in which faults, crashes, Labrys' own repairs or the simulation's delays may have affected the
 * nodes. A failed injection is assumed to last forever, because its effects are unknown and nothing has undone them.
 */
export function disturbancesIn(annotations: readonly Annotation[], electionSeconds = 0): Disturbance[] {
  const aftermath = aftermathOf(electionSeconds);
  const longer = aftermath > AFTERMATH_NS && { aftermath };
  const faults = disturbingFaults(recordedFaults(annotations)).map((fault): Disturbance => {
    const { from, to = Infinity, nodes, needs = [], isScenario, tookEffect, evidence } = fault;
    if (!tookEffect && evidence.outcome === 'indeterminate')
      return { from: from * 1e9, to: Infinity, isClock: true };
    // Network faults and scenarios can affect more nodes than their annotations list.
    const isLocal = nodes.length > 0 && !isScenario && !needs.includes('cut') && !needs.includes('shape');
    return {
      from: from * 1e9,
      to: to * 1e9,
      ...(isLocal && { nodes }),
      isClock: needs.includes('clock'),
      ...longer,
    };
  });
  const crashes = annotationsNamed(annotations, 'crash').map(({ time, nodes, details }) => ({
    from: (details?.since ?? time) - CRASH_NOTICED,
    to: details?.isRunning ? time : (restartAfter(annotations, nodes, time) ?? Infinity),
    nodes,
    ...longer,
  }));
  // Like a stall of the machine, a delay damages nothing, but it can cause an election.
  const delays = annotationsNamed(annotations, 'delay').map(({ time, nodes, details }) => ({
    from: time,
    to: details.until,
    nodes,
    aftermath: Math.max(AFTER_STALL_NS, electionSeconds * 1e9),
  }));
  const repairs = annotationsNamed(annotations, 'step')
    .filter(({ details }) => details?.fault === undefined)
    .map(({ time, nodes }) => ({ from: time, to: time, nodes, aftermath }));
  return [...faults, ...crashes, ...repairs, ...delays];
}

/** Returns the periods in which faults interfered with files, and so can explain damaged data. */
export const damageIn = (annotations: readonly Annotation[]): Disturbance[] =>
  disturbingFaults(recordedFaults(annotations)).flatMap(({ from, to = Infinity, ...fault }) => {
    // Damage to a file can come to light at any later time. A disk that fails for a while counts too, but a power
    // failure does not, because a system must survive it.
    if (fault.outsideFaultModel) return { from: from * 1e9, to: Infinity };
    return fault.needs?.includes('disk') && fault.leaves !== 'dead' ? { from: from * 1e9, to: to * 1e9 } : [];
  });

/** Returns a function that tells whether the system lists an error in its `expectedErrors`. */
export function expectedIn(
  annotations: readonly Annotation[],
  expectedErrors: Plan['requires']['expectedErrors'] = [],
): (message: string) => boolean {
  const { maskedErrors = [] } = annotationsNamed(annotations, 'phase').at(-1)?.details ?? {};
  const masked = new Map(maskedErrors.map(({ message, isExpected }) => [message, isExpected]));
  const patterns = expectedErrors.map(({ source, flags }) => new RegExp(source, flags));
  return (message) => masked.get(message) ?? patterns.some((pattern) => message.search(pattern) >= 0);
}

/** Groups mishaps whose messages differ only in numbers and ids, and returns the ten largest or smallest groups in that order. */
export function groupsOf(
  mishaps: readonly Mishap[],
  first: 'largest' | 'smallest' = 'largest',
): ErrorGroup[] {
  const inOrder = mishaps.toSorted((a, b) => a.to - b.to);
  const kindOf = ({ message, surprise }: Mishap): string => `${surprise?.status} ${kindOfError(message)}`;
  return [...Map.groupBy(inOrder, kindOf).values()]
    .map((alike) => ({ alike, total: errorsIn(alike) }))
    .toSorted((a, b) => (first === 'largest' ? b.total - a.total : a.total - b.total))
    .slice(0, MAX_GROUPS)
    .map(({ alike, total }) => {
      const { message, to, surprise } = alike[0] as Mishap;
      const accept =
        surprise?.status && `, or \`accept: [${surprise.status}]\` in the request if it is an answer`;
      return {
        message: message.slice(0, MAX_MESSAGE),
        count: total,
        operations: [...new Set(alike.map(({ what }) => what))],
        nodes: [...new Set(alike.flatMap(({ node }) => node ?? []))].toSorted(),
        first: to / 1e9,
        ...(first === 'largest' && { declaration: `${declarationOf(message)} in the system${accept ?? ''}` }),
      };
    });
}

/**
 * Returns the finding that keeps a run with these unexplained mishaps from passing, or nothing if there are none. Outages on an
 * overloaded machine are not held against the system.
 */
export function unexplainedFindings(mishaps: readonly Mishap[], overload?: Overload): Finding[] {
  const damage = mishaps.filter(({ message }) => soundsLikeDamage(message));
  const surprises = mishaps.filter(({ surprise }) => surprise);
  const worst = [damage, surprises].find(({ length }) => length > 0) ?? mishaps;
  const [shown] = groupsOf(worst);
  if (shown === undefined) return [];
  const isOutage = worst === mishaps;
  const total = errorsIn(mishaps);
  const reason = `${plural(total, 'error')} occurred that no fault explains`;
  const why =
    worst === damage
      ? 'Only a fault that damages files explains an error about damaged data.'
      : isOutage
        ? 'Such an outage is allowed only from the first fault until the system has recovered.'
        : 'Such a surprise is not allowed even during a fault.';
  const advice =
    isOutage && overload
      ? `However, ${describeOverload(overload)}, so repeat the test when it has less to do.`
      : `If it is normal, declare ${shown.declaration}.`;
  const which = shown.count === total ? 'The error was' : 'One of them was';
  return [
    {
      what: 'errors that no fault explains',
      required: 'none',
      seen: count(total),
      enough: false,
      shortfall: `${reason}. ${which} “${shown.message}”, first at ${moment(shown.first)}. ${why} ${advice}`,
      reason,
      cases: mishaps,
      ...((!isOutage || !overload) && { isBadNews: true }),
      ...(!isOutage && { isBasic: true }),
    },
  ];
}
