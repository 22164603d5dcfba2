import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Verdict, type History, type HistoryEvent, tabulate } from 'knossos-js';
import {
  onFixedSeed,
  runs,
  unlimited,
} from '../../../checkers/src/linearizable/testing/reference-comparison.ts';
import { atomicCommit } from './atomic-commit.ts';

/**
 * Parses a sequence of operations on a single transaction, which writes the value 5. Each operation lasts one second.
 *
 * - `T=commit`, `T=abort`, `T=?` (unknown outcome) and `T=!` (failed) run the transaction. With `T2=…`, the second node
 *   votes no.
 * - `n1:commit/5` and `n2:prepared` give the state and the value that a node reports. `n1~…` is a report after healing.
 * - `n9:unknown` lets one second pass.
 */
function transactions(text: string): History {
  const events: HistoryEvent[] = [];
  for (const [process, word] of text.split(' ').filter(Boolean).entries()) {
    const [, subject = '', mark = '', state = '', value] =
      /^([^=:~]+)([=:~])([a-z?!]+)(?:\/(\d+))?$/.exec(word) ?? [];
    const f = mark === '=' ? 'transact' : mark === ':' ? 'outcome' : 'settled';
    const operation = { process, key: 'x', f, ...(f !== 'transact' && { node: subject }) };
    const record = (type: HistoryEvent['type'], output?: unknown): void => {
      const [index, time] = [events.length, events.length * 5e8];
      events.push({
        ...operation,
        index,
        time,
        type,
        ...(output !== undefined && { value: output }),
      });
    };
    record('invoke', f === 'transact' ? [5, subject === 'T' ? null : Number(subject.slice(1))] : undefined);
    if (state === '!') record('fail');
    else if (state === '?') record('info');
    else record('ok', f === 'transact' ? state : [state, value === undefined ? null : Number(value)]);
  }
  return tabulate(events).history;
}

const judge = (history: History): Verdict => atomicCommit().check(history, unlimited()) as Verdict;

test.each([
  ['T=commit n1:prepared n2:commit/5 n1:commit/5', true, []],
  ['T=abort n1:abort n2:unknown', true, []],
  ['T=? n1:prepared n1:commit/5', true, []],
  ['T=commit n1:abort', false, [{ kind: 'split decision', operations: [0, 1] }]],
  ['T=? n1:abort n2:commit/5', false, [{ kind: 'split decision', operations: [1, 2] }]],
  [
    'T=? n1:abort n1:commit/5',
    false,
    [{ kind: 'split decision' }, { kind: 'reversed decision', operations: [1, 2] }],
  ],
  ['T2=commit', false, [{ kind: 'commit against a no vote', operations: [0] }]],
  ['T2=? n3:commit/5', false, [{ kind: 'commit against a no vote', operations: [0, 1] }]],
  ['T2=? n3:prepared/5', false, [{ kind: 'commit against a no vote', operations: [0, 1] }]],
  ['T=! n3:commit/5', false, [{ kind: 'commit of a failed request', operations: [0, 1] }]],
  ['n3:commit/5', false, [{ kind: 'decision without a request', operations: [0] }]],
  ['T=commit n1:commit', false, [{ kind: 'lost effect', operations: [0, 1] }]],
  ['T=commit n1:commit/6', false, [{ kind: 'wrong effect', operations: [0, 1] }]],
  ['T=abort n1:abort/5', false, [{ kind: 'effect of an aborted transaction', operations: [0, 1] }]],
  ['T=abort n1:prepared/5', false, [{ kind: 'effect of an aborted transaction', operations: [0, 1] }]],
  ['T=? n1~prepared n9:unknown n9:unknown n9:unknown n1~prepared', true, []],
  [
    'T=? n1~prepared n9:unknown n9:unknown n9:unknown n9:unknown n9:unknown n9:unknown n9:unknown n1~prepared',
    false,
    [{ kind: 'in doubt after healing', operations: [1, 9] }],
  ],
  [
    'T=commit n1~unknown n9:unknown n9:unknown n9:unknown n9:unknown n9:unknown n9:unknown n9:unknown n1~unknown',
    false,
    [{ kind: 'in doubt after healing', operations: [0, 1, 9] }],
  ],
  [
    'T=? n1~unknown n9:unknown n9:unknown n9:unknown n9:unknown n9:unknown n9:unknown n9:unknown n1~unknown',
    true,
    [],
  ],
])('%s', (text, valid, anomalies) => {
  const verdict = judge(transactions(text));
  expect(verdict).toMatchObject({ valid, anomalies });
});

test('explanations name the node, the client, the decision and the time', () => {
  const explanations = (text: string) =>
    judge(transactions(text)).anomalies.map(({ explanation }) => explanation);
  expect(explanations('T=commit n1:abort')).toEqual([
    'x was decided both ways: client 0 received commit at 0.500 s, and n1 reported abort to client 1 at 1.500 s.',
  ]);
  expect(explanations('T12=commit')).toEqual([
    'Client 0 received commit at 0.500 s for x, although the 12th node was told to vote no.',
  ]);
  expect(explanations('T=commit n2:commit')).toEqual([
    'n2 reported commit to client 1 at 1.500 s for x, but does not have the value that x wrote.',
  ]);
});

test('the verdict is unknown if every transaction aborted after healing, although no node voted no', () => {
  const late = (answer: string): History => {
    const first = { process: 0, key: 'x' };
    const then = { process: 1, key: 'y' };
    return tabulate([
      { ...first, index: 0, time: 0, type: 'invoke', f: 'settled', node: 'n1' },
      { ...first, index: 1, time: 1, type: 'ok', f: 'settled', value: ['unknown', null] },
      { ...then, index: 2, time: 2, type: 'invoke', f: 'transact', value: [5, null] },
      { ...then, index: 3, time: 3, type: 'ok', f: 'transact', value: answer },
    ]).history;
  };
  expect(judge(late('commit'))).toMatchObject({ valid: true });
  const verdict = judge(late('abort'));
  expect(verdict).toMatchObject({ valid: 'unknown', anomalies: [] });
  expect(verdict.reason).toBe(
    'after all faults were healed, 0 of 1 transactions with only yes votes were committed; allow more time after healing',
  );
});

test('the facts give the longest time in doubt for each decision', () => {
  expect(
    judge(transactions('T=? n1:prepared n2:prepared n1:prepared n1:abort n2:abort')).facts,
  ).toMatchObject({
    'in doubt': 2,
    'in doubt, longest ms': 2500,
    'in doubt, longest ms, until an abort': 2500,
    'in doubt, longest ms, until a commit': 0,
    'in doubt, longest ms, while another node knew': 0,
  });
  expect(judge(transactions('T=? n1:prepared n2:commit/5 n1:prepared n1:commit/5')).facts).toMatchObject({
    'in doubt, longest ms, while another node knew': 2500,
  });
});

/**
 * Returns whether at least one of the two decisions, commit or abort, is consistent with all the states that the nodes
 * report.
 */
function explicable(text: string): boolean {
  const words = text.split(' ').filter(Boolean);
  const asked = words.filter((word) => word.startsWith('T') && !word.endsWith('!'));
  const mayCommit = asked.length > 0 && asked.every((word) => word.startsWith('T='));
  return ['commit', 'abort'].some((decision) => {
    if (decision === 'commit' && !mayCommit) return false;
    return words.every((word) => {
      const [subject = '', state = ''] = word.split(/[=:~]/);
      const [reported = '', stored] = state.split('/');
      if (subject.startsWith('T')) return reported === '?' || reported === '!' || reported === decision;
      if (reported === 'commit') return decision === 'commit' && stored === '5';
      if (reported === 'abort') return decision === 'abort' && stored === undefined;
      return stored === undefined || (decision === 'commit' && stored === '5');
    });
  });
}

test('the verdict is false if and only if neither decision explains the history', async () => {
  const node = fc
    .tuple(
      fc.constantFrom('n1', 'n2', 'n3'),
      fc.constantFrom(
        'unknown',
        'prepared',
        'commit/5',
        'commit/5',
        'commit/5',
        'abort',
        'abort',
        'commit',
        'commit/6',
        'abort/5',
        'prepared/5',
      ),
    )
    .map(([subject, state]) => `${subject}:${state}`);
  const operation = fc.constantFrom(
    'T=commit',
    'T=commit',
    'T=abort',
    'T=?',
    'T=?',
    'T=!',
    'T2=abort',
    'T2=?',
    'T2=commit',
    '',
  );
  const answers = new Set<boolean>();
  await fc.assert(
    fc.property(operation, fc.array(node, { maxLength: 4 }), (first, then) => {
      const text = [first, ...then].join(' ');
      const { valid } = judge(transactions(text));
      answers.add(valid === true);
      expect([text, valid]).toEqual([text, explicable(text)]);
    }),
    { numRuns: runs(1000) },
  );
  onFixedSeed(() => {
    expect(answers.size).toBe(2);
  });
});

test('the operations of an anomaly violate atomic commitment on their own', async () => {
  const word = fc.constantFrom(
    'T=commit',
    'T2=?',
    'n1:commit/5',
    'n2:abort',
    'n3:prepared',
    'n2:abort/5',
    'n1:commit',
    'n3:unknown',
  );
  await fc.assert(
    fc.property(fc.array(word, { maxLength: 6 }), (words) => {
      const first = words.findIndex((it) => it.startsWith('T'));
      const kept = words.filter((it, i) => !it.startsWith('T') || i === first);
      for (const { operations } of judge(transactions(kept.join(' '))).anomalies) {
        const alone = operations.map((id) => kept[id]).join(' ');
        expect([alone, judge(transactions(alone)).valid]).toEqual([alone, false]);
      }
    }),
    { numRuns: runs(300) },
  );
});

test('a participant may stay undecided if its time limit has not begun', () => {
  const history = transactions(`T=? n1~prepared ${'n9:unknown '.repeat(7)}n1~prepared`);
  expect(judge(history).valid).toBe(false);
  expect(atomicCommit().check(history, { ...unlimited(), healedAt: Infinity })).toMatchObject({
    anomalies: [],
  });
});
