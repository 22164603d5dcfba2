import type { Key } from 'knossos-js';
import { sessionsClient } from '../../shared/clients/session-tokens.ts';
import type { Reply } from './connection.ts';
import { ConnectionPool } from './connection-pool.ts';
import { primaryOf } from './sentinel-store.ts';
import { waitForReplicas } from './wait-for-replicas.ts';

const INFO = ['INFO', 'replication'];

const keyOf = (key: Key): string => `sessions/${key}`;

/**
 * The client for the `sessions` workload. A session's token is an offset in the replication stream. The client polls
 * the server's offset, because `WAIT` counts only the writes made on its own connection. The token does not always reveal
 * that a failover lost a write, because the new primary's offset keeps growing and eventually passes that of the write.
 */
export const offsetsClient = sessionsClient<number>((connection) => {
  const connections = new ConnectionPool();
  return {
    async read(key, token, signal) {
      const server = await connections.get(connection.node.address('redis'), signal);
      const [info = null, value] = await server.transaction([INFO, ['GET', keyOf(key)]], signal);
      // A restarted replica has its data, but does not know its replication offset until it has connected to the
      // primary.
      if (fieldOf(info, 'master_link_down_since_seconds') === -1) return 'behind';
      const offset = offsetOf(info);
      return offset < (token ?? 0)
        ? 'behind'
        : { value: value === null ? null : Number(value), token: offset };
    },
    async write(key, value, token, signal) {
      const primary = await primaryOf(connection, connections, signal);
      const server = await connections.get(primary.address('redis'), signal);
      // After a failover, a session may be far ahead of every server, and could not read until the offsets had caught up.
      if (offsetOf(await server.send(INFO, signal)) < (token ?? 0)) return 'behind';
      await server.send(value === null ? ['DEL', keyOf(key)] : ['SET', keyOf(key), `${value}`], signal);
      await waitForReplicas(server, connection.settings, signal);
      // Read the replication offset in a separate command, because an offset read inside the write's transaction would
      // not include the write. The write has been applied by now, so an error here must not be a NotApplied.
      const info = await server.send(INFO, signal).catch((cause: unknown) => {
        throw new Error(`no token after a write: ${(cause as Error).message}`, { cause });
      });
      return { node: primary.name, token: offsetOf(info) };
    },
    merge: Math.max,
    close: () => connections.close(),
  };
});

/**
 * Returns how far the server has applied the replication stream, as an offset. We do not use `slave_read_repl_offset`,
 * which also counts data that has been received but not applied.
 */
const offsetOf = (info: Reply): number =>
  fieldOf(info, 'slave_repl_offset') ?? (fieldOf(info, 'master_repl_offset') as number);

function fieldOf(info: Reply, name: string): number | undefined {
  const text = new RegExp(`^${name}:(\\S+)`, 'm').exec(info as string)?.[1];
  return text === undefined ? undefined : Number(text);
}
