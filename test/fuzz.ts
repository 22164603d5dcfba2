/**
 * `npm run fuzz` runs the checkers' property tests with about a million cases, 16 times as many as `npm test -- all`.
 * Some of the tests run `labrys check` on files in every format. It prints the seed, the result of each property, and
 * the total numbers of cases and failures.
 *
 * - `FC_RUNS=1000` doubles the number of cases, so that the run takes hours on a busy machine.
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
const paths = process.argv.slice(2);
const tally = join(root, 'node_modules/.cache/fuzz', `${seed}-${runs}-${codeHash()}.jsonl`);
mkdirSync(join(tally, '..'), { recursive: true });

// Keep only the results of tests that passed, so that interrupted tests run again.
const before = lines();
const passed = new Set(before.flatMap((line) => ('passed' in line ? line.test : [])));
const completed = before.filter(({ test }) => passed.has(test));
writeFileSync(tally, completed.map((line) => `${JSON.stringify(line)}\n`).join(''));

const began = performance.now();
console.log(
  `Seed ${seed}: FC_SEED=${seed} npm run fuzz repeats the same cases, or continues after an interruption.`,
);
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
    ...(paths.length > 0 ? paths : ['checkers', 'test/formats']),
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
  if (isTimeUp)
    console.log(`The time was up. FC_SEED=${seed} npm run fuzz continues with the other properties.`);
  const hasFailed = lines().some((line) => 'cases' in line && line.failed);
  process.exitCode = isTimeUp ? Number(hasFailed) : (code ?? 1);
});

/** Prints the results of the properties that have completed since the last call. */
function printNew(): void {
  for (const line of lines().slice(printed)) {
    printed++;
    if ('cases' in line)
      console.log(`${line.failed ? '✗' : '✓'} ${line.cases.toLocaleString('en')} cases  ${line.test}`);
  }
}

function summary(): string {
  const properties = lines().filter((line) => 'cases' in line);
  const cases = properties.reduce((all, property) => all + property.cases, 0);
  const failed = properties.filter(({ failed }) => failed).length;
  return `${cases.toLocaleString('en')} cases of ${properties.length} properties, ${failed} failed`;
}

function lines(): TallyEntry[] {
  if (!existsSync(tally)) return [];
  return readFileSync(tally, 'utf8')
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line) as TallyEntry);
}

/** Returns a hash of the checkers' code and of the file format tests, including uncommitted changes. */
function codeHash(): string {
  const folders = ['checkers', 'test/formats'];
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 30 });
  return createHash('sha256')
    .update(
      git('rev-parse', ...folders.map((folder) => `HEAD:${folder}`)) + git('diff', 'HEAD', '--', ...folders),
    )
    .digest('hex')
    .slice(0, 12);
}
