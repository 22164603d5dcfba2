import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Cluster } from '../runtime.ts';
import type { ClientRelay } from './client-relay.ts';
import type { Endpoint } from './network.ts';

/**
 * Implements {@link Cluster.serve}. The server listens on the address that faces the first address of the first peer.
 * It is on the relay's machine if there is a relay, and on this machine otherwise.
 */
export function serveNodes(
  peers: readonly Pick<Endpoint, 'name' | 'addresses'>[],
  relay: ClientRelay | undefined,
): NonNullable<Cluster['serve']> {
  const names = new Map(peers.flatMap(({ name, addresses }) => addresses.map((one) => [one, name] as const)));
  const [towards = ''] = names.keys();
  return async (onRequest) => {
    // Few tests need this module, and importing it also loads Node's implementation of `fetch`.
    const { createServer: createHttpServer } = await import('node:http');
    /** The open connections, and the peer that opened each of them. */
    const senders = new Map<Duplex, string>();
    const server = createHttpServer((request, response) => {
      // Disable keep-alive. Otherwise, a node could reuse a connection just as the server closes it, and its request
      // would fail spuriously.
      const respond = (status: number): void =>
        void response.writeHead(status, { connection: 'close' }).end();
      request.resume();
      response.once('close', onRequest(senders.get(request.socket) as string, request.url ?? '', respond));
    });
    const listener = await (relay ?? direct).listen(towards, (connection, from) => {
      senders.set(connection, names.get(from) ?? from);
      server.emit(
        'connection',
        connection.once('close', () => senders.delete(connection)),
      );
    });
    return {
      address: listener.address,
      [Symbol.dispose]() {
        listener[Symbol.dispose]();
        for (const connection of senders.keys()) connection.destroy();
      },
    };
  };
}

const direct: Pick<ClientRelay, 'listen'> = {
  async listen(towards, accept) {
    const host = await ownAddressTowards(towards);
    const server = createServer({ noDelay: true, allowHalfOpen: true }, (socket) =>
      accept(socket, socket.remoteAddress ?? 'an unknown node'),
    );
    await once(server.listen(0, host), 'listening');
    const { port } = server.address() as AddressInfo;
    return { address: `${host}:${port}`, [Symbol.dispose]: () => void server.close() };
  },
};

/**
 * Returns the local address that this machine uses to reach `host`. Connecting a UDP socket makes the kernel choose a
 * route, without sending any packets.
 */
async function ownAddressTowards(host: string): Promise<string> {
  await using socket = createSocket('udp4');
  socket.connect(9, host);
  await once(socket, 'connect');
  return socket.address().address;
}
