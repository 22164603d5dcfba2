import { expect, test } from 'vitest';
import { idleGrowth } from '../../drive/faults/idle-growth.ts';
import type { Time } from '../../time.ts';
import { withPrograms } from './testing/cluster.ts';

const SERVER = `require('node:http').createServer((_, response) => response.end()).listen(80);`;
/** A peer that accepts connections and never reads from them. */
const DEAF = `require('node:net').createServer({ pauseOnConnect: true }, () => {}).listen(80);`;
const every = (body: string): string => `setInterval(() => { ${body} }, 200);`;

const growthOf = (n1: string, n2 = SERVER): Promise<string | undefined> =>
  withPrograms({ n1, n2 }, async ({ nodes, sleep }) => {
    await sleep(5000);
    expect(await nodes.n1.state(), nodes.n1.printed('stderr')).toBe('running');
    return await idleGrowth([nodes.n1], { sleep, now: () => 0 } as Time);
  });

test.for([
  ['an array in a closure', `const backlog = []; ${every(`backlog.push('x'.repeat(500));`)}`],
  ['a string', `let backlog = ''; ${every(`backlog += 'x'.repeat(500);`)}`],
  [
    'a private field',
    `class Peer { #queue = new Map(); add() { this.#queue.set(this.#queue.size, Buffer.alloc(500)); } }
     const peer = new Peer(); ${every('peer.add();')}`,
  ],
  ['timers', every('for (let i = 0; i < 5; i++) setTimeout(() => {}, 1e7);')],
  [
    'data for a peer that does not read',
    `const socket = require('node:net').connect(80, 'n2'); socket.write(Buffer.alloc(2 ** 23));
     ${every(`socket.write('x'.repeat(500));`)}`,
    DEAF,
  ],
])('the growth of %s is noticed', async ([, program = '', peer]) => {
  expect(await growthOf(program, peer)).toMatch(/^the state of n1 grew from \d+ kB to \d+ kB in 128 s/);
});

test.for([
  [
    'a queue with a limit',
    `const backlog = []; ${every(`if (backlog.length < 300) backlog.push('x'.repeat(500));`)}`,
  ],
  [
    'heartbeats whose signals depend on one that lives for ever',
    `const { signal } = new AbortController(); setInterval(() => fetch('http://n2/', {
       signal: AbortSignal.any([signal, AbortSignal.timeout(100)]) }).then((reply) => reply.text(), () => {}), 20);`,
  ],
])('%s is not growth', async ([, program = '']) => {
  expect(await growthOf(program)).toBeUndefined();
});
