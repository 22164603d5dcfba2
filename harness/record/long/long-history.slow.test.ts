import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { printEvent, type HistoryEvent } from 'knossos-js';
import { expect, test } from 'vitest';
import { MAX_LATE_ANSWER_NS } from '../../support/error-kinds.ts';
import { readOperations, scanHistory, type LongHistory } from './long-history.ts';

test('a scan that forgets retired processes still matches a late response and a very slow one', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-long-'));
  const path = join(folder.path, 'history.jsonl');
  const lines: string[] = [];
  const record = (process: number, type: HistoryEvent['type'], time: number): void =>
    void lines.push(
      printEvent({ index: lines.length, time, type, process, f: 'write', key: 'x', value: process }),
    );
  const [slow, late, other, hour] = [0, 1, 2, 3600e9];
  record(slow, 'invoke', 0);
  record(late, 'invoke', hour);
  record(late, 'info', hour);
  for (let i = 0; i < 140_000; i++) {
    record(other, 'invoke', hour + MAX_LATE_ANSWER_NS);
    record(other, 'ok', hour + MAX_LATE_ANSWER_NS);
  }
  record(late, 'ok', hour + MAX_LATE_ANSWER_NS);
  record(slow, 'ok', hour + MAX_LATE_ANSWER_NS);
  writeFileSync(path, `${lines.join('\n')}\n`);

  const { long } = await scanHistory(path, { deadlineMs: 1000 });
  const first = readOperations(long as LongHistory, [[0, 2]]);
  expect([first.operation(0).outcome, first.operation(1).outcome]).toEqual(['ok', 'ok']);
});
