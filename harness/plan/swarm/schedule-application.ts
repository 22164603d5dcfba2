/**
 * Schedules the faults for an application. An application has no quorum to lose, and each of its bugs lies in one
 * service or on one link. The schedule therefore consists of one fault at a time, and reaches every service and
 * every link as early as possible. Most of the faults are short.
 */
import { APPLICATION_VARIANTS } from '../../fault.ts';
import { logUniform, type Random } from '../../random.ts';
import type { ScheduledFault } from '../../record/plan.ts';
import type { PossibleFault } from '../fault-schedule.ts';

/**
 * The estimated number of links per service in an application. The actual links are not known until the run has
 * started.
 */
const LINKS_PER_NODE = 1.5;
/** The default test duration per node, in milliseconds, which allows for about two rounds of faults. */
const MS_PER_NODE = 15_000;
/** The default time for the long faults of one round, in milliseconds. */
const LONG_FAULTS_MS = 40_000;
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
export const applicationTimeMs = (nodes: number): number => LONG_FAULTS_MS + nodes * MS_PER_NODE;

/**
 * Schedules rounds of faults for a main phase of `ms` milliseconds. Each round begins by killing each node and dropping
 * replies on each link, because these two faults interrupt a multi-step request however long the application's timeouts
 * are. Each of the faults for applications comes next. The other faults follow, with pauses and blocked links occurring more often than the rest.
 */
export function scheduleForApplication(
  faults: readonly PossibleFault[],
  ms: number,
  nodes: number,
  random: Random,
): readonly ScheduledFault[] {
  const turns = faults.flatMap((fault) => {
    const { stage, perRound, timing } = shareOf(fault, nodes);
    return Array.from({ length: Math.ceil(perRound) }, (_, turn) => ({
      ...fault,
      timing,
      // One long fault of each kind is enough before the remaining kinds have had a turn.
      stage: turn > 0 && fault.minDurationMs !== undefined ? 'fourth' : stage,
    }));
  });
  // The faults for applications have their own random numbers, so that they do not change how a round begins.
  const added = random.fork('for applications');
  const quietMs = Math.round(Math.min(QUIET_MS, ms * 0.15));
  const schedule: ScheduledFault[] = [];
  for (let atMs = quietMs; ;) {
    const before = schedule.length;
    const round = STAGES.flatMap((stage, i) =>
      (i % 2 === 0 ? random : added).shuffle(turns.filter((one) => one.stage === stage)),
    );
    for (const { name: fault, variant = '', timing, minDurationMs } of round) {
      const leftMs = ms - quietMs - atMs;
      if (leftMs < timing.least && schedule.length > 0) {
        if (minDurationMs === undefined) return schedule;
        continue;
      }
      // Some bugs need two timeouts in a row, so the long faults of later rounds may last twice as long.
      const most = before > 0 && minDurationMs !== undefined ? 2 * timing.least : timing.most;
      const durationMs = Math.round(Math.min(logUniform(timing.least, most, random), leftMs));
      schedule.push({ number: schedule.length, fault, variant, atMs, durationMs, exclusive: true });
      atMs += durationMs + timing.overhead;
    }
    if (schedule.length === before) return schedule;
  }
}

const STAGES = ['first', 'second', 'third', 'fourth'] as const;

function shareOf(
  { variants, onlyKills, killsNodes, disablesNodes, forApplications, minDurationMs: least }: PossibleFault,
  nodes: number,
): { readonly stage: (typeof STAGES)[number]; readonly perRound: number; readonly timing: Timing } {
  if (least !== undefined)
    return { stage: 'second', perRound: nodes / 3, timing: { least, most: 1.1 * least, overhead: 2000 } };
  if (forApplications) return { stage: 'second', perRound: nodes, timing: OF_LOST_REPLIES };
  if (onlyKills) return { stage: 'first', perRound: nodes, timing: OF_KILLS };
  // A fault with `link` among its default variants is injected early in each round of faults, and on every link.
  if (variants.includes('link'))
    return { stage: 'first', perRound: LINKS_PER_NODE * nodes, timing: OF_LOST_REPLIES };
  if (killsNodes) return { stage: 'third', perRound: nodes / 3, timing: OF_KILLS };
  return { stage: 'third', perRound: disablesNodes ? nodes / 3 : 1, timing: OF_OTHERS };
}
