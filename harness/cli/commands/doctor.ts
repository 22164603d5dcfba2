import { styleText } from 'node:util';
import type { Diagnosis } from '../../runtime.ts';
import { readConfig } from '../../plan/load-config.ts';
import { printOut } from '../../support/output.ts';
import { command } from '../../support/hints.ts';
import { diagnose, type Faults } from '../../run/diagnose.ts';

/** `labrys doctor`: try out what this machine supports, and say what to install for the rest. */
export async function doctor(options: { json?: boolean; config?: string }): Promise<number> {
  const findings = await diagnose(await readConfig(options.config));
  const { runtimes, faults, leftovers, unseen } = findings;
  if (options.json) {
    printOut(`${JSON.stringify(findings)}\n`);
    return 0;
  }
  for (const [name, lines] of Object.entries(runtimes)) {
    printOut(`${name}\n`);
    for (const line of lines) printOut(formatDiagnosis(line));
    printOut(formatFaults(faults[name] ?? {}));
  }
  for (const line of unseen) printOut(`\nCould not list ${line}\n`);
  const dead = leftovers.filter(({ inUse }) => !inUse);
  if (dead.length > 0) {
    printOut(`\nLeft behind by killed runs:\n${dead.map(({ what }) => `  ${what}\n`).join('')}`);
    printOut(`To remove them: ${command('clean')}\n`);
  }
  return 0;
}

/** Format the supported faults as one line, and the others grouped by reason. Nothing for a runtime that does not work. */
function formatFaults(faults: Faults): string {
  const byReason = Map.groupBy(Object.entries(faults), ([, { works, detail }]) => (works ? '' : detail));
  if (!byReason.has('')) return '';
  return [...byReason]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([reason, some]) => {
      const names = some.map(([name]) => name).join(', ');
      const missing = some[0]?.[1].lacks;
      return formatDiagnosis(
        reason === ''
          ? { what: 'faults', works: true, detail: names }
          : { what: names, works: false, detail: missing ? `need ${missing}, see above` : reason },
      );
    })
    .join('');
}

function formatDiagnosis({ what, works, detail, hint }: Diagnosis): string {
  const glyph = works
    ? styleText('green', '✓', { stream: process.stdout })
    : styleText('red', '✗', { stream: process.stdout });
  return `  ${glyph} ${what}: ${detail}\n${!works && hint !== undefined ? `      ${hint}\n` : ''}`;
}
