import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openMessageLog } from '../record/message-log.ts';
import { countMessages } from './count-messages.ts';

test('messages are counted in both formats, and text that looks like one is not', () => {
  const folder = mkdtempSync(join(tmpdir(), 'labrys-messages-'));
  expect(countMessages(folder)).toBeUndefined();
  const events = [
    ['sent', 1, 'n2', 'vote', 1, 5],
    ['arrived', 1, 'n2', '["sent",', null, 6],
    ['answered', 1, 'n2', 'vote', null, 7],
    ['returned', 1, 'n2', 'vote', null, 8],
  ];
  const simulated = { from: 'n1', to: 'n2', name: 'vote', sent: 1 };
  const lines = [{ node: 'n1', asked: 1, answered: 2, events }, simulated, simulated];
  writeFileSync(join(folder, 'messages.jsonl'), lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
  expect(countMessages(folder)).toBe(4);
  rmSync(folder, { recursive: true });
});

test('messages beyond the limit of the log are counted too', () => {
  const folder = mkdtempSync(join(tmpdir(), 'labrys-messages-'));
  {
    using log = openMessageLog(folder);
    const events = Array.from({ length: 250_000 }, () => ['sent', 1, 'n2', '', null, 5] as const);
    for (let i = 0; i < 5; i++) log.write({ node: 'n1', asked: 1, answered: 2, at: 1, shared: 0, events });
  }
  expect(countMessages(folder)).toBe(1_250_000);
  rmSync(folder, { recursive: true });
});
