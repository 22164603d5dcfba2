import { mkdir, mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { packContext } from '../explorer/pack-context.ts';
import { readNodeLogs } from './logs.ts';

const run = { plan: { runtime: 'local' }, annotations: [] } as const;

async function logs(stdout: string, times: readonly (readonly [at: number, length: number])[]) {
  const folder = await mkdtempDisposable(join(tmpdir(), 'labrys-logs-'));
  const nodeFolder = join(folder.path, 'nodes', 'n1');
  await mkdir(nodeFolder, { recursive: true });
  await writeFile(join(nodeFolder, 'stdout.log'), stdout);
  const lines = times.map(([at, length]) => JSON.stringify({ time: at * 1e9, stdout: length, stderr: 0 }));
  await writeFile(join(nodeFolder, 'times.jsonl'), `${lines.join('\n')}\n{"time":1`);
  return folder;
}

test('a line gets the first recorded time at which the log included it, and is left out if it was begun after the last', async () => {
  await using folder = await logs('one\ntwo\nthree\nhalf\nshutting down\n', [
    [1, 4],
    [2, 6],
    [3, 16],
  ]);
  expect((await readNodeLogs(folder.path, ['n1', 'n2'], run)).map(({ at, text }) => [at, text])).toEqual([
    [1, 'one'],
    [3, 'two'],
    [3, 'three'],
    [3, 'half'],
  ]);
});

test('JSON log lines of kit nodes are formatted, and control characters are escaped', async () => {
  const kit = '{"time":1,"node":"n1","role":"leader","term":4,"log":"took over"}';
  await using folder = await logs(`${kit}\n\u001b[31mred\u202e\n`, [[1, 200]]);
  const texts = (await readNodeLogs(folder.path, ['n1'], run)).map(({ text }) => text);
  expect(texts).toEqual(['leader term 4: took over', '\\x1b[31mred\\u202e']);
});

test('if there are too many log lines for a page, it gets those nearest to the given times', () => {
  const logs = Array.from({ length: 50_000 }, (_, i) => ({ node: 'n1', at: i / 100, text: String(i) }));
  const { logLines, context } = packContext(['n1'], logs, [], { violations: [], faults: [250] });
  expect(context.logsTruncated).toBe(true);
  expect(logLines).toHaveLength(20_000);
  expect(logLines[0]?.[2]).toBe('15000');
  expect(logLines.at(-1)?.[2]).toBe('34999');
});

test('half of those lines surround a violation, however many faults there are', () => {
  const logs = Array.from({ length: 100_000 }, (_, i) => ({ node: 'n1', at: i, text: String(i) }));
  const focus = { violations: [99_999], faults: logs.slice(0, 50_000).map(({ at }) => at) };
  const { logLines } = packContext(['n1'], logs, [], focus);
  expect(logLines).toHaveLength(20_000);
  expect(logLines.filter(([, , text]) => Number(text) >= 90_000)).toHaveLength(10_000);
});
