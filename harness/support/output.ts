/**
 * Handles all output of the `labrys` command. Results go to stdout, and progress and errors go to stderr. Secrets are
 * masked in both.
 */
import { Console } from 'node:console';
import { syncBuiltinESMExports } from 'node:module';
import { Writable } from 'node:stream';
import { masked, maskedJson } from './secrets.ts';

/** Writes text to stdout. With `--json`, the text is a single JSON object. */
export function printOut(text: string): void {
  isResult = true;
  try {
    process.stdout.write(withoutCommands(maskedOutput(text)));
  } finally {
    isResult = false;
  }
}

/** True while a result is being written. It has been masked already, in a way that suits JSON. */
let isResult = false;

/** Writes text to stderr. */
export const printError = (text: string): void => void process.stderr.write(withoutCommands(masked(text)));

/** Masks the secrets in a result. If the result is JSON, it stays valid, and its verdict stays readable. */
function maskedOutput(text: string): string {
  const asProse = masked(text);
  if (!/^[[{]/.test(text)) return asProse;
  try {
    JSON.parse(text);
    return maskedJson(text);
  } catch {
    return asProse;
  }
}

/**
 * Redirects `console` to stderr in this thread, so that a user's file can call `console.log` while stdout still
 * contains only the result. It also masks whatever a library writes to the standard streams directly.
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
  // Make the change apply to named imports as well, such as `import { log } from 'node:console'`.
  syncBuiltinESMExports();
  for (const stream of [process.stdout, process.stderr]) {
    const { write } = stream;
    stream.write = (chunk: string | Uint8Array, ...rest: unknown[]) =>
      Reflect.apply(write, stream, [isResult ? chunk : maskedChunk(chunk), ...rest]) as boolean;
  }
}

/** Masks a piece of output. It stays as it is if it has no secret, because it may be binary data. */
function maskedChunk(chunk: string | Uint8Array): string | Uint8Array {
  const text = typeof chunk === 'string' ? chunk : new TextDecoder().decode(chunk);
  const result = masked(text);
  return result === text ? chunk : result;
}

/**
 * Keeps GitHub Actions from interpreting output, which may come from nodes and files, as workflow commands. GitHub
 * looks for `::` at the start of a line, even after spaces, and for `##[` anywhere. These are defused with JSON
 * escapes, so JSON output keeps its values.
 */
function withoutCommands(text: string): string {
  if (process.env['GITHUB_ACTIONS'] !== 'true') return text;
  return text.replaceAll(/^(\s*):(?=:)/gm, String.raw`$1\u003a`).replaceAll('##[', String.raw`#\u0023[`);
}
