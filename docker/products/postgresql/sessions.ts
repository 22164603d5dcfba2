import type { ClientBinding } from 'labrys';
import { sessionsClient } from '../session-tokens.ts';
import type { Query } from '../sql-session.ts';
import { sqlTokenStore } from '../sql-tokens.ts';
import { connectTo } from './connection.ts';

/** A position in the log that is about to be written skips the header of a new page, or of a new segment. Sizes are in bytes. */
const PAGE = { size: 8192, header: 24 };
const SEGMENT = { size: 2 ** 20, header: 40 };

/**
 * - `applied`: all commits up to here have been replayed, or on the primary, logged.
 * - `covered`: no visible commit is later. A standby shows a commit before its position of replay moves, so this is what it has received.
 *   Without `synchronous_commit`, the primary shows a commit before it is written.
 */
const POSITIONS = `SELECT standby,
    CASE WHEN standby THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_insert_lsn() END - '0/0' AS applied,
    CASE WHEN standby THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())
      WHEN current_setting('synchronous_commit') = 'off' THEN pg_current_wal_insert_lsn()
      ELSE pg_current_wal_flush_lsn() END - '0/0' AS covered
  FROM pg_is_in_recovery() AS standby`;

/** A standby may show a commit that the primary has logged but does not show yet. The lock waits until it does. */
const AWAIT_WRITERS = 'DO $$ BEGIN LOCK TABLE registers IN SHARE MODE; END $$';

/** The token is a position in the write-ahead log (LSN), in bytes. It is polled: `WAIT FOR LSN` needs PostgreSQL 19. */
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

/** A standby's position does not pass a header until another record follows. */
function withoutHeader(position: number): number {
  const skipped = [SEGMENT, PAGE].find(({ size, header }) => position % size === header);
  return position - (skipped?.header ?? 0);
}
