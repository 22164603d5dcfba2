import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTcpServer, type AddressInfo, type Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { NotApplied } from '../client.ts';
import { HttpClient } from './http.ts';

/** Starts an HTTP server with the given handler, and creates a client for it. */
async function connect(handle: (request: IncomingMessage, response: ServerResponse) => void) {
  const server = createServer(handle).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const http = new HttpClient();
  onTestFinished(async () => {
    await http[Symbol.asyncDispose]();
    server.close();
  });
  return { server, http, address: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}

test('requests share a connection, and their replies are complete', async () => {
  let connections = 0;
  const { server, http, address } = await connect((request, response) => {
    response.statusCode = request.method === 'POST' ? 409 : 200;
    request.pipe(response);
  });
  server.on('connection', () => connections++);
  const { signal } = new AbortController();
  const body = 'é'.repeat(100_000);
  const replies = await Promise.all([
    http.request({ address, path: '/a', body, signal }),
    http.request({ address, path: '/b', signal }),
  ]);
  expect(replies).toEqual([
    { status: 409, text: body },
    { status: 200, text: '' },
  ]);
  expect(connections).toBe(1);
});

test('without a connection, the operation was not applied; after the request was sent, that is unknown', async () => {
  const { server, http, address } = await connect((request) => request.socket.destroy());
  const request = { address, path: '/', body: '1', signal: new AbortController().signal };
  await expect(http.request(request)).rejects.not.toBeInstanceOf(NotApplied);
  server.close();
  await once(server, 'close');
  await expect(http.request(request)).rejects.toBeInstanceOf(NotApplied);
});

test.each(['GET', 'PUT', 'POST'] as const)(
  'a %s is not repeated if a reused connection ends',
  async (method) => {
    const paths: (string | undefined)[] = [];
    const { http, address } = await connect(({ url, socket }, response) => {
      paths.push(url);
      if (url === '/lost') socket.destroy();
      else response.end();
    });
    const { signal } = new AbortController();
    const sent = ['/first', '/lost', '/last'];
    const outcomes = await Promise.allSettled(
      sent.map((path) => http.request({ address, path, method, signal })),
    );
    expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
    expect(paths).toEqual(sent);
  },
);

test('a request ends with its signal, also while it waits for another one', async () => {
  const paths: (string | undefined)[] = [];
  const { http, address } = await connect(({ url }, response) => {
    paths.push(url);
    if (url === '/last') response.end();
  });
  const [one, two] = [new AbortController(), new AbortController()];
  const first = http.request({ address, path: '/first', signal: one.signal });
  const second = http.request({ address, path: '/second', signal: two.signal });
  two.abort(new Error('second'));
  await expect(second).rejects.toThrow('second');
  one.abort(new Error('first'));
  await expect(first).rejects.toThrow('first');
  await http.request({ address, path: '/last', signal: new AbortController().signal });
  expect(paths).not.toContain('/second');
});

/** Starts a raw TCP server that calls `answer` for each request. Returns a function that sends a request to it. */
async function rawServer(answer: (socket: Socket) => unknown, selfSigned = false) {
  const server = createTcpServer({ noDelay: true }, (socket) =>
    socket.on('data', () => void answer(socket)).on('error', () => {}),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const http = new HttpClient({ selfSigned, connectMs: selfSigned ? 50 : 10_000 });
  onTestFinished(async () => {
    await http[Symbol.asyncDispose]();
    server.close();
  });
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return () => http.request({ address, path: '/', signal: new AbortController().signal });
}

const replies = fc
  .record({
    parts: fc.array(
      fc.oneof(
        fc.string({ unit: 'grapheme', minLength: 1 }),
        fc.constantFrom('\r\n', '0\r\n\r\n', 'content-length: 1\r\n'),
      ),
    ),
    framing: fc.constantFrom('length', 'chunks', 'trailers', 'end'),
    before: fc.constantFrom('', 'HTTP/1.1 103 Early Hints\r\n\r\n'),
    status: fc.constantFrom(200, 404, 503),
  })
  .map(({ parts, framing, before, status }) => {
    const text = parts.join('');
    const chunks = (extension: string): string =>
      parts.map((part) => `${Buffer.byteLength(part).toString(16)}${extension}\r\n${part}\r\n`).join('');
    const rest = {
      length: `Content-Length: ${Buffer.byteLength(text)}\r\n\r\n${text}`,
      chunks: `Transfer-Encoding: chunked\r\n\r\n${chunks('')}0\r\n\r\n`,
      trailers: `transfer-encoding:Chunked\r\n\r\n${chunks(';a=b')}0\r\nGrpc-Status: 0\r\n\r\n`,
      end: `\r\n${text}`,
    }[framing];
    const bytes = Buffer.from(`${before}HTTP/1.1 ${status} Any\r\nX-Content-Length: 7\r\n${rest}`);
    return { bytes, ends: framing === 'end', expected: { status, text } };
  });

test('a reply is the same in every framing, and in whatever pieces it arrives', async () => {
  let answer: (socket: Socket) => Promise<void>;
  const request = await rawServer((socket) => answer(socket));
  await fc.assert(
    fc.property(replies, fc.integer({ min: 1, max: 200 }), async ({ bytes, ends, expected }, step) => {
      answer = async (socket) => {
        for (let at = 0; at < bytes.length; at += step) {
          await nextTurn();
          socket.write(bytes.subarray(at, at + step));
        }
        if (ends) socket.end();
      };
      expect(await request()).toEqual(expected);
    }),
  );
});

test('after an incomplete reply, the outcome is unknown', async () => {
  let part: Uint8Array;
  const request = await rawServer((socket) => socket.end(part));
  await fc.assert(
    fc.property(
      replies.filter(({ ends }) => !ends),
      fc.nat(),
      async ({ bytes }, length) => {
        part = bytes.subarray(0, length % bytes.length);
        await expect(request()).rejects.toMatchObject({ name: 'SocketError', message: 'other side closed' });
      },
    ),
  );
});

test.each([
  '-ERR unknown command\r\n\r\n',
  'HTTP/1.1 200 OK\r\ncontent-length: -1\r\n\r\n',
  'HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n1x\r\n',
  'HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n1\r\nabc',
])('a malformed reply is an error: %j', async (text) => {
  const request = await rawServer((socket) => socket.write(text));
  await expect(request()).rejects.toThrow('does not match the HTTP/1.1 protocol');
});

test.each([
  'HTTP/1.1 204 No Content\r\n\r\nHTTP/1.1 500 Surplus\r\ncontent-length: 0\r\n\r\n',
  'HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n',
  'HTTP/1.0 204 No Content\r\n\r\n',
])('the next request has a new connection after %j', async (text) => {
  const sockets = new Set<Socket>();
  const request = await rawServer((socket) => sockets.add(socket) && socket.write(text));
  expect(await Promise.all([request(), request()])).toMatchObject([{ status: 204 }, { status: 204 }]);
  expect(sockets.size).toBe(2);
});

test('a request is not applied if the handshake of TLS gets no response', async () => {
  const request = await rawServer(() => {}, true);
  await expect(request()).rejects.toBeInstanceOf(NotApplied);
});

test('closing the client ends a connection that is not established yet', async () => {
  const server = createTcpServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const http = new HttpClient({ selfSigned: true, connectMs: 2 ** 30 });
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const outcome = http
    .request({ address, path: '/', signal: new AbortController().signal })
    .catch((error: unknown) => error);
  const [socket] = (await once(server, 'connection')) as [Socket];
  await Promise.all([once(socket.resume(), 'close'), http[Symbol.asyncDispose]()]);
  expect(await outcome).toBeInstanceOf(NotApplied);
});

test('a path or a header cannot add a line to the request', async () => {
  const { http, address } = await connect(() => expect.unreachable());
  const request = { address, path: '/', signal: new AbortController().signal };
  await expect(http.request({ ...request, path: '/a b' })).rejects.toThrow('percent-encoded');
  await expect(http.request({ ...request, headers: { a: '1\r\nb: 2' } })).rejects.toThrow('invalid');
});
