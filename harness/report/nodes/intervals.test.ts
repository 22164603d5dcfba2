import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { RecordedFault } from '../../record/recorded-faults.ts';
import { nodeIntervals } from './intervals.ts';
import type { Annotation } from '../../record/annotations.ts';

function role(seconds: number, node: string, label: string, term?: number): Annotation {
  const details = { role: label, ...(term !== undefined && { term }) };
  return {
    index: seconds,
    time: seconds * 1e9,
    type: 'mark',
    name: 'role',
    what: '',
    nodes: [node],
    details,
  };
}

const describe = (annotations: readonly Annotation[]) =>
  nodeIntervals(annotations, [], 10).map(
    ({ node, kind, label, from, to }) => `${node} ${kind} ${from}–${to}: ${label}`,
  );

test('a leader that does not know of a later term is shown as deposed', () => {
  expect(
    describe([
      role(1, 'n1', 'leader', 3),
      role(4, 'n2', 'leader', 4),
      role(6, 'n1', 'other'),
      role(8, 'n2', 'other'),
    ]),
  ).toEqual([
    'n1 leader 1–4: leader · term 3',
    'n1 deposed 4–6: still acts as leader of term 3',
    'n2 leader 4–8: leader · term 4',
  ]);
});

test('a node is shown as down or paused while a fault leaves it so', () => {
  const kindsFor = (leaves: string | undefined) => {
    const fault = { name: 'skill', leaves, nodes: ['n1'], from: 1, to: 2, tookEffect: true };
    return nodeIntervals([], [fault as unknown as RecordedFault], 10).map(({ kind }) => kind);
  };
  expect(['dead', 'paused', 'restarted', undefined].map(kindsFor)).toEqual([['down'], ['paused'], [], []]);
});

test('a leader of a term that was over when it began is deposed from the start', () => {
  expect(describe([role(1, 'n1', 'leader', 4), role(2, 'n2', 'leader', 3)])).toEqual([
    'n1 leader 1–10: leader · term 4',
    'n2 deposed 2–10: still acts as leader of term 3',
  ]);
});

test('leaders of consecutive terms, of the same term, or without terms are not shown as deposed', () => {
  const kinds = (annotations: readonly Annotation[]) =>
    nodeIntervals(annotations, [], 10).map(({ kind }) => kind);
  expect(kinds([role(1, 'n1', 'leader', 3), role(2, 'n1', 'leader', 4), role(3, 'n1', 'other')])).toEqual([
    'leader',
    'leader',
  ]);
  expect(kinds([role(1, 'n1', 'leader', 3), role(2, 'n2', 'leader', 3)])).toEqual(['leader', 'leader']);
  expect(kinds([role(1, 'n1', 'leader'), role(2, 'n2', 'leader', 3)])).toEqual(['leader', 'leader']);
  expect(kinds([role(1, 'n1', 'backup', 1), role(2, 'n2', 'leader', 3)])).toEqual(
    ['leader', 'role'].toReversed(),
  );
});

test('a leader is deposed from the first moment at which another node has led in a later term', async () => {
  const claims = fc.array(fc.tuple(fc.constantFrom('n1', 'n2', 'n3'), fc.nat(5)), { maxLength: 9 });
  await fc.assert(
    fc.property(claims, (all) => {
      const intervals = nodeIntervals(
        all.map(([node, term], at) => role(at, node, 'leader', term)),
        [],
        10,
      );
      for (const { node, kind, term = 0, from, to } of intervals)
        for (let now = from; now < to; now++) {
          const isDeposed = all.some(([other, later], at) => at <= now && other !== node && later > term);
          expect(kind).toBe(isDeposed ? 'deposed' : 'leader');
        }
    }),
  );
});
