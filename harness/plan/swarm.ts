import { isScenario, type Fault } from '../fault.ts';
import { pickWeighted, seeded } from '../random.ts';
import type { RuntimeTraits } from '../traits.ts';

/** What a swarm tests: a simulated protocol on the kit, simulated Node programs, or real nodes. */
export type SwarmTarget = 'kit' | 'programs' | 'real';

export const swarmTarget = ({ hasVirtualTime, killLosesUnsyncedData }: RuntimeTraits): SwarmTarget =>
  !hasVirtualTime ? 'real' : killLosesUnsyncedData ? 'kit' : 'programs';

/**
 * This share of the tests has one scenario, and the others a mix of plain faults. Scenarios find more for their cost. Mixes get
 * a larger share where a swarm has few tests, so that it still has some of them.
 */
const SCENARIO_SHARE = { kit: 0.9, programs: 0.85, real: 0.65 } as const;

/** See {@link Fault.swarmWeight}. */
const DEFAULT_WEIGHT = { scenario: 1, plain: 0.7 } as const;

/** Whether the test with this seed has a scenario, provided that the system supports one. */
export const wantsScenario = (seed: number, target: SwarmTarget): boolean =>
  seeded(seed).fork('scenario').fraction() < SCENARIO_SHARE[target];

/**
 * Draw the faults of one test: a scenario, or some of the plain faults. Many different selections find more bugs than one with
 * everything, because some faults mask others ("Swarm testing", Groce et al., 2012). The result is empty only if `supported` is.
 */
export function drawFaults(
  supported: readonly Fault[],
  seed: number,
  target: SwarmTarget,
  nodes: number,
): readonly Fault[] {
  const random = seeded(seed).fork('swarm');
  const scenarios = supported.filter(isScenario);
  const plain = supported.filter((fault) => !isScenario(fault));
  const test = { nodes, isSimulated: target !== 'real' };
  const weightOf = (fault: Fault): number => weightIn(test, fault);
  if (scenarios.length > 0 && (plain.length === 0 || wantsScenario(seed, target))) {
    const hasElections = scenarios.some(({ needsFeatures }) => needsFeatures?.includes('leaders'));
    // With elections, the others make up for most mistakes of a node that crashes, unless cuts shift the majority.
    const findsLess = ({ continuous, needs }: Fault) =>
      test.isSimulated && hasElections && continuous && !needs.includes('cut');
    return [pickWeighted(scenarios, (one) => (findsLess(one) ? 0.2 : 1) * weightOf(one), random)];
  }
  const mix = plain.filter((fault) => random.fraction() < weightOf(fault));
  return mix.length > 0 || plain.length === 0 ? mix : [pickWeighted(plain, weightOf, random)];
}

/** For an application, a fault of at least this weight is part of every test. */
const ESSENTIAL_WEIGHT = 1 / 3;

/**
 * Draw the faults for a test of an application, or of a single server. Neither has a majority to lose, and there is no election
 * whose steps one fault could hide from another. So each test has all the common faults, and some of the others.
 */
export function drawForApplication(
  supported: readonly Fault[],
  seed: number,
  nodes: number,
): readonly Fault[] {
  const random = seeded(seed).fork('swarm');
  return supported.filter((fault) => {
    const weight = weightIn({ nodes, isSimulated: false }, fault);
    return random.fraction() < weight || weight >= ESSENTIAL_WEIGHT;
  });
}

function weightIn(test: { readonly nodes: number; readonly isSimulated: boolean }, fault: Fault): number {
  const { swarmWeight = DEFAULT_WEIGHT[isScenario(fault) ? 'scenario' : 'plain'] } = fault;
  return typeof swarmWeight === 'number' ? swarmWeight : swarmWeight(test);
}
