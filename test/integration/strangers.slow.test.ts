import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { trendLine } from '../../harness/report/trend/trend.ts';
import { serveResults } from '../../harness/nightly/serve/server.ts';
import { sampleNames, sampleRuns, type SampleRun } from '../../harness/report/testing/runs.ts';
import { labrysInProcess, scratch } from './labrys.ts';

/** Shortens a sample run to a few annotations and operations, because reporting on a whole run takes longer. */
function shortRun({ plan, result, events }: SampleRun) {
  const annotations = events.filter(({ type }) => type === 'mark').slice(0, 20);
  const others = events.filter(({ type }) => type !== 'mark').slice(0, 60);
  const history = [...annotations, ...others].toSorted((a, b) => a.index - b.index);
  return { plan, result, history, trend: trendLine(plan, result) };
}

function write(results: string, name: string, { plan, result, history }: ReturnType<typeof shortRun>): void {
  mkdirSync(join(results, name), { recursive: true });
  writeFileSync(join(results, name, 'plan.json'), JSON.stringify(plan));
  writeFileSync(join(results, name, 'result.json'), JSON.stringify(result));
  writeFileSync(
    join(results, name, 'history.jsonl'),
    history.map((event) => `${JSON.stringify(event)}\n`).join(''),
  );
}

/**
 * Lists every property and array element in a value, recursively. Each is returned as a pair of its containing object
 * or array and its key.
 */
const positions = (value: unknown): (readonly [object, string])[] =>
  typeof value !== 'object' || value === null
    ? []
    : Object.entries(value).flatMap(([key, item]) => [[value, key] as const, ...positions(item)]);

const strange = fc.oneof(
  fc.constantFrom<unknown>(
    undefined,
    ['n1'],
    '__proto__',
    '../../x',
    'long'.repeat(2000),
    1e308,
    -1,
    '\u0000\u202e<b>',
  ),
  fc.jsonValue({ maxDepth: 2 }),
);

test('one strange value in the files of a run costs at most its own report', async () => {
  const samples = sampleNames.map((name) => shortRun(sampleRuns[name]()));
  await fc.assert(
    fc.property(
      fc.constantFrom(...samples),
      fc.constantFrom('plan', 'result', 'history', 'trend'),
      fc.nat(),
      strange,
      async (sample, file, position, value) => {
        using results = scratch();
        const changed = structuredClone(sample);
        const all = positions(changed[file]);
        const [where, key] = all[position % all.length] ?? [{}, ''];
        Object.assign(where, { [key]: value });
        write(results.path, 'changed', changed);
        write(results.path, 'intact', samples[0]!);
        writeFileSync(join(results.path, 'trend.jsonl'), `${JSON.stringify(changed.trend)}\n`);
        const reported = await labrysInProcess('report', '--results', results.path);
        expect(reported.stderr).not.toContain('bug in Labrys');
        expect(reported.stdout).toContain(`${results.path}/intact/index.html\n${results.path}/index.html\n`);
        expect(reported.code).toBe(existsSync(join(results.path, 'changed/index.html')) ? 0 : 64);
        const listed = await labrysInProcess('list', 'runs', '--results', results.path);
        // Count the rows of the list, ignoring indented continuation lines. A row wraps onto such a line if the
        // temporary directory has a long path.
        expect([listed.code, listed.stdout.split(/\n(?! {44})/).length]).toEqual([0, 3]);
      },
    ),
    { numRuns: Number(process.env['FC_RUNS'] ?? 20) },
  );
});

test('an event whose node is a list is drawn as any other', async () => {
  using results = scratch();
  const run = shortRun(sampleRuns.pass());
  const history = run.history.map((event) => ({ ...event, node: ['n1'] }));
  write(results.path, 'run', { ...run, history: history as unknown as typeof run.history });
  const { code, stderr } = await labrysInProcess('report', 'run', '--results', results.path);
  expect([code, stderr]).toEqual([0, '']);
});

/** Functions that put something unexpected in place of a regular file. */
const kinds: Readonly<Record<string, (path: string) => void>> = {
  'a pipe': (path) => execFileSync('mkfifo', [path]),
  'a folder': (path) => mkdirSync(path),
  'a link': (path) => symlinkSync('/dev/zero', path),
  'a dangling link': (path) => symlinkSync('nowhere', path),
  'a huge file': (path) => (writeFileSync(path, ''), truncateSync(path, 2 ** 33)),
};

const files = [
  'plan.json',
  'result.json',
  'history.jsonl',
  'messages.jsonl',
  'messages.jsonl.gz',
  'status.jsonl',
  'index.html',
  'index.html.part',
  'nodes/n1/times.jsonl',
  'nodes/n1/stdout.log',
];

test.each(Object.entries(kinds))(
  '%s in place of a run’s file neither hangs nor costs other runs',
  async (_, create) => {
    using results = scratch();
    const run = shortRun(sampleRuns.pass());
    write(results.path, 'intact', run);
    for (const file of files) {
      const name = file.replaceAll(/\W/g, '-');
      write(results.path, name, run);
      const path = join(results.path, name, file);
      mkdirSync(dirname(path), { recursive: true });
      rmSync(path, { force: true });
      create(path);
    }
    const reported = await labrysInProcess('report', '--results', results.path);
    expect(reported.stderr).not.toContain('bug in Labrys');
    expect(reported.stdout).toContain(`${results.path}/intact/index.html\n`);
    expect(reported.stdout).toContain(`${results.path}/index.html\n`);
    expect((await labrysInProcess('list', 'runs', '--results', results.path)).code).toBe(0);
    for (const file of ['plan.json', 'history.jsonl']) {
      const folder = join(results.path, file.replaceAll(/\W/g, '-'));
      for (const argv of [
        ['export', folder],
        ['check', folder, '--quiet', '--check-budget', '1s'],
      ])
        expect((await labrysInProcess(...argv, '--results', results.path)).code, argv.join(' ')).not.toBe(70);
    }
    await using server = await serveResults(results.path, 0);
    for (const file of files) {
      const response = await fetch(`${server.url}${file.replaceAll(/\W/g, '-')}/`);
      await response.body?.cancel();
      expect(response.status).toBeGreaterThanOrEqual(200);
    }
  },
);

test('pipes and links in place of the files of a results directory are named, and never written to', async () => {
  using results = scratch();
  write(results.path, 'run', shortRun(sampleRuns.pass()));
  const precious = join(results.path, 'precious');
  writeFileSync(precious, 'precious');
  for (const file of ['trend.jsonl', 'night-1.json']) execFileSync('mkfifo', [join(results.path, file)]);
  const reported = await labrysInProcess('report', '--results', results.path);
  expect(reported.code).toBe(0);
  expect(readFileSync(join(results.path, 'index.html'), 'utf8')).toContain(
    'trend.jsonl is a pipe, not a file',
  );
  for (const file of ['index.html', 'trend.jsonl']) {
    rmSync(join(results.path, file), { force: true });
    symlinkSync(precious, join(results.path, file));
  }
  const refused = await labrysInProcess('report', '--results', results.path);
  expect([refused.code, refused.stderr]).toEqual([
    64,
    expect.stringContaining('index.html is a link, not a file'),
  ]);
  await labrysInProcess('check', join(results.path, 'run'), '--quiet', '--check-budget', '1s');
  expect(readFileSync(precious, 'utf8')).toBe('precious');
});
