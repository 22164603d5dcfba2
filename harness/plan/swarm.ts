import type { Fault } from '../fault.ts';
import { seeded } from '../random.ts';

const MEMBERSHIP = 'membership';
/** Most bugs need one of them, and the standard scenarios are made of them. */
const BASIC_FAULTS: ReadonlySet<string> = new Set(['kill', 'partition', 'pause']);
/** The main faults of focused swarms, in turn. */
const FOCUS = ['partition', 'kill', 'clock', 'pause', MEMBERSHIP, 'message-crash'] as const;
type Kind = 'focused' | 'broad' | 'scenarios';
/**
 * Three kinds of swarms, in turn. Many different selections find more bugs than one with everything, because some faults
 * mask others ("Swarm testing", Groce et al., 2012): a restarted node joins the members that a partition has separated.
 *
 * - *focused*: one main fault and at most two others, which then occur often.
 * - *broad*: all basic faults, and several others.
 * - *scenarios*: some of them, in turn, because some bugs need one particular scenario. Every second real run has the basic faults as
 *   well. In the simulation, where tests are cheap, every second one is of this kind, and two in turn have every scenario.
 *
 * Systems that support no scenario get the previous kind again.
 */
const KINDS: Readonly<Record<'sim' | 'real', readonly Kind[]>> = {
  sim: ['focused', 'scenarios', 'broad', 'scenarios'],
  real: ['broad', 'focused', 'scenarios'],
};
/**
 * Members and connections change at no other time. Broken connections lose messages whose sender and receiver continue, and most
 * protocols have code for that alone. A slow disk widens the time in which a crash can interrupt a write.
 */
const ALWAYS_IN_BROAD: ReadonlySet<string> = new Set([MEMBERSHIP, 'reset', 'clock', 'slow-disk']);
const OTHER_FAULTS = [1, 2, 4] as const;
const SCENARIOS = 3;

const [MAJORITIES, MEMBERS, LEADERS] = ['shifting-majorities', 'shifting-members', 'shifting-leaders'];
const [FLAPPING, FORMER, OUTAGE] = ['flapping-majorities', 'former-members', 'long-outage'];
const [CHAOS, AMBUSH, CASCADE, BRIEF] = ['chaos', 'ambush', 'cascade', 'brief-leaders'];
/**
 * The scenarios of dense tests, in turn, as far as they are supported. With elections, other nodes make up for most mistakes of one
 * node, unless the majority shifts. Real products are slow, so most of their few turns are failovers.
 */
const DENSE = {
  withElections: [
    [MAJORITIES, MEMBERS, AMBUSH, BRIEF, FLAPPING, FORMER],
    [AMBUSH, CHAOS, BRIEF, FLAPPING, AMBUSH, MAJORITIES],
    [FORMER, AMBUSH, BRIEF, FLAPPING, MEMBERS, OUTAGE, AMBUSH, FORMER, BRIEF, MAJORITIES, FLAPPING],
  ].flat(),
  without: [
    [CHAOS, AMBUSH, OUTAGE, MAJORITIES, CHAOS, CASCADE, AMBUSH, OUTAGE, FLAPPING],
    [CHAOS, AMBUSH, OUTAGE, FLAPPING, MAJORITIES, CHAOS, CASCADE, AMBUSH, OUTAGE, FLAPPING],
  ].flat(),
  onlyCrashes: [CHAOS, CASCADE, CASCADE, OUTAGE, CHAOS, CASCADE, CASCADE],
  real: [LEADERS, LEADERS, MAJORITIES, LEADERS],
};

/**
 * Of four consecutive seeds in the simulation, three draw a *dense* test: a small cluster under one of {@link DENSE}. Such a test is
 * cheap, and has several faults per second. On real nodes, tests with odd seeds are dense, and have the usual sizes.
 * `turn` counts the tests of the same sort, so that each sort gets all its choices in turn.
 */
export function sortOfTest(seed: number, runtime: string): { isDense: boolean; turn: number } {
  if (runtime !== 'sim') return { isDense: seed % 2 === 1, turn: Math.floor(seed / 2) };
  const [round, place] = [Math.floor(seed / 4), seed % 4];
  return place === 3 ? { isDense: false, turn: round } : { isDense: true, turn: 3 * round + place };
}

/** Whether the dense test of this turn in the simulation changes the members or halves the cluster, if the system supports all its scenarios. */
export function needsMoreNodes(turn: number, hasElections: boolean): boolean {
  const order = hasElections ? DENSE.withElections : DENSE.without;
  return [MEMBERS, FORMER, OUTAGE].includes(order[turn % order.length] as string);
}

/** Whether a simulated test is made of scenarios other than the dense ones. */
export function isOfScenarios(seed: number): boolean {
  const { isDense, turn } = sortOfTest(seed, 'sim');
  return !isDense && KINDS.sim[turn % KINDS.sim.length] === 'scenarios';
}

/** Select random faults for a run. */
export function randomSwarm(
  supported: readonly Fault[],
  seed: number,
  runtime: keyof typeof KINDS = 'real',
): readonly Fault[] {
  const { isDense, turn } = sortOfTest(seed, runtime);
  const named = (name?: string): readonly Fault[] => supported.filter((fault) => fault.name === name);
  const hasElections = supported.some(({ needsFeatures }) => needsFeatures?.includes('leaders'));
  const simulated = named(AMBUSH).length === 0 ? 'onlyCrashes' : hasElections ? 'withElections' : 'without';
  const order = DENSE[runtime === 'real' ? runtime : simulated].flatMap(named);
  const dense = order[turn % order.length];
  if (isDense && dense) return [dense];
  return mixedSwarm(
    supported.filter(({ continuous }) => !continuous),
    // A test that cannot be dense must not repeat its neighbour, which has the same turn.
    isDense ? turn + 1_000_000 : turn,
    runtime,
  );
}

/** Consecutive seeds get all {@link KINDS}. */
function mixedSwarm(
  supported: readonly Fault[],
  seed: number,
  runtime: keyof typeof KINDS,
): readonly Fault[] {
  const random = seeded(seed).fork('swarm');
  const scenarios = supported.filter(isScenario);
  const focus = FOCUS.flatMap((name) => supported.filter((fault) => fault.name === name));
  const kinds = KINDS[runtime].map((kind, i, all) =>
    kind === 'scenarios' && scenarios.length === 0 ? (all[i - 1] as Kind) : kind,
  );
  const kind = kinds[seed % kinds.length] as Kind;
  const count = (some: readonly Kind[]): number => some.filter((one) => one === kind).length;
  /** The number of smaller seeds that get this kind. */
  const turn = Math.floor(seed / kinds.length) * count(kinds) + count(kinds.slice(0, seed % kinds.length));
  const basic = supported.filter(({ name }) => BASIC_FAULTS.has(name));
  const others = oneOfEachCapability(
    random.shuffle(
      supported.filter((fault) => !isScenario(fault) && !basic.includes(fault) && fault.name !== MEMBERSHIP),
    ),
  );
  // Members change in every second run, because that code is used at no other time.
  const changesMembers = random.fraction() < 0.5;
  const membership = supported.filter(({ name }) => changesMembers && name === MEMBERSHIP);
  if (kind === 'focused' && focus.length > 0) {
    const main = focus[turn % focus.length] as Fault;
    const some = random.shuffle([...others.slice(0, 3), ...membership].filter((fault) => fault !== main));
    // Members that have left must meet an election before they return.
    return main.name === MEMBERSHIP ? [main, ...basic] : [main, ...some.slice(0, random.below(3))];
  }
  if (kind === 'scenarios') {
    // In the simulation, the two halves change places each time, so that each of them is combined with all workloads.
    const [length, steps] =
      runtime === 'sim' ? [Math.ceil(scenarios.length / 2), turn + Math.floor(turn / 2)] : [SCENARIOS, turn];
    const first = (steps * length) % scenarios.length;
    const some = [...scenarios.slice(first), ...scenarios.slice(0, first)].slice(0, length);
    return runtime === 'sim' || random.fraction() < 0.5 ? some : [...some, ...basic, ...membership];
  }
  const always = supported.filter(({ name }) => ALWAYS_IN_BROAD.has(name));
  const some = others.filter((fault) => !always.includes(fault)).slice(0, random.pick(OTHER_FAULTS));
  return [...basic, ...always, ...some];
}

/**
 * Begin with one fault for each capability that faults need. Most other faults concern the network, and would keep out
 * those of the clocks.
 */
function oneOfEachCapability(faults: readonly Fault[]): readonly Fault[] {
  const first = [...Map.groupBy(faults, ({ needs: [capability] }) => capability).values()].flatMap(
    ([fault]) => fault ?? [],
  );
  return [...first, ...faults.filter((fault) => !first.includes(fault))];
}

const isScenario = ({ injectionMs }: Fault): boolean => injectionMs !== undefined;
