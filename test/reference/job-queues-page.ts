import { readFileSync } from 'node:fs';
import { argumentsOf, type Column, COLUMNS, COMMON_OPTIONS, type Row, ROWS } from './job-queues-rows.ts';

/** The letter of each thing that can happen to a job, with the kind of anomaly if the queue's promises forbid it. */
export const LETTERS = {
  L: { fact: 'lost', kind: 'lost job' },
  D: { fact: 'duplicated', kind: 'duplicated job' },
  O: { fact: 'overlapping', kind: 'overlapping attempts' },
  R: { fact: 'reordered', kind: 'reordered jobs' },
  C: { fact: undefined, kind: 'cancelled job ran' },
  E: { fact: undefined, kind: 'early job' },
  F: { fact: undefined, kind: 'refused job ran' },
} as const;

export type Letter = keyof typeof LETTERS;

/** The run of one cell. */
export interface QueueRun {
  /** See {@link argumentsOf}. */
  readonly test: string;
  readonly version: string;
  readonly verdict: string;
  readonly jobs: number;
  /** The number of jobs to which each thing happened, unless it is 0. */
  readonly counts: Partial<Record<Letter, number>>;
  /** The letters of which at least one case was a violation. */
  readonly violated: readonly Letter[];
}

export const queueRunsFile = new URL('../../docs/reference/job-queues.jsonl', import.meta.url);

export const recordedQueueRuns = (): readonly QueueRun[] =>
  readFileSync(queueRunsFile, 'utf8')
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as QueueRun);

export const COLUMN_NAMES = Object.keys(COLUMNS) as readonly Column[];

/** Generates docs/reference/job-queues.md. */
export function jobQueuesPage(runs: readonly QueueRun[]): string {
  const sizes = runs.map(({ jobs }) => jobs);
  return `# Job queues compared

Each cell is one run of [the workload \`jobs\`](../how-to/a-job-queue.md) with two workers and ${Math.min(...sizes)} to ${Math.max(...sizes)} jobs. It says how many jobs were
**L**ost, **D**uplicated (started again after they had succeeded), **O**verlapping (started again while they were running), or **R**eordered within their group.
C, E and F count the jobs that ran although they were cancelled, were not yet due, or had been refused.

A count in bold includes a violation. The others were caused by the fault, and a queue that runs each job at least once allows them, so your handlers must
tolerate them. A dash means that nothing happened, and a question mark that the run was undecided.

| \`npx labrys test …\` | version | ${COLUMN_NAMES.join(' | ')} |
|---|---|${'---|'.repeat(COLUMN_NAMES.length)}
${ROWS.map((row) => lineOf(row, runs)).join('\n')}

To run a cell again, take the command of its row, and add \`${COMMON_OPTIONS}\` and the options of its column. The output ends with the same
counts. The seed repeats the faults but not the timing of real nodes, so the counts vary, and one below about 5 may be 0 in another run.

| column | options |
|---|---|
${COLUMN_NAMES.flatMap((column) => (COLUMNS[column] === '' ? [] : `| ${column} | \`${COLUMNS[column]}\` |`)).join('\n')}

- Kills, pauses and wrong clocks affect one worker at a time. Partitions and lost replies affect the links from all workers to the store.
- A job counts as lost if it has not run 10 s after the last fault. Graphile Worker would run the jobs of a dead worker after four hours. Losses are not counted after a wrong clock, which may only have postponed a job.
- Labrys ends an attempt on time even if its worker is paused. So a job that another worker takes during a long pause counts as duplicated, and not as overlapping.
- The systems shorten the leases of their queues to a few seconds. Their READMEs have the settings, and [the list of bugs](../bugs-found.md) explains the violations.

\`npm run docs:queues\` runs every cell and writes this page. \`npm run docs:queues -- pg-boss kill\` runs only the cells that have these words in their row or column.
[job-queues.jsonl](job-queues.jsonl) has the results, and [job-queues-rows.ts](../../test/reference/job-queues-rows.ts) the rows.
`;
}

function lineOf(row: Row, runs: readonly QueueRun[]): string {
  const own = COLUMN_NAMES.map((column) => runs.find(({ test }) => test === argumentsOf(row, column)));
  const versions = new Set(own.flatMap((run) => run?.version || []));
  const command = `\`${row.system}\`${row.setting === undefined ? '' : ` \`${row.setting}\``}`;
  return `| ${[command, [...versions].join(', '), ...own.map(cellOf)].join(' | ')} |`;
}

function cellOf(run: QueueRun | undefined): string {
  if (run === undefined) return 'not run';
  const counts = Object.entries(run.counts).map(([letter, count]) =>
    run.violated.includes(letter as Letter) ? `**${letter}${count}**` : `${letter}${count}`,
  );
  return [...counts, ...(run.verdict === 'undecided' ? ['?'] : [])].join(' ') || '–';
}
