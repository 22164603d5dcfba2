import { spawn } from 'node:child_process';
import { globSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Result } from '../../harness/record/result.ts';
import { seeded } from '../../harness/random.ts';
import { ownTemporaryFolder } from '../../harness/support/testing/test-folder.ts';
import { footprint, labrys, noNamespaces, scratch, start, unless } from './labrys.ts';

ownTemporaryFolder();

const driven = ['test', 'raft', '--nemesis', 'partition,pause', '--time', '30s', '--seed', '2'];
const folderIn = (results: string): string => join(results, readdirSync(results)[0] as string);

describe.skipIf(noNamespaces)(unless(noNamespaces, 'when a run is cut short'), () => {
  test('after one Ctrl-C the history is checked, and nothing is left behind', async () => {
    using results = scratch();
    const before = footprint(results.path);
    const running = start([...driven, '--json', '--results', results.path]);
    await running.printed(/main/);
    await new Promise((resolve) => setTimeout(resolve, 5000));
    running.process.kill('SIGINT');
    const { code, stdout } = await running.finished;
    const result = JSON.parse(stdout) as Result;
    expect([code, result.verdict]).toEqual([130, 'undecided']);
    expect(result.sentence).toMatch(/interrupted/);
    expect(result.checks.map(({ valid }) => valid)).toEqual([true]);
    expect(footprint(results.path)).toEqual(before);
  });

  test('after a second Ctrl-C the cluster is removed and the history kept', async () => {
    using results = scratch();
    const before = footprint(results.path);
    const running = start([...driven, '--results', results.path]);
    await running.printed(/main/);
    running.process.kill('SIGINT');
    await running.printed(/Interrupted/);
    running.process.kill('SIGINT');
    expect((await running.finished).code).toBe(130);
    expect(footprint(results.path)).toEqual(before);
    expect(readFileSync(join(folderIn(results.path), 'history.jsonl'), 'utf8').length).toBeGreaterThan(0);
  });

  test('if npx is killed, the run ends as after Ctrl-C', { tags: 'exhaustive' }, async () => {
    using results = scratch();
    const before = footprint(results.path);
    const npx = spawn('npx', ['--no-install', 'labrys', ...driven, '--results', results.path], {
      cwd: join(import.meta.dirname, '../..'),
      stdio: 'ignore',
    });
    const historyIn = (): string => join(folderIn(results.path), 'history.jsonl');
    await expect.poll(() => readFileSync(historyIn(), 'utf8'), { timeout: 60_000 }).toContain('"main"');
    npx.kill('SIGKILL');
    const resultFile = (): string => readFileSync(join(folderIn(results.path), 'result.json'), 'utf8');
    await expect.poll(resultFile, { timeout: 60_000 }).toContain('it was interrupted');
    await expect.poll(() => footprint(results.path), { timeout: 30_000 }).toEqual(before);
  });

  test('a kill -9 of the harness leaves nothing behind except a history that can be checked', async () => {
    const random = seeded(Number(process.env['FC_SEED'] ?? 1)).fork('kill -9');
    for (let round = 0; round < Number(process.env['LABRYS_KILLS'] ?? 2); round++) {
      using results = scratch();
      const before = footprint(results.path);
      const running = start([...driven, '--results', results.path]);
      await running.printed(/main/);
      const ms = random.below(6000);
      await new Promise((resolve) => setTimeout(resolve, ms));
      running.process.kill('SIGKILL');
      await running.finished;
      // The kernel needs a moment to remove the namespaces.
      await expect
        .poll(() => footprint(results.path), { timeout: 30_000, message: `killed after ${ms} ms` })
        .toEqual(before);
      const folder = folderIn(results.path);
      const { code, stdout } = await labrys('check', folder, '--json');
      const { verdict, checks, metrics } = JSON.parse(stdout) as Result;
      expect([code, verdict], `killed after ${ms} ms`).toEqual([2, 'undecided']);
      expect(checks.every(({ valid }) => valid === true)).toBe(true);
      // We require only a tenth of the configured operation rate. Even a busy machine achieves that, but a run that
      // lost its history would not.
      expect(metrics.operations).toBeGreaterThan((ms / 1000) * 30 - 30);
      await labrys('clean', '--results', results.path);
      expect((await labrys('clean', '--json')).stdout).toMatch(/"removed":\[\]/);
    }
  });

  test('`labrys clean` removes the runs of a killed `labrys shrink`', { tags: 'exhaustive' }, async () => {
    using results = scratch();
    using temporary = scratch();
    const before = footprint(temporary.path);
    const env = { TMPDIR: temporary.path };
    // We inject a partition because the backups are otherwise only 10 ms behind, and on a busy machine no read may
    // notice that.
    const stale = 'examples/toykv/system.ts --nemesis partition:one --time 3s --seed 1'.split(' ');
    expect((await labrys('test', ...stale, '--results', results.path)).code).toBe(1);
    const shrinking = start(['shrink', folderIn(results.path), '--results', results.path], env);
    const recorded = (): readonly string[] => globSync(`${temporary.path}/*/results/*/history.jsonl`);
    await expect.poll(() => recorded().length, { timeout: 60_000 }).toBe(1);
    shrinking.process.kill('SIGKILL');
    await expect.poll(() => footprint(temporary.path), { timeout: 60_000 }).toEqual(before);
    expect(recorded()).toHaveLength(1);
    const { stdout } = await start(['clean', 'labrys-shrink'], env).finished;
    expect(stdout).toMatch(/^removed folder/);
    expect(readdirSync(temporary.path)).toEqual([]);
  });
});
