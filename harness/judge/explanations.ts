/**
 * Decides whether the things that went wrong in a run have an explanation. There are only three explanations: a fault
 * or another recorded disturbance that was close in time and place, the start of the cluster, and a declaration by the
 * system or its client. Anything unexplained prevents a pass. See docs/decisions/0017-bad-news-needs-an-explanation.md.
 */
import type { Disturbance } from 'knossos-js';
import { AFTERMATH_NS, isCloseTo, type Occasion } from 'knossos-js/authoring';
import {
  annotationsNamed,
  restartAfter,
  type Annotation,
  type AnnotationNamed,
} from '../record/annotations.ts';
import { aftermathOf, isNoAnswer, kindOfError, soundsLikeDamage } from '../support/error-kinds.ts';
import type { Plan } from '../record/plan.ts';
import { disturbingFaults, recordedFaults, type RecordedFault } from '../record/recorded-faults.ts';
import type { ErrorGroup } from '../record/result.ts';
import type { Finding } from './finding.ts';
import { count, moment, plural } from './operation-phrases.ts';
import { describeOverload, type Overload } from './overload.ts';
import { Places } from './places.ts';

/** Something that went wrong, such as the error of an operation. */
export interface Mishap extends Omit<Occasion, 'nodes'> {
  /** The name of the operation, action or check that went wrong. */
  readonly what: string;
  readonly message: string;
  /** The node at which it was seen, which does not limit the faults that can explain it. */
  readonly node?: string | undefined;
}

type Requirements = Pick<Plan['requires'], 'electionSeconds' | 'expectedErrors'>;

/** The maximum time that Labrys takes to detect a crash, in nanoseconds. */
const CRASH_NOTICED = 5e9;
/**
 * How long errors may continue after the machine has stalled or the simulation has delayed something, in nanoseconds.
 */
const AFTER_STALL_NS = 3e9;

/** Network faults and scenarios can affect more nodes than their annotations list. */
const nodesHitBy = ({ nodes, needs = [], isScenario }: RecordedFault): readonly string[] | undefined =>
  nodes.length > 0 && !isScenario && !needs.includes('cut') && !needs.includes('shape') ? nodes : undefined;

/**
 * Returns the periods in which faults, crashes, Labrys' own repairs or the simulation's delays may have affected the
 * nodes. A failed injection is assumed to last forever, because its effects are unknown and nothing has undone them.
 *
 * @param places tells which nodes a disturbance may have affected, if more is known than its annotation says
 */
export function disturbancesIn(
  annotations: readonly Annotation[],
  electionSeconds = 0,
  places?: Places,
): Disturbance[] {
  const aftermath = aftermathOf(electionSeconds);
  const faults = disturbingFaults(recordedFaults(annotations)).map((fault): Disturbance => {
    const { from, to = Infinity, needs = [], tookEffect, evidence } = fault;
    if (!tookEffect && evidence.outcome === 'indeterminate')
      return { from: from * 1e9, to: Infinity, isClock: true };
    const nodes = places ? places.ofFault(fault) : nodesHitBy(fault);
    return {
      from: from * 1e9,
      to: to * 1e9,
      ...(nodes && { nodes }),
      isClock: needs.includes('clock'),
      ...(aftermath > AFTERMATH_NS && { aftermath }),
    };
  });
  const crashes = annotationsNamed(annotations, 'crash').map(({ time, nodes, details }) => ({
    from: (details?.since ?? time) - CRASH_NOTICED,
    to: details?.isRunning ? time : (restartAfter(annotations, nodes, time) ?? Infinity),
    nodes,
    ...(aftermath > AFTERMATH_NS && { aftermath }),
  }));
  // Like a stall of the machine, a delay damages nothing, but it can cause an election.
  const delays = annotationsNamed(annotations, 'delay').map(({ time, nodes, details }) => ({
    from: time,
    to: details.until,
    nodes: places ? places.ofDelay() : nodes,
    aftermath: Math.max(AFTER_STALL_NS, electionSeconds * 1e9),
  }));
  const repairs = annotationsNamed(annotations, 'step')
    .filter(({ details }) => details?.fault === undefined)
    .map(({ time, nodes }) => ({ from: time, to: time, nodes, aftermath }));
  return [...faults, ...crashes, ...repairs, ...delays];
}

/** Knows everything in one run that can explain a {@link Mishap}. */
export class Explanations {
  readonly #places: Places;
  readonly #faults: readonly Disturbance[];
  /** The faults that interfered with files. */
  readonly #ofFiles: readonly Disturbance[];
  readonly #busy: readonly AnnotationNamed<'busy'>['details'][];
  readonly #expected: readonly RegExp[];
  readonly #masked: ReadonlyMap<string, boolean>;
  /** The fault that was found last. Mishaps come in bursts, so it is tried first. */
  #latest: Disturbance | undefined;

  constructor(
    annotations: readonly Annotation[],
    { electionSeconds, expectedErrors = [] }: Requirements = {},
  ) {
    this.#places = new Places(annotations);
    this.#faults = disturbancesIn(annotations, electionSeconds, this.#places);
    this.#ofFiles = disturbingFaults(recordedFaults(annotations)).flatMap(
      ({ from, to = Infinity, needs, leaves, outsideFaultModel }) => {
        // Damage to a file can spread and come to light at any later time. A disk that fails for a while counts too,
        // but a power failure does not, because a system must survive it.
        if (outsideFaultModel) return { from: from * 1e9, to: Infinity };
        return needs?.includes('disk') && leaves !== 'dead' ? { from: from * 1e9, to: to * 1e9 } : [];
      },
    );
    this.#busy = annotationsNamed(annotations, 'busy').map(({ details }) => details);
    this.#expected = expectedErrors.map(({ source, flags }) => new RegExp(source, flags));
    const { maskedErrors = [] } = annotationsNamed(annotations, 'phase').at(-1)?.details ?? {};
    this.#masked = new Map(maskedErrors.map(({ message, isExpected }) => [message, isExpected]));
  }

  /** Returns whether a fault or a crash was close enough to explain a failure at this time and place. */
  hasFaultCloseTo(occasion: Occasion): boolean {
    if (this.#latest && isCloseTo(this.#latest, occasion)) return true;
    this.#latest = this.#faults.find((fault) => isCloseTo(fault, occasion));
    return this.#latest !== undefined || this.hasDamageCloseTo(occasion);
  }

  /** Returns whether a fault that interferes with files was close enough to explain damaged data. */
  hasDamageCloseTo(occasion: Occasion): boolean {
    return this.#ofFiles.some((fault) => isCloseTo(fault, occasion));
  }

  /**
   * Returns whether the machine may have caused a mishap. A busy machine causes timeouts, and one that stands still can
   * also cause an election. This is a weaker explanation than a fault, and should excuse only a few mishaps.
   *
   * @param deadlines how many times its deadline an operation has gone without a response. A machine must have been
   * slower than that to explain the timeout.
   */
  mayBeMachine(mishap: Mishap, deadlines = 0): boolean {
    if (soundsLikeDamage(mishap.message)) return false;
    return this.#busy.some(
      ({ since: from, until: to, slowdown }) =>
        (slowdown === undefined || (isNoAnswer(mishap.message) && slowdown > deadlines)) &&
        isCloseTo({ from, to, aftermath: AFTER_STALL_NS }, mishap),
    );
  }

  /** Returns whether the system lists this error in its `expectedErrors`. */
  isExpected(message: string): boolean {
    return this.#masked.get(message) ?? this.#expected.some((pattern) => message.search(pattern) >= 0);
  }

  /** Returns whether the system expects this mishap, or a suitable fault was close to it. */
  explains(mishap: Mishap): boolean {
    if (this.isExpected(mishap.message)) return true;
    if (soundsLikeDamage(mishap.message)) return this.hasDamageCloseTo(mishap);
    return this.hasFaultCloseTo({ ...mishap, nodes: this.#places.ofError(mishap) });
  }
}

const MAX_MESSAGE = 200;
const MAX_GROUPS = 10;

/** Groups mishaps whose messages differ only in numbers and ids. Returns the ten largest groups, largest first. */
export function groupsOf(mishaps: readonly Mishap[]): ErrorGroup[] {
  const inOrder = mishaps.toSorted((a, b) => a.to - b.to);
  return [...Map.groupBy(inOrder, ({ message }) => kindOfError(message)).values()]
    .toSorted((a, b) => b.length - a.length)
    .slice(0, MAX_GROUPS)
    .map((alike) => {
      const { message, to } = alike[0] as Mishap;
      return {
        message: message.slice(0, MAX_MESSAGE),
        count: alike.length,
        operations: [...new Set(alike.map(({ what }) => what))],
        nodes: [...new Set(alike.flatMap(({ node }) => node ?? []))].toSorted(),
        first: to / 1e9,
      };
    });
}

/**
 * Returns the finding that keeps a run with these unexplained mishaps from passing, or nothing if there are none. If the
 * machine was overloaded, they are not held against the system, unless they are about damaged data.
 */
export function unexplainedFindings(mishaps: readonly Mishap[], overload?: Overload): Finding[] {
  const [commonest] = groupsOf(mishaps);
  if (commonest === undefined) return [];
  const isDamage = mishaps.some(({ message }) => soundsLikeDamage(message));
  const reason = `${plural(mishaps.length, 'error')} occurred that no fault explains`;
  const which = commonest.count === mishaps.length ? 'The error was' : 'The most common error was';
  const advice = isDamage
    ? 'Only a fault that damages files explains an error about damaged data.'
    : overload
      ? `However, ${describeOverload(overload)}, so repeat the test when it has less to do.`
      : 'If the system is meant to behave like this, list the error in its `expectedErrors`.';
  return [
    {
      what: 'errors that no fault explains',
      required: 'none',
      seen: count(mishaps.length),
      enough: false,
      shortfall: `${reason}. ${which} “${commonest.message}”, first at ${moment(commonest.first)}. ${advice}`,
      reason,
      cases: mishaps,
      ...((isDamage || !overload) && { isBadNews: true }),
      ...(isDamage && { isBasic: true }),
    },
  ];
}
