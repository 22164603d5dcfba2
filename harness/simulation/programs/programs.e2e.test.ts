import { execFile } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { labrysInProcess, scratch, start } from '../../../test/integration/labrys.ts';
import { prepare } from '../../plan/prepare.ts';
import type { Run } from '../../run/run-test.ts';
import { ThreadPolicy } from '../../run/thread-policy.ts';
import { startCluster } from '../../in-tests/cluster.ts';
import { simulation } from '../../in-tests/fast-check.ts';
import type { Plan } from '../../record/plan.ts';
import type { Result } from '../../record/result.ts';

// These tests are CPU-bound, so they take a long time on a busy machine.
vi.setConfig({ testTimeout: 600_000 });

const root = join(import.meta.dirname, '../../..');
const log = join(import.meta.dirname, 'testing/log-system.ts');

async function simulate(results: string, system: string, ...options: readonly string[]) {
  const { stdout, code } = await labrysInProcess(
    'test',
    system,
    '--runtime',
    'sim',
    '--seed',
    '1',
    '--results',
    results,
    '--quiet',
    ...options,
  );
  const folder = join(results, readdirSync(results).findLast((name) => /^\d/.test(name)) as string);
  const read = (file: string): string => readFileSync(join(folder, file), 'utf8');
  return { code, stdout, folder, read, result: JSON.parse(read('result.json')) as Result };
}

test('a seed gives the same history in another folder, time zone and locale, and on a machine without Linux and without programs', async () => {
  using folder = scratch();
  const options = ['--nemesis', 'partition,kill', '--time', '4s'];
  const here = await simulate(join(folder.path, 'here'), join(root, 'examples/toykv/system.ts'), ...options);
  expect(here.result).toMatchObject({ verdict: 'violation' });
  expect(here.result.unrepeatable).toBeUndefined();

  const [copy, results, preload] = ['a/copy', 'there', 'platform.cjs'].map((name) =>
    join(folder.path, name),
  ) as [string, string, string];
  cpSync(join(root, 'examples/toykv'), copy, { recursive: true });
  writeFileSync(preload, `Object.defineProperty(process, 'platform', { value: 'darwin' });`);
  const argv = [
    'test',
    join(copy, 'system.ts'),
    '--runtime',
    'sim',
    '--seed',
    '1',
    '--results',
    results,
    '--json',
    ...options,
  ];
  const { stdout } = await start(argv, {
    PATH: '',
    TZ: 'Pacific/Chatham',
    LC_ALL: 'tr_TR.UTF-8',
    NODE_OPTIONS: `--require ${preload}`,
  }).finished;
  expect(readFileSync(join(results, (JSON.parse(stdout) as Result).run, 'history.jsonl'), 'utf8')).toBe(
    here.read('history.jsonl'),
  );
});

test('a missing sync shows after a power failure, not after a kill, and the nodes’ files are kept', async () => {
  using folder = scratch();
  const run = (name: string, ...options: string[]) =>
    simulate(join(folder.path, name), log, '--time', '6s', '--bug', 'no-sync', '--nemesis', name, ...options);
  expect((await run('kill')).result.verdict).toBe('pass');
  const { result, read } = await run('power-failure');
  expect(result.sentence).toMatch(/acknowledged writes were lost/);
  expect(result.environment).toMatchObject({ system: 'running at 10.0.0.1' });
  expect(read('nodes/n1/data/log')).toMatch(/^(\ns\d\/\d+;)+$/);
});

test('a correct program has no violation, and every disk fault is confirmed', async () => {
  using folder = scratch();
  const faults = 'power-failure,torn-writes,lost-names,slow-disk,restart';
  const { result } = await simulate(folder.path, log, '--time', '30s', '--rate', '10', '--nemesis', faults);
  expect(result.checks.map(({ valid }) => valid)).not.toContain(false);
  expect(result.metrics.faults).toBeGreaterThan(4);
  expect(result.metrics.faultsConfirmed).toBe(result.metrics.faults);
});

test('damaged files are confirmed', async () => {
  using folder = scratch();
  const argv = [
    'test',
    log,
    '--runtime',
    'sim',
    '--seed',
    '1',
    '--results',
    folder.path,
    '--json',
    '--time',
    '6s',
  ];
  // We use a new process, which has not yet loaded the modules that the faults need.
  const { stdout } = await start([...argv, '--rate', '10', '--nemesis', 'bit-flips,truncated-files'])
    .finished;
  const { metrics } = JSON.parse(stdout) as Result;
  expect([metrics.faults > 0, metrics.faultsConfirmed]).toEqual([true, metrics.faults]);
});

test(
  'a search reuses threads, but not for a program that is changed by that',
  { tags: 'exhaustive' },
  async () => {
    const search = async (bug: string): Promise<readonly Run[]> => {
      const runs = [];
      const threads = new ThreadPolicy();
      for (const seed of [1, 2, 1]) {
        const options = {
          runtime: 'sim',
          bug,
          seed,
          time: 2000,
          rate: 20,
          nemesis: 'power-failure',
          quorum: 'always',
        } as const;
        runs.push(await threads.tryTest(await prepare(log, options)));
      }
      return runs;
    };
    const [first, , again] = await search('no-sync');
    expect(first?.result.checks.map(({ valid }) => valid)).toContain(false);
    expect(String(again?.source)).toBe(String(first?.source));
    for (const { result } of await search('knows-its-thread'))
      expect(result.checks.map(({ valid }) => valid)).toEqual([true]);
    for (const { result } of await search('hides-in-its-thread'))
      expect(result.checks.map(({ valid }) => valid)).toEqual([false]);
  },
);

test('a bug that a reused thread hides is found although the first test has no restart', async () => {
  const verdicts = [];
  const threads = new ThreadPolicy();
  for (const nemesis of ['none', 'power-failure', 'power-failure']) {
    const options = { runtime: 'sim', seed: 1, time: 2000, rate: 20, quorum: 'always', nemesis } as const;
    verdicts.push(
      (await threads.tryTest(await prepare(log, { ...options, bug: 'hides-in-its-thread' }))).result.checks[0]
        ?.valid,
    );
  }
  expect(verdicts).toEqual([true, true, false]);
});

test.each([[[]], [['--bug', 'slower-in-its-thread']]])(
  'a swarm with %j records the history that its command gives in new threads',
  async (bug) => {
    using folder = scratch();
    const swarm = '--nemesis swarm --time 23s --rate 5 --option tolerates=nothing'.split(' ');
    const { result, read } = await simulate(join(folder.path, 'swarm'), log, ...swarm, ...bug);
    const { reproduce } = JSON.parse(read('plan.json')) as Plan;
    const words = reproduce.slice(reproduce.indexOf(' --') + 1).split(' ');
    const single = await simulate(join(folder.path, 'single'), log, ...words);
    expect([result.verdict, read('history.jsonl')]).toEqual(['pass', single.read('history.jsonl')]);
  },
);

const SWARM = '--nemesis swarm --time 45s --rate 5 --nodes 1 --option tolerates=nothing'.split(' ');

test('a violation of a swarm is printed at once, and counts when a run in new threads has confirmed it', async () => {
  using folder = scratch();
  const swarm = await simulate(join(folder.path, 'swarm'), log, ...SWARM, '--bug', 'ignores-additions');
  expect([swarm.code, swarm.stdout]).toEqual([
    1,
    expect.stringMatching(/Not yet confirmed.*index\.html.*Confirmed: /s),
  ]);
  for (const file of ['plan.json', 'result.json', 'index.html'])
    expect(swarm.read(file)).not.toMatch(/"unconfirmed":|Not yet confirmed/);
  expect(swarm.read('junit.xml')).toContain('failures="1"');
  expect(JSON.parse(swarm.read('../trend.jsonl'))).toMatchObject({ verdict: 'violation' });

  const small = await labrysInProcess(
    'shrink',
    swarm.folder,
    '--json',
    '--results',
    join(folder.path, 'small'),
  );
  const { verdict, unconfirmed, metrics } = JSON.parse(small.stdout) as Result;
  expect([small.code, verdict, unconfirmed]).toEqual([0, 'violation', undefined]);
  expect(metrics.operations).toBeLessThan(swarm.result.metrics.operations);
}, 300_000);

test('a violation that only reused threads show is withdrawn, and leaves nothing behind', async () => {
  using folder = scratch();
  const { code, stdout, read } = await simulate(folder.path, log, ...SWARM, '--bug', 'wears-its-thread');
  expect(stdout).toMatch(/Not yet confirmed.*Withdrawn: /s);
  expect(code).not.toBe(1);
  expect(readdirSync(folder.path).filter((name) => /^\d/.test(name))).toHaveLength(1);
  expect(read('../trend.jsonl')).not.toContain('"verdict":"violation"');
}, 300_000);

test('a test of a swarm that cannot run is recorded', async () => {
  using folder = scratch();
  const swarm = ['--nemesis', 'swarm', '--time', '45s', '--bug', 'child-process'];
  const { result, read } = await simulate(folder.path, log, ...swarm);
  expect([result.verdict, result.sentence]).toEqual([
    'could-not-run',
    expect.stringMatching(/child processes/),
  ]);
  expect(read('plan.json')).toContain('--seed 5');
});

test.each([
  ['fails-at-first', /swarm failed, but its seed does not reproduce that result/],
  ['fails-at-last', /swarm passed, but its seed does not reproduce that result/],
])(
  'a swarm has no verdict if its recorded run has another one: %s',
  { tags: 'exhaustive' },
  async (bug, error) => {
    using folder = scratch();
    const swarm =
      '--runtime sim --nemesis swarm --time 30s --nodes 1 --rate 10 --option tolerates=nothing --seed 1 --bug'.split(
        ' ',
      );
    const { code, stderr } = await start(['test', log, ...swarm, bug, '--results', folder.path]).finished;
    expect([code, stderr]).toEqual([3, expect.stringMatching(error)]);
  },
);

test('if the beginning differs when it is repeated, the first lines say so', async () => {
  using folder = scratch();
  const { stdout, read } = await simulate(folder.path, log, '--time', '1s', '--bug', 'unrepeatable');
  const notice = /The seed does not reproduce this run.*Event \d+ differs: in one run n1 prints .*start \d/s;
  expect(stdout.split('\n').slice(0, 6).join('').replaceAll(/ +/g, ' ')).toMatch(notice);
  expect(read('index.html')).toMatch(notice);
});

test.each([
  ['child-process', /n1 uses child processes.* The call comes from log-server.mjs:\d+/],
  ['no-await', /add returned before the system could have responded/],
  ['uncaught-error', /clients exited with an uncaught error: SyntaxError/],
])('a run with the mistake %s has no verdict, and says why', async (bug, sentence) => {
  using folder = scratch();
  const { result } = await simulate(folder.path, log, '--time', '3s', '--bug', bug);
  expect([result.verdict, result.sentence]).toEqual(['could-not-run', expect.stringMatching(sentence)]);
});

test(
  'test files start such a cluster, and fast-check runs its scenarios',
  { tags: 'exhaustive' },
  async () => {
    using folder = scratch();
    const results = folder.path;
    {
      await using cluster = await startCluster(log, { runtime: 'sim', time: '3s', seed: 1, results });
      await cluster.nodes[0]?.kill();
      expect(await cluster.nodes[0]?.state()).toBe('dead');
      await cluster.nodes[0]?.start();
      expect((await cluster.run()).verdict).toBe('pass');
    }
    const { operations, run } = await simulation(log, {
      nemesis: 'power-failure',
      bug: 'no-sync',
      operations: 20,
      results,
    });
    const [some = []] = (await fc.sample(operations, { numRuns: 10, seed: 1 })).toSorted(
      (a, b) => b.length - a.length,
    );
    const failure = { fault: 'power-failure', variant: 'one', atMs: 500, durationMs: 50 };
    const late = { client: 0, atMs: 1000, f: 'add', key: 's0', value: 1000 };
    expect((await run({ seed: 1, operations: some, faults: [] })).verdict).toBe('pass');
    expect((await run({ seed: 1, operations: [...some, late], faults: [failure] })).verdict).toBe(
      'violation',
    );
  },
);

/** Returns the arguments with which Node runs a test file of this directory. */
const vitestOn = (file: string): string[] => [
  join(root, 'node_modules/vitest/vitest.mjs'),
  'run',
  '--project',
  'slow',
  join(import.meta.dirname, file),
];

test('programs do not see the time zone and the locale of the machine', async () => {
  const env = { ...process.env, TZ: 'Pacific/Chatham', LC_ALL: 'tr_TR.UTF-8' };
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [...vitestOn('programs.slow.test.ts'), '-t', 'time zone'],
    {
      cwd: root,
      env,
    },
  );
  expect(stdout).toMatch(/1 passed/);
});
