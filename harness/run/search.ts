/** Many simulated runs in memory, of which only the one that matters is run again with a folder. */
import type { Test } from '../plan/command-line.ts';
import { divideSwarm, isBudgetSpent } from '../plan/divide-swarm.ts';
import { inOrder, type Helper } from '../support/in-order.ts';
import { SwarmHelper } from './searchers.ts';
import { ThreadPolicy, type TriedRun } from './thread-policy.ts';
import { tryOne, type SwarmTest, type Tried } from './try-one.ts';

/** Helpers start only when a swarm has passed for this long after its first test. Many violations are found sooner than a process starts. */
const ALONE_MS = 1500;
/** A helper is worth its start only if there are this many tests left for it. */
const TESTS_PER_HELPER = 8;

export interface SearchOptions {
  readonly threads?: ThreadPolicy;
  /** How many processes may run tests at once, this one included. Default 1. */
  readonly processes?: number;
}

/**
 * Yields the tests of a simulated swarm in their order, up to the first that has a violation or cannot start. Without `time`, it
 * ends when {@link isBudgetSpent}. Any other simulated test is a swarm of one. The tests and their results do not depend on `processes`.
 */
export async function* searchSwarm(
  { system, options: swarm }: Test,
  { threads = new ThreadPolicy(), processes = 1 }: SearchOptions = {},
): AsyncGenerator<SwarmTest> {
  const tests = divideSwarm(swarm).map((options): Test => ({ system, options }));
  const helpers: SwarmHelper[] = [];
  /** The runs of this process until they are yielded. Keeping all would keep all their histories. */
  const runs = new Map<Tried, TriedRun>();
  let first: { readonly endedAt: number; readonly hasFiles: boolean } | undefined;

  const run = async (index: number): Promise<Tried> => {
    const test = await tryOne(tests[index] as Test, threads);
    runs.set(test.tried, test.run);
    first ??= { endedAt: performance.now(), hasFiles: test.tried.hasFiles };
    return test.tried;
  };
  const areEnough = (done: readonly Tried[]): boolean =>
    done.some(({ endsSwarm }) => endsSwarm) ||
    (swarm.time === undefined && isBudgetSpent(done.map(({ work }) => work)));
  const recruit = (remaining: number): readonly Helper<Tried>[] => {
    if (first === undefined || helpers.length > 0 || performance.now() < first.endedAt + ALONE_MS) return [];
    const count = Math.min(processes - 1, Math.floor(remaining / TESTS_PER_HELPER));
    while (helpers.length < count) helpers.push(new SwarmHelper(threads, first.hasFiles));
    return helpers.map((helper) => (index) => helper.tryTest(tests[index] as Test));
  };

  try {
    for await (const tried of inOrder({ count: tests.length, run, areEnough, recruit })) {
      yield { tried, run: runs.get(tried) };
      runs.delete(tried);
    }
  } finally {
    await Promise.all(helpers.map((helper) => helper[Symbol.asyncDispose]()));
  }
}

/**
 * {@link searchSwarm} for a caller in another process.
 *
 * @param limitMs no further test begins if it would probably end after this time. The first one always runs.
 */
export async function summarizeSwarm(
  swarm: Test,
  threads: ThreadPolicy,
  limitMs = Infinity,
): Promise<readonly Tried[]> {
  const began = performance.now();
  const all: Tried[] = [];
  for await (const { tried } of searchSwarm(swarm, { threads })) {
    all.push(tried);
    if (performance.now() - began + tried.tookMs > limitMs) break;
  }
  return all;
}
