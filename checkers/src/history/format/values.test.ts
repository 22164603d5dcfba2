import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { printJson } from '../../exact-json.ts';
import { linearizable } from '../../linearizable/linearizable.ts';
import { runs } from '../../linearizable/testing/reference-comparison.ts';
import { casRegister, type CasRegisterOps } from '../../linearizable/models/register.ts';
import { readEdn } from './edn.ts';
import { readHistory, type ReadOptions } from './read-history.ts';

const context = { deadline: Infinity, now: () => 0, memoryBytes: 1e9 };

/**
 * Returns whether the checker allows a register to return `read` after `written` was written to it. An earlier write of
 * `read` ensures that the checker expects a value of that form.
 */
async function canRead(written: string | Uint8Array, read: string | Uint8Array, format: 'edn' | 'jsonl') {
  const events = [
    ['invoke', 'write', read],
    ['ok', 'write'],
    ['invoke', 'write', written],
    ['ok', 'write'],
    ['invoke', 'read'],
    ['ok', 'read', read],
  ] as const;
  const text = events.flatMap(([type, f, value], i) =>
    format === 'edn'
      ? [`{:process 0 :type :${type} :f :${f}`, ...(value ? [' :value ', value] : []), '}\n']
      : [
          `{"index":${i},"time":0,"process":0,"type":"${type}","f":"${f}"`,
          ...(value ? [',"value":', value] : []),
          '}\n',
        ],
  );
  const { history } = readHistory<CasRegisterOps>(Buffer.concat(text.map((part) => Buffer.from(part))), {
    format,
  });
  return (await linearizable(casRegister).check(history, context)).valid;
}

const neighbours = fc
  .tuple(fc.bigInt({ min: -(2n ** 66n), max: 2n ** 66n }), fc.bigInt({ min: 0n, max: 2n }))
  .map(([value, distance]) => [value, value + distance] as const);

test.each(['edn', 'jsonl'] as const)('whole numbers of any size are distinct in %s', async (format) => {
  await fc.assert(
    fc.property(neighbours, fc.constantFrom('', '[', '[0,'), async ([a, b], before) => {
      const [written, read] = [a, b].map((value) => `${before}${value}${before && ']'}`) as [string, string];
      expect(await canRead(written, read, format)).toBe(a === b);
    }),
    { numRuns: runs(300) },
  );
});

test.each(['edn', 'jsonl'] as const)('decimals of any length are distinct in %s', async (format) => {
  const digits = fc.stringMatching(/^[1-9]\d{17,24}$/);
  await fc.assert(
    fc.property(digits, fc.nat(16), fc.constantFrom('', '[', '[0,'), async (all, whole, before) => {
      const [written, read, padded] = [
        all,
        `${all.slice(0, -1)}${(Number(all.at(-1)) + 1) % 10}`,
        `${all}0`,
      ].map((text) => `${before}${text.slice(0, whole) || '0'}.${text.slice(whole)}${before && ']'}`) as [
        string,
        string,
        string,
      ];
      expect(await canRead(written, read, format)).toBe(false);
      expect(await canRead(written, padded, format)).toBe(true);
    }),
    { numRuns: runs(60) },
  );
  // Some languages print a `number` with 17 digits, even when fewer digits would identify it.
  expect(await canRead('0.1', '0.10000000000000001', format)).toBe(true);
  expect(await canRead('1', '1.0000000000000000000001', format)).toBe(false);
});

test('equal sets and maps are equal in any order, and different ones differ', async () => {
  const elements = fc.uniqueArray(fc.constantFrom('1', '"a"', ':b', '[1 2]', '12345678901234567890'));
  const shuffled = elements.chain((some) =>
    fc.tuple(fc.constant(some), fc.shuffledSubarray(some, { minLength: Math.max(0, some.length - 1) })),
  );
  await fc.assert(
    fc.property(shuffled, async ([a, b]) => {
      const isSame = a.length === b.length;
      expect(await canRead(`#{${a.join(' ')}}`, `#{${b.join(' ')}}`, 'edn')).toBe(isSame);
      const map = (keys: readonly string[]): string => `{${keys.map((key) => `${key} 1`).join(', ')}}`;
      expect(await canRead(map(a), map(b), 'edn')).toBe(isSame);
    }),
    { numRuns: runs(300) },
  );
});

test('bytes that are not UTF-8 are equal only to themselves', async () => {
  const quoted = (...bytes: number[]): Uint8Array => Uint8Array.of(0x22, ...bytes, 0x22);
  const bytes = fc.array(
    fc.integer({ min: 0x23, max: 0xff }).filter((byte) => byte !== 0x5c),
    { maxLength: 4 },
  );
  await fc.assert(
    fc.property(bytes, bytes, fc.constantFrom('edn', 'jsonl'), async (a, b, format) => {
      expect(await canRead(quoted(...a), quoted(...b), format)).toBe(a.join() === b.join());
      expect(await canRead(quoted(...a), quoted(...a), format)).toBe(true);
    }),
    { numRuns: runs(500) },
  );
  expect(await canRead(quoted(0xff), quoted(0xfe), 'jsonl')).toBe(false);
});

test.each([
  ['1/3', '1/3'],
  ['##NaN', Number.NaN],
  ['##Inf', Infinity],
  ['##-Inf', -Infinity],
  ["#'user/name", "#'user/name"],
  ['#"a\\d+"', '#"a\\d+"'],
  ['#<Atom@1f2e: {:a 1}>', '#<Atom@1f2e: {:a 1}>'],
  ['#object[java.lang.Object 0x1f "x"]', ['java.lang.Object', 31, 'x']],
  ['^{:line 3} x', 'x'],
  ['-0x1F', -31],
  ['2r101', 5],
  ['0.5M', 0.5],
  ['12345678901234567891M', 12345678901234567891n],
  ['1700000000.123456789M', '1700000000.123456789'],
  ['7N', 7],
  ['9007199254740993N', 9007199254740993n],
  ['"\u001b[0m\n"', '\u001b[0m\n'],
])('%s is read anywhere in a file', (text, value) => {
  expect(readEdn(`{:a ${text}, :b [${text} 2]}`, 'h').forms[0]?.value).toEqual({ a: value, b: [value, 2] });
});

test('events are numbered as by the file, or else by its lines', () => {
  const file = (index: (i: number) => string): string =>
    `; a comment\n{${index(0)} :process 0 :type :invoke :f :write :value 1}\n{${index(1)} :process 0 :type :ok :f :write}`;
  const positions = (text: string): unknown => {
    const { history, countedIn } = readHistory(text);
    return [countedIn, history.call[0], history.return[0]];
  };
  expect(positions(file((i) => `:index ${3001 + 3 * i}`))).toEqual(['events', 3001, 3004]);
  expect(positions(file(() => ''))).toEqual(['lines', 2, 3]);
  expect(
    positions(
      file(() => '')
        .replaceAll('\n{', ' {')
        .replace('; a comment', ''),
    ),
  ).toEqual(['events', 0, 1]);
});

test('nanoseconds since 1970 stay distinct', () => {
  const event = (type: string, time: bigint): string =>
    `{"process":0,"type":"${type}","f":"write","value":1,"time":${time},"index":${type === 'ok' ? 1 : 0}}\n`;
  const lines = event('invoke', 1700000000000000001n) + event('ok', 1700000000000000002n);
  for (const text of [lines, `[${lines.trim().replace('\n', ',')}]`]) {
    const { history } = readHistory(text);
    expect([history.callTime[0], history.returnTime[0]]).toEqual([0, 1]);
  }
});

const valid = async (text: string, options: ReadOptions): Promise<unknown> =>
  (await linearizable(casRegister).check(readHistory<CasRegisterOps>(text, options).history, context)).valid;

test('a register may be written its initial value, by a write or a compare-and-set', async () => {
  const initials: readonly unknown[] = [0, null, 'a', [1], [[1], 2], { b: [2] }, 2n ** 60n];
  for (const initial of initials) {
    // EDN has no colon between a key and its value.
    const value = initial === null ? 'nil' : printJson(initial).replace(':', ' ');
    const history = (last: string): string =>
      [
        `{:process 0 :type :invoke :f :write :value 1}{:process 0 :type :ok :f :write :value 1}`,
        `{:process 0 :type :invoke :f :cas :value [1 ${value}]}{:process 0 :type :ok :f :cas :value [1 ${value}]}`,
        `{:process 0 :type :invoke :f :write :value 2}{:process 0 :type :ok :f :write :value 2}`,
        `{:process 0 :type :invoke :f :write :value ${value}}{:process 0 :type :ok :f :write :value ${value}}`,
        `{:process 0 :type :invoke :f :read :value nil}{:process 0 :type :ok :f :read :value ${last}}`,
      ].join('\n');
    expect(await valid(history(value), { initial, nilRead: 'initial value' })).toBe(true);
    expect(await valid(history('2'), { initial, nilRead: 'initial value' })).toBe(false);
  }
});

test('a compare-and-set on a key is [key [old new]] or [key old new]', async () => {
  for (const operands of ['["a" ["x" "y"]]', '["a" "x" "y"]']) {
    const history = (read: string): string =>
      `{:process 0 :type :invoke :f :cas :value ${operands}}{:process 0 :type :ok :f :cas :value ${operands}}
       {:process 0 :type :invoke :f :read :value ["a" nil]}{:process 0 :type :ok :f :read :value ["a" "${read}"]}`;
    expect(await valid(history('y'), { initial: 'x' })).toBe(true);
    expect(await valid(history('x'), { initial: 'x' })).toBe(false);
  }
});

test('a register that begins with 0 does not hold 0 after a write of nil', async () => {
  const text = (type: string): string =>
    `{:process 0 :type :invoke :f :write :value nil}{:process 0 :type :ok :f :write :value nil}
     {:process 0 :type :invoke :f :cas :value [0 1]}{:process 0 :type :${type} :f :cas :value [0 1]}`;
  const options = { initial: 0, failedCas: 'refused' } as const;
  expect([await valid(text('ok'), options), await valid(text('fail'), options)]).toEqual([false, true]);
  // With `nilRead: 'initial value'`, nil and the initial value 0 are the same, so the compare-and-set from 0 may
  // succeed.
  expect(await valid(text('ok'), { ...options, nilRead: 'initial value' })).toBe(true);
});

test('a read of nil is an observation: of the initial value, or of a write of nil', async () => {
  const write = (value: string): string => `[0 :invoke :write ${value}] [0 :ok :write ${value}]`;
  const read = '[0 :invoke :read nil] [0 :ok :read nil]';
  for (const initial of [null, 0]) {
    expect(await valid(read + write('1') + write('nil') + read, { initial })).toBe(true);
    expect(await valid(read + write('1') + read, { initial })).toBe(false);
    expect(await valid(write('nil') + write('1') + read, { initial })).toBe(false);
  }
});
