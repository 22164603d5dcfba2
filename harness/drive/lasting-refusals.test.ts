import { expect, test } from 'vitest';
import { LastingRefusals, type EndedOperation } from './lasting-refusals.ts';

const HEALED_AT = 100;
const INPUTS = [
  [['append', 1, 1]],
  [
    ['append', 1, 2],
    ['r', 3],
    ['append', 2, 1],
  ],
  [{ id: 1 }],
  [{ id: 2, delay: 5 }],
  7,
];

/** Returns the problem of a system that accepts all writes before a fault, and refuses some afterward. */
function problemIf(isRefused: (write: EndedOperation) => boolean, isRead = false): string | undefined {
  const writes = new LastingRefusals();
  for (let at = 0; at < 400; at++) {
    const write = {
      f: 'put',
      isRead,
      invokedAt: at,
      process: at % 6,
      node: `n${at % 2}`,
      key: at % 7,
      value: INPUTS[at % 5],
    };
    const isAfter = at >= HEALED_AT;
    writes.add(
      { ...write, ...(isAfter && isRefused(write) && { error: 'no' }) },
      isAfter,
      isAfter ? HEALED_AT : -Infinity,
    );
  }
  return writes.problem(200)?.what;
}

test.for<[string, (write: EndedOperation) => boolean]>([
  ['writes to 3', ({ key }) => key === 3],
  ['writes of client 4', ({ process }) => process === 4],
  ['calls of put that write several keys', ({ value }) => value === INPUTS[1]],
  ['calls of put with id and delay', ({ value }) => value === INPUTS[3]],
  ['writes at n1', ({ node, invokedAt }) => node === 'n1' && invokedAt % 11 > 0],
  ['of the last 50 writes', ({ invokedAt }) => invokedAt % 11 > 0],
])('lasting refusals are noticed: %s', ([what, isRefused]) => {
  expect(problemIf(isRefused)).toContain(what);
});

test.for<[string, (write: EndedOperation) => boolean]>([
  ['a node has lost its role', ({ node }) => node === 'n1'],
  ['a lock expires in the end', ({ key, invokedAt }) => key === 3 && invokedAt < 350],
  ['conflicts have become more common', ({ invokedAt }) => invokedAt % 11 > 5],
])('there is no problem if %s', ([, isRefused]) => {
  expect(problemIf(isRefused)).toBeUndefined();
});

test('reads must recover too', () => {
  expect(problemIf(({ invokedAt }) => invokedAt % 11 > 0, true)).toContain('of the last 50 reads');
});
