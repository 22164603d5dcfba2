import { globSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { TestOptions } from '../plan/test-options.ts';
import { unlessInside } from '../provision/local/testing/test-environment.ts';
import { annotationsNamed } from '../record/annotations.ts';
import { runRealSwarm } from './real-swarm.ts';

/** Runs tests as one swarm. It claims so many cores that there is room for a light test however busy the machine is. */
async function swarmOf(system: string, tests: readonly TestOptions[]) {
  using results = mkdtempDisposableSync(join(tmpdir(), 'labrys-real-swarm-'));
  const lines: string[] = [];
  // In a short test, every compare-and-set may fail by chance, which would prevent a pass.
  const common = { rate: 40, with: { cas: 0 }, evidence: 'basic', results: results.path } as const;
  const run = await runRealSwarm(
    { system, options: {} },
    tests.map((options, i) => ({ ...common, seed: i + 1, ...options })),
    { print: (line) => void lines.push(line) },
    { processors: 64 },
  );
  const outputs = globSync(join(results.path, '*/nodes/n1/stdout.log')).map((file) =>
    readFileSync(file, 'utf8'),
  );
  return { run, lines, firstLines: outputs.map((output) => output.split('\n')[0]) };
}

describe.skipIf(!unlessInside.here)(`a swarm on real nodes${unlessInside.reason}`, () => {
  test('creates the initial data once, and gives it to the tests in this process and in others', async () => {
    const system = join(import.meta.dirname, 'testing/initialized.ts');
    const { run, lines, firstLines } = await swarmOf(system, [
      { time: 4000, nemesis: 'power-failure:one' },
      { time: 2000 },
    ]);
    expect(run.result.verdict, lines.join('\n')).toBe('pass');
    expect(firstLines).toEqual([expect.stringMatching(/^created by \d+$/), firstLines[0]]);
  });

  test('repeats a test alone if it had no verdict while another ran beside it on an overloaded machine', async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-real-swarm-'));
    const system = join(import.meta.dirname, 'testing/overloaded-once.ts');
    const crowded = (name: string) => ({
      time: 4000,
      nemesis: 'none',
      options: { marker: join(folder.path, name) },
    });
    const together = await swarmOf(system, [crowded('together'), { time: 2000, nemesis: 'none' }]);
    expect(together.run.result.verdict, together.lines.join('\n')).toBe('pass');
    expect(together.lines).toContainEqual(expect.stringMatching(/^test 1 of 2 .* will be repeated alone/));
    expect(together.firstLines).toHaveLength(3);

    const alone = await swarmOf(system, [crowded('alone')]);
    expect(alone.run.result.sentence).toMatch(/the machine was overloaded/);
    expect([alone.run.result.verdict, alone.firstLines.length]).toEqual(['could-not-run', 1]);
  });

  test('stops a test at its violation, and discards the test that runs beside it', async () => {
    // If these tests ran one after the other, or to their ends, or healed all faults, they would exceed the time limit.
    const long = { time: 600_000, workload: 'register' };
    const { run, firstLines } = await swarmOf('raft', [
      { ...long, nemesis: join(import.meta.dirname, 'testing/slow-heal.ts'), nemesisInterval: 200 },
      { ...long, bug: 'stale-read', nemesis: 'partition:leader', nemesisInterval: 2000 },
    ]);
    expect([run.result.verdict, run.plan.seed, run.interrupted]).toEqual(['violation', 2, false]);
    expect(annotationsNamed(run.annotations, 'interrupted')).toHaveLength(1);
    expect(firstLines).toHaveLength(1);
  });
});
