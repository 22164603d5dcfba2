import { expect, test } from 'vitest';
import { excerptOf } from './last-output.ts';

const lines = (count: number, text: string): string[] =>
  Array.from({ length: count }, (_, i) => `${text} ${i}`);

test('without an error message, an excerpt has the last 32 lines', () => {
  expect(excerptOf(lines(50, 'log'))).toEqual(lines(50, 'log').slice(18));
});

test('a panic is kept although the stacks of all threads follow', () => {
  const stacks = lines(200, 'goroutine');
  expect(excerptOf(['log', 'panic: no', ...stacks])).toEqual([
    'panic: no',
    ...stacks.slice(0, 22),
    '…',
    ...stacks.slice(-8),
  ]);
});

test('a traceback is kept although a buffer is flushed after it', () => {
  const traceback = ['Traceback (most recent call last):', '  File "a.py", line 10', "KeyError: 'ecco'"];
  expect(excerptOf(['log', ...traceback, ...lines(100, 'log')]).slice(0, 3)).toEqual(traceback);
});

test('colours and control characters do not reach the terminal', () => {
  expect(excerptOf(['\u001b[31mred\u001b[0m\ra\u0007']).join()).toMatch(/^red[ -~]+$/);
});
