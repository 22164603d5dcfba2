import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseJson, parseJsonForPrinting, printJson } from './exact-json.ts';
import { runs } from './linearizable/testing/reference-comparison.ts';

/** Generates arbitrary JSON values, including integers of any size. */
const values = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(null, true, false),
    fc.integer(),
    fc.double({ noDefaultInfinity: true, noNaN: true }).filter((x) => !Number.isInteger(x)),
    fc.bigInt({ min: 2n ** 53n, max: 2n ** 80n }),
    fc.bigInt({ min: -(2n ** 64n), max: -(2n ** 53n) }),
    fc.string(),
    fc.constantFrom('\0', '\0n9007199254740993', '"12345678901234567890"', '\\'),
    fc.array(tie('value')),
    fc.dictionary(fc.oneof(fc.string(), fc.constant('\0n9007199254740993')), tie('value')),
  ),
})).value;

test('whole numbers of any size are read as they were printed', async () => {
  await fc.assert(
    fc.property(values, fc.constantFrom(0, 2), (value, indent) => {
      expect(parseJson(printJson(value, indent))).toEqual(value);
    }),
    { numRuns: runs(2000) },
  );
});

test('without large numbers, JSON is printed and read as usual', async () => {
  await fc.assert(
    fc.property(fc.jsonValue(), fc.constantFrom(0, 2), (value, indent) => {
      expect(printJson(value, indent)).toBe(JSON.stringify(value, null, indent));
    }),
    { numRuns: runs(300) },
  );
  expect(parseJson('[1e20,1.0,9007199254740991,9007199254740992]')).toEqual([
    1e20,
    1,
    9007199254740991,
    9007199254740992n,
  ]);
  expect(printJson({ a: [1n, undefined], b: undefined, c: {} }, 2)).toBe(
    JSON.stringify({ a: [1, undefined], b: undefined, c: {} }, null, 2),
  );
  expect(() => parseJson('[12345678901234567890,]')).toThrow(SyntaxError);
});

test('numbers that are only passed on keep all their digits', () => {
  const text =
    '[1.00000000000000000001,{"a":-0.12345678901234567890123e-7},12345678901234567890,1.5,"\\u0000d1.5"]';
  expect(printJson(parseJsonForPrinting(text))).toBe(text);
});
