/**
 * `npm run fuzz` runs the property tests of the parts `unit`, `slow` and `simulated` with a new seed, and with 16 times
 * as many cases as `npm test -- all`. Some of the tests run `labrys check` on files in every format. It prints the seed,
 * the result of each property, the total numbers of cases and failures, and the command that repeats each failure.
 *
 * - `FC_RUNS=1000` doubles the number of cases, so that the run takes hours on a busy machine.
 * - `FC_SEEDS=30` runs each property with 30 seeds, which are derived from the first one. The other tests in the same
 *   files run once, and Vitest then counts them as skipped.
 * - `FC_MINUTES=30` stops after that time, and the command then fails only if a property failed.
 * - `npm run fuzz -- FILE…` runs only the given files.
 *
 * To continue after an interruption, run the command again with the same seed. As long as the code has not changed,
 * tests that have already passed are counted and skipped.
 */
import { execFileSync, spawn } from 'node:child_process';
import { createHash, randomInt } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TallyEntry } from './property-seed.ts';

const root = join(import.meta.dirname, '..');
const seed = process.env['FC_SEED'] ?? String(randomInt(2 ** 31));
const runs = process.env['FC_RUNS'] ?? '500';
const seeds = process.env['FC_SEEDS'] ?? '1';
const command = `FC_SEED=${seed} FC_SEEDS=${seeds} FC_RUNS=${runs} npm run fuzz`;
const paths = process.argv.slice(2);
const tally = join(root, 'node_modules/.cache/fuzz', `${seed}-${seeds}-${runs}-${codeHash()}.jsonl`);
mkdirSync(join(tally, '..'), { recursive: true });

// Keep only the results of tests that passed, so that interrupted tests run again.
const before = lines();
const passed = new Set(before.flatMap((line) => ('passed' in line ? line.test : [])));
const completed = before.filter(({ test }) => passed.has(test));
writeFileSync(tally, completed.map((line) => `${JSON.stringify(line)}\n`).join(''));

const began = performance.now();
console.log(`Seed ${seed}: ${command} repeats the same cases, or continues after an interruption.`);
if (completed.length > 0) console.log(`Completed before: ${summary()}`);

const vitest = spawn(
  process.execPath,
  [
    join(root, 'node_modules/vitest/vitest.mjs'),
    'run',
    '--project',
    'unit',
    '--project',
    'slow',
    '--project',
    'simulated',
    '--testTimeout',
    '7200000',
    ...(paths.length > 0 ? paths : propertyFiles()),
  ],
  { cwd: root, stdio: 'inherit', env: { ...process.env, FC_SEED: seed, FC_RUNS: runs, FC_TALLY: tally } },
);
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => vitest.kill(signal));
let isTimeUp = false;
const minutesAllowed = Number(process.env['FC_MINUTES'] ?? Infinity);
const limit = Number.isFinite(minutesAllowed)
  ? setTimeout(() => {
      isTimeUp = true;
      vitest.kill('SIGTERM');
    }, minutesAllowed * 60_000)
  : undefined;

let printed = completed.length;
const timer = setInterval(printNew, 1000);
vitest.on('exit', (code) => {
  clearInterval(timer);
  clearTimeout(limit);
  printNew();
  const minutes = ((performance.now() - began) / 60_000).toFixed(1);
  console.log(`\nSeed ${seed}: ${summary()}; this run took ${minutes} minutes`);
  if (isTimeUp) console.log(`The time was up. ${command} continues with the other properties.`);
  for (const [test, [first]] of Map.groupBy(failures(), (line) => line.test))
    console.log(
      `✗ ${test}\n  FC_SEED=${first?.seed} FC_RUNS=${runs} npm run test:unit -- ${test.split(': ')[0]}`,
    );
  process.exitCode = failures().length > 0 ? 1 : isTimeUp ? 0 : (code ?? 1);
});

/** Prints the results of the properties that have completed since the last call. */
function printNew(): void {
  const all = lines();
  for (const line of all.slice(printed)) {
    if ('cases' in line && line.failed) console.log(`✗ seed ${line.seed}  ${line.test}`);
    const cases = 'passed' in line ? casesIn(all.filter(({ test }) => test === line.test)) : 0;
    if (cases > 0) console.log(`✓ ${cases.toLocaleString('en')} cases  ${line.test}`);
  }
  printed = all.length;
}

function summary(): string {
  const results = lines().filter((line) => 'cases' in line);
  const tests = (some: readonly TallyEntry[]): number => new Set(some.map(({ test }) => test)).size;
  const cases = casesIn(results).toLocaleString('en');
  return `${cases} cases of ${tests(results)} properties with ${seeds === '1' ? 'one seed' : `${seeds} seeds`}, ${tests(failures())} failed`;
}

function casesIn(entries: readonly TallyEntry[]): number {
  return entries.reduce((sum, line) => sum + ('cases' in line ? line.cases : 0), 0);
}

function failures(): Extract<TallyEntry, { failed: boolean }>[] {
  return lines().flatMap((line) => ('cases' in line && line.failed ? line : []));
}

function lines(): TallyEntry[] {
  if (!existsSync(tally)) return [];
  return readFileSync(tally, 'utf8')
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line) as TallyEntry);
}

/** Returns the test files that import fast-check, either themselves or through helpers in a directory `testing/`. */
function propertyFiles(): string[] {
  const sources = git('ls-files', '*.test.ts', '*/testing/*.ts')
    .trim()
    .split('\n')
    .map((file) => ({
      file,
      imports: Array.from(
        readFileSync(join(root, file), 'utf8').matchAll(/ from '(.+)';$/gm),
        ([, path = '']) => (path.startsWith('.') ? join(file, '..', path) : path),
      ),
    }));
  const found = new Set(['fast-check']);
  for (const used of found)
    for (const { file, imports } of sources) if (imports.includes(used)) found.add(file);
  return [...found].filter((file) => file.endsWith('.test.ts'));
}

/** Returns a hash of the code, including uncommitted changes. */
function codeHash(): string {
  return createHash('sha256')
    .update(git('rev-parse', 'HEAD^{tree}') + git('diff', 'HEAD'))
    .digest('hex')
    .slice(0, 12);
}

function git(...args: readonly string[]): string {
  return execFileSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 30 });
}
