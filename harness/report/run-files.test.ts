import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import * as samples from './testing/runs.ts';
import { readRun } from './run-files.ts';
import { renderRun } from './report.ts';

test('a run with a missing, incomplete or invalid history still has a report', async () => {
  await using run = await samples.writeRun(samples.staleRead());
  const folder = run.path;
  const history = join(folder, 'history.jsonl');
  await writeFile(history, '{"index":0,"time":1,"process":0,"type":"invoke","f":"read"}\n{"index":1,"ti');
  expect((await readRun(folder)).historyProblem).toBe(
    'The history’s last line, 2, is incomplete and was ignored.',
  );
  await writeFile(history, 'nonsense\n');
  expect((await readRun(folder)).historyProblem).toMatch(/^The history cannot be read: history\.jsonl:1:/);
  await rm(history);
  expect((await readRun(folder)).historyProblem).toBe('This run has no history.');
  expect(await renderRun(folder)).toBe(join(folder, 'index.html'));
});

test('a directory without a verdict is an error with a hint', async () => {
  await using run = await samples.writeRun(samples.pass());
  const folder = run.path;
  await rm(join(folder, 'result.json'));
  await expect(renderRun(folder)).rejects.toMatchObject({
    exitCode: 64,
    hint: expect.stringContaining('labrys check') as string,
  });
});

test('a verdict of an unknown format is an error', async () => {
  await using run = await samples.writeRun(samples.pass());
  const folder = run.path;
  await writeFile(join(folder, 'result.json'), '{"schema":"labrys/result@9"}');
  await expect(renderRun(folder)).rejects.toThrow('should be labrys/result@3, but is "labrys/result@9"');
});
