import type { RunVerdict } from '../record/result.ts';
import { isSwarm } from './parse.ts';
import { seedOf, TIME_MS, type TestOptions } from './test-options.ts';

/** The approximate duration of each test. */
const TEST_MS = 15_000;
/** The cost of a test, of a mark, of an operation, and of an element of an array in a message, in messages. */
const BUDGET = {
  messages: 1_000_000,
  perTest: 1500,
  perMark: 11,
  perOperation: 5,
  perElement: 1 / 40,
} as const;
/** The same for Node programs. Their messages take several times as long, and so do their swarms. Each restart loads the program again. */
const OF_PROGRAMS = { perTest: 3000, perMark: 40, perOperation: 8 } as const;
const MIN_TESTS = 12;

/**
 * In the simulation, `--nemesis swarm` divides its time among several tests, and the seed draws each of them anew: what a
 * test can find depends more on its shape than on its duration. Returns the options of all tests, in their order. Any other
 * test is returned alone. Without `--outages`, only every ninth test, counted from the last, looks for lasting damage.
 */
export function divideSwarm(options: TestOptions): readonly TestOptions[] {
  const { nemesis, runtime, time: ms = TIME_MS.swarm } = options;
  if (runtime !== 'sim' || !isSwarm(nemesis)) return [options];
  const seed = seedOf(options);
  const count = Math.max(1, Math.round(ms / TEST_MS));
  return Array.from({ length: count }, (_, i) => ({
    ...options,
    time: Math.round(ms / count),
    seed: (seed * count + i) % 2 ** 32,
    // Killing each node once takes a third of a short test.
    outages: options.outages ?? (count - 1 - i) % 9 === 0,
  }));
}

/** What a simulated test has cost. */
export interface Work {
  readonly events: number;
  readonly operations: number;
  /** Most are steps of scenarios, such as restarts. */
  readonly marks: number;
  /** See {@link Simulation.elements}. */
  readonly elements: number;
  readonly ofPrograms: boolean;
}

/**
 * Whether a swarm without `--time` ends after the tests that are `done`. It counts work instead of
 * measuring time, so that a seed has the same result on every machine.
 */
export function isBudgetSpent(done: readonly Work[]): boolean {
  const spent = done.reduce((sum, work) => sum + costOf(work), 0);
  return done.length >= MIN_TESTS && spent >= BUDGET.messages;
}

function costOf({ events, operations, marks, elements, ofPrograms }: Work): number {
  const { perTest, perMark, perOperation } = ofPrograms ? OF_PROGRAMS : BUDGET;
  return perTest + perMark * marks + BUDGET.perElement * elements + events + perOperation * operations;
}

/** With a larger share of undecided tests, all together are undecided. A few are normal, because the seed draws each test. */
const MOST_UNDECIDED = 0.2;

/** The verdict of many tests without a violation. */
export const jointVerdict = (passed: number, undecided: number): 'pass' | 'undecided' =>
  undecided > MOST_UNDECIDED * (passed + undecided) ? 'undecided' : 'pass';

/** What decides which test of a swarm is recorded. */
export interface Outcome {
  readonly verdict: RunVerdict;
  /** Whether a node has crashed by itself, and that is not allowed. */
  readonly hasCrashed?: boolean;
}

/**
 * The test that stands for a swarm, and is recorded: that with a violation, else one that could not run, else one with a crash, else
 * the last one with the {@link jointVerdict}.
 */
export function recordedOf<Test extends Outcome>(tests: readonly Test[]): Test {
  const count = (wanted: RunVerdict): number => tests.filter(({ verdict }) => verdict === wanted).length;
  const last = (wanted: RunVerdict): Test | undefined => tests.findLast(({ verdict }) => verdict === wanted);
  return (last('violation') ??
    last('could-not-run') ??
    tests.find(({ hasCrashed }) => hasCrashed) ??
    last(jointVerdict(count('pass'), count('undecided')))) as Test;
}
