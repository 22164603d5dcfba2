import type { RunVerdict } from '../record/result.ts';
import { isSwarm } from './parse.ts';
import { TOUR_PARTS, type SwarmRole } from './swarm.ts';
import { seedOf, TIME_MS, type TestOptions } from './test-options.ts';

/** The approximate duration of each test in a simulated swarm. */
const TEST_MS = 15_000;
/**
 * Limits how much work a simulated swarm does, in units of one simulated message. `messages` is the total budget. The
 * other fields say how many units are charged for each test, annotation, operation, and array element in a message.
 */
const BUDGET = {
  messages: 1_000_000,
  perTest: 1500,
  perAnnotation: 11,
  perOperation: 5,
  perElement: 1 / 40,
} as const;
/**
 * The costs for simulated Node programs, which replace the corresponding costs in `BUDGET`. The unit is still one
 * message, but a message between Node programs takes several times as long to simulate, so the swarm runs longer.
 * Annotations in the history cost more because many of them record restarts, which load the program again.
 */
const OF_PROGRAMS = { perTest: 3000, perAnnotation: 40, perOperation: 8 } as const;
const MIN_TESTS = 12;

/**
 * The time slots that a swarm reserves for its tour, a group of tests that together inject every kind of fault. Each
 * slot lasts {@link TEST_MS}. Slots 1 and 4 are left free, so that even a short swarm also has ordinary tests.
 */
const TOUR_PLACES = [0, 2, 3, 5, 6];
/**
 * The plan for the first `slots` time slots in a swarm of Node programs. Such tests are expensive, and a short swarm
 * may run no others, so their faults are not left to chance. The tests in the slots `tour` together inject every kind
 * of fault. In the other tests, except for those with heavy load, the scenarios take turns.
 *
 * Each test of the tour gets half of the kinds that are left, and the last one gets the rest. The later tests get fewer
 * kinds because theirs are mostly network faults, which last longer because their probes take time.
 */
const OPENING = { slots: 24, tour: [0, 6, 10] } as const;
/**
 * The schedule for a swarm's tests with heavy load. The swarm's time is divided into slots of {@link TEST_MS}. The
 * first such test starts in slot `first`, another follows every `every` slots, and each lasts `length` slots.
 */
const BUSY = { first: 8, every: 40, length: 2 } as const;

/**
 * Divides a simulated `--nemesis swarm` into several tests, and returns their options in order. Each test is generated
 * independently from the seed, because the bugs that a test can find depend more on its workload, size and faults than
 * on its duration. If the test is not a simulated swarm, the result contains only that test.
 *
 * Some tests are assigned a specific purpose (see {@link SwarmRole}). Five of the first seven form a tour, which means
 * that together they inject every kind of fault. A shorter swarm has a tour with fewer tests. A few later tests have
 * heavy load and run twice as long. If the system consists of Node programs, the first tests follow
 * {@link OPENING} instead.
 *
 * Without `--outages`, only the last test and every ninth ordinary test check for lasting damage by killing each node
 * in turn.
 */
export function divideSwarm(options: TestOptions): readonly TestOptions[] {
  const { nemesis, runtime, role: given, time: ms = TIME_MS.swarm } = options;
  if (runtime !== 'sim' || !isSwarm(nemesis) || given !== undefined) return [options];
  const count = Math.max(1, Math.round(ms / TEST_MS));
  const seed = seedOf(options);
  const seedNumber = (number: number): number => (seed * count + number) % 2 ** 32;
  const tests: TestOptions[] = [];
  // The swarm has a range of `count` seeds. Ordinary tests use consecutive seeds from the start of the range, and tests
  // with a special purpose (`role`), such as heavy load, use seeds from the end.
  let [low, high] = [0, count - 1];
  let turns = 0;
  for (let place = 0; place < count;) {
    const role = roleAt(place, count, seedNumber(place), seedNumber(0));
    const roleForPrograms = role?.isBusy ? undefined : openingRoleAt(place, count, turns, seedNumber(0));
    if (roleForPrograms?.turn) turns++;
    const [number, length] = [role ? high-- : low++, role?.isBusy ? BUSY.length : 1];
    place += length;
    tests.push({
      ...options,
      ...(role && { role }),
      ...(roleForPrograms && { roleForPrograms }),
      time: Math.round((length * ms) / count),
      seed: seedNumber(number),
      // Only some tests run the outage check, which kills each node once, because it takes a third of a short test's
      // time.
      outages: options.outages ?? (place === count || (!role && (count - 1 - number) % 9 === 0)),
    });
  }
  return tests;
}

/**
 * Returns the special purpose, such as heavy load, of the test in time slot `place` of a swarm with `count` slots.
 * Returns undefined for an ordinary test, whose behavior is determined by its seed. If the swarm has only one slot, its
 * test is always ordinary.
 */
function roleAt(place: number, count: number, seed: number, tourSeed: number): SwarmRole | undefined {
  const tour = count > 1 ? TOUR_PLACES.filter((one) => one < count) : [];
  if (tour.includes(place))
    return { faults: { part: tour.indexOf(place), parts: tour.length, seed: tourSeed } };
  const busyTests = (place - BUSY.first) / BUSY.every;
  if (!Number.isInteger(busyTests) || place + BUSY.length > count) return undefined;
  // Tests with heavy load alternate between injecting the most basic kinds of fault and running a scenario. A scenario
  // can time its crashes to hit unusual writes, such as those of a compaction.
  return { faults: busyTests % 2 === 0 ? { part: 0, parts: TOUR_PARTS, seed } : 'scenario', isBusy: true };
}

/**
 * Returns the purpose that {@link OPENING} assigns to the test in time slot `place` of a swarm with `count` slots, or
 * undefined if it assigns none.
 *
 * @param turns the number of earlier tests in which the scenarios took turns
 */
function openingRoleAt(place: number, count: number, turns: number, seed: number): SwarmRole | undefined {
  if (count === 1 || place >= OPENING.slots) return undefined;
  const tour: readonly number[] = OPENING.tour.filter((one) => one < count);
  if (!tour.includes(place)) return { faults: 'scenario', turn: { number: turns, seed } };
  const isLast = place === tour.at(-1);
  const parts = 2 ** (tour.indexOf(place) + (isLast ? 0 : 1));
  return { faults: { part: parts - (isLast ? 1 : 2), parts, seed } };
}

/** On real nodes, the number of tests that together inject every kind of fault. These tests are called a tour. */
const REAL_TOUR_PARTS = 4;
/**
 * The faults of successive tests in a swarm on real nodes. The list repeats every ten tests. A test runs a `scenario`
 * or a random `mix` of faults, and `any` lets the seed choose. The numbers 0 to 3 stand for four tests that together
 * inject every kind of fault.
 */
const REAL_ROLES = ['any', 'mix', 0, 'scenario', 'mix', 1, 'scenario', 2, 'mix', 3] as const;
/** The distance between the seeds of successive tests. It is large, so that swarms with nearby seeds have no test in common. */
const SEED_STEP = 1_000_003;
/**
 * The number of tests in a round, which is a series of tests whose settings complement each other. The limit keeps
 * planning cheap in a long swarm, because planning a test replays the choices of the earlier tests in its round.
 */
const ROUND = 60;

/**
 * Divides a swarm on real nodes into tests of about 30 s, each with its own seed, so that one unlucky choice of
 * workload, settings or faults does not determine the result. Each test also receives the seeds of the tests before it,
 * so that it can try the settings that they left out. If the test is not a swarm, the result contains only that test.
 *
 * The first test uses the swarm's own seed. Lengthening a swarm adds tests without changing the seeds and purposes of
 * the earlier tests. Unless `outages` is given, only every fifth test and the last test check for lasting damage by
 * killing each node in turn, because that check is slow.
 */
export function divideRealSwarm(options: TestOptions): readonly TestOptions[] {
  const { nemesis, role: given, time: ms = TIME_MS.test } = options;
  const count = Math.round(ms / TIME_MS.test);
  if (!isSwarm(nemesis) || given !== undefined || count < 2) return [options];
  const seed = seedOf(options);
  const seeds = Array.from({ length: count }, (_, number) => (seed + number * SEED_STEP) % 2 ** 32);
  return seeds.map((ownSeed, number): TestOptions => {
    const role = REAL_ROLES[number % REAL_ROLES.length] ?? 'any';
    const faults = typeof role === 'number' ? { part: role, parts: REAL_TOUR_PARTS, seed } : role;
    return {
      ...options,
      ...(faults !== 'any' && { role: { faults } }),
      time: Math.round(ms / count),
      seed: ownSeed,
      ...(number > 0 && { earlierSeeds: seeds.slice(number - (number % ROUND), number) }),
      outages: options.outages ?? (number % 5 === 4 || number === count - 1),
    };
  });
}

/** Finds the test with the given seed in a simulated or real swarm. Returns undefined if there is no such test. */
export function testOfSwarm(swarm: TestOptions, seed: number | undefined): TestOptions | undefined {
  const divide = swarm.runtime === 'sim' ? divideSwarm : divideRealSwarm;
  return divide(swarm).find((one) => one.seed === seed);
}

/** The amount of work that a simulated test required. */
export interface Work {
  readonly events: number;
  readonly operations: number;
  /** The number of annotations in the history. Most of them are steps of scenarios, such as restarts. */
  readonly annotations: number;
  /** The number of array elements in messages and on disks. See {@link SimulationEnvironment.elements}. */
  readonly elements: number;
  readonly ofPrograms: boolean;
  /** Whether {@link divideSwarm} assigned the test a specific purpose, such as running under heavy load. */
  readonly hasRole: boolean;
}

/**
 * Returns true if a swarm without `--time` should stop after the tests in `done`. It counts work instead of measuring
 * time, so that a seed gives the same result on every machine.
 */
export function isBudgetSpent(done: readonly Work[]): boolean {
  // For systems built on the protocol kit, tests with an assigned purpose (see {@link SwarmRole}) are cheap and do not
  // count toward the budget. That leaves the whole budget for the other tests, most of which run scenarios and find the
  // most bugs in such systems.
  const counted = done.filter(({ ofPrograms, hasRole }) => ofPrograms || !hasRole);
  const spent = counted.reduce((sum, work) => sum + costOf(work), 0);
  return counted.length >= MIN_TESTS && spent >= BUDGET.messages;
}

function costOf({ events, operations, annotations, elements, ofPrograms }: Work): number {
  const { perTest, perAnnotation, perOperation } = ofPrograms ? OF_PROGRAMS : BUDGET;
  return (
    perTest + perAnnotation * annotations + BUDGET.perElement * elements + events + perOperation * operations
  );
}

/**
 * If more than this fraction of tests tested too little, the overall verdict is undecided. A few such tests are normal,
 * because each test is generated at random.
 */
const MOST_UNDECIDED = 0.2;

/** Returns the overall verdict for a set of tests that saw neither a violation nor bad news. */
export const jointVerdict = (passed: number, undecided: number): 'pass' | 'undecided' =>
  undecided > MOST_UNDECIDED * (passed + undecided) ? 'undecided' : 'pass';

/** How one test of a swarm ended. These outcomes determine which of the tests is recorded as the swarm's result. */
export interface SwarmOutcome {
  readonly verdict: RunVerdict;
  /**
   * True if something went wrong that has no explanation, such as a crash or data that could not be read. It is false
   * for a test that merely tested too little, or that the environment kept from starting.
   */
  readonly hasBadNews?: boolean;
}

/**
 * Chooses which test is recorded as the result of a swarm. In order of preference, this is a test with a violation, a
 * test that could not run because of bad news, any other test with bad news, or the last test whose verdict equals the
 * swarm's overall verdict ({@link jointVerdict}). Tests that could not start count as undecided.
 */
export function recordedOf<Test extends SwarmOutcome>(tests: readonly Test[]): Test {
  const last = (wanted: RunVerdict): Test | undefined => tests.findLast(({ verdict }) => verdict === wanted);
  const passed = tests.filter(({ verdict }) => verdict === 'pass').length;
  return (last('violation') ??
    tests.findLast(({ verdict, hasBadNews = true }) => verdict === 'could-not-run' && hasBadNews) ??
    tests.find(({ hasBadNews }) => hasBadNews) ??
    (jointVerdict(passed, tests.length - passed) === 'pass'
      ? last('pass')
      : (last('could-not-run') ?? last('undecided')))) as Test;
}
