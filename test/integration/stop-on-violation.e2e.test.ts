import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Result } from '../../harness/record/result.ts';
import { labrys, noNamespaces, scratch, start, unless } from './labrys.ts';

/** Runs a test that must stop early because of a violation. It would otherwise take a minute. */
async function stopped(...argv: readonly string[]): Promise<Result> {
  using results = scratch();
  const { code, stdout, stderr } = await labrys(
    'test',
    ...argv,
    '--time',
    '60s',
    '--seed',
    '1',
    '--stop-on-violation',
    '--json',
    '--results',
    results.path,
  );
  expect([code, stderr]).toEqual([1, expect.stringMatching(/^Violation: .* x\d+ .* Healing/m)]);
  const result = JSON.parse(stdout) as Result;
  const history = readFileSync(join(results.path, result.run, 'history.jsonl'), 'utf8');
  expect(history).toContain('it was stopped at a violation');
  expect(readFileSync(join(results.path, result.run, 'index.html'), 'utf8')).toContain('</html>');
  return result;
}

test('a simulated run stops at the violation, and is checked and reported', async () => {
  const result = await stopped(
    'raft',
    '--bug',
    'stale-read',
    '--nemesis',
    'partition,kill,pause',
    '--runtime',
    'sim',
  );
  expect(result.verdict).toBe('violation');
  expect(result.metrics.seconds).toBeLessThan(30);
});

test.skipIf(noNamespaces)(
  `so does one on real nodes${noNamespaces ? ` (skipped: ${noNamespaces})` : ''}`,
  async () => {
    const result = await stopped('examples/toykv/system.ts');
    expect(result.verdict).toBe('violation');
    expect(result.metrics.seconds).toBeLessThan(60);
  },
);

test('a workload that can only be checked at the end is rejected before the test starts', async () => {
  const { code, stderr } = await labrys(
    'test',
    'raft',
    '-w',
    'set',
    '--with',
    'mayBeStale=true',
    '--runtime',
    'sim',
    '--stop-on-violation',
  );
  expect([code, stderr]).toEqual([64, expect.stringContaining('only at the end of the test')]);
});

test.skipIf(noNamespaces)(
  unless(noNamespaces, 'without the option, a violation is announced and the run goes on'),
  { tags: 'exhaustive' },
  async () => {
    using results = scratch();
    const { code, stderr } = await labrys(
      'test',
      'examples/toykv/system.ts',
      '--time',
      '15s',
      '--results',
      results.path,
    );
    expect([code, stderr]).toEqual([
      1,
      expect.stringMatching(/^Violation: .* The run continues\. Press[^]*^ +\d+ s .* ✗ violation/m),
    ]);
  },
);

test.for([
  ['raft', '--bug', 'stale-read', '--nemesis', 'partition,kill,pause'],
  ['causal', '--bug', 'reads-before-own-writes', '--nemesis', 'partition', '--model', 'sessions'],
])(
  'a long simulated run of %s announces a violation too, and a kill does not lose it',
  { tags: 'exhaustive' },
  async (bug) => {
    using results = scratch();
    const options = ['--seed', '1', '--runtime', 'sim', '--time', '1h', '--results', results.path];
    const run = start(['test', ...bug, ...options]);
    await run.printed(/^Violation: .* The run continues\. Press[^]*^ +\d+ s .* ✗ violation/m);
    run.process.kill('SIGKILL');
    await run.finished;
    const [history] = globSync(join(results.path, '2*/history.jsonl'));
    const { code, stdout } = await labrys('check', dirname(history as string));
    expect([code, stdout]).toEqual([1, expect.stringContaining(`✗ ${bug[0]}`)]);
  },
);

describe.skipIf(noNamespaces)(unless(noNamespaces, 'a swarm on real nodes'), () => {
  async function swarm(...argv: readonly string[]) {
    using results = scratch();
    const test = 'harness/run/testing/two-problems.ts --nemesis swarm --time 60s --seed 1 --nodes 3';
    const { code, stdout } = await labrys('test', ...test.split(' '), ...argv, '--results', results.path);
    return { code, stdout, tests: globSync(join(results.path, '2*/result.json')).length };
  }

  test('goes on after a violation, and lists each distinct one with its commands', async () => {
    const { code, stdout, tests } = await swarm();
    expect([code, tests]).toEqual([1, 2]);
    const [, summary = ''] = stdout.split('The swarm found 2 distinct problems.');
    expect(summary.match(/Found in test \d|(?<=\/)(register|unique-ids)(?=\/)|reproduce/g)).toEqual([
      'Found in test 1',
      'reproduce',
      'register',
      'Found in test 2',
      'reproduce',
      'unique-ids',
    ]);
  });

  test.for(['--stop-on-violation', '--workload=register'])('ends at the first with %s', async (option) => {
    // A test that runs beside the first may have been recorded too, but its violation is not reported.
    const { code, stdout } = await swarm(option);
    expect([code, stdout.match(/^✗ /gm)?.length, stdout.includes('The swarm found')]).toEqual([1, 1, false]);
  });
});
