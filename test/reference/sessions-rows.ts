import type { ModelName } from 'knossos-js';

/** The columns of the table. */
export const MODELS = [
  'read-your-writes',
  'monotonic-reads',
  'monotonic-writes',
  'writes-follow-reads',
  'causal',
] as const satisfies readonly ModelName[];

export type Column = (typeof MODELS)[number];

export interface Row {
  readonly system: string;
  /** For `--option`. */
  readonly options: readonly string[];
  readonly faults: 'lag' | 'failover';
  /** The other arguments of `labrys test`. */
  readonly test: string;
  /** What the design of the system guarantees here. The command fails if one of them is violated. */
  readonly guaranteed: readonly Column[];
}

/** Every server applies the writes in one order, whatever the clients do. */
const ONE_ORDER: readonly Column[] = ['monotonic-writes', 'writes-follow-reads'];

const LOAD = '--clients 9 --rate 150 --deadline 1s';
const DOCKER = '--runtime docker';

/** A row with tokens and one without, under faults that lose no write. */
const bothWays = (
  system: string,
  faults: Row['faults'],
  test: string,
  ...options: readonly string[]
): readonly Row[] => [
  { system, options: [...options, 'tokens=on'], faults, test: `${test} ${LOAD}`, guaranteed: MODELS },
  { system, options: [...options, 'tokens=off'], faults, test: `${test} ${LOAD}`, guaranteed: ONE_ORDER },
];

/** A row with tokens, under failovers that may lose writes. */
const failingOver = (
  system: string,
  test: string,
  guaranteed: readonly Column[],
  ...options: readonly string[]
): Row => ({
  system,
  options: [...options, 'tokens=on'],
  faults: 'failover',
  test: `${test} ${LOAD}`,
  guaranteed,
});

function mongodb(read: string, write: string, documented: readonly Column[]): readonly Row[] {
  const concerns = [`read-concern=${read}`, `write-concern=${write}`];
  return [
    ...bothWays('mongodb', 'lag', '--nemesis partition:@secondary --quorum never --time 15s', ...concerns),
    failingOver('mongodb', '--nemesis partition:leader --time 30s', documented, ...concerns),
  ];
}

export const ROWS: readonly Row[] = [
  ...bothWays('etcd', 'failover', '--nemesis slow:one,partition:leader --time 25s', 'reads=serializable'),
  ...bothWays('zookeeper', 'failover', '--nemesis slow:one,partition:leader --time 25s', 'reads=local'),
  ...mongodb('majority', 'majority', MODELS),
  ...mongodb('majority', '1', ['monotonic-reads', 'writes-follow-reads']),
  ...mongodb('local', 'majority', ['monotonic-writes']),
  ...mongodb('local', '1', []),
  ...bothWays('postgresql', 'lag', '--nemesis partition:one --time 15s'),
  failingOver('patroni', '--nemesis partition:leader --time 40s', [], 'replication=asynchronous'),
  ...bothWays('mysql-replicas', 'lag', '--nemesis partition:one --time 15s'),
  failingOver('mysql-replicas', '--nemesis admin:failover --time 25s', MODELS),
  ...bothWays('mariadb-replicas', 'lag', `${DOCKER} --nemesis partition:one --time 15s`),
  failingOver('mariadb-replicas', `${DOCKER} --nemesis admin:failover --time 25s`, []),
  ...bothWays('valkey', 'lag', `${DOCKER} --nemesis partition:@replica --quorum never --time 15s`),
  failingOver('valkey', `${DOCKER} --nemesis partition:leader --time 25s`, []),
];

/** The arguments of `labrys test` without `--model`. They identify the row. */
export const argumentsOf = ({ system, options, test }: Row): string =>
  [system, ...options.map((option) => `--option ${option}`), test].join(' ');
