import { readFileSync } from 'node:fs';
import { argumentsOf, type Column, COLUMNS, COMMON_OPTIONS, type Row, ROWS } from './job-queues-rows.ts';

/**
 * Assigns a letter to each thing that can go wrong with a job. `kind` is the anomaly that is reported if the queue's
 * guarantees forbid it.
 */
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

/** The result of testing one queue with one fault. */
export interface QueueRun {
  /** The arguments of `labrys test` that identify the run. See {@link argumentsOf}. */
  readonly test: string;
  readonly version: string;
  readonly verdict: string;
  readonly jobs: number;
  /** For each letter in {@link LETTERS}, the number of jobs that were affected. Counts of 0 are omitted. */
  readonly counts: Partial<Record<Letter, number>>;
  /**
   * The problems, such as lost jobs, that violated the queue's guarantees at least once in this run. Each is
   * represented by its letter in {@link LETTERS}.
   */
  readonly violated: readonly Letter[];
}

export const queueRunsFile = new URL('../../docs/results/job-queues.jsonl', import.meta.url);

export const recordedQueueRuns = (): readonly QueueRun[] =>
  readFileSync(queueRunsFile, 'utf8')
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as QueueRun);

export const COLUMN_NAMES = Object.keys(COLUMNS) as readonly Column[];

/** Generates docs/results/job-queues.md. */
export function jobQueuesPage(runs: readonly QueueRun[]): string {
  const sizes = runs.map(({ jobs }) => jobs);
  return `# Job queues compared

This page shows what happened to the jobs of each queue under different faults. Each row is one run of [the \`jobs\` workload](../how-to/a-job-queue.md),
with two workers and between ${Math.min(...sizes)} and ${Math.max(...sizes)} jobs. The tables count the jobs that had each of the following problems:

- A job is **lost** if the queue accepted it but never ran it.
- A job is **duplicated** if it was started again after it had succeeded.
- A job counts as **overlapping** if it was started again while it was still running.
- A job is **reordered** if it belongs to a group of jobs that must run in order, and it ran out of turn.
- A job counts as **run although canceled** if it ran after being canceled, as **run early** if it ran before it was due, and as **run although rejected** if it ran even though the queue had refused to add it.

A count is shown in bold if at least one of those jobs violated the queue's guarantees. The other problems were caused by the fault and are permitted under at-least-once delivery,
so your job handlers must tolerate them.

${ROWS.map((row) => sectionOf(row, runs)).join('\n')}
## Repeating a run

To repeat a run, take the command above the queue's table, and add \`${COMMON_OPTIONS}\` and the fault's options from the table below. The output ends with counts
like those on this page. The seed reproduces the faults but not the timing of real nodes, so the counts vary, and a count below about 5 may be 0 in another run.

| fault | options |
|---|---|
${COLUMN_NAMES.flatMap((column) => (COLUMNS[column] === '' ? [] : `| ${column} | \`${COLUMNS[column]}\` |`)).join('\n')}

## Notes

- Kills, pauses and clock skew affect one worker at a time. Partitions and lost replies affect the links from all workers to the store.
- A job counts as lost if it has not run within 10 s of the last fault. Graphile Worker would run the jobs of a crashed worker after four hours. Losses are not counted after clock skew, which may merely have postponed a job.
- Labrys records the end of an attempt to run a job at the scheduled time, even if the worker is paused. A job that another worker picks up during a long pause therefore counts as duplicated, not as overlapping.
- These tests shorten each queue's lease (the time for which a worker may hold a job) to a few seconds. Each system's README lists the settings, and [the list of bugs](bugs-found.md) explains the violations.

\`npm run docs:queues\` repeats every run and regenerates this page. \`npm run docs:queues -- pg-boss kill\` repeats only the runs that match those words.
The raw results are in [job-queues.jsonl](job-queues.jsonl), and the runs are defined in [job-queues-rows.ts](../../test/reference/job-queues-rows.ts).
`;
}

const WORDS: Readonly<Record<Letter, string>> = {
  L: 'lost',
  D: 'duplicated',
  O: 'overlapping',
  R: 'reordered',
  C: 'run although canceled',
  E: 'run early',
  F: 'run although rejected',
};

function sectionOf(row: Row, runs: readonly QueueRun[]): string {
  const own = COLUMN_NAMES.map((column) => runs.find(({ test }) => test === argumentsOf(row, column)));
  const versions = [...new Set(own.flatMap((run) => run?.version || []))].join(', ');
  return `## ${row.system} ${versions}${row.setting === undefined ? '' : ` with \`${row.setting}\``}

\`npx labrys test ${row.system}${row.setting === undefined ? '' : ` ${row.setting}`}\`

| fault | affected jobs |
|---|---|
${COLUMN_NAMES.map((column, i) => `| ${column} | ${cellOf(own[i])} |`).join('\n')}
`;
}

function cellOf(run: QueueRun | undefined): string {
  if (run === undefined) return 'not run';
  const counts = Object.entries(run.counts).map(([letter, count]) => {
    const text = `${count} ${WORDS[letter as Letter]}`;
    return run.violated.includes(letter as Letter) ? `**${text}**` : text;
  });
  return [...counts, ...(run.verdict === 'undecided' ? ['the run was undecided'] : [])].join(', ') || 'none';
}
