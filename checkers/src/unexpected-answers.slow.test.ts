import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { check } from './check.ts';
import { checkFile } from './cli/check-file.ts';
import { parseOptions } from './cli/options.ts';
import { descriptionOf } from './define-checker.ts';
import type { History, HistoryEvent } from './history.ts';
import { printEvent, readJsonl } from './history/format/jsonl.ts';
import { MalformedHistory } from './history/format/malformed.ts';
import { linearizable } from './linearizable/linearizable.ts';
import { casRegister } from './linearizable/models/index.ts';
import { runs } from './linearizable/testing/reference-comparison.ts';
import { checkerCases } from './testing/checker-cases.ts';
import { eventsOf } from './testing/events.ts';
import { assertNoAccusation } from './testing/unexpected-forms.ts';

const folder = mkdtempSync(join(tmpdir(), 'knossos-js-answers-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** A random history may be too hard to decide. Such a check must end as undecided long before the test times out. */
const LIMIT = { seconds: 3 };

async function judge(text: string, model?: string): Promise<string> {
  const file = join(folder, 'history');
  writeFileSync(file, text);
  try {
    return (await checkFile(file, { ...parseOptions({ model }), ...LIMIT })).report.verdict;
  } catch (error) {
    if (error instanceof MalformedHistory) return 'refused';
    throw error;
  }
}

/** Results with unexpected shapes. None of the histories in `checkerCases` writes or reads such values. */
const SHAPES: readonly unknown[] = [
  'timeout',
  'error',
  { error: 'timeout' },
  { row: { value: false }, found: false },
  [{ value: 1 }],
  [['row', 1, 2, 3]],
];

/** Matches the names of operations that return no data, only success or failure. */
const WITHOUT_RESULT =
  /^(write|put|append|add|remove|enqueue|push|insert|transfer|ack|nack|cas|acquire|release)$/;

const textOf = (events: readonly HistoryEvent[]): string =>
  events.map((event) => `${printEvent(event)}\n`).join('');

/**
 * Replaces the result of an operation with `shape`. With `isInside`, it replaces the result of each read in a
 * transaction instead.
 */
function replaced({ f, value }: HistoryEvent, shape: unknown, isInside: boolean): unknown {
  if (f !== 'txn' || !isInside) return shape;
  return (value as readonly unknown[][]).map((step) => {
    if (step[0] === 'poll') return ['poll', shape];
    return step[0] === 'r' || step[0] === 'rp' ? step.with(2, shape) : step;
  });
}

const cases = checkerCases.filter(({ checker }) => checker.description?.operations);

test.each(cases)(
  '$name: a response of an unexpected shape is not a violation, and a history of such responses does not pass',
  async ({ checker, history: generate }) => {
    const model = descriptionOf(checker).id;
    await fc.assert(
      fc.property(
        fc.nat(),
        fc.constantFrom(...SHAPES),
        fc.boolean(),
        fc.nat(),
        async (seed, shape, isInside, which) => {
          const events = eventsOf(generate(72, seed) as History);
          const answers = events.filter(({ type, f }) => type === 'ok' && !WITHOUT_RESULT.test(String(f)));
          const withShape = (chosen: readonly HistoryEvent[]): string =>
            textOf(
              events.map((event) =>
                chosen.includes(event) ? { ...event, value: replaced(event, shape, isInside) } : event,
              ),
            );
          // For unique ids, a list is not unexpected, because any list can be an id.
          if (answers.length === 0 || (model === 'unique-ids' && Array.isArray(shape))) return;
          expect(await judge(withShape([answers[which % answers.length]]), model)).not.toBe('violation');
          expect(await judge(withShape(answers), model)).toMatch(/refused|undecided/);
          const library = (chosen: readonly HistoryEvent[]): Promise<unknown> =>
            check(readJsonl(withShape(chosen)).history, checker, LIMIT).then(
              ({ valid }) => valid,
              () => 'unknown',
            );
          expect(await library([answers[which % answers.length]])).not.toBe(false);
          expect(await library(answers)).toBe('unknown');
        },
      ),
      { numRuns: runs(6) },
    );
  },
);

test.each(cases)('$name: an update that states a failure is not the cause of a violation', async (one) => {
  const { operations = {}, id: model } = descriptionOf(one.checker);
  const failure = fc.constantFrom('timeout', 'ERR connection reset', { error: 'timeout' }, { status: 503 });
  await fc.assert(
    fc.property(fc.nat(), failure, fc.nat(), async (seed, value, which) => {
      const events = eventsOf(one.history(72, seed) as History);
      const calls = events.filter(({ type, f }) => type === 'invoke' && operations[String(f)]?.isUpdate);
      if (calls.length === 0) return;
      // Another client repeats an update, with a new value if possible. It has no effect.
      const call = calls[which % calls.length];
      const repeated = {
        ...call,
        process: 999,
        value: typeof call.value === 'number' ? 987_654 : call.value,
      };
      const changed = events.toSpliced(events.indexOf(call), 0, repeated, { ...repeated, type: 'ok', value });
      expect(await judge(textOf(changed.map((event, index) => ({ ...event, index }))), model)).not.toBe(
        'violation',
      );
    }),
    { numRuns: runs(3) },
  );
});

test.each(cases)('$name: no part of a response is a violation because of its form', ({ checker, history }) =>
  assertNoAccusation([checker], (seed) => history(72, seed)),
);

/** Builds an EDN history in which clients take turns. Each operation is given as `f input output`. */
const edn = (...operations: readonly string[]): string =>
  operations
    .map((operation, process) => {
      const [f, input, ...output] = operation.split(/ (?![^[]*\])/);
      return `[${process} :invoke :${f} ${input}] [${process} :ok :${f} ${output.join(' ')}]\n`;
    })
    .join('');

test.each([
  [edn('enqueue 3 3', 'dequeue nil 3', 'dequeue nil :empty'), 'pass'],
  [edn('enqueue "a" "a"', 'dequeue nil :exhausted'), 'violation'],
  [edn('enqueue :empty :empty', 'dequeue nil :empty', 'dequeue nil :empty'), 'violation'],
  [edn('enqueue "a" "a"', 'dequeue nil :timeout'), 'refused'],
  [edn('push 3 3', 'pop nil 3', 'pop nil :empty'), 'pass'],
  [edn('read nil :not-found', 'write 1 1', 'read nil 1'), 'pass'],
  [edn('write 1 1', 'read nil :not-found'), 'violation'],
  [edn('write 1 1', 'read nil 1', 'read nil "1"'), 'refused'],
  [edn('write nil 5', 'read nil 5'), 'refused'],
  [edn('write 1 1', 'cas [2 3] :mismatch', 'read nil 1'), 'refused'],
  [edn('write 1 1', 'cas [2 3] {:succeeded false}', 'read nil 1'), 'refused'],
  [edn('write 1 1', 'cas [1 3] :OK', 'read nil 3'), 'pass'],
  [edn('write 1 1', 'cas [2 3] "0"', 'read nil 1'), 'refused'],
  [edn('write 1 1', 'cas [2 3] {:rowCount 0}', 'read nil 1'), 'refused'],
  [edn('write 1 1', 'cas [2 3] {:status 409}', 'read nil 1'), 'refused'],
  [edn('write 1 1', 'cas [1 3] {:matched 1 :upserted 0}', 'read nil 3'), 'pass'],
  [edn('write 1 1', 'write 2 {:status 200 :cached false}', 'read nil 1'), 'violation'],
  [edn('write "locked" nil', 'write "free" "locked"', 'read nil "locked"'), 'violation'],
  [edn('acquire nil nil', 'acquire nil :busy'), 'refused'],
  [edn('acquire nil 1', 'acquire nil 0'), 'refused'],
  [edn('acquire nil {:rowCount 1}', 'acquire nil {:rowCount 0}'), 'refused'],
  [edn('acquire nil 0', 'acquire nil 2'), 'violation'],
  [edn('acquire nil 0', 'acquire nil 0'), 'violation'],
  [edn('acquire nil true', 'acquire nil "Oops"'), 'refused'],
  [edn('acquire nil "a"', 'acquire nil "b"'), 'violation'],
  [edn('acquire nil true', 'acquire nil "OK"'), 'violation'],
  [edn('acquire nil nil', 'acquire nil "Service Unavailable"'), 'refused'],
  [edn('write 1 1', 'cas [1 2] true', 'cas [2 3] "ECONNRESET"', 'read nil 2'), 'refused'],
  [edn('generate nil 1', 'generate nil "ECONNRESET"', 'generate nil "ECONNRESET"'), 'refused'],
  [edn('generate nil "a1"', 'generate nil "Bad Gateway"', 'generate nil "Bad Gateway"'), 'refused'],
  [edn('generate nil "n1 1"', 'generate nil "n1 2"', 'generate nil "n1 2"'), 'violation'],
  [edn('generate nil 1', 'generate nil 1', 'generate nil "Bad Gateway"'), 'violation'],
  [edn('write 1 1', 'read nil ##NaN'), 'refused'],
  [edn('add 1 1', 'read nil ##NaN'), 'refused'],
  [edn('generate nil ##NaN', 'generate nil ##NaN'), 'refused'],
  [edn('write 1 1', 'write 2 :timeout', 'read nil 1'), 'refused'],
  [edn('write :locked :locked', 'write :free :free', 'read nil :locked'), 'violation'],
  [edn('write 1 1', 'write 2 {:ok 0}', 'read nil 1'), 'refused'],
  [edn('write 1 1', 'write 2 [:error :timeout]', 'read nil 1'), 'refused'],
  [edn('write 1 1', 'write 2 {:error [] :status {:toString 1}}', 'read nil 1'), 'violation'],
  [edn('write 1 1', 'cas [1 2] {:code 0}', 'read nil 1'), 'violation'],
  [edn('generate nil "err-1"', 'generate nil "err-1"'), 'violation'],
  [edn('generate nil 1', 'generate nil {:status 503}', 'generate nil {:status 503}'), 'refused'],
  [edn('enqueue 7 7', 'enqueue 8 8', 'dequeue nil 7', 'drain nil 1'), 'refused'],
  [edn('enqueue 7 7', 'dequeue nil 7', 'drain nil :exhausted'), 'pass'],
  [edn('add nil 1', 'read nil #{1}'), 'refused'],
  [edn('enqueue nil 1', 'dequeue nil 1'), 'refused'],
  [edn('read nil nil', 'add 2 2', 'read nil 2'), 'pass'],
  [edn('add 2 2', 'read nil 2', 'read nil nil'), 'violation'],
  [edn('generate nil 4', 'generate nil nil', 'generate nil 5', 'generate nil nil'), 'pass'],
  [edn('generate nil nil', 'generate nil nil'), 'undecided'],
  [edn('generate nil false', 'generate nil false'), 'refused'],
  [edn('write [1 2] [1 2]', 'read nil ["1" "2"]'), 'refused'],
  [edn('write [1 2] [1 2]', 'read nil []'), 'violation'],
  [edn('write [1 2] [1 2]', 'write [3 4] [3 4]', 'read nil [1 4]'), 'violation'],
  [edn('read nil :timeout'), 'refused'],
  [edn('write 1 1', 'read nil 2', 'read nil "1"'), 'violation'],
  [edn('write 1 1', 'read nil "1"', 'read nil 2'), 'refused'],
  [edn('read nil {:a 5 :b 5}', 'transfer [:a :b 1] nil', 'read nil 10'), 'refused'],
])('a response is understood or rejected: %s', async (text, verdict) => {
  expect(await judge(text)).toBe(verdict);
});

test.each([
  ['2', '1', 'violation'],
  ['1', '2', 'pass'],
  ['"2"', '"1"', 'refused'],
  ['"1"', '"2"', 'pass'],
  ['"3fa9c1d2"', '"48213907"', 'pass'],
  ['{:token 2}', '{:token "1"}', 'refused'],
])('a lock that returns the token %s and then %s: %s', async (first, second, verdict) => {
  const hold = (token: string): string =>
    `[0 :invoke :acquire nil] [0 :ok :acquire ${token}] [0 :invoke :release nil] [0 :ok :release nil]\n`;
  expect(await judge(hold(first) + hold(second), 'lock')).toBe(verdict);
  // The guessed model does not check tokens, so it must not be used if they go back.
  expect(await judge(hold(first) + hold(second))).toBe(verdict === 'pass' ? verdict : 'refused');
});

const txn = (process: number, input: string, output: string): string =>
  `[${process} :invoke :txn [${input}]] [${process} :ok :txn [${output}]]\n`;

test.each([
  ['{"a" 2}', 'pass'],
  ['{"a" 3}', 'violation'],
  ['{"a" 2 "b" 4}', 'violation'],
  ['{"a" "2"}', 'refused'],
  ['{"a" nil}', 'refused'],
  ['{:error "timeout"}', 'refused'],
  ['{:rows {"a" 2} :count 1}', 'refused'],
  ['[["a" 2]]', 'refused'],
])('a select that returns %s after an insert of 2: %s', async (rows, verdict) => {
  const insert = txn(0, '[:insert "a" 2]', '[:insert "a" 2]');
  expect(await judge(insert + txn(1, '[:rp [:mod 2 0] nil]', `[:rp [:mod 2 0] ${rows}]`))).toBe(verdict);
});

test.each([
  ['10', 'pass'],
  ['11', 'violation'],
  ['"10"', 'refused'],
  ['{:value 10}', 'refused'],
])('a poll that returns %s after a send of 10: %s', async (entry, verdict) => {
  const send = txn(0, '[:send 1 10]', '[:send 1 [0 10]]');
  expect(await judge(send + txn(1, '[:poll]', `[:poll {1 [[0 ${entry}]]}]`))).toBe(verdict);
});

test.each([
  [['free', 'locked'], true],
  [[false, 'free'], 'unknown'],
  [[{ applied: false }], 'unknown'],
  [{ error: 'the connection was closed' }, 'unknown'],
])('a compare-and-set that returns %j: %s', async (value, valid) => {
  const events = [
    { process: 0, type: 'invoke', f: 'write', value: 'free' },
    { process: 0, type: 'ok', f: 'write' },
    { process: 0, type: 'invoke', f: 'cas', value: ['free', 'locked'] },
    { process: 0, type: 'ok', f: 'cas', value },
  ] as const;
  expect((await check(events, linearizable(casRegister))).valid).toBe(valid);
});
