/**
 * The faults of an application. It has no quorum to lose, and each of its bugs is in one service or on one link. So the schedule consists
 * of short faults, one at a time, and reaches every service and every link as early as possible.
 */
import { APPLICATION_VARIANTS } from '../fault.ts';
import { logUniform, type Random } from '../random.ts';
import type { ScheduledFault } from '../record/plan.ts';
import type { PossibleFault } from './fault-schedule.ts';
import { TIME_MS } from './test-options.ts';

/** The links are only known during the run. An application has about this many for each of its services. */
const LINKS_PER_NODE = 1.5;
/** About two rounds of faults fit into this time for each node, in milliseconds. */
const MS_PER_NODE = 15_000;
/** The load runs this long without faults at its beginning and at its end, in milliseconds. */
const QUIET_MS = 2000;

/** The limits of a fault's duration, and the time that its injection, its heal and the recovery take in addition. In milliseconds. */
interface Timing {
  readonly least: number;
  readonly most: number;
  readonly overhead: number;
}

/** A kill does its damage at once, but the restart takes time. */
const OF_KILLS: Timing = { least: 200, most: 800, overhead: 1500 };
const OF_LOST_REPLIES: Timing = { least: 800, most: 1600, overhead: 600 };
/** The longest of these outlast the usual timeout of a request. */
const OF_OTHERS: Timing = { least: 700, most: 3800, overhead: 500 };

/** Whether all these faults affect one service or one link at a time, and take them in turn. */
export const areForApplication = (faults: readonly PossibleFault[]): boolean =>
  faults.length > 0 && faults.every(({ variant = '' }) => APPLICATION_VARIANTS.includes(variant));

/** How long a swarm tests an application with this many nodes unless `--time` is given, in milliseconds. */
export const applicationTimeMs = (nodes: number): number => Math.max(TIME_MS.test, nodes * MS_PER_NODE);

/**
 * Chooses the faults for a main phase of `ms` milliseconds, in rounds. A round first kills each node and loses replies on each link,
 * because these two interrupt a sequence of steps whatever its timeouts are. The other faults follow, and of these, pauses and cuts come
 * more often than the rest.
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
  // Only a fault that is made for applications chooses a link by default.
  if (variants.includes('link'))
    return { isFirst: true, perRound: LINKS_PER_NODE * nodes, timing: OF_LOST_REPLIES };
  if (killsNodes) return { isFirst: false, perRound: nodes / 3, timing: OF_KILLS };
  return { isFirst: false, perRound: disablesNodes ? nodes / 3 : 1, timing: OF_OTHERS };
}
