/** The rows and columns of docs/results/job-queues.md. After adding a row, run `npm run docs:queues -- SYSTEM`. */

export interface Row {
  /** The name of a built-in system, or the path of a system's file relative to the root of the repository. */
  readonly system: string;
  /** Additional options for `labrys test` that configure the system for this row. */
  readonly setting?: string;
}

export const ROWS: readonly Row[] = [
  { system: 'bullmq' },
  { system: 'bullmq', setting: '--option store=postgresql' },
  { system: 'pg-boss' },
  { system: 'graphile-worker' },
];

/**
 * The `labrys test` options for each column. The intervals are chosen so that pauses and partitions outlast the queues'
 * leases, and so that a crashed store has time to recover.
 */
export const COLUMNS = {
  'no fault': '',
  kill: '--nemesis kill:@worker --nemesis-interval 2s',
  pause: '--nemesis pause:@worker --nemesis-interval 6s',
  clock: '--nemesis clock:@worker --nemesis-interval 1s',
  partition: '--nemesis partition:worker..store --nemesis-interval 6s',
  'lost reply': '--nemesis lost-reply:worker..store --nemesis-interval 2s',
  'store crash': '--nemesis kill:@store --nemesis-interval 5s',
} as const;

export type Column = keyof typeof COLUMNS;

export const COMMON_OPTIONS = '--time 15s --with within=10000 --seed 1';

/** Returns the arguments of `labrys test` for one cell of the table. */
export const argumentsOf = ({ system, setting = '' }: Row, column: Column): string =>
  [system, setting, COLUMNS[column], COMMON_OPTIONS].filter((part) => part !== '').join(' ');
