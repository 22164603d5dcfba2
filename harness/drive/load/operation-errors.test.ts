import { expect, test } from 'vitest';
import { OperationErrors } from './operation-errors.ts';

function counted(seconds = 0): OperationErrors {
  const clock = { time: 0, now: () => clock.time };
  const errors = new OperationErrors(clock);
  clock.time = seconds * 1e9;
  return errors;
}
const repeat = (n: number, action: (i: number) => void): void =>
  Array.from({ length: n }).forEach((_, i) => action(i));

test('exceptions in client methods and errors of operations that never succeed are listed, the most frequent first', () => {
  const errors = counted();
  errors.succeeded('write');
  errors.failed('write', new Error('not the leader'));
  repeat(3, (i) => errors.failed('cas', new Error(`status 404 for x${i}`)));
  repeat(4, () => errors.failed('read', new TypeError("Cannot read properties of undefined (reading 'x')")));
  errors.succeeded('read');
  const [read, cas, ...others] = errors.lines;
  expect(read).toMatch(/^4 × read: Cannot read properties of undefined \(reading 'x'\)/);
  expect(cas).toBe('3 × cas: status 404 for x0');
  expect(others).toEqual([]);
});

test('a run is hopeless if a client method always throws the same exception', () => {
  const errors = counted();
  errors.succeeded('write');
  repeat(49, () => errors.failed('read', new TypeError('x is not a function')));
  expect(errors.hopeless(true)).toBeUndefined();
  errors.failed('read', new TypeError('x is not a function'));
  expect(errors.hopeless(true)).toMatch(
    /the first 50 calls of the client’s read all failed: x is not a function/,
  );
  errors.succeeded('read');
  expect(errors.hopeless(true)).toBeUndefined();
});

test('a run is hopeless if all operations fail alike for seconds, unless a fault may be the reason', () => {
  const fail = (errors: OperationErrors): OperationErrors => {
    errors.succeeded('connect');
    repeat(60, (i) => errors.failed(i % 2 === 0 ? 'read' : 'write', new Error(`no route to x${i}`)));
    return errors;
  };
  expect(fail(counted(1)).hopeless(false)).toBeUndefined();
  expect(fail(counted(6)).hopeless(true)).toBeUndefined();
  expect(fail(counted(6)).hopeless(false)).toMatch(
    /first 60 operations all failed: 30 × read: no route to x0/,
  );
  const different = fail(counted(6));
  different.failed('read', new Error('no leader'));
  expect(different.hopeless(false)).toBeUndefined();
});
