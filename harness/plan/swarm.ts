import type { Fault } from '../fault.ts';
import { pickWeighted, seeded } from '../random.ts';
import type { System } from '../system.ts';

/** What a swarm tests: a simulated protocol on the kit, simulated Node programs, or real nodes. */
export type SwarmTarget = 'kit' | 'programs' | 'real';

export const swarmTarget = ({ simulation }: Pick<System, 'simulation'>, runtime: string): SwarmTarget =>
  runtime !== 'sim' ? 'real' : simulation ? 'kit' : 'programs';

/**
 * This share of the tests has one scenario, and the others a mix of plain faults. Scenarios find more for their cost. Mixes get
 * a larger share where a swarm has few tests, so that it still has some of them.
 */
const SCENARIO_SHARE = { kit: 0.9, programs: 0.85, real: 0.65 } as const;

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
  const scenarios = supported.filter(({ injectionMs }) => injectionMs !== undefined);
  const plain = supported.filter((fault) => !scenarios.includes(fault));
  if (scenarios.length > 0 && (plain.length === 0 || wantsScenario(seed, target))) {
    const hasElections = scenarios.some(({ needsFeatures }) => needsFeatures?.includes('leaders'));
    const weightOf =
      target === 'real' ? realWeight : (one: Fault) => simulatedWeight(one, nodes, hasElections);
    return [pickWeighted(scenarios, weightOf, random)];
  }
  const chance = target === 'programs' ? chanceForPrograms : chanceInMix;
  const mix = plain.filter((fault) => random.fraction() < chance(fault));
  return mix.length > 0 || plain.length === 0 ? mix : [pickWeighted(plain, chance, random)];
}

function chanceInMix({ name }: Fault): number {
  // Most bugs need one of these.
  if (['kill', 'partition', 'pause'].includes(name)) return 0.7;
  // Each of these runs code that no other fault does, or widens the time in which a crash interrupts a write.
  if (['membership', 'reset', 'clock', 'slow-disk', 'message-crash'].includes(name)) return 0.35;
  return 0.1;
}

/** A kill of a Node program keeps its unsynced data, unlike one on the kit. */
function chanceForPrograms(fault: Fault): number {
  if (fault.name === 'power-failure') return 0.7;
  return fault.needs.includes('disk') ? 0.3 : chanceInMix(fault);
}

/** A real product needs seconds for an election. `shifting-leaders` makes the most of the few that fit into a test. */
const realWeight = ({ name, continuous }: Fault): number =>
  name === 'shifting-leaders' ? 12 : continuous ? 4 : 1;

function simulatedWeight(
  { name, needs, needsFeatures, continuous }: Fault,
  nodes: number,
  hasElections: boolean,
): number {
  // These are paced for real products, and have few faults per test.
  if (!continuous || name === 'shifting-leaders') return 0.05;
  // With elections, the others make up for most mistakes of a node that crashes, unless the majority shifts.
  const weight = hasElections && !needs.includes('cut') ? 0.2 : 1;
  // A cluster of three has no halves, and few members to lose.
  const needsMoreNodes = name === 'long-outage' || needsFeatures?.includes('membership');
  return needsMoreNodes ? weight * (nodes > 3 ? 3 : 0.3) : weight;
}
