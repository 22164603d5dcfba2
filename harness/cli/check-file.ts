import { descriptionOf } from 'knossos-js/authoring';
import {
  checkFile,
  describeResult,
  explainError,
  parseOptions,
  type FileResult,
  type OptionValues,
} from 'knossos-js/cli';
import { escapeControls, printJson } from 'knossos-js/results';
import { UsageError } from '../errors.ts';
import { checkingLine } from '../run/check-progress.ts';
import { withDecisiveAppends } from '../judge/decisive-appends.ts';
import { parseDuration } from '../plan/parse.ts';
import { quoted } from '../support/shell-words.ts';
import * as ruleCheckers from '../../workloads/rules/index.ts';
import { exitCodes } from '../record/exit-codes.ts';
import { printError, printOut } from '../support/output.ts';

export interface CheckOptions extends OptionValues {
  /** For a recorded run: its workload, instead of the one that its plan names. */
  readonly workload?: string;
  readonly checkBudget?: string;
  readonly results?: string;
  readonly json?: boolean;
  readonly quiet?: boolean;
}

const verdicts = { valid: 'pass', violation: 'violation', undecided: 'undecided' } as const;

/** The checkers of `labrys/rules`, by their names for `--model`. */
const rules = new Map(Object.values(ruleCheckers).map((make) => [descriptionOf(make()).id, make]));

/** `labrys check` of a history file that another tool recorded. Returns the exit code. */
export async function checkHistoryFile(path: string, options: CheckOptions): Promise<number> {
  const { checkBudget, json } = options;
  const print = (result: object): void => printOut(`${printJson({ schema: 'labrys/check@1', ...result })}\n`);
  const seconds = checkBudget === undefined ? undefined : parseDuration(checkBudget, '--check-budget') / 1000;
  const rule = rules.get(options.model ?? '');
  const began = Date.now();
  try {
    const result = await checkFile(path, {
      ...parseOptions(options, [...rules.keys()]),
      checker: rule?.(),
      seconds,
      ...(!options.quiet && {
        onProgress: (checked, limit) => printError(`${checkingLine(checked, limit)}\n`),
      }),
      onWarning: (message) => printError(`labrys: ${message}\n`),
    });
    const verdict = verdicts[result.report.verdict];
    if (json) print({ ...result.report, verdict });
    else {
      const { history } = result;
      const anomalies = result.report.anomalies.map((one) =>
        history ? withDecisiveAppends(one, history) : one,
      );
      printOut(describeResult({ ...result, report: { ...result.report, anomalies } }));
      await report(result, options, Date.now() - began);
    }
    return exitCodes[verdict];
  } catch (error) {
    const message = explainError(error, 'labrys check');
    if (message === undefined) throw error;
    const [reason = message, hint] = message.split('\n');
    throw new UsageError(reason, { hint, cause: error });
  }
}

/**
 * Write the report, and print its path. An error does not affect the verdict, which has been printed. Its modules are
 * loaded only now, because that takes 20 ms.
 */
async function report(
  result: FileResult,
  { results = 'results' }: CheckOptions,
  checkMs: number,
): Promise<void> {
  try {
    const { writeFileReport } = await import('./file-report.ts');
    const command = `npx labrys check ${process.argv.slice(3).map(quoted).join(' ')}`;
    const path = writeFileReport(result, { results, command, checkMs });
    printOut(`\n  report  ${escapeControls(path)}\n`);
  } catch (error) {
    printError(`labrys: the report could not be written: ${escapeControls((error as Error).message)}\n`);
  }
}
