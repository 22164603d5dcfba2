import { once } from 'node:events';
import { createServer, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { HttpClient } from '../../support/http.ts';
import { HttpRequests } from './http-requests.ts';

/** Starts a server that closes each connection as soon as a request arrives. */
async function listen(): Promise<{ readonly server: Server; readonly address: string }> {
  const server = createServer(({ socket }) => void socket.destroy());
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return { server, address: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}

async function refusingAddress(): Promise<string> {
  const { server, address } = await listen();
  server.close();
  return address;
}

const put = (address: string): Promise<unknown> => fetch(`http://${address}/x`, { method: 'PUT', body: '1' });

async function areAllUnsent(call: () => Promise<unknown>): Promise<boolean> {
  const requests = new HttpRequests();
  await requests.during(call).then(
    () => expect.unreachable('the call should fail'),
    () => {},
  );
  return requests.areAllUnsent;
}

test.each<[string, (address: string) => Promise<unknown>]>([
  ['fetch', put],
  ['fetch, by a name with several addresses', (address) => put(address.replace('127.0.0.1', 'localhost'))],
  [
    'fetch, wrapped in another error',
    (address) => put(address).catch(() => Promise.reject(new Error('failed'))),
  ],
  ['fetch, twice', (address) => put(address).catch(() => put(address))],
  [
    'HttpClient',
    async (address) => {
      await using http = new HttpClient();
      return await http.request({ address, path: '/x', body: '1', signal: new AbortController().signal });
    },
  ],
  [
    'node:http',
    (address) => once(request(`http://${address}`, { method: 'PUT', agent: false }).end('1'), 'response'),
  ],
])('a refused connection means that nothing was sent: %s', async (_, call) => {
  const address = await refusingAddress();
  expect(await areAllUnsent(() => call(address))).toBe(true);
});

test('a request that may have arrived counts, also if a repetition is refused', async () => {
  const { server, address } = await listen();
  const refusing = await refusingAddress();
  expect(await areAllUnsent(() => put(address))).toBe(false);
  expect(await areAllUnsent(() => put(address).catch(() => put(refusing)))).toBe(false);
  await using http = new HttpClient();
  const own = () => http.request({ address, path: '/', signal: new AbortController().signal });
  expect(await areAllUnsent(() => own().catch(() => put(refusing)))).toBe(false);
  server.close();
});

test('a refused request counts for its own call, also if another call began to connect', async () => {
  const { server, address } = await listen();
  const refusing = await refusingAddress();
  await using http = new HttpClient();
  const refused = () => http.request({ address: refusing, path: '/', signal: new AbortController().signal });
  const both = [() => Promise.any([refused(), put(address)]), refused];
  expect(await Promise.all(both.map(areAllUnsent))).toEqual([false, true]);
  server.close();
});

test('an error without any HTTP request says nothing', async () => {
  expect(await areAllUnsent(() => Promise.reject(new Error('connect ECONNREFUSED 127.0.0.1:1')))).toBe(false);
});
