import { mkdirSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { realTime } from '../support/time-real.ts';
import { openRunLog } from './run-log.ts';
import { shiftTimes } from './shift-times.ts';

test('entries from before the load get negative times, and later ones follow them', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-times-'));
  mkdirSync(join(folder.path, 'nodes', 'n1'), { recursive: true });
  const time = realTime();
  using runLog = openRunLog(folder.path, time);
  runLog.log({ message: 'building', detail: '{"time":5}' });
  shiftTimes(folder.path, ['n1', 'n2'], time.restart?.() ?? 0);
  runLog.log({ message: 'load' });
  const lines = readFileSync(join(folder.path, 'run.log'), 'utf8').trim().split('\n');
  const [before, after] = lines.map((line) => JSON.parse(line) as { time: number; detail?: string });
  expect(before?.time).toBeLessThan(0);
  expect(before?.detail).toBe('{"time":5}');
  expect(after?.time).toBeGreaterThanOrEqual(0);
});
