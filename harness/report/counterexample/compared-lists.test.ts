import { expect, test } from 'vitest';
import type { ShownOperation } from '../../record/result.ts';
import { compareLists } from './compared-lists.ts';

const operation = (f: string, rest: Partial<ShownOperation>): ShownOperation => ({
  id: 0,
  process: 0,
  f,
  key: 'x',
  outcome: 'ok',
  call: 0,
  ...rest,
});
const upTo = (n: number): number[] => Array.from({ length: n }, (_, i) => i);

test('two long lists are shown from the same position on, around their first difference', () => {
  const [a, b] = [upTo(300), [...upTo(100), ...upTo(250).slice(101)]];
  const format = compareLists([operation('read', { output: a }), operation('read', { output: b })]);
  expect(format(a, 24, 'x')).toBe('[… 98 99 100 101 102 …] 300 in all');
  expect(format(b, 24, 'x')).toBe('[… 98 99 101 102 103 …] 249 in all');
  expect(format([1, 2], 24, 'x')).toBe('[1 2]');
});

test('the lists of transactions are compared by key', () => {
  const [a, b] = [upTo(50), upTo(40)];
  const reads = (value: unknown) => [['r', 'y', value]];
  const format = compareLists([
    operation('txn', { input: reads(null), output: reads(a) }),
    operation('txn', { input: reads(null), output: reads(b) }),
  ]);
  expect(format(a, 24, 'y')).toBe('[… 38 39 40 41 42 43 …] 50 in all');
  expect(format(b, 24, 'y')).toBe('[… 38 39] 40 in all');
});

test('a consumer that resumed a log is compared with the entries around its first one', () => {
  const [log, resumed] = [upTo(300), upTo(300).slice(90)];
  const format = compareLists([
    operation('commit', { input: 87 }),
    operation('resume', { output: resumed }),
    operation('read', { output: log }),
  ]);
  expect(format(log, 24, 'x')).toBe('[… 85 86 87 88 89 90 …] 300 in all');
  expect(format(resumed, 24, 'x')).toBe('[90 91 92 93 94 95 96 …] 210 in all');
});

test('of sets, which have no order, the element that one of them lacks is named', () => {
  const [a, b] = [upTo(300).toReversed(), upTo(300).filter((n) => n !== 17 && n !== 20)];
  const format = compareLists([
    operation('add', { input: 20 }),
    operation('read', { output: a }),
    operation('read', { output: b }),
  ]);
  expect(format(a, 24, 'x')).toBe('300 elements, with 20');
  expect(format(b, 24, 'x')).toBe('298 elements, without 20 and 1 other');
});
