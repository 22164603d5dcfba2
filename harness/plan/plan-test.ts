import { release } from 'node:os';
import { UsageError } from '../errors.ts';
import { isScenario } from '../fault.ts';
import type { Plan, Requirements } from '../record/plan.ts';
import type { Capability } from '../runtime.ts';
import { versionOf } from '../support/version.ts';
import { intolerancesOf, maxElectionMs, type Limits, type System } from '../system.ts';
import type { RuntimeTraits } from '../traits.ts';
import { hasFinalPhase } from '../workload.ts';
import { reproduceCommand } from './command-line.ts';
import { commitsOf } from './commit.ts';
import { createPlan } from './create-plan.ts';
import type { PossibleFault } from './fault-schedule.ts';
import { requireLinkEnds, variantsOf, type ChosenFault } from './named-faults.ts';
import { printDuration } from './parse.ts';
import type { PlanRequest } from './request.ts';
import type { ResolvedTest } from './resolve-test.ts';
import { minOneByOneMs } from './schedule-one-by-one.ts';
import type { SelectedFaults } from './select-faults.ts';
import type { SelectedWorkload } from './select-workload.ts';
import { TIME_MS, type TestOptions } from './test-options.ts';

/**
 * The default number of operations per second for simulated Node programs. Bugs depend more on the order of events than
 * on their number, so many runs with light load find the most. At a lower rate, however, the operations of a fast
 * program would rarely overlap.
 */
const SIMULATED_PROGRAM_RATE = 100;

/** Everything that has been selected for a test. */
export interface TestSelection extends ResolvedTest {
  readonly load: SelectedWorkload;
  readonly faults: SelectedFaults;
  readonly traits: RuntimeTraits;
  readonly nodes: number;
}

/**
 * Describes a test as plain data, and creates its plan from that description. Throws a {@link UsageError} if the test
 * is too short for its faults, or if a fault refers to a link that does not exist.
 */
export function planTest(test: TestSelection): Plan {
  const { specifier, system, options, settings, runtime, load, faults, traits, nodes } = test;
  const { time = TIME_MS.test } = options;
  const possible = faults.chosen.map((chosen) => describeFault(chosen, system));
  if (faults.oneByOne) checkTime(possible, time);
  const pace = load.workload.pace?.(load.options, time);
  const plan = createPlan({
    ...options,
    now: new Date(),
    system: describeSystem(test, pace?.rate),
    options: settings.options,
    forms: settings.forms,
    workload: describeWorkload(load, time),
    clients: options.clients ?? pace?.clients,
    waitsForControl: pace?.waitsForControl,
    deadline: options.deadline ?? pace?.deadlineMs,
    models: load.models.length > 0 ? load.models : undefined,
    promisesLinearizability: load.promisesLinearizability || undefined,
    runtime,
    nodes,
    time,
    faults: possible,
    oneByOne: faults.oneByOne,
    hasLeader: system.leaders !== undefined,
    quorum: quorumOf(test),
    outages: hasOutages(test),
    requires: {
      ...requirementsOf(system, traits),
      ...(load.workload.hasProperties && forProperties(system)),
    },
    reproduce: reproduceCommand({ system: specifier, options: repeatingOptions(test) }),
    versions: { labrys: versionOf(), ...commitsOf(specifier), node: process.version, kernel: release() },
  });
  requireLinkEnds(faults.chosen, system, plan.nodes);
  return plan;
}

/** Returns the options that reproduce a test, including the workload and the faults that were chosen for it. */
export function repeatingOptions(test: TestSelection): TestOptions {
  const { options, nemesis, load, faults } = test;
  const named = faults.chosen.map(({ specifier, variant }) =>
    variant === undefined ? specifier : `${specifier}:${variant}`,
  );
  return {
    ...options,
    workload: load.requested,
    forms: test.settings.forms && options.forms,
    nemesis: faults.oneByOne ? nemesis.trim() : named.join(',') || undefined,
    outages: hasOutages(test) && named.length > 0,
  };
}

/**
 * Returns whether the test runs the outage check, which kills each node in turn and requires the others to acknowledge
 * a write. Workloads that store no data skip the check, because their writes may be seconds apart.
 */
function hasOutages({ options, system, settings, load: { workload } }: TestSelection): boolean | undefined {
  return (
    options.outages &&
    !workload.storesNothing &&
    !workload.hasProperties &&
    !intolerancesOf(system, settings.options).includes('kill')
  );
}

/**
 * Returns the test's `--quorum` setting. Unless the user chose `never`, faults on a compose file may take down a
 * majority in two cases:
 * - There are fewer than three nodes, so no node could fail otherwise.
 * - The file describes an application, whose services have no notion of a majority.
 */
function quorumOf({ options: { quorum }, project, system, load }: TestSelection): TestOptions['quorum'] {
  const hasNoMajority = (system.size ?? 0) < 3 || load.workload.hasProperties;
  return project && hasNoMajority && quorum !== 'never' ? 'always' : quorum;
}

function describeSystem(
  { specifier, system, settings, traits }: TestSelection,
  rate?: number,
): PlanRequest['system'] {
  const isSimulatedProgram = traits.hasVirtualTime && system.simulation === undefined;
  return {
    specifier,
    name: system.name,
    size: system.size,
    nodeNames: (count) => system.nodeNames?.(count, settings),
    rate: system.rate ?? rate ?? (isSimulatedProgram ? SIMULATED_PROGRAM_RATE : undefined),
    electionMs: traits.electsQuickly ? undefined : maxElectionMs(system),
  };
}

function describeWorkload(
  { workload, specifier, inSystem, options }: SelectedWorkload,
  loadMs: number,
): PlanRequest['workload'] {
  const finalWaitMs = hasFinalPhase(workload) ? (workload.finalWaitMs?.(options, loadMs) ?? 0) : undefined;
  return { name: workload.name, specifier, inSystem, options, finalWaitMs };
}

const DISABLING: ReadonlySet<Capability> = new Set(['kill', 'pause', 'cut']);

function describeFault({ fault, variant }: ChosenFault, system: System): PossibleFault {
  const { name, needs, injectionMs, continuous, forApplications, minDurationMs } = fault;
  const onlyNeeds = (need: Capability): boolean =>
    needs.length === 1 && needs.includes(need) && !isScenario(fault);
  return {
    name,
    variants: variantsOf(fault, system),
    variant,
    killsNodes: needs.includes('kill'),
    disablesNodes: needs.some((need) => DISABLING.has(need)),
    onlyCuts: onlyNeeds('cut'),
    onlyKills: onlyNeeds('kill'),
    injectionMs,
    continuous,
    forApplications,
    minDurationMs,
  };
}

/**
 * Derives the requirements for a pass from the system's definition. A fixed leader acknowledges writes on its own, and
 * no node responds while that leader is down. For such a system, the limits on writes at an isolated node
 * (`isolatedWrites`) and on periods without writes (`silence`) are therefore disabled. `isolatedWrites` is also
 * disabled for a cache, because a cache keeps no copies.
 */
function requirementsOf(
  { limits, fixedLeader, electionSeconds, expectedErrors }: System,
  { electsQuickly }: RuntimeTraits,
): Partial<Requirements> {
  const all: Limits = {
    ...((fixedLeader || limits?.evictions) && { isolatedWrites: 'any' }),
    ...(fixedLeader && { silence: 'any' }),
    ...limits,
  };
  return {
    limits: all,
    electionSeconds: electionSeconds ?? (electsQuickly ? 1 : undefined),
    ...(expectedErrors && { expectedErrors: expectedErrors.map(({ source, flags }) => ({ source, flags })) }),
  };
}

/**
 * Returns relaxed requirements for a test of the user's own properties. One successful operation is sufficient here,
 * because the property checker has its own minimum.
 */
const forProperties = ({ limits }: System): Partial<Requirements> => ({
  hasProperties: true,
  okOperations: 1,
  limits: { isolatedWrites: 'any', silence: 'any', slowdown: 'any', ...limits },
});

/** Rejects a test with `--nemesis all` that is too short to inject every fault. */
function checkTime(faults: readonly PossibleFault[], ms: number): void {
  const requiredMs = Math.ceil(minOneByOneMs(faults) / 30_000) * 30_000;
  if (ms < requiredMs)
    throw new UsageError(
      `--nemesis all: injecting ${faults.length} faults, first one at a time and then in combination, takes longer than ${printDuration(ms)}`,
      { hint: `Use --time ${printDuration(requiredMs)} or longer.` },
    );
}
