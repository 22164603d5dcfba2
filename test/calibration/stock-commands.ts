/**
 * `npm run calibrate:stock [-- --seed n] [--runs n] [--only name,…] [--nemesis swarm] [--missing]`
 *
 * Runs every seeded bug with commands that a user would try without knowing the bug, in the simulation, and writes
 * docs/reference/stock-commands.md. Unlike in docs/reference/seeded-bugs.md, nothing is chosen for the bug, except for
 * options of the system that its code needs. With `--only raft,zab`, only these protocols are run, with `--nemesis` only the
 * command with these faults, and with `--missing` only bugs without a row.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { simulatedTrial } from '../../harness/kit/testing/simulated-trial.ts';
import { bugCatalogs, root } from './bug-catalogs.ts';
import { code, link, table } from './page.ts';

/** `swarm` invokes fewer operations per second. Four minutes have each of its kinds of tests. */
const COMMANDS = [
  { nemesis: 'swarm', time: '4m' },
  { nemesis: 'partition,kill,pause', time: '30s' },
];
const file = join(root, 'docs/reference/stock-commands.md');

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    runs: { type: 'string', default: '5' },
    only: { type: 'string' },
    nemesis: { type: 'string' },
    missing: { type: 'boolean', default: false },
  },
});
const [seed, runs] = [Number(values.seed), Number(values.runs)];
const only = values.only?.split(',');

/** The number of runs that found the bug, however they did. */
async function countFound(
  protocol: string,
  bug: string,
  options: Readonly<Record<string, string>>,
  command: { readonly nemesis: string; readonly time: string },
): Promise<number> {
  let found = 0;
  for (let i = 0; i < runs; i++) {
    const { verdicts, violations } = await simulatedTrial(protocol, { ...command, options }, seed + i, bug);
    if (violations.length > 0 || verdicts.some(({ valid }) => valid === false)) found++;
  }
  return found;
}

/** The rows by protocol and bug. Those of earlier runs stay until the same bug has been run again. */
const rows = new Map<string, string>();
const nameOf = (row: string): string => row.split(' | ').slice(0, 2).join(' ');
if (existsSync(file))
  for (const line of readFileSync(file, 'utf8').split('\n'))
    if (line.startsWith('| [')) rows.set(nameOf(line), line);

const protocols = (await bugCatalogs()).filter(({ isProduct }) => !isProduct);
const bugCount = protocols.reduce((sum, { catalog }) => sum + Object.keys(catalog.bugs).length, 0);

for (const { protocol, catalog } of protocols) {
  if (only?.includes(protocol) === false) continue;
  for (const [bug, { options = {} }] of Object.entries(catalog.bugs)) {
    const name = [`| ${link(protocol, 'protocols')}`, code(bug)].join(' ');
    if (values.missing && rows.has(name)) continue;
    const earlier = rows.get(name)?.replace(/ \|$/, '').split(' | ').slice(2) ?? [];
    const cells = [link(protocol, 'protocols'), code(bug)];
    for (const [i, command] of COMMANDS.entries())
      cells.push(
        (values.nemesis ?? command.nemesis) === command.nemesis
          ? `${await countFound(protocol, bug, options, command)} of ${runs}`
          : (earlier[i] ?? 'not run'),
      );
    const row = `| ${cells.join(' | ')} |`;
    rows.set(name, row);
    process.stdout.write(`${row}\n`);
    // A complete run takes long, so the results are saved after each bug.
    writeFileSync(file, page([...rows.values()].toSorted()));
  }
}

/** How many bugs, and in what share of all runs, the command in this column has found them. */
function total(all: readonly string[], column: number): string {
  const counts = all.map((row) => row.split(' | ')[column]?.match(/\d+/g)?.map(Number) ?? []);
  const sum = (at: number): number => counts.reduce((result, pair) => result + (pair[at] ?? 0), 0);
  const bugs = counts.filter(([found = 0]) => found > 0).length;
  return `${bugs} of ${all.length} bugs, in ${Math.floor((100 * sum(0)) / sum(1))} % of all runs`;
}

function page(all: readonly string[]): string {
  return `# Stock commands

How often a command finds a bug that it was not written for. Each [seeded bug](seeded-bugs.md) is searched for with

\`\`\`
${COMMANDS.map(({ nemesis, time }) => `npx labrys test PROTOCOL --bug BUG --runtime sim --nemesis ${nemesis} --time ${time} --seed N`).join('\n')}
\`\`\`

${COMMANDS.map(({ nemesis }, i) => `- \`--nemesis ${nemesis}\` finds ${total(all, i + 2)}.`).join('\n')}

\`npm run calibrate:stock\` wrote this page. Bugs in optional code run with the option that enables it.${all.length < bugCount ? ` ${bugCount - all.length} bugs have not been run yet.` : ''}

${table(['protocol', '`--bug`', ...COMMANDS.map(({ nemesis }) => code(nemesis))], [])}${all.map((row) => `${row}\n`).join('')}`;
}
