import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseJson } from '../../exact-json.ts';
import type { HistoryEvent, Mark } from '../../history.ts';
import { runs } from '../../linearizable/testing/reference-comparison.ts';
import { tabulate } from '../tabulate.ts';
import { printEvent, readJsonl } from './jsonl.ts';
import { MalformedHistory } from './malformed.ts';
import { inPieces } from './testing/in-pieces.ts';
import { eventLines } from './testing/event-lines.ts';

const events: (HistoryEvent | Mark)[] = [
  { index: 0, time: 5, process: 0, node: 'n1', type: 'invoke', f: 'write', key: 'x', value: 1 },
  { index: 1, time: 6, process: 1, type: 'invoke', f: 'cas', key: 'y', value: [1, 'two'] },
  { index: 2, time: 7, type: 'mark', name: 'kill', what: 'kill n1', nodes: ['n1'] },
  { index: 3, time: 8, process: 1, type: 'ok', f: 'cas', key: 'y', value: false },
  { index: 4, time: 9, process: 0, type: 'info', f: 'write', key: 'x', error: 'timed out' },
  { index: 5, time: 9, process: 1, type: 'invoke', f: 'read', key: 'x' },
  { index: 6, time: 10, process: 1, type: 'ok', f: 'read', key: 'x', value: { deep: [1, 2.5, null] } },
];
const text = events.map((event) => `${printEvent(event)}\n`).join('');

test('printed operations and annotations are read back', () => {
  const { history, marks, torn } = readJsonl(text);
  expect([...history]).toEqual([...tabulate(events).history]);
  expect(history.operation(0)).toEqual({
    id: 0,
    process: 0,
    session: 0,
    node: 'n1',
    f: 'write',
    key: 'x',
    input: 1,
    output: undefined,
    outcome: 'info',
    call: 0,
    return: Infinity,
    callTime: 5,
    returnTime: 9,
    error: 'timed out',
  });
  expect(history.operation(1)).toMatchObject({ input: [1, 'two'], output: false, outcome: 'ok', return: 3 });
  expect(history.operation(2).output).toEqual({ deep: [1, 2.5, null] });
  expect(marks).toEqual([events[2]]);
  expect(torn).toBeUndefined();
});

test('events without an index or a time are numbered by their lines', () => {
  const event = (type: string): string => `{"process":0,"type":"${type}","f":"write","key":"x","value":1}\n`;
  const { history, countedIn } = readJsonl(Buffer.from(`\n${event('invoke')}${event('ok')}`));
  expect([history.call[0], history.return[0], countedIn]).toEqual([2, 3, 'lines']);
  const numbered = event('invoke').replace('{', '{"index":0,"time":0,');
  expect(() => readJsonl(Buffer.from(numbered + event('ok')))).toThrow('"index" to be a whole number');
});

test('the order of fields and white space do not matter, in bytes or text', () => {
  const shuffled = events
    .map(
      (event) =>
        `${JSON.stringify(Object.fromEntries(Object.entries(event).toReversed()), null, 1).replaceAll('\n', ' ')}\r\n`,
    )
    .join('');
  expect([...readJsonl(new TextEncoder().encode(shuffled)).history]).toEqual([...readJsonl(text).history]);
});

test('a history truncated at any byte is read up to the last complete line', () => {
  const bytes = new TextEncoder().encode(text);
  for (let cut = 0; cut <= bytes.length; cut++) {
    const { history, marks, torn } = readJsonl(bytes.subarray(0, cut));
    const whole = text.slice(0, cut).split('\n').length - 1;
    const lines = whole + (torn || text[cut - 1] === '\n' || cut === 0 ? 0 : 1);
    expect([...history]).toEqual([...tabulate(events.slice(0, lines)).history]);
    expect(marks).toHaveLength(lines > 2 ? 1 : 0);
  }
});

test.each([
  [
    '{"index":0,"time":0,"process":0,"type":"invok","f":"read"}\n',
    'h:1:33: expected "type" to be invoke, ok, fail, info or mark',
  ],
  [
    '{"index":0,"time":0,"process":0,"type":"ok","f":"read"}\n',
    'h:1:1: expected an event that is valid at this point (process 0 completes read, but has no pending operation)',
  ],
  [
    '\n{"index":0,"time":"soon","process":0,"type":"ok","f":"read"}\n',
    'h:2:12: expected "time" to be a number of nanoseconds',
  ],
  ['{"index":0,,}\n', 'h:1:12: expected JSON'],
  ['[]\n', 'h:1:1: expected an event'],
  ['{"index":0,"time":0,"type":"invoke","f":"read"}', 'h:1:1: expected "process" to be a number or a name'],
])('the error for malformed input names the position and the expected content: %s', (input, message) => {
  expect(() => readJsonl(input, 'h')).toThrow(message);
});

test('the fast and the slow reader return the same for any JSON, in pieces of any length', async () => {
  await fc.assert(
    fc.property(eventLines(), fc.integer({ min: 1, max: 300 }), (lines, length) => {
      const events = lines.map((line) => parseJson(line) as HistoryEvent);
      const { history } = readJsonl(inPieces(lines.map((line) => `${line}\n`).join(''), length));
      const expected = tabulate(events).history;
      expect([...history]).toEqual([...expected]);
      expect([history.names, history.keys]).toEqual([expected.names, expected.keys]);
    }),
    { numRuns: runs(500) },
  );
});

test('a scanned line has the event or the error of a parsed one, whatever its fields are', async () => {
  const any = fc.constantFrom(
    ...'null true -1 2.5 12345678901234567890 "x" "nemesis" "mark" "info" "txn" [] [["r",1]]'.split(' '),
  );
  const usual = {
    index: '1',
    time: '6',
    process: '0',
    type: '"ok"',
    f: '"read"',
    key: '1',
    value: '2',
    node: '"n"',
    error: '"e"',
  };
  const changes = fc.dictionary(fc.constantFrom(...Object.keys(usual), 'name'), fc.option(any), {
    maxKeys: 3,
  });
  const contentsOf = (fields: string, end: string): unknown => {
    try {
      const { history, marks } = readJsonl(
        `{"index":0,"process":0,"type":"invoke","f":"read"}\n{${fields}}${end}\n`,
      );
      return [[...history], marks];
    } catch (error) {
      if (!(error instanceof MalformedHistory)) throw error;
      return [error.line, error.column, error.expected];
    }
  };
  await fc.assert(
    fc.property(changes, (changed) => {
      const fields = Object.entries({ ...usual, ...changed }).flatMap(([name, value]) =>
        value ? `"${name}":${value}` : [],
      );
      // A space after the record makes the fast scanner give up, so the general parser reads the line instead.
      expect(contentsOf(fields.join(), '')).toEqual(contentsOf(fields.join(), ' '));
    }),
    { numRuns: runs(500) },
  );
});
