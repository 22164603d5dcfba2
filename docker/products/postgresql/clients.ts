import type { ClientBinding } from 'labrys';
import { COMMON_TABLES, sqlClients, type Statements } from '../../shared/sql/sql-clients.ts';
import { Database } from './database.ts';
import { dialectOf } from './forms.ts';
import { sessionsOn } from './sessions.ts';

/** The statements that create the tables and the sequence. They run once, before the clients start. */
export const SCHEMA = [
  ...COMMON_TABLES,
  'CREATE TABLE lists (name text PRIMARY KEY, elements int[])',
  'CREATE TABLE jobs (id bigserial PRIMARY KEY, queue text, element int)',
  'CREATE SEQUENCE ids',
];

export const WRITE_REGISTER =
  'INSERT INTO registers VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = excluded.value';

const statements: Statements = {
  writeRegister: WRITE_REGISTER,
  compareAndSet: 'UPDATE registers SET value = $3 WHERE name = $1 AND value = $2 RETURNING name',
  addToCounter:
    'INSERT INTO counters VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET sum = counters.sum + excluded.sum',
  writeAccount:
    'INSERT INTO accounts VALUES ($1, $2, $3) ON CONFLICT (bank, number) DO UPDATE SET balance = excluded.balance',
  appendToList:
    'INSERT INTO lists VALUES ($1, ARRAY[$2::int]) ON CONFLICT (name) DO UPDATE SET elements = lists.elements || excluded.elements',
  readList: 'SELECT elements FROM lists WHERE name = $1',
  dequeue:
    'DELETE FROM jobs WHERE id = (SELECT id FROM jobs WHERE queue = $1 ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING element',
  nextId: "SELECT nextval('ids') AS id",
};

/**
 * Returns the clients for all SQL workloads. The queue is a job table that is read with `SKIP LOCKED`, so that
 * consumers do not wait for each other. That technique is meant for `read committed`, so the queue uses this level
 * regardless of the `isolation` option. It does not guarantee FIFO order.
 */
export const clientsOf = (options: { readonly hasFailover?: boolean }): readonly ClientBinding[] => [
  ...sqlClients(statements, (connection) => new Database(connection, options), {
    openQueue: (connection) => new Database(connection, { ...options, isolation: 'read committed' }),
    dialect: dialectOf,
  }),
  sessionsOn(statements.writeRegister),
];

/**
 * Returns the workloads that must pass at the given isolation level. Read committed allows lost updates, and only
 * serializable prevents write skew and phantoms. The queue is never included, because it is not FIFO.
 */
export const swarmWorkloads = ({ isolation }: Readonly<Record<string, string>>): readonly string[] => [
  'register',
  'set',
  'counter',
  'unique-ids',
  ...(isolation === 'read-committed' ? [] : ['bank']),
  ...(isolation === 'serializable' ? ['list-append', 'predicates'] : []),
];
