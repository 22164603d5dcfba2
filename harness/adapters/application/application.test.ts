import assert from 'node:assert/strict';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { application, type Application, type Check, type InvariantContext } from './application.ts';
import { CallLog, evaluation } from './client.ts';

const evaluate = (check: Check, exchanges = {}) => evaluation({ check }, exchanges, {} as InvariantContext);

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
  await expect(evaluate(() => false, { failure: new Error('refused') })).rejects.toThrow('refused');
  await expect(evaluate((() => 0) as unknown as Check)).rejects.toThrow('it returned 0');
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
