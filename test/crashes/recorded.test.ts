import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { OF_MONGODB } from '../../docker/shared/fail-stops.ts';
import { rulingOn } from '../../harness/drive/watch/excuses.ts';
import { causeOf, constantPartOf } from '../../harness/support/crash-cause.ts';
import { framesOfDebugger, ownFrame, reportsIn } from '../../harness/support/crash-report.ts';
import { withCrashTable } from './page.ts';
import { causeIn, recorded } from './recorded.ts';

const rows = recorded().map((row) => ({ ...row, cause: causeIn(row) }));
/** The failures whose output names no function. Labrys needs a core dump for them. */
const WITHOUT_STACK = /^(C, glibc (?!assert)|C\+\+.* (range|throw)$|(Go|Python) exit$)/;

test.for(rows)('$toolchain: $about', ({ toolchain, failure, code, cause }) => {
  const isHandled = ['logged', 'broken'].includes(failure) || (toolchain.startsWith('Erlang') && code === 0);
  expect(cause === undefined).toBe(isHandled);
  if (cause === undefined || WITHOUT_STACK.test(`${toolchain} ${failure}`)) return;
  expect(`${cause.title} ${cause.place}`).toMatch(/append|crash\.c:\d+$/i);
  if (failure !== 'handler') expect(cause.place).toMatch(/crash\.\w+:\d+/i);
});

test('a title stays the same if addresses, line numbers, values and directories change, and other lines surround it', () =>
  fc.assert(
    fc.property(fc.constantFrom(...rows), fc.integer({ min: 1, max: 9999 }), (row, n) => {
      const change = (lines: readonly string[]): string[] => [
        `listening on port ${n}`,
        ...lines.map((line) =>
          line
            .replaceAll('/src/', `/build/${n}/`)
            .replaceAll(/0x[\da-f]+/g, `0x${n.toString(16)}`)
            .replaceAll(/(?<=[Cc]rash\.\w+:|line[ ,]|entry |term |gap at |\[|==)\d+/g, String(n)),
        ),
      ];
      expect(causeIn({ ...row, stdout: change(row.stdout), stderr: change(row.stderr) })?.title).toBe(
        row.cause?.title,
      );
    }),
    { numRuns: 300 },
  ));

test('different failures of one program have different titles', () => {
  const titles = rows
    .filter(
      ({ cause, failure }) =>
        cause && !['thread', 'child', 'task', 'group', 'unfinished', 'http', 'library'].includes(failure),
    )
    .map(({ toolchain, cause }) => `${toolchain} ${cause?.title}`);
  expect(new Set(titles).size).toBe(titles.length);
  expect(rows.filter(({ cause }) => cause?.title.includes('/'))).toEqual([]);
});

test('a report is not recognized in a line that merely quotes it', () => {
  for (const { stderr } of rows)
    for (const quote of [
      (line: string) => JSON.stringify({ msg: line }),
      (line: string) => `12:00:01 INFO saw ${line}`,
    ])
      expect(reportsIn(stderr.map(quote)).filter(({ isCertain }) => isCertain)).toEqual([]);
});

test.each([
  [
    '2027-01-03 11:06:10.312 GMT [1328] PANIC:  could not write to log file 0001 at offset 8: Input/output error',
    'PANIC: could not write to log file … at offset …: Input',
  ],
  ["7:M 03 Jan 2027 11:06:10.312 # ==> raft.c:512 'idx > 0' is not true", "'idx > 0' is not true in raft.c"],
  [
    '2027-01-03 11:06:10.312 GMT [1] LOG:  server process (PID 7) was terminated by signal 11: Segmentation fault',
    'SIGSEGV',
  ],
  [
    String.raw`{"s":"F",  "c":"CONTROL", "msg":"Writing fatal message","attr":{"message":"DBException::toString(): TooManyFilesOpen: no eventfd\nActual exception type: mongo::X\n"}}`,
    'TooManyFilesOpen: no eventfd',
  ],
  ['run.sh: line 3:   812 Segmentation fault      ./server', 'SIGSEGV'],
])('%s is the report of a server or a shell', (line, title) => {
  expect(reportsIn([line]).map((report) => causeOf({ report }).title)).toEqual([title]);
});

// Node 24.16 printed these lines under `out-of-memory`.
test.each([
  ['SIGABRT', 'FATAL ERROR: Zone Allocation failed - process out of memory'],
  ['SIGTRAP', '# Fatal process out of memory: Worklist::Segment::Create'],
  ['SIGABRT', '[low_level_alloc.cc : 569] RAW: mmap error: 12'],
])('%s after “%s” is a deliberate stop', (signal, line) => {
  expect(causeOf({ status: { code: undefined, signal }, report: reportsIn([line])[0] }).kind).toBe('stop');
});

test('a logged Java exception explains an exit only if little follows it, and is never an assertion', () => {
  const { stderr = [] } =
    rows.find(({ toolchain, failure }) => toolchain === 'Java' && failure === 'logged') ?? {};
  expect(reportsIn([...stderr, 'Exiting'])).toMatchObject([{ kind: 'stop', isCertain: false }]);
  expect(reportsIn([...stderr, ...Array<string>(4).fill('serving')])).toEqual([]);
});

test('the place of a crash is below the signal handler and the functions that report it', () => {
  const stack = (...names: string[]) =>
    names.map((name, i) => `#${i}  ${name.startsWith('<') ? name : `0x1 in ${name} () at a.c:${i}`}`);
  const placeIn = (...names: string[]) => ownFrame(framesOfDebugger(stack(...names)))?.name;
  expect(placeIn('kill', 'on_signal', '<signal handler called>', '__memcpy_avx', 'append', 'main')).toBe(
    'append',
  );
  expect(placeIn('truncate', 'abort_proposal', 'main')).toBe('truncate');
  expect(placeIn('shut_down', '<signal handler called>', 'append', 'main')).toBe('shut_down');
  expect(placeIn('raise', 'abort', 'end_report', '_serverAssert', 'append', 'main')).toBe('append');
});

test('an anonymous namespace is no part of a title, and neither is a helper that aborts', () => {
  const stack = [
    'db::(anonymous namespace)::callAbort()',
    'db::fassert_detail::failed(db::fassert_detail::MsgId)',
    'db::(anonymous namespace)::handle_error(int, char const*) [clone .cold]',
  ].map((name, i) => `#${i}  0x1 in ${name} ()`);
  expect(causeOf({ signaled: { signal: 'SIGABRT', stack } }).title).toBe('SIGABRT in db::handle_error');
});

test.each([
  ['2027/01/03 12:20:45 cannot open /data/n1/wal-7: gone', 'cannot open …: gone'],
  ['Jan  3 12:20:45 [error] n3 has term 7, not "x"', 'has term …, not'],
])('the constant part of %s is %s', (message, expected) => {
  expect(constantPartOf(message)).toBe(expected);
});

test('the table of languages is up to date; `npm run docs` writes it', () => {
  const page = readFileSync(new URL('../../docs/results/crash-reports.md', import.meta.url), 'utf8');
  expect(page).toBe(withCrashTable(page));
});

test('an assertion of WiredTiger is recognized inside a line of MongoDB’s log', () => {
  const line = `{"s":"E",  "c":"WT",  "msg":"WiredTiger error message","attr":{"message":{"msg":"__wt_x:20:WiredTiger assertion failed: 'a != 0'. Expression returned false"}}}`;
  expect(reportsIn([line])).toMatchObject([
    { kind: 'assertion', message: "__wt_x: WiredTiger assertion failed: 'a != 0'" },
  ]);
});

test.each([
  [
    'Invariant failure',
    '"expr":"wtRet","error":"28: No space left on device"',
    'Invariant failure wtRet',
    'stop',
  ],
  ['Invariant failure', '"expr":"wtRet","error":"22: Invalid argument"', 'Invariant failure wtRet', 'crash'],
  ['Invariant failure', String.raw`"expr":"a != \"b\""`, String.raw`Invariant failure a != \"b\"`, 'crash'],
  ['Fatal assertion', '"msgid":50853', 'Fatal assertion', 'stop'],
])(
  'a full disk excuses an assertion of MongoDB only if it is deliberate: %s %s',
  (heading, fields, title, is) => {
    const [report] = reportsIn([`{"s":"F",  "c":"ASSERT", "msg":"${heading}","attr":{${fields}}}`]);
    const failure = {
      ...causeOf({ report }),
      exitStatus: undefined,
      release: undefined,
      wasHindered: false,
      wasChangingMembership: false,
    };
    expect(failure.title).toBe(title);
    expect(rulingOn(failure, [{ fault: 'disk-full', deniesResource: true }], OF_MONGODB).is).toBe(is);
    expect(rulingOn(failure, [], OF_MONGODB).is).toBe('crash');
  },
);

test('a stop is attributed to the latest of the faults that excuse it', () => {
  const excuses = ['out-of-files', 'disk-full'].map((fault) => ({ fault, deniesResource: true }));
  const exitStatus = { code: 1, signal: undefined };
  const failure = { ...causeOf({ status: exitStatus }), exitStatus, release: undefined };
  expect(rulingOn({ ...failure, wasHindered: false, wasChangingMembership: false }, excuses)).toEqual({
    is: 'stop',
    why: 'because of disk-full',
  });
});
