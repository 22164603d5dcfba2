import { checkers, type Verdict } from 'knossos-js';
import { expect, test } from 'vitest';
import { historyFromPicture } from '../../../checkers/src/testing/history-from-picture.ts';
import { shownOf } from '../../judge/counterexample.ts';
import type { FaultInterval } from '../../record/result.ts';
import { textOf } from '../testing/parse.ts';
import { render } from '../markup/html.ts';
import { proofOf, type Proof } from './proof.ts';
import { proofSteps } from './proof-steps.ts';

/**
 * Runs a checker on a history diagram, and returns the proof of the first anomaly. Each column of the diagram is one
 * millisecond.
 */
function proof(checker: string, picture: string, faults: readonly FaultInterval[] = []): Proof {
  const history = historyFromPicture(picture);
  const context = { deadline: Infinity, now: () => 0, memoryBytes: 1e9 };
  const [anomaly] = (checkers.get(checker)!({}).check(history, context) as Verdict).anomalies;
  return proofOf({ checker, ...shownOf(anomaly!, history), faults }) as Proof;
}

const describe = (shown: Proof) =>
  proofSteps(shown, []).map(({ text }) =>
    textOf(render(text))
      .replace(/\s+([.,])/g, '$1')
      .trim(),
  );

test('a value from the future contradicts the write that had not begun', () => {
  const shown = proof('register', 'n1 |─ x: read → 9 ─|\nn2                     |─ x: write 9 ─|');
  expect(shown.impossible.f).toBe('read');
  expect(shown.contradicted).toMatchObject({
    operation: { f: 'write' },
    relation: 'before',
    from: 0.019,
    to: 0.023,
  });
  expect(describe(shown)[0]).toContain('4.0 ms before client 1 began write 9');
});

test('a read that only shows the order of two appends is not blamed for a cycle', () => {
  const append = (element: number): string => `txn [["append","x",${element}]]`;
  const read = (list: string): string => `|─ txn [["r","x",null]] → [["r","x",${list}]] ─|`;
  const slow = `|─ ${append(1)} ${'─'.repeat(130)}|`;
  const shown = proof(
    'list-append',
    [
      `n2 ${slow}`,
      `n2   |─ ${append(2)} ─|`,
      `n1 ${' '.repeat(50)}${read('[]')}`,
      `n3 ${' '.repeat(slow.length + 5)}${read('[1,2]')}`,
    ].join('\n'),
  );
  expect(shown.operations.map(({ node }) => node)).toContain('n3');
  expect(shown.impossible.node).toBe('n1');
});

test('a compare-and-set counts as the origin of the value that it wrote', () => {
  const shown = proof('cas-register', 'A |─ write 1 ─| |─ cas [1,9] → true ─| |─ write 5 ─| |─ read → 9 ─|');
  expect(describe(shown).at(-1)).toContain('gets 9, the value of client 0’s cas');
});

test.each([
  ['register', '|─ x: write 4 ─| |─ x: write 5 ─| |─ x: read → 4 ─|', 'x', ['5']],
  ['counter-bounds', '|─ x: add 5 ─| |─ x: read → 4 ─|', 'x', ['5']],
  ['set-full', '|─ x: add 5 ─| |─ x: read → [] ─|', 'element 5', ['present']],
])('the states are those of the checker %s', (checker, picture, subject, states) => {
  const shown = proof(checker, picture);
  expect(shown.object?.subject).toBe(subject);
  expect(shown.stateChanges.at(-1)).toMatchObject({
    states,
    cause: { operation: shown.impossible, edge: 'call' },
  });
});

test('states are shortened to their room, and counted if they do not fit', () => {
  const { object, stateChanges } = proof('register', '|─ write 4 ─| |─ write 5 ─| |─ read → 4 ─|');
  const { states, count } = stateChanges[0]!;
  expect([20, 15].map((room) => object?.formatStates(states, room, count))).toEqual([
    '4 or an older value',
    '4 or older',
  ]);
  expect(object?.formatStates(states, 16, 12)).toBe('one of 12 states');
});

test('a step says what its operation changed', () => {
  const shown = proof('counter-bounds', 'A |─ x: add 5 ─| |─ x: read → 4 ─|');
  expect(describe(shown)[0]).toContain('Change: 0 → 5. From now on, x can be only 5.');
});

test('a value that no operation wrote is reported as such', () => {
  expect(describe(proof('register', 'n1 |─ x: read → 9 ─|'))[0]).toContain(
    'which none of these operations wrote',
  );
});

test('without the checker’s word, the last read is marked, and there are no states', () => {
  const history = historyFromPicture('A |─ read → 1 ─| |─ read → 2 ─| |─ read → 1 ─|');
  const anomaly = { kind: 'monotonic reads', operations: [0, 1, 2], explanation: '' };
  const shown = proofOf({ checker: 'own', ...shownOf(anomaly, history), faults: [] }) as Proof;
  expect(shown.impossible.id).toBe(2);
  expect(shown.object).toBeUndefined();
  expect(describe(shown).at(-1)).not.toContain('wrote');
});

test('a write without a response may take effect at any later time, until a read returns its value', () => {
  const shown = proof(
    'register',
    `n1 |─ x: write 1 ─|
     n2                  |─ x: write 2 ─?
     n3                                    |─ x: read → 2 ─| |─ x: read → 1 ─|`,
  );
  expect([shown.contradicted?.operation.id, shown.impossible.id]).toEqual([2, 3]);
  const statesAfter = (id: number) =>
    shown.stateChanges.findLast(({ cause }) => cause?.operation.id === id)?.states;
  expect([1, 2].map(statesAfter)).toEqual([['1', '2'], ['2']]);
  expect(describe(shown)[1]).toContain('and gets no response. It may take effect at any later time.');
});

test('only faults that were active when the impossible operation was invoked are listed', () => {
  const faults = [fault('kill', 1, 2), fault('pause', 3, 5), fault('partition', 5), fault('kill', 0)];
  expect(proof('register', 'A   |─ read → 9 ─|', faults).activeFaults).toEqual([faults[1], faults[3]]);
});

test('times have enough digits to be distinct', () => {
  const { counterexample } = proof('counter-bounds', 'A |─ add 5 ─| |─ read → 4 ─|');
  const operations = counterexample.operations.map((each, i) => ({
    ...each,
    call: 1.000_01 + i * 3e-5,
    return: 1.000_02 + i * 3e-5,
  }));
  expect(proofOf({ ...counterexample, operations })?.decimals).toBe(5);
});

/** Builds a fault on n1. The times are in milliseconds. */
function fault(name: string, from: number, to?: number): FaultInterval {
  return { name, what: 'n1', nodes: ['n1'], from: from / 1000, to: to && to / 1000 };
}
