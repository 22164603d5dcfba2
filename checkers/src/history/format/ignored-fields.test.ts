import { describe, expect, test } from 'vitest';
import { readHistory } from './read-history.ts';

const edn = (...events: readonly string[]): string => events.map((fields) => `{${fields}}\n`).join('');
const WRITE = ':process 0, :type :invoke, :f :write, :value 1';
const WRITTEN = ':process 0, :type :ok, :f :write, :value 1';

describe('fields that could change the verdict are kept', () => {
  test.for([
    ['in the call', edn(`${WRITE}, :node "n1"`, WRITTEN)],
    ['in the completion', edn(WRITE, `${WRITTEN}, :node :n1`)],
    ['on one line', `[${edn(WRITE, `${WRITTEN}, :node "n1"`).replaceAll('\n', ' ')}]`],
    [
      'in JSON',
      '[{"process":0,"type":"invoke","f":"write","value":1},\n{"process":0,"type":"ok","f":"write","node":"n1"}]',
    ],
  ])('the node of Jepsen, %s', ([, text]) => {
    const { history, warnings } = readHistory(text);
    expect([history.operation(0).node, warnings]).toEqual(['n1', []]);
  });

  test('a key that is a list', () => {
    const { history } = readHistory(edn(`${WRITE}, :key [1 2]`, WRITTEN, `${WRITE}, :key [1 3]`, WRITTEN));
    expect(history.keys).toHaveLength(2);
  });

  test('sessions that only the completions have', () => {
    const other = [WRITE, WRITTEN].map((event) => event.replace(':process 0', ':process 1'));
    const { history, warnings } = readHistory(
      edn(WRITE, `${WRITTEN}, :session 0`, other[0], `${other[1]}, :session 0`),
    );
    expect([[...history.session], warnings]).toEqual([[0, 0], []]);
  });

  test('the rejection of a compare-and-set that ended with ok', () => {
    const cas = ':process 0, :f :cas, :value [1 2], :type';
    expect(readHistory(edn(`${cas} :invoke`, `${cas} :ok, :refused true`)).history.operation(0).output).toBe(
      false,
    );
  });

  test('a key that only the completion has', () => {
    expect(readHistory(edn(WRITE, `${WRITTEN}, :key "x"`)).history.operation(0).key).toBe('x');
  });
});

describe('a warning names what is ignored', () => {
  test.for([
    ['edn', edn(`${WRITE}, :replica "a"`, WRITTEN)],
    ['edn', edn(`${WRITE}, :replica #{1.5}`, WRITTEN)],
    ['jsonl', '{"process":0,"type":"invoke","f":"read","replica":"a"}\n'],
    ['jsonl', '{"process":0,"type":"invoke","f":"read","replica":"é\\n"}\n'],
    ['neutral', '{"p":0,"f":"w","a":1,"t":"ok","i":0,"e":1,"replica":"a"}\n'],
    ['transactions', '{"p":0,"t":"ok","ops":[["w","x",1]],"replica":"a"}\n'],
    ['porcupine-json', '{"ClientId":0,"Input":{"Op":"get"},"Call":1,"Output":1,"Return":2,"replica":"a"}\n'],
    ['porcupine-json', '{"ClientId":0,"Input":{"Op":"get","replica":"a"},"Call":1,"Output":1,"Return":2}\n'],
  ])('an unknown field of the format %s', ([format, text]) => {
    expect(readHistory(text)).toMatchObject({
      format,
      warnings: [expect.stringMatching(/^history:1: ignored the field "replica"\./)],
    });
  });

  test('sessions that not every call has', () => {
    const { warnings } = readHistory(edn(`${WRITE}, :session 1`, WRITTEN, WRITE, WRITTEN));
    expect(warnings).toEqual([expect.stringContaining('ignored the field "session"')]);
  });

  test('a completion with a different key than its call', () => {
    const { warnings } = readHistory(edn(`${WRITE}, :key 1`, `${WRITTEN}, :key 2`));
    expect(warnings).toEqual([expect.stringContaining('a different key than its call')]);
  });

  test('the error of a successful operation', () => {
    const { warnings } = readHistory(edn(WRITE, `${WRITTEN}, :error :timeout`));
    expect(warnings).toEqual([expect.stringContaining('ignored the field "error"')]);
  });

  test('but not remarks, nor the fields of faults', () => {
    const fault = ':process :nemesis, :type :info, :f :kill, :targets [1 2]';
    expect(readHistory(edn(WRITE, fault, `${WRITTEN}, :debug "slow"`)).warnings).toEqual([]);
  });
});

describe('if each client numbers its own events', () => {
  /** In this history, client 0 writes twice, and client 1's read overlaps only the second write. */
  const EVENTS = [
    [0, 0, 10, ':invoke, :f :write, :value 1'],
    [0, 1, 20, ':ok, :f :write'],
    [0, 2, 30, ':invoke, :f :write, :value 2'],
    [1, 0, 30, ':invoke, :f :read'],
    [1, 1, 40, ':ok, :f :read, :value 1'],
    [0, 3, 50, ':ok, :f :write'],
  ] as const;
  const fileOf = (events: readonly (typeof EVENTS)[number][], hasTimes: boolean): string =>
    edn(
      ...events.map(
        ([process, index, time, rest]) =>
          `:index ${index}, ${hasTimes ? `:time ${time}, ` : ''}:process ${process}, :type ${rest}`,
      ),
    );
  const grouped = EVENTS.toSorted(([a], [b]) => b - a);

  test.for([
    ['its lines', fileOf(EVENTS, false)],
    ['its lines and times', fileOf(EVENTS, true)],
    ['its times, if it has one log for each client', fileOf(grouped, true)],
  ])('the order of a file is that of %s', ([, text]) => {
    const operations = [...readHistory(text).history];
    const [first, second] = operations.filter(({ f }) => f === 'write');
    const [read] = operations.filter(({ f }) => f === 'read');
    expect([first.return < read.call, second.call < read.return, read.call < second.return]).toEqual([
      true,
      true,
      true,
    ]);
  });

  test('logs without times are rejected, because nothing orders them', () => {
    expect(() => readHistory(fileOf(grouped, false))).toThrow('each client has its own log');
  });

  test('two runs in one file are still rejected', () => {
    expect(() => readHistory(fileOf(EVENTS, false).repeat(2))).toThrow('several runs');
  });
});
