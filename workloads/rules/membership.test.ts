import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Verdict, type HistoryEvent, tabulate } from 'knossos-js';
import {
  onFixedSeed,
  runs,
  unlimited,
} from '../../checkers/src/linearizable/testing/reference-comparison.ts';
import { membership } from './membership.ts';

/** An operation of the membership workload, with times in milliseconds. */
interface Asked {
  readonly node: string;
  readonly f: 'silence' | 'settled' | 'members';
  readonly from: number;
  readonly to: number;
  readonly how: 'ok' | 'info' | 'fail';
  readonly value: number | readonly string[];
}

const WITHIN = 4;
const NODES = ['n1', 'n2', 'n3'];

function judge(asked: readonly Asked[], nodes: readonly string[] | undefined = NODES): Verdict {
  const events = asked.flatMap(({ node, f, from, to, how, value }, process) => [
    { process, f, node, time: from * 1e6, type: 'invoke', ...(f === 'silence' && { value }) },
    { process, f, node, time: to * 1e6, type: how, ...(how === 'ok' && f !== 'silence' && { value }) },
  ]);
  const order = { invoke: 0, ok: 1, info: 1, fail: 1 } as Record<string, number>;
  events.sort((a, b) => a.time - b.time || order[a.type] - order[b.type]);
  const { history } = tabulate(events.map((event, index) => ({ ...event, index })) as HistoryEvent[]);
  return membership({ withinMs: WITHIN }).check(history, {
    ...unlimited(),
    ...(nodes && { nodes }),
  }) as Verdict;
}

const silence = (node: string, from: number, to: number, ms: number, how: Asked['how'] = 'ok'): Asked => ({
  node,
  f: 'silence',
  from,
  to,
  how,
  value: ms,
});
const settled = (node: string, from: number, to: number, ...members: string[]): Asked => ({
  node,
  f: 'settled',
  from,
  to,
  how: 'ok',
  value: members,
});

test.each([
  ['all members are listed', [settled('n1', 10, 11, 'n1', 'n2', 'n3')], true, []],
  ['a silence is detected', [silence('n3', 1, 2, 20), settled('n1', 7, 8, 'n1', 'n2')], true, []],
  [
    'a silence is too recent to be detected',
    [silence('n3', 1, 4, 20), settled('n1', 7, 8, 'n1', 'n2', 'n3')],
    true,
    [],
  ],
  [
    'a silence is not detected',
    [silence('n3', 1, 2, 20), settled('n1', 7, 8, 'n1', 'n2', 'n3')],
    false,
    ['undetected failure'],
  ],
  [
    'a returned member is missing',
    [silence('n3', 1, 2, 2), settled('n1', 9, 9, 'n1', 'n2')],
    false,
    ['missing member'],
  ],
  [
    'a member that may still be silent is missing',
    [silence('n3', 1, 2, 2, 'info'), settled('n1', 90, 90, 'n1', 'n2')],
    true,
    [],
  ],
  [
    'a member whose silence failed is missing',
    [silence('n3', 1, 2, 20, 'fail'), settled('n1', 7, 8, 'n1', 'n2')],
    false,
    ['missing member'],
  ],
  ['an unknown member is listed', [settled('n1', 7, 8, 'n1', 'n2', 'n3', 'n4')], false, ['unknown member']],
  [
    'the view of a silent node does not count',
    [silence('n1', 1, 2, 20), settled('n1', 7, 8, 'n1')],
    'unknown',
    [],
  ],
] as const)('%s', (_, asked, valid, kinds) => {
  const verdict = judge(asked);
  expect({ valid: verdict.valid, kinds: verdict.anomalies.map(({ kind }) => kind) }).toEqual({
    valid,
    kinds,
  });
});

test('a node without clients is not an unknown member', () => {
  const all = settled('n1', 7, 8, 'n1', 'n2', 'n3');
  expect(judge([all], undefined).valid).toBe(true);
  expect(judge([all], ['n1', 'n2', 'n3']).valid).toBe(true);
  expect(judge([all], ['n1', 'n2']).anomalies.map(({ kind }) => kind)).toEqual(['unknown member']);
});

test('explanations name the observer, the silent node and the duration', () => {
  expect(
    judge([silence('n3', 1, 2, 20), settled('n1', 7, 8, 'n1', 'n2', 'n3')]).anomalies[0]?.explanation,
  ).toBe('n1 listed n3 as a member at 0.007 s, although n3 had been silent for 5 ms.');
});

const LATEST = 24;
const moments = (from: number, to: number): number[] =>
  Array.from({ length: Math.max(0, to - from + 1) }, (_, i) => from + i);

/**
 * Returns whether the member list that a read returned could be correct. It uses brute force, trying every instant
 * during the read, and every time at which each `silence` operation may have made its node unresponsive.
 */
function excusable({ from, to, value }: Asked, silences: readonly Asked[]): boolean {
  const answered = moments(from, to);
  return NODES.every((node) => {
    const own = silences.filter((it) => it.node === node && it.how !== 'fail');
    const begins = (it: Asked): number[] => moments(it.from, it.how === 'ok' ? it.to : LATEST);
    if ((value as readonly string[]).includes(node))
      // If a `silence` operation has an unknown outcome, the node may never have become unresponsive.
      return own.every(
        (it) =>
          it.how === 'info' ||
          answered.some((t) => begins(it).some((a) => a > t - WITHIN || t > a + Number(it.value))),
      );
    return answered.some((t) =>
      own.some((it) => begins(it).some((a) => a <= t && a + Number(it.value) >= t - WITHIN)),
    );
  });
}

test('a view is a violation if and only if it is wrong for every possible timing', async () => {
  const moment = fc.integer({ min: 0, max: 16 });
  const spell = fc
    .record({
      node: fc.constantFrom(...NODES),
      from: moment,
      took: fc.integer({ min: 0, max: 3 }),
      ms: fc.integer({ min: 1, max: 8 }),
      how: fc.constantFrom('ok', 'ok', 'ok', 'info', 'fail'),
    })
    .map(({ node, from, took, ms, how }) => silence(node, from, from + took, ms, how));
  const read = fc
    .record({
      node: fc.constantFrom(...NODES),
      from: moment,
      took: fc.integer({ min: 0, max: 3 }),
      members: fc.subarray(NODES),
    })
    .map(({ node, from, took, members }) => settled(node, from, from + took, ...members));
  const answers = new Set<unknown>();
  await fc.assert(
    fc.property(fc.array(spell, { maxLength: 3 }), read, (silences, one) => {
      const deaf = silences.some(
        (it) =>
          it.node === one.node &&
          it.how !== 'fail' &&
          it.from <= one.to &&
          (it.how === 'info' ? Infinity : it.to + Number(it.value)) >= one.from - WITHIN,
      );
      const { valid } = judge([...silences, one]);
      answers.add(valid);
      expect(valid).toBe(deaf ? 'unknown' : excusable(one, silences));
    }),
    { numRuns: runs(2000) },
  );
  onFixedSeed(() => {
    expect(answers).toEqual(new Set([true, false, 'unknown']));
  });
});
