import type { Connection } from 'labrys';
import { expect, test } from 'vitest';
import { tableOf } from '../sql/sql-variations.ts';
import { mysqlDialect } from './mysql-forms.ts';

test.each([
  ['read-committed', 'SELECT value FROM registers WHERE {key}', true],
  ['read-committed', 'SELECT value FROM registers WHERE {key} FOR UPDATE', false],
  ['read-committed', 'SELECT value FROM registers WHERE {key} LOCK IN SHARE MODE', false],
  ['read-committed', 'UPDATE registers SET value = $3 WHERE {key}', false],
  ['read-committed', 'DELETE FROM registers WHERE {key}', false],
  ['repeatable-read', 'UPDATE registers SET value = $3 WHERE {key}', true],
])('at %s, “%s” may search a range of keys: %s', (isolation, sql, maySearch) => {
  const connection = { settings: { options: { isolation } } } as unknown as Connection;
  const names = Object.keys(mysqlDialect(connection).conditions(tableOf('register')!, sql));
  expect([names.includes('in-list'), names.includes('key-range')]).toEqual([maySearch, maySearch]);
  expect(names).toContain('by-stored-column');
});
