import { escapeControls } from 'knossos-js/results';
import { judgeTrace } from '../../judge/judge-trace.ts';
import { parseDuration } from '../../plan/parse.ts';
import { exitCodes } from '../../record/exit-codes.ts';
import type { CheckOptions } from './check-history-file.ts';
import { loadSpecification } from '../../plan/plugins.ts';
import { printOut } from '../../support/output.ts';

/**
 * Checks a trace against a specification, as in `labrys check trace.jsonl --model ./specification.ts`, and returns the
 * exit code.
 */
export async function checkTraceFile(path: string, options: CheckOptions): Promise<number> {
  const { model = '', checkBudget = '60s', json } = options;
  const specification = await loadSpecification(model);
  const seconds = parseDuration(checkBudget, '--check-budget') / 1000;
  const { found, events } = judgeTrace(path, specification, { model, seconds });
  const verdict = found.valid === 'unknown' ? 'undecided' : found.valid ? 'pass' : 'violation';
  const lines = [
    `${path}: ${verdict}`,
    `  checked ${events} events against the ${found.checker}`,
    ...(found.reason === undefined ? [] : [`  reason: ${found.reason}`]),
    ...found.anomalies.map(
      ({ kind, operations, explanation }) =>
        `  ${kind} on line ${(operations.at(-1) ?? 0) + 1}: ${explanation}`,
    ),
  ];
  const result = { schema: 'labrys/check@1', verdict, file: path, model, ...found };
  printOut(`${json ? JSON.stringify(result) : lines.map(escapeControls).join('\n')}\n`);
  return exitCodes[verdict];
}
