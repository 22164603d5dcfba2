import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readStatusLog, statusLogIn } from './status-log.ts';

test('a long test has log positions until its end, with the last one of each node, and every term', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-status-'));
  const append = statusLogIn(folder.path);
  append(Array.from({ length: 210_000 }, (_, i) => ({ node: 'n1', time: i * 1e6, log: { applied: i } })));
  append([7, 7, 8, 8].map((term, i) => ({ node: 'n2', time: 209.5e9 + 2e8 * i, term })));
  append([{ node: 'n1', time: 210.2e9, log: { applied: 210_000 } }]);
  append[Symbol.dispose]();
  const later = readStatusLog(folder.path).slice(200_000);
  expect(later.flatMap(({ log }) => log?.['applied'] ?? [])).toEqual([
    ...Array.from({ length: 10 }, (_, i) => 200_000 + 1000 * i),
    209_999,
    210_000,
  ]);
  expect(later.flatMap(({ term }) => term ?? [])).toEqual([7, 8]);
});
