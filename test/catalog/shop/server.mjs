// A small shop. The node `db` stores the orders for the API servers. Larger tests add a worker, which reports to the
// database, and a mailer, which talks to nobody. See ../applications.ts for the behaviors that can be switched on.
import {
  closeSync,
  existsSync,
  fsyncSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { createServer, get } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

const [name, address, db, data, behavior, crash, words] = process.argv.slice(2);

/** How long a key stays locked after its order has failed. */
const LOCK_MS = { 'keys-stay-locked': Infinity, 'locks-expire': 30_000 };

/** The response to a payment for an old order. */
const OLD_ORDERS = {
  'old-orders-expire': [410, 'the order has expired'],
  'old-orders-fail': [500, 'the archive is offline'],
  'old-orders-lock': [423, 'the order is locked'],
};

/** The response to a payment for a very old order, once the database has restarted. */
const AFTER_RESTART = {
  'epoch-changes': [409, 'wrong epoch'],
  'holds-expire': [409, 'the hold has expired'],
};

/** Returns the handler of the database, which maps keys to rows and syncs every change. */
function database() {
  const journal = openSync(`${data}/journal`, 'a');
  const directory = openSync(data, 'r');
  fsyncSync(directory);
  closeSync(directory);
  const lines = readFileSync(`${data}/journal`, 'utf8').split('\n').slice(0, -1);
  const rows = new Map(lines.map((line) => JSON.parse(line)));
  if (crash === 'once' && rows.size === 0) setTimeout(() => process.exit(1), 2100);
  const lock = `${data}/lock`;
  if (behavior === 'trips-over-lock' && existsSync(lock)) {
    rmSync(lock);
    throw new Error('the lock file is stale');
  }
  writeFileSync(lock, '');
  const put = (key, row) => {
    writeSync(journal, `${JSON.stringify([key, row])}\n`);
    fsyncSync(journal);
    rows.set(key, row);
  };
  const taken = new Set();
  let workerSeenAt = performance.now();
  return (_, __, verb, key) => {
    if (verb === 'heartbeat') return [200, (workerSeenAt = performance.now())];
    if (verb === 'worker') return [200, performance.now() - workerSeenAt < 500];
    const row = rows.get(key);
    if (verb === 'take') {
      const [next] = rows.keys().filter((one) => !taken.has(one));
      return [200, next === undefined ? null : (taken.add(next), next)];
    }
    if (verb === 'count') return [200, rows.size];
    if (verb === 'insert' && !row) put(key, { number: rows.size, charges: 1 });
    if (verb === 'charge') put(key, { number: row?.number ?? rows.size, charges: (row?.charges ?? 0) + 1 });
    if (verb === 'delete') put(key, null);
    return rows.get(key)
      ? [200, { ...rows.get(key), newer: rows.size - rows.get(key).number }]
      : [404, 'no such order'];
  };
}

/** Returns the handler of an API server. */
function api() {
  const seen = new Set();
  const inProgress = new Set();
  const ordersIn = [];
  const redeemed = new Map();
  const lockedUntil = new Map();
  let [requests, writes, lastWrite] = [0, 0, Infinity];
  /** Whether the latest request to the database failed, and the time at which the database was last seen to be back. */
  let [isAway, backAt] = [false, undefined];
  const isBack = (ms = Infinity) => backAt !== undefined && performance.now() - backAt < ms;
  async function ask(verb, key) {
    try {
      const reply = await new Promise((resolve, reject) =>
        get(`http://${db}/${verb}/${key}`, resolve).on('error', reject),
      );
      const body = await json(reply);
      if (isAway) [isAway, backAt] = [false, performance.now()];
      return [reply.statusCode, body];
    } catch (error) {
      isAway = true;
      throw error;
    }
  }

  /** Admits 15 orders in every period of ten seconds. */
  function isWithinQuota() {
    const period = Math.floor(performance.now() / 10_000);
    ordersIn[period] = (ordersIn[period] ?? 0) + 1;
    return ordersIn[period] <= 15;
  }

  async function order(key) {
    lastWrite = performance.now();
    writes++;
    const [, glitch] = /^glitches-(\d+)$/.exec(behavior) ?? [];
    if (glitch && writes >= 110 && writes < 115) return [Number(glitch), 'a glitch'];
    if (behavior === 'needs-worker' && !(await ask('worker'))[1]) return [503, 'no worker is running'];
    if (behavior === 'one-stays-read-only' && name === 'api2' && isBack())
      return [500, 'the connection is read-only'];
    if (behavior === 'stays-locked' && isBack()) return [409, 'the table is locked'];
    if (behavior === 'half-forbidden' && isBack() && writes % 2 === 0) return [403, 'not allowed'];
    if (behavior === 'writes-stay-flaky' && isBack() && writes % 3 === 0) return [500, 'a stale connection'];
    if (behavior === 'stays-throttled' && isBack() && writes % 8 > 0) return [429, 'slow down'];
    if (behavior === 'has-quota' && !isWithinQuota()) return [429, 'slow down'];
    if (behavior === 'one-has-no-route' && name === 'api2') return [404, 'no such route'];
    if (behavior === 'sheds-load' && writes % 4 === 0) return [503, 'the shop is shedding load'];
    if (behavior === 'one-is-locked' && name === 'api2') return [409, 'the table is locked'];
    if (behavior === 'rots' && writes % 4 === 0) return [500, 'the index is corrupt'];
    if (behavior === 'rots-in-html' && isBack(1000))
      return [500, `<style>${'p { margin: 0 }'.repeat(200)}</style><p>the index is corrupt</p>`];
    if (behavior === 'updates-stay-down' && isBack() && (await ask('get', key))[0] === 200)
      return [500, 'the statement is gone'];
    if (behavior === 'leader-moves') await ask('count');
    if (behavior === 'leader-moves' && (name === 'api1') === isBack()) return [503, 'this is a standby'];
    if (behavior === 'shard-stays-locked' && isBack() && key.slice(1) % 2 === 0)
      return [423, 'the shard is locked'];
    if (behavior === 'hangs-up' && writes % 10 === 0) return [];
    if (behavior === 'conflicts' && writes % 5 === 0) return [409, 'a conflict'];
    if (behavior === 'stores-refused' && writes % 5 === 0)
      return (await ask('insert', key), [409, 'a conflict']);
    if (behavior === 'no-route') return [404, 'no such route'];
    if (behavior === 'loses-sessions' && writes % 5 === 0) return [401, 'who are you?'];
    if (behavior === 'keys-expire' && (await ask('get', key))[1].newer > 10) return await ask('charge', key);
    if (behavior === 'keys-expire' && key === 'k1')
      return (await ask('insert', key), [503, 'the reply was lost']);
    if (behavior === 'keys-in-memory')
      return await ask(seen.has(key) ? 'get' : (seen.add(key), 'charge'), key);
    if (behavior === 'rejects-duplicates' && inProgress.has(key)) return [409, 'this order is in progress'];
    if (behavior === 'chokes-on-repeats' && seen.has(key))
      return [400, 'the stored response cannot be parsed'];
    if (behavior === 'names-repeats' && seen.has(key)) return [400, 'this is a duplicate'];
    if (behavior.endsWith('-interrupted') && !seen.has(key) && isBack(1000))
      return (seen.add(key), seen.add(`cut ${key}`), []);
    if (behavior === 'cannot-resume-interrupted' && seen.has(`cut ${key}`))
      return [500, 'the order is half written'];
    if (behavior === 'rejects-repeats' && seen.has(key)) return [409, 'this key has been used'];
    if (lockedUntil.get(key) > performance.now()) return [409, 'this order is in progress'];
    if (behavior === 'replays-errors' && seen.has(`failed ${key}`)) return [500, 'the first attempt failed'];
    if (behavior.endsWith('-repeats')) seen.add(key);
    // Each server remembers only its own requests, so it looks up the other server's orders in the database.
    if (behavior === 'rejects-repeats' && (await ask('get', key))[0] === 200)
      return [409, 'this key has been used'];
    if (behavior === 'assumes-delivery') return await ask('insert', key).catch(() => [200, 'sent']);
    if (behavior === 'assumes-failure')
      return await Promise.race([ask('insert', key), sleep(5000, [409, 'the order was canceled'])]);
    inProgress.add(key);
    try {
      if (behavior === 'rejects-duplicates') await sleep(200);
      const [status, row] = await ask('insert', key).catch((error) => {
        seen.add(`failed ${key}`);
        lockedUntil.set(key, performance.now() + (LOCK_MS[behavior] ?? 0));
        throw error;
      });
      if (behavior === 'drops-charge' && row.number === 25) return [status, { charges: 0 }];
      if (behavior === 'redirects') return [303, '', { location: `/orders/${key}` }];
      return [status, behavior === 'renumbers' && isBack(1000) ? { number: writes } : row];
    } finally {
      inProgress.delete(key);
    }
  }

  async function find(key) {
    const [status, row] = await ask('get', key);
    if (behavior === 'reads-stay-flaky' && isBack() && ++requests % 3 === 0)
      return [500, 'a stale connection'];
    if (behavior === 'reads-hang' && isBack() && ++requests % 10 === 0) await new Promise(() => {});
    if (behavior === 'reads-stay-forbidden' && isBack()) return [403, 'not allowed'];
    if (behavior === 'drops-orders' && ++requests % 5 === 0) return [404, 'no such order'];
    if (behavior === 'limits-first-read' && ++requests === 1) return [429, 'slow down'];
    if (behavior === 'reads-not-ok' && isBack(1000)) return [200, { ok: false, error: 'warming_up' }];
    if (behavior === 'cuts-off' && isBack(1000)) return ['cut off', '{"number":'];
    if (behavior === 'misdirects' && isBack(1000)) return [421, 'try another server'];
    if (behavior === 'starts-cold' && isBack(1000)) return [404, 'no such order'];
    if (behavior === 'forgets-charges' && isBack(1000)) return [200, { charges: 0 }];
    if (behavior === 'garbles' && isBack(1000)) return [200];
    const idleMs = performance.now() - lastWrite;
    if (behavior === 'hides-old-orders' && row.newer > 10) return [404, 'no such order'];
    if (behavior === 'hides-when-idle' && idleMs > 1000 && idleMs < 2000) return [404, 'no such order'];
    if (behavior === 'misses-once' && isBack() && !seen.has(key) && seen.add(key))
      return [404, 'no such order'];
    return [status, behavior === 'answers-null' && isBack(1000) ? null : row];
  }

  return async (method, { token, tenant }, resource, key, _, product) => {
    if (
      behavior.startsWith('product-') &&
      product === '3' &&
      isBack(behavior.endsWith('-briefly') ? 5000 : Infinity)
    )
      return [423, 'it is locked'];
    if (behavior === 'tenant-stays-locked' && isBack() && tenant === 'acme') return [423, 'it is locked'];
    const [, busy] = /^rests-(\d+)$/.exec(behavior) ?? [];
    if (busy && isBack(3000)) return [Number(busy), 'try again later'];
    if (behavior === 'limits-for-a-while' && ++requests > 20 && requests <= 100) return [429, 'slow down'];
    if (behavior === 'limits-rate' && ++requests % 4 === 0) return [429, 'slow down'];
    if (behavior === 'limits-with-403' && ++requests % 4 === 0) return [403, 'not now', { 'retry-after': 1 }];
    if (behavior === 'limits-in-words' && ++requests % 4 === 0) return [403, 'API rate limit exceeded'];
    if (behavior === 'has-waiting-room' && method === 'POST' && isBack(1000))
      return [302, '', { location: '/lobby' }];
    if (behavior === 'redirects-to-list' && method === 'POST') {
      const query = await ask('insert', key).then(
        () => '',
        () => '?error=database',
      );
      return [303, '', { location: `/lobby/all${query}` }];
    }
    if (behavior === 'errs-in-bulk' && method === 'POST')
      return await ask('insert', key).catch(() => [200, { errors: true }]);
    if (resource === 'first')
      return behavior === 'one-hides-first-order' && name === 'api2' ? [404, 'no such order'] : [200, 1];
    if (resource === 'lobby') return [200, 'please wait'];
    if (resource === 'audits') return [200, { ok: !(behavior === 'unbalanced' && isBack(1000)) }];
    if (resource === 'logins') return [200, `${name}-${isBack() ? 'new' : 'old'}`];
    if (token !== undefined && behavior === 'sticky-logins' && !token.startsWith(name))
      return [401, 'who are you?'];
    if (method === 'POST' && token?.endsWith('old') && behavior === 'old-logins-fail' && isBack())
      return [403, 'the session is broken'];
    if (method === 'POST' && token?.endsWith('old') && behavior === 'old-logins-lock' && isBack())
      return [423, 'the session is locked'];
    if (method === 'POST' && token?.endsWith('old') && behavior === 'old-logins-crash' && isBack())
      return [500, 'the session cannot be loaded'];
    if (resource === 'queries') {
      const [status] = await ask('get', key).catch(() => []);
      if (status === 200 && !(behavior === 'denies-orders' && isBack(1000))) return [200, { data: key }];
      return [200, { errors: [{ message: status ? 'Order not found' : 'Unexpected error' }] }];
    }
    if (resource === 'mutations') {
      const [, row] = await ask('insert', key).catch(() => []);
      if (!row) return [200, { data: null, errors: [{ message: 'Unexpected error' }] }];
      const errors =
        behavior === 'renumbers-in-part' && isBack(1000) ? [{ message: 'no avatar' }] : undefined;
      return [200, { data: behavior.startsWith('renumbers') && isBack(1000) ? { charges: 2 } : row, errors }];
    }
    if (resource === 'payments' && behavior === 'payments-deny-orders' && isBack(1000))
      return [422, 'the order does not exist'];
    if (resource === 'checkouts')
      return behavior === 'vouchers-stay-refused' && isBack() && key.endsWith('?voucher')
        ? [409, 'not now']
        : await ask('insert', key.split('?')[0]);
    // A coupon is redeemed three times, of which only the first may succeed.
    if (resource === 'coupons') {
      redeemed.set(key, (redeemed.get(key) ?? 0) + 1);
      const limit = behavior === 'redeems-twice' && redeemed.size % 5 === 1 ? 2 : 1;
      return redeemed.get(key) <= limit ? [201, 'redeemed'] : [409, 'it has been redeemed'];
    }
    if (resource === 'accounts')
      return (behavior === 'accounts-exist' ? ++requests > 3 : isBack()) ? [409, 'not now'] : [201, key];
    // The first call with a key places an order, and the second one pays for it.
    if (resource === 'rpc' && !seen.has(key)) return (seen.add(key), await ask('insert', key));
    if (resource === 'rpc') return ++requests % 5 === 0 ? [409, 'a conflict'] : await ask('charge', key);
    if (resource === 'mail' && behavior === 'limits-mail' && ++requests === 3) return [429, 'slow down'];
    if (resource === 'mail' && behavior === 'drops-mail' && ++requests === 3) await ask('take');
    if (resource === 'mail') return await ask('take');
    if (resource === 'banners') return isBack(1000) ? [503, 'warming up'] : [200, 'sale'];
    if (resource === 'reservations') return [409, 'it is reserved already'];
    if (resource === 'count')
      return behavior === 'one-miscounts' && name === 'api2' ? [200, 0] : await ask('count');
    if (resource === 'reviews') return [500, 'the reviews are broken'];
    if (resource === 'offers') return [429, 'slow down'];
    if (
      resource === 'payments' &&
      behavior in AFTER_RESTART &&
      isBack() &&
      (await ask('get', key))[1].newer > 30
    )
      return AFTER_RESTART[behavior];
    if (
      resource === 'payments' &&
      behavior.startsWith('old-orders-') &&
      (await ask('get', key))[1].newer > 10
    )
      return behavior === 'old-orders-lock' && name === 'api1' ? [200, 'paid'] : OLD_ORDERS[behavior];
    if (resource === 'payments' && behavior === 'recharges-old' && (await ask('get', key))[1].newer > 10)
      return await ask('charge', key);
    if (resource === 'payments' && behavior === 'payments-start-cold' && isBack(1000))
      return [404, 'no such order'];
    if (resource === 'receipts')
      return behavior === 'no-receipts' || (behavior === 'receipts-stop' && isBack())
        ? [403, 'not allowed']
        : [200, key];
    if (resource === 'payments' && behavior === 'drops-old-paid' && (await ask('get', key))[1].newer > 10)
      return await ask('delete', key).then(() => [200, 'paid']);
    if (resource === 'payments' && behavior === 'payments-get-lost' && ++requests % 4 === 0)
      return [404, 'no such order'];
    if (resource === 'payments')
      return behavior === 'payments-stay-down' && isBack() ? [502, 'no provider'] : await ask('get', key);
    if (method === 'DELETE' && behavior === 'limits-deletions' && ++requests === 2) return [429, 'slow down'];
    if (method === 'DELETE') return await ask('delete', key).then(() => [200, 'deleted']);
    if (resource === 'maintenance') return [200, 'we will be back'];
    if (behavior === 'stays-in-maintenance' && method === 'POST' && isBack())
      return [302, '', { location: '/maintenance' }];
    if (behavior === 'closes-briefly' && isBack(1000)) return [302, '', { location: '/maintenance' }];
    if (behavior === 'brief-maintenance' && method === 'POST' && isBack(1000))
      return [302, '', { location: '/maintenance' }];
    if (behavior === 'redirects' && resource === 'orders' && method === 'POST')
      return [307, '', { location: `http://api1/new-orders/${key}` }];
    return await (method === 'POST' ? order(key) : find(key));
  };
}

if (name === 'worker')
  setInterval(() => get(`http://${db}/heartbeat`, (reply) => reply.resume()).on('error', () => {}), 100);

/** Returns the body of an error response, in which every letter and digit is replaced if the test asks for that. */
const message = (text) =>
  words === 'random'
    ? text.replaceAll(/\w/g, () => String.fromCodePoint(97 + Math.floor(Math.random() * 26)))
    : text;

const handle = name === 'db' ? database() : api();
const [host, port] = address.split(':');
createServer(async ({ method, url, headers }, response) => {
  if (url === '/') return void response.end();
  try {
    const [status, body, more] = await handle(method, headers, ...url.split('/').slice(1));
    if (status === undefined) response.destroy();
    else if (status === 'cut off') response.socket.end(`HTTP/1.0 200 OK\r\n\r\n${body}`);
    else
      response
        .writeHead(status, more)
        .end(status < 300 ? JSON.stringify(body) : message(JSON.stringify(body)));
  } catch {
    if (behavior === 'loses-route') return void response.writeHead(404).end(message('404 page not found'));
    response
      .writeHead(behavior === 'blames-dependency' ? 424 : 503)
      .end(message('the database cannot be reached'));
  }
}).listen(Number(port), host).keepAliveTimeout = 120_000;
