#!/usr/bin/env node
/**
 * Starts the command-line program. It runs the compiled code if Labrys is installed as a package, or the sources in a
 * clone of the Labrys repository. This file is plain JavaScript so that even an old version of Node can run it and
 * report that a newer version is required.
 */
import { existsSync } from 'node:fs';
import Module from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));
const isNew = Number.parseInt(process.versions.node) >= 26;
const tooOld = `Node 26 or newer is required, but this is ${process.version}`;

// If Node itself started slowly, the thread in loading.ts will also start late, so print the first line here.
if (
  performance.now() > 1000 &&
  /^(test|demo|errors)$/.test(process.argv[2] ?? '') &&
  !process.argv.includes('--quiet')
)
  console.error(`waiting for Labrys to load (${Math.round(performance.now() / 1000)} s so far)`);

// Bun and Deno report a version of Node too, but they lack its module hooks, on which Labrys depends.
const otherRuntime = ['Bun', 'Deno'].find((name) => name in globalThis);

if (otherRuntime)
  fail(`${otherRuntime} is not supported, so start Labrys with Node 26 or newer, as in \`npx labrys\``);
else if (existsSync(join(root, 'harness/cli/main.ts'))) await startClone();
else if (isNew) {
  const { directory } = Module.enableCompileCache();
  // The variable enables the cache in child processes too.
  if (directory !== undefined) process.env.NODE_COMPILE_CACHE ??= directory;
  await import('../../dist/harness/cli/main.js');
} else fail(tooOld, 'Install it from nodejs.org.');

/**
 * Starts Labrys from the sources in a clone of its repository. Node must run them with the export condition
 * `@labrys/source`. If the current Node is too old, the newer Node that `setup.mjs` installed is used instead.
 */
async function startClone() {
  const node = isNew ? process.execPath : join(root, 'node_modules/.bin/node');
  if (!existsSync(join(root, 'node_modules/.package-lock.json')) || !existsSync(node))
    fail(
      isNew ? 'the dependencies are not installed' : tooOld,
      `To install what is missing, run: node '${join(root, 'scripts/setup.mjs')}'`,
    );
  const condition = '--conditions=@labrys/source';
  const options = [...process.execArgv, process.env.NODE_OPTIONS ?? ''];
  if (!isNew || !options.some((option) => option.includes(condition)))
    return restart(node, [condition, ...process.argv.slice(1)]);
  // Without a cache, Node would compile hundreds of TypeScript files for every command, thread and child process.
  process.env.NODE_COMPILE_CACHE ??= join(root, 'node_modules/.cache/labrys');
  Module.enableCompileCache();
  await import('./main.ts');
}

async function restart(node, argv) {
  if (process.platform !== 'win32') process.execve?.(node, [node, ...argv], process.env);
  // This version of Node cannot replace its own process, so spawn a child instead and forward signals to it.
  const env = { ...process.env, LABRYS_DIES_WITH: String(process.pid) };
  const { spawn } = await import('node:child_process');
  const child = spawn(node, argv, { stdio: 'inherit', env });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill(signal));
  child.on('exit', (code, signal) => process.exit(code ?? (signal === 'SIGINT' ? 130 : 70)));
}

/** Reports an error in the same way as `reportError` in failure.ts, which this version of Node cannot load. */
function fail(reason, hint) {
  if (process.argv.includes('--json'))
    console.log(JSON.stringify({ schema: 'labrys/failure@1', verdict: 'could-not-run', reason, hint }));
  console.error(`labrys: ${reason}.${hint === undefined ? '' : `\n  ${hint}`}`);
  process.exit(3);
}
