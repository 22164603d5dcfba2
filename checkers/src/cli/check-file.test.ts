import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { checkFile, type FileResult } from './check-file.ts';
import { describeMap } from './describe-map.ts';
import { describeResult } from './describe-result.ts';
import { parseOptions } from './options.ts';
import { printCheck } from './output.ts';

const folder = mkdtempSync(join(tmpdir(), 'knossos-js-'));
afterAll(() => rmSync(folder, { recursive: true }));

const WRITE_SKEW = `{:process 0 :type :invoke :f :txn :value [[:r :x nil] [:w :y 1]]}
{:process 1 :type :invoke :f :txn :value [[:r :y nil] [:w :x 1]]}
{:process 0 :type :ok :f :txn :value [[:r :x nil] [:w :y 1]]}
{:process 1 :type :ok :f :txn :value [[:r :y nil] [:w :x 1]]}
`;

test.each([
  ['rw-register', WRITE_SKEW],
  ['predicates', WRITE_SKEW.replaceAll(':w ', ':insert ')],
])('%s: a pass is announced before the other levels are decided', async (type, history) => {
  const file = join(folder, 'history');
  writeFileSync(file, history);
  const options = parseOptions({ model: `${type},read-committed` });
  const early: FileResult[] = [];
  const late = await checkFile(file, { ...options, onVerdict: (known) => early.push(known) });
  expect([...early, late].map(({ report }) => [report.verdict, report.levels?.['serializable']])).toEqual([
    ['pass', 'unknown'],
    ['pass', 'refuted'],
  ]);
  expect(late.report).not.toHaveProperty('isMapDeferred');

  let text = '';
  await printCheck(
    (more) => (text += more),
    {},
    (printing) => checkFile(file, { ...options, ...printing }),
  );
  expect(text).toBe(describeResult(late) + describeMap(late.report));
});

/**
 * Checks a history in which one client runs operations in sequence. Each operation is given as
 * `[f, input, output, others]`, where `others` holds any additional fields.
 */
async function checkInTurn(
  model: string | undefined,
  operations: readonly (readonly [f: string, input: unknown, output?: unknown, others?: object])[],
): Promise<{ readonly verdict: string; readonly warnings: readonly string[] }> {
  const events = operations.flatMap(([f, input, output, others]) => [
    { process: 0, f, value: input, ...others, type: 'invoke' },
    { process: 0, f, value: output, type: 'ok', ...others },
  ]);
  const file = join(folder, 'in-turn');
  writeFileSync(file, JSON.stringify(events.map((event, time) => ({ ...event, time }))));
  const warnings: string[] = [];
  const { report } = await checkFile(file, {
    ...parseOptions({ model }),
    onWarning: (text) => warnings.push(text),
  });
  return { verdict: report.verdict, warnings };
}

test('transactions with different keys use different objects', async () => {
  const inTable = (key: string, step: readonly unknown[]) => ['txn', [step], [step], { key }] as const;
  const writes = [inTable('t', ['w', 'x', 1]), inTable('u', ['w', 'x', 2])];
  expect((await checkInTurn(undefined, [...writes, inTable('t', ['r', 'x', 1])])).verdict).toBe('pass');
  expect((await checkInTurn(undefined, [...writes, inTable('t', ['r', 'x', 2])])).verdict).toBe('violation');
});

test.for([
  ['counter', 0],
  ['set', []],
] as const)('a %s can be named beside a model of sessions', async ([type, empty]) => {
  const { verdict } = await checkInTurn(`${type},read-your-writes`, [
    ['add', 1],
    ['read', null, empty],
  ]);
  expect(verdict).toBe('violation');
});

test('a write that returned false is not taken for a successful one, unless false is a value', async () => {
  await expect(
    checkInTurn(undefined, [
      ['write', 1],
      ['write', 2, false],
      ['read', null, 1],
    ]),
  ).rejects.toThrow('the type fail');
  expect(
    (
      await checkInTurn(undefined, [
        ['write', false, false],
        ['read', null, false],
      ])
    ).verdict,
  ).toBe('pass');
});

test('the model set judges whether an update has changed the set, and the others say that they do not', async () => {
  const addingTwice = (model: string, again: boolean) =>
    checkInTurn(model, [
      ['remove', 1, false],
      ['add', 1, true],
      ['add', 1, again],
      ['contains', 1, true],
    ]);
  expect(await addingTwice('set', true)).toEqual({ verdict: 'violation', warnings: [] });
  expect(await addingTwice('set', false)).toEqual({ verdict: 'pass', warnings: [] });
  expect((await addingTwice('causal', true)).warnings).toEqual([
    expect.stringContaining('the result false of remove'),
  ]);
});

test('a mutex is not guessed if fencing tokens go back', async () => {
  const withTokens = (second: number) =>
    checkInTurn(undefined, [
      ['acquire', null, 2],
      ['release', null],
      ['acquire', null, second],
    ]);
  await expect(withTokens(1)).rejects.toThrow('the lock model');
  expect((await withTokens(3)).verdict).toBe('pass');
});

test.for([
  ['ok', [5, 5], 'pass'],
  ['ok', [1, 9], 'violation'],
  ['info', [3, 7], 'pass'],
  ['fail', [3, 7], 'violation'],
] as const)(
  'without real time, a transfer of 2 that ended with %s and the balances %j are a %s',
  async ([type, balances, expected]) => {
    const { verdict } = await checkInTurn('bank,serializable', [
      ['read', null, [5, 5]],
      ['transfer', [0, 1, 2], null, { type }],
      ['transfer', [1, 0, 1]],
      ['read', null, balances],
    ]);
    expect(verdict).toBe(expected);
  },
);
