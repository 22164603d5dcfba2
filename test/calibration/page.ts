import type { FoundCatalog } from './bug-catalogs.ts';
import type { TrialResult } from './trials.ts';

const INTRODUCTION = `# Seeded bugs

Labrys must find each bug below, and must not accuse a correct system. \`npm run calibrate\` tests both, and writes this page.

*Found* is the number of runs with a violation, out of all runs, which have consecutive seeds. The options are those of the first run that found
the bug. A row \`correct\` counts the false violations in all trials of the correct system; its \`seeded-bugs.ts\` lists them.
These rows, and those of products, were mostly counted with an earlier schedule of faults.
`;

const PROTOCOLS = `
## Protocols

Seeded bugs are mistakes that real implementations have made; \`npx labrys list SYSTEM\` describes them. Names that are not set as code are flaws of the
protocol itself, and need no \`--bug\`.

\`\`\`
npx labrys test SYSTEM --runtime sim --bug BUG OPTIONS
\`\`\`
`;

const PRODUCTS = `
## Real products

Products have no seeded bugs, but settings that are documented as weak. \`npm run calibrate -- --products\` runs them on real nodes. There
the seed does not determine the order of messages, so another run may differ.

\`\`\`
npx labrys test SYSTEM OPTIONS
\`\`\`
`;

/**
 * The text of docs/reference/seeded-bugs.md, with a row for each bug of the catalogs that has been run. Those without `results` keep their
 * row of the `previous` page.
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

/** @param results the reproduction of a bug, or all trials of a correct system */
function cells(results: readonly TrialResult[]): string {
  const sum = (field: 'found' | 'runs'): number => results.reduce((total, one) => total + one[field], 0);
  const { role, kinds, options } = results[0] as TrialResult;
  const versions = new Set(results.flatMap((one) => one.versions));
  const last =
    role !== 'clean' ? `\`${options}\`` : versions.size > 0 ? `version ${[...versions].join(', ')}` : '';
  return [`${sum('found')}/${sum('runs')}`, kinds[0] ?? '', last].join(' | ');
}
