import { globSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Result } from '../../harness/record/result.ts';
import { labrys, noNamespaces, scratch, start, unless } from './labrys.ts';

const system = join(import.meta.dirname, 'careless-client.ts');
const command = (results: string, ...options: readonly string[]) => [
  'test',
  system,
  ...'--time 2s --rate 50 --seed 1 --json --results'.split(' '),
  results,
  ...options,
];
const run = (results: string, ...options: readonly string[]) => labrys(...command(results, ...options));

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
    // Labrys exits at once, so the run stays registered in the temporary directory until `labrys clean` removes it.
    const env = { TMPDIR: results.path };
    const { code, stderr } = await start(command(results.path, '--bug', 'in-labrys'), env).finished;
    expect([code, stderr]).toEqual([70, expect.stringContaining('this is a bug in Labrys')]);
    const registered = () => readdirSync(results.path).filter((name) => name.startsWith('labrys-local-'));
    expect(registered()).toHaveLength(1);
    const [name = ''] = globSync('2*', { cwd: results.path });
    await start(['clean', name, '--results', results.path], env).finished;
    expect(registered()).toEqual([]);
  });
});
