/**
 * Schedules the faults for an application. An application has no quorum to lose, and each of its bugs lies in one
 * service or on one link. The schedule therefore consists of short faults, one at a time, and reaches every service and
 * every link as early as possible.
 */
import { APPLICATION_VARIANTS } from '../../fault.ts';
import { logUniform, type Random } from '../../random.ts';
import type { ScheduledFault } from '../../record/plan.ts';
import type { PossibleFault } from '../fault-schedule.ts';
import { TIME_MS } from '../test-options.ts';

/**
 * The estimated number of links per service in an application. The actual links are not known until the run has
 * started.
 */
const LINKS_PER_NODE = 1.5;
/** The default test duration per node, in milliseconds, which allows for about two rounds of faults. */
const MS_PER_NODE = 15_000;
/** How long the load runs without faults at its beginning and at its end, in milliseconds. */
const QUIET_MS = 2000;

/**
 * The shortest and longest duration of a fault, and the additional time needed to inject it, heal it and recover. All
 * values are in milliseconds.
 */
interface Timing {
  readonly least: number;
  readonly most: number;
  readonly overhead: number;
}

/**
 * Kills are short because they do their damage immediately, but their overhead is large because the restart takes time.
 */
const OF_KILLS: Timing = { least: 200, most: 800, overhead: 1500 };
const OF_LOST_REPLIES: Timing = { least: 800, most: 1600, overhead: 600 };
/** The timing of all other faults. The longest of them outlast a typical request timeout. */
const OF_OTHERS: Timing = { least: 700, most: 3800, overhead: 500 };

/** Returns true if all of these faults affect one service or one link at a time, and cycle through their targets. */
export const areForApplication = (faults: readonly PossibleFault[]): boolean =>
  faults.length > 0 && faults.every(({ variant = '' }) => APPLICATION_VARIANTS.includes(variant));

/** Returns how long a swarm tests an application with this many nodes if `--time` is not given, in milliseconds. */
export const applicationTimeMs = (nodes: number): number => Math.max(TIME_MS.test, nodes * MS_PER_NODE);

/**
 * Schedules rounds of faults for a main phase of `ms` milliseconds. Each round begins by killing each node and dropping
 * replies on each link, because these two faults interrupt a multi-step request however long the application's timeouts
 * are. The other faults follow, with pauses and blocked links occurring more often than the rest.
 */
export function scheduleForApplication(
  faults: readonly PossibleFault[],
  ms: number,
  nodes: number,
  random: Random,
): readonly ScheduledFault[] {
  const kinds = faults.map((fault) => ({ ...fault, ...shareOf(fault, nodes) }));
  const shuffled = (areFirst: boolean) =>
    random.shuffle(
      kinds
        .filter(({ isFirst }) => isFirst === areFirst)
        .flatMap((kind) => Array.from({ length: Math.ceil(kind.perRound) }, () => kind)),
    );
  const quietMs = Math.round(Math.min(QUIET_MS, ms * 0.15));
  const schedule: ScheduledFault[] = [];
  for (let atMs = quietMs; ;)
    for (const { name: fault, variant = '', timing } of [...shuffled(true), ...shuffled(false)]) {
      const leftMs = ms - quietMs - atMs;
      if (leftMs < timing.least && schedule.length > 0) return schedule;
      const durationMs = Math.round(Math.min(logUniform(timing.least, timing.most, random), leftMs));
      schedule.push({ number: schedule.length, fault, variant, atMs, durationMs, exclusive: true });
      atMs += durationMs + timing.overhead;
    }
}

function shareOf({ variants, onlyKills, killsNodes, disablesNodes }: PossibleFault, nodes: number) {
  if (onlyKills) return { isFirst: true, perRound: nodes, timing: OF_KILLS };
  // A fault with `link` among its default variants was designed for applications. It is therefore injected early in
  // each round of faults, and on every network link.
  if (variants.includes('link'))
    return { isFirst: true, perRound: LINKS_PER_NODE * nodes, timing: OF_LOST_REPLIES };
  if (killsNodes) return { isFirst: false, perRound: nodes / 3, timing: OF_KILLS };
  return { isFirst: false, perRound: disablesNodes ? nodes / 3 : 1, timing: OF_OTHERS };
}
