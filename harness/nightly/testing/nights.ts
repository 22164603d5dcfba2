import { seeded } from '../../random.ts';
import { trendLine, type TrendLine } from '../../report/trend/trend.ts';
import * as samples from '../../report/testing/runs.ts';

/**
 * Returns the fields of a trend line that describe a search without a violation. The search covered `count` seeds of a
 * simulated test, starting at `first`.
 */
export const searchedSeeds = (first: number, count: number): Partial<TrendLine> => ({
  simulatedTests: 1,
  searched: {
    tests: count,
    violations: 0,
    undecided: 0,
    failed: 0,
    seconds: count,
    elections: 0,
    faults: {},
    states: 0,
    seeds: [{ first, count }],
    signatures: {},
  },
});

const systems = ['raft', 'etcd', 'redis', 'zookeeper', 'gossip'];
const workloads = ['register', 'set', 'list-append', 'lock'];

/**
 * Generates the trend lines of consecutive nightly runs, ending on 2026-12-20. Test 0 has a seeded bug. Test 1 has a
 * violation that appears, disappears and returns. Test 2 has a violation that is new in the last nightly run, and test
 * 3 is sometimes undecided. All other tests pass.
 */
export function madeNights(nights: number, tests: number): TrendLine[] {
  const [passed, failed] = [samples.pass(), samples.staleRead()].map(({ plan, result }) =>
    trendLine(plan, result),
  ) as [TrendLine, TrendLine];
  const random = seeded(1);
  return Array.from({ length: nights * tests }, (_, i): TrendLine => {
    const [ago, number] = [nights - 1 - Math.floor(i / tests), i % tests];
    const timeAfter = (seconds: number): string =>
      new Date(Date.UTC(2026, 11, 20 - ago, 2, 0, seconds)).toISOString().slice(0, 19).replaceAll(':', '-');
    const [system = '', workload = ''] = [systems[number % 5], workloads[number % 4]];
    const isViolation = [true, ago % 20 >= 8 && ago % 20 < 13, ago === 0][number] === true;
    const seed = number === 1 ? 1 : random.below(1_000_000);
    const test = `npx labrys test ${system} -w ${workload} --nemesis partition,kill --clients ${5 + number}${number === 0 ? ' --bug stale-read' : ''}`;
    return {
      ...(isViolation ? { ...failed, reproduce: `${test} --seed ${seed}` } : passed),
      run: `${timeAfter(60 * number)}-${system}-${workload}-${seed}`,
      night: timeAfter(0),
      test,
      system,
      workload,
      seed,
      // At 20 seeds per night, three nightly runs are enough to confirm a fix.
      ...(number === 1 && !isViolation && searchedSeeds(100 * i, 20)),
      ...(number === 0 && { bug: 'stale-read' }),
      signatures: isViolation ? [`${system}/${workload}/linearizable/stale read`] : [],
      ...(number === 3 &&
        ago % 9 === 4 && { verdict: 'undecided', sentence: 'Too few operations succeeded.' }),
    };
  });
}
