import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { expectedIn } from '../judge/explanations.ts';
import { readHistory } from '../judge/read-history.ts';
import { wordingOf } from '../support/error-kinds.ts';
import { addSecrets } from '../support/secrets.ts';
import { realTime } from '../support/time-real.ts';
import { HistoryMask, recordablePatterns } from './history-mask.ts';
import { memoryRecorder } from './recorder.ts';

const STRONG = ['made-up-1', 'made-up-12', 'up-1"made'];
addSecrets([...STRONG, 'read', 'checksum', 'swordfish']);
const words = [
  ...STRONG,
  'read',
  ' bad checksum ',
  'swordfish',
  'db://a:one@n1',
  'db://a:two@n1',
  'token=',
  ' ',
  '2',
];
const text = fc.array(fc.constantFrom(...words), { maxLength: 4 }).map((parts) => parts.join(''));
const pattern = fc
  .constantFrom('made-up-1', String.raw`a:\w+@`, 'masked', 'swordfish', 'n1$', String.raw`db:\/\/a:one@`)
  .map((source) => ({ source, flags: '' }));

test('keys, values and errors are equal after masking exactly if they were equal before', async () => {
  await fc.assert(
    fc.property(fc.uniqueArray(text, { size: 'medium' }), (texts) => {
      const mask = new HistoryMask();
      const keys = texts.map((one) => mask.key(one));
      expect(new Set(keys).size).toBe(texts.length);
      expect(new Set(texts.map((one) => mask.error(one))).size).toBe(texts.length);
      expect(JSON.parse(mask.value(JSON.stringify(texts)))).toEqual(keys);
    }),
  );
});

test('the judge learns the same about each error, from the plan in memory and from the recorded plan', async () => {
  await fc.assert(
    fc.property(fc.array(text), fc.array(pattern, { maxLength: 2 }), (messages, patterns) => {
      const recorder = memoryRecorder(realTime(), new HistoryMask(patterns));
      for (const message of messages) {
        recorder.invoke(0, 'n1', 'read', 1, undefined);
        recorder.end(0, 'fail', 'read', 1, undefined, `failed: ${message}`);
      }
      const unexpectedErrors = messages.map((message) => `failed: ${message}`);
      recorder.annotate('phase', 'end', { details: { unexpectedErrors } });
      const recorded = recordablePatterns(patterns);
      expect(recorder.text() + JSON.stringify(recorded)).not.toMatch(/made|:one@|:two@/);

      const { history, annotations } = readHistory(recorder.bytes());
      const errors = [...history].map(({ error = '' }) => error);
      expect(annotations[0]).toMatchObject({ details: { unexpectedErrors: errors } });
      expect(errors.map(wordingOf)).toEqual(unexpectedErrors.map(wordingOf));
      const original = expectedIn([], patterns);
      for (const expectedErrors of [patterns, recorded]) {
        expect(errors.map(expectedIn(annotations, expectedErrors))).toEqual(unexpectedErrors.map(original));
      }
    }),
  );
});

test('a secret that becomes known during a run does not change the values of that run', () => {
  const mask = new HistoryMask();
  const before = mask.key('later-secret-1');
  addSecrets(['later-secret-1']);
  expect(mask.key('later-secret-1')).toBe(before);
});
