import type { Key } from 'knossos-js';
import { sessionsClient } from '../../shared/clients/session-tokens.ts';
import { ZooKeeperClient } from './client.ts';
import { remove } from './requests.ts';

const pathOf = (key: Key): string => `/register/${key}`;

/**
 * The client for the `sessions` workload. A session's token is the zxid in the header of a reply, which identifies the
 * server's last applied transaction. A real client library sends this zxid when it connects to another server, and that
 * server refuses the connection if it is behind. Here the connections to all servers stay open, so the client compares
 * the zxids itself.
 */
export const zxidsClient = sessionsClient<number>((connection) => {
  const client = new ZooKeeperClient(connection);
  return {
    async read(key, token = 0, signal) {
      const session = await client.session();
      const found = await client.getData(pathOf(key), signal);
      const zxid = Number(session.lastZxid);
      return zxid < token ? 'behind' : { value: found ? Number(found.data) : null, token: zxid };
    },
    async write(key, value, _, signal) {
      const session = await client.session();
      await (value === null
        ? remove(session, pathOf(key), signal)
        : client.write(pathOf(key), `${value}`, signal));
      return { node: connection.node.name, token: Number(session.lastZxid) };
    },
    merge: Math.max,
    close: () => client.close(),
  };
});
