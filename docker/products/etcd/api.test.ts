import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { NotApplied } from '../../../harness/index.ts';
import { type EtcdApi, connectTo } from './api.ts';

/** A server that responds with whatever status and body the request asks for. */
const server = createServer((request, reply) => {
  let body = '';
  request.on('data', (piece: Buffer) => (body += String(piece)));
  request.on('end', () => {
    const { status, text } = JSON.parse(body) as { status: number; text: string };
    reply.writeHead(status).end(text);
  });
});
let api: EtcdApi;
beforeAll(async () => {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  api = connectTo(`127.0.0.1:${(server.address() as AddressInfo).port}`);
});
afterAll(() => {
  api.close();
  server.close();
});
const respond = (status: number, text: string): Promise<unknown> =>
  api.request('kv/range', { status, text }, AbortSignal.timeout(5000));

test('a response with a header is returned, even if it has no keys', async () => {
  const answer = { header: { revision: '7' } };
  expect(await respond(200, JSON.stringify(answer))).toEqual(answer);
});

test.each([
  [
    'from etcd 3.4',
    503,
    '{"error":"etcdserver: leader changed","message":"etcdserver: leader changed","code":14}',
  ],
  ['from etcd 3.5', 503, '{"code":14,"message":"etcdserver: leader changed","details":[]}'],
  ['from a proxy', 502, 'leader changed'],
])('an error %s rejects with an unknown outcome', async (_, status, text) => {
  await expect(respond(status, text)).rejects.toThrow(`etcd answered ${status}: `);
  await expect(respond(status, text)).rejects.toThrow('leader changed');
  await expect(respond(status, text)).rejects.not.toBeInstanceOf(NotApplied);
});

test.each(['{}', 'null', '[]', '7', '', '{"kvs":[]}'])(
  'a response without a header is an error, even with status 200: %j',
  async (text) => {
    await expect(respond(200, text)).rejects.toThrow('etcd answered 200');
  },
);

test.each(['error', 'message'])(
  'a request that was rejected before its proposal was not applied: error in `%s`',
  async (name) => {
    const text = JSON.stringify({ [name]: 'etcdserver: too many requests' });
    await expect(respond(429, text)).rejects.toBeInstanceOf(NotApplied);
  },
);

test('a put that exceeded the quota may have been applied', async () => {
  const text = JSON.stringify({ error: 'etcdserver: mvcc: database space exceeded' });
  await expect(respond(429, text)).rejects.not.toBeInstanceOf(NotApplied);
});
