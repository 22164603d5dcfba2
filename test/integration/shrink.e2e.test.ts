/** Follows a violation on real nodes to its cause, to a confirmed fix and to a regression test. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { readPlan } from '../../harness/record/plan-file.ts';
import type { Result } from '../../harness/record/result.ts';
import { SHOP } from '../catalog/applications.ts';
import { labrys, noNamespaces, scratch, unless } from './labrys.ts';

/** Returns the source of a system file for the shop, whose behavior no option can change. */
const shopThat = (behavior: string): string => `import shop from ${JSON.stringify(SHOP)};
export default {
  ...shop,
  recipe: (self, all, settings) => shop.recipe(self, all, { ...settings, options: { behavior: '${behavior}' } }),
};`;

describe.skipIf(noNamespaces)(unless(noNamespaces, 'a violation on real nodes'), () => {
  test(
    'is reduced to the fault that causes it, and retested until it is fixed',
    { tags: 'exhaustive', timeout: 900_000 },
    async () => {
      using folder = scratch();
      const system = join(folder.path, 'system.mjs');
      const inFolder = (...words: readonly string[]) => labrys(...words, '--results', folder.path);
      writeFileSync(system, shopThat('misses-once'));
      const options =
        '--nemesis kill:@db,pause:@api --nemesis-interval 1s --quorum always --time 12s --rate 30 --seed 1';
      const found = JSON.parse(
        (await inFolder('test', system, ...options.split(' '), '--json')).stdout,
      ) as Result;
      expect(found.verdict, found.sentence).toBe('violation');
      const original = join(folder.path, found.run);

      const stopped = await inFolder('shrink', original, '--yes', '--budget', '1ms');
      expect([stopped.code, stopped.stdout]).toEqual([
        2,
        expect.stringContaining('Nothing could be reduced'),
      ]);

      const { code, stdout, stderr } = await inFolder('shrink', original, '--yes');
      expect(code, stderr).toBe(0);
      const [, shrunk = ''] = /labrys retest (\S+)/.exec(stdout) ?? [];
      expect(stdout.replaceAll(/\s+/g, ' '), stderr).toMatch(
        /kill:@db.* this test failed \d of \d times, and 0 of 5 times without/,
      );
      expect(stdout).toMatch(/runTest\(.*nemesis: '.*kill:@db.*',\s+nemesisInterval: '1s',\s+time: '\d+s'/s);
      expect(readPlan(shrunk).shrunk).toMatchObject({ from: found.reproduce, isSimpler: true });

      const before = await inFolder('retest', shrunk, '--yes');
      expect([before.code, before.stdout]).toEqual([
        1,
        expect.stringMatching(/^Still there: .* [1-9] of \d+ runs? now/m),
      ]);
      writeFileSync(system, shopThat('plain'));
      const hurried = await inFolder('retest', shrunk, '--yes', '--budget', '1ms', '--json');
      expect([hurried.code, JSON.parse(hurried.stdout)]).toMatchObject([2, { answer: 'not sure yet' }]);
      const after = await inFolder('retest', shrunk, '--yes');
      expect([after.code, after.stdout], after.stderr).toEqual([
        0,
        expect.stringMatching(/^Fixed: .* 0 of 13 runs now/m),
      ]);
    },
  );
});
