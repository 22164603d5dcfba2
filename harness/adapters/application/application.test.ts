import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { endingOfError } from '../../drive/load/operation-errors.ts';
import { application, type Application, type Check } from './application.ts';
import { CallLog } from './client.ts';
import { endingOfStatus, Exchanges } from './exchanges.ts';
import { evaluation, resultOfAction } from './outcomes.ts';

/** Returns the exchanges of a call that has received responses such as `POST orders 201`. The status 0 is no response. */
function after(...responses: readonly string[]): Exchanges {
  const exchanges = new Exchanges();
  for (const response of responses) {
    const [method = '', target = '', status] = response.split(' ');
    const request = { method, target, body: '' };
    if (status === '0') exchanges.failed(request, new Error('refused'));
    else exchanges.responded(request, Number(status), response, endingOfStatus(request, Number(status)));
  }
  return exchanges;
}

const withOwnDriver = (exchanges: Exchanges): Exchanges =>
  Object.assign(exchanges, { hasOwnDriver: () => true });

const evaluate = (check: Check, ...responses: readonly string[]) =>
  evaluation(check as () => unknown, after(...responses));

/** Describes how a call has ended, and whether it certainly had no effect. */
const describe = (error: Error): string =>
  error.name === 'Violation'
    ? 'violation'
    : `${endingOfError(error)}${error.name === 'NotApplied' ? ' without effect' : ''}`;

const act = (action: () => unknown, exchanges: Exchanges): Promise<string> =>
  resultOfAction(action, exchanges).then(() => 'answer', describe);

const fails = () => assert.equal(2, 1);
const failsInJest = () => {
  throw Object.assign(new Error('expect(received).toBe(expected)'), { matcherResult: { pass: false } });
};
const throws = () => Promise.reject(new Error('the total is wrong'));
const returns = () => 'done';

test.for<[string[], () => unknown, string]>([
  [['POST a 201'], returns, 'answer'],
  [['GET a 404', 'PUT a 201'], returns, 'answer'],
  [['DELETE a 204', 'GET a 410'], returns, 'answer'],
  [['POST a 429', 'POST a 201'], returns, 'answer'],
  [['POST a 201', 'GET b 503'], returns, 'answer'],
  [['GET b 503'], returns, 'outage'],
  [['POST a 409'], returns, 'refusal without effect'],
  [['POST a 201', 'POST b 409'], returns, 'refusal'],
  [['POST a 0', 'POST a 409'], returns, 'refusal'],
  [['POST a 429', 'POST b 201'], returns, 'refusal'],
  [['POST a 0', 'POST b 201'], returns, 'outage'],
  [['POST a 408'], returns, 'outage'],
  [['POST a 503'], returns, 'outage'],
  [['POST a 404'], returns, 'surprise without effect'],
  [['POST a 303'], returns, 'surprise'],
  [['POST a 424'], returns, 'surprise'],
  [['POST a 201', 'GET a 404'], () => new Response(null, { status: 404 }), 'surprise'],
  [['POST a 201'], throws, 'surprise'],
  [['GET a 200'], () => JSON.parse('<html>') as unknown, 'surprise'],
  [['POST a 503'], throws, 'outage'],
  [['POST a 409'], throws, 'refusal without effect'],
  [['POST a 201'], fails, 'violation'],
  [['POST a 201'], failsInJest, 'violation'],
  [['POST a 201'], () => expect(2).toBe(1), 'violation'],
  [['POST a 201', 'GET a 404'], fails, 'violation'],
  [['POST a 0', 'POST a 201'], fails, 'surprise'],
  [['POST a 409', 'GET a 404'], fails, 'surprise'],
  [['GET a 200', 'GET b 503'], fails, 'surprise'],
])('an action that has received %j ends as expected: %#', async ([responses, action, expected]) => {
  expect(await act(action, after(...responses))).toBe(expected);
});

test('an error of a function that has its own driver is an outage, unless it is a programming error', async () => {
  expect(await act(throws, withOwnDriver(after('POST a 201')))).toBe('outage');
  expect(await act(() => (undefined as never)['paid'], withOwnDriver(after()))).toBe('surprise');
});

const responses = fc.array(
  fc.tuple(
    fc.constantFrom('GET', 'POST', 'DELETE'),
    fc.constantFrom('a', 'b'),
    fc.oneof(fc.constantFrom(0, 200, 404), fc.integer({ min: 200, max: 599 })),
  ),
  { maxLength: 4 },
);

test('a failed assertion accuses the application exactly if all requests were answered', async () => {
  await fc.assert(
    fc.property(responses, async (all) => {
      const isAnswered = all.every(
        ([method, , status]) =>
          (status >= 200 && status < 300) || (method === 'GET' && [404, 410].includes(status)),
      );
      const received = all.map((one) => one.join(' '));
      expect(await act(fails, after(...received))).toBe(isAnswered ? 'violation' : 'surprise');
      expect(await evaluate(fails, ...received).then(() => 'violation', describe)).toBe(
        isAnswered ? 'violation' : 'surprise',
      );
    }),
  );
});

test('the words of a response do not change how a call ends', async () => {
  const words = fc.constantFrom('not found', 'rate limit', 'already exists', 'expired', 'try again', 'xqzt');
  await fc.assert(
    fc.property(
      responses,
      words,
      fc.constantFrom<() => unknown>(returns, throws, fails),
      async (all, text, action) => {
        const endWith = (body: string) => act(action, after(...all.map((one) => `${one.join(' ')} ${body}`)));
        expect(await endWith(text)).toBe(await endWith(''));
      },
    ),
  );
});

test('a write whose body is unknown is not taken for the retry of another one', async () => {
  const exchanges = new Exchanges();
  exchanges.responded({ method: 'POST', target: 'graphql' }, 429, '429', 'refusal');
  exchanges.responded({ method: 'POST', target: 'graphql' }, 200, '200', 'answer');
  expect(await act(returns, exchanges)).toBe('refusal');
});

test('an invariant has a result only if each of its requests was answered in the end', async () => {
  expect(await evaluate(() => true, 'GET a 0', 'GET a 200')).toBe(true);
  for (const status of [403, 409, 429, 503])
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

test('an invariant sees all calls so far, and only the outcomes that were known when it began', async () => {
  await fc.assert(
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
