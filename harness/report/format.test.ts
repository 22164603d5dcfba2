import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { escapeControls } from 'knossos-js/results';
import {
  formatResponse,
  formatInvocation,
  truncate,
  formatDuration,
  systemName,
  formatValue,
} from './format.ts';

test.each([
  [0.00034, '340 µs'],
  [0.0017, '1.7 ms'],
  [0.196, '196 ms'],
  [2.143, '2.14 s'],
  [51.4, '51.4 s'],
  [200, '3 min 20 s'],
])('%f seconds are %s', (seconds, words) => {
  expect(formatDuration(seconds)).toBe(words);
});

test('control characters and bidirectional overrides are escaped, other scripts are kept', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'binary' }), (text) => {
      expect(escapeControls(text)).not.toMatch(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u);
      expect(formatValue(text)).not.toMatch(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u);
    }),
  );
  expect(escapeControls('a\u202eb\u001b[31m\n')).toBe('a\\u202eb\\x1b[31m\\n');
  expect(escapeControls('שלום, 世界')).toBe('שלום, 世界');
});

test('a long list is truncated and its length is given', () => {
  expect(formatValue([1, 2, 3])).toBe('[1 2 3]');
  expect(formatValue(Array.from({ length: 1204 }, (_, i) => i))).toMatch(/^\[0 1 2 .*…\] 1,204 in all$/);
});

test('text is truncated with an ellipsis, and is empty if only the ellipsis would be left', () => {
  expect([4, 3, 2, 1, 0].map((limit) => truncate('abcd', limit))).toEqual(['abcd', 'ab…', 'a…', '', '']);
});

test('transactions on logs show the offsets of their entries', () => {
  const input = [['send', 'x', 5], ['poll']];
  const output = [
    ['send', 'x', [3, 5]],
    [
      'poll',
      {
        x: [
          [2, 4],
          [3, 5],
        ],
        y: [[0, 1]],
      },
    ],
  ];
  expect(formatInvocation({ f: 'txn', input })).toBe('send x 5, poll');
  expect(formatResponse({ f: 'txn', input, outcome: 'ok', output })).toBe('at 3, x = [2:4 3:5], y = [0:1]');
  expect(formatResponse({ f: 'poll', input: [['poll']], outcome: 'ok', output: [['poll', {}]] })).toBe(
    'nothing',
  );
});

test('operations are formatted as invocation and response', () => {
  expect(formatInvocation({ f: 'transfer', input: { from: 'a', to: 'b', amount: 5 } })).toBe(
    'transfer 5 a → b',
  );
  expect(formatInvocation({ f: 'transfer', input: [0, 1, 5] })).toBe('transfer 5 0 → 1');
  expect(formatInvocation({ f: 'cas', input: [3, 4] })).toBe('cas 3 → 4');
  expect(formatInvocation({ f: 'read' })).toBe('read');
  expect(formatResponse({ f: 'cas', input: [1, 2], outcome: 'ok', output: false })).toBe('refused');
  expect(formatResponse({ f: 'write', input: 3, outcome: 'ok', output: null })).toBe('ok');
  expect(formatResponse({ f: 'write', outcome: 'ok' })).toBe('ok');
  expect(formatResponse({ f: 'read', outcome: 'ok', output: null })).toBe('null');
  expect(formatResponse({ f: 'write', outcome: 'info' })).toBe('no response');
  expect(formatInvocation({ f: 'transact', input: [5, null] })).toBe('transact 5');
  expect(formatInvocation({ f: 'transact', input: [5, 2] })).toBe('transact 5, node 2 votes no');
  expect(formatResponse({ f: 'outcome', outcome: 'ok', output: ['prepared', null] })).toBe('prepared');
  expect(formatResponse({ f: 'settled', outcome: 'ok', output: ['commit', 5] })).toBe('commit 5');
  expect(formatResponse({ f: 'outcome', outcome: 'ok', output: ['commit', null] })).toBe(
    'commit without its value',
  );
});

test.each([
  ['etcd', 'etcd'],
  ['./my-protocol.ts', 'my-protocol'],
  ['./bin/my-node.py', 'my-node'],
  ['examples/toykv/system.ts', 'toykv'],
  ['./system.ts', 'system'],
])('the system %s is called %s', (system, name) => {
  expect(systemName(system)).toBe(name);
});

test('of many events of a watch, those are shown that the anomaly is about', () => {
  const format = (output: unknown, ...named: string[]): string =>
    formatResponse({ f: 'watch', outcome: 'ok', output }, 24, undefined, new Set(named));
  const many = Array.from({ length: 20 }, (_, i) => ['x', i]);
  expect(format([])).toBe('no events');
  expect(
    format([
      ['x', 1],
      ['y', null],
    ]),
  ).toBe('x = 1, y deleted');
  expect(format([...many, ['y', null]], 'x = 7', 'y')).toBe('…, x = 7, …, y deleted');
});

test('a delete is only acknowledged', () => {
  expect(formatResponse({ f: 'delete', outcome: 'ok', output: null })).toBe('ok');
});

test('the text "nothing" does not look like a missing value', () => {
  expect([formatValue(null), formatValue('null'), formatValue(NaN)]).toEqual(['null', '"null"', 'NaN']);
});
