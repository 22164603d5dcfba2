import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { covers, entriesOf, hasExpired, NO_VERDICT, withoutPrefix } from './known-problem.ts';

test.each([
  ['kv/set/set-full/lost', 'kv/set/set-full/lost', true],
  ['kv/set', 'kv/set/set-full/lost', true],
  ['kv/set/', 'kv/set/set-full/lost', true],
  ['kv/*/set-full/lost', 'kv/set without faults/set-full/lost', true],
  ['kv/set', 'kv/set without faults/set-full/lost', false],
  ['kv/set', 'kv wait=1/set/set-full/lost', false],
  ['kv/set/set-full/lost', 'kv/set/set-full/lost twice', false],
  ['kv/set/set-full/lost', 'kv/set/set-full', false],
  ['kv/set', 'kv/set/no verdict/could not run', false],
  ['kv/*/*', 'kv/set/no verdict/could not run', false],
  ['kv/*/no verdict', 'kv/set/no verdict/could not run', true],
  ['kv', 'kv/*/crash/SIGSEGV', false],
  ['kv/*/crash', 'kv/*/crash/SIGSEGV', true],
  ['', 'progress/a quorum stalled', false],
  ['kv/*/progress', 'kv/*/progress/a quorum stalled', true],
  ['kv/*/no verdict', 'kv/set/no verdict/progress', true],
])('%s matches %s: %s', (signature, found, expected) => {
  expect(covers({ signature }, found)).toBe(expected);
});

test('matching the prefix and the rest separately is the same as matching the whole signature', async () => {
  const part = fc.constantFrom('a', 'b');
  const pattern = fc.tuple(
    fc.array(fc.constantFrom('a', 'b', '*'), { minLength: 1, maxLength: 2 }),
    fc.array(fc.constantFrom('a', '*', NO_VERDICT), { maxLength: 2 }),
  );
  const symptom = fc.tuple(fc.constantFrom('a', NO_VERDICT), part);
  await fc.assert(
    fc.property(pattern, fc.tuple(part, part), symptom, ([head, tail], prefix, name) => {
      const signature = [...head, ...(head.length === 2 ? tail : [])].join('/');
      const rest = withoutPrefix(signature, prefix.join('/'));
      expect(rest !== undefined && covers({ signature: rest }, name.join('/'))).toBe(
        covers({ signature }, [...prefix, ...name].join('/')),
      );
    }),
  );
});

test('a problem with several signatures has an entry for each, and expires after its last day', () => {
  const entries = entriesOf([{ signature: ['a', 'b'], reason: 'so', until: '2026-12-31' }]);
  expect(entries.map(({ signature }) => signature)).toEqual(['a', 'b']);
  expect(['2026-12-31T23-59', '2027-01-01'].map((time) => hasExpired(entries[0]!, time))).toEqual([
    false,
    true,
  ]);
  expect(hasExpired({}, '9999-12-31')).toBe(false);
});
