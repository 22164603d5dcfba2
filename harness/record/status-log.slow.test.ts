import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readStatusLog, statusLogIn } from './status-log.ts';

test('a long test has log positions until its end, and every change of a term', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-status-'));
  const append = statusLogIn(folder.path);
  append(Array.from({ length: 210_000 }, (_, i) => ({ node: 'n1', time: i * 1e6, log: { applied: i } })));
  append([7, 7, 8].map((term, i) => ({ node: 'n1', time: 210e9 + i, term })));
  const later = readStatusLog(folder.path).slice(200_000);
  expect(later.map(({ term, log }) => term ?? log?.['applied'])).toEqual([
    ...Array.from({ length: 10 }, (_, i) => 200_000 + 1000 * i),
    7,
    8,
  ]);
});
