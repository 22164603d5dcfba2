import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseJson } from '../../exact-json.ts';
import { onFixedSeed, runs } from '../../linearizable/testing/reference-comparison.ts';
import { decode, ValueEncoder } from '../values.ts';
import { readEdn } from './edn.ts';
import { LineScanner } from './line-scanner.ts';
import { inPieces } from './testing/in-pieces.ts';

const FIELDS = ['f', 'time', 'value', 'a-rather-long-name'];

const mostly = <T>(common: fc.Arbitrary<T>, rare: fc.Arbitrary<T>): fc.Arbitrary<T> =>
  fc.oneof({ arbitrary: common, weight: 20 }, { arbitrary: rare, weight: 1 });

const number = fc.oneof(
  fc.integer().map(String),
  fc.bigInt(0n, 10n ** 31n).map(String),
  fc.bigInt(2n ** 53n - 3n, 2n ** 53n + 3n).map(String),
  fc.stringMatching(/^-?[1-9]\d{0,11}\.\d{1,10}$/),
);
/**
 * Generates words that are hard for the scanner to tell apart. Many share a prefix, and are close to twelve bytes long,
 * which is the number of bytes that the scanner compares.
 */
const word = fc.oneof(fc.constantFrom('txn', 'r', 'append'), fc.stringMatching(/^tim[ef]{0,11}$/));
const odd = fc.constantFrom(
  ...'nil|null|nul|nullx|trux|fals|falsy|-0|-|007|1.|.5|1e3|1.5E-7|1e|1e+|-.5|01.5|{1}|{"a"}|{:a}|{"a":1,}|[ ]|[ 1 ]|12N|1/3|+5|"a\\"b"|"é"|"|:|:a:b|{}|[1,]|[,1]|[1 2]|[1,2]|['.split(
    '|',
  ),
);

/** Generates lines in the given notation, most of which are well formed. */
function lines(notation: 'json' | 'edn'): fc.Arbitrary<string[]> {
  const isJson = notation === 'json';
  const name = (text: string): string => (isJson ? `"${text}"` : `:${text}`);
  const separator = mostly(
    fc.constantFrom(isJson ? ',' : ' ', ', '),
    fc.constantFrom('', ' ', ',,', ' ,', '\t'),
  );
  const joined = (
    parts: fc.Arbitrary<string>,
    open: string,
    close: string,
    minLength = 0,
  ): fc.Arbitrary<string> =>
    fc
      .tuple(fc.array(parts, { minLength, maxLength: 3 }), separator)
      .map(([all, by]) => open + all.join(by) + close);
  const constant = fc.constantFrom('true', 'false', isJson ? 'null' : 'nil');
  const atom = mostly(
    fc.oneof(
      number,
      word.map(name),
      word.map((text) => `"${text}"`),
      constant,
    ),
    odd,
  );
  const list = joined(fc.oneof(atom, joined(atom, '[', ']')), '[', ']');
  const space = fc.constantFrom('', ' ');
  const fieldOf = (names: fc.Arbitrary<string>, values: fc.Arbitrary<string>): fc.Arbitrary<string> =>
    fc
      .tuple(names, values, space, space, space)
      .map(
        ([key, value, a, b, c]) => `${a}${name(key)}${b}${isJson ? ':' : ' '}${c}${value}${isJson ? a : ''}`,
      );
  const map = joined(fieldOf(word, fc.oneof(atom, list, odd)), '{', '}');
  const field = fc.oneof(
    fieldOf(fc.oneof(fc.constantFrom(...FIELDS), word), fc.oneof(atom, list, map)),
    fieldOf(word, fc.oneof(atom, map)),
  );
  const opening = isJson
    ? fc.constant('')
    : mostly(fc.constantFrom('', '#jepsen.history.Op'), fc.constantFrom('#', '#_', '#inst', '#|'));
  const transaction = list.map((steps) =>
    isJson ? `{"f":"txn","value":${steps}}` : `{:f :txn, :value ${steps}}`,
  );
  const end = mostly(fc.constantFrom('', '\r'), fc.constantFrom(',', '}', ' 1'));
  return fc.array(
    fc.tuple(opening, fc.oneof(joined(field, '{', '}', 1), transaction), end).map((parts) => parts.join('')),
  );
}

const parsers = {
  json: parseJson,
  edn(text: string): unknown {
    const { forms, torn } = readEdn(text, 'history');
    expect([forms.length, torn]).toEqual([1, undefined]);
    return forms[0].value;
  },
};

test.each(['json', 'edn'] as const)(
  'a scanned line of %s has the values that the parser finds',
  async (notation) => {
    let [scanned, all] = [0, 0];
    await fc.assert(
      fc.property(lines(notation), fc.integer({ min: 1, max: 300 }), (texts, length) => {
        const encoder = new ValueEncoder();
        const source = inPieces(texts.map((text) => `${text}\n`).join(''), length);
        const scanner = new LineScanner(source, 'history', notation, FIELDS, encoder);
        scanner.eachLine(() => {
          const text = texts[scanner.line - 1];
          all++;
          const isScanned = scanner.scan();
          expect(scanner.text()).toBe(text);
          if (!isScanned) return;
          scanned++;
          const parsed = parsers[notation](text) as Record<string, unknown>;
          const stored = (value: unknown): unknown => {
            const code = encoder.encode(value);
            return printed(decode(code, encoder.finish()));
          };
          expect(FIELDS.map((_, i) => stored(scanner.values[i]))).toEqual(
            FIELDS.map((field) => printed(parsed[field])),
          );
        });
        expect(scanner.line).toBe(texts.length);
      }),
      { numRuns: runs(500) },
    );
    onFixedSeed(() => {
      expect(scanned).toBeGreaterThan(all / 3);
    });
  },
);

function printed(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return `${typeof value} ${String(value)}`;
  return [Array.isArray(value), ...Object.entries(value).map(([name, part]) => [name, printed(part)])];
}

test.each([
  ['json', '{"index":7,"time":8,"process":1,"type":"invoke","f":"read","key":3,"value":null}'],
  ['json', '{"time": 1790000000831179961, "process": "client-13", "f": "cas", "value": [null, 2]}'],
  ['json', '{"time": 1790000000.8311799, "f": "read", "value": "some longer text"}\r'],
  [
    'json',
    '{ "f" : "cas", "value" : [ 1, 2 ], "latency" : 1.4E-7, "meta" : { "host" : "é", "tries" : [ {} ] } }',
  ],
  ['json', '{"f":"put","value":{"Key":"x","Was":{},"Tags":[{"n":1}]}}'],
  ['edn', '#jepsen.history.Op{:index 5, :f :read, :value nil, :debug {:node "n1", :tries [1 2]}}'],
  ['edn', '{:index 5, :time 83, :type :ok, :process 13, :f :cas, :value [25 [nil 4]], :error :timed-out}'],
] as const)('what other programs write is scanned: %s %s', (notation, line) => {
  const scanner = new LineScanner(`${line}\n`, 'history', notation, FIELDS);
  const scanned: boolean[] = [];
  scanner.eachLine(() => void scanned.push(scanner.scan()));
  expect(scanned).toEqual([true]);
});
