import type { FoundCatalog } from './bug-catalogs.ts';
import type { TrialResult } from './trials.ts';

const INTRODUCTION = `# Seeded bugs

A seeded bug is a deliberate mistake that can be switched on in one of Labrys' protocol implementations. Labrys must find every bug below, and it must never report a violation for a correct system.
\`npm run calibrate\` checks both requirements and generates this page.

Each bug is tested in a series of runs with consecutive seeds, and the *found* column shows how many of those runs reported a violation. The *options* column shows the options of the first run that found
the bug. A row named \`correct\` counts the false positives when the system runs without any bug. The system's \`seeded-bugs.ts\` file lists the tests that such a row runs.
Most rows for real products were measured with an earlier version of Labrys, which scheduled faults differently.
`;

const PROTOCOLS = `
## Protocols

Seeded bugs are mistakes that real implementations have made; \`npx labrys list SYSTEM\` describes them. If a name in the *bug* column is not in code font, it refers to a flaw in the
protocol itself, which you can reproduce without the \`--bug\` option.

\`\`\`
npx labrys test SYSTEM --runtime sim --bug BUG OPTIONS
\`\`\`
`;

const PRODUCTS = `
## Real products

Real products have no seeded bugs, so Labrys instead tests configurations that are documented to give weaker guarantees. \`npm run calibrate -- --products\` runs these tests on real nodes, where
the seed does not determine the order of messages, so your results may differ.

\`\`\`
npx labrys test SYSTEM OPTIONS
\`\`\`
`;

/**
 * Returns the contents of docs/results/seeded-bugs.md, with a row for every bug in the catalogs that has been run. A
 * bug that does not appear in `results` keeps its row from the `previous` page.
 */
export function seededBugsPage(
  catalogs: readonly FoundCatalog[],
  results: readonly TrialResult[],
  previous: string,
): string {
  const earlier = previous.split('\n');
  const rowsOf = ({ protocol, catalog: { bugs, flaws = {} } }: FoundCatalog): readonly string[] =>
    [...Object.keys(bugs), ...Object.keys(flaws), 'correct'].flatMap((what) => {
      const start = `| ${protocol} | ${Object.hasOwn(bugs, what) ? `\`${what}\`` : what} |`;
      const own = results.filter((one) => one.protocol === protocol && one.what === what);
      return own.length > 0
        ? `${start} ${cells(own)} |`
        : (earlier.find((row) => row.startsWith(start)) ?? []);
    });
  const table = (ofProducts: boolean): string =>
    [
      '\n| system | bug | found | anomaly | options |',
      '|---|---|---|---|---|',
      ...catalogs.filter(({ isProduct }) => isProduct === ofProducts).flatMap(rowsOf),
      '',
    ].join('\n');
  return INTRODUCTION + PROTOCOLS + table(false) + PRODUCTS + table(true);
}

/**
 * Returns the last three cells of a row in the table.
 *
 * @param results the result of reproducing one bug, or the results of all trials of a correct system
 */
function cells(results: readonly TrialResult[]): string {
  const sum = (field: 'found' | 'runs'): number => results.reduce((total, one) => total + one[field], 0);
  const { role, kinds, options } = results[0] as TrialResult;
  const versions = new Set(results.flatMap((one) => one.versions));
  const last =
    role !== 'clean' ? `\`${options}\`` : versions.size > 0 ? `version ${[...versions].join(', ')}` : '';
  return [`${sum('found')}/${sum('runs')}`, kinds[0] ?? '', last].join(' | ');
}
