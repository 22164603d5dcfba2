/** `npm run docs` writes the pages that are generated from the code and from recorded measurements. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { allFaults } from '../../harness/plan/fault-support.ts';
import { allRuntimes } from '../../harness/plan/select-runtime.ts';
import { catalogPage } from '../catalog/page.ts';
import { withCrashTable } from '../crashes/page.ts';
import { errorsPage, measured as errorRuns } from './errors-page.ts';
import { costsPage, measured, page } from './faults-page.ts';
import { jobQueuesPage, recordedQueueRuns } from './job-queues-page.ts';
import { withFailureTable } from './partial-failures-page.ts';
import { platformsPage, recordedPlatforms } from './platforms-page.ts';
import { publishedBugs } from './published-bugs-data.ts';
import { publishedBugsPage } from './published-bugs-page.ts';
import { recordedRuns, sessionsPage } from './sessions-page.ts';
import { swarmsPage } from './swarms-page.ts';

const docs = join(import.meta.dirname, '../../docs');
const current = (name: string): string => readFileSync(join(docs, name), 'utf8');

const pages = {
  'results/catalog.md': catalogPage(),
  'results/crash-reports.md': withCrashTable(current('results/crash-reports.md')),
  'reference/faults.md': page(await allFaults(), await allRuntimes()),
  'results/fault-costs.md': costsPage(await allFaults(), measured),
  'results/errors.md': errorsPage(errorRuns),
  'results/job-queues.md': jobQueuesPage(recordedQueueRuns()),
  'results/partial-failures.md': withFailureTable(current('results/partial-failures.md')),
  'results/platforms.md': platformsPage(recordedPlatforms()),
  'results/published-bugs.md': publishedBugsPage(publishedBugs()),
  'results/session-guarantees.md': sessionsPage(recordedRuns()),
  'reference/swarms.md': swarmsPage(),
};
for (const [name, text] of Object.entries(pages)) {
  const file = join(docs, name);
  writeFileSync(file, text);
  process.stdout.write(`wrote ${file}\n`);
}
