import { seeded, type Random } from '../random.ts';
import type { System } from '../system.ts';
import { parsePairs, systemOptions } from './options.ts';
import { workloadIn } from './bound-workload.ts';
import { loadWorkload, type AnyWorkload } from './plugins.ts';
import { swarmTarget, wantsScenario } from './swarm.ts';
import type { TestOptions } from '../cli/test-command.ts';

/** The choices for the size of a test. Rates are operations per second. */
interface Shape {
  readonly nodes: readonly number[];
  readonly clients: (nodes: number) => readonly number[];
  /** Default: the system's rate. */
  readonly rates?: readonly number[];
}

const anyClients = (): readonly number[] => [8, 20, 30];
/** Small and quiet, so that many fit into a swarm. Three nodes find about twice as much for their cost as five. */
const SIMULATED_SCENARIO: Shape = {
  nodes: [3, 3, 3, 3, 3, 3, 3, 4, 5, 5],
  clients: (nodes) => [3 * nodes],
  rates: [15, 15, 25, 35, 60],
};
/** These find the bugs that need a cluster of an unusual size, or a busy one. */
const SIMULATED_MIX: Shape = {
  nodes: [1, 2, 3, 3, 3, 3, 3, 4, 4, 5, 5, 5, 6, 7, 9],
  clients: anyClients,
  rates: [10, 30, 30, 30, 30, 50, 50, 100, 300],
};
const REAL: Shape = { nodes: [3, 3, 5], clients: anyClients };

/**
 * Let the seed choose what the command line and the system leave open: the workload and its settings, the system's settings, the number
 * of nodes and of clients, and in the simulation the rate. Many bugs need one particular shape of test. The result contains all choices
 * as options, so that the command that repeats the run contains them as well.
 */
export async function drawTest(system: System, given: TestOptions, seed: number): Promise<TestOptions> {
  const { runtime = 'local' } = given;
  const random = seeded(seed).fork('test');
  const target = swarmTarget(system, runtime);
  const hasScenario = wantsScenario(seed, target);
  const shape = target === 'real' ? REAL : hasScenario ? SIMULATED_SCENARIO : SIMULATED_MIX;
  const option = drawSystemOptions(system, given, random.fork('options'));
  const options = systemOptions(system, parsePairs('--option', option));
  const workload =
    given.workload ?? drawWorkload(system, options, target === 'real', random.fork('workload'));
  // The size of a real product may be part of its design, and over ssh the machines determine it.
  const hasFixedSize = runtime === 'ssh' || (system.simulation === undefined && system.size !== undefined);
  const minNodes = system.minNodes?.({ options, bug: given.bug, runtime }) ?? 1;
  const nodes =
    given.nodes ??
    (hasFixedSize ? undefined : String(Math.max(minNodes, random.fork('nodes').pick(shape.nodes))));
  const rate = system.rate ?? (shape.rates && random.fork('rate').pick(shape.rates));
  return {
    ...given,
    workload,
    option,
    with: await drawWorkloadOptions(system, workload, options, given.with ?? [], random.fork('with')),
    nodes,
    clients:
      given.clients ?? String(random.fork('clients').pick(shape.clients(Number(nodes ?? system.size)))),
    rate: given.rate ?? rate?.toString(),
    // Most steps of scenarios take a majority down.
    quorum: given.quorum ?? (hasScenario ? 'always' : undefined),
    outages: given.outages ?? true,
  };
}

/** The given options, and a variation of each other one that suits those before it. */
function drawSystemOptions(system: System, given: TestOptions, random: Random): readonly string[] {
  const pairs = [...(given.option ?? [])];
  for (const [name, { variations = [] }] of Object.entries(system.options ?? {})) {
    const soFar = parsePairs('--option', pairs);
    const choices =
      typeof variations === 'function'
        ? variations(systemOptions(system, soFar), given.workload)
        : variations;
    if (!Object.hasOwn(soFar, name) && choices.length > 0)
      pairs.push(`${name}=${random.fork(name).pick(choices)}`);
  }
  return pairs;
}

/** A system lists first the workloads that find most. The first three get most simulated tests, and the first one half of the real ones. */
function drawWorkload(
  { clients, swarmWorkloads }: System,
  options: Readonly<Record<string, string>>,
  isReal: boolean,
  random: Random,
): string | undefined {
  const workloads = (typeof swarmWorkloads === 'function' ? swarmWorkloads(options) : swarmWorkloads) ?? [
    ...new Set(clients.map(({ workload }) => workload)),
  ];
  if (workloads.length === 0) return undefined;
  const [first, share] = isReal ? [1, 0.5] : [3, 0.85];
  return random.pick(random.fraction() < share ? workloads.slice(0, first) : workloads);
}

/** The given options of a workload, and a variation of each other one that the system has not preset. */
async function drawWorkloadOptions(
  system: System,
  requested: string | undefined,
  options: Readonly<Record<string, string>>,
  given: readonly string[],
  random: Random,
): Promise<readonly string[]> {
  if (requested === undefined) return given;
  const { workload, with: preset } = system.workloads?.[requested] ?? { workload: requested };
  const { variations = {} } =
    (workloadIn(system, workload) as AnyWorkload | undefined) ?? (await loadWorkload(workload));
  const set = {
    ...(typeof preset === 'function' ? preset(options) : preset),
    ...parsePairs('--with', given),
  };
  const drawn = Object.entries(variations).flatMap(([name, choices = []]) =>
    Object.hasOwn(set, name) || choices.length === 0
      ? []
      : `${name}=${String(random.fork(name).pick(choices))}`,
  );
  return [...given, ...drawn];
}
