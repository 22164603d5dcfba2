import { expect, test } from 'vitest';
import { NodeReports } from './node-reports.ts';

const explained = (
  reports: readonly (readonly [node: string, report: Parameters<NodeReports['add']>[1]])[],
): (string | undefined)[] => {
  const all = new NodeReports();
  return reports.map(([node, report]) => all.add(node, report)?.explanation);
};

test('nodes that apply different entries at a position contradict each other', () => {
  const at7 = (applied: string) => ({ position: 7, applied });
  expect(
    explained([
      ['n1', at7('a')],
      ['n2', at7('a')],
      ['n3', at7('b')],
      ['n1', at7('b')],
      ['n1', { position: 8, applied: 'b' }],
    ]),
  ).toEqual([
    undefined,
    undefined,
    'n1 applied a at position 7, and n3 applied b there',
    'n1 applied a at position 7, and later b',
    undefined,
  ]);
});

test('two leaders of a term contradict each other, and one that leads it again does not', () => {
  expect(
    explained([
      ['n1', { leaderOf: 3 }],
      ['n1', { leaderOf: 3 }],
      ['n2', { leaderOf: 4 }],
      ['n2', { leaderOf: 3 }],
    ]),
  ).toEqual([undefined, undefined, undefined, 'n1 and n2 were both leader in term 3']);
});

test('a decision must be the same at all nodes, restarted ones included', () => {
  const vote = (value: string) => ({ decided: 'the vote of n2 in term 5', value });
  expect(
    explained([
      ['n2', vote('n1')],
      ['n3', vote('n1')],
      ['n2', { decided: 'the vote of n2 in term 6', value: 'n3' }],
      ['n2', vote('n3')],
      ['n1', vote('n3')],
    ]),
  ).toEqual([
    undefined,
    undefined,
    undefined,
    'n2 reported n1 as the vote of n2 in term 5, and later n3',
    'n2 reported n1 as the vote of n2 in term 5, and n1 reported n3',
  ]);
});

test('what a node has reached must not decrease there', () => {
  const ballot = (...value: readonly (number | string)[]) => ({ reached: 'ballot', value });
  expect(
    explained([
      ['n1', { reached: 'term', value: 9 }],
      ['n2', { reached: 'term', value: 8 }],
      ['n1', { reached: 'term', value: 10 }],
      ['n1', { reached: 'term', value: 9 }],
      ['n1', ballot(3, 'n2')],
      ['n1', ballot(3, 'n2')],
      ['n1', ballot(10, 'n1')],
      ['n1', ballot(10)],
    ]),
  ).toEqual([
    undefined,
    undefined,
    undefined,
    'n1 told other nodes that its term was 10, but later it was 9',
    undefined,
    undefined,
    undefined,
    'n1 told other nodes that its ballot was [10,"n1"], but later it was [10]',
  ]);
});

test('an error of a node is reported once', () => {
  const error = 'RangeError: no entry 5\n    at Log.entry';
  expect(
    explained([
      ['n1', { error }],
      ['n2', { error }],
    ]),
  ).toEqual(['n1 threw an error: RangeError: no entry 5', undefined]);
});

test('a broken rule is reported once', () => {
  const broken = { broken: 'voted twice in term 3' };
  expect(
    explained([
      ['n1', broken],
      ['n2', broken],
      ['n2', { broken: 'leads without votes' }],
    ]),
  ).toEqual(['n1 voted twice in term 3', undefined, 'n2 leads without votes']);
});
