/** Generates docs/results/catalog.md from the expectations, which catalog.slow.test.ts compares with real runs. */
import { crashesSection } from '../crashes/page.ts';
import { progressSection } from '../progress/rows.ts';
import {
  cellsOf,
  expectedOf,
  FIRST_RATE,
  keysOf,
  LOAD,
  MAX_SEEDS,
  timingsOf,
  titleOf,
  WEAK_VARIANTS,
} from './cells.ts';
import { applicationsSection } from './applications.ts';
import { ROWS, WITHOUT_ROWS, type Expected, type Row } from './expectations.ts';
import { GAPS, isGap } from './gaps.ts';
import { LASTING, MISTAKES, TIMINGS, VARIANTS, type Mistake, type Variant } from './store/mistakes.ts';
import { troublesSection } from './troubles.ts';

const LETTERS: Readonly<Record<Expected, string>> = {
  found: 'F',
  'no pass': 'N',
  allowed: 'A',
  'not applicable': '–',
};

const REQUIREMENTS: Readonly<Record<Expected, string>> = {
  found: 'must report a violation',
  'no pass': 'must not pass',
  allowed: 'must not report a violation',
  'not applicable': 'must pass',
};

/** Short descriptions of the store variants that are correct only under weak models. */
const VARIANT_SUMMARIES: Readonly<Partial<Record<Variant, string>>> = {
  'drops-token': 'Backups may serve stale data and nodes sometimes reject a session’s token.',
  slow: 'Backups lag three seconds behind the primary.',
};

/**
 * The mistakes that affect sequences of events. They apply to only a few workloads, so they get their own small table.
 */
const OF_EVENTS: readonly Mistake[] = ['skip', 'repeat', 'swap'];
const OF_DATA = keysOf(MISTAKES).filter(
  (mistake) => !OF_EVENTS.includes(mistake) && !LASTING.includes(mistake),
);

/** The number of mistakes in one table. With more columns, the table would be wider than the page. */
const COLUMNS = 6;

const code = (text: string): string => `\`${text}\``;
const tableRow = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
const uncapitalize = (text: string): string =>
  text.replace(/^[A-Z](?![A-Z])/, (first) => first.toLowerCase());

/**
 * Formats a record as a Markdown list, with one sentence per key. `lead` returns the beginning of the sentence, and the
 * key's description completes it.
 */
const bullets = (record: Readonly<Record<string, string>>, lead: (name: string) => string): string =>
  Object.entries(record)
    .map(([name, text]) => `- ${lead(code(name))} ${uncapitalize(text)}`)
    .join('\n');

/**
 * Returns the text of a table cell: the letter that stands for the expected result of a mistake. If the result depends
 * on when the mistake occurs, the text has one letter for each timing.
 */
function lettersOf(row: Row, mistake: Mistake): string {
  const letters = timingsOf(mistake).map((timing) =>
    isGap(titleOf(row), `${mistake}, ${timing}`) ? '!' : LETTERS[expectedOf(row, mistake, timing)],
  );
  return new Set(letters).size === 1 ? (letters[0] as string) : letters.join('');
}

/** Returns the table for a group of mistakes, omitting the rows to which none of them applies. */
function table(mistakes: readonly Mistake[]): string {
  const rows = ROWS.filter((row) => mistakes.some((one) => row.mistakes[one].result !== 'not applicable'));
  const shortTitle = (row: Row): string => titleOf(row).replaceAll(/ --(model|with) /g, ', ');
  return [
    tableRow(['workload', ...mistakes]),
    `|---|${':-:|'.repeat(mistakes.length)}`,
    ...rows.map((row) => tableRow([shortTitle(row), ...mistakes.map((one) => lettersOf(row, one))])),
  ].join('\n');
}

/** Returns a list item with the definition of a row and the reasons why it allows certain mistakes. */
function reasonsOf(row: Row): string {
  const title = code(titleOf(row));
  const reasons = keysOf(MISTAKES).flatMap((mistake) => {
    const { result, reason, except = {} } = row.mistakes[mistake];
    if (reason === undefined || result === 'not applicable' || mistake === 'damage' || mistake === 'apart')
      return [];
    const exceptions = Object.entries(except).map(
      ([timing, other]) => ` (or, with the timing ${code(timing)}, ${REQUIREMENTS[other]})`,
    );
    return `  - With the mistake ${code(mistake)}, ${uncapitalize(MISTAKES[mistake])} The test ${title} ${REQUIREMENTS[result]}${exceptions.join('')}. ${reason}`;
  });
  const variants = (row.alsoCorrect ?? []).map(
    (variant) =>
      `  - The test ${title} must also pass against the store variant ${code(variant)}, in which ${uncapitalize(VARIANT_SUMMARIES[variant] ?? VARIANTS[variant])}`,
  );
  const definition = `- The test **${title}** checks the following guarantee. ${row.definition}`;
  return [definition, ...reasons, ...variants].join('\n');
}

function knownGaps(): string {
  if (GAPS.length === 0)
    return 'There are no known gaps. Labrys gives the expected result for every cell of the tables.';
  return GAPS.map(
    ({ rows, cells, reason }) =>
      `- ${rows.map(code).join(', ')} with ${cells.map(code).join(', ')}: ${reason}`,
  ).join('\n');
}

export function catalogPage(): string {
  const cells = ROWS.flatMap(cellsOf).length.toLocaleString('en-US');
  return `# Which workload finds which mistake

<!-- \`npm run docs\` writes this page from test/catalog/. -->

A pass means little unless the same test would have failed on a broken system. Every workload that stores data is therefore run against a small
[reference store](../../test/catalog/store/node.ts) in the simulation. The store has one primary, which it reports as its leader, and two backups. It is correct by default, and each of the
generic mistakes below can be switched on. Each cell of the tables below pairs a test with a mistake. Its expected result was derived from the definition of the consistency model before the test was ever run.
CI runs all ${cells} test cases through the same engine as \`labrys test\`.

## Results

- **F** (found) means that the test reports a violation when the store makes the mistake.
- **N** (no pass) means that the history may be legal, but the test does not pass, because it has no evidence that the store works.
- **A** (allowed) means that the consistency model allows the mistake, so the test does not report a violation. If your system must not make this mistake, choose a workload and model that have an F for it.
- **–** (not applicable) means that the workload gives the store no opportunity to make the mistake.
- **!** marks a [known gap](#known-gaps), where Labrys does not yet give the expected result.

If the result depends on when the mistake occurs, the cell has four letters, one for each of the [timings](#timings) in order.

${table(OF_DATA.slice(0, COLUMNS))}

The table continues with the remaining mistakes that affect data:

${table(OF_DATA.slice(COLUMNS))}

Three mistakes apply only to responses that are sequences of events:

${table(OF_EVENTS)}

Four more mistakes last for the whole test:

${table(LASTING)}

If a workload accepts a \`--model\` that the tables do not list, that model is tested against three stores. The correct store must pass. A store that never replicates (\`apart\`) and
a store that loses its data on restart (\`forget\`) must not pass.

## Mistakes

${bullets(MISTAKES, (name) => `With the mistake ${name},`)}

Rejecting a request does not violate any model. However, a key that cannot be read at the end of a test may have lost its data, so no workload passes if some keys fail permanently (the mistake \`damage\`).
Similarly, some models allow copies that never exchange data, but a pass requires at least one write to be seen on another node, so no workload passes if the nodes never replicate (the mistake \`apart\`).

## Timings

${bullets(TIMINGS, (name) => `With the timing ${name},`)}

## Correct stores

The following variants of the reference store are correct, although some behave unusually. They are tested under kills, partitions and pauses. Labrys must never report a violation for them, and they must be able to pass every test in the tables.
The exceptions are ${WEAK_VARIANTS.map(code).join(' and ')}, which are correct only under weak models and are used only in [the tests that allow them](#definitions-and-reasons).

${bullets(VARIANTS, (name) => `In the store variant ${name},`)}

${troublesSection()}

${applicationsSection()}

${crashesSection()}

${progressSection()}

## Known gaps

${knownGaps()}

## How a cell is run

Each test simulates ${LOAD.ms / 1000} seconds with ${LOAD.clients} clients and ${LOAD.rate} operations per second, which amounts to one thirtieth of the operations in a test with the default options.
Such a short test can miss a mistake, for example when a lost write is overwritten before anything reads it. A mistake therefore counts as found if one of
${MAX_SEEDS.frequent} consecutive seeds finds it. Up to ${MAX_SEEDS.rare} seeds are tried if the mistake occurs rarely or only near the end. A store that always discards writes, loses its data on restart or stops replicating must not pass with any of these seeds.
Most mistakes are found by a first, cheaper test at only ${FIRST_RATE} operations per second, in which case no further test is run.
If a cell fails, the test prints the command that reproduces it. You can also try any combination in a clone of the repository:

\`\`\`sh
npx labrys test ./test/catalog/store/system.ts --runtime sim -w sessions --model monotonic-reads --option mistakes=stale --option timing=rarely
\`\`\`

## Definitions and reasons

The list below gives the guarantee that each test checks. A test must find every mistake that violates its guarantee. Where a different result is expected, the reason is listed under the guarantee.
[expectations.ts](../../test/catalog/expectations.ts) also explains why some mistakes are not applicable to a workload.

${ROWS.map(reasonsOf).join('\n')}

The reference store’s mistakes cannot affect the following workloads:

${bullets(WITHOUT_ROWS, (name) => `The workload ${name} is not in the tables, because`)}
`;
}
