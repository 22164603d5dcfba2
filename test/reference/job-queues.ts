/**
 * `npm run docs:queues -- [--missing] [--results FOLDER] [WORD…]` runs the cells of docs/results/job-queues.md whose
 * row and column contain all of the given keywords, and then rewrites the page. `--missing` skips the cells that
 * already have a result. The command needs Redis, PostgreSQL and the queues' packages, and takes about half a minute
 * per cell.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import type { Result } from '../../harness/record/result.ts';
import {
  COLUMN_NAMES,
  jobQueuesPage,
  type Letter,
  LETTERS,
  type QueueRun,
  queueRunsFile,
  recordedQueueRuns,
} from './job-queues-page.ts';
import { argumentsOf, ROWS } from './job-queues-rows.ts';

const root = join(import.meta.dirname, '../..');
const { values, positionals: words } = parseArgs({
  allowPositionals: true,
  options: {
    missing: { type: 'boolean', default: false },
    results: { type: 'string', default: join(root, 'results') },
  },
});

const cells = ROWS.flatMap((row) =>
  COLUMN_NAMES.map((column) => ({
    test: argumentsOf(row, column),
    words: `${row.system} ${row.setting ?? ''} ${column}`.split(' '),
  })),
);
const selected = cells.filter((cell) => words.every((word) => cell.words.includes(word)));
if (selected.length === 0) {
  console.error(
    `No cell has all of these words. They are: ${[...new Set(cells.flatMap((cell) => cell.words))].join(' ')}`,
  );
  process.exit(64);
}

for (const { test } of selected) {
  if (values.missing && recordedQueueRuns().some((run) => run.test === test)) continue;
  const run = await runOnce(test);
  if (run === undefined) process.exitCode = 1;
  else record(run);
}

async function runOnce(test: string): Promise<QueueRun | undefined> {
  const options = [
    ...test.split(' '),
    '--keep-data',
    'never',
    '--results',
    values.results,
    '--json',
    '--quiet',
  ];
  const { stdout } = await execa(process.execPath, [join(root, 'harness/cli/bin.js'), 'test', ...options], {
    cwd: root,
    reject: false,
  });
  const { verdict, sentence, checks, environment } = JSON.parse(stdout) as Result;
  console.log(`${test}: ${verdict}: ${sentence ?? stdout}`);
  const { facts, extents = [] } = checks?.find(({ checker }) => checker === 'jobs') ?? {};
  if (verdict === 'could-not-run' || facts?.['jobs'] === undefined) return undefined;
  const found = Object.entries(LETTERS).map(([letter, { fact, kind }]) => {
    const violations = extents.find(({ kinds }) => kinds?.includes(kind))?.affected ?? 0;
    return {
      letter: letter as Letter,
      violations,
      count: fact === undefined ? violations : Number(facts[fact]),
    };
  });
  return {
    test,
    version: environment['system'] ?? '',
    verdict,
    jobs: Number(facts['jobs']),
    counts: Object.fromEntries(
      found.filter(({ count }) => count > 0).map(({ letter, count }) => [letter, count]),
    ),
    violated: found.filter(({ violations }) => violations > 0).map(({ letter }) => letter),
  };
}

/** Saves a run and regenerates the page. Runs for cells that no longer exist are dropped. */
function record(run: QueueRun): void {
  const all = [run, ...recordedQueueRuns()];
  const runs = cells.flatMap((cell) => all.find(({ test }) => test === cell.test) ?? []);
  writeFileSync(queueRunsFile, runs.map((one) => `${JSON.stringify(one)}\n`).join(''));
  writeFileSync(join(root, 'docs/results/job-queues.md'), jobQueuesPage(runs));
}
