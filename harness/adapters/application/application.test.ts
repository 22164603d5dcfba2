import assert from 'node:assert/strict';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { application, type Application, type Check, type InvariantContext } from './application.ts';
import { ROUTINE_STATUSES } from '../../support/error-kinds.ts';
import { CallLog } from './client.ts';
import { evaluation, resultOfAction } from './outcomes.ts';
import { Exchanges } from './exchanges.ts';

/** Returns the exchanges of a call that has received responses such as `POST orders 201`. The status 0 is no response. */
function after(...responses: readonly string[]): Exchanges {
  const exchanges = new Exchanges();
  for (const response of responses) {
    const [method = '', target = '', status] = response.split(' ');
    if (status === '0') exchanges.failed({ method, target, body: '' }, new Error('refused'));
    else exchanges.answered({ method, target, body: '' }, Number(status), response);
  }
  return exchanges;
}

const evaluate = (check: Check, ...responses: readonly string[]) =>
  evaluation({ check }, after(...responses), {} as InvariantContext);

const fails = () => assert.equal(2, 1);
const failsInJest = () => {
  throw Object.assign(new Error('expect(received).toBe(expected)'), { matcherResult: { pass: false } });
};
const throws = () => Promise.reject(new Error('the total is wrong'));
const returns = () => 'done';

test.for<[string[], () => unknown, string]>([
  [['POST a 201'], returns, 'ok'],
  [['POST a 303'], returns, 'ok'],
  [['GET a 404', 'PUT a 201'], returns, 'ok'],
  [['DELETE a 204', 'GET a 404'], returns, 'ok'],
  [['POST a 201', 'POST a 409'], returns, 'ok'],
  [['POST a 429', 'POST a 201'], returns, 'ok'],
  [['POST a 409'], returns, 'NotApplied'],
  [['POST a 308'], returns, 'NotApplied'],
  [['GET a 404'], returns, 'NotApplied'],
  [['POST a 404', 'GET b 200'], returns, 'NotApplied'],
  [['POST a 404'], () => JSON.parse('<html>') as unknown, 'NotApplied'],
  [['POST a 201', 'POST b 409'], returns, 'RoutineError'],
  [['POST a 0', 'POST a 409'], returns, 'RoutineError'],
  [['POST a 429', 'POST b 201'], returns, 'RoutineError'],
  [['POST a 0', 'POST b 201'], returns, 'Error'],
  [['POST a 408'], returns, 'Error'],
  [['POST a 503'], returns, 'Error'],
  [['POST a 201'], () => new Response(null, { status: 404 }), 'Inexcusable'],
  [['POST a 201'], () => new Response(null, { status: 403 }), 'Error'],
  [['POST a 201'], throws, 'Inexcusable'],
  [['POST a 201', 'GET a 404'], throws, 'Inexcusable'],
  [['POST a 201', 'GET a 404', 'GET a 404'], throws, 'Error'],
  [['POST a 202'], throws, 'Error'],
  [['POST a 201', 'GET a 200', 'GET a 200'], throws, 'Error'],
  [['POST a 201', 'GET b 400 checksum mismatch'], returns, 'Error'],
  [['POST a 201'], fails, 'Violation'],
  [['POST a 201'], failsInJest, 'Violation'],
  [['POST a 201'], () => expect(2).toBe(1), 'Violation'],
  [['POST a 0', 'POST a 201'], fails, 'Inexcusable'],
  [['POST a 429', 'POST a 201'], fails, 'Inexcusable'],
  [['POST a 201', 'GET a 404'], fails, 'Violation'],
  [['POST a 409', 'GET a 404'], fails, 'Inexcusable'],
  [['POST a 412', 'POST b 201', 'GET a 404'], fails, 'Inexcusable'],
  [['POST a 201', 'POST a 409', 'GET a 200'], fails, 'Violation'],
  [['POST a 201', 'GET a 0'], () => assert.ok(false), 'Error'],
  [['GET b 503', 'POST a 201'], fails, 'Inexcusable'],
  [['POST a 201', 'GET a 503'], () => assert.equal(503, 200), 'Error'],
  [['POST a 429'], fails, 'NotApplied'],
  [['POST a 409', 'DELETE b 204'], () => assert.equal(409, 201), 'RoutineError'],
  [['POST a 409', 'POST a 201'], () => assert.deepEqual([409, 201], [201, 201]), 'RoutineError'],
  [['POST a 409', 'GET b 200'], () => assert.equal(409, 201), 'NotApplied'],
  [['POST a 409', 'GET b 200'], () => Promise.reject(new Error('the status is 409')), 'NotApplied'],
  [['POST a 409', 'POST a 201'], () => assert.ok(false), 'Inexcusable'],
  [['POST a 409', 'POST a 201'], fails, 'Inexcusable'],
  [['POST a 201', 'POST a 409 {"step":2}', 'GET a 200'], fails, 'Inexcusable'],
  [['POST a 201', 'POST a 409'], fails, 'Inexcusable'],
  [['POST a 409'], () => assert.equal(409, 201), 'NotApplied'],
  [['POST a 409'], () => assert.equal(undefined, 'paid'), 'NotApplied'],
  [['POST a 409'], () => assert.deepEqual({ error: 'busy' }, { price: 1 }), 'NotApplied'],
  [['PUT a 412'], () => assert.ok(false), 'NotApplied'],
])('an action that has received %j ends as expected: %#', async ([responses, action, expected]) => {
  const outcome = await resultOfAction(action, after(...responses), (status) =>
    ROUTINE_STATUSES.includes(status),
  ).then(
    () => 'ok',
    ({ name }: Error) => name,
  );
  expect(outcome).toBe(expected);
});

test('a function that asserts only that its requests are accepted never accuses an application of its conflicts', async () => {
  const response = fc.tuple(
    fc.constantFrom('GET', 'POST', 'DELETE'),
    fc.constantFrom('a', 'b'),
    fc.constantFrom(200, ...ROUTINE_STATUSES),
  );
  const assertions = fc.constantFrom(
    (statuses: number[]) => statuses.forEach((status) => assert.equal(status, 200)),
    (statuses: number[]) => assert.ok(statuses.every((status) => status === 200)),
    (statuses: number[]) => assert.deepEqual(new Set(statuses), new Set([200])),
  );
  await fc.assert(
    fc.asyncProperty(
      fc.array(response, { minLength: 1, maxLength: 4 }),
      assertions,
      async (all, assertion) => {
        const check = () => assertion(all.map(([, , status]) => status));
        const exchanges = () => {
          const made = after(...all.map((one) => one.join(' ')));
          for (const { message } of made.ended) made.inspected.add(message);
          return made;
        };
        const ofAction = await resultOfAction(check, exchanges(), () => true).catch(
          (error: Error) => error.name,
        );
        expect(ofAction).not.toBe('Violation');
        expect(await evaluation({ check }, exchanges(), {} as InvariantContext).catch(() => true)).toBe(true);
      },
    ),
  );
});

test('a write whose body is unknown is not taken for the retry of another one', async () => {
  const exchanges = new Exchanges();
  for (const status of [429, 200])
    exchanges.answered({ method: 'POST', target: 'graphql' }, status, `${status}`);
  await expect(resultOfAction(returns, exchanges, () => true)).rejects.toHaveProperty('name', 'RoutineError');
});

test('an invariant has a result only if each of its requests was answered in the end', async () => {
  expect(await evaluate(() => true, 'GET a 404', 'POST a 409')).toBe(true);
  expect(await evaluate(() => true, 'GET a 0', 'GET a 200')).toBe(true);
  await expect(evaluate(() => false, 'GET a 0', 'GET a 200')).rejects.toHaveProperty('name', 'Inexcusable');
  for (const status of [409, 429, 503])
    await expect(evaluate(() => true, `GET a ${status}`, 'GET b 200')).rejects.toThrow(`GET a ${status}`);
});

test.for<[Check, string]>([
  [() => false, 'the check returned false'],
  [() => assert.equal(2, 1), 'expected 1, but got 2'],
  [
    () => assert.deepEqual({ charges: 2 }, { charges: 1 }, 'order 7'),
    'order 7: expected { charges: 1 }, but got { charges: 2 }',
  ],
  [() => assert.ok(false, 'the stock is -1'), 'the stock is -1'],
  [() => expect(2).toBe(1), 'expected 1, but got 2'],
])('a violation names the offending value: %#', async ([check, violated]) => {
  expect(await evaluate(check)).toEqual({ violated });
});

test('a check that comes to no result is not a violation', async () => {
  await expect(evaluate(() => Promise.reject(new Error('refused')))).rejects.toThrow('refused');
  await expect(evaluate(() => assert.ifError(new Error('refused')))).rejects.toThrow('refused');
  await expect(evaluate(() => false, 'GET a 0')).rejects.toThrow('refused');
  await expect(evaluate((() => 0) as unknown as Check)).rejects.toThrow('it returned 0');
});

test('no fault excuses an invariant that throws its own error about the data that it has received', async () => {
  const throwing = (cause?: unknown) => () => Promise.reject(new Error('the order is missing', { cause }));
  const failed = new assert.AssertionError({ actual: 1, expected: 2 });
  await expect(evaluate(throwing(), 'GET a 404')).rejects.toHaveProperty('name', 'Inexcusable');
  await expect(evaluate(throwing(failed), 'GET a 200')).rejects.toHaveProperty('name', 'Inexcusable');
  // The body of a successful response may report an outage, as in GraphQL.
  await expect(evaluate(throwing(), 'POST a 200 {"errors":[]}')).rejects.toHaveProperty('name', 'Error');
  const missing = 'POST a 200 {"errors":[{"code":"NOT_FOUND"}]}';
  await expect(evaluate(throwing(), missing)).rejects.toHaveProperty('name', 'Inexcusable');
  for (const outage of ['getaddrinfo ENOTFOUND db', 'host not found', 'no such host'])
    await expect(evaluate(throwing(), `POST a 200 {"errors":["${outage}"]}`)).rejects.toHaveProperty(
      'name',
      'Error',
    );
  await expect(evaluate(throwing(), 'GET a 200 {"total":84}')).rejects.toHaveProperty('name', 'Inexcusable');
  await expect(evaluate(throwing(), 'GET a 0', 'GET b 404')).rejects.toThrow('refused');
});

test.for([
  [['GET ads 503', 'GET a 200 {"price":2}'], 'Inexcusable'],
  [['GET ads 503', 'GET a 200 {"price":21}'], 'Error'],
  [['GET a 200 {"price":2}', 'GET b 503'], 'Inexcusable'],
  [['GET a 200 {"price":21}', 'GET b 503'], 'Error'],
  [['GET b 429', 'GET a 200 {"price":2}'], 'NotApplied'],
] as const)('an invariant that objects to the number 2 after %j ends as %s', async ([responses, name]) => {
  await expect(evaluate(fails, ...responses)).rejects.toHaveProperty('name', name);
});

test('only a read that has received its data, or has learned that there is none, violates an invariant', async () => {
  await fc.assert(
    fc.asyncProperty(fc.integer({ min: 200, max: 599 }), fc.boolean(), async (status, isRedirected) => {
      const exchanges = new Exchanges();
      const request = { method: 'GET', target: 'orders', ...(isRedirected && { redirectedTo: '/login' }) };
      exchanges.answered(request, status, `GET orders ${status}`);
      const found = await evaluation({ check: fails }, exchanges, {} as InvariantContext).catch(() => true);
      const hasData = status < 400 && ![202, 301, 307, 308].includes(status) && !isRedirected;
      expect(found !== true).toBe(hasData || status === 404 || status === 410);
    }),
    { numRuns: 2000 },
  );
});

test('an invariant may expect a lock, but is not violated by one', async () => {
  await expect(evaluate(() => false, 'POST search 409')).rejects.toHaveProperty('name', 'NotApplied');
  await expect(evaluate(fails, 'POST orders 409')).rejects.toHaveProperty('name', 'NotApplied');
  await expect(evaluate(() => assert.equal(412, 200), 'PUT a 412')).rejects.toHaveProperty(
    'name',
    'NotApplied',
  );
  const knowing = (...responses: readonly string[]) => {
    const exchanges = after('POST orders 409', ...responses);
    exchanges.inspected.add('POST orders 409');
    return evaluation({ check: fails }, exchanges, {} as InvariantContext);
  };
  await expect(knowing()).rejects.toHaveProperty('name', 'Inexcusable');
  expect(await knowing('GET orders 200')).toHaveProperty('violated');
  expect(await evaluate(() => true, 'POST search 423')).toBe(true);
  await expect(evaluate(() => false, 'POST search 423')).rejects.toHaveProperty('name', 'NotApplied');
});

test('an invariant sees all calls so far, and only the outcomes that were known when it began', () => {
  fc.assert(
    fc.property(fc.array(fc.nat(5)), fc.nat(), (steps, position) => {
      const log = new CallLog();
      const ends = new Map<number, () => void>();
      const expected = new Map<number, string>();
      const begins = position % (steps.length + 1);
      let view = log.viewFromNow(undefined);
      // Each element of `steps` identifies a call. The call begins at the first occurrence of its number, and ends at
      // the second.
      for (const [i, call] of [...steps, undefined].entries()) {
        if (i === begins) view = log.viewFromNow(undefined);
        if (call === undefined) break;
        if (!expected.has(call)) {
          const end = log.begin('order', call);
          ends.set(call, () => end('ok'));
          expected.set(call, 'unknown');
        } else if (ends.has(call)) {
          ends.get(call)?.();
          ends.delete(call);
          if (i < begins) expected.set(call, 'ok');
        }
      }
      expect(view().map(({ key, outcome }) => [key, outcome])).toEqual([...expected]);
    }),
  );
});

const order = async (): Promise<void> => {};

test.for<[object, string]>([
  [
    { actions: { order }, invariants: { any: { always: order } }, after: { order: 'order' } },
    'to come after itself',
  ],
  [{ actions: { order }, invariants: { any: { always: order } }, after: { order: 'visit' } }, 'names visit'],
  [{ actions: {}, invariants: { x: { always: order } } }, 'at least one function in `actions`'],
  [{ actions: { order }, invariants: {} }, 'at least one entry in `invariants`'],
  [{ actions: { order }, invariants: { x: order } }, 'needs either a function `always` or'],
  [{ actions: { order }, invariants: { x: { eventually: order } } }, 'needs a time limit'],
  [{ actions: { order }, invariants: { x: { eventually: order, within: '10' } } }, 'a duration with a unit'],
  [{ actions: { order }, invariants: { x: { always: order, perKey: true } } }, 'unknown member `perKey`'],
  [{ actions: { order }, invariants: { order: { always: order } } }, 'both an action and an invariant'],
])('a malformed definition is rejected: %#', ([definition, message]) => {
  expect(() => application(definition as Application)).toThrow(message);
});
