#!/usr/bin/env node
/**
 * Starts the command line: the compiled one of the installed package, or the sources of a clone. A clone starts the Node that
 * `setup.mjs` has installed if the current one is too old. Plain JavaScript, so that an old Node can report what is missing.
 */

// An `import` of these modules takes 15 ms longer, but Node 20.15 and older have nothing else.
const load = (name) => process.getBuiltinModule?.(name) ?? import(name);
const { existsSync } = await load('node:fs');
const { fileURLToPath } = await load('node:url');

const main = fileURLToPath(new URL('main.ts', import.meta.url));
const root = fileURLToPath(new URL('../../', import.meta.url));
const condition = '--conditions=@labrys/source';
const [major, minor] = process.versions.node.split('.').map(Number);
const isNew = major >= 24;
const node = isNew ? process.execPath : `${root}node_modules/.bin/node`;
const isAsked = [...process.execArgv, process.env.NODE_OPTIONS ?? ''].some((option) =>
  option.includes(condition),
);
/**
 * With the compile cache from the beginning, Node need not load what compiles TypeScript, which saves 80 ms. `compile-cache.ts`
 * removes the variable, so that programs which `labrys` starts do not use it.
 */
const environment = { NODE_COMPILE_CACHE: `${root}node_modules/.cache/labrys`, ...process.env };
/** With the collector's flags that `labrys.sh` has chosen. */
const flags = process.execArgv.filter((flag) => /^--(initial-old-space-size|single-threaded-gc)/.test(flag));
const words = [...flags, condition, main, ...process.argv.slice(2)];

if (!existsSync(main)) {
  // Since 22.18, Node runs TypeScript files, such as the user's system.
  if (major > 22 || (major === 22 && minor >= 18)) {
    await import('../../dist/harness/cli/main.js');
  } else {
    console.error(
      `labrys: it needs Node 22.18 or newer, and this is ${process.version}.\n  Install a newer one from nodejs.org.`,
    );
    process.exit(3);
  }
} else if (!existsSync(`${root}node_modules/.package-lock.json`) || !existsSync(node)) {
  const missing = isNew
    ? 'its dependencies are not installed'
    : `it needs Node 24 or newer, and this is ${process.version}`;
  console.error(
    `labrys: ${missing}.\n  Run: node '${root}scripts/setup.mjs', which installs what is missing`,
  );
  process.exit(3);
} else if (isNew && isAsked) {
  await import(main);
} else if (process.execve) {
  process.execve(node, [node, ...words], environment);
} else {
  // This version of Node cannot replace its process. Signals to it are meant for the one that it starts.
  const env = { ...environment, LABRYS_DIES_WITH: String(process.pid) };
  const { spawn } = await import('node:child_process');
  const child = spawn(node, words, { stdio: 'inherit', env });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill(signal));
  child.on('exit', (code, signal) => process.exit(code ?? (signal === 'SIGINT' ? 130 : 70)));
}
