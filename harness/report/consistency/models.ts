/** A consistency model on the map. */
export interface ConsistencyModel {
  /** Its position. Stronger models are further left. */
  readonly column: number;
  readonly row: number;
  /** A short explanation, at most 45 characters. */
  readonly meaning: string;
  /** The models that it directly implies. */
  readonly implies: readonly string[];
}

function at(column: number, row: number, meaning: string, ...implies: readonly string[]): ConsistencyModel {
  return { column, row, meaning, implies };
}

export const SESSION_GUARANTEES: readonly string[] = [
  'writes follow reads',
  'read your writes',
  'monotonic writes',
  'monotonic reads',
];

const registers: Readonly<Record<string, ConsistencyModel>> = {
  linearizable: at(0, 1.3, 'behaves like a single copy', 'strongly regular', 'sequential'),
  'strongly regular': at(1, 0, 'regular, with one order of writes', 'regular'),
  regular: at(2, 0, 'no read misses a completed write', 'safe'),
  safe: at(3, 0, 'correct unless a write is concurrent'),
  sequential: at(1, 2, 'one total order, not in real time', 'causal', 'causal memory'),
  causal: at(2, 1.4, 'causes first, and one order of writes for all', 'weak causal', ...sessions(3)),
  'causal memory': at(2, 2.6, 'causes first, and one order for each session', 'weak causal', 'PRAM'),
  'weak causal': at(3, 1.4, 'no effect is visible without its cause', ...sessions(0, 1, 2)),
  PRAM: at(3, 2.6, 'each session’s writes are seen in order', ...sessions(1, 2, 3)),
  'writes follow reads': at(4, 0.5, 'writes come after what their session read'),
  'read your writes': at(4, 1.5, 'sessions see their own writes'),
  'monotonic writes': at(4, 2.5, 'each session’s writes keep their order'),
  'monotonic reads': at(4, 3.5, 'a session never reads an older state'),
};

function sessions(...which: readonly number[]): string[] {
  return which.map((i) => SESSION_GUARANTEES[i] as string);
}

/** The isolation levels, strongest first. */
const levels = [
  ['serializable', 'as if executed one after another'],
  ['snapshot isolation', 'each transaction reads one snapshot'],
  ['parallel snapshot isolation', 'no transaction is partially visible'],
  ['read committed', 'aborted writes are never read'],
  ['read uncommitted', 'writes of transactions do not interleave'],
] as const;

/** The order that the transactions must respect in addition: real time, each session's order, or none. */
const orders = [
  ['strong', 'in real time'],
  ['strong session', 'in each session’s order'],
  ['', ''],
] as const;

const transactions: Readonly<Record<string, ConsistencyModel>> = Object.fromEntries(
  orders.flatMap(([, order], row) =>
    levels.map(([, meaning], column): readonly [string, ConsistencyModel] => [
      levelAt(column, row),
      at(
        column,
        row,
        order === '' ? meaning : `the same, ${order}`,
        ...[levelAt(column + 1, row), levelAt(column, row + 1)].filter((name) => name !== ''),
      ),
    ]),
  ),
);

function levelAt(column: number, row: number): string {
  const [level, order] = [levels[column]?.[0], orders[row]?.[0]];
  if (level === undefined || order === undefined) return '';
  return column === 0 && row === 0 ? 'strict serializable' : `${order} ${level}`.trim();
}

/**
 * All models of the map by name. Repeatable read is missing: without predicate reads, which only one workload has, it is the same as
 * serializable. So are the levels between read committed and parallel snapshot isolation, which few systems name.
 */
export const consistencyModels: ReadonlyMap<string, ConsistencyModel> = new Map(
  Object.entries({ ...registers, ...transactions }),
);
