import type { ClientBinding } from 'labrys';
import { sessionsClient } from '../../shared/clients/session-tokens.ts';
import type { Query } from '../../shared/sql/sql-session.ts';
import { sqlTokenStore } from '../../shared/sql/sql-tokens.ts';
import { connectTo } from './connection.ts';

/**
 * The sizes of a WAL page and a WAL segment and of their headers, in bytes. At the start of a new page or segment, the
 * insert position already points past the header.
 */
const PAGE = { size: 8192, header: 24 };
const SEGMENT = { size: 2 ** 20, header: 40 };

/**
 * A query for two positions in the server's WAL:
 *
 * - `applied` is how far a standby has replayed the WAL, or how far the primary has logged commits.
 * - `covered` is at or after every commit that is visible on the server. On a standby, it is the receive position,
 *   because a commit becomes visible before the replay position advances. On the primary, it is the insert position,
 *   because without `synchronous_commit` a commit becomes visible before it is written.
 */
const POSITIONS = `SELECT standby,
    CASE WHEN standby THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_insert_lsn() END - '0/0' AS applied,
    CASE WHEN standby THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())
      WHEN current_setting('synchronous_commit') = 'off' THEN pg_current_wal_insert_lsn()
      ELSE pg_current_wal_flush_lsn() END - '0/0' AS covered
  FROM pg_is_in_recovery() AS standby`;

/**
 * A statement that waits for all current writers to finish, by locking the table. The primary logs a commit before
 * making it visible, so the commit may become visible on a standby first. Once the table lock is granted, the commit is
 * visible on the primary too.
 */
const AWAIT_WRITERS = 'DO $$ BEGIN LOCK TABLE registers IN SHARE MODE; END $$';

/**
 * Returns the client for the `sessions` workload. A session's token is a position in the write-ahead log (an LSN), in
 * bytes. The client polls the server's position, because `WAIT FOR LSN` requires PostgreSQL 19.
 */
export const sessionsOn = (writeRegister: string): ClientBinding =>
  sessionsClient<number>((connection) =>
    sqlTokenStore(
      {
        connect: (node, signal) => connectTo(node.address('sql'), 'read committed', signal),
        isPrimary: async (query) => !(await positionsOf(query)).isStandby,
        writeRegister,
        position: async (query) => withoutHeader((await positionsOf(query)).covered),
        async hasReached(query, token) {
          const { isStandby, applied } = await positionsOf(query);
          if (!isStandby) await query(AWAIT_WRITERS);
          return applied >= token;
        },
        merge: Math.max,
      },
      connection,
    ),
  );

async function positionsOf(query: Query) {
  const [row = {}] = await query(POSITIONS);
  return {
    isStandby: row['standby'] === true,
    applied: Number(row['applied']),
    covered: Number(row['covered']),
  };
}

/**
 * If a WAL position is directly after a page or segment header, moves it back to the start of that header. A standby
 * does not advance past a header until another record follows, so it might never reach the unadjusted position.
 */
function withoutHeader(position: number): number {
  const skipped = [SEGMENT, PAGE].find(({ size, header }) => position % size === header);
  return position - (skipped?.header ?? 0);
}
