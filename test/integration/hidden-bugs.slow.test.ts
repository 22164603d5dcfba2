/** Tests that neither a known problem nor the other tests of a swarm or a night hide a planted bug. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { KnownProblem } from '../../harness/known-problem.ts';
import { readTrend } from '../../harness/report/trend/trend.ts';
import { scratch, start } from './labrys.ts';

const SYSTEM = 'test/integration/hidden-bugs/system.ts --runtime sim';
const KILLS = `${SYSTEM} --nemesis kill:all --quorum always --time 10s`;
const SWARM = `${SYSTEM} --nemesis swarm --time 90s`;
/** Some tests of this swarm have the bug `half-stale`, and the others have `half-invented`. */
const MIXED = `${SWARM} --seed 2`;
const STALE = ['register/linearizable/stale read', 'register/linearizable/lost write'];
const INVENTED = 'register/linearizable/never written';
const LONG = 120_000;

type Known = Omit<KnownProblem, 'reason'>;

/** Runs a command with the seed 1, unless it has its own. */
function run(folder: string, words: readonly string[], bugs: string, known: readonly Known[] = []) {
  const seed = words.includes('--seed') ? [] : ['--seed', '1'];
  const KNOWN = JSON.stringify(known.map((one) => ({ ...one, reason: 'It is listed.' })));
  return start([...words, ...seed, '--results', folder], { PLANTED: bugs, KNOWN }).finished;
}

const overviewIn = (folder: string): string => readFileSync(join(folder, 'index.html'), 'utf8');

test.each<readonly [string, string, Known, string]>([
  ['a violation', 'stale', { signature: STALE }, 'garbage'],
  ['a failure to recover', 'no-recovery', { signature: '*/recovery/no recovery' }, 'garbage'],
])('%s that is known does not hide an answer that cannot be interpreted', async (_, bug, known, other) => {
  using folder = scratch();
  const withBugs = async (bugs: string) =>
    (await run(folder.path, ['test', ...KILLS.split(' ')], bugs, [known])).stdout;
  expect(await withBugs(bug)).toContain('This violation is known.');
  expect(await withBugs(`${bug},${other}`)).toMatch(/Not known \(no verdict\/linearizable\)[^]*"garbage"/);
});

test.each([
  ['an event that the specification lacks', 'unknown-event', 'specification Events'],
  ['a malformed report', 'malformed-report', 'printed reports'],
])('a known failure to recover does not hide %s', async (_, bug, check) => {
  using folder = scratch();
  const known = [{ signature: '*/recovery/no recovery' }];
  const { stdout } = await run(folder.path, ['test', ...KILLS.split(' ')], `no-recovery,${bug}`, known);
  expect(stdout).toContain(`Not known (no verdict/${check})`);
});

const ASSERTION = '*/errors of the system/forbidden error';
const EVENTS = '*/specification Events';

test.each<readonly [string, Known, RegExp]>([
  ['asserts', { signature: ASSERTION }, /This violation is known/],
  ['asserts', { signature: ASSERTION, when: { message: ['failed: 17'] } }, /Not known[^]*failed: 42/],
  ['asserts', { signature: ASSERTION, when: { after: ['kill'] } }, /Not known[^]*failed: 17/],
  ['forbidden-events', { signature: EVENTS }, /This violation is known/],
  ['forbidden-events', { signature: EVENTS, when: { message: ['’s A'] } }, /Not known[^]*’s\s+B/],
])('each violation of the bug %s is compared with %j on its own', async (bug, known, says) => {
  using folder = scratch();
  expect((await run(folder.path, ['test', ...KILLS.split(' ')], bug, [known])).stdout).toMatch(says);
});

test('a known problem does not clear an unfixed bug with the same signature', { timeout: LONG }, async () => {
  using folder = scratch();
  const known = [{ signature: ASSERTION, when: { message: ['failed: 17'] } }];
  for (const seed of ['1', '2']) {
    const words = ['nightly', `${SYSTEM} --nemesis kill:one --time 3s`, '--shrink', '0', '--seed', seed];
    const { code, stdout } = await run(folder.path, words, 'asserts', known);
    expect([code, stdout]).toEqual([1, expect.stringContaining('failed: 42')]);
  }
});

test('JUnit does not blame a known violation for a test that is undecided', async () => {
  using folder = scratch();
  const { code } = await run(folder.path, ['nightly', `${KILLS} --seed 1`], 'stale,garbage', [
    { signature: STALE },
  ]);
  const junit = readFileSync(join(folder.path, 'junit.xml'), 'utf8');
  expect([code, junit.match(/<(failure|error) /g)]).toEqual([2, ['<error ']]);
});

test('a night passes if a test that could not run passes when it is retried', async () => {
  using folder = scratch();
  const words = ['nightly', `${SYSTEM} --nemesis kill --time 2s --seed 1`, '--results', folder.path];
  const { code } = await start(words, { FAILS_ONCE: join(folder.path, 'attempts') }).finished;
  expect([code, readTrend(folder.path).map(({ verdict }) => verdict)]).toEqual([
    0,
    ['could-not-run', 'pass'],
  ]);
});

test('a swarm goes on after a test that is known not to start', { timeout: LONG }, async () => {
  using folder = scratch();
  const known = [{ signature: '*/no verdict/could not run' }];
  const { code, stderr } = await run(
    folder.path,
    ['test', ...SWARM.split(' ')],
    'large-clusters-hang',
    known,
  );
  expect([code, stderr]).toEqual([
    0,
    expect.stringMatching(/a known problem in test [1-5] [^]* in test 6 of 6/),
  ]);
});

test('a swarm does not forgive an event that the specification lacks', { timeout: LONG }, async () => {
  using folder = scratch();
  const words = ['test', ...SWARM.split(' '), '--time', '300s'];
  const { code, stdout, stderr } = await run(folder.path, words, 'rare-unknown-event');
  expect(stderr.match(/^no verdict in test/gm)?.length).toBeLessThanOrEqual(4);
  expect([code, stdout]).toEqual([2, expect.stringMatching(/recorded\s+the\s+action\s+C/)]);
});

test('a night reports bad news from the seeds that confirm a fix', { timeout: LONG }, async () => {
  using folder = scratch();
  const words = ['nightly', `${SYSTEM} --nemesis kill --time 3s`, '--shrink', '0'];
  expect((await run(folder.path, [...words, '--seed', '3'], 'stale')).code).toBe(1);
  const { code, stderr } = await run(folder.path, [...words, '--seed', '4'], 'rare-damage');
  expect(stderr).toMatch(/^[^✗]*more tests[^]*checksum mismatch/);
  expect(code).toBe(2);
});

async function expectBothProblemsInOneRow(...budget: readonly string[]): Promise<void> {
  using folder = scratch();
  const config = join(folder.path, 'labrys.config.mjs');
  const known = [
    { signature: `planted/${INVENTED}`, reason: 'Values are invented.', required: true },
    { signature: 'planted/register/linearizable', reason: 'Reads are stale.' },
  ];
  writeFileSync(config, `export default ${JSON.stringify({ known })};`);
  const words = ['nightly', join(import.meta.dirname, '../..', MIXED), '--config', config, ...budget];
  const results = join(folder.path, 'results');
  const { code, stdout } = await run(results, words, 'half-stale,half-invented');
  expect(code, stdout).toBe(0);
  const [rows = ''] = /id="runs"[^]*?<\/table>/.exec(overviewIn(results)) ?? [];
  expect(rows.match(/data-verdict="[^"]*"/g)).toEqual(['data-verdict="known problem"']);
  expect(rows).toMatch(/<b>\d+ tests: /);
  for (const { reason } of known) expect(rows).toContain(reason);
}

test('a night shows every known problem of a swarm, in one row', { timeout: LONG }, () =>
  expectBothProblemsInOneRow(),
);

test('a night with a budget does so too', { tags: 'exhaustive', timeout: LONG }, () =>
  expectBothProblemsInOneRow('--budget', '40s'),
);

test('a night lists both violations of a swarm, and counts all of its tests', { timeout: LONG }, async () => {
  using folder = scratch();
  const { code, stdout } = await run(
    folder.path,
    ['nightly', MIXED, '--shrink', '0'],
    'half-stale,half-invented',
  );
  expect(code).toBe(1);
  for (const signature of [STALE[0], INVENTED]) expect(stdout).toContain(`  signature  planted/${signature}`);
  expect(overviewIn(folder.path)).toMatch(/Other runs showed planted[^]*6 tests: 6 with a violation/);
});
