/** Decides what each test of a swarm is for, from the test's position and the order that its kind of swarm prescribes. */
import { seeded } from '../../random.ts';

/**
 * What a test does, as {@link Order} lists it:
 * - A `scenario` test runs one scenario, chosen at random in proportion to the weights.
 * - `turn` also runs one scenario, but the scenarios take turns.
 * - `mix` injects a random selection of plain faults, which may overlap.
 * - `tour` injects a few kinds of plain fault, one after another, as the next test of a tour.
 * - `any` lets the test's seed choose between `scenario`, `tour` and `mix`.
 * - `members` changes the members many times (see {@link Fault.forMembers}).
 * - `scenarios` runs all scenarios in random order, as far as its time allows.
 * - A `light` test runs few operations, so that several can run side by side.
 * - A `long` test lasts several times as long as the others, and runs at the full rate.
 */
export type SwarmStep =
  | 'any'
  | 'turn'
  | 'mix'
  | 'members'
  | 'tour'
  | `light ${'mix' | 'scenario' | 'tour' | 'members'}`
  | `long ${'mix' | 'scenarios' | 'members'}`;

/** The order of the tests in one kind of swarm. */
export interface Order {
  /** The first tests of the swarm. */
  readonly opening: readonly SwarmStep[];
  /** The tests that follow the opening. This list is repeated until the time is up. */
  readonly cycle: readonly SwarmStep[];
  /** The probabilities that `any` stands for a `scenario` and for a `tour`. Otherwise it stands for a `mix`. */
  readonly any: { readonly scenario: number; readonly tour: number };
  /** Returns the share of the faults for the `tour` test number `index`, counting from 0, if the swarm has `count` of them. */
  readonly tourPart: (index: number, count: number) => Omit<TourPart, 'seed'>;
}

/** Says which test of which swarm a test is. Together with the system, this determines the test's {@link SwarmRole}. */
export interface SwarmPosition {
  /** A seed that all tests of the swarm share. */
  readonly seed: number;
  /** The number of the test, counting from 0. */
  readonly number: number;
  /** The number of tests in the swarm. */
  readonly slots: number;
}

/**
 * The kinds of fault for one test of a tour. The kinds are sorted by weight, which puts the most basic kinds first, and
 * are divided into `parts` equal parts. The test gets the part number `part`, counting from 0.
 */
export interface TourPart {
  readonly part: number;
  readonly parts: number;
  /**
   * A seed that the tests of the tour share, so that they agree on how to divide the kinds of fault. It breaks ties
   * between kinds of equal weight. In the simulation, it also chooses the settings that determine the supported kinds.
   */
  readonly seed: number;
}

/** The purpose of a test within its swarm. */
export interface SwarmRole {
  readonly faults: 'scenario' | 'scenarios' | 'members' | 'mix' | TourPart;
  /**
   * If the scenarios or their variants take turns, this test gets the turn `number`, counting from 0. All tests of the swarm share
   * `seed`, which breaks ties.
   */
  readonly turn?: { readonly number: number; readonly seed: number };
  readonly isLight?: boolean;
  readonly isLong?: boolean;
  /** True if the test exercises the system's maintenance commands. This is chosen together with the test's settings. */
  readonly favorsMaintenance?: boolean;
}

/** The number of tests in a complete tour. Each of five tests has time to inject three or four kinds several times. */
export const TOUR_PARTS = 5;

/** Returns the tests of a swarm that has time for `slots` of them. The only test of a swarm is always `any`. */
export function stepsOf({ opening, cycle }: Order, slots: number): readonly SwarmStep[] {
  if (slots === 1) return ['any'];
  return Array.from(
    { length: slots },
    (_, number) => (opening[number] ?? cycle[(number - opening.length) % cycle.length]) as SwarmStep,
  );
}

/** Returns the role of the test that has the given seed. A test without a position is a swarm of its own. */
export function roleOf(order: Order, seed: number, position?: SwarmPosition): SwarmRole {
  const { seed: shared, number, slots } = position ?? { seed, number: 0, slots: 1 };
  const steps = stepsOf(order, slots);
  const [step = 'any', earlier] = [steps[number], steps.slice(0, number)];
  const countIn = (some: readonly SwarmStep[]): number => some.filter((one) => one === step).length;
  const tourPart = (): TourPart => ({ ...order.tourPart(countIn(earlier), countIn(steps)), seed: shared });
  switch (step) {
    case 'any':
      return drawRole(order, seed);
    case 'mix':
    case 'members':
      return { faults: step };
    case 'light mix':
      return { faults: 'mix', isLight: true };
    case 'light scenario':
      return { faults: 'scenario', isLight: true };
    case 'light members':
      return { faults: 'members', isLight: true, turn: { number: countIn(earlier), seed: shared } };
    case 'long mix':
      return { faults: 'mix', isLong: true };
    case 'long scenarios':
      return { faults: 'scenarios', isLong: true };
    case 'long members':
      return { faults: 'members', isLong: true };
    case 'turn':
      return { faults: 'scenario', turn: { number: countIn(earlier), seed: shared } };
    case 'tour':
      return { faults: tourPart() };
    case 'light tour':
      return { faults: tourPart(), isLight: true };
  }
}

function drawRole({ any: { scenario, tour } }: Order, seed: number): SwarmRole {
  const random = seeded(seed).fork('scenario');
  const fraction = random.fraction();
  if (fraction < scenario) return { faults: 'scenario' };
  if (fraction >= scenario + tour) return { faults: 'mix' };
  return { faults: { part: random.below(TOUR_PARTS), parts: TOUR_PARTS, seed } };
}
