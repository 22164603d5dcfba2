import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { realTime } from '../../support/time-real.ts';
import { application, type Application } from './application.ts';

/** Tries an application against a server that stores the paths which are posted to it. */
async function tried(definition: Application, seeds = [1]) {
  const stored = new Set<string | undefined>();
  await using server = createServer(({ method, url }, response) => {
    const wasStored = stored.has(url);
    if (method === 'POST') stored.add(url);
    response.writeHead(method === 'POST' ? (wasStored ? 409 : 201) : wasStored ? 200 : 404).end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const services = [{ name: 'api', ports: ['80'], address: () => address }];
  const steps = [];
  for (const seed of seeds) {
    const run = { services, seed, time: realTime(), signal: new AbortController().signal };
    steps.push(...(await Array.fromAsync(application(definition).tryOut?.(run, ['api']) ?? [])));
  }
  return steps.map(({ name, works, detail }) => (works ? name : `${name}: ${detail}`));
}

const shop: Application = {
  actions: {
    pay: ({ key, fetch }) => fetch(`http://api/payments/${key}`, { method: 'POST' }),
    order: ({ key, fetch, node }) => fetch(`http://${node}/orders/${key}`, { method: 'POST' }),
  },
  after: { pay: 'order' },
  invariants: {
    paid: {
      forEachKey: true,
      always: async ({ key, fetch }) => assert.equal((await fetch(`http://api/payments/${key}`)).status, 200),
    },
  },
};

test('each function is run once in a suitable order, and a second try uses new keys', async () => {
  expect(await tried(shop, [1, 2])).toEqual(['order', 'pay', 'paid', 'order', 'pay', 'paid']);
});

test('every mistake is reported, and none of them hides the others', async () => {
  const steps = await tried({
    ...shop,
    setup: ({ fetch }) => fetch('http://apj/'),
    actions: { ...shop.actions, pay: ({ earlier }) => earlier['ordre'].number },
    invariants: { ...shop.invariants, never: { within: '300ms', eventually: () => false } },
  });
  expect(steps).toEqual([
    'setup: there is no service apj, only api',
    'order',
    expect.stringMatching(/^pay: Cannot read properties of undefined/),
    expect.stringMatching(/^paid: it does not hold for k\d+: expected 200, but got 404/),
    'never: it does not hold: the check returned false',
  ]);
});
