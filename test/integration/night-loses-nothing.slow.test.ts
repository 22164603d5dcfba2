import { spawnSync } from 'node:child_process';
import { existsSync, globSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { seeded } from '../../harness/random.ts';
import { ownTemporaryFolder } from '../../harness/support/testing/test-folder.ts';
import { bin, footprint, scratch, start, unless } from './labrys.ts';

ownTemporaryFolder();

/** A system whose nodes do not replicate, so every run with several nodes has a violation. */
const LONELY = `
import { kitClient, kitSystem } from 'labrys/kit/system';
import register from 'labrys/workloads/register';
export default kitSystem({
  name: 'lonely',
  module: new URL(import.meta.url),
  protocol: () => (host) => {
    const values = new Map();
    const write = async (value, key) => void values.set(key, value);
    return {
      start: () => host.report({ role: 'leader' }),
      peer: {},
      client: {
        write,
        read: async (_, key) => values.get(key) ?? null,
        cas: async ([from, to], key) => values.get(key) === from && (await write(to, key), true),
      },
    };
  },
  clients: [kitClient(register)],
});`;

/**
 * Returns the command line of a test of the system without replication. `number` is used as the test's `--rate`, so
 * that we can recognize the test in every file that a nightly run writes.
 */
const lonely = (folder: string, number: number): string =>
  `${join(folder, 'lonely.mjs')} --runtime sim --time 500ms --rate ${number}`;
const correct = 'raft --runtime sim --time 4s --rate 100';

/** Returns the empty string for a missing file. A nightly run may remove an outdated report at any moment. */
function read(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return '';
    throw error;
  }
}
/** Returns the distinct test numbers that appear in a string. A test's number is its `--rate`. */
const numbersIn = (text: string): readonly number[] =>
  [...new Set([...text.matchAll(/--rate (\d{3})/g)].map(([, number]) => Number(number)))]
    .filter((number) => number !== 100)
    .toSorted();

/**
 * Returns the tests that a summary's table lists as new violations. The table also lists tests that could not run,
 * which we ignore.
 */
const newIn = (summary: string): readonly number[] =>
  numbersIn(
    summary
      .split('\n')
      .filter((line) => line.startsWith('| new |'))
      .join('\n'),
  );

/** Returns which tests have a violation, according to each of a nightly run's outputs. */
function violations(folder: string): Readonly<Record<string, readonly number[]>> {
  const results = join(folder, 'results');
  const runs = globSync(join(results, '*/result.json')).filter((path) =>
    read(path).includes('"verdict": "violation"'),
  );
  const lines = read(join(results, 'trend.jsonl'))
    .split('\n')
    .filter((line) => line.includes('"verdict":"violation"'));
  const cases = read(join(results, 'junit.xml')).split('</testcase>');
  const page = read(join(results, 'index.html'));
  return {
    'result.json': numbersIn(runs.map((path) => read(join(dirname(path), 'plan.json'))).join('\n')),
    'trend.jsonl': numbersIn(lines.join('\n')),
    'junit.xml': numbersIn(cases.filter((one) => one.includes('<failure')).join('\n')),
    summary: newIn(read(join(folder, 'summary.md'))),
    notification: newIn(read(join(folder, 'notification.md'))),
    page: [Number(/violations<\/dt>\s*<dd class="bad">(\d+)</.exec(page)?.[1] ?? 0)],
  };
}

const all = (numbers: readonly number[]): Readonly<Record<string, readonly number[]>> => ({
  'result.json': numbers,
  'trend.jsonl': numbers,
  'junit.xml': numbers,
  summary: numbers,
  notification: numbers,
  page: [numbers.length],
});

const options = (folder: string, name = 'notification.md'): readonly string[] => [
  '--results',
  join(folder, 'results'),
  '--on-change',
  `cat > '${join(folder, name)}'`,
];

const summaryIn = (folder: string): Readonly<Record<string, string>> => ({
  GITHUB_STEP_SUMMARY: join(folder, 'summary.md'),
});

/** The reason why this machine cannot mount a small file system, or `undefined` if it can. */
const noTmpfs =
  spawnSync('unshare', ['-rm', 'mount', '-t', 'tmpfs', 'tmpfs', '/tmp']).status === 0
    ? undefined
    : 'this machine does not allow a mount in a namespace';

async function until(isTrue: () => boolean): Promise<void> {
  while (!isTrue()) await new Promise((resolve) => setTimeout(resolve, 20));
}

/** Kills a nightly run together with its current test, as a power failure would. */
function killAll(pid: number): void {
  const children = read(`/proc/${pid}/task/${pid}/children`).trim().split(' ').filter(Boolean);
  // Some of the processes may already have exited.
  spawnSync('sh', ['-c', 'kill -KILL "$@"', 'sh', String(pid), ...children]);
}
const killNight = (pid: number): void => void process.kill(pid, 'SIGKILL');

/** Returns a process and all its descendants, with parents before their children. */
function familyOf(pid: string): readonly string[] {
  try {
    return [pid, ...read(`/proc/${pid}/task/${pid}/children`).split(' ').filter(Boolean).flatMap(familyOf)];
  } catch {
    // The process has just exited.
    return [];
  }
}

/**
 * Pauses a nightly run and its tests while `look` inspects their files. These are the files that a SIGKILL at this
 * moment would leave behind.
 */
function whileStopped<T>(pid: number, look: () => T): T {
  const family = familyOf(String(pid));
  const signal = (name: NodeJS.Signals): void => {
    for (const member of family)
      try {
        process.kill(Number(member), name);
      } catch {
        // The process has just exited.
      }
  };
  signal('SIGSTOP');
  try {
    return look();
  } finally {
    signal('SIGCONT');
  }
}

/** Asserts that every recorded violation appears in all the reports that have been written so far. */
function expectAgreement(folder: string): void {
  const exists = (name: string): boolean => existsSync(join(folder, 'results', name));
  const found = violations(folder);
  const recorded = found['trend.jsonl'] ?? [];
  expect(recorded).toEqual(expect.arrayContaining([...(found['result.json'] ?? [])]));
  if (exists('junit.xml')) expect(found['junit.xml']).toEqual(recorded);
  if (exists('index.html')) expect(found['page']).toEqual([recorded.length]);
}

/** The number of kills to test. Each kill needs a separate nightly run. */
const KILLS = Number(process.env['LABRYS_TEST_KILLS'] ?? 3);

const setUp = (path: string): void => writeFileSync(join(path, 'lonely.mjs'), LONELY);

describe('a nightly run never loses a violation', () => {
  test(
    'killed at any moment: the next one reports what it has found',
    { tags: 'exhaustive', timeout: 300_000 },
    async () => {
      using folder = scratch();
      const { path } = folder;
      setUp(path);
      const results = join(path, 'results');
      const runOf = (number: number): string | undefined =>
        globSync(join(results, '*/plan.json')).find((file) => read(file).includes(`--rate ${number}`));
      const hasRun = (number: number): boolean => runOf(number) !== undefined;
      const hasResult = (number: number): boolean =>
        existsSync(join(dirname(runOf(number) ?? 'none'), 'result.json'));
      const isIn = (name: 'trend.jsonl' | 'junit.xml') => (number: number) =>
        violations(path)[name]?.includes(number) === true;
      /**
       * Each entry gives a condition, and a function that kills the nightly run as soon as the condition becomes true.
       * With the last entry, the kill arrives while the violation is being shrunk.
       */
      const moments = [
        [hasRun, killNight],
        [hasResult, killAll],
        [isIn('trend.jsonl'), killNight],
        [isIn('junit.xml'), killAll],
      ] as const;
      for (const [i, [isNow, kill]] of moments.entries()) {
        const night = start(['nightly', lonely(path, 101 + i), ...options(path)]);
        await until(() => isNow(101 + i));
        kill(night.process.pid as number);
        await night.finished;
      }
      // A test exits on its own when its nightly run is killed.
      await until(() => footprint(results).every((one) => !one.startsWith('process')));
      expect(read(join(path, 'notification.md'))).toBe('');
      const last = await start(['nightly', correct, ...options(path)], summaryIn(path)).finished;
      const found = violations(path);
      expect(found['result.json']).toEqual(expect.arrayContaining([102, 103, 104]));
      expect(found, last.stderr).toEqual(all(found['result.json'] ?? []));
      expect(last.code).toBe(1);
    },
  );

  test(
    'stopped at a hundred random moments and more, every report that exists has every recorded violation',
    { tags: 'exhaustive', timeout: 300_000 },
    async () => {
      using folder = scratch();
      const { path } = folder;
      setUp(path);
      const tests = [101, 102].map((number) => `${lonely(path, number)} --seed 1`);
      const night = start(['nightly', correct, ...tests, ...options(path)]);
      const random = seeded(1);
      let [moments, isOver] = [0, false];
      void night.finished.then(() => (isOver = true));
      for (; !isOver; moments++) {
        whileStopped(night.process.pid as number, () => expectAgreement(path));
        await new Promise((resolve) => setTimeout(resolve, random.below(40)));
      }
      expect([moments >= 100, violations(path)['junit.xml']]).toEqual([true, [101, 102]]);
    },
  );

  test(
    `killed at ${KILLS} random moments, with its test or alone: so has every report that is left`,
    { tags: 'exhaustive', timeout: KILLS * 100_000 },
    async () => {
      /** Starts a nightly run, kills it after `ms` milliseconds, and returns its exit code. */
      async function nightKilledAfter(ms: number, kill: (pid: number) => void): Promise<number | null> {
        using folder = scratch();
        const { path } = folder;
        setUp(path);
        const night = start(['nightly', `${lonely(path, 101)} --seed 1`, ...options(path)]);
        const timer = setTimeout(() => kill(night.process.pid as number), ms);
        night.process.once('exit', () => clearTimeout(timer));
        const { code } = await night.finished;
        const results = join(path, 'results');
        await until(
          () => !existsSync(results) || footprint(results).every((one) => !one.startsWith('process')),
        );
        expectAgreement(path);
        return code;
      }
      const began = performance.now();
      expect(await nightKilledAfter(300_000, killAll)).toBe(1);
      const whole = performance.now() - began;
      const random = seeded(1);
      // Divide the duration of a nightly run into equal intervals. For each interval, start a run and kill it at a
      // random moment within that interval.
      for (let part = 0; part < KILLS; part++)
        await nightKilledAfter(
          (whole * (part + random.below(100) / 100)) / KILLS,
          part % 2 ? killNight : killAll,
        );
    },
  );

  /**
   * Creates the files of a run that was killed after its violation was announced, but before it was judged. Returns the
   * run's directory.
   */
  async function interruptedRun(path: string, workload?: object): Promise<string> {
    setUp(path);
    await start(['nightly', lonely(path, 101), ...options(path)]).finished;
    const results = join(path, 'results');
    const [planFile] = globSync(join(results, '*/plan.json')).toSorted();
    const run = dirname(planFile as string);
    for (const other of globSync(join(results, '*'))) if (other !== run) rmSync(other, { recursive: true });
    rmSync(join(run, 'result.json'));
    writeFileSync(join(run, 'run.log'), '{"message":"violation"}\n');
    const plan = JSON.parse(read(planFile as string)) as { readonly workload: object };
    writeFileSync(
      planFile as string,
      JSON.stringify({ ...plan, workload: { ...plan.workload, ...workload } }),
    );
    return run;
  }

  test('the next nightly run judges a run that had announced a violation', async () => {
    using folder = scratch();
    const run = await interruptedRun(folder.path);
    const { code } = await start(['nightly', correct, ...options(folder.path)]).finished;
    expect(read(join(run, 'result.json'))).toContain('"verdict": "violation"');
    expect(code).toBe(1);
  });

  test('it loads no workload from outside of the project for a run that had announced one', async () => {
    using folder = scratch();
    const [name, trace] = [join(folder.path, 'foreign.mjs'), join(folder.path, 'loaded')];
    writeFileSync(name, `(await import('node:fs')).writeFileSync(${JSON.stringify(trace)}, '');`);
    await interruptedRun(folder.path, { name });
    await start(['nightly', correct, ...options(folder.path)]).finished;
    expect(existsSync(trace)).toBe(false);
  });

  test('a test that hangs while it loads its system ends when its nightly run is killed', async () => {
    using folder = scratch();
    const [system, loading] = [join(folder.path, 'hangs.mjs'), join(folder.path, 'loading')];
    writeFileSync(
      system,
      `(await import('node:fs')).writeFileSync('${loading}', String(process.pid)); for (;;);`,
    );
    const night = start(['nightly', `${system} --runtime sim`, ...options(folder.path)]);
    await until(() => read(loading) !== '');
    killNight(night.process.pid as number);
    // A process that has exited has no command line.
    const command = (): string => read(`/proc/${read(loading)}/cmdline`);
    try {
      await expect.poll(command, { timeout: 60_000 }).toBe('');
    } finally {
      if (command() !== '') process.kill(Number(read(loading)), 'SIGKILL');
    }
  }, 120_000);

  test('terminated while a violation is shrunk: it reports it', async () => {
    using folder = scratch();
    const { path } = folder;
    setUp(path);
    const night = start(['nightly', lonely(path, 101), correct, ...options(path)], summaryIn(path));
    await until(() => violations(path)['junit.xml']?.includes(101) === true);
    night.process.kill('SIGTERM');
    const { code, stderr } = await night.finished;
    expect([code, violations(path)], stderr).toEqual([1, all([101])]);
  }, 300_000);

  test(
    'two at once in one directory: each has its own exit code, and the page and junit.xml have both',
    { tags: 'exhaustive', timeout: 300_000 },
    async () => {
      using folder = scratch();
      const { path } = folder;
      setUp(path);
      const other = start(['nightly', correct, ...options(path, 'other.md')]);
      const codes = [
        (await start(['nightly', lonely(path, 101), ...options(path)], summaryIn(path)).finished).code,
        (await other.finished).code,
      ];
      expect([codes, read(join(path, 'other.md')), violations(path)]).toEqual([[1, 0], '', all([101])]);
      expect(read(join(path, 'results/junit.xml'))).toContain('tests="2" failures="1" errors="0"');
    },
  );

  test.skipIf(noTmpfs)(
    unless(noTmpfs, 'with a full disk: it costs tests, and nothing that was found'),
    { tags: 'exhaustive', timeout: 300_000 },
    async () => {
      using folder = scratch();
      const { path } = folder;
      setUp(path);
      const results = join(path, 'results');
      mkdirSync(results);
      const tests = [101, 102, 103].map((number) => lonely(path, number));
      // The script copies the files, because the tmpfs disappears together with the namespace.
      const script =
        'mount -t tmpfs -o size=500k tmpfs "$0" && { "$@"; code=$?; cp -r "$0" "$0-kept"; exit $code; }';
      const argv = [
        'sh',
        '-c',
        script,
        results,
        process.execPath,
        bin,
        'nightly',
        ...tests,
        ...options(path),
      ];
      const { status, stderr } = spawnSync('unshare', ['-rm', ...argv], {
        encoding: 'utf8',
        env: { ...process.env, ...summaryIn(path) },
      });
      rmSync(results, { recursive: true });
      renameSync(`${results}-kept`, results);
      const found = violations(path);
      // The disk may fill up just before a run writes its result.json. Its violation is still reported everywhere else.
      const numbers = [
        ...new Set([found['result.json'] ?? [], found['trend.jsonl'] ?? []].flat()),
      ].toSorted();
      expect([status, { ...found, 'result.json': numbers }], stderr).toEqual([1, all(numbers)]);
      // This confirms that the disk was full, since it has room for at most two reports.
      expect(globSync(join(results, '*/index.html')).length).toBeLessThan(tests.length);
      expect(read(join(results, 'junit.xml'))).toContain('tests="3"');
    },
  );
});

test.skipIf(noTmpfs).each(['40k', '160k', '400k'])(
  unless(noTmpfs, 'a test with a violation exits with 1, although a disk of %s fills'),
  (size) => {
    using folder = scratch();
    setUp(folder.path);
    const results = join(folder.path, 'results');
    mkdirSync(results);
    const command = [bin, 'test', join(folder.path, 'lonely.mjs'), '--runtime', 'sim', '--time', '3s'];
    const script = `mount -t tmpfs -o size=${size} tmpfs "$0" && "$@" --results "$0"`;
    const argv = ['-rm', 'sh', '-c', script, results, process.execPath, ...command];
    const { status, stdout, stderr } = spawnSync('unshare', argv, { encoding: 'utf8' });
    expect([status, stdout], stderr).toEqual([1, expect.stringContaining('✗ lonely')]);
  },
  120_000,
);
