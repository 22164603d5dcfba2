import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Result } from '../../harness/record/result.ts';
import { labrys, noNamespaces, scratch, unless } from './labrys.ts';

const system = join(import.meta.dirname, 'careless-client.ts');
const run = (results: string, ...options: readonly string[]) =>
  labrys('test', system, ...'--time 2s --rate 50 --seed 1 --json --results'.split(' '), results, ...options);

describe.skipIf(noNamespaces)(unless(noNamespaces, 'an unhandled error'), () => {
  test('makes its client fail, and the history is still checked', async () => {
    using results = scratch();
    const { code, stdout, stderr } = await run(results.path, '--bug', 'loses-additions');
    expect(code, stdout + stderr).toBe(1);
    expect(stderr).toMatch(/the system’s code had an unhandled error: .*ECONNREFUSED/);
    for (const message of ['an event', 'a rejection', 'a timer', 'closing'])
      expect(stderr).toMatch(new RegExp(`client \\d+ at n1 failed with an unhandled error: .*${message}`));
    const folder = join(results.path, (JSON.parse(stdout) as Result).run);
    const history = readFileSync(join(folder, 'history.jsonl'), 'utf8');
    for (const message of ['an event', 'a rejection'])
      expect(history).toMatch(new RegExp(`"type":"info".*unhandled error: .*${message}`));
    expect(readFileSync(join(folder, 'index.html'), 'utf8')).toContain('an unhandled error');
  });

  test('is a mistake in the client if it shows that a write was acknowledged too early', async () => {
    using results = scratch();
    const { stdout } = await run(results.path, '--bug', 'no-await');
    expect(JSON.parse(stdout)).toMatchObject({
      verdict: 'could-not-run',
      reason: expect.stringMatching(/careless-client\.ts:\d+:\d+: the addition failed/),
    });
  });

  test('is reported as a bug in Labrys if Labrys’ own code made a mistake', async () => {
    using results = scratch();
    const { code, stderr } = await run(results.path, '--bug', 'in-labrys');
    expect([code, stderr]).toEqual([70, expect.stringContaining('this is a bug in Labrys')]);
  });
});
