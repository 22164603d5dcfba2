import { expect, test } from 'vitest';
import { headlineOf, kindOfFailure } from './failure-kinds.ts';

test('failures are alike if they differ only in their keys, replicas, responses and the size of the error', () => {
  const groups = [
    ['expected 1, but got 2; GET api/orders/k1 returned 200 7', 'at api2, expected 1, but got 3'],
    ['expected 1, but got 0', 'expected 57, but got 55; psql in db printed 55'],
    ['expected { charges: 1 }, but got { charges: 2 }', 'expected { charges: 1 }, but got { charges: 3 }'],
    ['expected 200, but got 404'],
    ['expected 200, but got 410'],
    ['k17 is missing', 'k4 is missing'],
  ];
  expect([...Map.groupBy(groups.flat(), kindOfFailure).values()]).toEqual(groups);
});

test('a headline has neither responses nor a long value', () => {
  expect(headlineOf('it is gone; sorry; GET api/orders/k1 returned 404 {"error":"none"}')).toBe(
    'it is gone; sorry',
  );
  expect(headlineOf(`expected [], but got ${JSON.stringify(Array.from({ length: 30 }, (_, i) => i))}`)).toBe(
    '',
  );
});
