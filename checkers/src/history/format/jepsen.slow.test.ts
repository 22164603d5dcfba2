import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { onFixedSeed, runs } from '../../linearizable/testing/reference-comparison.ts';
import type { ReadHistory } from './file-format.ts';
import { MalformedHistory } from './malformed.ts';
import { readHistory } from './read-history.ts';
import type { Source } from './source.ts';
import { inPieces } from './testing/in-pieces.ts';

const mostly = <T>(common: fc.Arbitrary<T>, rare: fc.Arbitrary<T>): fc.Arbitrary<T> =>
  fc.oneof({ arbitrary: common, weight: 12 }, { arbitrary: rare, weight: 1 });

const integer = fc.oneof(fc.nat(20), fc.integer(), fc.maxSafeInteger()).map(String);
const odd = fc.constantFrom(
  ...'nil|-0|007|+5|12N|98765432109876543210|1/3|2.5|##NaN|true|:x|"a\\"[\\n"|"é"|#{2 1}|(1 2)|{:a 1}'.split(
    '|',
  ),
  ...'#inst "2020"|\\]|[[1]]|#_3 4|; 5\n6|nill|5x'.split('|'),
);
const scalar = mostly(integer, odd);
const list = fc.array(scalar, { maxLength: 4 }).map((items) => `[${items.join(' ')}]`);
const step = mostly<readonly string[]>(
  fc.oneof(
    fc.tuple(fc.constantFrom('r', 'read'), scalar, fc.oneof(fc.constant('nil'), scalar, list)),
    fc.tuple(fc.constantFrom('w', 'append'), scalar, scalar),
  ),
  fc.tuple(fc.constantFrom('rr', 'incr', 'r,'), scalar, scalar),
).map((parts) => `[:${parts.join(' ')}]`);
const steps = fc.array(step, { minLength: 1, maxLength: 3 }).map((each) => `[${each.join(' ')}]`);

interface Call {
  readonly process: number;
  readonly f: string;
  readonly value: string;
  readonly type: string;
  readonly result: string;
  readonly extra: string;
}

const call: fc.Arbitrary<Call> = fc.record({
  process: fc.nat(3),
  f: mostly(fc.constant(':txn'), fc.constantFrom(':read', ':txns', '"txn"')),
  value: mostly(steps, odd),
  type: fc.constantFrom(':ok', ':ok', ':fail', ':info', ':okay'),
  result: mostly(steps, odd),
  extra: mostly(
    fc.constant(''),
    fc.constantFrom(' :error :timeout', ' :node "n1"', ' :index 3', ' #_', ' ; end'),
  ),
});

/**
 * Generates the lines of a `history.edn` file in which a process runs operations in sequence. Most files contain only
 * transactions.
 */
const histories = fc
  .record({
    calls: fc.array(call, { maxLength: 5 }),
    numbered: fc.boolean(),
    reversed: fc.boolean(),
    separator: mostly(fc.constant(', '), fc.constantFrom(' ', ' ,\t')),
    nemesis: mostly(
      fc.constant(''),
      fc.constant('{:process :nemesis, :type :info, :f :kill, :value ["n1"]}\n'),
    ),
  })
  .map(({ calls, numbered, reversed, separator, nemesis }) => {
    let index = 0;
    const event = ({ process, f, extra }: Call, type: string, value: string): string => {
      const number = numbered ? [`:index ${index++}`] : [];
      const fields = [
        ...number,
        `:time ${index * 7}`,
        `:type ${type}`,
        `:process ${process}`,
        `:f ${f}`,
        `:value ${value}`,
      ];
      return `{${(reversed ? fields.toReversed() : fields).join(separator)}${type === ':invoke' ? '' : extra}}\n`;
    };
    return (
      nemesis +
      calls.map((each) => event(each, ':invoke', each.value) + event(each, each.type, each.result)).join('')
    );
  });

/**
 * Generates register histories as Jepsen and Knossos record them. Keys, indexes and an enclosing list are all optional,
 * and the events are sometimes out of order.
 */
const registerHistories = fc
  .record({
    calls: fc.array(
      fc.record({
        process: mostly(fc.constantFrom('0', '1', '2'), fc.constantFrom('"a"', ':nemesis')),
        f: fc.constantFrom('read', 'write', 'cas'),
        value: scalar,
        type: fc.constantFrom('ok', 'ok', 'fail', 'info'),
        late: mostly(fc.constant(0), fc.constantFrom(-3, 1, 30)),
      }),
      { maxLength: 5 },
    ),
    keyed: fc.boolean(),
    numbered: fc.boolean(),
    inList: fc.boolean(),
  })
  .map(({ calls, keyed, numbered, inList }) => {
    const lines = calls.flatMap(({ process, f, value, type, late }, i) =>
      ['invoke', type].map((shown, end) => {
        const plain = f === 'cas' ? `[1 ${value}]` : f === 'read' && end === 0 ? 'nil' : value;
        const index = 2 * i + end + late;
        return `{${numbered ? `:index ${index}, ` : ''}:time ${7 * index}, :type :${shown}, :process ${process}, :f :${f}, :value ${keyed ? `[${i % 2} ${plain}]` : plain}}`;
      }),
    );
    return inList ? `[${lines.join('\n ')}]\n` : `${lines.join('\n')}\n`;
  });

/** Returns the parsed contents of a history file, or the position of the error if it is malformed. */
function contentsOf(read: () => ReadHistory): unknown {
  try {
    const { history, marks, countedIn, clients, torn } = read();
    return { operations: [...history], marks, countedIn, clients, torn: torn?.line, names: history.names };
  } catch (error) {
    if (!(error instanceof MalformedHistory)) throw error;
    return { line: error.line, expected: error.expected };
  }
}

test.each([
  ['transactions', histories],
  ['registers', registerHistories],
])('a file of %s is the same whether it is scanned or parsed, in pieces of any length', async (_, texts) => {
  let accepted = 0;
  const initials = mostly<unknown>(fc.constant(undefined), fc.constant(1));
  await fc.assert(
    fc.property(
      texts,
      fc.nat(400),
      fc.integer({ min: 1, max: 300 }),
      initials,
      (text, missing, length, initial) => {
        const part = missing > 300 ? text.slice(0, missing - 300) : text;
        const read = (source: Source): unknown =>
          contentsOf(() => readHistory(source, { format: 'edn', initial }));
        // A first line this long disables the fast scanner for the whole file, so the general parser supplies the
        // expected result.
        const spaces = ' '.repeat(2 ** 16);
        const whole = read(spaces + part);
        const pieces = inPieces(part, length);
        expect(read(pieces)).toEqual(whole);
        const afterSpaces = {
          bytes: spaces.length + pieces.bytes,
          *[Symbol.iterator]() {
            yield new TextEncoder().encode(spaces);
            yield* pieces;
          },
        };
        expect(read(afterSpaces)).toEqual(whole);
        if ('operations' in (whole as object)) accepted++;
      },
    ),
    { numRuns: runs(600) },
  );
  onFixedSeed(() => {
    expect(accepted).toBeGreaterThan(runs(600) / 10);
  });
});

test('keys in values are detected from the whole file, however it begins', () => {
  const operation = (f: string, input: string, output: string): string =>
    `{:process 0 :type :invoke :f :${f} :value ${input}}\n{:process 0 :type :ok :f :${f} :value ${output}}\n`;
  const writes = operation('write', '[7 1]', '[7 1]').repeat(600);
  expect(readHistory(writes + operation('read', '[7 nil]', '[7 1]')).history.keys).toEqual([7]);
  const reads = operation('read', '[7 nil]', '[7 1]').repeat(600);
  expect(readHistory(reads + operation('read', 'nil', '1')).history.keys).toEqual([]);
});

test('the lines of history.txt and of logs are scanned as they are parsed', async () => {
  const call = fc.record({
    process: mostly(fc.constantFrom('0', '1'), fc.constantFrom('-1', '01', '1234567890', ':nemesis', '"1"')),
    f: mostly(fc.constantFrom(':read', ':write', ':cas', ':txn'), fc.constantFrom(':a/b', '"read"', '3')),
    type: mostly(fc.constantFrom(':ok', ':fail', ':info'), fc.constantFrom(':okay', '"ok"')),
    value: fc.oneof(scalar, list, steps),
    end: mostly(fc.constant(''), fc.constantFrom('\t:timeout', ' 1', '\r')),
    prefix: fc.constantFrom(
      '',
      'INFO  jepsen.util - ',
      '2020-01-01 10:00:00,25{GMT}\tINFO\t[é 3] jepsen.util - ',
      '2020-01-01T10:00:07 ',
      'x',
      'a\t:b ',
      'jepsen.util - 3 :ok :read jepsen.util - ',
    ),
  });
  await fc.assert(
    fc.property(
      fc.array(call, { maxLength: 5 }),
      fc.constantFrom('jepsen-text', 'jepsen-log'),
      (calls, format) => {
        // A space after the value makes the fast scanner give up, so the general parser reads the line instead.
        const [scanned, parsed] = ['', ' '].map((space) => {
          const lines = calls.flatMap(({ prefix, process, f, type, value, end }) =>
            [':invoke', type].map((shown) => `${prefix}${process}\t${shown}\t${f}\t${value}${space}${end}\n`),
          );
          return contentsOf(() => readHistory(lines.join(''), { format }));
        });
        expect(scanned).toEqual(parsed);
      },
    ),
    { numRuns: runs(300) },
  );
});
