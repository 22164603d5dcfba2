import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { jobQueuesPage, recordedQueueRuns } from './job-queues-page.ts';

test('the table of job queues is up to date; `npm run docs` writes it', () => {
  const file = new URL('../../docs/results/job-queues.md', import.meta.url);
  expect(readFileSync(file, 'utf8')).toBe(jobQueuesPage(recordedQueueRuns()));
});
