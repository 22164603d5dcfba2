/**
 * The options that a swarm uses to vary how PostgreSQL stores, looks up and commits rows. None of them should affect
 * its guarantees.
 */
import type { Settings, SystemOption } from 'labrys';
import { ballastOption, ballastStatement, pausesOption, WORKLOAD_TABLES } from '../sql-variations.ts';

type ServerSettings = Readonly<Record<string, string>>;

const BITMAP = { enable_seqscan: 'off', enable_indexscan: 'off', enable_indexonlyscan: 'off' };

/** The planner's settings for each value of the option `plans`. */
const PLANS: Readonly<Record<string, ServerSettings>> = {
  default: {},
  index: { enable_seqscan: 'off', enable_bitmapscan: 'off' },
  bitmap: BITMAP,
  sequential: { enable_indexscan: 'off', enable_indexonlyscan: 'off', enable_bitmapscan: 'off' },
  parallel: {
    ...BITMAP,
    parallel_setup_cost: '0',
    parallel_tuple_cost: '0',
    min_parallel_table_scan_size: '0',
    min_parallel_index_scan_size: '0',
    max_parallel_workers_per_gather: '1',
    max_parallel_workers: '1',
  },
};

/**
 * The settings for `thresholds=small`. With PostgreSQL's defaults, a short test never starts a checkpoint, evicts a
 * page or vacuums a table.
 */
const SMALL_THRESHOLDS: ServerSettings = {
  max_wal_size: '2MB',
  shared_buffers: '2MB',
  wal_buffers: '32kB',
  work_mem: '64kB',
  maintenance_work_mem: '1MB',
  autovacuum_naptime: '1s',
  autovacuum_vacuum_threshold: '10',
  autovacuum_vacuum_scale_factor: '0',
  autovacuum_vacuum_cost_delay: '0',
  vacuum_freeze_min_age: '0',
  max_pred_locks_per_page: '1',
};

export const variedOptions: Readonly<Record<string, SystemOption>> = {
  pauses: pausesOption,
  ballast: ballastOption,
  padding: {
    about:
      'the number of extra bytes in each new row. Wide rows fill pages, so tables grow and are pruned more often',
    default: '0',
    choices: ['0', '200', '2000'],
    variations: ['0', '200', '2000'],
  },
  thresholds: {
    about:
      'small: tiny limits for the WAL, the caches and autovacuum, so that checkpoints, evictions and vacuuming are frequent',
    default: 'default',
    choices: ['default', 'small'],
    variations: ['default', 'small'],
  },
  plans: {
    about: 'the kind of scan that the planner must prefer. parallel: bitmap scans by parallel workers',
    default: 'default',
    choices: Object.keys(PLANS),
    // Exclude sequential scans if the `ballast` option adds filler rows, because a scan would then exceed an
    // operation's deadline.
    variations: ({ ballast }) =>
      Object.keys(PLANS).filter((plan) => plan !== 'sequential' || ballast === '0'),
  },
  index: {
    about: 'the type of the index on the keys of the workload’s table',
    default: 'btree',
    choices: ['btree', 'hash', 'gin', 'gist'],
    // Exclude GiST if the `ballast` option adds filler rows, because building that index could take most of a test.
    variations: ({ ballast }) =>
      ballast === '0'
        ? ['btree', 'btree', 'hash', 'gin', 'gist']
        : ['btree', 'btree', 'btree', 'hash', 'gin'],
  },
  'two-phase': {
    about: 'on: transactions of several statements end with PREPARE TRANSACTION and COMMIT PREPARED',
    default: 'off',
    choices: ['off', 'on'],
    variations: ['off', 'off', 'on'],
  },
};

/** Returns the `postgresql.conf` settings that the options in {@link variedOptions} select. */
export const variedSettings = ({ options }: Pick<Settings, 'options'>): ServerSettings => ({
  ...PLANS[options['plans'] ?? 'default'],
  ...(options['thresholds'] === 'small' && SMALL_THRESHOLDS),
  ...(options['two-phase'] === 'on' && { max_prepared_transactions: '200' }),
});

/**
 * Returns the statements that add filler rows, padding and an index to a workload's table, as specified by the options
 * `ballast`, `padding` and `index`.
 */
export function variedSchema(workload: string, settings: Pick<Settings, 'options'>): readonly string[] {
  const table = WORKLOAD_TABLES[workload];
  if (table === undefined) return [];
  const { name, key, subkey } = table;
  const { ballast = '0', padding = '0', index = 'btree' } = settings.options;
  const statements: string[] = [];
  if (ballast !== '0')
    statements.push(ballastStatement(table, settings, (count) => `generate_series(1, ${count}) AS n`));
  // Set the column's default in a second statement, so that the existing filler rows are not padded. Plain storage
  // prevents the padding from being compressed.
  if (padding !== '0')
    statements.push(
      `ALTER TABLE ${name} ADD padding text`,
      `ALTER TABLE ${name} ALTER padding SET STORAGE PLAIN, ALTER padding SET DEFAULT repeat('.', ${Number(padding)})`,
    );
  if (index !== 'btree') {
    if (index !== 'hash') statements.push(`CREATE EXTENSION btree_${index}`);
    // Drop the B-tree indexes that begin with the key column, because the planner would prefer them to the new index.
    if (subkey !== undefined)
      statements.push(
        'DROP INDEX items_by_value',
        `ALTER TABLE ${name} DROP CONSTRAINT ${name}_pkey, ADD PRIMARY KEY (${subkey}, ${key})`,
      );
    statements.push(`CREATE INDEX ON ${name} USING ${index} (${key})`);
  }
  return statements;
}
