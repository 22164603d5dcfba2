/** Everything that the command prints. Results go to stdout, progress and errors to stderr. */
import { Console } from 'node:console';
import { syncBuiltinESMExports } from 'node:module';
import { Writable } from 'node:stream';

/** Write text to stdout. With `--json`, the text is one JSON object. */
export const printOut = (text: string): void => void process.stdout.write(withoutCommands(text));

/** Write text to stderr. */
export const printError = (text: string): void => void process.stderr.write(withoutCommands(text));

/**
 * Make `console` write to stderr in this thread, so that a user's file may call `console.log`, and stdout still has only the
 * result.
 */
export function redirectConsole(): void {
  const stdout = new Writable({
    decodeStrings: false,
    write(text: string, _encoding, done) {
      printError(text);
      done();
    },
  });
  Object.assign(console, new Console({ stdout }));
  // For `import { log } from 'node:console'`.
  syncBuiltinESMExports();
}

/**
 * Keeps GitHub from executing lines of a job's output, which may come from nodes and files: it looks for `::` at the start of a
 * line, after spaces as well, and for `##[` anywhere. The escapes are those of JSON, which therefore keeps its values.
 */
function withoutCommands(text: string): string {
  if (process.env['GITHUB_ACTIONS'] !== 'true') return text;
  return text.replaceAll(/^(\s*):(?=:)/gm, String.raw`$1\u003a`).replaceAll('##[', String.raw`#\u0023[`);
}
