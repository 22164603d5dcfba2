import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { runs } from '../../linearizable/testing/reference-comparison.ts';
import type { FormatOptions } from './file-format.ts';
import { IgnoredFields } from './ignored-fields.ts';
import { jsonl } from './jsonl.ts';

/** The shortcut for ordinary events begins after the first thousand operations. */
const FIRST_OPERATIONS = 1000;
const BEGINNING = Array.from(
  { length: 2 * FIRST_OPERATIONS },
  (_, i) => `{"index":${i},"time":${i},"process":9,"type":"${i % 2 === 0 ? 'invoke' : 'ok'}","f":"read"}\n`,
).join('');

/** Each change makes an event unusual or invalid. */
const changes = fc.constantFrom<object>(
  ...[0, 2003, 2100.5, 2 ** 31, undefined].map((index) => ({ index })),
  ...[0, '1', undefined].map((time) => ({ time })),
  ...['a', 'nemesis', null, -1, 0.5, 2 ** 20, 2 ** 31].map((process) => ({ process })),
  ...['invoke', 'ok', 'fail', 'info', 'other'].map((type) => ({ type })),
  ...[7, null, [1], 'é', undefined].flatMap((value) => [{ key: value }, { node: value }, { f: value }]),
  { error: 'no' },
  { session: 1 },
  { forms: ['a'] },
  { result: 1 },
);

const operation = fc.record({
  process: fc.nat(2),
  f: fc.constantFrom('read', 'cas', 'txn'),
  key: fc.constantFrom('x', 1),
  node: fc.constantFrom('n1', 'n2'),
  value: fc.constantFrom<unknown>(undefined, null, 1, 'a', [1, 2], [['r', 1, null]]),
});

/** Returns everything that a caller can learn from reading a file. */
function outcomeOf(text: string, options: Partial<FormatOptions>): unknown {
  const ignored = new IgnoredFields();
  try {
    const { history, ...others } = jsonl.read(text, { file: 'history', ignored, ...options });
    const operations = [...history].filter(({ process }) => process !== 9);
    return [others, operations, history.length, history.redirectedReads, ignored.warnings('', jsonl.fields)];
  } catch (error) {
    return String(error);
  }
}

test('the shortcut for ordinary events changes neither the history nor an error', async () => {
  const change = fc.oneof({ arbitrary: fc.constant({}), weight: 4 }, changes);
  const operations = fc.array(fc.tuple(operation, change, change), { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(operations, (all) => {
      const events = all.flatMap(([fields, ofCall, ofReturn], i) => {
        const index = 2 * (FIRST_OPERATIONS + i);
        return [
          { index, time: index, type: 'invoke', ...fields, ...ofCall },
          { index: index + 1, time: index + 1, type: 'ok', ...fields, ...ofReturn },
        ];
      });
      const text = BEGINNING + events.map((event) => `${JSON.stringify(event)}\n`).join('');
      // A caller that observes each event disables the shortcut.
      expect(outcomeOf(text, {})).toEqual(outcomeOf(text, { onEvent: () => {} }));
    }),
    { numRuns: runs(150) },
  );
});
