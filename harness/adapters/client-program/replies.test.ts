import { expect, test } from 'vitest';
import { namesOf } from '../../plan/plugins.ts';
import { defineSystem } from '../../system.ts';
import { problemOf } from './replies.ts';
import { withClientProgram } from './system.ts';

test('a program can run every included workload', () => {
  const system = defineSystem({
    name: 'store',
    ports: {},
    recipe: () => ({ command: ['store'] }),
    ready: async () => {},
    clients: [],
  });
  const { clients } = withClientProgram(system, process.execPath);
  expect(clients.map(({ workload }) => workload).toSorted()).toEqual(namesOf('workload').toSorted());
});

test.each<[string, string, unknown, unknown]>([
  ['bank', 'transfer', true, 1],
  ['bank', 'read', [1, 2], ['1', '2']],
  ['lock', 'acquire', [7, null], true],
  ['map', 'read', null, undefined],
  ['orders', 'settled', ['confirmed', 2, 2, 0], ['paid', 2, 2, 0]],
  ['queue', 'dequeue', 3, '3'],
  ['watch', 'watch', [['x1', null]], [[1, null]]],
])('in %s, %s may return %j but not %j', (workload, type, right, wrong) => {
  const problemWith = (value: unknown) => problemOf(workload, { type }, { type: `${type}_ok`, value });
  expect(problemWith(right)).toBeUndefined();
  expect(problemWith(wrong)).toMatch(/^its value should be /);
});

test('the reply to a transaction of predicates must repeat its steps', () => {
  const request = {
    type: 'txn',
    value: [
      ['w', 'r1', 4],
      ['rp', ['mod', 2, 0], null],
    ],
  };
  const problemWith = (...value: unknown[]) => problemOf('predicates', request, { type: 'txn_ok', value });
  expect(problemWith(['w', 'r1', 4], ['rp', ['mod', 2, 0], { r1: 4 }])).toBeUndefined();
  expect(problemWith(['rp', ['mod', 2, 0], { r1: 4 }])).toMatch(/^its value should be the steps/);
});
