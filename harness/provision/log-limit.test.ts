import { mkdirSync, mkdtempDisposableSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { logLimit, shortenLogs } from './log-limit.ts';

const limit = { head: 100, tail: 400 };

test('a log keeps its beginning and its end, counts the rest, and its lines keep their times', async () => {
  await fc.assert(
    fc.property(fc.array(fc.oneof(fc.nat(40), fc.nat(700)), { maxLength: 40 }), (lengths) => {
      using run = mkdtempDisposableSync(join(tmpdir(), 'labrys-logs-'));
      const node = join(run.path, 'nodes/n1');
      mkdirSync(node, { recursive: true });
      const lines = lengths.map((length, i) => `${'x'.repeat(length)}<${i}>\n`);
      const all = lines.join('');
      writeFileSync(join(node, 'stderr.log'), all);
      const endOf = (text: string, i: number): number => text.indexOf(`<${i}>\n`) + `<${i}>\n`.length;
      const times = lines.map((_, time) => JSON.stringify({ time, stdout: 999, stderr: endOf(all, time) }));
      writeFileSync(join(node, 'times.jsonl'), times.join('\n'));

      for (const _ of ['once', 'again']) shortenLogs(run.path, limit);
      const kept = readFileSync(join(node, 'stderr.log'), 'utf8');
      if (all.length <= 500) {
        expect(kept).toBe(all);
        return;
      }
      expect(kept.length).toBeLessThanOrEqual(500);
      const [, head = '', missing = '', tail = ''] =
        /^([^]+)\[labrys: ([\d,]+) of .*\]\n([^]+)$/.exec(kept) ?? [];
      // Only the beginning and the end of the log are retained. If the beginning ends in the middle of a line, a line
      // break is added, which we remove here.
      const beginning = head.replace(/(?<=^.{100})\n$/, '');
      expect([all.startsWith(beginning), all.endsWith(tail)]).toEqual([true, true]);
      expect(beginning.length + Number(missing.replaceAll(',', '')) + tail.length).toBe(all.length);
      const recorded = readFileSync(join(node, 'times.jsonl'), 'utf8').split('\n');
      const remaining = [...lines.keys()].filter((i) => `${beginning} ${tail}`.includes(`<${i}>\n`));
      expect(recorded).toEqual(
        expect.arrayContaining(
          remaining.map((time) => JSON.stringify({ time, stdout: 999, stderr: endOf(kept, time) })),
        ),
      );
      // We allow two extra entries: one for the line that reports the omission, and one for a line that was cut short.
      expect(recorded.length).toBeLessThanOrEqual(remaining.length + 2);
    }),
    { numRuns: Number(process.env['FC_RUNS'] ?? 100) },
  );
});

test('a link does not make it shorten a file outside the run', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-logs-'));
  for (const name of ['run/nodes', 'outside']) mkdirSync(join(folder.path, name), { recursive: true });
  writeFileSync(join(folder.path, 'outside/stdout.log'), 'x'.repeat(1000));
  symlinkSync(join(folder.path, 'outside'), join(folder.path, 'run/nodes/n1'));
  shortenLogs(join(folder.path, 'run'), limit);
  expect(readFileSync(join(folder.path, 'outside/stdout.log'))).toHaveLength(1000);
});

test.each(['10', '1kB', '3GB', 'none'])('LABRYS_MAX_LOG=%s is rejected', (value) => {
  vi.stubEnv('LABRYS_MAX_LOG', value);
  expect(logLimit).toThrow(`LABRYS_MAX_LOG=${value}: should be a size from 100kB to 2GB`);
  vi.unstubAllEnvs();
});
