import { tabulate, type HistoryEvent, type Key } from 'knossos-js';
import { expect, test } from 'vitest';
import { endStateOf } from './end-state.ts';

type Call = readonly [f: string, key: Key | undefined, type: 'ok' | 'fail' | 'info', value?: unknown];

function endState(main: readonly Call[], final: readonly Call[]) {
  const events = [...main, ...final].flatMap(([f, key, type, value], process) =>
    (['invoke', type] as const).map((one, i): HistoryEvent => ({
      index: 2 * process + i,
      time: 2 * process + i,
      type: one,
      process,
      f,
      key,
      value,
    })),
  );
  return endStateOf(tabulate(events).history, ['read', 'list'], 2 * main.length);
}

const writes: readonly Call[] = [
  ['write', 'x', 'ok'],
  ['write', 'y', 'info'],
  ['write', 'z', 'fail'],
];

test('one failed read leaves a key unanswered, and a successful write does not replace the read', () => {
  const final: Call[] = [
    ['read', 'x', 'ok'],
    ['write', 'y', 'ok'],
    ['read', 'y', 'fail'],
  ];
  expect(endState(writes, final)).toEqual({ keys: 2, unanswered: ['y'], written: 2, leftOut: 0 });
});

test('without reads, any operation counts, and a key that is new in the final phase needs none', () => {
  const final: Call[] = [
    ['take', 'x', 'ok'],
    ['take', 'y', 'info'],
    ['write', 'new', 'fail'],
  ];
  expect(endState(writes, final).unanswered).toEqual(['y']);
  expect(endState(writes, final.slice(2)).unanswered).toEqual(['new']);
});

test('the keys of transactions are those of their steps', () => {
  const main: Call[] = [['txn', undefined, 'ok', ['x', 'y', 'z'].map((key) => ['append', key, 1])]];
  const final: Call[] = [
    ['txn', undefined, 'ok', [['r', 'x', null]]],
    [
      'txn',
      undefined,
      'info',
      [
        ['r', 'x', null],
        ['r', 'y', null],
      ],
    ],
  ];
  expect(endState(main, final)).toEqual({ keys: 2, unanswered: ['y'], written: 3, leftOut: 1 });
});

test('a written key that is never asked for is left out, unless an operation without a key may have returned it', () => {
  expect(endState(writes, [['read', 'x', 'ok']]).leftOut).toBe(1);
  expect(endState(writes, [['list', undefined, 'ok']]).leftOut).toBe(0);
});
