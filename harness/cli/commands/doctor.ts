import { styleText } from 'node:util';
import type { Config } from '../../config.ts';
import type { Diagnosis } from '../../runtime.ts';
import { allFaults, supportOf, type Support } from '../../plan/fault-support.ts';
import { readConfig } from '../../plan/load-config.ts';
import { allMaintenance, allRuntimes } from '../../plan/select-runtime.ts';
import { leftovers } from './clean.ts';
import { printOut } from '../../support/output.ts';
import { command } from '../../support/hints.ts';

/** `labrys doctor`: try out what this machine supports, and say what to install for the rest. */
export async function doctor(options: { json?: boolean; config?: string }): Promise<number> {
  const runtimes: Record<string, readonly Diagnosis[]> = {};
  const config = await readConfig(options.config);
  for (const { name, maintenance } of await allMaintenance(config))
    runtimes[name] = await maintenance.diagnose();
  const faults = await supportByRuntime(runtimes, config);
  const { found, unseen } = await leftovers(options.config);
  const remains = found.map(({ what, run, inUse }) => ({ what, run, inUse }));
  if (options.json) {
    printOut(`${JSON.stringify({ runtimes, faults, leftovers: remains, unseen })}\n`);
    return 0;
  }
  for (const [name, lines] of Object.entries(runtimes)) {
    printOut(`${name}\n`);
    for (const line of lines) printOut(formatDiagnosis(line));
    printOut(formatFaults(faults[name] ?? {}, lines));
  }
  for (const line of unseen) printOut(`\nCould not list ${line}\n`);
  const dead = remains.filter(({ inUse }) => !inUse);
  if (dead.length > 0) {
    printOut(`\nLeft behind by killed runs:\n${dead.map(({ what }) => `  ${what}\n`).join('')}`);
    printOut(`To remove them: ${command('clean')}\n`);
  }
  return 0;
}

type Faults = Readonly<Record<string, Support>>;

/** For each runtime and fault, whether it is supported according to the diagnoses. */
async function supportByRuntime(
  tried: Readonly<Record<string, readonly Diagnosis[]>>,
  config: Config,
): Promise<Readonly<Record<string, Faults>>> {
  const faults = await allFaults();
  const on = (await allRuntimes(config)).map((runtime) => [
    runtime.name,
    Object.fromEntries(faults.map((fault) => [fault.name, supportOf(fault, runtime, tried[runtime.name])])),
  ]);
  return Object.fromEntries(on) as Record<string, Faults>;
}

/** Format the supported faults as one line, and the others grouped by reason. Nothing for a runtime that does not work. */
function formatFaults(faults: Faults, diagnoses: readonly Diagnosis[]): string {
  const byReason = Map.groupBy(Object.entries(faults), ([, { works, detail }]) => (works ? '' : detail));
  if (!byReason.has('')) return '';
  return [...byReason]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([reason, some]) => {
      const names = some.map(([name]) => name).join(', ');
      const missing = diagnoses.find(({ what, works }) => !works && reason.startsWith(`${what}: `));
      return formatDiagnosis(
        reason === ''
          ? { what: 'faults', works: true, detail: names }
          : { what: names, works: false, detail: missing ? `need ${missing.what}, see above` : reason },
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
