/**
 * Measures the processor time of a small HTTP request in this process, for `HttpClient`, `node:http`, `fetch`, and a plain
 * connection that only looks for the end of each reply. 20 clients send their requests one after another to a server in a
 * process of its own. Prints the medians of several rounds, in which all take turns. Each reply is checked.
 *
 * node bench/http.ts [requests]
 */
import { strict as assert } from 'node:assert';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { Agent, createServer, request } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { HttpClient } from '../harness/support/http.ts';

const CLIENTS = 20;
const ROUNDS = 7;
const body = JSON.stringify({ key: 1, value: 2 });

if (process.send) {
  const server = createServer((received, reply) => {
    received.resume();
    received.on('end', () => reply.end(body));
  });
  server.listen(0, '127.0.0.1', () => process.send?.((server.address() as AddressInfo).port));
  process.on('disconnect', () => process.exit());
} else await measure(Number(process.argv[2] ?? 20_000));

async function measure(requests: number): Promise<void> {
  const server = fork(import.meta.filename);
  const [port] = (await once(server, 'message')) as [number];
  const address = `127.0.0.1:${port}`;
  const agent = new Agent({ keepAlive: true });
  const { signal } = new AbortController();
  const clients: Readonly<Record<string, () => Promise<() => Promise<string>>>> = {
    HttpClient: async () => {
      const client = new HttpClient();
      return async () => (await client.request({ address, path: '/', body, signal })).text;
    },
    'node:http': async () => () =>
      new Promise((resolve, reject) => {
        const sent = request({ agent, port, host: '127.0.0.1', method: 'POST' }, (reply) => {
          let text = '';
          reply.setEncoding('utf8');
          reply.on('data', (part: string) => (text += part));
          reply.on('end', () => resolve(text));
        });
        sent.on('error', reject);
        sent.end(body);
      }),
    fetch: async () => async () => (await fetch(`http://${address}/`, { method: 'POST', body })).text(),
    'a plain connection': async () => {
      const socket = connect(port, '127.0.0.1').setNoDelay().unref();
      const message = `POST / HTTP/1.1\r\nhost: ${address}\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
      let answer: (reply: string) => void = () => {};
      socket.on('data', (reply) => answer(reply.toString('latin1').slice(-body.length)));
      return () =>
        new Promise((resolve) => {
          answer = resolve;
          socket.write(message);
        });
    },
  };
  const times = new Map<string, number[]>(Object.keys(clients).map((name) => [name, []]));
  for (let round = 0; round < ROUNDS; round++)
    for (const [name, open] of Object.entries(clients)) {
      const all = await Promise.all(Array.from({ length: CLIENTS }, open));
      const before = process.cpuUsage();
      await Promise.all(
        all.map(async (send) => {
          for (let i = 0; i < requests / CLIENTS; i++) assert.equal(await send(), body);
        }),
      );
      const { user, system } = process.cpuUsage(before);
      times.get(name)?.push((user + system) / requests);
    }
  for (const [name, each] of times)
    console.log(`${name}: ${each.toSorted((a, b) => a - b)[ROUNDS >> 1]?.toFixed(0)} µs`);
  server.disconnect();
  process.exit();
}
