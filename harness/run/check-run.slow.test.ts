import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { prepare } from '../plan/prepare.ts';
import type { Result } from '../record/result.ts';
import { testFolder } from '../support/testing/test-folder.ts';
import { checkRun } from './check-run.ts';
import { runTest } from './run-test.ts';

const results = testFolder('check-run');
const print = (): void => {};

test('the verdict comes before the map and the report, and a check for another model leaves it as it is', async () => {
  const prepared = await prepare('zab', {
    runtime: 'sim',
    seed: 1,
    time: 3000,
    options: { reads: 'local' },
    model: ['linearizable'],
  });
  const early: { result: Result; hasReport: boolean }[] = [];
  const onVerdict = ({ result }: { result: Result }): void =>
    void early.push({ result, hasReport: existsSync(join(results, result.run, 'index.html')) });
  const run = await runTest(prepared, { results, observer: { print, onVerdict }, needsMap: 'complete' });
  const folder = run.folder as string;
  const sequential = ({ map }: Result) => map?.find(({ promise }) => promise === 'sequential')?.proof;
  expect(early.map(({ result, hasReport }) => [result.verdict, sequential(result), hasReport])).toEqual([
    ['violation', 'unknown', false],
  ]);
  expect(sequential(run.result)).toBe('proven');

  const recorded = readFileSync(join(folder, 'result.json'), 'utf8');
  const other = await checkRun({ folder, model: ['staleness'] }, { print });
  expect(other.result.checks[0]).toMatchObject({ checker: 'staleness', valid: true });
  expect(other.plan.reproduce).toContain('--model staleness');
  expect(existsSync(join(other.folder, 'index.html'))).toBe(true);
  expect(readFileSync(join(folder, 'result.json'), 'utf8')).toBe(recorded);
  await expect(checkRun({ folder, model: ['serializable'] }, { print })).rejects.toThrow(
    'cannot find violations of serializable',
  );
});
