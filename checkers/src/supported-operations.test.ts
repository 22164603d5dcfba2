import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { checkFile } from './cli/check-file.ts';
import { parseOptions } from './cli/options.ts';
import type { Verdict } from './checker.ts';
import { MalformedHistory } from './history/format/malformed.ts';
import type { UntypedOperations } from './history.ts';
import { linearizable } from './linearizable/linearizable.ts';
import { runs, unlimited } from './linearizable/testing/reference-comparison.ts';
import { register } from './linearizable/models/register.ts';
import { models } from './linearizable/models/named.ts';
import { checkers } from './named-checkers.ts';
import { tabulate } from './history/tabulate.ts';
import { simulatedTransactions, type SimulatedTransaction } from './testing/transaction-history.ts';
import { verify } from './linearizable/verify/verify.ts';

const folder = mkdtempSync(join(tmpdir(), 'knossos-js-operations-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** Checks a file with the given content, and returns the verdict or the error message. */
async function judge(content: string, model?: string): Promise<string> {
  const file = join(folder, 'history');
  writeFileSync(file, content);
  try {
    const { report } = await checkFile(file, parseOptions({ model }));
    return report.verdict === 'undecided' ? `undecided: ${report.reason}` : report.verdict;
  } catch (error) {
    if (!(error instanceof MalformedHistory)) throw error;
    return error.message.replace(folder, '…');
  }
}

/** Formats a call and its successful return in EDN. */
const edn = (f: string, input: string, output: string, process = 0): string =>
  `{:process ${process} :type :invoke :f :${f} :value ${input}}\n{:process ${process} :type :ok :f :${f} :value ${output}}\n`;

test.each([
  [edn('write', '1', '1') + edn('incr', 'nil', '2') + edn('read', 'nil', '2'), undefined, 'incr'],
  [edn('write', '1', '1') + edn('swap', '5', '1') + edn('read', 'nil', '5'), 'cas-register', 'swap'],
  [edn('add', '1', '1') + edn('clear', 'nil', 'nil') + edn('read', 'nil', '[]'), 'set', 'clear'],
  [edn('enqueue', '1', '1') + edn('peek', 'nil', '1') + edn('dequeue', 'nil', '1'), undefined, 'peek'],
  [
    edn('acquire', 'nil', 'nil') + edn('steal', 'nil', 'nil') + edn('release', 'nil', 'nil'),
    undefined,
    'steal',
  ],
  [edn('txn', '[[:w 1 1]]', '[[:w 1 1]]') + edn('truncate', '1', '1'), undefined, 'truncate'],
])(
  'a history with an operation that the model does not define is undecided: %#',
  async (text, model, name) => {
    expect(await judge(text, model)).toMatch(
      new RegExp(
        `^undecided: the model \\S+ has no operation ${name}, so the effect is unknown; it supports `,
      ),
    );
  },
);

test.each([
  [edn('put', '[:a 3]', '[:a 3]') + edn('get', '[:a nil]', '[:a 3]'), 'pass'],
  [
    edn('get', '[:a nil]', '[:a nil]') +
      edn('put', '[:a {:n 3}]', 'nil') +
      edn('get', '[:a nil]', '[:a {:n 3}]'),
    'pass',
  ],
  [
    edn('put', '[:a 3]', 'nil') + edn('delete', '[:a nil]', 'nil') + edn('get', '[:a nil]', '[:a 3]'),
    'violation',
  ],
  [edn('append', '[:a "x"]', 'nil') + edn('get', '[:b nil]', '[:b nil]'), 'pass'],
])('a key-value store holds any values, and nil for a missing key: %#', async (text, verdict) => {
  expect(await judge(text)).toBe(verdict);
  expect(await judge(text, 'kv')).toBe(verdict);
});

test.each([
  // The violation was complete before the unsupported operation began.
  ['write 1, read 2, compact', edn('write', '1', '1') + edn('read', 'nil', '2') + edn('compact', '1', '1')],
  [
    'the same, and a read of anything',
    edn('read', 'nil', '2') + edn('compact', '1', '1') + edn('read', 'nil', '7'),
  ],
])('an undefined operation cannot excuse an earlier violation: %s', async (_, text) => {
  expect(await judge(text)).toBe('violation');
});

const violated = [
  { key: 'x', f: 'write', value: 1 },
  { key: 'x', f: 'read', value: 2 },
];

test.each([
  ['on another key', { key: 'y', f: 'put', value: 1 }, false],
  ['on the same key', { key: 'x', f: 'put', value: 1 }, 'unknown'],
  ['without a key', { f: 'put', value: 1 }, 'unknown'],
])('an undefined operation %s: a later violation is %s', (_, unknown, valid) => {
  const events = [unknown, ...violated].flatMap(({ value, ...common }, i) => [
    {
      ...common,
      index: 2 * i,
      time: 2 * i,
      process: 0,
      type: 'invoke' as const,
      ...(common.f !== 'read' && { value }),
    },
    { ...common, index: 2 * i + 1, time: 2 * i + 1, process: 0, type: 'ok' as const, value },
  ]);
  const { history } = tabulate<UntypedOperations>(events);
  const verdict = linearizable(register).check(history, unlimited()) as Verdict;
  expect(verdict.valid).toBe(valid);
  if (valid === false) expect(verify(verdict, history)).toBeUndefined();
});

test('a violation is explained beside a failed compare-and-set without operands', async () => {
  const failed = '{:process 1 :type :invoke :f :cas}\n{:process 1 :type :fail :f :cas}\n';
  expect(await judge(edn('write', '1', '1') + failed + edn('cas', '[3 4]', '[3 4]'))).toBe('violation');
});

test('an undefined operation that failed had no effect, and is ignored', async () => {
  const failed = '{:process 1 :type :invoke :f :incr}\n{:process 1 :type :fail :f :incr}\n';
  expect(await judge(edn('write', '1', '1') + failed + edn('read', 'nil', '1'))).toBe('pass');
});

test.each([
  [
    edn('write', '1', '1') + edn('cas', '3', '3'),
    '3:1: expected a compare-and-set of the form [expected new]',
  ],
  [
    '{"process":0,"type":"invoke","f":"cas","value":[3,2]}\n{"process":0,"type":"ok","f":"cas","value":0}\n',
    '2:1: expected the result to be true or false',
  ],
  [
    edn('add', '1', '1') + edn('read', 'nil', '5'),
    '4:1: expected the result to be a list of elements',
    'set',
  ],
  [edn('add', '"a"', '"a"') + edn('read', 'nil', '3'), '1:1: expected a number'],
  [edn('txn', '[[:add 1 1]]', '[[:add 1 1]]'), '1:1: expected each step to be [:r key]'],
  [edn('txn', '[[:push 1 5]]', '[[:push 1 [0 5]]]'), '1:1: expected each step to be [:r key]'],
  [
    edn('txn', '[[:r 1 nil] [:w 1 2]]', '[[:r 1 nil]]'),
    '2:1: expected the result to have the 2 steps of the call',
  ],
  [edn('txn', '[[:r 1 nil]]', '[[:r 2 nil]]'), '2:1: expected the result of ["r",1,null]'],
  [edn('txn', '[[:w 1 2]]', '[[:w 1 3]]'), '2:1: expected the result of ["w",1,2]'],
  [
    edn('txn', '[[:w 1 2]]', '[[:w 1 2]]') + edn('txn', '[[:append 1 3]]', '[[:append 1 3]]'),
    '3:1: expected each key',
  ],
  [
    edn('txn', '[[:r 1 nil]]', '[[:r 1 3]]') + edn('txn', '[[:append 1 3]]', '[[:append 1 3]]'),
    '2:1: expected a read',
  ],
  [edn('txn', '[[:r 1 nil]]', '7'), '2:1: expected the result to be the list of steps'],
])('a malformed operation is rejected with its line: %#', async (text, message, model?: string) => {
  expect(await judge(text, model)).toContain(`…/history:${message}`);
});

test.each([
  // The register models cannot check these transactions on lists, but the other models can.
  [edn('txn', '[[:append 1 3]]', '[[:append 1 3]]') + edn('txn', '[[:r 1 nil]]', '[[:r 1 [3]]]'), 'pass'],
  // The client does not see the element that it appended itself.
  [edn('txn', '[[:append 1 3]]', '[[:append 1 3]]') + edn('txn', '[[:r 1 nil]]', '[[:r 1 []]]'), 'violation'],
])('transactions on lists are no evidence for models of registers: %#', async (text, sequential) => {
  expect(await judge(text, 'rw-register')).toContain('undecided: some transactions append to lists');
  expect(await judge(text, 'multi-register')).toContain('1:1: expected each step to be [:r key] or [:w key');
  for (const model of ['sequential', 'causal', 'sessions']) expect(await judge(text, model)).toBe(sequential);
});

const failed = (f: string, input: string): string => edn(f, input, input).replace(/:ok/, ':fail');

test.each([
  ['two clients hold a mutex', edn('acquire', 'nil', 'nil') + edn('acquire', 'nil', 'nil', 1), 'violation'],
  ['a mutex is released by a client without it', edn('release', 'nil', 'nil'), 'violation'],
  [
    'a transfer that failed changes the balances',
    `${edn('read', 'nil', '{:a 9 :b 1}')}${failed('transfer', '{:from :a :to :b :amount 5}')}${edn('read', 'nil', '{:a 4 :b 6}')}`,
    'violation',
  ],
  [
    'the sum of decimals has a rounding error',
    edn('read', 'nil', '{:a 0.1 :b 0.2}') +
      edn('transfer', '[:a :b 0.1]', '[:a :b 0.1]') +
      edn('read', 'nil', '{:a 0.0 :b 0.3}'),
    'pass',
  ],
  [
    'a counter of decimals',
    edn('add', '0.1', '0.1') + edn('add', '0.2', '0.2') + edn('read', 'nil', '0.3'),
    'pass',
  ],
  [
    'a compare-and-set of lists found another value, which looks like one with a key',
    edn('cas', '[[nil] [nil 1]]', '[[nil] [nil 1]]'),
    'violation',
  ],
  [
    'a compare-and-set returned false',
    edn('write', '1', '1') + edn('cas', '[2 3]', 'false') + edn('read', 'nil', '1'),
    'pass',
  ],
])('%s', async (_, text, verdict) => {
  expect(await judge(text)).toBe(verdict);
});

test('a key may be a list', async () => {
  const read = (result: string): string =>
    edn('txn', '[[:append [1 2] 3]]', '[[:append [1 2] 3]]') +
    edn('txn', '[[:r [1 2] nil]]', `[[:r [1 2] ${result}]]`);
  expect([await judge(read('[3]')), await judge(read('[]'))]).toEqual(['pass', 'violation']);
  const keyed = (result: string): string =>
    edn('write', '[[1 2] 5]', '[[1 2] 5]') +
    edn('write', '[[2 1] 6]', '[[2 1] 6]') +
    edn('read', '[[1 2] nil]', `[[1 2] ${result}]`);
  expect([await judge(keyed('5')), await judge(keyed('6'))]).toEqual(['pass', 'violation']);
});

test('the line of a malformed operation is found in every format', async () => {
  const event = (index: number, rest: object): string =>
    JSON.stringify({ index, time: index, process: 0, f: 'txn', ...rest });
  const events = [
    event(0, { type: 'invoke', value: [['r', 'x', null]] }),
    event(1, { type: 'ok', value: [['r', 'y', null]] }),
  ];
  expect(await judge(`${events.join('\n')}\n`)).toContain('history:2:1: expected the result of');
  expect(await judge(`[${events.join(',\n')}]`)).toContain('history:2:1: expected the result of');
  expect(await judge('0\t:invoke\t:cas\t3\n0\t:ok\t:cas\t3\n')).toContain('history:1:1: expected a compare');
});

test.each([
  ['without a value', '{:process 0 :type :ok :f :txn}'],
  ['with nil', '{:process 0 :type :ok :f :txn :value nil}'],
])('a successful transaction %s still took effect', async (_, ok) => {
  const call = '{:process 0 :type :invoke :f :txn :value [[:append 8 1] [:r 8 nil]]}\n';
  expect(await judge(`${call}${ok}\n${edn('txn', '[[:r 8 nil]]', '[[:r 8 [1]]]')}`)).toBe('pass');
});

/**
 * Formats simulated transactions as events in this package's format, after applying `change` to the result of one
 * transaction.
 */
function eventsOf(
  rows: readonly SimulatedTransaction[],
  changed: SimulatedTransaction | undefined,
  change: (steps: SimulatedTransaction['ops']) => unknown,
): string {
  const events = rows.flatMap(({ p, i, e, t, ops }, id) => {
    const steps = ops.map(([f, key, value]) => [f === 'a' ? 'append' : f, key, f === 'r' ? null : value]);
    const result = ops.map(([f, key, value]) => [f === 'a' ? 'append' : f, key, value ?? null]);
    const common = { process: p, f: 'txn' };
    return [
      { ...common, index: i, time: i, type: 'invoke', value: steps },
      ...(e === null
        ? []
        : [
            {
              ...common,
              index: e,
              time: e,
              type: t,
              ...(t === 'ok' && {
                value: rows[id] === changed ? change(result as SimulatedTransaction['ops']) : result,
              }),
            },
          ]),
    ];
  });
  return events
    .toSorted((a, b) => a.index - b.index)
    .map((event) => `${JSON.stringify(event)}\n`)
    .join('');
}

test('no result that does not answer its call turns a correct history into a violation', async () => {
  const changes: Readonly<Record<string, (steps: SimulatedTransaction['ops']) => unknown>> = {
    'a step is missing': (steps) => steps.slice(1),
    'a step was added': (steps) => [...steps, ['r', 'other', null]],
    'the keys differ': (steps) => steps.map(([f, key, value]) => [f, `${key}x`, value]),
    'the names differ': (steps) => steps.map(([, key, value]) => ['clear', key, value]),
    'it is a text': () => 'OK',
    'it is missing': () => null,
  };
  await fc.assert(
    fc.property(
      fc.nat(),
      fc.constantFrom('append' as const, 'register' as const),
      fc.constantFrom(...Object.keys(changes)),
      fc.nat(),
      async (seed, kind, name, which) => {
        const change = changes[name];
        const rows = simulatedTransactions({ kind, transactions: 8, clients: 3, keys: 2, seed });
        const returned = rows.filter(({ t, e }) => t === 'ok' && e !== null);
        const verdict = await judge(eventsOf(rows, returned[which % returned.length], change));
        expect(verdict).not.toBe('violation');
        if (name !== 'it is missing') expect(verdict).toContain('…/history:');
      },
    ),
    { numRuns: runs(150) },
  );
});

test('numbers that cannot be added exactly are no evidence', async () => {
  const large = '9007199254740993';
  const transfer = edn('transfer', `{:from 0 :to 1 :amount ${large}}`, 'nil');
  expect(await judge(transfer + edn('read', 'nil', `{0 ${large}, 1 5}`), 'bank')).toContain(
    'undecided: 1 balances',
  );
  expect(await judge(edn('add', large, large) + edn('read', 'nil', '3'), 'counter')).toContain('below 2⁵³');
});

const failedCompact =
  '{:process 9 :type :invoke :f :compact :value 1}\n{:process 9 :type :fail :f :compact}\n';

test.each([
  ['read of a value never written', failedCompact + edn('read', 'nil', '7'), 'violation'],
  [
    'a failed transaction with an unknown step',
    edn('txn', '[[:truncate 1]]', 'nil').replace(':type :ok', ':type :fail') +
      edn('txn', '[[:r 1 nil]]', '[[:r 1 5]]'),
    'violation',
  ],
  ...['__proto__', 'constructor', 'toString'].flatMap((name): [string, string, string][] => [
    [
      `an account called ${name}`,
      edn('read', 'nil', `{"${name}" 9 "b" 1}`) +
        edn('transfer', `{:from "${name}" :to "b" :amount 5}`, 'nil') +
        edn('read', 'nil', `{"${name}" 4 "b" 6}`),
      'pass',
    ],
    [
      `a stale read of an account called ${name}`,
      edn('read', 'nil', `{"${name}" 9 "b" 1}`) +
        edn('transfer', `{:from "${name}" :to "b" :amount 5}`, 'nil') +
        edn('read', 'nil', `{"${name}" 9 "b" 1}`),
      'violation',
    ],
    [
      `a register called ${name}`,
      edn('txn', `[[:w "${name}" 1]]`, `[[:w "${name}" 1]]`) +
        edn('txn', `[[:r "${name}" nil]]`, `[[:r "${name}" 1]]`),
      'pass',
    ],
  ]),
])('%s is data', async (_, text, verdict) => {
  expect(await judge(text)).toBe(verdict);
  if (text.includes(':w ')) expect(await judge(text, 'multi-register')).toBe(verdict);
});

test('every model of this package is a checker of the same name', () => {
  expect([...models.keys()].filter((name) => !checkers.has(name))).toEqual([]);
});

test('a select is checked against real time, like any other transaction', async () => {
  const select = edn('txn', '[[:rp [:= 5] nil]]', '[[:rp [:= 5] {}]]', 1);
  const insert = edn('txn', '[[:insert 1 5]]', '[[:insert 1 5]]');
  expect([await judge(select + insert), await judge(insert + select)]).toEqual(['pass', 'violation']);
});

test.each([
  ['bank', edn('transfer', '{:from 0 :to 1 :amount 5}', 'nil') + edn('read', 'nil', '{}')],
  ['redelivery', edn('enqueue', '1', '1') + edn('receive', 'nil', '{:body 1 :tag 7}')],
  ['queue', edn('enqueue', '1', '1') + edn('dequeue', 'nil', '{:body 1 :tag 7}')],
])('responses of another form are not evidence for the model %s', async (model, text) => {
  expect(await judge(text)).toMatch(new RegExp(`for the (guessed )?model ${model}\\b`));
});
