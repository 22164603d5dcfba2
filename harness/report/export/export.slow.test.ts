import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import {
  casRegister,
  linearizable,
  readHistory,
  readJsonl,
  type History,
  type HistoryEvent,
  type Operation,
  type Verdict,
} from 'knossos-js';
import { expect, test } from 'vitest';
import * as samples from '../testing/runs.ts';
import { edn, EdnHistory } from './edn.ts';
import { exportEdn } from './export.ts';

/** Returns an operation with only the fields that Jepsen's format preserves. */
function kept({ process, f, key, input, output, outcome, call }: Operation): object {
  return { process, f, key, call, outcome, input: input ?? null, output: output ?? null };
}

const text = fc.string({ unit: 'binary' });
const value = fc.oneof(fc.integer(), text, fc.constant(null), fc.array(fc.integer(), { maxLength: 3 }));
const request = fc.record({
  process: fc.nat(3),
  f: fc.constantFrom('read', 'write', 'cas'),
  key: fc.oneof(text, fc.nat(9)),
  value,
  type: fc.constantFrom('ok', 'fail', 'info'),
});

test('a history survives the round trip through EDN', async () => {
  await fc.assert(
    fc.property(fc.array(request, { maxLength: 20 }), (requests) => {
      const events = requests.flatMap(({ process, f, key, value: input, type }, i): HistoryEvent[] => {
        const common = { process: process + 4 * i, f, key };
        const invocation = f === 'read' ? {} : { value: f === 'cas' ? [i, input] : input };
        const response = type !== 'ok' || f === 'write' ? {} : { value: f === 'cas' ? i % 2 === 0 : input };
        return [
          { ...common, ...invocation, index: 2 * i, time: i, type: 'invoke' },
          { ...common, ...response, index: 2 * i + 1, time: i, type },
        ];
      });
      const printer = new EdnHistory();
      const lines = events.flatMap((event) => printer.lines(event)).join('\n');
      const options = { format: 'edn', keyed: true, nilRead: 'initial value' } as const;
      const ours = readJsonl(events.map((event) => JSON.stringify(event)).join('\n')).history;
      expect([...readHistory(lines, options).history].map(kept)).toEqual([...ours].map(kept));
    }),
  );
});

/** Generates sequential histories of a register that sometimes loses its value. */
const lossyRegister = fc
  .array(fc.tuple(fc.constantFrom('read', 'write', 'cas'), fc.nat(2), fc.nat(2), fc.nat(9)), { maxLength: 8 })
  .map((operations) => {
    let content: number | null = null;
    return operations.flatMap(([f, a, b, luck], i): HistoryEvent[] => {
      if (luck === 0) content = null;
      const input = f === 'read' ? undefined : f === 'write' ? a : [a === 0 ? null : a, b];
      const swaps = f === 'cas' && content === (a === 0 ? null : a);
      if (f === 'write') content = a;
      else if (swaps) content = b;
      const output = f === 'read' ? content : f === 'cas' ? swaps : undefined;
      const common = { process: i % 3, f, key: 'x', time: i };
      return [
        { ...common, index: 2 * i, type: 'invoke', ...(input !== undefined && { value: input }) },
        { ...common, index: 2 * i + 1, type: 'ok', ...(output !== undefined && { value: output }) },
      ];
    });
  });

test('an exported history of registers has the same verdict, also if data was lost', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'labrys-export-'));
  const limits = { deadline: Infinity, now: () => 0, memoryBytes: 1e9 };
  const judge = (history: History): unknown =>
    (linearizable(casRegister).check(history as never, limits) as Verdict).valid;
  await fc.assert(
    fc.property(lossyRegister, fc.boolean(), async (events, oneKey) => {
      const source = events.map((event) => `${JSON.stringify(event)}\n`).join('');
      await writeFile(join(folder, 'history.jsonl'), source);
      const text = await readFile(await exportEdn(folder, oneKey ? { key: 'x' } : {}), 'utf8');
      expect(judge(readHistory(text, { keyed: !oneKey }).history)).toBe(judge(readJsonl(source).history));
    }),
  );
  await rm(folder, { recursive: true });
});

test('a register that lost its value looks wrong to Knossos, which ignores reads of nil', async () => {
  const event = { process: 0, key: 'x', time: 0 };
  const printer = new EdnHistory({ only: 'x', registers: true });
  const lines = [
    { ...event, index: 0, type: 'invoke', f: 'write', value: 1 },
    { ...event, index: 1, type: 'ok', f: 'write' },
    { ...event, index: 2, type: 'invoke', f: 'read' },
    { ...event, index: 3, type: 'ok', f: 'read', value: null },
  ].flatMap((each) => printer.lines(each as HistoryEvent));
  expect(
    lines.map((line) => /:type :(\w+).*:f :(\w+), :value (\S+),/.exec(line)?.slice(1).join(' ')),
  ).toEqual([
    'invoke write :never-written',
    'ok write :never-written',
    'invoke write 1',
    'ok write 1',
    'invoke read nil',
    'ok read :never-written',
  ]);
});

test('transactions are written in Elle’s format', () => {
  const printer = new EdnHistory();
  const event = { index: 0, time: 5, process: 1, f: 'txn' } as const;
  const steps = (read: unknown) => [
    ['append', 'x', 1],
    ['r', 'y', read],
  ];
  expect(printer.lines({ ...event, type: 'invoke', value: steps(null) })).toEqual([
    '{:index 0, :type :invoke, :process 1, :f :txn, :value [[:append "x" 1] [:r "y" nil]], :time 5}',
  ]);
  expect(printer.lines({ ...event, index: 1, type: 'ok', value: steps([2, 3]) })).toEqual([
    '{:index 1, :type :ok, :process 1, :f :txn, :value [[:append "x" 1] [:r "y" [2 3]]], :time 5}',
  ]);
});

test('strings are escaped', () => {
  expect(edn('"} {:type :ok\b\f\n')).toBe(String.raw`"\"} {:type :ok\u0008\u000c\n"`);
  const name = ':ok} {' as string;
  const [line] = new EdnHistory().lines({ index: 0, time: 0, process: 0, type: 'invoke', f: name });
  expect(line).toContain(':f ":ok} {"');
});

test('the exported history of one key still contains the stale read', async () => {
  await using run = await samples.writeRun(samples.staleRead());
  const path = await exportEdn(run.path, { key: 'x246' });
  const { history } = readHistory(await readFile(path, 'utf8'));
  expect(history.keys).toEqual([]);
  expect([...history].filter(({ f, output }) => f === 'read' && output === 14)).toHaveLength(1);
});

test('an incomplete last line is left out', async () => {
  await using run = await samples.writeRun(samples.staleRead());
  const history = join(run.path, 'history.jsonl');
  await writeFile(history, `${await readFile(history, 'utf8')}{"index":99999,"ti`);
  const path = await exportEdn(run.path);
  expect((await readFile(path, 'utf8')).trimEnd().endsWith('}')).toBe(true);
});

test('an operation that was answered late has one completion in Jepsen’s format', async () => {
  const sample = samples.staleRead();
  const common = { process: 1_000_000, f: 'write', key: 'late' };
  const events = [
    ...sample.events,
    { ...common, index: 900_001, time: 9e10, type: 'invoke', value: 7 },
    { ...common, index: 900_002, time: 9.3e10, type: 'info', error: 'no answer in 3000 ms' },
    { ...common, index: 900_003, time: 9.9e10, type: 'ok' },
  ] as typeof sample.events;
  await using run = await samples.writeRun({ ...sample, events });
  const exported = await readFile(await exportEdn(run.path, { key: 'late' }), 'utf8');
  expect(exported).not.toContain('no answer');
  const operation = [...readHistory(exported).history].at(-1);
  expect(operation).toMatchObject({ process: 1_000_000, outcome: 'ok', returnTime: 9.9e10 });
});
