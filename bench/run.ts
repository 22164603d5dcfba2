/**
 * `npm run bench [-- name [arguments]]` runs all benchmarks one after another. Given a name, it runs only the
 * benchmarks whose names contain it, and passes the arguments to them. Each benchmark is a program that fails if a
 * result is wrong.
 */
import { spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { basename, join } from 'node:path';

/** The files in this directory that are not benchmarks. */
const modules = new Set([
  'run.ts',
  'commands.ts',
  'measure.ts',
  'random.ts',
  'history-files.ts',
  'write-lines.ts',
]);
const [selection = '', ...rest] = process.argv.slice(2);
const programs = globSync('*.ts', { cwd: import.meta.dirname })
  .filter((file) => !modules.has(file) && file.includes(selection.replace(/\.ts$/, '')))
  .toSorted();
let failed = programs.length === 0;
for (const program of programs) {
  console.log(`\n── ${basename(program, '.ts')} ──`);
  const path = join(import.meta.dirname, program);
  const { status } = spawnSync(process.execPath, [...process.execArgv, path, ...rest], { stdio: 'inherit' });
  failed ||= status !== 0;
}
process.exitCode = failed ? 1 : 0;
