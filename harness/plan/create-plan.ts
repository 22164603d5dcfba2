import { seeded } from '../random.ts';
import { scheduleOneByOne } from './schedule-one-by-one.ts';
import type { Phase, Plan, Requirements } from '../record/plan.ts';
import type { PlanRequest } from './request.ts';
import { runId } from './run-id.ts';
import { scheduleFaults } from './fault-schedule.ts';

/**
 * The defaults of `labrys test`.
 *
 * 300 operations per second keep several in progress at once on a cluster that syncs every write, and a
 * minute of them is checked in less than a second. The deadline is longer than most faults: requests wait in
 * the socket of a paused node until it resumes, and are then answered by a node that does not yet know what
 * it missed. Stale reads appear that way.
 */
const defaults = {
  clients: 20,
  rate: 300,
  ms: 60_000,
  finalSeconds: 20,
  deadlineMs: 3000,
  check: { seconds: 60, memoryBytes: 1 << 30 },
} as const;

export const defaultNodes = 3;

/** Create the plan of a run. A pure function: the same request, including its seed, yields the same plan. */
export function createPlan(request: PlanRequest): Plan {
  const { now, system, workload, faults, oneByOne, hasLeader = false, ...others } = request;
  const { onlyFaults, onlyOperations, outages, requires, check, ...settings } = others;
  const {
    nodes = system.size ?? defaultNodes,
    rate = system.rate ?? defaults.rate,
    ms = defaults.ms,
    clients = defaults.clients,
    // The seed decides for each fault whether it may take down a majority.
    quorum = 'mix',
    deadlineMs = defaults.deadlineMs,
    ...unchanged
  } = settings;
  const random = seeded(request.seed).fork('plan');
  const schedule = oneByOne
    ? scheduleOneByOne(faults, ms, random.fork('strikes'), hasLeader, system.electionMs)
    : scheduleFaults(faults, ms, random.fork('strikes'), hasLeader, system.electionMs);
  return {
    format: 'labrys/plan@2',
    run: runId(now, system.name, workload.name, request.seed),
    system: system.specifier,
    name: system.name,
    workload: {
      name: workload.specifier ?? workload.name,
      ...(workload.inSystem && { inSystem: true }),
      options: workload.options,
    },
    ...unchanged,
    nodes: Array.from({ length: nodes }, (_, i) => `n${i + 1}`),
    clients,
    phases: phases(rate, ms, schedule.length > 0, workload.finalWaitMs, onlyOperations),
    quorum,
    outages: outages && schedule.length > 0,
    faults: schedule.filter(({ number }) => onlyFaults?.includes(number) ?? true),
    requires: { ...requirements, ...requires },
    deadlineMs,
    check: { ...defaults.check, ...check },
  };
}

function phases(
  rate: number | 'max',
  ms: number,
  faultsAllowed: boolean,
  finalWaitMs: number | undefined,
  operations: readonly number[] | undefined,
): readonly Phase[] {
  const main: Phase = {
    name: 'main',
    perSecond: rate === 'max' ? undefined : rate,
    seconds: ms / 1000,
    faultsAllowed,
    operations,
  };
  if (finalWaitMs === undefined) return [main];
  const seconds = defaults.finalSeconds + finalWaitMs / 1000;
  return [main, { name: 'final', seconds, faultsAllowed: false }];
}

/**
 * Independent of the duration and the rate, so that a slow system can pass. The judge also requires that
 * operations overlapped each fault.
 */
const requirements: Requirements = { okOperations: 10, faultsConfirmed: true };
