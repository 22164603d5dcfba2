import { appendFileSync, mkdirSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { realTime } from '../support/time-real.ts';
import { followLogs } from './log-times.ts';

test('the growth of a log is recorded with its time, up to the end', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-log-times-'));
  const nodeFolder = join(folder.path, 'nodes', 'n1');
  mkdirSync(nodeFolder, { recursive: true });
  const time = realTime();
  const file = join(nodeFolder, 'times.jsonl');
  const entries = () =>
    readFileSync(file, 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { time: number; stdout: number; stderr: number });
  const before = time.now();
  {
    using _ = followLogs(folder.path, ['n1', 'n2'], time);
    appendFileSync(join(nodeFolder, 'stdout.log'), 'one\n');
    for (let tries = 0; tries < 200; tries++) {
      await sleep(10);
      try {
        if (entries().length > 0) break;
      } catch {
        // The file does not exist yet.
      }
    }
    expect(entries()).toEqual([{ time: expect.any(Number) as number, stdout: 4, stderr: 0 }]);
    appendFileSync(join(nodeFolder, 'stderr.log'), 'oh no\n');
  }
  expect(entries().at(-1)).toMatchObject({ stdout: 4, stderr: 6 });
  const times = [before, ...entries().map((line) => line.time)];
  expect(times).toEqual(times.toSorted((a, b) => a - b));
});

test('a log that has been quiet is noticed without the periodic scan', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-log-times-'));
  const at = (name: string): string => join(folder.path, 'nodes', 'n1', name);
  mkdirSync(at(''), { recursive: true });
  for (const name of ['stdout.log', 'stderr.log', 'times.jsonl']) appendFileSync(at(name), '');
  using _ = followLogs(folder.path, ['n1'], realTime());
  for (const stream of ['stdout', 'stderr']) {
    await sleep(200);
    appendFileSync(at(`${stream}.log`), 'one\n');
    const isRecorded = () => readFileSync(at('times.jsonl'), 'utf8').includes(`"${stream}":4`);
    for (let tries = 0; tries < 200 && !isRecorded(); tries++) await sleep(10);
    expect(isRecorded()).toBe(true);
  }
});
