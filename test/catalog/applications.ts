/** The rows of the catalog for applications and scripts. They all test the shop in shop/server.mjs. */
import { join } from 'node:path';
import type { RunVerdict } from '../../harness/record/result.ts';

export const SHOP = join(import.meta.dirname, 'shop/system.ts');

/** One behavior of the shop, with the verdict that it must get. */
export interface ShopRow {
  /** The value of the shop's option `behavior`. */
  readonly behavior: string;
  /** A sentence that describes the shop and the test. */
  readonly about: string;
  readonly verdict: RunVerdict;
  /** A pattern that the verdict's sentence must match, so that the verdict is right for the right reason. */
  readonly says?: RegExp;
  /** True if the shop is broken, but passes. docs/limitations.md says what catches it. */
  readonly isMissed?: true;
  /** True if the database is killed and restarted during the test. */
  readonly restarts?: true;
  /** The options for other faults. */
  readonly faults?: {
    readonly nemesis: string;
    readonly time?: string;
    readonly nemesisInterval?: string;
    readonly nodes?: number;
  };
}

/** The options that restart the database at least once during a test of a few seconds. */
export const RESTARTS = { nemesis: 'kill:@db', nemesisInterval: '2s', quorum: 'always' } as const;

const LOST_REQUESTS = { nemesis: 'lost-request:api1..db', nemesisInterval: '1s' };
const STALL = { nemesis: 'stall:api1..db', nemesisInterval: '1s', time: '18s' };

/** The options for a shop with a worker and a mailer, in which this fault is injected throughout the load. */
const beside = (nemesis: string) => ({
  nemesis,
  nodes: 5,
  nemesisInterval: '1s',
  time: '6s',
  quorum: 'always',
});

const rests = (status: number): ShopRow => ({
  behavior: `rests-${status}`,
  about: `The shop responds with ${status} to all requests for 3 s after the database has restarted.`,
  restarts: true,
  verdict: 'pass',
});

/** Tests with actions and invariants. The default workload is `orders`. */
export const APPLICATION_ROWS: readonly (ShopRow & {
  readonly workload?: string;
  readonly availability?: number;
  /** True if the database exits once during the load, and the test allows that. */
  readonly crashes?: true;
})[] = [
  {
    behavior: 'one-stays-read-only',
    about: 'After the database has restarted, one of two API servers never accepts an order again.',
    restarts: true,
    verdict: 'undecided',
    says: /errors still occurred.* api2\S+ returned 500/,
  },
  {
    behavior: 'stays-locked',
    about: 'After the database has restarted, every order gets 409.',
    restarts: true,
    verdict: 'undecided',
    says: /“order” failed in .* returned 409/,
  },
  {
    behavior: 'payments-stay-down',
    workload: 'payments',
    about: 'After the database has restarted, orders work again, but paying for an order does not.',
    restarts: true,
    verdict: 'undecided',
    says: /errors still occurred.* returned 502/,
  },
  {
    behavior: 'half-forbidden',
    about: 'After the database has restarted, every other order gets 403 for good.',
    restarts: true,
    verdict: 'undecided',
    says: /returned 403/,
  },
  {
    behavior: 'reads-stay-flaky',
    about: 'After the database has restarted, every third read gets 500 for good.',
    restarts: true,
    verdict: 'undecided',
    says: /errors still occurred.* returned 500/,
  },
  {
    behavior: 'reads-stay-flaky',
    about: 'The same happens after the database has crashed on its own, which the test allows.',
    crashes: true,
    verdict: 'undecided',
    says: /errors still occurred.* returned 500/,
  },
  {
    behavior: 'reads-stay-flaky',
    workload: 'retries',
    about: 'The same happens after a restart, and the invariant repeats its request until it succeeds.',
    restarts: true,
    verdict: 'undecided',
    says: /errors still occurred.* returned 500/,
  },
  {
    behavior: 'writes-stay-flaky',
    workload: 'retries',
    about:
      'After a restart, every third order gets 500 for good, and the action repeats it until it succeeds.',
    restarts: true,
    verdict: 'undecided',
    says: /returned 500/,
  },
  {
    behavior: 'stays-throttled',
    about:
      'After the database has restarted, seven of eight orders get 429 for good, however slowly they come.',
    restarts: true,
    verdict: 'undecided',
    says: /“order” failed in .* returned 429/,
  },
  {
    behavior: 'stays-in-maintenance',
    workload: 'receipts',
    about: 'After the database has restarted, every order is redirected to a page that returns 200.',
    restarts: true,
    verdict: 'undecided',
    says: /“order” failed in .* to \/maintenance/,
  },
  {
    behavior: 'brief-maintenance',
    workload: 'receipts',
    about: 'The same happens for only a second. The redirect is listed in `expectedErrors`.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'reads-hang',
    about: 'After the database has restarted, every tenth read hangs for good.',
    restarts: true,
    verdict: 'undecided',
    says: /no answer/,
  },
  {
    behavior: 'glitches-500',
    about: 'Some orders get 500 at once, while only a worker that shares the database is being killed.',
    faults: beside('kill:@worker'),
    verdict: 'pass',
    isMissed: true,
  },
  {
    behavior: 'glitches-500',
    workload: 'unaffected',
    about: 'The same happens, and an invariant requires every call to succeed.',
    faults: beside('kill:@worker'),
    verdict: 'violation',
    says: /no call fails/,
  },
  {
    behavior: 'glitches-503',
    about: 'Some orders get 503 at once, while only a service that talks to nobody is being paused.',
    faults: beside('pause:@mailer'),
    verdict: 'pass',
    isMissed: true,
  },
  {
    behavior: 'glitches-503',
    about: 'The same happens while that service is cut off from the others.',
    faults: beside('partition:@mailer'),
    verdict: 'pass',
    isMissed: true,
  },
  {
    behavior: 'needs-worker',
    about: 'The shop responds with 503 while its worker is down, which it learns from the database.',
    faults: beside('kill:@worker'),
    verdict: 'pass',
  },
  {
    behavior: 'needs-worker',
    about: 'The same happens while the worker cannot reach the database.',
    faults: beside('partition:worker..db'),
    verdict: 'pass',
  },
  {
    behavior: 'one-is-locked',
    about: 'One of two API servers answers 409 to every order.',
    verdict: 'undecided',
    says: /failed in .* at api2.* the table is locked|failed in .* at api2.*"the table is locked"/,
  },
  {
    behavior: 'garbles',
    workload: 'totals',
    about: 'Just after a restart, the shop responds with 200 and a body that is not JSON.',
    restarts: true,
    verdict: 'undecided',
    says: /Unexpected end of JSON input.* surprise/,
  },
  {
    behavior: 'one-has-no-route',
    workload: 'payments',
    about: 'One of two API servers answers 404 to every order, and several calls share each key.',
    verdict: 'undecided',
    says: /no such route/,
  },
  {
    behavior: 'payments-get-lost',
    workload: 'journey',
    about: 'Every fourth payment gets 404, although it comes `after` its order.',
    verdict: 'undecided',
    says: /no such order/,
  },
  {
    behavior: 'old-logins-fail',
    workload: 'logins',
    about:
      'After the database has restarted, every order with an earlier login gets 403 for good, although new logins work.',
    restarts: true,
    verdict: 'undecided',
    says: /returned 403/,
  },
  {
    behavior: 'old-logins-lock',
    workload: 'logins',
    about: 'The same happens with 423, which is otherwise a normal refusal.',
    restarts: true,
    verdict: 'undecided',
    says: /returned 423/,
  },
  {
    behavior: 'old-logins-crash',
    workload: 'logins',
    about: 'The same happens with 500, after which a client begins a new session.',
    restarts: true,
    verdict: 'undecided',
    says: /order did not work for an old session .* returned 500/,
  },
  {
    behavior: 'accounts-stay-locked',
    workload: 'accounts',
    about:
      'After a restart, the first of an action’s two writes gets 409 for good, and the action ignores it.',
    restarts: true,
    verdict: 'undecided',
    says: /accounts.* returned 409/,
  },
  {
    behavior: 'shard-stays-locked',
    workload: 'refusals',
    about: 'After a restart, the orders on half of the keys get 423 for good.',
    restarts: true,
    verdict: 'undecided',
    says: /“order” failed in .* returned 423/,
  },
  ...['coupons', 'coupon-checks'].flatMap((workload, i) => {
    const test = `${i === 0 ? 'An action' : 'An invariant'} redeems a coupon three times, and accepts the 409 of the repetitions`;
    return [
      { behavior: 'plain', workload, about: `${test}.`, verdict: 'pass' as const },
      {
        behavior: 'redeems-twice',
        workload,
        about: `${test}, but the second one is sometimes 201.`,
        verdict: 'violation' as const,
        says: /it was redeemed 2 times/,
      },
    ];
  }),
  {
    behavior: 'conflicts',
    workload: 'hasty',
    about: 'Every fifth order gets 409. The action is not prepared for that, and expects the order.',
    verdict: 'pass',
  },
  {
    behavior: 'conflicts',
    workload: 'careful',
    about: 'The same happens, and the action accepts 409, and expects the order only after 200.',
    verdict: 'pass',
  },
  {
    behavior: 'stores-refused',
    workload: 'careful',
    about:
      'The same happens, but the refused orders are stored. The assertion compares only two truth values.',
    verdict: 'violation',
    says: /expected true, but got false|false == true/,
  },
  {
    behavior: 'stores-refused',
    workload: 'exact',
    about: 'The same happens, and the assertion compares the status of the later read.',
    verdict: 'violation',
    says: /expected 404, but got 200/,
  },
  {
    behavior: 'conflicts',
    workload: 'tidy',
    about:
      'Every fifth order gets 409. The action asserts that it gets 200, and sends another request in `finally`.',
    verdict: 'pass',
  },
  {
    behavior: 'plain',
    workload: 'queries',
    about: 'While the database is down, queries get 200 with a list of errors, as in GraphQL.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'plain',
    workload: 'mutations',
    about: 'The same happens to writes, and the functions assert their data without looking at the errors.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'renumbers',
    workload: 'mutations',
    about: 'The same happens, but just after the restart a response without errors has wrong data.',
    restarts: true,
    verdict: 'violation',
    says: /expected 1, but got 2/,
  },
  {
    behavior: 'renumbers-in-part',
    workload: 'mutations',
    about: 'The same happens, and the response with the wrong data also reports an unrelated error.',
    restarts: true,
    verdict: 'pass',
    isMissed: true,
  },
  {
    behavior: 'renumbers-in-part',
    workload: 'partial-data',
    about: 'The same happens, and the request accepts every response with the status 200.',
    restarts: true,
    verdict: 'violation',
    says: /expected 1, but got 2/,
  },
  {
    behavior: 'denies-orders',
    workload: 'queries',
    about: 'Just after a restart, the list of errors says that a confirmed order was not found.',
    restarts: true,
    verdict: 'pass',
    isMissed: true,
  },
  {
    behavior: 'denies-orders',
    workload: 'error-lists',
    about: 'The same happens, and an invariant accepts the response and objects to that error.',
    restarts: true,
    verdict: 'violation',
    says: /never denied/,
  },
  {
    behavior: 'starts-cold',
    workload: 'readback',
    about: 'Just after a restart, a new order cannot be found, and the action returns that 404.',
    restarts: true,
    verdict: 'undecided',
    says: /it returned the response .* returned 404/,
  },
  {
    behavior: 'vouchers-stay-refused',
    workload: 'checkouts',
    about: 'After a restart, the one checkout in eight that uses a voucher gets 409 for good.',
    restarts: true,
    verdict: 'undecided',
    says: /\?voucher returned 409/,
  },
  {
    behavior: 'keys-stay-locked',
    about: 'An order that failed while the database was down gets 409 for good, although new orders work.',
    restarts: true,
    verdict: 'undecided',
    says: /order did not work for k\d+ .* returned 409/,
  },
  {
    behavior: 'old-orders-fail',
    workload: 'journey',
    about: 'Paying for an old order gets 500, although new orders can be paid for.',
    verdict: 'undecided',
    says: /pay did not work for k\d+ .* returned 500/,
  },
  {
    behavior: 'old-orders-lock',
    workload: 'journey',
    about: 'Paying for an old order gets 423 for good at one of two API servers.',
    faults: { nemesis: 'none', time: '8s' },
    verdict: 'undecided',
    says: /pay did not work for k\d+ .* returned 423/,
  },
  {
    behavior: 'recharges-old',
    workload: 'journey',
    about: 'Paying for an old order charges it a second time, which only an `eventually` invariant sees.',
    verdict: 'violation',
    says: /charged twice/,
  },
  {
    behavior: 'receipts-stop',
    workload: 'receipts',
    about:
      'After a restart, the read that follows each order gets 403 for good, and the action ignores the status.',
    restarts: true,
    verdict: 'undecided',
    says: /returned 403/,
  },
  {
    behavior: 'reads-stay-forbidden',
    workload: 'lenient',
    about:
      'After a restart, every read of an invariant gets 403 for good, and the invariant objects only to 404.',
    restarts: true,
    verdict: 'undecided',
    says: /returned 403/,
  },
  {
    behavior: 'updates-stay-down',
    workload: 'payments',
    about: 'After a restart, the second order on a shared key gets 500 for good.',
    restarts: true,
    verdict: 'undecided',
    says: /the statement is gone/,
  },
  {
    behavior: 'rots-in-html',
    about: 'Just after a restart, orders get a long error page whose end reports a corrupt index.',
    restarts: true,
    verdict: 'undecided',
    says: /the index is corrupt/,
  },
  {
    behavior: 'plain',
    workload: 'typo',
    about: 'An invariant always throws a `TypeError`, which ends the test but must not accuse the shop.',
    faults: { ...RESTARTS, time: '30s' },
    verdict: 'could-not-run',
    says: /needs `forEachKey: true`/,
  },
  {
    behavior: 'drops-orders',
    workload: 'pages',
    about:
      'An action asserts that its order is found, which sometimes fails. It accepts 429 for another read.',
    verdict: 'violation',
    says: /expected 200, but got 404/,
  },
  ...['banners', 'trackers'].flatMap((workload) => [
    {
      behavior: 'forgets-charges',
      workload,
      about: 'Just after a restart, an order shows no charge, and an optional request that follows fails.',
      restarts: true as const,
      verdict: 'undecided' as const,
      says: /expected 1, but got 0/,
    },
    {
      behavior: 'plain',
      workload,
      about: 'Just after a restart, only that optional request fails.',
      restarts: true as const,
      verdict: 'pass' as const,
    },
  ]),
  {
    behavior: 'loses-route',
    about: 'While the database is down, a gateway answers everything with “404 page not found”.',
    restarts: true,
    verdict: 'undecided',
    says: /404 page not found/,
  },
  {
    behavior: 'limits-mail',
    workload: 'mail',
    about: 'A final check drains a queue, and is repeated because one of its requests got 429.',
    verdict: 'undecided',
    says: /earlier evaluation may have changed the data/,
  },
  {
    behavior: 'plain',
    workload: 'mail',
    about: 'That check is repeated at the second API server, where it finds the queue empty.',
    verdict: 'undecided',
    says: /earlier evaluation may have changed the data/,
  },
  {
    behavior: 'drops-mail',
    workload: 'mail',
    about: 'The queue loses an element.',
    verdict: 'violation',
    says: /every confirmed order is mailed/,
  },
  {
    behavior: 'assumes-delivery',
    about: 'The shop confirms an order if its connection to the database is reset, and requests are lost.',
    faults: LOST_REQUESTS,
    verdict: 'violation',
    says: /a confirmed order can be found/,
  },
  {
    behavior: 'assumes-failure',
    workload: 'refusals',
    about: 'The shop refuses an order if the database does not answer within 5 s, and their link stalls.',
    faults: STALL,
    verdict: 'violation',
    says: /an order that failed does not exist/,
  },
  {
    behavior: 'rots',
    workload: 'carts',
    about: 'Every fourth order reports a corrupt index, and the action repeats it successfully.',
    verdict: 'undecided',
    says: /the index is corrupt/,
  },
  {
    behavior: 'plain',
    workload: 'placeholders',
    about: 'The only request of an action always gets 500, and the action returns a placeholder.',
    verdict: 'undecided',
    says: /view never succeeded/,
  },
  {
    behavior: 'no-route',
    workload: 'totals',
    about: 'Every order gets 404, and the action ignores the response.',
    verdict: 'undecided',
    says: /order never succeeded .* returned 404/,
  },
  {
    behavior: 'loses-sessions',
    about: 'Every fifth order gets 401, although there is no fault.',
    verdict: 'undecided',
    says: /returned 401/,
  },
  {
    behavior: 'renumbers',
    workload: 'assertions',
    about:
      'Just after a restart, a repeated order gets a new number, which fails an assertion in the action.',
    restarts: true,
    verdict: 'violation',
    says: /an order keeps its number: expected \d+, but got \d+/,
  },
  {
    behavior: 'answers-null',
    workload: 'totals',
    about:
      'Just after a restart, the shop returns `null` for an order, which causes a `TypeError` in an invariant.',
    restarts: true,
    verdict: 'undecided',
    says: /Cannot read properties of null.* surprise/,
  },
  {
    behavior: 'answers-null',
    workload: 'races',
    about: 'The same happens to an invariant whose assertions are inside `Promise.any`.',
    restarts: true,
    verdict: 'violation',
    says: /expected 1, but got undefined/,
  },
  {
    behavior: 'hides-old-orders',
    about: 'Only the newest ten orders can be found. The test must notice this during the load.',
    verdict: 'violation',
    says: /can be found” did not hold for k\d+ at /,
  },
  {
    behavior: 'drops-old-paid',
    workload: 'journey',
    about: 'Paying for an old order succeeds, but deletes the order.',
    verdict: 'violation',
    says: /keeps its number” did not hold for k\d+ after the load/,
  },
  {
    behavior: 'hides-when-idle',
    about: 'No order can be found for one second in the middle of the final wait.',
    verdict: 'violation',
    says: /can be found” did not hold for k\d+ after the load/,
  },
  {
    behavior: 'one-miscounts',
    workload: 'totals',
    about: 'One of two API servers always reports that there are no orders.',
    verdict: 'violation',
    says: /the count includes every confirmed order/,
  },
  {
    behavior: 'keys-in-memory',
    about: 'Each API server keeps its own idempotency keys.',
    verdict: 'violation',
    says: /charged twice.*expected 1, but got 2/,
  },
  {
    behavior: 'loses-sessions',
    availability: 0.9,
    about:
      'A fifth of the orders fail, but 90 % must succeed. Successful evaluations of invariants do not count.',
    verdict: 'violation',
    says: /availability was/,
  },
  {
    behavior: 'plain',
    about: 'The database crashes on its own, which the test allows.',
    crashes: true,
    verdict: 'pass',
  },
  {
    behavior: 'plain',
    workload: 'logins',
    about: 'Logins survive a restart of the database.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'sticky-logins',
    workload: 'logins',
    about: 'A login is valid only at the API server that issued it.',
    verdict: 'pass',
  },
  {
    behavior: 'plain',
    workload: 'hedged',
    about:
      'An action sends a `Request` object, and an invariant sends each read twice and aborts the slower copy.',
    verdict: 'pass',
  },
  {
    behavior: 'locks-expire',
    about: 'An order that failed while the database was down gets 409 for the next 30 s.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'replays-errors',
    about: 'Every retry of an order that failed gets the error of the first attempt, which is declared.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'rejects-repeats',
    about: 'Every duplicate of an order gets 409, whether or not the order succeeded.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'old-orders-expire',
    workload: 'journey',
    about: 'Paying for an old order gets 410, which is declared.',
    verdict: 'pass',
  },
  {
    behavior: 'plain',
    workload: 'pages',
    about: 'An action ignores the 429 of a read that it does not need.',
    verdict: 'pass',
  },
  { behavior: 'plain', about: 'Requests to the database are lost.', faults: LOST_REQUESTS, verdict: 'pass' },
  {
    behavior: 'plain',
    workload: 'refusals',
    about: 'A link to the database stalls.',
    faults: STALL,
    verdict: 'pass',
  },
  {
    behavior: 'plain',
    workload: 'carts',
    about: 'An action returns an object that later calls change, and an invariant changes its copy too.',
    verdict: 'pass',
  },
  {
    behavior: 'has-quota',
    about: 'Each API server accepts 15 orders in ten seconds, and answers 429 to the others.',
    verdict: 'pass',
  },
  {
    behavior: 'sheds-load',
    workload: 'retries',
    about: 'An action repeats the orders that get a 503 that is listed in `expectedErrors`.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'no-receipts',
    workload: 'permissions',
    about: 'An action accepts the 403 that one of its reads gets from the beginning.',
    verdict: 'pass',
  },
  {
    behavior: 'accounts-exist',
    workload: 'signups',
    about: 'An action creates an account, and accepts the 409 that it gets from the fourth call on.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'leader-moves',
    about: 'Only one API server accepts orders, and the other one takes over after a restart.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'keys-expire',
    about:
      'An order is charged but not confirmed, and its idempotency key has expired when it is retried in the end.',
    restarts: true,
    verdict: 'undecided',
    says: /idempotency key may have expired/,
  },
  {
    behavior: 'cannot-resume-interrupted',
    about: 'Some orders lose their connection, and all retries of them at that server get 500.',
    restarts: true,
    verdict: 'undecided',
    says: /order did not work for k\d+ .* half written/,
  },
  {
    behavior: 'resumes-interrupted',
    about: 'The same happens, but the retries succeed.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'epoch-changes',
    workload: 'journey',
    about: 'After a restart, paying for an old order gets 409.',
    restarts: true,
    verdict: 'undecided',
    says: /pay did not work .*wrong epoch/,
  },
  {
    behavior: 'holds-expire',
    workload: 'journey',
    about: 'The same happens because the order has expired, which is declared.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'payments-start-cold',
    workload: 'journey',
    about: 'Just after a restart, paying for a confirmed order gets 404.',
    restarts: true,
    verdict: 'undecided',
    says: /payments.* returned 404/,
  },
  {
    behavior: 'payments-deny-orders',
    workload: 'journey',
    about: 'The same happens with 422, and the response says that the order does not exist.',
    restarts: true,
    verdict: 'undecided',
    says: /does not exist/,
  },
  {
    behavior: 'trips-over-lock',
    about: 'The database exits when it is first restarted, and starts at the second attempt.',
    restarts: true,
    verdict: 'violation',
    says: /db crashed .*while it was starting/,
  },
  {
    behavior: 'chokes-on-repeats',
    about: 'The second copy of an idempotent order gets 400.',
    verdict: 'undecided',
    says: /cannot be parsed/,
  },
  {
    behavior: 'names-repeats',
    about: 'The same happens because it is a duplicate, which is declared.',
    verdict: 'pass',
  },
  {
    behavior: 'loses-sessions',
    workload: 'payments',
    about: 'Every fifth order gets 401, and several calls share each key.',
    verdict: 'undecided',
    says: /returned 401/,
  },
  {
    behavior: 'limits-with-403',
    about: 'Every fourth request gets 403 with the header `Retry-After`, which is declared.',
    verdict: 'pass',
  },
  {
    behavior: 'limits-in-words',
    about: 'The same happens without that header, and is declared too.',
    verdict: 'pass',
  },
  {
    behavior: 'misdirects',
    about: 'Just after a restart, reads get 421, which fails an assertion but must not accuse the shop.',
    restarts: true,
    verdict: 'undecided',
    says: /returned 421 .*`accept: \[421\]`/,
  },
  {
    behavior: 'blames-dependency',
    about: 'While the database is down, requests get 424, which is declared.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'has-waiting-room',
    about:
      'Just after a restart, orders are redirected to a waiting room that returns 200, and are not stored.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'redirects-to-list',
    about:
      'Every order is redirected to a list, whose query says whether it has failed. The action reads that.',
    restarts: true,
    verdict: 'pass',
    workload: 'forms',
  },
  {
    behavior: 'errs-in-bulk',
    about: 'While the database is down, orders get 200 with `{"errors":true}`.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'reads-not-ok',
    workload: 'races',
    about: 'Just after a restart, reads get 200 with `"ok":false` and an error instead of the order.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'cuts-off',
    workload: 'texts',
    about: 'Just after a restart, a response without a length ends halfway, which must not accuse the shop.',
    restarts: true,
    verdict: 'undecided',
    says: /may have been cut off/,
  },
  {
    behavior: 'unbalanced',
    workload: 'audits',
    about:
      'Just after a restart, the read of an audit returns `{"ok":false}`, which is its data and not an outage.',
    restarts: true,
    verdict: 'violation',
    says: /the books balance/,
  },
  {
    behavior: 'closes-briefly',
    workload: 'totals',
    about: 'Just after a restart, reads and writes are redirected to a maintenance page.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'hangs-up',
    workload: 'retries',
    about: 'Every tenth order loses its connection without any fault, and the action repeats it.',
    verdict: 'undecided',
    says: /no fault explains.*fetch failed/,
  },
  {
    behavior: 'plain',
    workload: 'retries',
    about: 'The same action loses its connections because API servers are killed.',
    faults: { ...RESTARTS, nemesis: 'kill:@api' },
    verdict: 'pass',
  },
  {
    behavior: 'tenant-stays-locked',
    workload: 'tenants',
    about:
      'After a restart, the one order in eight that names a certain tenant in a header gets 423 for good.',
    restarts: true,
    verdict: 'undecided',
    says: /“order” failed in .* returned 423/,
  },
  {
    behavior: 'product-stays-locked',
    workload: 'products',
    about: 'The same happens to the orders of one product, which only a number in their path identifies.',
    restarts: true,
    verdict: 'undecided',
    says: /products\/3 returned 423/,
  },
  {
    behavior: 'product-locks-briefly',
    workload: 'products',
    about: 'The same happens for only five seconds.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'epoch-changes',
    workload: 'cancellations',
    about: 'After a restart, a request about an old order gets 409, and its path contains the word "cancel".',
    restarts: true,
    verdict: 'undecided',
    says: /wrong epoch/,
  },
  rests(409),
  rests(429),
  rests(503),
  {
    behavior: 'rejects-duplicates',
    about: 'The second copy of an order that is still in progress gets 409.',
    verdict: 'pass',
  },
  {
    behavior: 'plain',
    workload: 'calls',
    about: 'An action sends two different writes to one URL, and the second one sometimes gets 409.',
    verdict: 'pass',
  },
  {
    behavior: 'limits-rate',
    about: 'Every fourth request gets 429.',
    verdict: 'pass',
  },
  {
    behavior: 'plain',
    workload: 'parallel',
    about: 'An action sends two writes at once, and one of them gets 409 before the other has been answered.',
    verdict: 'pass',
  },
  {
    behavior: 'sheds-load',
    about: 'Every fourth order gets 503 at all times, and the system lists that in its `expectedErrors`.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'redirects',
    workload: 'commands',
    about: 'An order follows a redirect to another service with 307, and then to its result with 303.',
    verdict: 'pass',
  },
  {
    behavior: 'plain',
    workload: 'payments',
    about: 'A payment gets 404 if it arrives before its order, and accepts that.',
    restarts: true,
    verdict: 'pass',
  },
  {
    behavior: 'plain',
    workload: 'assertions',
    about: 'An action deletes an order, and then expects 404 for it.',
    restarts: true,
    verdict: 'pass',
  },
];

const ORDER = `curl -fsS --max-time 5 -X POST "http://$LABRYS_ADDRESS/orders/$LABRYS_KEY"`;
const FIRST = `"http://$LABRYS_ADDRESS/orders/$(head -n 1 "$LABRYS_STATE/confirmed")"`;

const IN_NODE = `node -e 'fetch(process.argv[1]).then((reply) => assert.strictEqual(reply.status, 200))' ${FIRST}`;

/** The scripts of a test, unless its row replaces them. */
export const SCRIPTS: Readonly<Record<string, string>> = {
  parallel_driver_order: `${ORDER} || exit\necho "$LABRYS_KEY" >> "$LABRYS_STATE/confirmed"`,
  finally_found: `curl -fsS --max-time 5 ${FIRST}`,
};

/** Tests with scripts, which need real nodes. */
export const SCRIPT_ROWS: readonly (ShopRow & {
  readonly scripts?: typeof SCRIPTS;
  readonly waitSeconds?: number;
})[] = [
  {
    behavior: 'renumbers',
    about: 'Just after a restart, a repeated order gets a new number. The driver says so, and exits with 1.',
    restarts: true,
    scripts: {
      parallel_driver_order: `first=$(${ORDER}) && second=$(${ORDER}) || exit
[ "\${first%%,*}" = "\${second%%,*}" ] || { echo "$LABRYS_KEY has two numbers"; exit 1; }
echo "$LABRYS_KEY" >> "$LABRYS_STATE/confirmed"`,
    },
    verdict: 'undecided',
    says: /k\d+ has two numbers/,
  },
  {
    behavior: 'one-hides-first-order',
    about:
      'One of two API servers never finds an order, and a final check waits for it there until it is killed.',
    restarts: true,
    waitSeconds: 3,
    scripts: {
      parallel_driver_order: ORDER,
      finally_found: 'true',
      eventually_found: `until curl -fs -o /dev/null "http://$LABRYS_ADDRESS/first"; do sleep 0.2; done`,
    },
    verdict: 'undecided',
    says: /could not be evaluated after the faults had ended at api2/,
  },
  {
    behavior: 'drops-charge',
    about:
      'One order shows no charge while the database is paused now and then. The driver exits silently with 1.',
    faults: { nemesis: 'pause:@db', nemesisInterval: '300ms' },
    scripts: {
      parallel_driver_order: `row=$(${ORDER}) || exit
echo "$LABRYS_KEY" >> "$LABRYS_STATE/confirmed"
[ "\${row#*'"charges":1'}" != "$row" ]`,
    },
    verdict: 'undecided',
    says: /exit code 1/,
  },
  {
    behavior: 'misses-once',
    about:
      'After a restart, an order is briefly missing. A check retries after a 503, and then reports the 404.',
    restarts: true,
    scripts: {
      anytime_found: `[ -s "$LABRYS_STATE/confirmed" ] || exit 0
until error=$(curl -fsS --max-time 5 ${FIRST} 2>&1); do
  case $error in *'error: 404') echo 'the first order is gone'; exit 1 ;; esac
  echo "$error"; sleep 0.1
done`,
    },
    verdict: 'undecided',
    says: /the first order is gone|error: 404/,
  },
  {
    behavior: 'one-miscounts',
    about:
      'One of two API servers always reports that there are no orders, and a final check asks for their number.',
    scripts: {
      eventually_counted: `count=$(curl -fsS --max-time 5 "http://$LABRYS_ADDRESS/count") || exit\n[ "$count" -gt 0 ]`,
    },
    verdict: 'undecided',
    says: /at api2/,
  },
  {
    behavior: 'plain',
    about:
      'A check fails because it expected 409 and got 200. The expected status is not mistaken for a refusal.',
    scripts: {
      finally_refused: `code=$(curl -sS --max-time 5 -o /dev/null -w '%{http_code}' -X POST ${FIRST}) || exit
[ "$code" = 409 ] || { echo "expected status 409, got $code"; exit 1; }`,
    },
    verdict: 'violation',
    says: /expected status 409, got 200/,
  },
  {
    behavior: 'hides-old-orders',
    about: 'Only the newest ten orders can be found, and a check in JavaScript fails an assertion.',
    scripts: { finally_found: IN_NODE },
    verdict: 'violation',
    says: /finally_found/,
  },
  {
    behavior: 'limits-first-read',
    about: 'The first read gets 429, which fails the same assertion. That message is declared.',
    scripts: { finally_found: IN_NODE },
    verdict: 'pass',
  },
  {
    behavior: 'limits-first-read',
    about: 'The same happens to a check that takes any failed request for a missing order.',
    scripts: { finally_found: `curl -sf ${FIRST} | grep -q number || { echo 'it is missing'; exit 1; }` },
    verdict: 'undecided',
    says: /could not be confirmed/,
  },
  {
    behavior: 'plain',
    about: 'A final check prints its progress, and always gets 429 from `curl -sf`, which prints nothing.',
    scripts: { finally_found: 'echo checking; curl -sf "http://$LABRYS_ADDRESS/offers"' },
    verdict: 'undecided',
    says: /could not be evaluated .*exit code 22/,
  },
  {
    behavior: 'one-is-locked',
    about: 'One of two API servers answers 409 to every order.',
    verdict: 'undecided',
    says: /no fault explains.*error: 409/,
  },
  {
    behavior: 'limits-for-a-while',
    about: 'All requests get 429 for a while, and a check reports that in words of its own.',
    scripts: {
      anytime_found: `[ -s "$LABRYS_STATE/confirmed" ] || exit 0
curl -sf --max-time 5 -o /dev/null ${FIRST} || { echo "could not fetch the order"; exit 1; }`,
    },
    verdict: 'undecided',
    says: /could not be confirmed/,
  },
  {
    behavior: 'limits-deletions',
    about:
      'A final check deletes two orders. The second deletion gets 429, and the repeated check misses the first order.',
    scripts: {
      finally_found: `for key in $(head -n 2 "$LABRYS_STATE/confirmed"); do
  curl -fsS --max-time 5 -o /dev/null "http://$LABRYS_ADDRESS/orders/$key" || exit
  curl -fsS --max-time 5 -o /dev/null -X DELETE "http://$LABRYS_ADDRESS/orders/$key" || exit
done`,
    },
    verdict: 'undecided',
    says: /error: 404/,
  },
  {
    behavior: 'glitches-500',
    about: 'Some orders get 500 at once, while only a worker that no script uses is being killed.',
    faults: { ...beside('kill:@worker'), time: '14s' },
    verdict: 'pass',
    isMissed: true,
  },
  {
    behavior: 'needs-worker',
    about: 'The shop responds with 503 while that worker is down.',
    faults: beside('kill:@worker'),
    verdict: 'pass',
  },
  {
    behavior: 'limits-rate',
    about: 'Every fourth request gets 429, and the error of `curl` is declared.',
    verdict: 'pass',
  },
  {
    ...rests(503),
    about: 'The shop responds with 503 for 3 s after a restart, and the scripts print the errors of `curl`.',
  },
];

const RESULTS: Readonly<Record<RunVerdict, string>> = {
  violation: 'F',
  undecided: 'N',
  'could-not-run': 'N',
  pass: 'P',
};

const table = (rows: readonly ShopRow[]): string =>
  [
    '| behavior | description | result |',
    '|---|---|:-:|',
    ...rows.map(
      ({ behavior, about, verdict, isMissed }) =>
        `| \`${behavior}\` | ${about} | ${isMissed ? '**missed**' : RESULTS[verdict]} |`,
    ),
  ].join('\n');

/** Returns the section of docs/results/catalog.md that lists these rows. */
export const applicationsSection = (): string => `## Applications and scripts

Tests of [an application](../how-to/an-application.md) run in the simulation against [a small shop](../../test/catalog/shop/server.mjs), which has a database and two API servers.
The result **P** means that the shop is correct and the test passes. [Known limitations](../limitations.md#errors) explains the rows that are **missed**.

${table(APPLICATION_ROWS)}

Tests that consist of [scripts](../how-to/commands.md) run against the same shop on real nodes.

${table(SCRIPT_ROWS)}`;
