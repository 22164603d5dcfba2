import { release } from 'node:os';
import { matchesGlob } from 'node:path';
import { EnvironmentError, UsageError } from '../errors.ts';
import type { Config } from '../config.ts';
import { isScenario, needFailingDisks, type Fault } from '../fault.ts';
import { createPlan, defaultNodes } from './create-plan.ts';
import { minOneByOneMs } from './schedule-one-by-one.ts';
import { printDuration } from './parse.ts';
import type { Plan, Requirements } from '../record/plan.ts';
import type { PossibleFault } from './fault-schedule.ts';
import type { Blueprint, Capability, Runtime, RuntimeName } from '../runtime.ts';
import {
  intolerancesOf,
  maxElectionMs,
  rolesOf,
  type Limits,
  type Settings,
  type System,
} from '../system.ts';
import type { AnyWorkload } from '../workload.ts';
import { selectFaults } from './select-faults.ts';
import {
  combinations,
  isPromised,
  parseModels,
  promisesOf,
  refutableBy,
  requireRefutable,
  usualModels,
  workloadFor,
  usualWorkload,
} from './select-models.ts';
import { selectSystem } from './select-system.ts';
import { withRuntimeOf } from './compose/compose-file.ts';
import { requireBoth, upgradedRecipes } from './select-upgrade.ts';
import { checkRecipes, needsImage } from './check-recipes.ts';
import { readConfig } from './load-config.ts';
import { drawTest } from './draw-test.ts';
import { availableNames, systemOptions, workloadOptions } from './plugin-options.ts';
import { bringsWorkload, loadFault, loadWorkload, workloadFile } from './plugins.ts';
import { requirePackages } from '../support/required-packages.ts';
import { commitsOf } from './commit.ts';
import { reproduceCommand } from './command-line.ts';
import { versionOf } from '../support/version.ts';
import { seedOf, TIME_MS, type TestOptions } from './test-options.ts';
import { selectRuntime, withRuntimeHere, type SelectedRuntime } from './select-runtime.ts';
import { command, docs } from '../support/hints.ts';

/** Operations per second. Bugs depend on the order of events more than on their number, so many quiet runs find most. With
 * fewer, the operations of a fast program rarely overlap. */
const SIMULATED_PROGRAM_RATE = 100;

/** A test that is ready to start: plug-ins are loaded, options validated, and the plan is created. */
export interface PreparedTest {
  readonly plan: Plan;
  /** With what a swarm has drawn. They repeat the test. */
  readonly options: TestOptions;
  readonly system: System;
  readonly workload: AnyWorkload;
  readonly workloadFile: string;
  readonly faults: ReadonlyMap<string, Fault>;
  /** With `--nemesis all`: the faults that are unavailable here, with the reason. */
  readonly unavailableFaults: readonly string[];
  /** With `--nemesis swarm`: the faults, other than scenarios, that it has drawn from. */
  readonly faultKinds?: readonly string[] | undefined;
  readonly settings: Settings;
  readonly environment: SelectedRuntime;
  readonly upgrade?: Blueprint['upgrade'];
}

/**
 * Load and validate everything that a test needs, and create its plan. Throws a {@link UsageError} for wrong
 * options, and an {@link EnvironmentError} if this machine does not support a fault. Starts nothing.
 *
 * @param checkMachine whether to check that this machine supports the faults. Otherwise only the options are validated.
 */
export async function prepare(
  specifier: string,
  requestedOptions: TestOptions,
  { checkMachine = true } = {},
): Promise<PreparedTest> {
  const forFile = withRuntimeOf(specifier, requestedOptions);
  const { system, project, account } = await selectSystem(specifier, forFile);
  const given = withRuntimeHere(system, specifier, forFile);
  const runtime = given.runtime ?? 'local';
  const seed = seedOf(given);
  const refutable = await refutableBy(system);
  const asked = given.model && parseModels(given.model, combinations(refutable));
  const isSwarm = given.nemesis?.trim() === 'swarm';
  const options = isSwarm ? await drawTest(system, given, seed, asked) : given;
  const chosen = {
    options: systemOptions(system, options.options),
    bug: options.bug,
    ...(account && { account }),
  };
  const useImage = runtime === 'vm' && (options.useImage ?? needsImage(system, chosen));
  // A guest uses the recipes of another runtime.
  const settings: Settings = {
    ...chosen,
    runtime: useImage ? 'docker' : runtime === 'vm' ? 'local' : runtime,
  };
  const bound = system.clients.map((client) => client.workload);
  const requested =
    options.workload ??
    (asked ? workloadFor(asked, system, refutable) : usualWorkload(system, settings.options, refutable));
  const alias = system.workloads?.[requested] ?? { workload: requested };
  const inSystem = await bringsWorkload(specifier, system, alias.workload);
  const source = inSystem ? specifier : alias.workload;
  const workload = await loadWorkload(source, alias.workload);
  if (!bound.includes(workload.name))
    throw new UsageError(`${system.name} has no client for the workload ${workload.name}`, {
      hint: `Available: ${[...new Set([...bound, ...Object.keys(system.workloads ?? {})])].join(', ')}. Add others with clientFor(workload, open) in its file.`,
    });
  if (options.bug !== undefined && !Object.hasOwn(system.bugs ?? {}, options.bug))
    throw new UsageError(`${system.name} has no bug called ${JSON.stringify(options.bug)}`, {
      hint: availableNames(Object.keys(system.bugs ?? {})),
    });
  if (asked) requireRefutable(workload, asked, combinations(refutable));
  const promises = promisesOf(system, settings.options, workload.name);
  const usual = usualModels(workload, promises);
  const models = asked ?? usual;
  requirePackages(system.packages?.(settings) ?? [], system.name);
  if (runtime === 'kubernetes') requirePackages(['@kubernetes/client-node@2'], '--runtime kubernetes');
  const machines = await selectMachines(runtime, options);
  const nemesis = options.nemesis ?? (options.upgrade ? 'upgrade' : 'none');
  // Refuse this before connecting to any machine.
  if (machines?.names !== undefined && nemesis.trim() !== 'none' && options.yes !== true)
    throw new UsageError(`--nemesis ${nemesis} would run as root on ${machines.names.join(', ')}`, {
      hint: 'Others may use these machines. If faults are allowed on them, add --yes.',
    });
  const environment = await selectRuntime(system, specifier, seed, settings, {
    config: machines?.config,
    project,
    nemesis,
    isGuest: runtime === 'vm',
  });
  const { nodes = machines?.nodes, time = TIME_MS.test } = options;
  const { faults, possible, everyFault, unavailable, kinds } = await loadFaults(
    nemesis,
    checkMachine
      ? environment.runtime
      : Object.create(environment.runtime, { whyUnavailable: { value: undefined } }),
    system,
    seed,
    nodes ?? system.size ?? defaultNodes,
    workload.intolerantOf ?? [],
    settings.options,
  );
  requireBoth(faults, options.upgrade, system);
  if (everyFault !== undefined) checkTime(possible, time);
  const preset = typeof alias.with === 'function' ? alias.with(settings.options) : alias.with;
  const chosenOptions = workloadOptions(workload, { ...preset, ...options.with });
  // Faults of files call it. The first call loads a module that uses `Math.random`, which a running simulation forbids.
  if (runtime === 'sim' && needFailingDisks(faults.values())) matchesGlob('', '');
  // Outages are kills, during which the others must acknowledge a write. Without stored data, writes may be seconds apart.
  const outages =
    options.outages && !workload.storesNothing && !intolerancesOf(system, settings.options).includes('kill');
  const repeating = {
    ...options,
    seed,
    workload: requested,
    model: asked,
    ...(runtime === 'vm' && { useImage }),
    nemesis: everyFault ?? (possible.map(nameOf).join(',') || undefined),
    outages: outages && possible.length > 0,
  };
  const plan = createPlan({
    ...options,
    // Of one or two services, none could fail without the majority.
    ...(project && (system.size ?? 0) < 3 && options.quorum !== 'never' && { quorum: 'always' }),
    outages,
    now: new Date(),
    seed,
    system: {
      specifier,
      name: system.name,
      size: system.size,
      nodeNames: (count) => system.nodeNames?.(count, settings),
      rate: system.rate ?? (environment.system && SIMULATED_PROGRAM_RATE),
      // Protocols on the kit have short timeouts.
      ...(!environment.traits.electsQuickly && { electionMs: maxElectionMs(system) }),
    },
    options: settings.options,
    workload: {
      name: workload.name,
      specifier: alias.workload,
      inSystem,
      options: chosenOptions,
      finalWaitMs: workload.final && (workload.finalWaitMs?.(chosenOptions) ?? 0),
    },
    models: models.length > 0 ? models : undefined,
    promisesLinearizability: isPromised('linearizable', [...promises, ...usual]) || undefined,
    runtime,
    faults: possible,
    oneByOne: everyFault !== undefined,
    hasLeader: system.leaders !== undefined,
    nodes,
    time,
    requires: { mayForget: system.mayForget, ...limitsOf(system) },
    reproduce: reproduceCommand({ system: specifier, options: repeating }),
    versions: versions(specifier),
  });
  checkSize(plan.nodes.length, system, settings);
  checkRecipes(plan, system, settings);
  if (plan.stopOnViolation && !workload.checkers(chosenOptions, models).some(({ isSafety }) => isSafety))
    throw new UsageError(
      `--stop-on-violation: what ${workload.name} checks is known only at the end of the test`,
      {
        hint: 'Omit it; the history is checked at the end.',
      },
    );
  const file = workloadFile(source);
  return {
    plan,
    options: repeating,
    system,
    workload,
    workloadFile: file,
    faults,
    unavailableFaults: unavailable ?? [],
    faultKinds: kinds,
    settings,
    environment,
    upgrade: project
      ? undefined
      : options.upgrade && upgradedRecipes(options.upgrade, { plan, system, settings }, faults),
  };
}

/** A leader that is never replaced answers alone, and nobody does while it is down. A cache has no copies. */
function limitsOf({
  limits,
  fixedLeader,
  mayForget,
  electionSeconds,
  simulation,
}: System): Partial<Requirements> {
  const all: Limits = {
    ...((fixedLeader || mayForget) && { isolatedWrites: 'any' }),
    ...(fixedLeader && { silence: 'any' }),
    ...limits,
  };
  // Protocols on the kit elect a leader within 200 ms.
  return { limits: all, electionSeconds: electionSeconds ?? (simulation && 1) };
}

/** As `--nemesis` takes it: `partition`, `kill:leader` or `./my-fault.ts`. */
const nameOf = ({ name, specifier = name, variant }: PossibleFault): string =>
  variant === undefined ? specifier : `${specifier}:${variant}`;

/** Refuse a test with too few nodes. */
function checkSize(nodes: number, { name, minNodes }: System, settings: Settings): void {
  const required = minNodes?.(settings) ?? 1;
  if (nodes < required)
    throw new UsageError(`${name} does not work with ${nodes === 1 ? 'one node' : `${nodes} nodes`}`, {
      hint: `Use --nodes ${required}, or more.`,
    });
}

/** With `--nemesis all`, refuse a test that is too short for each fault. */
function checkTime(faults: readonly PossibleFault[], ms: number): void {
  const requiredMs = Math.ceil(minOneByOneMs(faults) / 30_000) * 30_000;
  if (ms < requiredMs)
    throw new UsageError(
      `--nemesis all: ${faults.length} faults, first one by one and then mixed, need more than ${printDuration(ms)}`,
      { hint: `Use --time ${printDuration(requiredMs)}, or more.` },
    );
}

/** A variant must be one of the fault's, or `@` and a role of the system. */
function checkVariant(name: string, variants: readonly string[], variant: string, system: System): void {
  if (!variant.startsWith('@')) {
    if (!variants.includes(variant))
      throw new UsageError(`${name} has no variant ${JSON.stringify(variant)}`, {
        hint: availableNames(variants),
      });
    if (variant === 'leader' && system.leaders === undefined)
      throw new UsageError(
        `${name}:leader needs to know the leader, and ${system.name} does not define \`leaders\``,
        {
          hint: `Add \`leaders(nodes)\`, which asks the nodes and returns those that lead, as in [{ node: "n1" }] (${docs('how-to/a-system.md')}). Or omit \`:leader\`.`,
        },
      );
    return;
  }
  if (!variants.includes('leader'))
    throw new UsageError(`${name} cannot target a role, as in ${name}:${variant}`, {
      hint: availableNames(variants),
    });
  const roles = rolesOf(system);
  if (roles.includes(variant.slice(1))) return;
  throw new UsageError(`${system.name} has no role ${JSON.stringify(variant.slice(1))}`, {
    hint: roles.length > 0 ? availableNames(roles.map((role) => `@${role}`)) : 'It defines no roles.',
  });
}

/** The configured machines for a run over ssh, or cluster. If machines are named by `--hosts`, all of them are used. */
async function selectMachines(runtime: RuntimeName, options: TestOptions) {
  if (runtime !== 'vm' && options.useImage)
    throw new UsageError('--use-image requires --runtime vm', { hint: 'Omit it, or add --runtime vm.' });
  if (runtime !== 'ssh') {
    if (options.hosts !== undefined)
      throw new UsageError('--hosts requires --runtime ssh', {
        hint: 'Omit it, or add --runtime ssh.',
      });
    return runtime === 'kubernetes' ? await selectPods(await readConfig(options.config)) : undefined;
  }
  const { selectHosts, hostsOf } = await import('../provision/ssh/host/host.ts');
  const requested = options.hosts;
  const ssh = selectHosts((await readConfig(options.config)).ssh, requested);
  const names = hostsOf(ssh).map(({ name }) => name);
  return { config: { ssh }, names, nodes: requested === undefined ? undefined : names.length };
}

/** The existing pods that the configuration selects, if any. */
async function selectPods(config: Config) {
  if (config.kubernetes?.selector === undefined) return { config };
  const { existingPodNames } = await import('../provision/kubernetes/existing-pods.ts');
  const names = await existingPodNames(config.kubernetes);
  return { config, names, nodes: names.length };
}

const disablingCapabilities: ReadonlySet<Capability> = new Set(['kill', 'pause', 'cut']);

async function loadFaults(
  nemesis: string,
  runtime: Runtime,
  system: System,
  seed: number,
  nodes: number,
  intolerantOf: readonly Capability[],
  options: Settings['options'],
) {
  const { capabilities, whyUnavailable } = runtime;
  const { named, everyFault, unavailable, kinds } = await selectFaults(
    nemesis,
    runtime,
    system,
    seed,
    nodes,
    intolerantOf,
    options,
  );
  const needed = new Map<Capability, string>();
  const faults = new Map<string, Fault>();
  const possible: PossibleFault[] = [];
  for (const { name: specifier, variant } of named) {
    const fault = await loadFault(specifier);
    const { name } = fault;
    if ((faults.get(name) ?? fault) !== fault)
      throw new UsageError(`${specifier}: another selected fault has the same name, ${name}`, {
        hint: 'Rename one of them: the history identifies faults by their names.',
      });
    const missing = fault.needs.filter((need) => !capabilities.has(need));
    if (missing.length > 0)
      throw new UsageError(
        `${name} is not supported by ${runtime.subject ?? `the runtime ${runtime.name}`}: it needs ${missing.join(', ')}`,
        {
          hint: runtime.subject
            ? 'Omit this fault. `--nemesis all` selects those that work.'
            : 'Choose another runtime, or omit this fault.',
        },
      );
    const undefinedFeatures = (fault.needsFeatures ?? []).filter((feature) => system[feature] === undefined);
    if (undefinedFeatures.length > 0)
      throw new UsageError(
        `${name} is not supported by ${system.name}, which does not define ${undefinedFeatures.join(', ')}`,
        {
          hint: `Add \`${undefinedFeatures[0]}\` to its system.ts (${docs('how-to/a-system.md')}), or omit this fault.`,
        },
      );
    const variants = fault.variantsOf?.(system) ?? fault.variants;
    if (variant !== undefined)
      checkVariant(name, [...variants, ...(fault.namedVariants ?? [])], variant, system);
    for (const need of fault.needs) needed.set(need, name);
    faults.set(name, fault);
    possible.push({
      name,
      ...(specifier === name ? {} : { specifier }),
      variants,
      killsNodes: fault.needs.includes('kill'),
      disablesNodes: fault.needs.some((need) => disablingCapabilities.has(need)),
      onlyCuts: fault.needs.join() === 'cut' && !isScenario(fault),
      injectionMs: fault.injectionMs,
      ...(fault.continuous && { continuous: true }),
      variant,
    });
  }
  for (const [capability, name] of needed) {
    const reason = await whyUnavailable?.(capability);
    if (reason !== undefined)
      throw new EnvironmentError(`${name} is not supported on this machine: ${reason}`, {
        hint: `Omit this fault, or choose another runtime. \`${command('doctor')}\` shows what works here.`,
      });
  }
  return { faults, possible, everyFault, unavailable, kinds };
}

function versions(system: string): Record<string, string> {
  return {
    labrys: versionOf(),
    ...commitsOf(system),
    node: process.version,
    kernel: release(),
  };
}
