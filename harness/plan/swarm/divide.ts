/**
 * Divides a swarm into tests. Each test gets a seed, a duration and a position, and does not depend on the others. The
 * system does not have to be loaded for this.
 */
import type { Plan } from '../../record/plan.ts';
import { reproduceCommand, type Test } from '../command-line.ts';
import { isSwarm } from '../parse.ts';
import { seedOf, TIME_MS, type TestOptions } from '../test-options.ts';
import { kit } from './kinds.ts';
import { stepsOf, type SwarmPosition } from './role.ts';
import { LONG_TESTS, REAL_CYCLE } from './swarm-kind.ts';

/** The approximate duration of an ordinary test in a simulated swarm. */
export const SIMULATED_TEST_MS = 15_000;

/**
 * Divides a simulated `--nemesis swarm` into several tests, and returns their options in order. Each test is generated
 * independently from the seed, because the bugs that a test can find depend more on its workload, size and faults than
 * on its duration. If the test is not a simulated swarm, the result contains only that test.
 *
 * Without `--outages`, only the last test and every ninth ordinary test check for lasting damage by killing each node
 * in turn, because that check takes a third of a short test's time.
 */
export function divideSwarm(options: TestOptions): readonly TestOptions[] {
  const { nemesis, runtime, position, time: ms = TIME_MS.swarm } = options;
  if (runtime !== 'sim' || !isSwarm(nemesis) || position !== undefined) return [options];
  const slots = Math.max(1, Math.round(ms / SIMULATED_TEST_MS));
  const first = seedOf(options) * slots;
  // The swarm has a range of `slots` seeds. Ordinary tests use consecutive seeds from the start of the range, and the
  // others use seeds from its end.
  let [low, high] = [0, slots - 1];
  return stepsOf(kit, slots).map((step, number): TestOptions => {
    const offset = step === 'any' ? low++ : high--;
    return {
      ...options,
      ...(slots > 1 && { position: { seed: first % 2 ** 32, number, slots } }),
      time: Math.round(ms / slots),
      seed: (first + offset) % 2 ** 32,
      outages:
        options.outages ?? (number === slots - 1 || (step === 'any' && (slots - 1 - offset) % 9 === 0)),
    };
  });
}

/** The distance between the seeds of successive tests. It is large, so that swarms with nearby seeds have no test in common. */
const SEED_STEP = 1_000_003;

/** Returns the seed of a test in a swarm on real nodes. The first test uses the swarm's own seed. */
export const realSeedAt = ({ seed, number }: SwarmPosition): number => (seed + number * SEED_STEP) % 2 ** 32;

/** The tests of every cycle that have outages, counting from 0. They take longest, so they must not be the last. */
const WITH_OUTAGES = [1, 5];

/**
 * Divides a swarm on real nodes into tests of about 30 s and some {@link LONG_TESTS | long ones}, each with its own seed, so that one unlucky choice of
 * workload, settings or faults does not determine the result. If the test is not a swarm, the result contains only that
 * test.
 *
 * Lengthening a swarm adds tests without changing the seeds and purposes of the earlier tests. Unless `outages` is
 * given, only two tests of every cycle check for lasting damage by killing each node in turn,
 * because that check is slow.
 */
export function divideRealSwarm(options: TestOptions): readonly TestOptions[] {
  const { nemesis, position: given, time: ms = TIME_MS.test } = options;
  const slots = Math.round(ms / TIME_MS.test);
  if (!isSwarm(nemesis) || given !== undefined || slots < 2) return [options];
  const seed = seedOf(options);
  /** The number of slots that each test takes. The last one gets only those that are left. */
  const lengths: number[] = [];
  for (let left = slots; left > 0; left -= lengths.at(-1) as number) {
    const isLong = lengths.length >= REAL_CYCLE && LONG_TESTS.at.includes(lengths.length % REAL_CYCLE);
    lengths.push(Math.min(left, isLong ? LONG_TESTS.slots : 1));
  }
  return lengths.map((length, number): TestOptions => {
    const position = { seed, number, slots: lengths.length };
    return {
      ...options,
      position,
      time: Math.round((length * ms) / slots),
      seed: realSeedAt(position),
      outages: options.outages ?? WITH_OUTAGES.includes(number % REAL_CYCLE),
    };
  });
}

/** Finds the test with the given seed in a simulated or real swarm. Returns undefined if there is no such test. */
export function testOfSwarm(swarm: TestOptions, seed: number | undefined): TestOptions | undefined {
  const divide = swarm.runtime === 'sim' ? divideSwarm : divideRealSwarm;
  return divide(swarm).find((one) => one.seed === seed);
}

/** Returns the field {@link Plan.partOf} for the tests of a swarm. */
export const partOf = ({ system, options }: Test): Plan['partOf'] => ({
  test: reproduceCommand({ system, options: { ...options, seed: undefined } }),
  seed: seedOf(options),
});
