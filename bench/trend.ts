/**
 * The processor time of a short simulated run, and of a night of four, in a results folder with 100 lines for each past night. The
 * first command in a folder moves the old lines out of the trend, and is listed apart.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { addToTrend } from '../harness/report/trend/trend.ts';
import { madeNights } from '../harness/nightly/testing/nights.ts';

const bin = join(import.meta.dirname, '../harness/cli/bin.js');
const test = 'raft --runtime sim --time 1s --rate 100';
const commands = {
  test: ['test', ...test.split(' '), '--seed', '1'],
  nightly: ['nightly', ...[1, 2, 3, 4].map((seed) => `${test} --clients ${4 + seed} --seed ${seed}`)],
};

function seconds(argv: readonly string[], results: string): number {
  const words = [process.execPath, bin, ...argv, '--results', results];
  const { stdout, stderr } = spawnSync('sh', ['-c', '"$@" >&2; times', 'sh', ...words], { encoding: 'utf8' });
  if (!stderr.includes('index.html')) throw new Error(stderr);
  // The second line has the user and system time of the children.
  const times = [...stdout.matchAll(/(\d+)m([\d.]+)s/g)].slice(2);
  return times.reduce((sum, [, minutes, rest]) => sum + 60 * Number(minutes) + Number(rest), 0);
}

for (const nights of [0, 28, 365]) {
  using results = mkdtempDisposableSync(join(tmpdir(), 'labrys-bench-'));
  addToTrend(results.path, ...madeNights(nights, 100));
  const least = (argv: readonly string[], times: number): string =>
    Math.min(...Array.from({ length: times }, () => seconds(argv, results.path))).toFixed(2);
  console.log(
    `${String(100 * nights).padStart(6)} lines  first test ${least(commands.test, 1)} s  test ${least(commands.test, 3)} s  nightly ${least(commands.nightly, 2)} s`,
  );
}
