import { styleText } from 'node:util';
import type { Plan } from '../plan/plan.ts';
import type { Result } from '../record/result.ts';
import { verdictBlock } from '../report/terminal.ts';
import { displayPath } from '../support/source-location.ts';
import { printOut } from '../support/output.ts';

/** Print the result to stdout: as text, or as one JSON object. */
export function printResult(
  plan: Plan,
  result: Result,
  folder: string,
  options: { readonly json?: boolean },
): void {
  if (options.json) {
    printOut(`${JSON.stringify(result)}\n`);
    return;
  }
  const { stdout } = process;
  const block = verdictBlock(plan, result, {
    // As Node decides it, which respects FORCE_COLOR and NO_COLOR.
    colour: styleText('red', '.', { stream: stdout }) !== '.',
    width: stdout.columns ?? 100,
    folder: displayPath(folder),
  });
  printOut(`${block.trimEnd()}\n`);
}
