/**
 * Measures how soon a swarm on real nodes finds a violation in a product that is configured with weak guarantees, such
 * as etcd with serializable reads. The swarm is not told which faults are needed.
 *
 *     node bench/weak-settings.ts [CLONE…]
 *
 * Each CLONE is a clone of the Labrys repository, and the default is the current clone. The clones take turns running
 * each test with seeds 1 to 6. Five small tests run at once, because they spend most of their time waiting. The
 * products must be installed. Comparing two clones takes about twelve minutes.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import type { Result } from '../harness/record/result.ts';

/**
 * The tests of sets and counters do not use `--stop-on-violation`, because those workloads are checked only at the end.
 */
const TESTS = [
  'etcd -w register --option reads=serializable --stop-on-violation',
  'mongodb -w register --option reads=local --stop-on-violation',
  'mongodb -w set --option write-concern=1',
  'ovsdb -w counter',
  'postgresql -w set --option commit=off',
  'redis -w register --option wait=1 --stop-on-violation',
  'zookeeper -w register --stop-on-violation',
];
const SEEDS = [1, 2, 3, 4, 5, 6];
const AT_ONCE = 5;
const clones = process.argv.length > 2 ? process.argv.slice(2) : [join(import.meta.dirname, '..')];

const runs = SEEDS.flatMap((seed) =>
  TESTS.flatMap((test) => clones.map((clone) => ({ clone, test, seed, isFound: false, seconds: 0 }))),
);
const remaining = runs.values();
await Promise.all(
  Array.from({ length: AT_ONCE }, async () => {
    for (const run of remaining) {
      const results = mkdtempSync(join(tmpdir(), 'labrys-bench-'));
      const options =
        `test ${run.test} --nemesis swarm --nodes 3 --rate 150 --seed ${run.seed} --stop-on-violation --json --quiet`.split(
          ' ',
        );
      const command = [join(run.clone, 'harness/cli/bin.js'), ...options, '--results', results];
      const { stdout, durationMs } = await execa(process.execPath, command, { reject: false });
      rmSync(results, { recursive: true, force: true });
      const { verdict, counterexample, sentence } = JSON.parse(stdout) as Result;
      if (verdict === 'could-not-run') process.exitCode = 1;
      // Do not count a failure to recover from faults. The benchmark looks only for the violation that the product's
      // weak configuration allows.
      run.isFound = verdict === 'violation' && counterexample?.checker !== 'recovery';
      run.seconds = durationMs / 1000;
      console.error(
        `${run.clone} ${run.test}, seed ${run.seed}: ${run.seconds.toFixed(0)} s, ${verdict}: ${sentence}`,
      );
    }
  }),
);
for (const test of [...TESTS, 'all']) {
  const cells = clones.map((clone) => {
    const some = runs.filter((run) => run.clone === clone && [run.test, 'all'].includes(test));
    const found = some.filter(({ isFound }) => isFound).length;
    const seconds = some.reduce((sum, run) => sum + run.seconds, 0);
    return `${found} of ${some.length}${found > 0 ? `, ${(seconds / found).toFixed(0)} s per violation` : ''}`;
  });
  console.log(`| ${[test, ...cells].join(' | ')} |`);
}
