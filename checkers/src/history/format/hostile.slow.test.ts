import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { runs } from '../../linearizable/testing/reference-comparison.ts';
import { MalformedHistory } from './malformed.ts';
import type { Source } from './source.ts';
import { transactionsIn } from '../../testing/transactions-in.ts';
import { FORMAT_NAMES, readHistory, type Format } from './read-history.ts';

/** Simulates a 1 GiB file that starts with the given string and is padded with spaces. */
function endless(beginning: string): Source {
  const piece = new Uint8Array(2 ** 18).fill(32);
  return {
    bytes: 2 ** 30,
    *[Symbol.iterator]() {
      yield new TextEncoder().encode(beginning);
      for (let i = 0; i < 2 ** 12; i++) yield piece;
    },
  };
}

test.each([
  ['neutral', '', 'expected lines shorter than 128 MiB'],
  ['jepsen-text', '', 'expected lines shorter than 128 MiB'],
  ['porcupine-json', '{', '1:1: expected a value smaller than 256 MiB'],
  ['edn', '[{:process 0 :type :invoke :f :read} {:f "', '1:38: expected a value smaller than 256 MiB'],
] as const)(
  '%s: what never ends is rejected before it exceeds the longest string',
  (format, text, message) => {
    expect(read(endless(text), format)).toContain(message);
  },
  240_000,
);

/**
 * Reads a history. Returns the string `read` on success, and the error message if a `MalformedHistory` is thrown. Any
 * other error fails the test.
 */
function read(source: Source, format?: Format): string {
  try {
    readHistory(source, format ? { format } : {});
    return 'read';
  } catch (error) {
    if (!(error instanceof MalformedHistory)) throw error;
    return error.message;
  }
}

const DEEP = '['.repeat(100_000) + ']'.repeat(100_000);

test.each([
  `{${DEEP} 1 :process 0 :type :invoke :f :write}`,
  DEEP,
  `{:process 0 :type :invoke :f :write}{:process 0 :type :info :f :write :error ${DEEP}}`,
  `{:process :nemesis :type :info :f :kill :value ${DEEP}}`,
  `{:process 0 :type :invoke :f ${DEEP}}`,
  `{"i":0,"e":1,"p":0,"t":"ok","f":"w","k":0,"a":${DEEP},"o":null}\n`,
  `{"index":0,"time":0,"process":0,"type":"invoke","f":"write","value":${DEEP}}\n`,
])('values nested 100,000 levels deep are read or rejected without a stack overflow', (text) => {
  expect(read(text)).toBeTypeOf('string');
});

test.each([
  ['null\n1\n', 'h:1:1: expected one operation'],
  ['{"p":0,"f":"constructor","i":0,"e":1,"t":"ok"}\n', 'h:1:8: expected "f" to be r, w or cas'],
  [
    '{"p":1,"f":"r","i":0,"e":2,"t":"ok"}\n{"p":1,"f":"r","i":1,"e":3,"t":"ok"}\n',
    'h:2:1: expected an operation that is valid at this point (process 1 invokes read before its previous operation has completed)',
  ],
  ['{"p":1,"f":"r","i":-5,"e":2,"t":"ok"}\n', 'h:1:16: expected "i" to be the position of the call'],
])('the error for an impossible neutral line names the position: %j', (text, message) => {
  expect(() => readHistory(text, { format: 'neutral', file: 'h' })).toThrow(message);
});

const EVENT = '{"process":0,"type":"invoke","f":"write","value":1}';

test.each([
  [`[${EVENT},\n{"process":0,"type":"ok","f":"wri`, 2],
  [`[${EVENT},\n`, 2],
  [`[${EVENT},\n{"process":0,"type":"ok","f":"write","value":{"a":1}`, 2],
])('an incomplete array of events is read up to the last complete one: %j', (text, line) => {
  const { history, torn } = readHistory(text, { format: 'jepsen-json' });
  expect({ operations: history.length, line: torn?.line }).toEqual({ operations: 1, line });
});

test.each([
  [`[${EVENT},\n ${EVENT}, x]`, 'h:2:55: expected a JSON object, found "x"'],
  [`[${EVENT},\n x`, 'h:2:2: expected a JSON object, found "x"'],
  ['[1, x, 2]', 'h:1:2: expected a JSON object'],
  [`[${EVENT},, ${EVENT}]`, 'h:1:54: expected a JSON object'],
])('the error for an array that is not JSON names the position: %j', (text, message) => {
  expect(() => readHistory(text, { format: 'jepsen-json', file: 'h' })).toThrow(message);
});

test('a file of random bytes or tokens is read, or rejected with a position', async () => {
  const words = fc.constantFrom(
    ...'{ } [ ] ( ) #{ #_ #tag \\ " : , ; \n \0 nil true -0 1e999 99999999999999999999 __proto__ "__proto__" jepsen.util'.split(
      ' ',
    ),
    ...':process 0 :type :invoke :ok :f :read :write :value'.split(' '),
    '{"index":0,"time":0,"process":0,"type":"invoke","f":"write","value":1}\n',
    '{"p":0,"f":"w","i":0,"e":1,"t":"ok","a":1}\n',
    'INFO  jepsen.util - 0\t:invoke\t:write\t3\n',
  );
  const text = fc.array(words, { maxLength: 30 }).map((all) => all.join(' '));
  await fc.assert(
    fc.property(
      fc.oneof(text, fc.uint8Array({ maxLength: 60 })),
      fc.option(fc.constantFrom(...FORMAT_NAMES)),
      (source, format) => {
        expect(read(source, format ?? undefined)).toBeTypeOf('string');
      },
    ),
    { numRuns: runs(3000) },
  );
});

test.each([
  [`[${EVENT},\n  {"process":0,"type":"maybe","f":"write"}]`, 'h:2:3: expected a type of :invoke'],
  [`[ ${EVENT}, 7]`, 'h:1:56: expected a JSON object'],
  [
    `[{"process":0,"type":"info","f":"x","value":"]},{[\\"\\\\"},\n ["no map"]]`,
    'h:2:2: expected a map with :process',
  ],
  [
    `[${EVENT},\n ${EVENT}, {"process":"0","type":"ok"}, {"proc`,
    'h:2:2: expected an event that is valid at this point',
  ],
])('the error for a wrong event in an array names its position: %j', (text, message) => {
  expect(() => readHistory(text, { format: 'jepsen-json', file: 'h' })).toThrow(message);
});

test('the error for a malformed line of a log names its position', () => {
  const text = 'INFO  jepsen.util - 0\t:invoke\t:write\t3\nINFO  jepsen.util - 0\t:ok\t:write\t{:a\t]\n';
  expect(() => readHistory(text, { format: 'jepsen-log', file: 'h' })).toThrow(/^h:2:\d\d: expected/);
});

const BY_BEGINNING: Readonly<Record<string, Format>> = {
  '{"': 'transactions',
  'r(': 'plume',
  'w(': 'plume',
  'r ': 'awdit',
  'w ': 'awdit',
};

const transactions = (text: string | Uint8Array): string => {
  try {
    const format = typeof text === 'string' ? BY_BEGINNING[text.slice(0, 2)] : undefined;
    const { history, torn } = readHistory(text, { file: 'h', format });
    return `${history.length} read${torn ? `, torn in line ${torn.line}` : ''}`;
  } catch (error) {
    if (!(error instanceof MalformedHistory)) throw error;
    return error.message;
  }
};

test.each([
  ['r(1,2,0,0)\nw(1,x,0,0)\n', 'h:2:5: expected r(key,value,session,transaction) or w(…), found "x,0,0)"'],
  ['r(1,2,0,0)\nw(1,2,0,1', '1 read, torn in line 2'],
  ['r(1,2,0', 'h:1:8: expected r(key,value,session,transaction) or w(…), found the end of the line'],
  ['w 0 1\n  q 0 1\n', 'h:2:3: expected "r key value", "w key value", ----- or =====, found "q 0 1"'],
  ['w 0 1\n-----\nr 0', '1 read, torn in line 3'],
  ['w 0 99999999999999999999\n=====\nr 0 99999999999999999998\n', '2 read'],
  ['{"p":0,"t":"ok","ops":[["w","x",1]]}\n{"p":0,"t":"o', '1 read, torn in line 2'],
  ['{"p":0,"t":"ok","ops":[[1,"x"]]}\n', 'h:1:1: expected every step to be ["r", key, value]'],
  ['{"p":0,"t":"ok","i":5,"e":2,"ops":[]}\n', 'h:1:1: expected a return ("e") after its call ("i")'],
])('transactions are read up to the last complete line, or rejected with a position: %j', (text, result) => {
  expect(transactions(text)).toContain(result);
});

test('transactions that are nested too deeply are rejected, with the position of the excess bracket', () => {
  const deep = `{"p":0,"t":"ok","ops":[["w","x",${DEEP}]]}\n`;
  expect(transactions(deep)).toContain('h:1:1030: expected values nested at most 1000 levels deep');
});

test('integers beyond the precision of a number remain different', () => {
  const { versions } = transactionsIn('w 0 99999999999999999999\n=====\nr 0 99999999999999999998\n');
  expect(versions).toBe(2);
});

test('a file of transactions of random bytes or tokens is read, or rejected with a position', async () => {
  const words = fc.constantFrom(
    ...'r w ( ) , 0 1 7 99999999999999999999 -1 \0 ----- ===== r(0,1,0,0) w(0,1,0,0)'.split(' '),
    ' ',
    '\n',
    'w 0 1\n',
    'r 0 1\n',
    '{"p":0,"t":"ok","ops":[["r","x",null]]}\n',
    '{"p":0,"ops":',
    '[["w",',
    '"x"',
    ']',
    '}',
    '"__proto__"',
    'null',
    '1e999',
    '{"p":1,"t":"info","i":3,"e":null,"ops":[["a","x",1]]}\n',
  );
  const text = fc.array(words, { maxLength: 30 }).map((all) => all.join(''));
  await fc.assert(
    fc.property(fc.oneof(text, fc.uint8Array({ maxLength: 60 })), (source) => {
      expect(transactions(source)).toMatch(/ read|^h:\d+:\d+: expected /);
    }),
    { numRuns: runs(3000) },
  );
});

test.each([
  ['jsonl', '{"index":0,"time":0,"process":0,"type":"invoke","f":"write","value":', 'h:1:1068'],
  ['edn', '{:process 0 :type :invoke :f :write :value ', 'h:1:1043'],
  ['jepsen-json', '[{"process":0,"type":"invoke","f":"write","value":', 'h:1:1049'],
  ['neutral', '{"p":0,"f":"w","a":', 'h:1:1019'],
] as const)(
  '%s that is nested too deeply is rejected, with the position of the excess bracket',
  (format, before, position) => {
    for (const text of [`${before}${'['.repeat(1e5)}`, `${before}${'['.repeat(1e5)}${']'.repeat(1e5)}}`])
      expect(() => readHistory(text, { format, file: 'h' })).toThrow(
        `${position}: expected values nested at most 1000 levels deep`,
      );
  },
);
