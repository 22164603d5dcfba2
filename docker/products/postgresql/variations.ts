/**
 * The options that a swarm uses to vary how PostgreSQL stores, looks up and commits rows. None of them should affect
 * its guarantees.
 */
import type { Settings, SystemOption } from 'labrys';
import { ballastOption } from '../../shared/stored-data/ballast.ts';
import { pausesOption } from '../../shared/sql/sql-variations.ts';

type ServerSettings = Readonly<Record<string, string>>;

/**
 * Before version 18, a disabled scan that the planner cannot avoid has an enormous cost. That cost makes the server compile
 * the statement with LLVM, which takes far longer than executing it.
 */
const without = (...scans: readonly string[]): ServerSettings => ({
  ...Object.fromEntries(scans.map((scan) => [`enable_${scan}scan`, 'off'])),
  jit: 'off',
});

const BITMAP = without('seq', 'index', 'indexonly');

/** The planner's settings for each value of the option `plans`. */
const PLANS: Readonly<Record<string, ServerSettings>> = {
  default: {},
  index: without('seq', 'bitmap'),
  bitmap: BITMAP,
  sequential: without('index', 'indexonly', 'bitmap'),
  generic: { plan_cache_mode: 'force_generic_plan' },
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
    about:
      'the kind of scan that the planner must prefer. generic: clients prepare their statements, and the server reuses their plans; parallel: bitmap scans by parallel workers',
    default: 'default',
    choices: Object.keys(PLANS),
    // Exclude sequential scans if the `ballast` option adds filler rows, because a scan would then exceed an
    // operation's deadline.
    variations: ({ ballast }) =>
      Object.keys(PLANS).filter((plan) => plan !== 'sequential' || ballast === '0'),
  },
  partitions: {
    about: 'how the workload’s table is partitioned by its key',
    default: 'none',
    choices: ['none', 'hash', 'range'],
    variations: ['none', 'none', 'hash', 'range'],
  },
  constraints: {
    about:
      'what each change of a row also does. triggers: write an audit log; foreign-keys: lock a parent row and cascade to child rows; exclusion: check a deferred exclusion constraint',
    default: 'none',
    choices: ['none', 'triggers', 'foreign-keys', 'exclusion'],
    variations: ['none', 'none', 'triggers', 'foreign-keys', 'exclusion'],
  },
  covering: {
    about: 'on: an index includes the values, so reads can be index-only scans, and no update is heap-only',
    default: 'off',
    choices: ['off', 'on'],
    variations: ['off', 'off', 'on'],
  },
  subscription: {
    about:
      'whether logical replication copies the workload’s table to a second database. streaming: it sends large transactions before they commit; late: the first maintenance command adds the table to the publication',
    default: 'off',
    choices: ['off', 'on', 'streaming', 'late'],
    variations: ['off', 'off', 'on', 'streaming', 'late'],
  },
  promotion: {
    about: 'on: the final check promotes a standby, and checks its data again',
    default: 'off',
    choices: ['off', 'on'],
    variations: ['off', 'off', 'on'],
  },
  'two-phase': {
    about: 'on: transactions of several statements end with PREPARE TRANSACTION and COMMIT PREPARED',
    default: 'off',
    choices: ['off', 'on'],
    variations: ['off', 'on'],
  },
};

/** Returns the `postgresql.conf` settings that the options in {@link variedOptions} select. */
export const variedSettings = ({ options }: Pick<Settings, 'options'>): ServerSettings => ({
  ...PLANS[options['plans'] ?? 'default'],
  ...(options['thresholds'] === 'small' && SMALL_THRESHOLDS),
  ...(options['two-phase'] === 'on' && { max_prepared_transactions: '200' }),
});
