import type { Key } from 'knossos-js';
import { sessionsClient } from '../session-tokens.ts';
import type { Reply } from './connection.ts';
import { ConnectionPool } from './connection-pool.ts';
import { primaryOf } from './sentinel-store.ts';
import { waitForReplicas } from './wait-for-replicas.ts';

const INFO = ['INFO', 'replication'];

const keyOf = (key: Key): string => `sessions/${key}`;

/**
 * The token is an offset in the replication stream. It is polled, because `WAIT` counts only the writes of its own connection. Offsets go
 * on after a failover, so that of a lost write is reached again.
 */
export const offsetsClient = sessionsClient<number>((connection) => {
  const connections = new ConnectionPool();
  return {
    async read(key, token, signal) {
      const server = await connections.get(connection.node.address('redis'), signal);
      const [info = null, value] = await server.transaction([INFO, ['GET', keyOf(key)]], signal);
      // A replica that has restarted has its data, but does not know their offset until it has met the primary.
      if (fieldOf(info, 'master_link_down_since_seconds') === -1) return 'behind';
      const offset = offsetOf(info);
      return offset < (token ?? 0)
        ? 'behind'
        : { value: value === null ? null : Number(value), token: offset };
    },
    async write(key, value, _, signal) {
      const primary = await primaryOf(connection, connections, signal);
      const server = await connections.get(primary.address('redis'), signal);
      await server.send(value === null ? ['DEL', keyOf(key)] : ['SET', keyOf(key), `${value}`], signal);
      await waitForReplicas(server, connection.settings, signal);
      // In the write's own transaction, it would be the offset before the write. This error must not be a NotApplied.
      const info = await server.send(INFO, signal).catch((cause: unknown) => {
        throw new Error(`no token after a write: ${(cause as Error).message}`, { cause });
      });
      return { node: primary.name, token: offsetOf(info) };
    },
    merge: Math.max,
    close: () => connections.close(),
  };
});

/** What the server has applied. `slave_read_repl_offset` is what it has received. */
const offsetOf = (info: Reply): number =>
  fieldOf(info, 'slave_repl_offset') ?? (fieldOf(info, 'master_repl_offset') as number);

function fieldOf(info: Reply, name: string): number | undefined {
  const text = new RegExp(`^${name}:(\\S+)`, 'm').exec(info as string)?.[1];
  return text === undefined ? undefined : Number(text);
}
