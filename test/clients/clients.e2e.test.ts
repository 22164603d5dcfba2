import { execFile } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import type { Result } from '../../harness/record/result.ts';
import { commandPath } from '../../harness/support/command-path.ts';
import { footprint, labrys, noNamespaces, scratch, unless } from '../integration/labrys.ts';

const REPLICAS = 'examples/replicas/system.ts';
const UNRELIABLE = join(import.meta.dirname, 'unreliable.pl');

async function run(...words: readonly string[]) {
  using results = scratch();
  const finished = await labrys('test', ...words, '--seed', '1', '--results', results.path);
  const read = (name: string): string =>
    readFileSync(globSync(`${results.path}/2*/${name}`)[0] as string, 'utf8');
  const [firstScreen] = /id="verdict".*?<\/section>/s.exec(read('index.html')) ?? [];
  return {
    ...finished,
    firstScreen,
    page: read('index.html'),
    result: JSON.parse(read('result.json')) as Result,
  };
}

const lacking = (...programs: readonly string[]): string | undefined =>
  programs.filter((name) => commandPath(name) === undefined).map((name) => `${name} is not installed`)[0];

describe.skipIf(noNamespaces)(unless(noNamespaces, '--client'), () => {
  const noEtcd = lacking('etcd', 'python3');
  test.skipIf(noEtcd)(unless(noEtcd, 'the example in Python tests etcd'), async () => {
    const { code, stdout, result } = await run(
      'etcd',
      '--client',
      'examples/clients/etcd.py',
      '--clients',
      '4',
      '--time',
      '3s',
    );
    expect(code, stdout).toBe(0);
    expect(result.metrics.ok).toBeGreaterThan(0);
  });

  const noRedis = lacking('redis-server', 'python3');
  test.skipIf(noRedis)(
    unless(noRedis, 'the example for queues finds a dequeue that is not atomic'),
    { tags: 'exhaustive' },
    async () => {
      const shared = 'test/clients/one-redis.ts -w queue --clients 4 --rate 1000 --time 3s --client'.split(
        ' ',
      );
      const { code, stdout } = await run(...shared, 'examples/clients/queue.py');
      expect(code, stdout).toBe(0);
      expect(await run(...shared, 'examples/clients/queue.py --peek')).toMatchObject({ code: 1 });
    },
  );

  const noGo = lacking('go');
  test.skipIf(noGo)(
    unless(noGo, 'the example in Go is causally consistent only with its tokens'),
    { tags: 'exhaustive', timeout: 300_000 },
    async () => {
      using folder = scratch();
      const program = join(folder.path, 'replicas');
      await promisify(execFile)('go', ['build', '-o', program, 'examples/clients/replicas.go']);
      const shared = [REPLICAS, '--client', program, '--time', '3s', '--with', 'within=2000'];
      const { code, stdout, result } = await run(...shared);
      expect(code, stdout).toBe(0);
      expect(result.metrics.sessions?.moves).toBeGreaterThan(0);
      expect(await run(...shared, '--option', 'tokens=off')).toMatchObject({ code: 1 });
      expect(footprint(folder.path).filter((line) => line.startsWith('process'))).toEqual([]);
    },
  );

  test('a program that crashes, hangs or prints rubbish causes no violation, and its last output is shown', async () => {
    const words = `${REPLICAS} -w register --nodes 1 --clients 4 --time 4s --deadline 1s --client`.split(' ');
    const { stdout, stderr, result, firstScreen } = await run(...words, `${UNRELIABLE} crash hang chat lie`);
    expect({ verdict: result.verdict, stdout }).toMatchObject({
      verdict: expect.stringMatching(/pass|undecided/),
    });
    expect(result.metrics.unknown).toBeGreaterThan(0);
    expect(stderr).toMatch(
      /client \d+ at n1 terminated with exit code 7\. Its last output:\n {2}│ about to crash/,
    );
    expect(stderr).toMatch(/did not reply to \w+ within 1000 ms/);
    expect(stderr).toContain('not a message (logs belong on stderr): <b>hello</b>');
    expect(stderr).toContain('gave an invalid reply to read (its value should be an integer or null)');
    expect(firstScreen).toContain('Its last output');
    expect(firstScreen).not.toContain('<b>hello');
    expect(footprint(UNRELIABLE).filter((line) => line.startsWith('process'))).toEqual([]);
  });

  test('a program that ends before its first reply ends the run', async () => {
    const { code, stdout, firstScreen } = await run(
      REPLICAS,
      '--nodes',
      '1',
      '--clients',
      '2',
      '--client',
      `${UNRELIABLE} init`,
    );
    expect(code, stdout).toBe(3);
    for (const text of [stdout, firstScreen])
      expect(text).toMatch(/exit code 9\. Its last output:.*no line break after this/s);
  });
});

describe.skipIf(noNamespaces)(unless(noNamespaces, 'the last output of a node'), () => {
  const CRASHING = join(import.meta.dirname, 'crashing.ts');

  test('is shown at once, and the load ends when all nodes keep crashing', async () => {
    const { code, stdout, firstScreen } = await run(
      CRASHING,
      '--nodes',
      '1',
      '--option',
      'crash=n1',
      '--time',
      '10m',
      '--with',
      'within=500',
    );
    expect(code, stdout).toBe(1);
    expect(stdout).toMatch(/n1 crashed with exit code 2\. Its last output:\n +│ panic: <index> out/);
    expect(stdout).toContain('crashed: panic: <index> out of range in main.apply');
    expect(firstScreen).toMatch(/exit code 2\. Its last output:.*panic: &lt;index/s);
  });

  test(
    'is shown if its new version does not start, and it continues with the old one',
    { tags: 'exhaustive' },
    async () => {
      const words = '--nodes 1 --upgrade crash=start --quorum always --time 3s --with within=500'.split(' ');
      const { code, stdout, result, page } = await run(CRASHING, ...words);
      expect(code, stdout).toBe(1);
      expect(stdout).toMatch(
        /n1 crashed with exit code 1 while it was starting with the new version\. Its last output:.*RangeError/s,
      );
      expect(result.versions?.map(({ release }) => release)).toEqual(['old', 'new', 'old']);
      expect(page).toMatch(
        /id="versions".*2 version changes, including 1 rollback.*n1, from [\d.]+ s to [\d.]+ s: new/s,
      );
    },
  );

  test('is shown if it never becomes ready', async () => {
    const { code, stdout, firstScreen } = await run(CRASHING, '--nodes', '1', '--option', 'crash=start');
    expect(code, stdout).toBe(3);
    for (const text of [stdout, firstScreen])
      expect(text).toMatch(/exit code 1.*RangeError: no port.*at Timeout/s);
  });
});
