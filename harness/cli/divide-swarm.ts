import { parseDuration, printDuration } from '../plan/parse.ts';
import { parseInteger } from './options.ts';
import { TIME, type TestOptions } from './test-command.ts';

/** The approximate duration of each test. */
const TEST_MS = 15_000;
/** An operation takes about as much processor time as six messages, and this many messages take about five seconds. */
const BUDGET = { messages: 600_000, perOperation: 6 } as const;
const MIN_TESTS = 12;

/**
 * In the simulation, `--nemesis swarm` divides its time among several tests, and the seed draws each of them anew: what a
 * test can find depends more on its shape than on its duration. Returns the options of all tests, in their order. Any other
 * test is returned alone. Only every ninth test, counted from the last, looks for lasting damage.
 */
export function divideSwarm(options: TestOptions): readonly TestOptions[] {
  const { nemesis, runtime, time = TIME.swarm } = options;
  if (runtime !== 'sim' || nemesis?.trim() !== 'swarm') return [{ time: TIME.test, ...options }];
  const seed = seedOf(options);
  const ms = parseDuration(time, '--time');
  const count = Math.max(1, Math.round(ms / TEST_MS));
  return Array.from({ length: count }, (_, i) => ({
    ...options,
    time: printDuration(Math.round(ms / count)),
    // Consecutive seeds draw different tests, see `drawTest`.
    seed: String((seed * count + i) % 2 ** 32),
    // Killing each node once takes a third of a short test.
    ...((count - 1 - i) % 9 !== 0 && { outages: false }),
  }));
}

/** What a simulated test has cost. Node programs are a hundred times as expensive as protocols on the kit. */
export interface Work {
  readonly events: number;
  readonly operations: number;
  readonly ofPrograms: boolean;
}

/**
 * Whether a swarm without `--time` should continue with its last test, after those that are `done`. It counts work instead of
 * measuring time, so that a seed has the same result on every machine.
 */
export function isBudgetSpent(done: readonly Work[]): boolean {
  const spent = done.reduce(
    (sum, { events, operations, ofPrograms }) =>
      sum + (events + BUDGET.perOperation * operations) * (ofPrograms ? 100 : 1),
    0,
  );
  return done.length + 1 >= MIN_TESTS && spent >= BUDGET.messages;
}

/** The seed of a test. Random if it is not given. */
export function seedOf({ seed }: Pick<TestOptions, 'seed'>): number {
  return seed === undefined
    ? 1 + Math.floor(Math.random() * 999_999)
    : parseInteger('--seed', seed, 0, 2 ** 32 - 1);
}
