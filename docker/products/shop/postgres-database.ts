import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Database, Rows, Table } from '../../protocols/order-services/database.ts';
import { connectTo } from '../postgresql/connection.ts';
import type { Query, Session } from '../../shared/sql/sql-session.ts';

/**
 * The schema of the one PostgreSQL table, which stores the logical tables of every service. The column `created`
 * preserves the order in which the rows were created.
 */
const SCHEMA = `CREATE TABLE IF NOT EXISTS rows (
  service text, name text, id text, value jsonb NOT NULL, created bigserial, PRIMARY KEY (service, name, id))`;
/** Ends the sessions of the service `$1` that belong to other processes, and returns one row for each. */
const END_PREDECESSORS = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
  WHERE split_part(application_name, ' ', 1) = $1 AND application_name <> current_setting('application_name')`;
const RETRY_MS = 100;
const SESSIONS = 8;
/** The timeout for one attempt at a transaction. */
const TRANSACTION_MS = 2_000;

interface Lane {
  last: Promise<unknown>;
  session?: Session;
}

type Act<T> = (session: Session, signal: AbortSignal) => Promise<T>;

/**
 * One service's database, stored in PostgreSQL. A transaction with an unknown outcome is retried. That is safe because
 * every transaction records what it has done, which makes it idempotent. Repeatable read isolation is sufficient,
 * because a transaction also writes every row that its result depends on, which rules out write skew.
 */
export class PostgresDatabase implements Database {
  readonly #address: string;
  readonly #service: string;
  /** A pool of database sessions, called lanes. Each lane runs one transaction at a time. */
  readonly #lanes = Array.from({ length: SESSIONS }, (): Lane => ({ last: Promise.resolve() }));
  /** The name of this process's sessions. */
  readonly #name: string;
  #next = 0;

  /** @param address the address of the PostgreSQL server, as `host:port` */
  constructor(address: string, service: string) {
    this.#address = address;
    this.#service = service;
    this.#name = `${service} ${randomUUID()}`;
  }

  transaction<T>(act: (rows: Rows) => Promise<T>): Promise<T> {
    return this.#repeat((session, signal) =>
      session.transaction((query) => act(this.#rowsOf(query)), signal),
    );
  }

  async all<T>(table: Table): Promise<readonly (readonly [string, T])[]> {
    const rows = await this.#repeat((session, signal) =>
      session.query(
        'SELECT id, value FROM rows WHERE service = $1 AND name = $2 ORDER BY created',
        [this.#service, table],
        signal,
      ),
    );
    return rows.map(({ id, value }) => [id as string, value as T]);
  }

  #rowsOf(query: Query): Rows {
    const key = (table: Table, id: string | number): string[] => [this.#service, table, String(id)];
    return {
      get: async <V>(table: Table, id: string | number) => {
        const [row] = await query(
          'SELECT value FROM rows WHERE service = $1 AND name = $2 AND id = $3',
          key(table, id),
        );
        return row?.['value'] as V | undefined;
      },
      set: async (table, id, value) => {
        await (value === undefined
          ? query('DELETE FROM rows WHERE service = $1 AND name = $2 AND id = $3', key(table, id))
          : query(
              'INSERT INTO rows VALUES ($1, $2, $3, $4) ON CONFLICT (service, name, id) DO UPDATE SET value = $4',
              [...key(table, id), JSON.stringify(value)],
            ));
      },
    };
  }

  #repeat<T>(act: Act<T>): Promise<T> {
    const lane = this.#lanes[this.#next++ % SESSIONS] as Lane;
    const result = lane.last.then(() => this.#repeatIn(lane, act));
    lane.last = result;
    return result;
  }

  /**
   * Opens a session, and waits until the sessions of the service's previous process have ended. One of them may still be
   * committing an order, which this process would otherwise miss when it looks for unfinished work.
   */
  async #connect(signal: AbortSignal): Promise<Session> {
    const session = await connectTo(this.#address, 'repeatable read', signal);
    try {
      await session.query("SELECT set_config('application_name', $1, false)", [this.#name], signal);
      while ((await session.query(END_PREDECESSORS, [this.#service], signal)).length > 0)
        await sleep(RETRY_MS);
      await session.query(SCHEMA, [], signal);
      return session;
    } catch (error) {
      session.close();
      throw error;
    }
  }

  async #repeatIn<T>(lane: Lane, act: Act<T>): Promise<T> {
    for (;;) {
      const signal = AbortSignal.timeout(TRANSACTION_MS);
      try {
        if (lane.session?.closed !== false) lane.session = await this.#connect(signal);
        return await act(lane.session, signal);
      } catch {
        await sleep(RETRY_MS);
      }
    }
  }
}
