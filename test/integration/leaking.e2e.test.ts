import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import type { Result } from '../../harness/record/result.ts';
import { labrys, noNamespaces, scratch, unless } from './labrys.ts';

test.skipIf(noNamespaces)(
  unless(noNamespaces, 'a node that leaks memory to the end gets no pass'),
  { tags: 'exhaustive' },
  async () => {
    using results = scratch();
    const system = fileURLToPath(new URL('leaking.ts', import.meta.url));
    const options = '--time 24s --rate 50 --seed 4 --json --results'.split(' ');
    const { code, stdout, stderr } = await labrys('test', system, ...options, results.path);
    const { verdict, sentence } = JSON.parse(stdout) as Result;
    expect([code, verdict], stderr).toEqual([2, 'undecided']);
    expect(sentence).toMatch(
      /the memory of n1 grew by \d+ MB in the last 12 s of the load \(.* Does it leak memory\?/,
    );
  },
);
