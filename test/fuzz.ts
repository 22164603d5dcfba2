/**
 * `npm run fuzz` runs the property tests of the checkers with 16 times as many cases as `npm test -- all`, about
 * a million. Some of them run `labrys check` on files of every format. It prints the seed, the result of each
 * property, and the total number of cases and failures.
 *
 * `FC_RUNS=1000` doubles the number of cases, which take hours on a busy machine. `FC_MINUTES=30` ends after that
 * time, and fails only if a property did. `npm run fuzz -- FILE…` runs some files only. If it is
 * interrupted, run it again with the same seed to continue: as long as the code is the same, tests that have
 * passed are counted and skipped.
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

// Tests that were interrupted are repeated.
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

/** Print the results of properties that have completed since the last call. */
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

/** A hash of the checkers and of the test of formats, including uncommitted changes. */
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
