import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import type { Node } from '../../runtime.ts';
import type { System } from '../../system.ts';
import { realTime } from '../../support/time-real.ts';
import { untilAllReady, untilReady } from './ready.ts';
import { listeningAddresses } from './refused-connection.ts';
import { virtualTime } from '../testing/virtual-time.ts';
import { traitsOf } from '../../traits.ts';

const traits = traitsOf('local', {});

/** Returns a local address on which nothing is listening. */
async function unusedAddress(): Promise<string> {
  const server = createServer();
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
  const { port } = server.address() as AddressInfo;
  await new Promise((closed) => server.close(closed));
  return `127.0.0.1:${port}`;
}

test.each([
  [
    'fetch',
    'running',
    /did not become ready within 1 s: fetch failed, ECONNREFUSED.*Nothing is listening on 127\.0\.0\.1:\d+\. /,
  ],
  ['sleep', 'running', /did not become ready within 1 s: not yet.*raise the system's readySeconds/],
  ['fetch', 'dead', /terminated before it was ready \(fetch failed, ECONNREFUSED\) See nodes\/n1\//],
] as const)(
  'if readiness is checked with %s and the node is %s, the error says what to do',
  async (how, state, says) => {
    const address = await unusedAddress();
    const system = {
      readySeconds: 1,
      ready: async () => {
        if (how === 'sleep') throw new Error('not yet');
        await fetch(`http://${address}`);
      },
    } as unknown as System;
    const node = { name: 'n1', state: () => Promise.resolve(state), lastLines: () => [] } as unknown as Node;
    const settings = { options: {}, bug: undefined, runtime: 'local' } as const;
    const time = { ...realTime(), slowdown: () => 1 };
    const ready = untilReady({ system, settings, traits, time }, node, new AbortController().signal);
    await expect(ready.catch(({ message, hint }) => `${message} ${hint}`)).resolves.toMatch(says);
  },
);

test('where a node listens is read from its table of connections', () => {
  const table = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when
   0: 0100007F:1F40 00000000:0000 0A 00000000:00000000 00:00000000
   1: 00000000:1F41 00000000:0000 0A 00000000:00000000 00:00000000
   2: 01004D0A:BBA2 02004D0A:201E 01 00000000:00000000 03:00000A43
   3: 0B00007F:A2A1 00000000:0000 0A 00000000:00000000 00:00000000
  sl  local_address                         remote_address
   0: 00000000000000000000000001000000:4A37 00000000000000000000000000000000:0000 0A 00000000:00000000
   1: 0000000000000000FFFF00000100007F:1F40 00000000000000000000000000000000:0000 0A 00000000:00000000
   2: 00000000000000000000000000000000:1F41 00000000000000000000000000000000:0000 0A 00000000:00000000
`;
  expect(listeningAddresses(table)).toEqual(['*:8001', '127.0.0.1:8000', '[::1]:18999']);
});

test.each([
  [3, 0.1],
  [100, 1],
])('%i nodes have %i s to become ready, with a limit of 0.1 s for few nodes', async (count, seconds) => {
  const time = virtualTime();
  const { signal } = new AbortController();
  const system = {
    readySeconds: 0.1,
    ready: async () => {
      throw new Error('not yet');
    },
  } as unknown as System;
  const node = { name: 'n1', state: async () => 'running', lastLines: () => [] } as unknown as Node;
  const settings = { options: {}, bug: undefined, runtime: 'local' } as const;
  const nodes = Array.from({ length: count }, () => node);
  const ready = time.run(() => untilAllReady({ system, settings, traits, time }, nodes, signal));
  await expect(ready).rejects.toThrow(`did not become ready within ${seconds} s: not yet`);
});

test('the error says why the node was not ready, also if the last attempt was cut short', async () => {
  const time = virtualTime();
  const system = {
    readySeconds: 1,
    ready: async () => {
      await time.sleep(100);
      throw new Error('it is catching up');
    },
  } as unknown as System;
  const node = { name: 'n1', state: async () => 'running', lastLines: () => [] } as unknown as Node;
  const settings = { options: {}, bug: undefined, runtime: 'local' } as const;
  const ready = time.run(() =>
    untilReady({ system, settings, traits, time }, node, new AbortController().signal),
  );
  await expect(ready).rejects.toThrow('did not become ready within 1 s: it is catching up');
});

test('at the first start, only one node is checked often, and the wait ends when the last is ready', async () => {
  const time = virtualTime();
  const readyAtMs: Readonly<Record<string, number>> = { n1: 1000, n2: 300, n3: 1300, n4: 900, n5: 900 };
  const checked: string[] = [];
  const system = {
    ready: async ({ name }: Node) => {
      checked.push(name);
      if (time.now() < (readyAtMs[name] as number) * 1e6) throw new Error('it is starting up');
    },
  } as unknown as System;
  const nodes = Object.keys(readyAtMs).map(
    (name) => ({ name, state: async () => 'running', lastLines: () => [] }) as unknown as Node,
  );
  const settings = { options: {}, bug: undefined, runtime: 'local' } as const;
  const endedMs = await time.run(async () => {
    await untilAllReady({ system, settings, traits, time }, nodes, new AbortController().signal);
    return time.now() / 1e6;
  });
  expect(endedMs).toBeGreaterThanOrEqual(1300);
  expect(endedMs).toBeLessThanOrEqual(1300 * 1.25);
  expect(checked.filter((name) => name === 'n1').length).toBeGreaterThan(10);
  expect(checked.filter((name) => name === 'n5')).toHaveLength(3);
});

test('on a busy machine, nodes have longer, and the user learns what they wait for', async () => {
  const time = { ...virtualTime(), slowdown: () => 9 };
  const system = {
    readySeconds: 10,
    ports: {},
    ready: async ({ name }: Node) => {
      if (name !== 'n1') throw new Error('it is starting up');
    },
  } as unknown as System;
  const nodes = ['n1', 'n2', 'n3'].map(
    (name) => ({ name, state: async () => 'running', lastLines: () => [] }) as unknown as Node,
  );
  const settings = { options: {}, bug: undefined, runtime: 'local' } as const;
  const lines: unknown[] = [];
  const log = (line: Readonly<Record<string, unknown>>): void => void lines.push(line['progress']);
  const ready = time.run(() =>
    untilAllReady({ system, settings, traits, time, log }, nodes, new AbortController().signal),
  );
  await expect(ready.catch(({ message, hint }) => `${message} ${hint}`)).resolves.toMatch(
    /did not become ready within 40 s: it is starting up This machine is busy: 9 processes share each CPU core\. Try again/,
  );
  expect(lines).toEqual([
    expect.stringMatching(
      /^Still waiting for n2 and n3 after 15 s\. n2: it is starting up\. This machine is busy/,
    ),
    expect.stringMatching(/after 30 s/),
  ]);
});

test.each([
  ['nowhere', '', []],
  ['at its other port', '00000000:1F41', []],
  ['at an unknown port', '00000000:84F9', [expect.stringContaining('*:34041. It may still be starting.')]],
  [
    'on localhost only',
    '0100007F:1F40',
    [expect.stringContaining('n1 is listening on 127.0.0.1:8000. Correct `ports`')],
  ],
])(
  'while a node starts and listens %s from 7 s on, there is advice about ports only if they are wrong',
  async (_, address, advice) => {
    const time = virtualTime();
    const refused = Object.assign(new Error('refused'), {
      code: 'ECONNREFUSED',
      address: '10.0.0.1',
      port: 8000,
    });
    const system = {
      ports: { client: 8000, peer: 8001 },
      ready: () => (time.now() < 14e9 ? Promise.reject(refused) : Promise.resolve()),
    } as unknown as System;
    const sockets = async () => ({
      table: time.now() < 7e9 ? '' : `0: ${address} 00000000:0000 0A 0`,
      ports: [8000, 8001],
    });
    const node = { name: 'n1', state: async () => 'running', sockets } as unknown as Node;
    const settings = { options: {}, bug: undefined, runtime: 'local' } as const;
    const lines: unknown[] = [];
    const log = (line: Readonly<Record<string, unknown>>): void => void lines.push(line['progress']);
    await time.run(() =>
      untilAllReady({ system, settings, traits, time, log }, [node], new AbortController().signal),
    );
    expect(lines).toEqual(advice);
  },
);

test.each([
  [
    'another port',
    '00000000:18EB',
    [expect.stringContaining('port 8000. db is listening on *:6379. It may')],
  ],
  [
    'localhost only',
    '0100007F:1F40',
    [expect.stringContaining('db is listening on 127.0.0.1:8000. Correct')],
  ],
  ['its port', '00000000:1F40', []],
])(
  'if a client only times out, and its service listens at %s, the advice is the same',
  async (_, address, advice) => {
    const time = virtualTime();
    const system = {
      compose: { file: 'compose.yml' },
      // A replica of a Compose service may listen on a different port from the one that the system declares.
      ports: { client: 7999 },
      ready: () => (time.now() < 14e9 ? Promise.reject(new Error('gave up')) : Promise.resolve()),
    } as unknown as System;
    const sockets = async () => ({ table: `0: ${address} 00000000:0000 0A 0`, ports: [8000] });
    const node = { name: 'db', state: async () => 'running', sockets } as unknown as Node;
    const settings = { options: {}, bug: undefined, runtime: 'docker' } as const;
    const lines: unknown[] = [];
    const log = (line: Readonly<Record<string, unknown>>): void => void lines.push(line['progress']);
    await time.run(() =>
      untilAllReady({ system, settings, traits, time, log }, [node], new AbortController().signal),
    );
    expect(lines).toEqual(advice);
  },
);

test.each([
  ['repeats a line', 60, (seconds: number) => `${seconds}: the lock is taken`],
  ['prints new lines', 480, (seconds: number) => `step ${'.'.repeat(seconds)}`],
])('on a busy machine, a service that %s is given up after %i s', async (_, seconds, lineAt) => {
  const time = { ...virtualTime(), slowdown: () => 9 };
  const system = { compose: {}, ready: () => Promise.reject(new Error('refused')) } as unknown as System;
  const lastLines = (): string[] => [lineAt(Math.floor(time.now() / 1e9))];
  const node = { name: 'db', state: async () => 'running', lastLines } as unknown as Node;
  const settings = { options: {}, bug: undefined, runtime: 'docker' } as const;
  const lines: unknown[] = [];
  const log = (line: Readonly<Record<string, unknown>>): void => void lines.push(line['progress']);
  const { signal } = new AbortController();
  const ready = time.run(() => untilReady({ system, settings, traits, time, log }, node, signal));
  await expect(ready.catch(({ message, hint }) => `${message} ${hint}`)).resolves.toMatch(
    new RegExp(
      `did not become ready within ${seconds}(\\.\\d)? s.*--option readySeconds=.*--option clients=`,
    ),
  );
  expect(lines.slice(0, 2)).toEqual(['db is not ready after 15 s. Its last output:', `  │ ${lineAt(15)}`]);
});
