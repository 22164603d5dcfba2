import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Result } from '../../harness/record/result.ts';
import { labrys, noNamespaces, scratch, unless } from './labrys.ts';

describe.skipIf(noNamespaces)(unless(noNamespaces, 'a first run on real nodes'), () => {
  test('a user’s system in a single file can be tested', async () => {
    using results = scratch();
    const { code, stdout } = await labrys(
      'test',
      'examples/toykv/system.ts',
      // We inject a partition because the backups are otherwise only 10 ms behind, and it is possible that no read
      // notices that.
      '--nemesis',
      'partition:one',
      '--time',
      '6s',
      '--json',
      '--seed',
      '1',
      '--results',
      results.path,
    );
    const { verdict, sentence } = JSON.parse(stdout) as Result;
    expect({ verdict, code }, sentence).toEqual({ verdict: 'violation', code: 1 });
  });
});

describe('a first run in the simulation', () => {
  test('the same seed yields the same history, byte for byte', { tags: 'exhaustive' }, async () => {
    const run = async (): Promise<string> => {
      using results = scratch();
      const { stdout } = await labrys(
        'test',
        'raft',
        '--runtime',
        'sim',
        '--nemesis',
        'partition,kill,pause',
        '--time',
        '20s',
        '--seed',
        '5',
        '--json',
        '--results',
        results.path,
      );
      const { run, verdict } = JSON.parse(stdout) as Result;
      expect(verdict).toBe('pass');
      expect(existsSync(join(results.path, run, 'index.html'))).toBe(true);
      return readFileSync(join(results.path, run, 'history.jsonl'), 'utf8');
    };
    expect(await run()).toBe(await run());
  });
});
