import type { Anomaly } from './checker.ts';
import { escapeControls } from './escape-controls.ts';
import type { History, Operation } from './history.ts';
import { print } from './linearizable/models/print.ts';

/** The explanation, then one operation a line, up to 40. */
export function describeAnomaly(
  { kind, key, operations, explanation }: Anomaly,
  history?: History,
  countedIn: string = 'events',
): string {
  const title = `  ${escapeControls(`${kind}${key === undefined ? '' : ` on ${key}`}: ${explanation}`)}\n`;
  if (!history) return title;
  const shown = operations
    .slice(0, 40)
    .map((id) => `    ${escapeControls(describeOperation(history.operation(id), countedIn))}\n`);
  const more = operations.length > shown.length ? `    and ${operations.length - shown.length} more\n` : '';
  return `${title}${shown.join('')}${more}`;
}

function describeOperation(
  { id, process, f, input, output, outcome, call, return: returned }: Operation,
  countedIn: string,
): string {
  const argument = input === undefined ? '' : ` ${print(input)}`;
  const result = outcome === 'info' ? ' → ?' : output === undefined ? '' : ` → ${print(output)}`;
  const span = `${countedIn} ${call} to ${returned === Infinity ? '∞' : returned}`;
  return `operation ${id}, client ${process}: ${f}${argument}${result}  (${span})`;
}
