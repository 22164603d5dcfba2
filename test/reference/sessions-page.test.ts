import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { recordedRuns, sessionsPage } from './sessions-page.ts';

test('the table of session guarantees is up to date; `npm run docs` writes it', () => {
  const file = new URL('../../docs/results/session-guarantees.md', import.meta.url);
  expect(readFileSync(file, 'utf8')).toBe(sessionsPage(recordedRuns()));
});
