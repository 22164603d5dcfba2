import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import {
  casRegister,
  checkers,
  tabulate,
  type CasRegisterOps,
  type HistoryEvent,
  type Key,
  type Checker,
} from 'knossos-js';
import { printJson } from 'knossos-js/results';
import { afterAll, expect, test } from 'vitest';
import { FORMAT_NAMES } from '../../checkers/src/history/format/read-history.ts';
import type { Transactions } from '../../checkers/src/transactions/columns.ts';
import { linearize } from '../../checkers/src/linearizable/reference.ts';
import { runs, unlimited } from '../../checkers/src/linearizable/testing/reference-comparison.ts';
import { eventsOf, eventsOfTransactions, withWrongAnswer } from '../../checkers/src/testing/events.ts';
import { checkerCases } from '../../checkers/src/testing/checker-cases.ts';
import { registerHistory } from '../../checkers/src/testing/register-history.ts';
import {
  fromSimulation,
  simulatedTransactions,
  type SimulatedTransaction,
} from '../../checkers/src/testing/transaction-history.ts';
import {
  serializableByForce,
  snapshotIsolatedByForce,
} from '../../checkers/src/transactions/testing/brute-force.ts';
import { meansNothing } from '../../checkers/src/forms.ts';
import { CommandLine, type Output } from './command-line.ts';
import { FORMATS } from './write-history.ts';

/**
 * These tests run `labrys check` on files in every format, with every kind of value. They compare its verdicts with a
 * brute-force search, which never sees the files. `npm run fuzz` runs many more cases.
 */
const folder = mkdtempSync(join(tmpdir(), 'labrys-formats-'));
const file = join(folder, 'history');
const results = join(folder, 'results');
const labrys = new CommandLine();
afterAll(async () => {
  await labrys.close();
  rmSync(folder, { recursive: true });
});

/** Checks a file with the given content, and asserts that no control characters from the file reach the terminal. */
async function check(content: string | Uint8Array, ...options: string[]): Promise<Output> {
  writeFileSync(file, content);
  const output = await labrys.run(['check', file, '--results', results, ...options]);
  // We delete the results, because thousands of reports would fill the disk.
  rmSync(results, { recursive: true, force: true });
  expect(`${output.out}${output.err}`.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\p{Cf}]/u);
  return output;
}

/** Returns the error message if the file was rejected, and the exit code otherwise. */
const answer = ({ code, err }: Output): unknown => (code === 64 ? err : code);

/** Matches the names of operations whose success reveals nothing about the state of the object. */
const UPDATES = /^(write|put|add|remove|append|enqueue|push|insert|transfer)$/;
const isEvidence = ({ type, f }: HistoryEvent): boolean => type === 'ok' && !UPDATES.test(String(f));

/** Groups of distinct values that a parser or a checker might confuse with each other. */
const VALUES: readonly (readonly unknown[])[] = [
  [1, 2, 3, 0],
  [2n ** 60n, 2n ** 60n + 1n, 2n ** 60n + 2n, -(2n ** 60n)],
  [2 ** 53 - 1, 2n ** 53n, 2n ** 53n + 1n, 2 ** 31],
  ['a', 'b', 'a b', ''],
  ['1', 1, '1.0', 1.5],
  ['nil', 'null', 'true', true],
  [false, 0, '', []],
  [[1], [1, 2], [2, 1], [[1]]],
  [[1, null], [null, 1], [null], [[]]],
  [{ a: 1 }, { a: 2 }, {}, { a: 1, b: 1 }],
  [{ a: { b: [1] } }, { a: { b: [2] } }, { __proto__x: 1 }, { constructor: 1 }],
  [-1, 1e21, 1e-7, 0.1],
  ['\u001b[31m', '\n', '\u202e', '\0'],
  ['ok', 'info', 'x, y', 'ünï 🎉'],
];
const KEYS: readonly (readonly Key[])[] = [
  [0, 1],
  ['x', 'y'],
  ['1', '2'],
  ['\u001b]0;title\u0007', '\n'],
  ['constructor', '__proto__'],
  [-1, 'a b'],
];

const registerCase = fc.record({
  seed: fc.nat(),
  operations: fc.integer({ min: 1, max: 9 }),
  clients: fc.integer({ min: 1, max: 4 }),
  keys: fc.integer({ min: 1, max: 2 }),
  cas: fc.boolean(),
  crashed: fc.constantFrom(0, 0.1),
  wrong: fc.option(fc.record({ at: fc.nat(), value: fc.integer({ min: 0, max: 3 }) })),
  values: fc.constantFrom(...VALUES),
  names: fc.constantFrom(undefined, ...KEYS),
  /** Whether registers start with a value other than nil. */
  begins: fc.boolean(),
});

/**
 * Returns a copy of the events in which the values 1 to 3, the initial value, and the keys 0 and 1 are replaced with
 * the given ones.
 */
function renamed(
  events: readonly HistoryEvent[],
  values: readonly unknown[],
  keys: readonly Key[] | undefined,
  initial: unknown,
): HistoryEvent[] {
  const rename = (value: unknown): unknown => {
    if (value === null) return initial;
    if (Array.isArray(value)) return value.map(rename);
    return typeof value === 'number' ? values[value - 1] : value;
  };
  return events.map(({ key, value, ...event }) => ({
    ...event,
    ...(keys && { key: keys[key as number] as Key }),
    ...(value !== undefined && { value: rename(value) }),
  }));
}

test('registers of any values are judged as by brute force, in every format', async () => {
  await fc.assert(
    fc.property(registerCase, async ({ wrong, values, names, keys, begins, ...load }) => {
      const events = eventsOf(registerHistory({ ...load, keys: names ? keys : 1, values: 3 }).history);
      const reads = events.filter(({ f, type }) => f === 'read' && type === 'ok');
      const changed = wrong && reads[wrong.at % reads.length];
      const answered = events.map((event) =>
        event === changed ? { ...event, value: wrong?.value || null } : event,
      );
      const objects = [
        ...tabulate<CasRegisterOps>(answered as HistoryEvent<CasRegisterOps>[])
          .history.byKey()
          .values(),
      ];
      const isValid = objects.every((object) => linearize(casRegister, [...object]) !== false);
      const expected = isValid ? (answered.some(isEvidence) ? 0 : 2) : 1;
      const isInvented = changed && !events.some(({ f, value }) => f === 'write' && value === wrong?.value);
      // A read that returns a word such as `nil` or an empty string has found nothing, unless that word was written.
      fc.pre(!isInvented || !meansNothing(values[(wrong?.value ?? 0) - 1]));
      const isKeyed = names !== undefined && !answered.some(({ f }) => f === 'read');
      // We use the fourth entry of `values` as the initial value, because neither the simulation nor the injected wrong
      // result produces it.
      const initial = values[3];
      for (const format of FORMATS) {
        const isOwn = /^(jsonl|porcupine)/.test(format.name);
        const text = format.write(renamed(answered, values, names, begins && !isOwn ? initial : null));
        const options = [
          ...(isKeyed ? ['--keyed'] : []),
          ...(begins ? ['--initial', printJson(initial)] : []),
        ];
        let output = await check(text, ...format.options, ...(isOwn ? [] : options));
        // A wrong result may have a different type from all written values. Labrys then refuses to guess the model, so
        // we specify it.
        if (String(answer(output)).includes('for the guessed model'))
          output = await check(text, ...format.options, ...(isOwn ? [] : options), '--model', 'cas-register');
        // A value that nobody wrote is not held against the system if it is a status, or no written value has its form.
        if (isInvented && /same form as the written values|instead of a status/.test(String(answer(output))))
          continue;
        expect([format.name, answer(output)], text).toEqual([format.name, expected]);
      }
    }),
    { numRuns: runs(10) },
  );
});

const TRANSACTION_LEVELS = {
  serializable: (txns) => serializableByForce(txns, 'nothing'),
  'strong-session-serializable': (txns) => serializableByForce(txns, 'sessions'),
  'strict-serializable': (txns) => serializableByForce(txns, 'real time'),
  'snapshot-isolation': (txns) => snapshotIsolatedByForce(txns, 'nothing'),
  'strong-session-snapshot-isolation': (txns) => snapshotIsolatedByForce(txns, 'sessions'),
  'strong-snapshot-isolation': (txns) => snapshotIsolatedByForce(txns, 'real time'),
} as const satisfies Readonly<Record<string, (txns: Transactions) => boolean>>;

const transactionCase = fc.record({
  kind: fc.constantFrom('append', 'register' as const),
  seed: fc.nat(),
  isolation: fc.constantFrom('serializable', 'snapshot', 'read committed', 'dirty' as const),
  transactions: fc.integer({ min: 1, max: 5 }),
  clients: fc.integer({ min: 1, max: 4 }),
  corrupted: fc.constantFrom(0, 0.1),
  crashed: fc.constantFrom(0, 0.2),
  failed: fc.constantFrom(0, 0.2),
  level: fc.constantFrom(...(Object.keys(TRANSACTION_LEVELS) as (keyof typeof TRANSACTION_LEVELS)[])),
  values: fc.constantFrom(...VALUES),
  names: fc.constantFrom(...KEYS),
});

/** Returns whether a transaction has read a value whose writer began only after the reader had ended. */
const readsFuture = (rows: readonly SimulatedTransaction[]): boolean =>
  rows.some(({ e, ops }) => {
    const later = rows.filter(({ i }) => i > (e ?? Infinity)).flatMap((row) => row.ops);
    return ops.some(
      ([f, key, seen]) =>
        f === 'r' &&
        later.some(
          ([g, other, value]) => g !== 'r' && other === key && [seen].flat().includes(value as number),
        ),
    );
  });

test('transactions on any values are judged as by brute force, in every format', async () => {
  await fc.assert(
    fc.property(transactionCase, async ({ level, values, names, ...load }) => {
      const rows = simulatedTransactions({ ...load, keys: 2, steps: 2, writesPerKey: 4 });
      // A read from the future is a violation only with timestamps, which most formats lack.
      fc.pre(!readsFuture(rows));
      const isValid = TRANSACTION_LEVELS[level](fromSimulation(rows));
      const rename = (value: unknown): unknown =>
        Array.isArray(value) ? value.map(rename) : typeof value === 'number' ? values[value - 1] : value;
      const shown = rows.map((row) => ({
        ...row,
        ops: row.ops.map(([f, key, value]) => [f, names[key as number] ?? key, rename(value)]),
      })) as unknown as SimulatedTransaction[];
      const events = eventsOfTransactions(shown, 3);
      const files = FORMATS.map(({ name, write, options }) => ({ name, text: write(events), options }))
        // Porcupine's format omits failed operations, so the file is empty if every operation failed.
        .filter(({ name, text }) => name !== 'porcupine-json' || text.trim() !== '');
      const neutral = shown.map((row) => `${printJson(row)}\n`).join('');
      const answers: unknown[] = [];
      for (const { name, text, options } of [
        ...files,
        { name: 'transactions', text: neutral, options: [] },
      ]) {
        const output = await check(text, ...options, '--model', level);
        // We remove the position from error messages, and the advice about an option that only some formats take.
        const err = output.err.replace(/:\d+:\d+:/, ':').replace(/ \(or set the initial value.*?\)/, '');
        answers.push(answer({ ...output, err }));
        expect([name, answer(output)], text).not.toEqual([name, isValid ? 1 : 0]);
        expect([name, answers.at(-1)], text).toEqual([name, answers[0]]);
      }
    }),
    { numRuns: runs(10) },
  );
});

const otherModels = checkerCases
  .map((one) => ({ ...one, model: one.model ?? one.checker.name }))
  .filter(({ model }) => checkers.has(model));

test.each(otherModels)('$name: the answer is the same for every format', async ({ model, history }) => {
  await fc.assert(
    fc.property(fc.nat(), fc.nat(), fc.nat(), fc.boolean(), async (seed, one, other, isChanged) => {
      const answered = plain(eventsOf(history(16, seed)));
      // We leave transactions unchanged, because a result with the steps of another transaction would be rejected as
      // malformed.
      const events = isChanged && answered[0]?.f !== 'txn' ? withWrongAnswer(answered, one, other) : answered;
      const checker = checkers.get(model)?.() as Checker;
      const { valid } = await checker.check(tabulate(events).history, unlimited());
      // A read from the future is a violation only with timestamps, which most formats lack.
      const untimed = tabulate(events.map(({ time: _time, ...event }) => event)).history;
      fc.pre((await checker.check(untimed, unlimited())).valid === valid);
      const isProof = model === 'log' || events.some(isEvidence);
      const expected = valid === true && isProof ? 0 : valid === false ? 1 : 2;
      for (const format of FORMATS) {
        const text = format.write(events);
        const output = await check(text, ...format.options, '--model', model);
        expect([format.name, answer(output)], text).toEqual([format.name, expected]);
      }
    }),
    { numRuns: runs(1) },
  );
});

/** Converts the typed arrays that some generators return into plain arrays, so that they can be written as JSON. */
function plain(events: readonly HistoryEvent[]): HistoryEvent[] {
  return events.map(({ value, ...event }) => ({
    ...event,
    ...(value !== undefined && {
      value: ArrayBuffer.isView(value) ? Array.from(value as Int32Array) : value,
    }),
  }));
}

/** Tokens that have a meaning in at least one of the formats. */
const TOKENS = [
  ...'{ } [ ] ( ) #{ #_ #tag \\ " : , ; nil null true -1 0 1e999 ##NaN 1/2 99999999999999999999 :type :invoke :ok :fail'.split(
    ' ',
  ),
  ...':info :f :read :write :cas :txn :value :process :nemesis :key :index :time :error "r" "w" "append" :r :w'.split(
    ' ',
  ),
  ' ',
  '\n',
  '\t',
  '\0',
  '\u001b[31m',
  '\u202e',
  '\r\n',
  '\ufeff',
];

/** Generates a random edit of a string, such as inserting, removing or repeating a substring. */
const changeOfText = fc.record({
  kind: fc.constantFrom('insert', 'remove', 'repeat', 'replace', 'end' as const),
  at: fc.nat(),
  length: fc.oneof(fc.integer({ min: 1, max: 9 }), fc.integer({ min: 10, max: 200 })),
  to: fc.nat(),
  token: fc.constantFrom(...TOKENS),
});

function changed(
  text: string,
  changes: readonly (typeof changeOfText extends fc.Arbitrary<infer C> ? C : never)[],
): string {
  return changes.reduce((before, { kind, at, length, to, token }) => {
    const from = at % (before.length + 1);
    const [start, part, rest] = [
      before.slice(0, from),
      before.slice(from, from + length),
      before.slice(from + length),
    ];
    if (kind === 'insert') return `${start}${token}${part}${rest}`;
    if (kind === 'remove') return `${start}${rest}`;
    if (kind === 'replace') return `${start}${token}${rest}`;
    if (kind === 'end') return start;
    const place = to % (before.length + 1);
    return `${before.slice(0, place)}${part}${before.slice(place)}`;
  }, text);
}

test('a file with errors is judged or rejected, whatever its names contain', async () => {
  const options = fc.subarray([
    ['--model', 'cas-register'],
    ['--keyed'],
    ['--initial', '0'],
    ['--model', 'serializable'],
  ]);
  await fc.assert(
    fc.property(
      fc.constantFrom(...FORMATS),
      fc.constantFrom(...checkerCases),
      fc.nat(),
      fc.constantFrom(...KEYS),
      fc.array(changeOfText, { minLength: 1, maxLength: 4 }),
      options,
      async ({ write }, { history }, seed, names, changes, given) => {
        const events = plain(eventsOf(history(8, seed))).map((event) => ({
          ...event,
          key: names[seed % 2] as Key,
        }));
        const { code, err } = await check(changed(write(events), changes), ...given.flat());
        expect([0, 1, 2, 64], err).toContain(code);
      },
    ),
    { numRuns: runs(40) },
  );
});

/** Valid option values, mixed with other strings that have a special meaning to some parser. */
const WORDS = [
  ...'0 1 2 -1 0.5 1e9 1e999 NaN 0x10 10ms 1h nil null :a [ {} [1] [1 "a"] - -- a,b __proto__ constructor ünï'.split(
    ' ',
  ),
  ...'refused did-not-happen initial-value nothing-known serializable snapshot-isolation strict-serializable'.split(
    ' ',
  ),
  ...checkers.keys(),
  ...FORMAT_NAMES,
  '',
  ' ',
  '\u001b[31m',
];
const FLAGS =
  '--model --format --k --delta-ms --failed-cas --nil-read --initial --keyed --memory --proof --check-budget --json --quiet --workload --config --help -w -'.split(
    ' ',
  );

test('any command line is judged or rejected', async () => {
  const word = fc.oneof(fc.constantFrom(...FLAGS), fc.constantFrom(...WORDS));
  await fc.assert(
    fc.property(
      fc.constantFrom(...FORMATS),
      fc.constantFrom(...checkerCases),
      fc.nat(),
      fc.array(
        fc.oneof(
          { weight: 4, arbitrary: fc.tuple(fc.constantFrom(...FLAGS), fc.constantFrom(...WORDS)) },
          fc.tuple(word),
        ),
        { maxLength: 4 },
      ),
      async ({ write }, { history }, seed, given) => {
        const { code, err } = await check(write(plain(eventsOf(history(8, seed)))), ...given.flat());
        expect([0, 1, 2, 64], err).toContain(code);
      },
    ),
    { numRuns: runs(40) },
  );
});
