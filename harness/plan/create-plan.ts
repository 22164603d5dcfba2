import { CONTROL, FINAL_PHASE_MS } from '../workload.ts';
import { UsageError } from '../errors.ts';
import { APPLICATION_VARIANTS, linkIn } from '../fault.ts';
import { CLIENTS } from '../runtime.ts';
import { seeded } from '../random.ts';
import {
  applicationTimeMs,
  areForApplication,
  scheduleForApplication,
} from './swarm/schedule-application.ts';
import { scheduleOneByOne } from './schedule-one-by-one.ts';
import type { Phase, Plan, Requirements, ScheduledFault } from '../record/plan.ts';
import type { PlanRequest } from './request.ts';
import { printNumbers } from './parse.ts';
import { TIME_MS } from './test-options.ts';
import { runId } from './run-id.ts';
import { scheduleFaults, scheduleInTurn, type PossibleFault } from './fault-schedule.ts';

/**
 * The defaults of `labrys test`.
 *
 * At 300 operations per second, several operations are in progress at once on a cluster that syncs every write, and a
 * minute of history can be checked in less than a second.
 *
 * The deadline is longer than most faults, which helps to expose stale reads. Requests wait in the socket of a paused
 * node until it resumes, and the node then responds before it has caught up.
 */
const defaults = {
  clients: 20,
  deadlineMs: 3000,
  intervalMs: 2000,
  checkMs: 60_000,
  checkBytes: 1 << 30,
} as const;

export const defaultNodes = 3;
/** The default rate, in operations per second. */
export const defaultRate = 300;

/**
 * Creates the plan of a run. This is a pure function, so the same request with the same seed always produces the same
 * plan. Throws a {@link UsageError} if `onlyFaults` or `onlyOperations` selects something that the run does not
 * contain.
 */
export function createPlan(request: PlanRequest): Plan {
  const {
    system,
    workload,
    oneByOne,
    hasLeader = false,
    onlyFaults,
    nemesisInterval,
    availability,
  } = request;
  const faults = availability === undefined ? request.faults : request.faults.map(betweenNodes);
  const {
    nodes = system.size ?? defaultNodes,
    rate = system.rate ?? defaultRate,
    time: ms = TIME_MS.test,
  } = request;
  const random = seeded(request.seed).fork('plan');
  const isForApplication = nemesisInterval === undefined && !oneByOne && areForApplication(faults);
  const finishesRound = isForApplication && onlyFaults === undefined && ms >= applicationTimeMs(nodes);
  // Long faults would pile up in random combinations.
  const hasLongFaults = !isForApplication && faults.some(({ minDurationMs }) => minDurationMs !== undefined);
  const intervalMs = nemesisInterval ?? (hasLongFaults ? defaults.intervalMs : undefined);
  const schedule =
    intervalMs !== undefined
      ? scheduleInTurn(faults, ms, intervalMs, random.fork('strikes'), hasLeader)
      : oneByOne
        ? scheduleOneByOne(faults, ms, random.fork('strikes'), hasLeader, system.electionMs)
        : isForApplication
          ? scheduleForApplication(faults, ms, nodes, random.fork('strikes'))
          : scheduleFaults(faults, ms, random.fork('strikes'), hasLeader, system.electionMs);
  requireScheduled(onlyFaults ?? [], schedule);
  // Check that the run is long enough to reach the selected operations. Skip this check if there are faults, because
  // they can add operations.
  if (request.nemesis === undefined && rate !== 'max')
    requireReached(request.onlyOperations ?? [], (rate * ms) / 1000);
  const controlMs = request.waitsForControl && rate !== 'max' ? (1000 * CONTROL.operations) / rate : 0;
  const delayMs = Math.max(0, Math.round(Math.min(controlMs, CONTROL.ms)) - (schedule[0]?.atMs ?? Infinity));
  return {
    format: 'labrys/plan@3',
    run: runId(request.now, system.name, workload.name, request.seed),
    system: system.specifier,
    name: system.name,
    workload: {
      name: workload.specifier ?? workload.name,
      ...(workload.inSystem && { inSystem: true }),
      options: workload.options,
    },
    seed: request.seed,
    options: request.options,
    bug: request.bug,
    ...(request.forms && { forms: request.forms }),
    models: request.models,
    promisesLinearizability: request.promisesLinearizability,
    runtime: request.runtime,
    nodes: system.nodeNames?.(nodes) ?? Array.from({ length: nodes }, (_, i) => `n${i + 1}`),
    clients: request.clients ?? defaults.clients,
    phases: phases(rate, ms + delayMs, schedule.length > 0, workload.finalWaitMs, request.onlyOperations).map(
      (phase) => (finishesRound && phase.name === 'main' ? { ...phase, finishesRound } : phase),
    ),
    // With `mix`, the seed determines for each fault whether it may take down a majority.
    quorum: request.quorum ?? 'mix',
    outages: request.outages && schedule.length > 0,
    faults: withTurns(schedule)
      .filter(({ number }) => onlyFaults?.includes(number) ?? true)
      .map((fault) => ({ ...fault, atMs: fault.atMs + delayMs })),
    requires: {
      ...requirements,
      allowCrashes: request.allowCrashes,
      evidence: request.evidence,
      availability: availability === 'total' ? 1 : availability,
      ...request.requires,
    },
    deadlineMs: request.deadline ?? defaults.deadlineMs,
    stopOnViolation: request.stopOnViolation,
    check: { seconds: (request.checkBudget ?? defaults.checkMs) / 1000, memoryBytes: defaults.checkBytes },
    reproduce: request.reproduce,
    versions: request.versions,
  };
}

/**
 * Restricts a fault to its variants that partition the nodes from each other, and throws if it has none.
 * `--availability` makes sense only under such partitions, because no system can respond on a node that is down or
 * unreachable for clients.
 */
function betweenNodes(fault: PossibleFault): PossibleFault {
  const { name, variant, variants, onlyCuts } = fault;
  // The variant `link` may choose a link between the clients and a node.
  const cutsClients = variant === CLIENTS || variant === 'link' || linkIn(variant ?? '')?.from === CLIENTS;
  if (!onlyCuts || cutsClients)
    throw new UsageError(`--availability cannot be required under ${name}${variant ? `:${variant}` : ''}`, {
      hint: 'Availability applies only to nodes that are running and that their clients can reach. Use --nemesis partition instead.',
    });
  return { ...fault, variants: variants.filter((one) => one !== 'clients') };
}

/**
 * Numbers the occurrences of each fault whose variant is `link` or `service`. The number (`turn`) determines which link
 * or service is hit. It is stored in the plan so that the target stays the same when shrinking removes other faults.
 */
function withTurns(schedule: readonly ScheduledFault[]): readonly ScheduledFault[] {
  const counts = new Map<string, number>();
  return schedule.map((one) => {
    if (!APPLICATION_VARIANTS.includes(one.variant)) return one;
    const turn = counts.get(one.fault) ?? 0;
    counts.set(one.fault, turn + 1);
    return { ...one, turn };
  });
}

function requireScheduled(selected: readonly number[], schedule: readonly ScheduledFault[]): void {
  const numbers = new Set(schedule.map(({ number }) => number));
  const missing = selected.filter((number) => !numbers.has(number));
  if (missing.length === 0) return;
  const present = printNumbers([...numbers].toSorted((a, b) => a - b));
  throw new UsageError(`--only-faults: the schedule has no fault ${printNumbers(missing)}`, {
    hint: `${numbers.size === 0 ? 'It is empty.' : `Its faults are numbered ${present}.`} Use the same --nemesis, --time and --seed as the run that these numbers came from.`,
  });
}

/**
 * Throws if all of the operation numbers in `--only-operations` lie beyond the end of the run. Operations start at
 * random times, so their total is not known exactly, and only numbers far above the `expected` total are rejected.
 */
function requireReached(selected: readonly number[], expected: number): void {
  if (selected.length === 0 || selected.some((number) => number <= 2 * expected + 100)) return;
  throw new UsageError(
    `--only-operations ${printNumbers(selected)}: the run has only about ${Math.round(expected)} operations`,
    {
      hint: 'Use the same --time and --rate as the run that these numbers came from.',
    },
  );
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
  const seconds = (FINAL_PHASE_MS + finalWaitMs) / 1000;
  return [main, { name: 'final', seconds, faultsAllowed: false }];
}

/**
 * The default requirements for a passing verdict. They do not depend on the duration or the rate, so that a slow system
 * can pass. In addition, some operations must have overlapped each fault.
 */
const requirements: Requirements = { okOperations: 10, faultsConfirmed: true };
