import { findLaunchers } from '../support/launchers.ts';
import { redirectConsole } from '../support/output.ts';
import { reportError } from './failure.ts';
import { run } from './program.ts';

/** Time for pending output. */
const lingerMs = 1_000;

process.env['LABRYS_DIES_WITH'] = findLaunchers().join(' ');
// The library for completion answers the shell with `console.log`, and loads no file of the user.
if (process.argv[2] !== 'complete') redirectConsole();
for (const stream of [process.stdout, process.stderr])
  // A reader such as `head` may end early, and a closed terminal answers with EIO. A run must still end in order.
  stream.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE' && error.code !== 'EIO') throw error;
  });
const argv = process.argv.slice(2);
// Node would exit with 1, which means a violation.
process.on('uncaughtException', (error) =>
  process.exit(reportError(error, { json: argv.includes('--json') })),
);
process.exitCode = await run(argv);
// Exit even if a plug-in or an engine has left a timer or a connection open, but not before the output is written.
if (process.stdout.writableLength + process.stderr.writableLength === 0) process.exit();
setTimeout(() => process.exit(), lingerMs).unref();
