import { styleText } from 'node:util';
import type { Diagnosis } from '../../runtime.ts';
import { readConfig } from '../../plan/load-config.ts';
import { printOut } from '../../support/output.ts';
import { command } from '../../support/hints.ts';
import { diagnose, type Faults, type Findings } from '../../run/diagnose.ts';
import { openProgressView } from '../progress-view.ts';

/**
 * Implements `labrys doctor`, which tests which runtimes and faults work on this machine. For any that do not, it says
 * what to install.
 */
export async function doctor(options: { json?: boolean; config?: string }): Promise<number> {
  const config = await readConfig(options.config);
  await using view = await openProgressView({ quiet: options.json ?? false });
  const findings = await diagnose(config);
  view.clear();
  printOut(options.json ? `${JSON.stringify(findings)}\n` : describeFindings(findings));
  return 0;
}

/** Formats the findings for the terminal: the usable runtimes first, then the others, then any leftovers. */
export function describeFindings({ runtimes, faults, leftovers, unseen }: Findings): string {
  const isUsable = (name: string): boolean => Object.values(faults[name] ?? {}).some(({ works }) => works);
  const sections = Object.entries(runtimes)
    .toSorted(([a], [b]) => Number(isUsable(b)) - Number(isUsable(a)))
    .map(([name, diagnoses]) => {
      const checks = diagnoses.map(formatDiagnosis).join('');
      if (!isUsable(name)) return `${name}: not available\n${checks}`;
      const own = faults[name] ?? {};
      return `${name}: ready, with ${countFaults(own)}\n${checks}${formatUnsupported(own)}`;
    });
  const abandoned = leftovers.filter(({ inUse }) => !inUse).map(({ what }) => `  ${what}\n`);
  return [
    ...sections,
    ...unseen.map((line) => `Could not list ${line}\n`),
    ...(abandoned.length > 0
      ? [`Left behind by killed runs:\n${abandoned.join('')}To remove them, run: ${command('clean')}\n`]
      : []),
  ].join('\n');
}

function countFaults(faults: Faults): string {
  const all = Object.values(faults);
  const supported = all.filter(({ works }) => works).length;
  return `${supported === all.length ? 'all' : `${supported} of`} ${all.length} faults`;
}

/** Formats the faults that do not work, with one line for each reason. The faults that work are only counted. */
function formatUnsupported(faults: Faults): string {
  const unsupported = Object.entries(faults).filter(([, { works }]) => !works);
  const byReason = Map.groupBy(unsupported, ([, { lacks, detail }]) =>
    lacks === undefined ? detail : `unavailable because the check “${lacks}” failed`,
  );
  return [...byReason]
    .map(([detail, some]) =>
      formatDiagnosis({ what: some.map(([name]) => name).join(', '), works: false, detail }),
    )
    .join('');
}

function formatDiagnosis({ what, works, detail, hint }: Diagnosis): string {
  const glyph = works
    ? styleText('green', '✓', { stream: process.stdout })
    : styleText('red', '✗', { stream: process.stdout });
  return `  ${glyph} ${what}: ${detail}\n${!works && hint !== undefined ? `      ${hint}\n` : ''}`;
}
