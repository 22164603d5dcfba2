import { parseDuration, printDuration } from '../plan/parse.ts';
import { parseInteger } from './options.ts';
import { TIME, type TestOptions } from './test-command.ts';

/** The approximate duration of each test. */
const TEST_MS = 15_000;

/**
 * In the simulation, `--nemesis swarm` divides its time among several tests, and the seed draws each of them anew: what a
 * test can find depends more on its shape than on its duration. Returns the options of all tests, in their order. Any other
 * test is returned alone. Only every third test, counted from the last, looks for lasting damage.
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
    ...((count - 1 - i) % 3 !== 0 && { outages: false }),
  }));
}

/** The seed of a test. Random if it is not given. */
export function seedOf({ seed }: Pick<TestOptions, 'seed'>): number {
  return seed === undefined
    ? 1 + Math.floor(Math.random() * 999_999)
    : parseInteger('--seed', seed, 0, 2 ** 32 - 1);
}
