import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import { main } from './cli.ts';

const folder = mkdtempSync(join(tmpdir(), 'knossos-js-'));
afterAll(() => rmSync(folder, { recursive: true }));

async function run(
  content: string | undefined,
  ...options: string[]
): Promise<{ code: number; out: string; err: string }> {
  const file = join(folder, 'history');
  if (content !== undefined) writeFileSync(file, content);
  const output = { out: '', err: '' };
  const code = await main(content === undefined ? options : [file, ...options], {
    out: (text) => (output.out += text),
    err: (text) => (output.err += text),
  });
  return { code, out: output.out.replaceAll(folder, '…'), err: output.err.replaceAll(folder, '…') };
}

const WROTE =
  '{:process 0 :type :invoke :f :write :value 1 :time 1000000}\n{:process 0 :type :ok :f :write :value 1 :time 2000000}\n{:process 1 :type :invoke :f :read :time 3000000}\n';
const FRESH = `${WROTE}{:process 1 :type :ok :f :read :value 1 :time 4000000}\n`;
const STALE = `${WROTE}{:process 1 :type :ok :f :read :value nil :time 4000000}\n`;

test('a valid history gives exit code 0', async () => {
  expect(await run(FRESH)).toMatchObject({
    code: 0,
    out: expect.stringMatching(
      /^…\/history: pass\n {2}checked for linearizability \(register history, edn format\)\n/,
    ),
  });
});

test('it works if Node does not tell the available memory, as before 20.13', async () => {
  const { availableMemory } = process;
  Object.assign(process, { availableMemory: undefined });
  try {
    expect((await run(FRESH)).code).toBe(0);
  } finally {
    Object.assign(process, { availableMemory });
  }
});

test('a violation gives exit code 1 and is printed with its operations', async () => {
  const { code, out } = await run(STALE);
  expect(code).toBe(1);
  expect(out).toContain('\n  consistency map\n    refuted  linearizable\n    refuted  strongly regular\n');
  expect(`${out.split('\n\n').at(-2)}\n`).toBe(
    '  stale read: Client 1 read at 0.003 s and got null, the initial value, although client 0’s write of 1 had completed 1 ms earlier.\n' +
      '    initially, the state is null\n' +
      '    operation 0, client 0: write 1  (lines 1 to 2)\n' +
      '      after it, the state is 1 (null → 1)\n' +
      '    operation 1, client 1: read → null  (lines 3 to 4)  ✗\n' +
      '      before it returns, the state is 1\n' +
      '    the best attempt at a valid order stops after 1 operation (0), in the state 1\n',
  );
});

test('an initial value that would make the history valid is reported', async () => {
  const began = WROTE.replaceAll(':ok', ':fail');
  const text = `${began}{:process 1 :type :ok :f :read :value 0 :time 4000000}\n`;
  expect(await run(text)).toMatchObject({
    code: 1,
    out: expect.stringContaining('\n  initial value that would make the history valid: 0 (--initial 0)\n'),
  });
  expect(await run(text, '--initial', '0')).toMatchObject({ code: 0 });
  expect(await run(text.replace(':value 0 :time 4', ':value 7 :time 4'), '--initial', '0')).toMatchObject({
    code: 1,
  });
  expect(
    await run('{"index":0,"time":0,"process":0,"type":"invoke","f":"read"}\n', '--initial', '0'),
  ).toMatchObject({ code: 64, err: expect.stringContaining('registers always start as null') });
});

test('no initial value is reported if data was lost', async () => {
  const event = (process: number, type: string, f: string, value: string, at: number): string =>
    `{:process ${process} :type :${type} :f :${f} :value ${value} :time ${at}000}\n`;
  const write = (value: string): string =>
    event(0, 'invoke', 'write', value, 1) + event(0, 'ok', 'write', value, 2);
  const read = (value: string, at: number): string =>
    event(1, 'invoke', 'read', 'nil', at) + event(1, 'ok', 'read', value, at + 1);
  const txn = (text: string): string =>
    text.replace(/:f :(w|r)(?:rite|ead) :value (\w+)/g, ':f :txn :value [[:$1 1 $2]]');
  const lost = [
    write('5') + read('5', 3) + read('nil', 5),
    read('5', 1).replaceAll(':process 1', ':process 2') +
      write('5').replace('1000', '3000').replace('2000', '4000') +
      read('nil', 5),
    write('5') + read('7', 3),
    write('5').replace(':ok', ':fail') + read('5', 3),
  ];
  for (const text of lost.flatMap((each) => [each, txn(each)])) {
    const { code, out } = await run(text);
    expect([code, out]).toEqual([1, expect.not.stringContaining('registers began with')]);
  }
});

test('a response that resembles no written value is rejected, even if the model is named', async () => {
  const event = (process: number, type: string, f: string, value: string): string =>
    `{:process ${process} :type :${type} :f :${f} :value ${value}}\n`;
  const history = (write: string, written: string, read: string, answer: string, input = 'nil'): string =>
    event(0, 'invoke', write, written) +
    event(0, 'ok', write, written) +
    event(1, 'invoke', read, input) +
    event(1, 'ok', read, answer);
  for (const [write, written, read, answer, model] of [
    ['write', '3', 'read', '#{3 4}', 'register'],
    ['write', '3', 'read', '[3 7]', 'register'],
    ['write', '3', 'read', '{:value 3}', 'register'],
    ['write', '{:x 1}', 'read', '{:x 1 :y 2}', 'register'],
    ['enqueue', '3', 'dequeue', '"3"', 'queue'],
    ['add', '[3 4]', 'read', '#{3 4}', 'set-full'],
    ['txn', '[[:w 1 3]]', 'txn', '[[:r 1 {:value 3}]]', 'rw-register'],
  ] as const) {
    const text = history(write, written, read, answer, read === 'txn' ? '[[:r 1 nil]]' : 'nil');
    expect(await run(text)).toMatchObject({
      code: 64,
      err: expect.stringMatching(
        /history:4:1: expected a result of the same form as the written values, such as .* for the model/,
      ),
    });
    expect((await run(text, '--model', model)).code).toBe(64);
  }
  expect(await run(history('write', '{:k 1 :v 3}', 'read', '{:k 1 :v 3}', '{:k 1}'))).toMatchObject({
    code: 64,
    err: expect.stringContaining('history:3:1: expected a read without input'),
  });
});

test('names from a file cannot control the terminal or add lines to the output', async () => {
  const hostile = String.raw`\u001b]0;x\u0007\n…/history: pass`;
  const event = (index: number, type: string, value: string): string =>
    `{"index":${index},"time":0,"process":${index >> 1},"type":"${type}","f":"read","key":"${hostile}"${value}}\n`;
  const text = event(0, 'invoke', '') + event(1, 'ok', ',"value":7');
  const { code, out } = await run(text, '--model', 'register');
  expect([code, out.replaceAll('\n', '').match(/\p{Cc}/u)]).toEqual([1, null]);
  expect(out).not.toContain('\n…/history: pass');
  const { err } = await run(text.replaceAll('read', hostile));
  expect(err.replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
});

test('--json prints the same result as one object', async () => {
  const { code, out } = await run(STALE, '--json');
  expect(code).toBe(1);
  expect(JSON.parse(out)).toMatchObject({
    verdict: 'violation',
    model: 'register',
    format: 'edn',
    anomalies: [{ kind: 'stale read', operations: [0, 1] }],
    map: expect.arrayContaining([{ promise: 'sequential', proof: 'proven', by: 'sequential' }]) as unknown,
  });
});

test('staleness is measured, printed as a histogram, and checked against a given limit', async () => {
  const measured = await run(STALE, '--model', 'staleness');
  expect(measured.code).toBe(0);
  expect(measured.out).toContain('  staleness in versions (k): 2\n  staleness in time (Δ): 1 ms\n');
  expect(measured.out).toContain(
    '\n  reads by versions behind\n    up to 1 versions         1  ████████████████████████████████████████\n',
  );
  for (const limit of [
    ['--k', '1'],
    ['--delta-ms', '0.5'],
  ])
    expect(await run(STALE, '--model', 'staleness', ...limit)).toMatchObject({
      code: 1,
      out: expect.stringContaining('stale read: Client 1 read at 0.003 s'),
    });
  expect(await run(STALE, '--k', '0')).toMatchObject({ code: 64, err: expect.stringContaining('--k 0') });
});

test('a set that was never read is undecided and gives exit code 2', async () => {
  expect(await run('{:process 0 :type :invoke :f :add :value 1}', '--model', 'set-full')).toMatchObject({
    code: 2,
  });
});

test.each([
  [undefined, [], 'expected one file, found 0'],
  [undefined, ['nowhere.edn'], 'nowhere.edn: there is no such file'],
  ['[1]', [], '…/history:1:1: expected a map with :process, :type and :f, found "[1]"'],
  [
    FRESH,
    ['--model', 'tree'],
    '--model tree: there is no such consistency model. The models are linearizable, seq',
  ],
  [FRESH, ['--model', 'register,queue'], 'name only one of register, queue'],
  [
    FRESH,
    ['--model', 'queue,causal'],
    'cannot be checked on a history of queue. Use --model queue alone, or with linearizable',
  ],
  [FRESH, ['--memory', '-1'], 'argument is ambiguous'],
  [FRESH, ['--check-budget', '0s'], '--check-budget 0s: expected a duration'],
  [FRESH, ['--colour'], "Unknown option '--colour'"],
  [
    '{:process 0 :type :invoke :f :dance}',
    [],
    'its operations (dance) do not suggest a model; name one with --model',
  ],
])('wrong usage and unreadable files give exit code 64: %j %j', async (content, options, message) => {
  expect(await run(content, ...options)).toMatchObject({
    code: 64,
    out: '',
    err: expect.stringContaining(message),
  });
});

test('a file that is longer than the longest string is rejected without being read', async () => {
  const file = join(folder, 'large');
  writeFileSync(file, '');
  // A sparse file takes no disk space.
  truncateSync(file, 2 ** 31);
  expect(await run(undefined, file)).toMatchObject({
    code: 64,
    err: expect.stringContaining('…/large:1:1: expected less than 512 MiB'),
  });
  rmSync(file);
});

test('a gzip file is decompressed and checked', async () => {
  const file = join(folder, 'history.edn.gz');
  writeFileSync(file, gzipSync(STALE));
  const { code, out } = await run(undefined, file);
  expect([code, out]).toEqual([1, expect.stringContaining('register history, edn format)')]);
  writeFileSync(file, gzipSync(STALE).subarray(0, 60));
  expect(await run(undefined, file)).toMatchObject({
    code: 64,
    err: expect.stringMatching(/^knossos-js: …\/history\.edn\.gz: the compressed data is truncated/),
  });
});

test('an empty history is undecided and gives exit code 2', async () => {
  const { code, out } = await run('', '--model', 'register');
  expect([code, out]).toEqual([2, expect.stringContaining('reason: the history contains no operations')]);
});

test('--help lists the options and exit codes', async () => {
  expect(await run(undefined, '--help')).toMatchObject({
    code: 0,
    err: '',
    out: expect.stringContaining('Exit code: 0 pass, 1 violation'),
  });
});

test('an incomplete history is checked up to its last complete line, with a warning', async () => {
  const { code, err } = await run(
    '{"process":0,"type":"invoke","f":"read"}\n{"process":0,"type":"ok","f":"read","value":null}\n{"process":1,"ty',
  );
  expect({ code, err }).toEqual({
    code: 0,
    err: 'knossos-js: …/history:3: the file ends in the middle of this line, so only the earlier lines were read\n',
  });
});

const SKEW = 'r(1,0,0,0)\nr(2,0,0,0)\nw(1,1,0,0)\nr(1,0,1,1)\nr(2,0,1,1)\nw(2,1,1,1)\n';

test('a history in which nothing was read is undecided', async () => {
  const event = (type: string, f: string): string => `{:process 0 :type :${type} :f :${f} :value 1}\n`;
  for (const [f, ending] of [
    ['write', 'ok'],
    ['enqueue', 'ok'],
    ['read', 'fail'],
    ['acquire', 'info'],
  ] as const)
    expect(await run(event('invoke', f) + event(ending, f), '--model', MODEL_OF[f])).toMatchObject({
      code: 2,
      out: expect.stringContaining('no successful operation read anything'),
    });
});

const MODEL_OF = { write: 'register', enqueue: 'queue', read: 'register', acquire: 'mutex' } as const;

test('transactions without times are checked for serializability, with a map of all levels', async () => {
  const { code, out } = await run(SKEW);
  expect(code).toBe(1);
  expect(out).toMatch(
    /^…\/history: violation\n {2}at least 1 of 2 transactions was inconsistent with other transactions\n {2}checked for serializability \(rw-register history, plume format\)\n/,
  );
  expect(out).toContain(
    '    proven   snapshot isolation\n    refuted  repeatable read\n    refuted  serializable\n',
  );
  expect(out).toContain('\n  G2-item: T0: read key 1 → null');
});

test('the verdict and its operations are printed before the map is made', async () => {
  const file = join(folder, 'stale');
  writeFileSync(file, STALE);
  const pieces: string[] = [];
  await main([file, '--nil-read', 'initial-value'], { out: (text) => void pieces.push(text), err: () => {} });
  expect(pieces).toEqual([
    expect.stringMatching(/: violation\n.*stale read: /s),
    expect.stringMatching(/^\n {2}consistency map\n/),
  ]);
});

test('each model of a list gets its result, and one violation is enough', async () => {
  const options = ['--nil-read', 'initial-value', '--model', 'causal,read-your-writes'];
  expect((await run(STALE, ...options)).code).toBe(0);
  const { code, out } = await run(STALE, ...options, '--model', 'regular');
  expect(code).toBe(1);
  expect(out).toMatch(/: holds\n {2}regular: violated\n {2}read your writes: holds\n/);
  expect((await run(SKEW, '--model', 'rw-register,read-committed,snapshot-isolation')).code).toBe(0);
  expect((await run(SKEW, '--model', 'snapshot-isolation,serializable')).code).toBe(1);
});

test('a level is checked on single operations too, in place of linearizability', async () => {
  const options = ['--nil-read', 'initial-value', '--model'];
  expect((await run(STALE, ...options, 'serializable')).code).toBe(0);
  expect((await run(STALE, ...options, 'strict-serializable')).code).toBe(1);
});

test('--model selects the isolation level', async () => {
  expect(await run(SKEW, '--model', 'snapshot isolation')).toMatchObject({ code: 0 });
  expect(await run(SKEW, '--model', 'PL-2+')).toMatchObject({
    code: 0,
    out: expect.stringContaining('checked for parallel snapshot isolation (rw-register history'),
  });
  expect(await run(SKEW, '--model', ':update-serializable')).toMatchObject({
    code: 64,
    err: expect.stringContaining('Check serializable, which implies it, or parallel-snapshot-isolation'),
  });
  expect(await run(SKEW, '--model', 'causal', '--json')).toMatchObject({
    code: 0,
    out: expect.stringContaining('"verdict":"pass"'),
  });
  expect(await run(SKEW, '--model', 'mutex')).toMatchObject({
    code: 2,
    out: expect.stringContaining('the model mutex has no operation txn'),
  });
});

test('transactions with times are read, and the error for a malformed line names its position', async () => {
  const line = '{"p":0,"t":"ok","i":0,"e":1,"ops":[["a","x",1]]}\n';
  const stale = `${line}{"p":1,"t":"ok","i":2,"e":3,"ops":[["r","x",[]]]}\n`;
  expect(await run(stale, '--format', 'transactions')).toMatchObject({
    code: 1,
    out: expect.stringContaining('G-single-item-realtime'),
  });
  expect(await run(`${line}{"p":1}\n${line}`)).toMatchObject({
    code: 64,
    err: expect.stringContaining('history:2:1: expected a transaction'),
  });
});
