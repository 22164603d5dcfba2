import { relative } from 'node:path';
import { stripVTControlCharacters, styleText } from 'node:util';
import type { TriedStep } from '../../client.ts';
import { withRuntimeOf } from '../../plan/compose/compose-file.ts';
import { parseOptions } from '../../plan/test-options.ts';
import { tryApplication as stepsOf } from '../../run/try-application.ts';
import { command } from '../../support/hints.ts';
import { printOut } from '../../support/output.ts';
import type { TestFlags } from '../test-command.ts';

/** Implements `labrys try`. The exit code is 0 if every function worked, and 1 otherwise. */
export async function tryApplication(
  system: string,
  { json, workload, options }: TestFlags,
): Promise<number> {
  const steps: TriedStep[] = [];
  for await (const step of stepsOf(system, withRuntimeOf(system, parseOptions({ workload, options })))) {
    steps.push(step);
    if (!json) printOut(describeStep(step));
  }
  const works = steps.every((step) => step.works);
  if (json) printOut(`${JSON.stringify({ works, steps })}\n`);
  else if (works)
    printOut(`\nEverything works without faults. Next: ${command('test', system, '--nemesis', 'swarm')}\n`);
  return works ? 0 : 1;
}

function describeStep({ kind, name, works, detail, at }: TriedStep): string {
  const mark = styleText(works ? 'green' : 'red', works ? '✓' : '✗', { stream: process.stdout });
  const title = kind === 'invariant' ? `“${name}”` : name;
  // The detail may quote a response, which must not be able to control the terminal.
  const text = stripVTControlCharacters(detail).replaceAll(/\p{Cc}/gu, ' ');
  return `${mark} ${title}${text && `: ${text}`}\n${at === undefined ? '' : `    at ${relative('.', at)}\n`}`;
}
