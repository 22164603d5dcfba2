import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { aboutModel, MODEL_NAMES, type ModelName } from 'knossos-js';
import { listOfModels } from 'knossos-js/cli';
import { escapeControls } from 'knossos-js/results';
import { LabrysError, UsageError } from '../../errors.ts';
import type { Fault } from '../../fault.ts';
import { readVerdict } from '../../report/run-files.ts';
import { rolesOf, type System } from '../../system.ts';
import { didYouMean } from '../../support/did-you-mean.ts';
import { optionComments } from '../../plan/option-comments.ts';
import { systemOptions } from '../../plan/plugin-options.ts';
import { promisesOf } from '../../plan/select-models.ts';
import { isPath, loadAll, loadSystem, workloadFile } from '../../plan/plugins.ts';
import type { AnyWorkload } from '../../workload.ts';
import { table } from '../table.ts';
import { printOut } from '../../support/output.ts';
import { command } from '../../support/hints.ts';
import { runsWith } from '../../record/run-folders.ts';

interface ListEntry {
  readonly name: string;
  readonly about: string;
  /** The entry's options, variants or bugs, each with a description. */
  readonly choices?: Readonly<Record<string, string>>;
}

const kinds = ['systems', 'workloads', 'models', 'faults'] as const;
type Kind = (typeof kinds)[number];

const lists: Readonly<Record<Kind, () => Promise<readonly ListEntry[]>>> = {
  systems: async () => ((await plugins('system')) as System[]).map(describeSystem),
  workloads: async () => ((await plugins('workload')) as AnyWorkload[]).map(describeWorkload),
  models: async () => {
    const workloads = (await plugins('workload')) as AnyWorkload[];
    return MODEL_NAMES.map((model) => describeModel(model, workloads));
  },
  faults: async () => ((await plugins('fault')) as Fault[]).map(describeFault),
};

/** `labrys list`: all names, one kind of them with descriptions, one entry with its options, or the recorded runs. */
export async function list(
  what: string | undefined,
  options: { results?: string; json?: boolean },
): Promise<number> {
  const found = await find(what, options.results ?? 'results');
  if (options.json) {
    const plain = Object.entries(found).map(([name, items]) => [
      name,
      items.map(({ name, about, choices }) => ({ name, about, choices })),
    ]);
    printOut(`${JSON.stringify(Object.fromEntries(plain))}\n`);
    return 0;
  }
  if (what === undefined) printOut(overview(found));
  else if (isKind(what) || what === 'runs')
    for (const items of Object.values(found))
      printOut(table(items.map(({ name, about }) => [name, about])) || 'none\n');
  else
    for (const [kind, items] of Object.entries(found))
      for (const item of items) printOut(details(kind, item));
  return 0;
}

const isKind = (what: string): what is Kind => (kinds as readonly string[]).includes(what);

async function find(
  what: string | undefined,
  results: string,
): Promise<Readonly<Record<string, readonly ListEntry[]>>> {
  if (what === 'runs') return { runs: await runs(results) };
  if (what !== undefined && isKind(what)) return { [what]: await lists[what]() };
  if (what !== undefined && isPath(what)) return { systems: [describeSystem(await loadSystem(what))] };
  const all = await Promise.all(kinds.map(async (kind) => [kind, await lists[kind]()] as const));
  if (what === undefined) return Object.fromEntries(all);
  // A system and a workload may have the same name.
  const named = all.map(([kind, items]) => [kind, items.filter(({ name }) => name === what)] as const);
  const found = named.filter(([, items]) => items.length > 0);
  if (found.length > 0) return Object.fromEntries(found);
  const names = [...kinds, 'runs', ...all.flatMap(([, items]) => items.map(({ name }) => name))];
  throw new UsageError(`there is nothing called ${JSON.stringify(what)} to list`, {
    hint: `${didYouMean(what, names)}Available: ${kinds.join(', ')}, runs, and every name that \`labrys list\` shows.`,
  });
}

/** All names, wrapped, so that they fit a screen. */
function overview(found: Readonly<Record<string, readonly ListEntry[]>>): string {
  const indent = 11;
  const width = Math.min(process.stdout.columns ?? 100, 110) - indent;
  const paragraphs = Object.entries(found).map(([kind, items]) => {
    const lines = [''];
    for (const { name } of items.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
      const line = lines.at(-1) as string;
      if (line.length + name.length + 2 > width) lines.push(name);
      else lines[lines.length - 1] = line === '' ? name : `${line}  ${name}`;
    }
    return `${kind.padEnd(indent)}${lines.join(`\n${' '.repeat(indent)}`)}\n`;
  });
  return `${paragraphs.join('\n')}
labrys list raft      describes a system, workload, model or fault, with its options
labrys list systems   describes each in a line; also: workloads, models, faults, runs
`;
}

function details(kind: string, { name, about, choices = {} }: ListEntry): string {
  const rows = Object.entries(choices).map(([choice, does]) => [`  ${choice}`, does]);
  return `${name} (${kind.slice(0, -1)}): ${about}\n${rows.length > 0 ? `\n${table(rows)}` : ''}\n`;
}

function describeModel(model: ModelName, workloads: readonly AnyWorkload[]): ListEntry {
  const refuting = workloads.filter(({ models }) => models?.refutes.includes(model)).map(({ name }) => name);
  return {
    name: model,
    about: aboutModel(model),
    choices: refuting.length > 0 ? { [`-w ${refuting.join('|')}`]: 'the workloads that can refute it' } : {},
  };
}

function describeWorkload({ name, about, defaults, models }: AnyWorkload): ListEntry {
  const comments = optionComments(workloadFile(name));
  return {
    name,
    about,
    choices: Object.fromEntries([
      ...(models
        ? [[`--model ${models.usual.join(',')}`, `It can refute: ${listOfModels(models.refutes)}`]]
        : []),
      ...Object.entries(defaults).map(([option, usual]) => [
        `--with ${option}=${String(usual)}`,
        comments.get(option) ?? '',
      ]),
    ]),
  };
}

function describeFault({ name, about, variants, namedVariants = [] }: Fault): ListEntry {
  const all = [...variants, ...namedVariants];
  const choices = [
    ...all.map((variant) => [variant, ''] as const),
    ...(all.includes('leader') ? [['@ROLE', 'a node with this role, or of this compose service']] : []),
    ...(all.includes('link')
      ? [['CALLER..DEPENDENCY', 'the link between two services, roles or nodes: api..db']]
      : []),
  ];
  return {
    name,
    about,
    choices: Object.fromEntries(choices.map(([variant, text]) => [`${name}:${variant}`, text])),
  };
}

function describeSystem(system: System): ListEntry {
  const promises = promisesOf(system, systemOptions(system));
  const { name, about = '', options = {}, bugs = {}, clients, workloads = {} } = system;
  const usable = [...clients.map(({ workload }) => workload), ...Object.keys(workloads)];
  return {
    name,
    about,
    choices: Object.fromEntries([
      [`-w ${[...new Set(usable)].join('|')}`, 'its workloads'],
      ...(promises.length > 0
        ? [[`--model ${promises.join('|')}`, 'what it promises with its default options']]
        : []),
      ...Object.entries(options).map(([option, { about, default: usual, choices }]) => [
        `--option ${option}=${(choices ?? [usual]).join('|')}`,
        `${about} (default ${usual})`,
      ]),
      ...Object.entries(bugs).map(([bug, does]) => [`--bug ${bug}`, does]),
      ...Object.entries(system.admin ?? {}).map(([operation, { about }]) => [
        `--nemesis admin:${operation}`,
        about,
      ]),
      ...Object.entries(system.failpoints?.names ?? {}).map(([name, where]) => [
        `--nemesis failpoint:${name}`,
        where,
      ]),
      ...rolesOf(system).map((role) => [
        `@${role}`,
        `a role that faults can target: --nemesis kill:@${role}`,
      ]),
    ]),
  };
}

const plugins = async (kind: 'system' | 'workload' | 'fault'): Promise<unknown[]> => [
  ...(await loadAll(kind)).values(),
];

/** The newest run first. A run without a verdict was killed, and can still be checked. */
async function runs(results: string): Promise<readonly ListEntry[]> {
  const folders = runsWith('plan.json', results).toReversed();
  return Promise.all(folders.map(async (name) => ({ name, about: escapeControls(await outcomeOf(name)) })));
}

async function outcomeOf(folder: string): Promise<string> {
  if (!existsSync(join(folder, 'result.json'))) return `no verdict; get one with ${command('check', folder)}`;
  try {
    const { verdict, sentence } = (await readVerdict(folder)).result;
    return `${verdict}: ${sentence}`;
  } catch (error) {
    return `${(error as Error).message}. ${error instanceof LabrysError ? error.hint : ''}`;
  }
}
