import { cacheCompiledCode } from '../support/compile-cache.ts';
import { enterNamespace } from '../provision/local/enter-namespace.ts';
import { adaptToProject } from '../support/adapt-to-project.ts';
import { withoutCommands } from './for-github.ts';
import { findLaunchers } from './launchers.ts';

/** Time for pending output. */
const lingerMs = 1_000;

cacheCompiledCode();
process.env['LABRYS_DIES_WITH'] = findLaunchers().join(' ');
const argv = process.argv.slice(2);
// A local run restarts this program in a new namespace. Doing so first saves loading the rest twice, 80 ms.
if (/^(test|errors)$/.test(argv[0] ?? '') && !argv.some((word) => /^(--runtime|--help|-h)\b/.test(word)))
  try {
    enterNamespace();
  } catch {
    // The command tries again, and reports the reason.
  }
for (const stream of [process.stdout, process.stderr]) {
  // A reader such as `head` may end early, and a closed terminal answers with EIO. A run must still end in order.
  stream.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE' && error.code !== 'EIO') throw error;
  });
  const write = stream.write.bind(stream) as (...given: readonly unknown[]) => boolean;
  stream.write = (chunk: unknown, ...rest: readonly unknown[]) =>
    write(typeof chunk === 'string' ? withoutCommands(adaptToProject(chunk)) : chunk, ...rest);
}
const { run } = await import('./program.ts');
process.exitCode = await run(argv);
// Exit even if a plug-in or an engine has left a timer or a connection open, but not before the output is written.
if (process.stdout.writableLength + process.stderr.writableLength === 0) process.exit();
setTimeout(() => process.exit(), lingerMs).unref();
