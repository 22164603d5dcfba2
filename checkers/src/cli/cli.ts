import { printJson } from '../exact-json.ts';
import { checkFile } from './check-file.ts';
import { describeResult } from './describe-result.ts';
import { explainError } from './errors.ts';
import { parseArguments, USAGE } from './options.ts';

export { checkFile, type CheckFileOptions, type FileReport, type FileResult } from './check-file.ts';

export { describeResult } from './describe-result.ts';
export { explainError } from './errors.ts';
export { isTestFolder } from './jepsen-store.ts';
export { piecesOf } from './read-contents.ts';
export { parseOptions, type OptionValues } from './options.ts';

export interface Streams {
  readonly out: (text: string) => void;
  readonly err: (text: string) => void;
}

const EXIT_CODES = { valid: 0, violation: 1, undecided: 2 } as const;

/** The command `knossos-js`. Returns the exit code. */
export async function main(argv: readonly string[], { out, err }: Streams): Promise<number> {
  try {
    const parsed = parseArguments(argv);
    if (!parsed) {
      out(USAGE);
      return 0;
    }
    const { file, json, options } = parsed;
    const result = await checkFile(file, {
      ...options,
      onWarning: (message) => err(`knossos-js: ${message}\n`),
    });
    out(json ? `${printJson(result.report)}\n` : describeResult(result));
    return EXIT_CODES[result.report.verdict];
  } catch (error) {
    const message = explainError(error, 'knossos-js');
    if (message === undefined) throw error;
    err(`knossos-js: ${message}\n`);
    return 64;
  }
}
