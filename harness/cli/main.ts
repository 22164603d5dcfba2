import '../support/source-imports.ts'; // oxlint-disable-line import/no-unassigned-import
import { beginLoading } from './loading.ts';

const argv = process.argv.slice(2);
if (['test', 'demo', 'errors'].includes(argv[0] ?? '') && !argv.includes('--quiet')) beginLoading();
const { isHandledByRun } = await import('../run/unhandled-errors.ts');
const { findLaunchers } = await import('../support/launchers.ts');
const { redirectConsole } = await import('../support/output.ts');
const { reportError } = await import('./failure.ts');
const { run } = await import('./program.ts');

/** How long to wait for pending output to be written before exiting. */
const lingerMs = 1_000;

process.env['LABRYS_DIES_WITH'] = findLaunchers().join(' ');
// Leave the console alone during completion, because the completion library replies to the shell with `console.log`,
// and no user files are loaded.
if (process.argv[2] !== 'complete') redirectConsole();
for (const stream of [process.stdout, process.stderr])
  // Ignore these errors so that a run still shuts down cleanly. EPIPE occurs when a reader such as `head` exits early,
  // and EIO when the terminal is closed.
  stream.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE' && error.code !== 'EIO') throw error;
  });
// Handle uncaught exceptions here, because Node would exit with code 1, which means a violation.
process.on('uncaughtException', (error) => {
  if (!isHandledByRun(error)) process.exit(reportError(error, { json: argv.includes('--json') }));
});
process.exitCode = await run(argv);
// Exit even if a plug-in or a container engine left a timer or a connection open, but let pending output be written
// first.
if (process.stdout.writableLength + process.stderr.writableLength === 0) process.exit();
setTimeout(() => process.exit(), lingerMs).unref();
