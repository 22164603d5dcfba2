import { expect, test } from 'vitest';
import { asKey, asTransaction, asValue, explained, explanationOf, phrase, withRemark } from './phrase.ts';
import { withOriginalIds } from './restrict-to.ts';
import { verdictFrom } from './verdict-from.ts';

const sentence = phrase`${asTransaction(1)} read ${phrase`${asValue('T1')} from ${asKey('x')}`} ${2} times.`;

test('a phrase keeps the parts of the phrases in it, and joins all other words', () => {
  expect(sentence.text).toBe('T1 read T1 from x 2 times.');
  expect(explanationOf(withRemark(explained(sentence), 'That is all.')).parts).toEqual([
    { kind: 'transaction', text: 'T1', operation: 1 },
    ' read ',
    { kind: 'value', text: 'T1' },
    ' from ',
    { kind: 'key', text: 'x' },
    ' 2 times. That is all.',
  ]);
});

test('an explanation that a checker gives as plain text mentions nothing, even if it replaces one with parts', () => {
  expect(explanationOf({ explanation: 'T1 failed.' }).parts).toEqual(['T1 failed.']);
  expect(explanationOf({ ...explained(sentence), explanation: 'T1 failed.' }).parts).toEqual(['T1 failed.']);
});

test('if only a part of a history was checked, the transactions get their names in the whole history, and values stay', () => {
  const anomalies = [{ kind: 'G1a', operations: [1], ...explained(sentence) }];
  expect(withOriginalIds(verdictFrom('part', { anomalies }), [3, 8]).anomalies).toMatchObject([
    { operations: [8], explanation: 'T8 read T1 from x 2 times.' },
  ]);
});
