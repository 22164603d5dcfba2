import { expect, test } from 'vitest';
import { requireSame } from './scratch-keys.ts';

const entry = { key: 'a', version: 1, create_revision: 5, mod_revision: 5 };
const compare = (found: object, expected: object) => () =>
  requireSame('n1', { key: 'a' }, { kvs: [found] }, { kvs: [expected] });

test('a response may omit the lease of a key only if it also omits the value', () => {
  expect(compare(entry, { ...entry, value: '', lease: 7 })).not.toThrow();
  expect(compare({ ...entry, value: 'v' }, { ...entry, value: 'v', lease: 7 })).toThrow('"lease":7');
});
