import assert from 'node:assert/strict';
import { join } from 'node:path';
import { defineSystem } from 'labrys';
import { application, type ActionContext, type Application, type RequestOptions } from 'labrys/application';

interface Row {
  readonly number: number;
  readonly charges: number;
}

const send =
  (method: string, resource = 'orders', options?: RequestOptions) =>
  ({ key, node, fetch }: ActionContext) =>
    fetch(`http://${node}/${resource}/${key}`, { method, ...options });
/** Like `order`, but a conflict is an answer. */
const attempt = send('POST', 'orders', { accept: [409] });
const [order, find] = [send('POST'), send('GET')];
const rowOf = async (reply: Promise<Response>): Promise<Row> => (await (await reply).json()) as Row;

const retrying = (request: () => Promise<Response>, retries = 5): Promise<Response> =>
  retries === 0 ? request() : request().catch(() => retrying(request, retries - 1));

async function loggedIn(method: string, { key, node, fetch, session }: ActionContext): Promise<Response> {
  session['token'] ??= await (await fetch(`http://${node}/logins`)).json();
  return await fetch(`http://${node}/orders/${key}`, { method, headers: { token: session['token'] } });
}

async function redeem({ key, node, fetch }: Pick<ActionContext, 'key' | 'node' | 'fetch'>): Promise<void> {
  let accepted = 0;
  for (let i = 0; i < 3; i++)
    if ((await fetch(`http://${node}/coupons/${key}`, { method: 'POST', accept: [409] })).ok) accepted++;
  assert.ok(accepted === 1, `it was redeemed ${accepted} times`);
}

/** Reads an order and then an optional banner, and asserts that the order was charged. */
async function view(context: Pick<ActionContext, 'key' | 'node' | 'fetch'>, method: string): Promise<void> {
  const { key, node, fetch } = context;
  const { charges } = await rowOf(fetch(`http://${node}/orders/${key}`));
  await fetch(`http://${node}/banners`, { method }).catch(() => {});
  assert.equal(charges, 1);
}

const charged: Application['invariants'] = {
  'no order is charged twice': {
    forEachKey: true,
    within: '3s',
    async eventually(context) {
      const reply = await find(context);
      if (reply.status !== 404) assert.equal(((await reply.json()) as Row).charges, 1);
    },
  },
};

const refused: Application['invariants'] = {
  'an order that failed does not exist': {
    forEachKey: true,
    within: '1s',
    eventually: async (context) =>
      context.calls().some(({ outcome }) => outcome !== 'fail') || (await find(context)).status === 404,
  },
};

export default defineSystem({
  name: 'shop',
  size: 3,
  nodeNames: (size) => ['db', 'api1', 'api2', 'worker', 'mailer'].slice(0, size),
  ports: { http: 8080 },
  options: {
    behavior: { about: 'what the shop does wrong, or does in an unusual way', default: 'plain' },
    crash: { about: 'whether the database exits on its own: never or once', default: 'never' },
    words: { about: 'the messages of its errors: usual or random', default: 'usual' },
  },
  roles: { names: ['db', 'api', 'worker', 'mailer'], of: async ({ name }) => name.replace(/\d$/, '') },
  expectedErrors: [
    /shedding load/,
    /this is a standby/,
    /the reply was lost/,
    /the first attempt failed/,
    /has expired/,
    /this is a duplicate/,
    /returned 403 "(not now|API rate limit exceeded)"/,
    /returned 424/,
    /returned 302 to \/(maintenance|lobby)/,
    /error=database/,
    // These are the words of curl and of Node's `assert`, for the tests with scripts.
    /error: 429|429 !== 200/,
  ],
  serves: ({ name }) => name.startsWith('api'),
  recipe: (self, [db], { options }) => ({
    command: [
      'node',
      join(import.meta.dirname, 'server.mjs'),
      self.name,
      self.address('http'),
      db?.address('http') ?? '',
      self.data,
      options['behavior'] ?? '',
      options['crash'] ?? '',
      options['words'] ?? '',
    ],
  }),
  ready: async (node, { signal }) => void (await fetch(`http://${node.address('http')}/`, { signal })),
  clients: [
    // This test has the same form as the example in docs/how-to/an-application.md.
    application({
      name: 'orders',
      actions: { order },
      idempotent: ['order'],
      invariants: {
        ...charged,
        'a confirmed order can be found': {
          forEachKey: true,
          async always(context) {
            if (context.acknowledged) assert.equal((await find(context)).status, 200);
          },
        },
      },
    }),
    application({
      name: 'payments',
      actions: { order, pay: send('POST', 'payments', { accept: [404] }) },
      callsPerKey: 3,
      invariants: charged,
    }),
    application({
      name: 'assertions',
      actions: {
        async order(context) {
          const { number } = await rowOf(order(context));
          assert.equal((await rowOf(order(context))).number, number, 'an order keeps its number');
        },
        async cancel(context) {
          assert.ok((await order(context)).ok);
          await send('DELETE')(context);
          assert.equal((await find(context)).status, 404);
        },
      },
      invariants: charged,
    }),
    application({
      name: 'pages',
      actions: {
        async order(context) {
          await order(context);
          const [page] = await Promise.all([
            find(context),
            send('GET', 'offers', { accept: [429] })(context),
          ]);
          assert.equal(page.status, 200);
        },
      },
      invariants: { 'nothing is checked': { always: () => true } },
    }),
    application({
      name: 'totals',
      actions: { order: async (context) => void (await order(context)) },
      invariants: {
        'the count includes every confirmed order': {
          within: '1s',
          async eventually({ node, fetch, calls }) {
            const count = (await (await fetch(`http://${node}/count`)).json()) as number;
            return count >= calls().filter(({ outcome }) => outcome === 'ok').length;
          },
        },
        'a confirmed order is charged': {
          forEachKey: true,
          always: async (context) => !context.acknowledged || (await rowOf(find(context))).charges === 1,
        },
      },
    }),
    application({
      name: 'calls',
      actions: {
        async checkout({ key, node, fetch }) {
          for (const body of ['order', 'pay'])
            await fetch(`http://${node}/rpc/${key}`, { method: 'POST', body });
        },
      },
      invariants: {
        'a confirmed checkout has taken both steps': {
          forEachKey: true,
          always: async (context) => !context.acknowledged || (await rowOf(find(context))).charges === 2,
        },
      },
    }),
    application({
      name: 'parallel',
      actions: {
        async order(context) {
          const reserve = async () =>
            assert.ok(context.random.below(4) > 0 || (await send('POST', 'reservations')(context)).ok);
          await Promise.all([order(context), reserve()]);
        },
      },
      invariants: refused,
    }),
    application({ name: 'refusals', actions: { order }, invariants: refused }),
    application({
      name: 'journey',
      actions: {
        async order(context) {
          context.session['orders'] = (context.session['orders'] ?? 0) + 1;
          return {
            path: `orders/${context.key}`,
            nth: context.session['orders'],
            ...(await rowOf(order(context))),
          };
        },
        pay: ({ node, fetch, earlier }) =>
          fetch(`http://${node}/${earlier['order'].path.replace('orders', 'payments')}`, {
            method: 'POST',
            body: 'card',
          }),
      },
      after: { pay: 'order' },
      invariants: {
        ...charged,
        'a confirmed order keeps its number': {
          forEachKey: true,
          async always(context) {
            const { order: placed } = context.earlier;
            if (placed) assert.equal((await rowOf(find(context))).number, placed.number);
          },
        },
      },
    }),
    application({
      name: 'logins',
      actions: { order: (context) => loggedIn('POST', context) },
      invariants: {
        'a confirmed order can be found': {
          forEachKey: true,
          always: async (context) => !context.acknowledged || (await loggedIn('GET', context)).status === 200,
        },
      },
    }),
    application({
      name: 'hedged',
      actions: {
        order: ({ key, node, fetch }) =>
          fetch(new Request(`http://${node}/orders/${key}`, { method: 'POST', body: key })),
      },
      invariants: {
        'a confirmed order can be found': {
          forEachKey: true,
          async always({ key, node, fetch, acknowledged }) {
            const slower = new AbortController();
            const copies = [1, 2].map(() => fetch(`http://${node}/orders/${key}`, { signal: slower.signal }));
            const { ok } = await Promise.any(copies).finally(() => slower.abort());
            await Promise.allSettled(copies);
            return ok || !acknowledged;
          },
        },
      },
    }),
    application({
      name: 'races',
      actions: { order },
      invariants: {
        'a confirmed order keeps its charge': {
          forEachKey: true,
          async always(context) {
            const check = async () => assert.equal((await rowOf(find(context)))?.charges, 1);
            if (context.acknowledged) await Promise.any([check(), check()]);
          },
        },
      },
    }),
    application({
      name: 'carts',
      actions: {
        async order(context) {
          await order(context).catch(() => order(context));
          return Object.assign((context.session['cart'] ??= {}), { keys: [context.key] });
        },
      },
      invariants: {
        'the result of an order has its key': {
          forEachKey: true,
          always: ({ key, earlier }) => !earlier['order'] || earlier['order'].keys.pop() === key,
        },
      },
    }),
    application({
      name: 'receipts',
      actions: {
        order: async (context) => (await order(context), (await send('GET', 'receipts')(context)).text()),
      },
      invariants: charged,
    }),
    application({
      name: 'accounts',
      actions: { order: async (context) => (await send('POST', 'accounts')(context), await order(context)) },
      invariants: charged,
    }),
    application({
      name: 'permissions',
      actions: {
        order: async (context) => (
          await order(context),
          await send('GET', 'receipts', { accept: [403] })(context)
        ),
      },
      invariants: charged,
    }),
    application({
      name: 'signups',
      actions: {
        order: async (context) => (
          await send('POST', 'accounts', { accept: [409] })(context),
          await order(context)
        ),
      },
      invariants: charged,
    }),
    application({
      name: 'forms',
      actions: {
        async order(context) {
          const page = (await send('POST', 'orders', { accept: [303] })(context)).headers.get('location');
          if (page?.includes('?')) throw new Error(`the form led to ${page}`);
        },
      },
      invariants: {
        'a confirmed order can be found': {
          forEachKey: true,
          always: async (context) => !context.acknowledged || (await find(context)).ok,
        },
      },
    }),
    application({
      name: 'hasty',
      actions: { order: async (context) => (await order(context), assert.ok((await find(context)).ok)) },
      invariants: charged,
    }),
    application({
      name: 'careful',
      actions: {
        order: async (context) => assert.equal((await attempt(context)).ok, (await find(context)).ok),
      },
      invariants: charged,
    }),
    application({
      name: 'exact',
      actions: {
        async order(context) {
          const { ok } = await attempt(context);
          assert.equal((await find(context)).status, ok ? 200 : 404);
        },
      },
      invariants: charged,
    }),
    application({
      name: 'tidy',
      actions: {
        async order(context) {
          try {
            assert.equal((await order(context)).status, 200);
          } finally {
            await send('POST', 'logins')(context);
          }
        },
      },
      invariants: charged,
    }),
    application({
      name: 'products',
      actions: {
        order: ({ key, node, fetch, random }) =>
          fetch(`http://${node}/orders/${key}/products/${random.below(8)}`, { method: 'POST' }),
      },
      invariants: charged,
    }),
    application({
      name: 'cancellations',
      actions: {
        order,
        cancel: ({ key, node, fetch }) => fetch(`http://${node}/payments/${key}/cancel`, { method: 'POST' }),
      },
      after: { cancel: 'order' },
      invariants: charged,
    }),
    application({
      name: 'queries',
      actions: { order },
      invariants: {
        'a confirmed order can be found': {
          forEachKey: true,
          async always(context) {
            if (!context.acknowledged) return;
            const { errors } = (await (await send('POST', 'queries')(context)).json()) as {
              errors?: Error[];
            };
            if (errors) throw new Error(errors[0]?.message);
          },
        },
      },
    }),
    application({
      name: 'mutations',
      actions: {
        order: send('POST', 'mutations'),
        async inspect(context) {
          const { data } = (await (await send('POST', 'mutations')(context)).json()) as { data: Row | null };
          assert.equal(data?.charges, 1);
        },
      },
      invariants: {
        'a confirmed order can be found': {
          forEachKey: true,
          async always(context) {
            if (!context.acknowledged) return;
            const { data } = (await (await send('POST', 'queries')(context)).json()) as { data?: string };
            assert.equal(data, context.key);
          },
        },
      },
    }),
    // The next three tests have the remedies that docs/limitations.md gives for the shops that pass although they are broken.
    application({
      name: 'unaffected',
      actions: { order },
      invariants: {
        'no call fails': {
          within: '1s',
          eventually: ({ calls }) => calls().every(({ outcome }) => outcome === 'ok'),
        },
      },
    }),
    application({
      name: 'partial-data',
      actions: {
        async inspect(context) {
          const reply = await send('POST', 'mutations', { accept: [200] })(context);
          const { data } = (await reply.json()) as { data: Row | null };
          if (data) assert.equal(data.charges, 1);
        },
      },
      invariants: { 'nothing else is checked': { always: () => true } },
    }),
    application({
      name: 'error-lists',
      actions: { order },
      invariants: {
        'a confirmed order is never denied': {
          forEachKey: true,
          async always(context) {
            if (!context.acknowledged) return;
            const reply = await send('POST', 'queries', { accept: [200] })(context);
            assert.doesNotMatch(await reply.text(), /Order not found/);
          },
        },
      },
    }),
    application({
      name: 'texts',
      actions: { order },
      invariants: {
        'a confirmed order lists its charges': {
          forEachKey: true,
          always: async (context) =>
            !context.acknowledged || (await (await find(context)).text()).includes('charges'),
        },
      },
    }),
    application({
      name: 'audits',
      actions: { order },
      invariants: {
        'the books balance': {
          always: async ({ node, fetch }) =>
            ((await (await fetch(`http://${node}/audits`)).json()) as { ok: boolean }).ok,
        },
      },
    }),
    application({
      name: 'readback',
      actions: { order: async (context) => (await order(context), await find(context)) },
      invariants: charged,
    }),
    application({
      name: 'checkouts',
      actions: {
        order: ({ key, node, fetch, random }) =>
          fetch(`http://${node}/checkouts/${key}?${random.below(8) === 0 ? 'voucher' : 'card'}`, {
            method: 'POST',
          }),
      },
      invariants: charged,
    }),
    application({
      name: 'tenants',
      actions: {
        order: ({ key, node, fetch, random }) =>
          fetch(`http://${node}/orders/${key}`, {
            method: 'POST',
            headers: { tenant: random.below(8) === 0 ? 'acme' : 'other' },
          }),
      },
      invariants: charged,
    }),
    application({
      name: 'banners',
      actions: { order },
      invariants: {
        'a confirmed order is charged': {
          forEachKey: true,
          always: (context) => !context.acknowledged || view(context, 'GET'),
        },
      },
    }),
    application({
      name: 'trackers',
      actions: { order: async (context) => (await order(context), await view(context, 'POST')) },
      invariants: charged,
    }),
    application({
      name: 'mail',
      actions: { order },
      invariants: {
        'every confirmed order is mailed': {
          within: '1s',
          async eventually({ node, fetch, calls }) {
            const take = async () => await (await fetch(`http://${node}/mail`, { method: 'POST' })).json();
            const mailed = new Set<unknown>();
            for (let key = await take(); key !== null; key = await take()) mailed.add(key);
            return calls().every(({ key, outcome }) => outcome !== 'ok' || mailed.has(key));
          },
        },
      },
    }),
    application({ name: 'coupons', actions: { redeem }, invariants: charged }),
    application({
      name: 'coupon-checks',
      actions: { order },
      invariants: {
        'a coupon is redeemed once': {
          always: ({ node, fetch, random }) => redeem({ node, fetch, key: `c${random.below(1e9)}` }),
        },
      },
    }),
    application({
      name: 'typo',
      actions: { order },
      invariants: { found: { always: ({ key }) => key !== '' } },
    }),
    application({
      name: 'lenient',
      actions: { order },
      invariants: {
        'no confirmed order is gone': {
          forEachKey: true,
          always: async (context) => (await find(context)).status !== 404 || !context.acknowledged,
        },
      },
    }),
    application({
      name: 'retries',
      actions: { order: (context) => retrying(() => order(context)) },
      invariants: {
        'a confirmed order can be found': {
          forEachKey: true,
          always: async (context) => !context.acknowledged || (await retrying(() => find(context))).ok,
        },
      },
    }),
    application({
      name: 'placeholders',
      actions: { order, view: (context) => send('GET', 'reviews')(context).catch(() => 'no reviews') },
      invariants: charged,
    }),
    // The name of a workload has no meaning, even if it is the one that tests with scripts have.
    application({
      name: 'commands',
      actions: {
        async order(context) {
          const { url, redirected } = (await send('POST', 'orders', { redirect: 'follow' })(context)).clone();
          assert.deepEqual([url, redirected], [`http://api1/orders/${context.key}`, true]);
        },
      },
      invariants: charged,
    }),
  ],
});
