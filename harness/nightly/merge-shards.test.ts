import { existsSync } from 'node:fs';
import { mkdir, mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { RunVerdict } from '../record/result.ts';
import { nightFile, type NightPlan } from './campaign/night-plan.ts';
import { addToTrend, readTrend, trendLine } from '../report/trend/trend.ts';
import * as samples from '../report/testing/runs.ts';
import { mergeShards } from './merge-shards.ts';
import type { EndOptions } from './end-night.ts';

const base = trendLine(samples.pass().plan, samples.pass().result);
const tests = Array.from({ length: 8 }, (_, i) => ({ test: `npx labrys test s${i}`, shard: 1 + (i % 4) }));

/** Merges the results of the shards, and returns the exit code. */
const merge = async (folders: readonly string[], options: EndOptions): Promise<number> =>
  (await mergeShards(folders, options, { warn: () => {} })).exitCode;

/** Creates the results directories of four shards, each of which also has the trend line of an earlier nightly run. */
async function fourShards(
  folder: string,
  verdictOf: (test: number) => RunVerdict | undefined,
  hour = '02T02',
) {
  const earlier = { ...base, run: 'earlier', night: '2026-10-01T02-00-00', test: tests[0]!.test };
  return Promise.all(
    [1, 2, 3, 4].map(async (number) => {
      const results = join(folder, `shard-${number}`);
      // Each shard starts in a different second.
      const night = `2026-10-${hour}-00-0${number}`;
      const plan: NightPlan = {
        format: 'labrys/night@1',
        night,
        tests,
        known: [],
        shard: { number, of: 4 },
      };
      await mkdir(results);
      await writeFile(join(results, nightFile(night)), JSON.stringify(plan));
      const lines = tests.flatMap(({ test: name, shard }, i) => {
        const verdict = verdictOf(i);
        return shard !== number || verdict === undefined
          ? []
          : [{ ...base, run: `${night}-s${i}`, night, test: name, verdict }];
      });
      addToTrend(results, earlier, ...lines);
      return results;
    }),
  );
}

test.each<readonly [name: string, of: Readonly<Record<number, RunVerdict | undefined>>, exitCode: number]>([
  ['all passed', {}, 0],
  ['one found a violation', { 5: 'violation' }, 1],
  ['one was killed before its last test', { 6: undefined }, 3],
])('four shards are merged into one nightly run: %s', async (_, results, exitCode) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'labrys-merge-'));
  const shards = await fourShards(folder.path, (i) => (i in results ? results[i] : 'pass'));
  const merged = join(folder.path, 'merged');
  expect(await merge(shards, { results: merged })).toBe(exitCode);
  const lines = readTrend(merged);
  expect(new Set(lines.map(({ night }) => night))).toEqual(
    new Set(['2026-10-01T02-00-00', '2026-10-02T02-00-01']),
  );
  expect(lines.filter(({ run }) => run === 'earlier')).toHaveLength(1);
  const junit = await readFile(join(merged, 'junit.xml'), 'utf8');
  expect(junit.match(/<testcase /g)).toHaveLength(tests.length);
});

test('--keep removes runs from the merged directory, and none from the shards', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'labrys-merge-'));
  const shards = await fourShards(folder.path, (i) => (i === 4 ? 'violation' : 'pass'));
  const [shard, results] = [shards[0]!, join(folder.path, 'merged')];
  const runs = ['2026-10-02T02-00-01-s0', '2026-10-02T02-00-01-s4'];
  for (const run of runs) {
    await mkdir(join(shard, run));
    for (const name of ['plan.json', 'result.json', 'index.html'])
      await writeFile(join(shard, run, name), JSON.stringify({ ...samples.pass().plan, run }));
  }
  await merge(shards, { results, keep: { runs: 0 } });
  const left = (parent: string): boolean[] => runs.map((run) => existsSync(join(parent, run)));
  expect([...left(shard), ...left(results)]).toEqual([true, true, false, true]);
});

test.each([
  ['a', 'b'],
  ['b', 'a'],
])('runs of one name in two shards are both kept, whatever the order: merge %s %s', async (...order) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'labrys-merge-'));
  const night = '2026-10-02T02-00-00';
  const names = { a: 'pass', b: 'violation' } as const;
  for (const [name, verdict] of Object.entries(names)) {
    const results = join(folder.path, name);
    const command = `npx labrys test ${name}`;
    const plan: NightPlan = {
      format: 'labrys/night@1',
      night,
      tests: [{ test: command, shard: 1 }],
      known: [],
    };
    await mkdir(results);
    await writeFile(join(results, nightFile(night)), JSON.stringify(plan));
    addToTrend(results, { ...base, night, test: command, verdict });
  }
  const merged = join(folder.path, 'merged');
  const shards = order.map((name) => join(folder.path, name));
  expect(await merge(shards, { results: merged })).toBe(1);
  expect(await merge(shards, { results: merged }), 'once more').toBe(1);
  const lines = readTrend(merged);
  expect(lines.map(({ verdict }) => verdict).toSorted()).toEqual(['pass', 'violation']);
});

test.each<readonly [first: RunVerdict, exitCode: number]>([
  ['could-not-run', 0],
  ['violation', 1],
])('a shard that passes when it is run again after "%s": exit code %i', async (first, exitCode) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'labrys-merge-'));
  const attempts = ['1', '2', 'never-began'].map((name) => join(folder.path, name));
  for (const attempt of attempts) await mkdir(attempt);
  const shards = await fourShards(attempts[0]!, (i) => (i === 0 ? first : 'pass'));
  const [again] = await fourShards(attempts[1]!, () => 'pass', '02T09');
  const results = join(folder.path, 'merged');
  expect(await merge([...shards, again!, attempts[2]!], { results })).toBe(exitCode);
});

test('a test of a swarm that could not run is not replaced by another test of the same swarm', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'labrys-merge-'));
  const shards = await fourShards(folder.path, (i) => (i === 0 ? 'could-not-run' : 'pass'));
  const failed = readTrend(shards[0]!).find(({ verdict }) => verdict === 'could-not-run')!;
  addToTrend(shards[0]!, { ...failed, run: 'another', verdict: 'pass', derivedSeed: 5 });
  expect(await merge(shards, { results: join(folder.path, 'merged') })).toBe(3);
});

test.each([
  ['02T09', []],
  ['03T02', [expect.stringMatching(/old.shard-1 has results from 2026-10-02 02:00 UTC, long before/)]],
])('a shard that began at 02T02 is merged with others that began at %s', async (hour, expected) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'labrys-merge-'));
  await mkdir(join(folder.path, 'old'));
  const [old] = await fourShards(join(folder.path, 'old'), () => 'pass');
  const others = (await fourShards(folder.path, () => 'pass', hour)).slice(1);
  const summary = join(folder.path, 'summary.md');
  vi.stubEnv('GITHUB_STEP_SUMMARY', summary);
  onTestFinished(() => void vi.unstubAllEnvs());
  const warnings: string[] = [];
  const results = join(folder.path, 'merged');
  await mergeShards([old!, ...others], { results }, { warn: (line) => void warnings.push(line) });
  expect(warnings).toEqual(expected);
  expect(await readFile(summary, 'utf8')).not.toContain('has not finished');
});
