/** Writes the generated parts of the documentation of crashes. */
import { causeIn, recorded } from './recorded.ts';
import { CRASH_ROWS } from './rows.ts';

const MARKER = '<!-- `npm run docs` writes the rest of this page from test/crashes/recorded.json. -->';
const KINDS = { memory: 'memory error', assertion: 'assertion', stop: 'stop' };

/** Returns docs/results/crash-reports.md with an up-to-date table at its end. */
export function withCrashTable(page: string): string {
  const rows = recorded().map((row) => {
    const { toolchain, version, about } = row;
    const cause = causeIn(row);
    const found = cause
      ? [
          KINDS[cause.kind],
          `\`\` ${cause.title} \`\``,
          cause.place?.replace(/.*\((\S+:\d+)\)$/, '$1').replace(/^[^.]*$/, ''),
        ]
      : ['not a crash'];
    return `| ${[`${toolchain.replace('UndefinedBehaviorSanitizer', 'UBSan')} ${version}`, about, found[0], found[1] ?? '', found[2] ?? ''].join(' | ')} |`;
  });
  const header = ['| language | failure | kind | title | source |', '|---|---|---|---|---|'];
  return `${page.slice(0, page.indexOf(MARKER))}${[MARKER, '', ...header, ...rows].join('\n')}\n`;
}

/** Returns the section of the catalog of mistakes. */
export const crashesSection = (): string => `## Crashes

These rows run [a small store in C](../../test/crashes/store/server.c) on a real node. [The page on crashes](../reference/crashes.md) gives the rules.

| what happens | fault | verdict |
|---|---|---|
${CRASH_ROWS.map(({ about, nemesis, verdict }) => `| ${about}. | \`${nemesis}\` | ${verdict} |`).join('\n')}`;
