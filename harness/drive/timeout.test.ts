import { expect, test } from 'vitest';
import { messageOf } from './timeout.ts';

test('a report of damage is kept, wherever in an error it is', () => {
  const coded = Object.assign(new Error('the query failed'), { code: 'SQLITE_CORRUPT' });
  expect(messageOf(coded)).toBe('the query failed: SQLITE_CORRUPT');
  expect(messageOf(new AggregateError([new Error('refused'), coded], 'no replica answered'))).toBe(
    'no replica answered: SQLITE_CORRUPT',
  );
});
