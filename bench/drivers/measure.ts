/**
 * Measures the cases of server.mjs, and writes docs/results/drivers.md. Each run replaces its own line in
 * drivers.jsonl, so the table can be measured in parts.
 *
 *     node bench/drivers/measure.ts                          # every stack under every fault
 *     node bench/drivers/measure.ts mysql conflicts,stall    # one stack under some faults
 *     node bench/drivers/measure.ts postgresql swarm 1,2,3 prisma    # stock swarms on a service with one case
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Result } from '../../harness/record/result.ts';
import { casesOf, STACKS, type Stack } from './cases.ts';

const root = join(import.meta.dirname, '../..');
const [DATA, PAGE] = ['jsonl', 'md'].map((type) => join(root, `docs/results/drivers.${type}`)) as [
  string,
  string,
];

/** The faults of the table, each with the time for which it is tested. */
const FAULTS: Readonly<Record<string, string>> = {
  'lost-reply': '15s',
  'lost-request': '15s',
  stall: '40s',
  'held-locks': '40s',
  conflicts: '28s',
};
const appliesTo = (stack: string, fault: string): boolean =>
  stack !== 'mqtt' || !['held-locks', 'conflicts'].includes(fault);

type Outcome = 'atomic' | 'partial' | 'lost' | 'not canceled' | 'unknown';
interface Run {
  readonly stack: string;
  readonly nemesis: string;
  readonly seed: number;
  readonly verdict: string;
  readonly faultsConfirmed: number;
  readonly outcomes: Readonly<Record<string, Outcome>>;
}

function measure(stack: Stack, nemesis: string, seed: number, list = ''): Run {
  const cases = casesOf(stack, list);
  // The cases share the clients, so each of them needs several to have transactions in progress.
  const load =
    cases.length > 4 ? ['--clients', String(6 * cases.length), '--rate', String(3 * cases.length)] : [];
  const variant = nemesis.startsWith('lost') ? `:api..${stack === 'pgbouncer' ? 'pool' : 'db'}` : '';
  const faults = nemesis === 'swarm' ? [nemesis] : [nemesis + variant, '--time', FAULTS[nemesis] ?? ''];
  const words = [
    join(import.meta.dirname, 'system.ts'),
    '--nemesis',
    ...faults,
    ...load,
    '--seed',
    String(seed),
  ];
  const { stdout } = spawnSync(
    process.execPath,
    [join(root, 'harness/cli/bin.js'), 'test', ...words, '--option', 'readySeconds=600', '--json', '--quiet'],
    { env: { ...process.env, STACK: stack, CASES: list }, encoding: 'utf8', maxBuffer: 1 << 28 },
  );
  const { verdict, sentence, metrics, properties = [] } = JSON.parse(stdout) as Result;
  const faultsConfirmed = metrics?.faultsConfirmed ?? 0;
  const outcomeOf = (name: string): Outcome => {
    const property = properties.find((one) => one.name === `${name} is atomic`);
    const text = JSON.stringify(property);
    if (property?.outcome === 'violated')
      return text.includes('only a part') ? 'partial' : text.includes('canceled') ? 'not canceled' : 'lost';
    return property?.outcome === 'held' && faultsConfirmed > 0 ? 'atomic' : 'unknown';
  };
  console.log(`${stack} ${nemesis} ${seed} ${list}: ${verdict}. ${sentence}`);
  const outcomes = Object.fromEntries(cases.map((name) => [name, outcomeOf(name)]));
  return { stack, nemesis, seed, verdict, faultsConfirmed, outcomes };
}

const recorded = (): Run[] =>
  (existsSync(DATA) ? readFileSync(DATA, 'utf8') : '')
    .split('\n')
    .flatMap((line) => (line === '' ? [] : (JSON.parse(line) as Run)));

const idOf = ({ stack, nemesis, seed, outcomes }: Run): string =>
  [stack, nemesis, seed, ...Object.keys(outcomes)].join(' ');

function record(run: Run): void {
  const runs = [...recorded().filter((other) => idOf(other) !== idOf(run)), run];
  const lines = runs
    .toSorted((a, b) => idOf(a).localeCompare(idOf(b)))
    .map((one) => `${JSON.stringify(one)}\n`);
  writeFileSync(DATA, lines.join(''));
}

const table = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');

function page(runs: readonly Run[]): string {
  const outcomes = (name: string, nemesis: string): readonly Outcome[] =>
    runs
      .flatMap((run) => (run.nemesis === nemesis ? (run.outcomes[name] ?? []) : []))
      .filter((one) => one !== 'unknown');
  const cell = (name: string, fault: string): string => {
    const all = outcomes(name, fault);
    const broken = all.find((one) => one !== 'atomic');
    return broken ? `**${broken}**` : (all[0] ?? 'not measured');
  };
  const rows = Object.entries(STACKS).flatMap(([stack, cases]) =>
    Object.keys(cases).map((name) => {
      const swarms = outcomes(name, 'swarm');
      return [
        `\`${name}\``,
        ...Object.keys(FAULTS).map((fault) => (appliesTo(stack, fault) ? cell(name, fault) : '–')),
        swarms.length > 0
          ? `${swarms.filter((one) => one !== 'atomic').length} of ${swarms.length}`
          : 'not measured',
      ];
    }),
  );
  const head = ['Case', ...Object.keys(FAULTS).map((one) => `\`${one}\``), 'Swarms with a violation'];
  const cases = Object.entries(STACKS).flatMap(([stack, all]) =>
    Object.entries(all).map(([name, about]) => [`\`${name}\``, about, stack]),
  );
  return `# Drivers and ORMs under faults

This page is generated by [bench/drivers/measure.ts](../../bench/drivers/measure.ts). Each case is a few lines in [a small
service](../../bench/drivers/README.md) that stores an order of three parts through an unmodified library.

- **partial** means that only some parts of an order were stored, or that its mail was sent although it was not stored.
- **lost** means that the library reported success for an order that was not stored.
- **not canceled** means that the library reported an order as canceled, and it was stored anyway.
- *atomic* means that none of this happened in one short run. It is no proof.

${table(head, rows)}

The transactions of \`sequelize-hook\` and \`mongoose\` also conflict with each other, so they can be violated in any column.
Each swarm tested between one and four cases in one service, with the default settings.

${table(['Case', 'Library and usage', 'Server'], cases)}

The cases with \`query_timeout\` set it to 5 s. The versions of the libraries are in
[package.json](../../bench/drivers/package.json), and the runs are listed in [drivers.jsonl](drivers.jsonl).
`;
}

const [stacks = Object.keys(STACKS).join(), faults = Object.keys(FAULTS).join(), seeds = '1', list] =
  process.argv.slice(2);
for (const stack of stacks.split(',').filter((one) => Object.hasOwn(STACKS, one)))
  for (const fault of faults.split(',').filter((one) => appliesTo(stack, one)))
    for (const seed of seeds.split(',')) record(measure(stack as Stack, fault, Number(seed), list));
writeFileSync(PAGE, page(recorded()));
