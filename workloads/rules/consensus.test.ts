import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Verdict, type History, type HistoryEvent, tabulate } from 'knossos-js';
import {
  onFixedSeed,
  runs,
  unlimited,
} from '../../checkers/src/linearizable/testing/reference-comparison.ts';
import { consensus } from './consensus.ts';

/**
 * Parses a sequence of operations. `1=2` proposes 1 and returns 2, `1=?` has an unknown outcome, and `1=!` fails.
 * `n1:2` means that n1 has learned 2, and `n1:-` that it has learned no decision.
 */
function history(text: string): History {
  const events: HistoryEvent[] = [];
  for (const [process, word] of text.split(' ').filter(Boolean).entries()) {
    const [source = '', answer = ''] = word.split(/[=:]/);
    const isProposal = word.includes('=');
    const operation = {
      process,
      key: 'x',
      f: isProposal ? 'propose' : 'learned',
      node: isProposal ? 'n9' : source,
    };
    const record = (type: HistoryEvent['type'], fields: object): void => {
      const [index, time] = [events.length, events.length * 5e8];
      events.push({ ...operation, index, time, type, ...fields });
    };
    record('invoke', isProposal ? { value: Number(source) } : {});
    if (answer === '?') record('info', {});
    else if (answer === '!') record('fail', {});
    else record('ok', { value: answer === '-' ? null : Number(answer) });
  }
  return tabulate(events).history;
}

const judge = (text: string): Verdict => consensus().check(history(text), unlimited()) as Verdict;

test.each([
  ['1=1 2=1 n1:1 n2:- n2:1', true, []],
  ['1=? 2=1 n1:1', true, []],
  ['1=1 2=2', false, [{ kind: 'disagreement', operations: [0, 1] }]],
  ['1=? 2=2 n1:1', false, [{ kind: 'disagreement', operations: [1, 2] }]],
  ['1=? 2=? n1:1 n1:2', false, [{ kind: 'disagreement' }, { kind: 'decided twice', operations: [2, 3] }]],
  ['1=3', false, [{ kind: 'decision without a proposal', operations: [0] }]],
  ['1=! n1:1', false, [{ kind: 'decision without a proposal', operations: [0, 1] }]],
  ['n1:1 1=1', false, [{ kind: 'decision without a proposal', operations: [0, 1] }]],
])('%s', (text, valid, anomalies) => {
  expect(judge(text)).toMatchObject({ valid, anomalies });
});

test('explanations name the node, the client, the value and the time', () => {
  expect(judge('1=1 2=2').anomalies[0]?.explanation).toBe(
    'Two values were decided for x: client 0 received 1 at 0.500 s, and client 1 received 2 at 1.500 s.',
  );
  expect(judge('n1:7').anomalies[0]?.explanation).toBe(
    'For x, n1 returned 7 to client 0 at 0.500 s, which no client had proposed.',
  );
});

/** Returns whether any single proposed value is consistent with all results. */
function explicable(text: string): boolean {
  const words = text.split(' ').filter(Boolean);
  return [1, 2, 3].some((value) => {
    const from = words.findIndex((word) => word.startsWith(`${value}=`) && !word.endsWith('!'));
    return words.every((word, i) => {
      const answer = word.split(/[=:]/)[1] ?? '';
      return ['?', '!', '-'].includes(answer) || (answer === String(value) && from >= 0 && from <= i);
    });
  });
}

test('the verdict is false if and only if no single decision explains the history', async () => {
  const answer = fc.constantFrom('1', '1', '1', '2', '3', '?', '!');
  const proposal = fc.tuple(fc.constantFrom(1, 2, 3), answer).map(([value, result]) => `${value}=${result}`);
  const learned = fc
    .tuple(fc.constantFrom('n1', 'n2'), fc.constantFrom('1', '1', '2', '-'))
    .map((it) => it.join(':'));
  const answers = new Set<boolean>();
  await fc.assert(
    fc.property(
      fc.uniqueArray(proposal, { maxLength: 3, selector: (word) => word[0] }),
      fc.array(learned, { maxLength: 3 }),
      fc.nat(3),
      (proposals, then, at) => {
        const text = [...proposals.slice(0, at), ...then, ...proposals.slice(at)].join(' ');
        const { valid } = judge(text);
        answers.add(valid === true);
        expect([text, valid]).toEqual([text, explicable(text)]);
      },
    ),
    { numRuns: runs(1000) },
  );
  onFixedSeed(() => {
    expect(answers.size).toBe(2);
  });
});
