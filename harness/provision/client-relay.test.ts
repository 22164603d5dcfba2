import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { parseAddress } from '../support/sockets.ts';
import { ClientRelay } from './client-relay.ts';
import { thisMachine } from './local/this-machine.ts';
import { serveNodes } from './serve-nodes.ts';

const linux = process.platform === 'linux';
const unless = linux ? '' : ' (skipped: the agent runs only on Linux)';

test.skipIf(!linux)(`a relay carries data and its end${unless}`, async () => {
  await using machine = await thisMachine(() => {});
  await using relay = new ClientRelay(await machine.startProgram(['programs/relay.pl']));
  const dial = async (port: number): Promise<Socket> =>
    connect(Number((await relay.forward(`127.0.0.1:${port}`)).split(':')[1]), '127.0.0.1');
  await using echo = createServer({ allowHalfOpen: true }, (socket) => socket.pipe(socket));
  await once(echo.listen(0, '127.0.0.1'), 'listening');
  // We send more data than the kernel's buffers hold, and also an empty stream, which may end before the connection is
  // established.
  for (const sent of [randomBytes(5_000_000), Buffer.alloc(0)]) {
    const client = await dial((echo.address() as AddressInfo).port);
    expect((await buffer(client.end(sent))).equals(sent)).toBe(true);
  }
});

test.skipIf(!linux)(
  `a relay’s port refuses connections for as long as its target does${unless}`,
  async () => {
    await using machine = await thisMachine(() => {});
    await using relay = new ClientRelay(await machine.startProgram(['programs/relay.pl']));
    await using server = createServer((socket) => socket.on('error', () => {}).end('hello'));
    // Another test cannot take a port on this address while the server is down.
    const host = '127.0.78.1';
    await once(server.listen(0, host), 'listening');
    const { port } = server.address() as AddressInfo;
    const address = parseAddress(await relay.forward(`${host}:${port}`));
    const ask = (): Promise<string | undefined> =>
      text(connect(address)).catch((error: NodeJS.ErrnoException) => error.code);
    expect(await ask()).toBe('hello');

    await relay.refusing(host, async () => void server.close());
    expect(await ask()).toBe('ECONNREFUSED');
    server.listen(port, host);
    await expect.poll(ask).toBe('hello');

    // The relay has not been told of this exit, so the first connection reveals it.
    server.close();
    expect([await ask(), await ask()]).toEqual(['ECONNRESET', 'ECONNREFUSED']);
    server.listen(port, host);
    await expect.poll(ask).toBe('hello');
  },
);

test.skipIf(!linux).each(['through a relay', 'directly'])(
  `nodes reach Labrys %s, under their names${unless}`,
  async (how) => {
    await using machine = await thisMachine(() => {});
    await using relay = new ClientRelay(await machine.startProgram(['programs/relay.pl']));
    const peers = [1, 2].map((i) => ({ name: `worker${i}`, addresses: [`127.0.0.${i}`] }));
    const events: string[] = [];
    using server = await serveNodes(
      peers,
      how === 'directly' ? undefined : relay,
    )((from, path, respond) => {
      events.push(`${from} ${path}`);
      if (path === '/quick') respond(500);
      return () => events.push('closed');
    });
    const request = (path: string, localAddress: string) =>
      get({ ...parseAddress(server.address), path, localAddress }).on('error', () => {});
    const [response] = (await once(request('/quick', '127.0.0.2'), 'response')) as [IncomingMessage];
    expect(response.resume().statusCode).toBe(500);
    await expect.poll(() => events).toEqual(['worker2 /quick', 'closed']);
    const abandoned = request('/slow', '127.0.0.1');
    await expect.poll(() => events.slice(2)).toEqual(['worker1 /slow']);
    abandoned.destroy();
    await expect.poll(() => events.slice(3)).toEqual(['closed']);
  },
);
