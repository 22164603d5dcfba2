import assert from 'node:assert/strict';
import { join } from 'node:path';
import { defineSystem, NotApplied } from 'labrys';
import { application, type Application } from 'labrys/application';

const actions: Application['actions'] = {
  order: ({ key, fetch }) => fetch(`http://api/${key}`, { method: 'POST' }),
};

const chargedOnce = application({
  actions,
  invariants: {
    'each order is charged exactly once': {
      forEachKey: true,
      within: '2s',
      async eventually({ key, fetch, acknowledged }) {
        const charges = (await (await fetch(`http://payments/${key}`)).json()) as number;
        if (acknowledged || charges > 0) assert.deepEqual({ charges }, { charges: 1 });
      },
    },
  },
});

/**
 * An application with carelessly written invariants. Each of them mistakes a failed request for a wrong result, in a
 * different way.
 */
const careless = application({
  name: 'careless',
  actions,
  invariants: {
    'it throws': { always: async ({ fetch }) => void (await fetch('http://api/')) },
    'it catches': { always: ({ fetch }) => fetch('http://api/').then(Boolean, () => false) },
    'it does not reject': { always: ({ fetch }) => assert.doesNotReject(fetch('http://api/')) },
    'it has a client of its own': {
      async always({ address, signal }) {
        assert.equal((await fetch(`http://${address('api')}/`, { signal })).status, 200);
      },
    },
    'charges are between the confirmed orders and all orders': {
      async always({ fetch, calls }) {
        const charges = (await (await fetch('http://payments/')).json()) as number;
        return (
          calls().filter(({ outcome }) => outcome === 'ok').length <= charges && charges <= calls().length
        );
      },
    },
  },
});

const blind = application({
  name: 'blind',
  actions,
  invariants: {
    'no order is refunded': {
      forEachKey: true,
      within: '1s',
      eventually: async ({ key, fetch }) =>
        (await fetch(`http://payments${key === 'k7' ? 's' : ''}/${key}`)).ok,
    },
  },
});

const STOCK = 60;

const soldOut = application({
  name: 'sold-out',
  actions: {
    async order({ key, fetch }) {
      if (Number(key.slice(1)) >= STOCK) throw new NotApplied('sold out');
      await fetch(`http://api/${key}`, { method: 'POST' });
    },
  },
  invariants: {
    'nothing is oversold': {
      always: async ({ fetch }) => ((await (await fetch('http://payments/')).json()) as number) <= STOCK,
    },
  },
});

export default defineSystem({
  name: 'till',
  size: 2,
  nodeNames: () => ['api', 'payments'],
  ports: { http: 8080 },
  bugs: {
    'new-id-for-retry': 'the API repeats a charge under another id',
    'charges-later': 'the API confirms an order that is only in its memory',
    'fails-once': 'an assertion fails before the first restart, and never again',
  },
  recipe: (self, [, payments], { bug = 'none', runtime }) => ({
    command: [
      'node',
      join(import.meta.dirname, 'till.mjs'),
      self.name,
      self.address('http'),
      payments?.address('http') ?? '',
      self.data,
      bug,
      // Real nodes get a long timeout, because on a busy machine a short one would make requests fail even without a
      // fault.
      runtime === 'sim' ? '300' : '10000',
    ],
  }),
  ready: async (node, { signal }) => void (await fetch(`http://${node.address('http')}/`, { signal })),
  serves: ({ name }) => name === 'api',
  clients: [chargedOnce, careless, blind, soldOut],
});
