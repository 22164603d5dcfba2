import { existsSync, mkdirSync, mkdtempDisposableSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { addToTrend, type TrendLine } from '../../report/trend/trend.ts';
import { madeNights } from '../testing/nights.ts';
import * as samples from '../../report/testing/runs.ts';
import { evidenceOf, KeptRuns, parseKeep } from './kept-runs.ts';
import { NightRecord } from '../campaign/night-record.ts';

const { plan } = samples.pass();
const [, base] = madeNights(1, 2) as [TrendLine, TrendLine];
const NOW = Date.UTC(2026, 0, 20, 12);
const planned = { tests: [], known: [] };

/**
 * Creates a results directory with one run per day, starting on 2026-01-10. Each run occupies a little more than 100
 * kB. In `letters`, `p` is a pass, `s` is a run that found a seeded bug, and any other letter is the signature of a
 * violation.
 */
async function folderWith(letters: string) {
  const folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-keep-'));
  const lines = [...letters].map((letter, i): TrendLine => {
    const night = `2026-01-${10 + i}T02-00-00`;
    const run = `${night}-raft`;
    mkdirSync(join(folder.path, run));
    const files = {
      'plan.json': JSON.stringify({ ...plan, run }),
      'result.json': '{}',
      'index.html': 'x'.repeat(1e5),
    };
    for (const [name, content] of Object.entries(files)) writeFileSync(join(folder.path, run, name), content);
    const line = { ...base, run, night, test: `npx labrys test ${letter}` };
    if (letter === 'p') return line;
    return {
      ...line,
      verdict: 'violation',
      signatures: [letter.replace('s', 'a')],
      ...(letter === 's' && { bug: 'one' }),
    };
  });
  addToTrend(folder.path, ...lines);
  const printed: string[] = [];
  const print = (line: string): void => void printed.push(line);
  const record = await NightRecord.begin(folder.path, 'tonight', planned, print);
  const path = (i: number, file = ''): string => join(folder.path, lines[i]?.run ?? '', file);
  /** Applies the retention limits. Returns `letters`, with a dot in place of each run whose directory was removed. */
  const keep = async (limits: string): Promise<string> => {
    await new KeptRuns(record, parseKeep(limits), print).makeRoom(new Set(), NOW);
    return [...letters].map((letter, i) => (existsSync(path(i)) ? letter : '.')).join('');
  };
  return { ...folder, results: folder.path, lines, path, keep, printed };
}

test.each([
  ['2', 'ppppp', '...pp'],
  ['0', 'aapabaa', 'a...b.a'],
  ['1', 'aaapaa', 'a...aa'],
  ['0', 'ssaaass', 's.a.a.s'],
  ['8d', 'appppp', 'a..ppp'],
  ['400kB', 'appppp', 'a...pp'],
  ['9,30d,1GB', 'apppp', 'apppp'],
])('--keep %s leaves of the runs %s: %s', async (limits, letters, left) => {
  using folder = await folderWith(letters);
  expect([await folder.keep(limits), folder.printed]).toEqual([left, []]);
});

test('evidence stays beyond the limit in bytes, and that is said', async () => {
  using folder = await folderWith('apa');
  expect(await folder.keep('1kB')).toBe('a.a');
  expect(folder.printed).toEqual(['--keep: the runs that must be kept take up 1 MB, more than the limit']);
});

test('a directory that was removed in part is not evidence, and its rest is removed', async () => {
  using folder = await folderWith('aaaa');
  rmSync(folder.path(0), { recursive: true });
  rmSync(folder.path(3, 'result.json'));
  expect(await folder.keep('0')).toBe('.aa.');
});

test('runs in progress, those of another nightly run, links and unrelated directories stay', async () => {
  using folder = await folderWith('ppppppp');
  using outside = await folderWith('ppp');
  rmSync(folder.path(0, 'index.html'));
  await NightRecord.begin(folder.results, 'other', planned, () => {});
  addToTrend(folder.results, { ...(folder.lines[1] as TrendLine), night: 'other' });
  rmSync(folder.path(2), { recursive: true });
  symlinkSync(outside.path(2), folder.path(2));
  rmSync(folder.path(3, 'plan.json'));
  writeFileSync(folder.path(4, 'plan.json'), '{"floors":3}');
  writeFileSync(folder.path(5, 'plan.json'), JSON.stringify(plan));
  expect(await folder.keep('0')).toBe('pppppp.');
  expect(existsSync(outside.path(2, 'result.json'))).toBe(true);
});

test('however often all else is removed, the first and the last run of each signature stay', async () => {
  const drawn = fc.record({
    signatures: fc.subarray(['a', 'b', 'c']),
    isSeeded: fc.boolean(),
    test: fc.constantFrom('one', 'two'),
  });
  await fc.assert(
    fc.property(fc.array(drawn, { maxLength: 30 }), (all) => {
      const lines = all.map(({ isSeeded, ...fields }, i): TrendLine => ({
        ...base,
        ...fields,
        ...(isSeeded && { bug: 'one' }),
        run: `${i}`,
        night: `${i >> 2}`,
        verdict: fields.signatures.length > 0 ? 'violation' : 'pass',
      }));
      let left: TrendLine[] = [];
      for (const line of lines) {
        const needed = evidenceOf([...left, line], line.night);
        left = [...left, line].filter(({ run }) => needed.has(run));
      }
      for (const signature of 'abc')
        for (const bug of ['one', undefined]) {
          const shows = (line: TrendLine): boolean =>
            line.bug === bug && line.signatures?.includes(signature) === true;
          expect([left.find(shows), left.findLast(shows)]).toEqual([
            lines.find(shows),
            lines.findLast(shows),
          ]);
        }
    }),
  );
});

test('the pass before a violation stays, and the first undecided run of tonight', () => {
  const verdicts = ['undecided', 'pass', 'pass', 'violation', 'pass', 'undecided', 'undecided'] as const;
  const lines = verdicts.map((verdict, i) => ({
    ...base,
    verdict,
    run: `${i}`,
    night: i > 3 ? 'tonight' : 'before',
  }));
  expect([...evidenceOf(lines, 'tonight')].toSorted()).toEqual(['2', '3', '5']);
});

test('the pass of the last good nightly run stays, although other seeds have passed since', () => {
  const lines = [...'ppvpvpv'].map((letter, i): TrendLine => ({
    ...base,
    verdict: letter === 'p' ? 'pass' : 'violation',
    run: `${i}`,
    night: `T${i >> 1}`,
  }));
  // Run 4 found a violation and has since been deleted. Its night must still not count as the last good night.
  expect([...evidenceOf(lines.toSpliced(4, 1), 'tonight', lines)].toSorted()).toEqual(['1', '2', '6']);
});

test.each(['', '-1', '1.5', '5G', '2h', '1,2', '20,'])('--keep %j is rejected', (text) => {
  expect(() => parseKeep(text)).toThrow('should be a number of runs, an age or a size');
});
