import { readFileSync } from 'node:fs';
import { checkTrace, type TraceEvent, type Verdict } from 'knossos-js';
import { escapeControls } from 'knossos-js/results';
import { UsageError } from '../../errors.ts';
import { parseDuration } from '../../plan/parse.ts';
import { exitCodes } from '../../record/exit-codes.ts';
import type { CheckOptions } from '../check-file.ts';
import { eventIn } from '../../run/check-logs.ts';
import { loadSpecification } from '../../plan/plugins.ts';
import { printOut } from '../../support/output.ts';

/** `labrys check trace.jsonl --model ./specification.ts`. Returns the exit code. */
export async function checkTraceFile(path: string, options: CheckOptions): Promise<number> {
  const { model = '', checkBudget = '60s', json } = options;
  const specification = await loadSpecification(model);
  const events = readTrace(path);
  const seconds = parseDuration(checkBudget, '--check-budget') / 1000;
  let found: Verdict;
  try {
    found = checkTrace(specification, events, { seconds });
  } catch (cause) {
    throw new UsageError(`${model}: ${(cause as Error).message}`, { cause });
  }
  const verdict = found.valid === 'unknown' ? 'undecided' : found.valid ? 'pass' : 'violation';
  const lines = [
    `${path}: ${verdict}`,
    `  ${found.checker}, ${events.length} events`,
    ...(found.reason === undefined ? [] : [`  because: ${found.reason}`]),
    ...found.anomalies.map(
      ({ kind, operations, explanation }) =>
        `  ${kind} in line ${(operations.at(-1) ?? 0) + 1}: ${explanation}`,
    ),
  ];
  const result = { schema: 'labrys/check@1', verdict, file: path, model, ...found };
  printOut(`${json ? JSON.stringify(result) : lines.map(escapeControls).join('\n')}\n`);
  return exitCodes[verdict];
}

function readTrace(path: string): TraceEvent[] {
  const text = readFileSync(path === '-' ? 0 : path, 'utf8').trimEnd();
  return (text === '' ? [] : text.split('\n')).map((line, i) => {
    const event = eventIn(line);
    if (typeof event?.['node'] === 'string') return event as TraceEvent;
    throw new UsageError(`${path}:${i + 1}: is no event of a trace`, {
      hint: 'Each line should be like {"node":"n1","action":"Vote","term":3}.',
    });
  });
}
