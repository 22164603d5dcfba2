/** The options that a swarm uses to vary the load and the data of any SQL database. */
import { type Connection, seeded, type SystemOption } from 'labrys';

/** The fraction of statements after which a client pauses. */
const PAUSED_FRACTION = 0.1;

/**
 * The `pauses` option, which makes the clients of {@link sqlClients} pause between statements, as a real application
 * does while it performs other work. Without pauses, transactions are so short that a transaction rarely overlaps
 * several others.
 */
export const pausesOption: SystemOption = {
  about:
    'the longest pause, in ms, that a client makes within a transaction; it pauses after one statement in ten',
  default: '0',
  choices: ['0', '20', '200'],
  variations: ['0', '0', '20', '20', '200'],
};

/**
 * Returns a function that a client awaits after each statement of a transaction. The function pauses as specified by
 * the `pauses` option, unless `longestMs` is given.
 */
export function pacerOf(
  { settings, process, time }: Connection,
  longestMs = Number(settings.options['pauses'] ?? 0),
): (signal: AbortSignal) => Promise<void> {
  const random = seeded(process).fork('pauses');
  return async (signal) => {
    if (longestMs > 0 && random.fraction() < PAUSED_FRACTION)
      await time.sleep(longestMs * random.fraction(), signal);
  };
}

/** A table in which the clients of {@link sqlClients} store their data. */
export interface WorkloadTable {
  readonly name: string;
  /** The column that holds the key of an operation. */
  readonly key: string;
  /** The second column of the table's primary key, if the primary key is composite. */
  readonly subkey?: string;
  /** The column that holds what operations write. In `elements`, it is also the {@link subkey}. */
  readonly value: string;
}

/** Maps the name of each workload to its table. */
export const WORKLOAD_TABLES = {
  register: { name: 'registers', key: 'name', value: 'value' },
  set: { name: 'elements', key: 'name', subkey: 'element', value: 'element' },
  'list-append': { name: 'lists', key: 'name', value: 'elements' },
  predicates: { name: 'items', key: 'collection', subkey: 'name', value: 'value' },
  counter: { name: 'counters', key: 'name', value: 'sum' },
  bank: { name: 'accounts', key: 'bank', subkey: 'number', value: 'balance' },
} as const satisfies Readonly<Record<string, WorkloadTable>>;

/** Returns the table of a workload, or undefined if its data has no forms, filler rows or other variations. */
export const tableOf = (workload: string): WorkloadTable | undefined =>
  Object.hasOwn(WORKLOAD_TABLES, workload)
    ? WORKLOAD_TABLES[workload as keyof typeof WORKLOAD_TABLES]
    : undefined;

/** Returns the columns of a table's primary key, followed by the column of its values if that is another one. */
export const columnsOf = ({ key, subkey, value }: WorkloadTable): readonly string[] => [
  ...new Set([key, subkey ?? key, value]),
];

/**
 * Returns the workload tables that contain rows. Throws if all are empty, because maintenance would then have no
 * effect.
 */
export async function tablesInUse(
  query: (sql: string) => Promise<readonly unknown[]>,
): Promise<readonly WorkloadTable[]> {
  const used: WorkloadTable[] = [];
  for (const table of Object.values(WORKLOAD_TABLES))
    if ((await query(`SELECT 1 FROM ${table.name} LIMIT 1`)).length > 0) used.push(table);
  if (used.length === 0) throw new Error('no table of the workload has any rows');
  return used;
}
