import type { Operations } from 'knossos-js';
import { expect, test } from 'vitest';
import type { Invocation, Turn } from '../../workload.ts';
import { UnreadKeys } from './unread-keys.ts';

type Call = Invocation<Operations>;
type Final = readonly [Call, outcome: 'ok' | 'fail', node?: string];

const call = (f: string, key?: string, value?: unknown): Call => ({ f, key, value });
const txn = (...steps: (readonly [string, string, unknown])[]): Call => ({ f: 'txn', value: steps });
const [readX, readY] = [call('read', 'x'), call('read', 'y')];
const writes = [call('write', 'x', 1), call('write', 'y', 2)];

/**
 * Replays the operations of a main phase and a final phase, and returns the tracker of unread keys. The clients of n3
 * receive their responses from other nodes.
 */
function after(main: readonly Call[], final: readonly Final[]): UnreadKeys {
  const keys = new UnreadKeys(['read', 'poll'], (node) => node !== 'n3');
  for (const invocation of main) keys.invoked({ ...invocation, process: 0, type: 'invoke' });
  for (const [invocation, type, node = 'n1'] of final) {
    const source = keys.follow({ next: () => invocation });
    source.next({ process: 0, node } as Turn);
    source.observe?.({ ...invocation, process: 0, type: 'invoke' });
    source.observe?.({ ...invocation, process: 0, type });
  }
  return keys;
}

test.each<readonly [string, readonly Call[], readonly Final[], readonly Call[]]>([
  [
    'a read that failed is repeated',
    [],
    [
      [readX, 'fail'],
      [readY, 'ok'],
    ],
    [readX],
  ],
  [
    'one answer is enough',
    [],
    [
      [readX, 'ok'],
      [readX, 'fail'],
    ],
    [],
  ],
  [
    'the key with the fewest attempts comes first',
    [],
    [
      [readX, 'fail'],
      [readX, 'fail'],
      [readY, 'fail'],
    ],
    [readY, readX],
  ],
  ['a write is not repeated', [], [[call('write', 'x', 1), 'fail']], []],
  [
    'a write is no answer',
    [],
    [
      [readX, 'fail'],
      [call('write', 'x', 1), 'ok'],
    ],
    [readX],
  ],
  ['a written key that was left out is read like the others', writes, [[readX, 'ok']], [readY]],
  ['a key that was only read is not', [call('write', 'x', 1), readY], [[readX, 'ok']], []],
  ['nor is a key of another type', [call('write', 'x', 1), call('add', 'y', 1)], [[readX, 'ok']], []],
  [
    'nor one whose read would need an unknown input',
    [...writes, call('write', 'z', 3)],
    [
      [call('read', 'x', 1), 'ok'],
      [call('read', 'y', 2), 'ok'],
    ],
    [],
  ],
  [
    'a transaction is repeated key by key',
    [],
    [[txn(['r', 'x', null], ['r', 'y', null]), 'fail']],
    [txn(['r', 'x', null]), txn(['r', 'y', null])],
  ],
  ['a transaction that writes is not', [], [[txn(['r', 'x', null], ['w', 'y', 1]), 'fail']], []],
])('%s', (_, main, final, expected) => {
  expect(after(main, final).reads()).toEqual(expected);
});

test('a node has read a key only if it served the read itself', () => {
  const keys = after(
    [],
    [
      [readX, 'ok', 'n1'],
      [readY, 'fail', 'n1'],
      [readY, 'ok', 'n3'],
    ],
  );
  expect([keys.reads(), keys.reads('n1'), keys.reads('n3')]).toEqual([[], [readY], [readX, readY]]);
});

test('beside reads of keys, an operation without a key is not repeated at another node', () => {
  const poll = call('poll');
  expect(after([], [[poll, 'ok']]).reads('n2')).toEqual([poll]);
  expect(
    after(
      [],
      [
        [poll, 'ok'],
        [readX, 'ok', 'n2'],
      ],
    ).reads('n2'),
  ).toEqual([]);
  expect(
    after(
      [],
      [
        [poll, 'fail'],
        [readX, 'ok', 'n2'],
      ],
    ).reads('n2'),
  ).toEqual([poll]);
});

test('only new responses count as progress', () => {
  const first: Final = [readX, 'ok'];
  const progress = (next: Final): number => after([], [first, next]).answers - after([], [first]).answers;
  expect([first, [readY, 'fail'] as const].map(progress)).toEqual([0, 0]);
  expect([[readX, 'ok', 'n2'] as const, [readY, 'ok', 'n3'] as const].map(progress)).toEqual([1, 1]);
});
