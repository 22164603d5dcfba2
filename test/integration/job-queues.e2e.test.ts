import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { needs } from '../../docker/shared/testing/suites.ts';
import { labrys, noNamespaces, scratch, unless } from './labrys.ts';

const missing = needs('redis-server', 'redis-cli', 'curl', 'python3', '/usr/lib/postgresql');

async function run(words: string) {
  using results = scratch();
  const { code, stdout } = await labrys(
    'test',
    ...words.split(' '),
    '--seed',
    '1',
    '--results',
    results.path,
  );
  const [page = ''] = globSync(join(results.path, '*/index.html')).map((file) => readFileSync(file, 'utf8'));
  return { code, stdout: stdout.replaceAll(/\s+/g, ' '), page };
}

describe.skipIf(noNamespaces !== undefined || missing !== '')(
  unless(noNamespaces, `job queues${missing}`),
  () => {
    for (const [system, ...tags] of [
      ['bullmq'],
      ['bullmq --option store=postgresql', 'exhaustive'],
      ['pg-boss --with batchOrder=false --with cancel=0 --with keyed=0.2'],
      ['graphile-worker --with keyed=0', 'exhaustive'],
    ])
      test(`${system} passes`, { tags }, async () => {
        const { code, stdout } = await run(`${system} --time 4s`);
        expect(code, stdout).toBe(0);
      });

    test('a client program and a worker in other languages show the lifecycle of a job that starts early', async () => {
      const { code, stdout, page } = await run(
        'examples/job-queue/system.ts -w jobs --client examples/job-queue/client.py --with delay=2000 --with fail=0 --rate 10 --time 3s',
      );
      expect(code, stdout).toBe(1);
      expect(stdout).toContain('started too early');
      expect(stdout).toMatch(/What happened to j\d+: .*Client \d+ calls add .* worker\d begins attempt 1/);
      expect(page).toMatch(/worker\d begins attempt 1/);
    });
  },
);
