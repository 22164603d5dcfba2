/**
 * The entry point `knossos-js/cli`. It exports the `knossos-js` command. It also exports the code for the command's
 * options and output, so that `labrys check` can reuse it.
 */
import { printJson } from '../exact-json.ts';
import { parseArguments, USAGE } from './arguments.ts';
import { checkFile } from './check-file.ts';
import { explainError } from './errors.ts';
import { parseOptions } from './options.ts';
import { EXIT_CODES, noticesTo, printCheck } from './output.ts';

export { checkFile, type CheckFileOptions, type FileReport, type FileResult } from './check-file.ts';
export { describeResult } from './describe-result.ts';
export { explainError } from './errors.ts';
export { isTestFolder } from './jepsen-store.ts';
export { listOfModels, TYPE_NAMES, unknownModel } from './model-names.ts';
export { FILE_OPTIONS, parseOptions, type OptionValues } from './options.ts';
export { checkingLine, EXIT_CODES, noticesTo, printCheck } from './output.ts';
export { piecesOf } from './read-contents.ts';

export interface Streams {
  readonly out: (text: string) => void;
  readonly err: (text: string) => void;
}

/** Runs the `knossos-js` command and returns its exit code. */
export async function main(argv: readonly string[], { out, err }: Streams): Promise<number> {
  try {
    const parsed = parseArguments(argv);
    if (!parsed) {
      out(USAGE);
      return 0;
    }
    const { file, values } = parsed;
    const options = { ...parseOptions(values), ...noticesTo(err, 'knossos-js', values) };
    const result = await printCheck(out, values, (printing) => checkFile(file, { ...options, ...printing }));
    return EXIT_CODES[result.report.verdict];
  } catch (error) {
    const reason = explainError(error);
    if (reason === undefined) throw error;
    if (argv.includes('--json'))
      out(`${printJson({ schema: 'labrys/failure@1', verdict: 'could-not-run', reason })}\n`);
    err(`knossos-js: ${reason}\n`);
    return 64;
  }
}
