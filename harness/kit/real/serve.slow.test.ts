import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { MessageBatch } from '../../system.ts';
import { startProcesses, type Processes } from '../testing/processes.ts';
import { parseAddress } from '../../support/sockets.ts';

const linux = process.platform === 'linux';
const testProtocol = new URL('../testing/test-protocol.ts', import.meta.url);

describe.skipIf(!linux)('a node as a process (on Linux, where all of 127.0.0.0/8 is loopback)', () => {
  let nodes: Processes;
  beforeAll(async () => {
    nodes = startProcesses(testProtocol, 2);
    await Promise.all(nodes.ids.map(nodes.ready));
  });
  afterAll(() => nodes[Symbol.asyncDispose]());

  test('calls its peer over a stream, and gets the reply', async () => {
    expect(await nodes.ask('n1', 'call', 'n2', 'hello')).toEqual({
      code: 200,
      value: { body: 'hello', from: 'n1', by: 'n2' },
    });
  });

  test('sends its peer a datagram', async () => {
    // Datagrams can be lost even on the loopback interface, so we keep sending until one arrives.
    let received: unknown;
    do {
      await nodes.ask('n1', 'cast', 'n2', 'by UDP');
      received = (await nodes.ask('n2', 'received')).value;
    } while ((received as unknown[]).length === 0);
    expect(received).toContain('by UDP');
  });

  test('logs each call at both ends: request sent and arrived, reply sent and arrived', async () => {
    const messageLog = async (id: string) => {
      const response = await fetch(`http://${nodes.address(id, 'client')}/messages?`);
      return ((await response.json()) as MessageBatch).events;
    };
    await nodes.ask('n1', 'call', 'n2', 'logged');
    const [caller, callee] = [await messageLog('n1'), await messageLog('n2')];
    const [, number] = caller.findLast(([kind, , , name]) => kind === 'sent' && name === 'echo') ?? [];
    expect(number).toBeTypeOf('number');
    const of = (events: typeof caller) =>
      events.filter((event) => event[1] === number).map(([kind, , peer, name]) => [kind, peer, name]);
    expect(of(caller)).toEqual([
      ['sent', 'n2', 'echo'],
      ['returned', 'n2', 'echo'],
    ]);
    expect(of(callee)).toEqual([
      ['arrived', 'n1', 'echo'],
      ['answered', 'n1', 'echo'],
    ]);
  });

  test('returns 409 and the leader if an operation was not applied, also when a peer rejected it', async () => {
    expect(await nodes.ask('n1', 'refuse', 'n2')).toEqual({
      code: 409,
      error: 'refused by the peer',
      leader: 'n2',
    });
  });

  test('returns 500 if the outcome is unknown, logs the error, and keeps running', async () => {
    expect(await nodes.ask('n1', 'fail')).toEqual({ code: 500, error: 'a bug in the protocol' });
    expect(nodes.errors('n1')).toContain('TypeError: a bug in the protocol');
    expect((await nodes.ask('n1', 'received')).code).toBe(200);
  });

  test('prefers the method that is named after the workload', async () => {
    expect((await nodes.ask('n1', 'other.records')).value).toBe('records of another workload');
    expect((await nodes.ask('n1', 'any.records')).value).toEqual([]);
  });

  test('reports its role in /status and in its log', async () => {
    expect(await nodes.ask('n1', 'status')).toEqual({
      code: 200,
      id: 'n1',
      methods: expect.arrayContaining(['call']),
      role: 'tester',
      term: 0,
    });
    expect(nodes.log('n1')[0]).toMatchObject({
      node: 'n1',
      role: 'tester',
      term: 0,
      time: expect.any(String),
    });
  });

  test.each([
    ['an empty message', ''],
    [
      'random bytes',
      Buffer.from(Array.from({ length: 5000 }, (_, i) => (i * 7919) % 251)).toString('latin1'),
    ],
    ['an incomplete message', '[1,"n2","ec'],
    ['JSON that is not a message', 'null\n{}\n3\n[]\n'],
    ['a message from an unknown node', '[1,"n9","echo",null]\n'],
    ['an unknown message', '[1,"n2","constructor",null]\n[2,"n2","__proto__",null]\n'],
    ['HTTP', 'GET / HTTP/1.1\r\n\r\n'],
  ])('survives %s on its peer port, by stream and by datagram', async (_, text) => {
    const address = parseAddress(nodes.address('n1', 'peer'));
    const stream = connect(address);
    stream.on('error', () => {});
    stream.end(text);
    stream.resume();
    const datagrams = createSocket('udp4');
    await new Promise((sent) => datagrams.send(text, address.port, address.host, sent));
    datagrams.close();
    await once(stream, 'close');
    expect((await nodes.ask('n1', 'call', 'n2', 'still there')).code).toBe(200);
  });

  test.each([
    ['invalid JSON', 'append', 'not JSON', 400],
    ['a key that is neither string nor number', 'append', '{"key":{}}', 400],
    ['a body that is too long', 'append', `{"key":"x","value":"${'x'.repeat(2 << 20)}"}`, 413],
    ['an inherited property as the operation', 'constructor', '{"key":"x"}', 404],
    ['a malformed path', '%E0%A4%A', '{"key":"x"}', 404],
  ])('rejects a client that sends %s', async (_, f, body, code) => {
    const url = `http://${nodes.address('n1', 'client')}/${f}`;
    const response = await fetch(url, { method: 'POST', body });
    expect(response.status).toBe(code);
    expect(await response.json()).toHaveProperty('error');
  });

  test('accepts operations without a key (they were rejected once, so every read of the membership failed)', async () => {
    const url = `http://${nodes.address('n1', 'client')}/received`;
    const response = await fetch(url, { method: 'POST', body: '{}' });
    expect(response.status).toBe(200);
  });

  test('survives clients that disconnect in the middle of a request', async () => {
    const socket = connect(parseAddress(nodes.address('n1', 'client')));
    socket.write('POST /append HTTP/1.1\r\nhost: n1\r\ncontent-length: 100\r\n\r\n{"key"', () =>
      socket.destroy(),
    );
    await once(socket, 'close');
    expect((await nodes.ask('n1', 'received')).code).toBe(200);
  });

  test('keeps synced records when it is killed, and no others', async () => {
    await nodes.ask('n2', 'append', 'synced');
    await nodes.ask('n2', 'appendUnsynced', 'not synced');
    expect((await nodes.ask('n2', 'records')).value).toEqual(['synced', 'not synced']);
    await nodes.kill('n2');
    expect((await nodes.ask('n1', 'call', 'n2')).code).toBe(500);
    nodes.start('n2');
    await nodes.ready('n2');
    expect((await nodes.ask('n2', 'records')).value).toEqual(['synced']);
    expect((await nodes.ask('n1', 'call', 'n2')).code).toBe(200);
  });

  test('exits with an error message if the protocol throws in a timer', async () => {
    await nodes.ask('n2', 'crash');
    while (nodes.exitCode('n2') === null) await new Promise((wake) => setTimeout(wake, 10));
    expect(nodes.exitCode('n2')).toBe(70);
    expect(nodes.errors('n2')).toContain('throwInTimer');
  });
});

test.skipIf(!linux)('a node whose port is in use says so', async () => {
  await using nodes = startProcesses(testProtocol, 1);
  await nodes.ready('n1');
  nodes.start('n1');
  while (nodes.exitCode('n1') === null) await new Promise((wake) => setTimeout(wake, 10));
  expect(nodes.exitCode('n1')).toBe(71);
  expect(nodes.errors('n1')).toMatch(/cannot listen: .*EADDRINUSE/);
});
