import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { prepare } from '../../harness/plan/prepare.ts';
import type { TestOptions } from '../../harness/plan/test-options.ts';
import { annotationsNamed } from '../../harness/record/annotations.ts';
import { runTest } from '../../harness/run/run-test.ts';

// These tests are CPU-bound, so they take a long time on a busy machine.
vi.setConfig({ testTimeout: 600_000 });

async function run(file: string, options: TestOptions) {
  const common = { runtime: 'sim', rate: 10, clients: 6, seed: 1 } as const;
  const { result, annotations } = await runTest(
    await prepare(join(import.meta.dirname, file), { ...common, ...options }),
  );
  const changes = annotationsNamed(annotations, 'step').filter(({ details }) => details?.confirmsChange);
  return { verdict: result.reason ?? result.verdict, changes: changes.map(({ what }) => what) };
}

test.each(['adding.ts', 'joining.ts'])(
  'with %s, nodes leave and return until one is left, and only real changes count',
  async (file) => {
    const { verdict, changes } = await run(file, {
      nemesis: 'changing-members:shrink',
      quorum: 'always',
      time: 12_000,
    });
    expect(verdict).toBe('pass');
    expect(changes.slice(0, 4).map((what) => what.includes('no longer'))).toEqual([true, true, false, false]);
    // The store refuses to remove its first node.
    expect(changes.filter((what) => what.includes('lists n1'))).toEqual([]);
    const returns = changes.filter((what) => what.endsWith('as a voter'));
    expect(changes).toHaveLength(2 * returns.length);
  },
);

test.each(['set', 'counter', 'queue', 'list-append'])('the client of %s works', async (workload) => {
  expect((await run('store.ts', { workload, rate: 100, time: 1500 })).verdict).toBe('pass');
});
