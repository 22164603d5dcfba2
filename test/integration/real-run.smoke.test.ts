import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Result } from '../../harness/record/result.ts';
import { labrys, noNamespaces, scratch, unless } from './labrys.ts';

describe.skipIf(noNamespaces)(unless(noNamespaces, 'on real nodes'), () => {
  test('a run can be checked again from its directory, with the same verdict', async () => {
    using results = scratch();
    const first = await labrys(
      'test',
      'raft',
      '-w',
      'set',
      '--nemesis',
      'kill',
      '--time',
      '6s',
      '--seed',
      '3',
      '--keep-data',
      'always',
      '--json',
      '--results',
      results.path,
    );
    const result = JSON.parse(first.stdout) as Result;
    expect(result).toMatchObject({ schema: 'labrys/result@3', verdict: 'pass' });
    const folder = join(results.path, result.run);
    expect(readdirSync(folder).sort()).toEqual([
      'heal.jsonl',
      'history.jsonl',
      'index.html',
      'junit.xml',
      'messages.jsonl',
      'nodes',
      'plan.json',
      'result.json',
      'run.log',
    ]);
    expect(readdirSync(join(folder, 'nodes/n1'))).toContain('data');
    const again = await labrys('check', folder, '--json');
    expect(again.code).toBe(first.code);
    expect(JSON.parse(again.stdout)).toMatchObject({
      verdict: result.verdict,
      sentence: result.sentence,
      evidence: result.evidence,
    });
  });
});
