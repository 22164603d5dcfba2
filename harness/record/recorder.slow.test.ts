import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { readJsonl } from 'knossos-js';
import { parseJson, printJson } from 'knossos-js/results';
import { afterEach, expect, test } from 'vitest';
import { EnvironmentError, UsageError } from '../errors.ts';
import { realTime } from '../support/time-real.ts';
import { openHealJournal, unhealed } from './heal-journal.ts';
import { memoryRecorder, openRecorder, openSimulationRecorder, type Recorder } from './recorder.ts';
import { openRunLog } from './run-log.ts';

const folders: string[] = [];
const scratch = (): string => {
  folders.push(mkdtempSync(join(tmpdir(), 'labrys-record-')));
  return folders.at(-1) as string;
};
afterEach(() => folders.splice(0).forEach((folder) => rmSync(folder, { recursive: true })));

test('recorded events are read back unchanged', async () => {
  const value = fc.oneof(fc.integer(), fc.jsonValue(), fc.constant(undefined));
  const key = fc.oneof(fc.string(), fc.integer(), fc.constant(undefined));
  const row = fc.record({
    key,
    input: value,
    output: value,
    error: fc.string(),
    f: fc.string({ minLength: 1 }),
  });
  await fc.assert(
    fc.property(fc.array(row, { maxLength: 20 }), (rows) => {
      const recorder = memoryRecorder(realTime());
      for (const { f, key: on, input, output, error } of rows) {
        recorder.invoke(1, 'n"1\n', f, on, input);
        recorder.end(1, 'ok', f, on, output);
        recorder.invoke(2, 'n2', f, on, input);
        recorder.end(2, 'info', f, on, output, error);
      }
      const { history } = readJsonl(recorder.text());
      const json = (it: unknown): unknown => (it === undefined ? it : parseJson(printJson(it)));
      expect(
        [...history].map(({ f, input, output, error, outcome, node }) => [
          f,
          json(input),
          json(output),
          error,
          outcome,
          node,
        ]),
      ).toEqual(
        rows.flatMap(({ f, input, output, error }) => [
          [f, json(input), json(output), undefined, 'ok', 'n"1\n'],
          [f, json(input), undefined, error, 'info', 'n2'],
        ]),
      );
      expect([...history].map(({ key: on }) => on)).toEqual(
        rows.flatMap((it) => [json(it.key), json(it.key)]),
      );
    }),
  );
});

test('annotations are numbered together with events, and keep their fields', () => {
  const recorder = memoryRecorder(realTime());
  const begun = recorder.annotate('fault', 'kill n1', { nodes: ['n1'], details: { fault: 'kill' } });
  recorder.invoke(0, 'n1', 'read', 'x', undefined);
  recorder.annotate('heal', 'kill n1', { ends: begun });
  expect(readJsonl(recorder.text()).marks).toMatchObject([
    { index: 0, name: 'fault', what: 'kill n1', nodes: ['n1'], details: { fault: 'kill' } },
    { index: 2, name: 'heal', ends: 0 },
  ]);
});

test('a closed recorder has written all events', () => {
  const folder = scratch();
  const recorder = openRecorder(folder, realTime());
  for (let i = 0; i < 10_000; i++) {
    recorder.invoke(i % 7, 'n1', 'write', 'x', i);
    recorder.end(i % 7, 'ok', 'write', 'x', undefined);
  }
  recorder.close();
  recorder.close();
  expect(readJsonl(readFileSync(join(folder, 'history.jsonl'))).history.length).toBe(10_000);
});

test('the last events before a pause are written without waiting for another event', async () => {
  const folder = scratch();
  // The clock stands still, so that the interval since the previous write never causes a write.
  const recorder = openRecorder(folder, { ...realTime(), now: () => 0 });
  const lines = () => readFileSync(join(folder, 'history.jsonl'), 'utf8').split('\n').length - 1;
  for (const pauseMs of [0, 0, 250, 30, 250]) {
    await realTime().sleep(pauseMs);
    recorder.invoke(0, 'n1', 'read', 'x', undefined);
    const index = recorder.end(0, 'ok', 'read', 'x', 1);
    await expect.poll(lines, { timeout: 10_000 }).toBe(index + 1);
  }
  recorder.close();
});

test('a history is never overwritten', () => {
  const folder = scratch();
  openRecorder(folder, realTime()).close();
  expect(() => openRecorder(folder, realTime())).toThrow(UsageError);
});

test('a killed process loses at most its last 100 ms', async () => {
  const folder = scratch();
  const output = await run(
    folder,
    `setInterval(() => {
       recorder.invoke(0, 'n1', 'write', 'x', 1);
       recorder.end(0, 'ok', 'write', 'x', undefined);
       if (time.now() > 400e6) { console.log(time.now()); process.kill(process.pid, 'SIGKILL'); }
     }, 1);`,
  );
  const { history } = readJsonl(readFileSync(join(folder, 'history.jsonl')));
  expect(Number(output)).toBeGreaterThan(400e6);
  expect(history.callTime[history.length - 1]).toBeGreaterThan(Number(output) - 100e6);
});

test('on a full disk, an error is thrown, and the file is a valid history', async () => {
  const folder = scratch();
  const output = await run(
    folder,
    `try { for (let i = 0; ; i++) recorder.invoke(i, 'n1', 'write', 'x', i); }
     catch (error) { console.log(error.name, error.message); }
     try { recorder.annotate('phase', 'final'); } catch (error) { console.log(error.name); }
     try { recorder.close(); } catch (error) { console.log(error.name); }`,
    'ulimit -f 300;',
  );
  expect(output).toMatch(
    /^EnvironmentError .*history.jsonl cannot be written: .*\nEnvironmentError\nEnvironmentError\n$/,
  );
  const { history, torn } = readJsonl(readFileSync(join(folder, 'history.jsonl')));
  expect(torn).toBeUndefined();
  expect(history.length).toBeGreaterThan(1000);
});

/** Records the same 20,000 operations, about 2 MB, with each of the recorders. */
function recordInBoth(...recorders: readonly Recorder[]): void {
  for (const recorder of recorders)
    for (let i = 0; i < 20_000; i++) recorder.invoke(i, 'n1', 'write', 'ä', i);
}
const stopped = { ...realTime(), now: () => 0 };

test('a simulated history is written while it is recorded', () => {
  const folder = scratch();
  const [recorder, memory] = [openSimulationRecorder(folder, stopped), memoryRecorder(stopped)];
  const file = (): Buffer => readFileSync(join(folder, 'history.jsonl'));
  for (let round = 0; round < 3; round++) {
    recordInBoth(recorder, memory);
    expect(memory.bytes().length - file().length).toBeLessThan(1.1 * 2 ** 20);
  }
  recorder.close();
  expect(file().equals(memory.bytes())).toBe(true);
  expect(() => openSimulationRecorder(folder, stopped).close()).toThrow(EnvironmentError);
});

test('a simulated history that cannot be written stays in memory, until it can', () => {
  const folder = join(scratch(), 'later');
  const [recorder, memory] = [openSimulationRecorder(folder, stopped), memoryRecorder(stopped)];
  recordInBoth(recorder, memory);
  expect(() => recorder.close()).toThrow(/history\.jsonl cannot be written: ENOENT/);
  expect(recorder.bytes().equals(memory.bytes())).toBe(true);
  mkdirSync(folder);
  expect(recorder.flush()).toBe(true);
  expect(readFileSync(join(folder, 'history.jsonl')).equals(memory.bytes())).toBe(true);
});

test('a simulated history whose file is removed is not continued with a gap', () => {
  const folder = scratch();
  const recorder = openSimulationRecorder(folder, stopped);
  recordInBoth(recorder);
  rmSync(join(folder, 'history.jsonl'));
  expect(recorder.flush()).toBe(false);
  expect(() => recorder.bytes()).toThrow('history.jsonl was removed or shortened during the run');
});

test('a simulated history is complete although the disk takes only its beginning', async () => {
  const output = await run(
    scratch(),
    `const folder = import.meta.dirname + '/simulated';
     (await import('node:fs')).mkdirSync(folder);
     const simulated = openSimulationRecorder(folder, time);
     for (let i = 0; i < 30_000; i++) simulated.invoke(i, 'n1', 'write', 'x', i);
     const lines = String(simulated.bytes()).trimEnd().split('\\n');
     console.log(simulated.flush(), lines.length, lines.every((line, i) => JSON.parse(line).index === i));`,
    'ulimit -f 300;',
  );
  expect(output).toBe('false 30000 true\n');
});

/** Runs a program that records a history in a separate process. Resolves with the program's output. */
async function run(folder: string, program: string, limits = ''): Promise<string> {
  const at = (name: string): string => JSON.stringify(join(import.meta.dirname, name));
  writeFileSync(
    join(folder, 'record.ts'),
    `import { openRecorder, openSimulationRecorder } from ${at('recorder.ts')};
     import { realTime } from ${at('../support/time-real.ts')};
     const time = realTime();
     const recorder = openRecorder(${JSON.stringify(folder)}, time);
     ${program}`,
  );
  const child = spawn('sh', ['-c', `${limits} exec "$0" "$1"`, process.execPath, join(folder, 'record.ts')]);
  let output = '';
  child.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
  await new Promise((resolve) => child.on('close', resolve));
  return output;
}

test('the journal lists the faults that were started and not healed', () => {
  const folder = scratch();
  expect(unhealed(folder)).toEqual([]);
  using journal = openHealJournal(folder);
  journal.begun({ number: 0, fault: 'kill', variant: 'one' });
  journal.applied(0, 'kill n1', ['n1']);
  journal.begun({ number: 1, fault: 'partition', variant: 'halves' });
  journal.begun({ number: 2, fault: 'pause', variant: 'all' });
  journal.applied(2, 'pause n1 n2 n3', ['n1', 'n2', 'n3']);
  journal.healed(0);
  expect(unhealed(folder)).toEqual([
    { number: 1, fault: 'partition', variant: 'halves' },
    { number: 2, fault: 'pause', variant: 'all', what: 'pause n1 n2 n3' },
  ]);
});

test('the log consists of JSON lines with timestamps', () => {
  const folder = scratch();
  {
    using opened = openRunLog(folder, realTime());
    opened.log({ node: 'n1', message: 'started' });
    opened.log({ message: 'done' });
  }
  const lines = readFileSync(join(folder, 'run.log'), 'utf8').trim().split('\n');
  expect(lines.map((line) => JSON.parse(line) as unknown)).toMatchObject([
    { time: expect.any(Number), node: 'n1', message: 'started' },
    { message: 'done' },
  ]);
});
