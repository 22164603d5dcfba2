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

/** A short deadline, so that sessions soon leave a node that is cut off. */
const LOAD = '--clients 9 --rate 150 --deadline 1s';
/** For violations that are rare, since they need a short lag or a return to a lost write. Besides, a write may take 2 s after a failover of MongoDB. */
const MORE_LOAD = '--clients 15 --rate 300';
const DOCKER = '--runtime docker';

/** A row with tokens and one without, under faults that lose no write. */
function lagging(system: string, test: string, ...options: readonly string[]): readonly Row[] {
  const row = { system, faults: 'lag', test } as const;
  return [
    { ...row, options: [...options, 'tokens=on'], guaranteed: MODELS },
    { ...row, options: [...options, 'tokens=off'], guaranteed: ONE_ORDER },
  ];
}

/** A row with tokens, under failovers. */
function failingOver(
  system: string,
  test: string,
  guaranteed: readonly Column[],
  ...options: readonly string[]
): Row {
  return { system, options: [...options, 'tokens=on'], faults: 'failover', test, guaranteed };
}

function mongodb(read: string, write: string, documented: readonly Column[]): readonly Row[] {
  const concerns = [`read-concern=${read}`, `write-concern=${write}`];
  return [
    ...lagging('mongodb', `--nemesis partition:@secondary --quorum never --time 15s ${LOAD}`, ...concerns),
    failingOver(
      'mongodb',
      `--nemesis partition:leader --quorum never --time 30s ${MORE_LOAD}`,
      documented,
      ...concerns,
    ),
  ];
}

const ETCD = failingOver(
  'etcd',
  `--nemesis partition:leader --time 20s ${LOAD}`,
  MODELS,
  'reads=serializable',
);

export const ROWS: readonly Row[] = [
  // A member that returns from any partition may cause an election.
  ETCD,
  { ...ETCD, options: ['reads=serializable', 'tokens=off'], guaranteed: ONE_ORDER },
  ...lagging(
    'zookeeper',
    `--nemesis partition:@follower --quorum never --time 25s ${MORE_LOAD} --deadline 1s`,
    'reads=local',
  ),
  failingOver('zookeeper', `--nemesis partition:leader --time 20s ${LOAD}`, MODELS, 'reads=local'),
  ...mongodb('majority', 'majority', MODELS),
  ...mongodb('majority', '1', ['monotonic-reads', 'writes-follow-reads']),
  ...mongodb('local', 'majority', ['monotonic-writes']),
  ...mongodb('local', '1', []),
  ...lagging('postgresql', `--nemesis partition:one --time 15s ${LOAD}`),
  failingOver('patroni', `--nemesis partition:leader --time 40s ${LOAD}`, [], 'replication=asynchronous'),
  ...lagging('mysql-replicas', `--nemesis partition:one --time 15s ${LOAD}`),
  failingOver('mysql-replicas', `--nemesis admin:failover --time 25s ${LOAD}`, MODELS),
  ...lagging('mariadb-replicas', `${DOCKER} --nemesis partition:one --time 15s ${LOAD}`),
  failingOver('mariadb-replicas', `${DOCKER} --nemesis admin:failover --time 40s ${MORE_LOAD}`, []),
  ...lagging('valkey', `${DOCKER} --nemesis partition:@replica --quorum never --time 15s ${LOAD}`),
  failingOver('valkey', `${DOCKER} --nemesis partition:leader --time 25s ${LOAD}`, []),
];

/** The arguments of `labrys test` without `--model`. They identify the row. */
export const argumentsOf = ({ system, options, test }: Row): string =>
  [system, ...options.map((option) => `--option ${option}`), test].join(' ');
