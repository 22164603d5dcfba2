import { findLaunchers } from './launchers.ts';
import { redirectConsole } from '../support/output.ts';
import { run } from './program.ts';

/** Time for pending output. */
const lingerMs = 1_000;

process.env['LABRYS_DIES_WITH'] = findLaunchers().join(' ');
redirectConsole();
for (const stream of [process.stdout, process.stderr])
  // A reader such as `head` may end early, and a closed terminal answers with EIO. A run must still end in order.
  stream.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE' && error.code !== 'EIO') throw error;
  });
process.exitCode = await run(process.argv.slice(2));
// Exit even if a plug-in or an engine has left a timer or a connection open, but not before the output is written.
if (process.stdout.writableLength + process.stderr.writableLength === 0) process.exit();
setTimeout(() => process.exit(), lingerMs).unref();
