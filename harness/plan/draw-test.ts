import { parseDuration, printDuration } from './parse.ts';
import { seeded } from '../random.ts';
import { hasElections, type System } from '../system.ts';
import { parsePairs, systemOptions } from './options.ts';
import { workloadIn } from './bound-workload.ts';
import { loadWorkload, type AnyWorkload } from './plugins.ts';
import { isOfScenarios, needsMoreNodes, sortOfTest } from './swarm.ts';
import type { TestOptions } from '../cli/test-command.ts';

/**
 * Larger clusters take longer to simulate, and real ones need more of the machine. With four nodes, two halves are no
 * majorities.
 */
const SIZES = { sim: [3, 3, 3, 3, 5, 5, 5, 4, 4, 7, 'small', 'large'], real: [3, 5, 3] } as const;
const RARE_SIZES = { small: [1, 2, 3], large: [6, 8, 9] } as const;
const CLIENTS = [8, 20, 30] as const;
/** Simulated operations per second. Some orders of events need a busy cluster, and others a quiet one. */
const RATES = [10, 30, 30, 30, 30, 30, 30, 50, 50, 100, 300, 1000] as const;
/** A higher rate would shorten the test so much that its scenarios do not fit. */
const SCENARIO_RATES = RATES.map((rate) => Math.min(rate, 50));
/** See {@link sortOfTest}. */
const DENSE = {
  sizes: {
    // Three nodes find about twice as much for their cost as five.
    withElections: [3, 3, 3, 3, 3, 3, 3, 3, 3, 5, 5],
    // The size of a majority changes between four and three voters. Only five nodes can lose two members while a third is down.
    larger: [3, 4, 4, 5, 5, 5, 5],
    others: [3, 3, 3, 3, 3, 3, 3, 3, 5, 5, 4],
  },
  rates: [15, 15, 25, 35, 60],
  clientsPerNode: 3,
  workloads: [0, 0, 1, 1, 2, 2, 2],
} as const;
/** With a rate that the seed has drawn, a simulated test is shortened to this many operations times nodes. */
const MOST_WORK = 6000;
const MIN_SECONDS = 2;

/**
 * Let the seed choose everything that the command line leaves open: the workload and its settings, the
 * system's settings, the number of nodes and of clients, and in the simulation the rate. Many bugs need one particular shape of test. The
 * result contains all choices as options, so that the command that repeats the run contains them as well.
 */
export async function drawTest(system: System, given: TestOptions, ofRun: number): Promise<TestOptions> {
  const { runtime = 'local', quorum = 'mix' } = given;
  const { isDense, turn: seed } = sortOfTest(ofRun, runtime);
  const isSmall = isDense && runtime === 'sim';
  const drawn = (values: Readonly<Record<string, readonly unknown[] | undefined>>, name: string): string[] =>
    Object.entries(values).flatMap(([option, choices = []]) =>
      choices.length === 0 ? [] : `${option}=${String(drawInTurn(choices, `${name} ${option}`, seed))}`,
    );
  /** What is given takes precedence. */
  const withDrawn = (pairs: readonly string[], explicit: readonly string[]): string[] => {
    const names = Object.keys(parsePairs('', explicit));
    return [...explicit, ...pairs.filter((pair) => !names.some((name) => pair.startsWith(`${name}=`)))];
  };
  // The size of a real product may be part of its design, and over ssh the machines determine it.
  const hasFixedSize = runtime === 'ssh' || (system.simulation === undefined && system.size !== undefined);
  let option = given.option ?? [];
  const optionsSoFar = () => systemOptions(system, parsePairs('--option', option));
  for (const [name, { variations: some = [] }] of Object.entries(system.options ?? {}))
    option = withDrawn(
      drawn({ [name]: typeof some === 'function' ? some(optionsSoFar(), given.workload) : some }, 'option'),
      option,
    );
  const options = optionsSoFar();
  const chosen = given.workload ?? drawWorkload(system, options, seed, isSmall);
  const alias = system.workloads?.[chosen ?? ''];
  const name = alias?.workload ?? chosen;
  const { variations = {} } =
    name === undefined
      ? {}
      : ((workloadIn(system, name) as AnyWorkload | undefined) ?? (await loadWorkload(name)));
  const minNodes = system.minNodes?.({ options, bug: given.bug, runtime }) ?? 1;
  const elects = hasElections(system);
  const isLarger = (!elects || system.membership) && needsMoreNodes(seed, elects);
  const denseSizes = DENSE.sizes[isLarger ? 'larger' : elects ? 'withElections' : 'others'];
  const size =
    (runtime === 'sim' ? drawInTurn(isDense ? denseSizes : SIZES.sim, 'nodes', seed) : undefined) ??
    pickInTurn(SIZES.real, seed);
  const nodes = hasFixedSize
    ? undefined
    : String(
        Math.max(
          minNodes,
          typeof size === 'number' ? size : seeded(seed).fork('size').pick(RARE_SIZES[size]),
        ),
      );
  const rates = isDense ? DENSE.rates : isOfScenarios(ofRun) ? SCENARIO_RATES : RATES;
  return {
    outages: true,
    ...given,
    ...(isDense && quorum === 'mix' && { quorum: 'always' }),
    ...(chosen !== undefined && { workload: chosen }),
    ...(nodes !== undefined && given.nodes === undefined && { nodes }),
    clients:
      given.clients ??
      String(
        isSmall
          ? DENSE.clientsPerNode * Number(given.nodes ?? nodes ?? system.size)
          : drawInTurn(CLIENTS, 'clients', seed),
      ),
    ...(runtime === 'sim' &&
      given.rate === undefined &&
      drawRate(rates, given.time, Number(given.nodes ?? nodes) || 3, seed)),
    option,
    with: withDrawn(drawn(variations, 'with'), [
      ...Object.entries(alias?.with ?? {}).map(([name, value]) => `${name}=${value}`),
      ...(given.with ?? []),
    ]),
  };
}

function drawRate(
  rates: readonly number[],
  time: string | undefined,
  nodes: number,
  seed: number,
): Pick<TestOptions, 'rate' | 'time'> {
  const rate = drawInTurn(rates, 'rate', seed) as number;
  const mostMs = Math.max(MIN_SECONDS, Math.round(MOST_WORK / Math.max(3, nodes) / rate)) * 1000;
  const isLong = time !== undefined && parseDuration(time, '--time') > mostMs;
  return { rate: String(rate), ...(isLong && { time: printDuration(mostMs) }) };
}

function drawWorkload(
  { clients, swarmWorkloads }: System,
  options: Readonly<Record<string, string>>,
  seed: number,
  isSmall: boolean,
): string | undefined {
  const workloads = (typeof swarmWorkloads === 'function' ? swarmWorkloads(options) : swarmWorkloads) ?? [
    ...new Set(clients.map(({ workload }) => workload)),
  ];
  const [first, ...others] = workloads;
  if (isSmall) return workloads[(drawInTurn(DENSE.workloads, 'workload', seed) as number) % workloads.length];
  // The first one finds most, so it gets five of eight seeds. In the simulation, the others get each kind of faults once.
  const position = (seed % 8) - 2;
  return position < 0 || position > 2 || others.length === 0
    ? first
    : drawInTurn(others, 'workload', 3 * Math.floor(seed / 8) + position);
}

/** Consecutive seeds get all choices before one is repeated. */
function pickInTurn<T>(choices: readonly T[], seed: number): T {
  return choices[seed % choices.length] as T;
}

/** As {@link pickInTurn}, but in another random order each time, so that two settings with as many choices are independent. */
function drawInTurn<T>(choices: readonly T[], name: string, seed: number): T | undefined {
  const round = Math.floor(seed / choices.length);
  return seeded(round).fork(name).shuffle(choices)[seed % choices.length];
}
