import { parseDuration, printDuration } from '../plan/parse.ts';
import { parseInteger } from './options.ts';
import type { TestOptions } from './test-command.ts';

/** The approximate duration of each test. */
const TEST_MS = 15_000;

/**
 * In the simulation, `--nemesis swarm` divides its time among several tests, and the seed draws each of them anew: what a
 * test can find depends more on its shape than on its duration. Returns the options of all tests, in their order. Other
 * options are returned as they are. Only the last test looks for lasting damage.
 */
export function divideSwarm(options: TestOptions): readonly TestOptions[] {
  const { nemesis, runtime, time = '30s' } = options;
  if (runtime !== 'sim' || nemesis?.trim() !== 'swarm') return [options];
  const seed = seedOf(options);
  const ms = parseDuration(time, '--time');
  const count = Math.max(1, Math.round(ms / TEST_MS));
  return Array.from({ length: count }, (_, i) => ({
    ...options,
    time: printDuration(Math.round(ms / count)),
    // Consecutive seeds draw different tests, see `drawTest`.
    seed: String((seed * count + i) % 2 ** 32),
    // Killing each node once takes a third of a short test.
    ...(i < count - 1 && { outages: false }),
  }));
}

/** The seed of a test. Random if it is not given. */
export function seedOf({ seed }: Pick<TestOptions, 'seed'>): number {
  return seed === undefined
    ? 1 + Math.floor(Math.random() * 999_999)
    : parseInteger('--seed', seed, 0, 2 ** 32 - 1);
}
