import { mkdtempDisposableSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { TestOptions } from '../plan/test-options.ts';
import { readTrend } from '../report/trend/trend.ts';
import { runRealSwarm } from './real-swarm.ts';
import type { RealSwarmOptions } from './swarm-part.ts';

/**
 * Runs the given tests as one swarm. The swarm's loop does not depend on the runtime, so we simulate the tests to save
 * time.
 */
async function swarmOf(
  tests: TestOptions[],
  {
    interruptedSeed,
    system = 'raft',
    ...ofSwarm
  }: RealSwarmOptions & { interruptedSeed?: number; system?: string } = {},
) {
  using results = mkdtempDisposableSync(join(tmpdir(), 'labrys-real-swarm-'));
  const [announced, printed]: [string[], string[]] = [[], []];
  const common = {
    runtime: 'sim',
    workload: 'register',
    time: 5000,
    rate: 100,
    results: results.path,
  } as const;
  const run = await runRealSwarm(
    { system, options: { seed: 2 } },
    tests.map((options, i) => ({ ...common, seed: i + 1, ...options })),
    {
      print: (line) => void printed.push(line),
      onStart: ({ seed }) => void (seed === interruptedSeed && process.emit('SIGINT')),
      onVerdict: ({ result }) => void announced.push(result.verdict),
    },
    ofSwarm,
  );
  const recorded = readdirSync(results.path, { withFileTypes: true }).filter((one) => one.isDirectory());
  return { run, announced, printed, recorded: recorded.length, trend: readTrend(results.path) };
}

const TOO_SHORT = { time: 20 };
const BROKEN = { bug: 'stale-read', nemesis: 'partition:leader', time: 20_000 };
const night = { name: '2026-11-21T02-14-07', test: 'npx labrys test raft --nemesis swarm', seed: 2 };

test('a swarm that passes has the totals of all its tests, even if the last one is undecided', async () => {
  const { run, announced, recorded } = await swarmOf([{}, {}, {}, {}, TOO_SHORT]);
  expect([run.result.verdict, run.plan.seed, announced, recorded]).toEqual(['pass', 4, [], 5]);
  expect(run.result.sentence).toMatch(/^5 tests with .* 1 of them had no verdict\. The reason was: \w/);
});

test('a swarm stops at its first violation', async () => {
  const { run, announced, recorded } = await swarmOf([TOO_SHORT, BROKEN, {}]);
  expect([run.result.verdict, announced, recorded]).toEqual(['violation', ['violation'], 2]);
});

test('a swarm goes on after a known violation, and reports it only if it finds no other', async () => {
  const known = [{ signature: 'raft/register', reason: 'The bug is seeded.' }];
  const tests = [BROKEN, {}, { ...BROKEN, workload: 'list-append' }, {}].map((one) => ({ ...one, known }));
  const other = await swarmOf(tests);
  expect([other.run.plan.seed, other.announced, other.recorded]).toEqual([3, ['violation'], 3]);
  const { run, announced, printed, recorded } = await swarmOf(tests.slice(0, 2));
  expect(printed).toContainEqual(expect.stringMatching(/^a known violation in test 1 /));
  expect([run.result.verdict, announced, recorded]).toEqual(['violation', [], 2]);
  expect(run.plan.swarm).toMatchObject({ tests: 2, undecided: 0, known: 1, problems: [{ tests: 1 }] });
});

test('in a nightly run, a swarm goes on after a violation, and announces each distinct one once', async () => {
  const same = { ...BROKEN, seed: 1 };
  const tests = [same, same, {}, { ...BROKEN, workload: 'list-append' }];
  const { run, announced, printed, trend } = await swarmOf(tests, { night, keepsGoing: true });
  expect(printed.join('\n')).toMatch(/^a violation in test 1 [^]*^a repeated violation in test 2 /m);
  expect([run.plan.seed, announced]).toEqual([1, ['violation', 'violation']]);
  expect(trend.map(({ derivedSeed }) => derivedSeed)).toEqual([1, 1, 4]);
  expect(run.violations?.map((one) => one.number)).toEqual([1, 2, 4]);
});

test('a swarm that found a violation also lists the tests that saw other bad news', async () => {
  const system = join(import.meta.dirname, '../../test/catalog/store/system.ts');
  const tests = [{ options: { mistakes: 'lose' } }, TOO_SHORT, { options: { mistakes: 'damage' } }, {}];
  const { run } = await swarmOf(tests, { system, keepsGoing: true });
  expect([run.violations?.length, run.troubled?.map(({ number }) => number)]).toEqual([1, [3]]);
});

test('in a nightly run, a swarm that passes leaves one directory and one line with its totals', async () => {
  const { run, recorded, trend } = await swarmOf([TOO_SHORT, {}, {}, {}, {}], { night });
  expect(recorded).toBe(1);
  expect(trend).toMatchObject([{ run: run.plan.run, night: night.name, seed: 2, verdict: 'pass' }]);
  expect(trend[0]?.sentence).toMatch(/^5 tests with /);
});

test('in a nightly run, the only line of a swarm with a violation names the seed of that test', async () => {
  const { recorded, trend } = await swarmOf([TOO_SHORT, BROKEN], { night });
  expect(recorded).toBe(1);
  expect(trend).toMatchObject([{ verdict: 'violation', derivedSeed: 2 }]);
});

test('an interrupted swarm is not represented by an earlier test that passed', async () => {
  const { run, trend } = await swarmOf([{}, {}, {}], { night, interruptedSeed: 2 });
  expect([run.plan.seed, run.interrupted]).toEqual([2, true]);
  expect(trend).toMatchObject([{ run: run.plan.run }]);
});

const system = join(import.meta.dirname, 'testing/fails-to-start.ts');
const FAILS = { options: { start: 'fails' } };
const SHORT = { time: 4000 };

test('a swarm goes on after a test that could not start, and says why', async () => {
  const { run, recorded } = await swarmOf([FAILS, SHORT, SHORT, SHORT, SHORT], { system });
  expect([run.result.verdict, recorded]).toEqual(['pass', 5]);
  expect(run.result.sentence).toContain('the port is taken');
});

test('a swarm stops if nothing can start', async () => {
  const { run, recorded } = await swarmOf([FAILS, FAILS, FAILS, SHORT], { system });
  expect([run.result.verdict, recorded]).toEqual(['could-not-run', 3]);
});
