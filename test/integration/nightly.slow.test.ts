import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Searched } from '../../harness/report/trend/trend.ts';
import { ownTemporaryFolder } from '../../harness/support/testing/test-folder.ts';
import { scratch, start } from './labrys.ts';

ownTemporaryFolder();

const correct = 'raft --runtime sim --time 4s --rate 100';
/** The leader is killed repeatedly, so a short run is enough to find the bug. */
const withBug = `${correct} --bug ack-before-commit --nemesis 'kill:leader' --time 20s`;

test('a nightly run executes all tests, expects seeded bugs to be found, and removes passing runs as requested', async () => {
  using folder = scratch();
  const summary = join(folder.path, 'summary.md');
  const results = join(folder.path, 'results');
  const options = ['--seed', '1', '--keep', '0', '--deadline', '2s', '--json', '--results', results];
  const argv = ['nightly', correct, withBug, ...options];
  const { stdout, stderr, code } = await start(argv, { GITHUB_STEP_SUMMARY: summary }).finished;
  const { exitCode, runs } = JSON.parse(stdout) as { exitCode: number; runs: { verdict: string }[] };
  expect([code, exitCode, runs.map(({ verdict }) => verdict)], stderr).toEqual([0, 0, ['pass', 'violation']]);
  expect(readFileSync(join(results, 'junit.xml'), 'utf8')).toContain('tests="2" failures="0" errors="0"');
  expect(readFileSync(summary, 'utf8')).toMatch(/^## ✓ All 2 tests/);
  // The passing run's directory is removed, although its line in `trend.jsonl` remains. The run with the violation is
  // kept.
  const kept = readdirSync(results).filter((name) => name.includes('-raft-'));
  expect(kept).toHaveLength(1);
  expect(readFileSync(join(results, kept[0] ?? '', 'plan.json'), 'utf8')).toMatch(/"deadlineMs": ?2000\b/);
  expect(readFileSync(join(results, 'trend.jsonl'), 'utf8').trim().split('\n')).toHaveLength(2);
  expect(existsSync(join(results, 'index.html'))).toBe(true);
}, 120_000);

test('a test that dies, and a wrong command line, do not stop the nightly run', async () => {
  using folder = scratch();
  const system = join(folder.path, 'system.ts');
  const example = join(import.meta.dirname, '../../examples/toykv/system.ts');
  const dies = "process.kill(process.pid, 'SIGKILL');";
  writeFileSync(system, `export { default } from ${JSON.stringify(example)};\n${dies}\n`);
  const results = join(folder.path, 'results');
  const { code, stdout } = await start(['nightly', system, 'raft --tme 4s', correct, '--results', results])
    .finished;
  expect([code, stdout]).toEqual([3, expect.stringContaining('1 of 3 tests had the expected result')]);
  const xml = readFileSync(join(results, 'junit.xml'), 'utf8');
  expect(xml).toContain('tests="3" failures="0" errors="2"');
  expect(xml).toContain('process was killed by SIGKILL');
  expect(xml).toContain(`name="${correct}"`);
}, 120_000);

test('a nightly run without tests, or with an invalid one, is rejected', async () => {
  using folder = scratch();
  const none = await start(['nightly', '--results', folder.path]).finished;
  expect([none.code, none.stderr]).toEqual([
    64,
    expect.stringMatching(/there are no tests to run\n.*labrys\.config\.ts/),
  ]);
  const wrong = await start(['nightly', 'raft --bug typo --runtime sim', '--results', folder.path]).finished;
  expect([wrong.code, wrong.stderr]).toEqual([
    64,
    expect.stringMatching(/raft --bug typo.*no bug called "typo"/),
  ]);
}, 120_000);

interface Run {
  readonly verdict: string;
  readonly seed: number;
  readonly run: string;
  readonly searched: Searched;
}

async function nightWith(results: string, ...words: readonly string[]) {
  const argv = ['nightly', ...words, '--shrink', '0', '--json', '--results', results];
  const { stdout, stderr, code } = await start(argv).finished;
  const folders = readdirSync(results).filter((name) => existsSync(join(results, name, 'plan.json')));
  return { code, stderr, folders, runs: (JSON.parse(stdout) as { runs: Run[] }).runs };
}

test('with a budget, many seeds are simulated, and only the last pass leaves a directory', async () => {
  using folder = scratch();
  const line = 'raft --runtime sim --nemesis kill:leader --time 6s --rate 100 --seed 100';
  const { code, stderr, runs, folders } = await nightWith(folder.path, line, '--budget', '20s');
  const [{ searched, seed, run }] = runs as [Run];
  expect([code, folders], stderr).toEqual([0, [run]]);
  expect(searched).toMatchObject({ violations: 0, failed: 0 });
  expect(seed).toBeGreaterThanOrEqual(100);
  expect(seed).toBeLessThan(100 + searched.tests);
  expect(searched.elections).toBeGreaterThan(searched.tests);
  expect(searched.faults['kill']).toBeGreaterThanOrEqual(searched.tests);
  expect(searched.states).toBeGreaterThan(2);
}, 120_000);

test('--stop-on-violation ends a search, and the violation appears again alone', async () => {
  using folder = scratch();
  const { code, stderr, runs } = await nightWith(
    folder.path,
    withBug,
    '--budget',
    '1h',
    '--stop-on-violation',
  );
  expect([code, runs[0]?.verdict], stderr).toEqual([0, 'violation']);
  expect(runs[0]?.searched.violations).toBeGreaterThan(0);
}, 120_000);

test('when the budget ends, what hangs is killed, and the nightly run reports exactly what it has judged', async () => {
  using folder = scratch();
  /**
   * Runs `labrys nightly` on a system whose file hangs when it is imported. If `loads` is 1, the first import succeeds
   * and only later ones hang.
   */
  async function night(name: string, loads: 0 | 1, more = '') {
    const [system, results] = [join(folder.path, `${name}.mjs`), join(folder.path, name)];
    writeFileSync(
      system,
      `import { mkdirSync } from 'node:fs';
       export { default } from ${JSON.stringify(join(import.meta.dirname, '../../harness/kit/example/system.ts'))};
       const isFirst = mkdirSync(${JSON.stringify(`${results}-loaded`)}, { recursive: true }) !== undefined;
       if (!isFirst || ${loads} === 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);`,
    );
    const line = `${system} --runtime sim --time 2s --seed 1 ${more}`;
    const { code, stdout } = await start(['nightly', line, '--budget', '20s', '--results', results]).finished;
    return [code, stdout, readdirSync(results).filter((run) => existsSync(join(results, run, 'plan.json')))];
  }
  const nights = [night('none', 0), night('pass', 1), night('violation', 1, '--bug backup-reads')];
  expect(await Promise.all(nights)).toEqual([
    [
      3,
      expect.stringMatching(/has no verdict\n.*budget of 20.0 s ran out before this test had a verdict/),
      [],
    ],
    [0, expect.stringMatching(/^The only test had the expected result\n.*\n +\d+ simulated test/), []],
    [
      3,
      expect.stringMatching(/^1 possible violation.*\n.*To confirm it, run: .*violation\.mjs .*--seed \d+/),
      [],
    ],
  ]);
}, 120_000);

test(
  'a harmless edit does not fix a violation, and removing the bug does',
  { tags: 'exhaustive', timeout: 300_000 },
  async () => {
    using folder = scratch();
    const raft = join(folder.path, 'raft');
    cpSync(join(import.meta.dirname, '../../docker/protocols/raft'), raft, { recursive: true });
    const edit = (file: string, from: string, to: string): void => {
      const code = readFileSync(join(raft, file), 'utf8');
      expect(code).toContain(from);
      writeFileSync(join(raft, file), code.replace(from, to));
    };
    const line = `${raft}/system.ts --runtime sim -w register --nemesis shifting-members --time 10s --nodes 4 --rate 30 --quorum always --seed 2`;
    const night = async (...more: string[]): Promise<string> =>
      (
        await start(['nightly', line, '--shrink', '0', '--results', join(folder.path, 'results'), ...more])
          .finished
      ).stdout;
    const [correctCode, wrongCode] = [" && bug !== 'early-change')", ' && false)'];

    edit('leadership.ts', correctCode, wrongCode);
    expect(await night('--budget', '1h', '--stop-on-violation')).toMatch(/^1 new violation/);
    edit('raft.ts', 'FIRST_ELECTION_MS = 100', 'FIRST_ELECTION_MS = 110');
    expect(await night()).toMatch(/^No new violation, 1 unfixed violation/);
    edit('leadership.ts', wrongCode, correctCode);
    const last = await night();
    expect(last).toMatch(/^1 violation fixed/);
    const numbers = /It took (\d+) tests? to find, and has not appeared in (\d+) tests with new seeds/;
    const [, toFind, fresh] = numbers.exec(last) ?? [];
    expect(Number(fresh)).toBeGreaterThanOrEqual(Math.max(50, 5 * Number(toFind)));
    expect(readFileSync(join(folder.path, 'results/index.html'), 'utf8')).toMatch(numbers);
  },
);

test('a search whose process dies could not run', async () => {
  using folder = scratch();
  const system = join(folder.path, 'system.ts');
  const raft = join(import.meta.dirname, '../../docker/protocols/raft/system.ts');
  // This system file terminates the first process that imports it, which is the nightly run's search worker.
  writeFileSync(
    system,
    `import { mkdirSync } from 'node:fs';
     export { default } from ${JSON.stringify(raft)};
     if (mkdirSync(${JSON.stringify(join(folder.path, 'loaded'))}, { recursive: true })) process.exit(1);`,
  );
  const results = join(folder.path, 'results');
  const { code, runs } = await nightWith(results, `${system} --runtime sim --time 2s`, '--budget', '12s');
  expect([code, runs[0]?.verdict]).toEqual([3, 'could-not-run']);
  expect(readFileSync(join(results, 'junit.xml'), 'utf8')).toContain(
    'but did not fail in the same way on its own',
  );
}, 120_000);
