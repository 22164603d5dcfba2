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
import { allFormsOf } from '../../plan/select-forms.ts';
import { promisesOf } from '../../plan/select-models.ts';
import { isPath, loadAll, loadSystem, workloadFile } from '../../plan/plugins.ts';
import type { AnyWorkload } from '../../workload.ts';
import { FAULT_KINDS, kindOfFault } from '../../plan/fault-support.ts';
import { kindOfSystem, SYSTEM_KINDS } from '../system-kinds.ts';
import { table } from '../table.ts';
import { AIMING_FAULTS } from '../test-command.ts';
import { printOut } from '../../support/output.ts';
import { command } from '../../support/hints.ts';
import { runsWith } from '../../record/run-folders.ts';

interface ListEntry {
  readonly name: string;
  readonly about: string;
  /** The heading under which a system or a fault is listed. */
  readonly group?: string;
  /** The options, variants or seeded bugs of the listed item (such as a system or a fault), each with a description. */
  readonly choices?: Readonly<Record<string, string>>;
}

const kinds = ['systems', 'workloads', 'models', 'faults'] as const;
type Kind = (typeof kinds)[number];

const lists: Readonly<Record<Kind, () => Promise<readonly ListEntry[]>>> = {
  systems: async () =>
    ((await plugins('system')) as System[]).map((system) => ({
      ...describeSystem(system),
      group: kindOfSystem(system.name),
    })),
  workloads: async () => ((await plugins('workload')) as AnyWorkload[]).map(describeWorkload),
  models: async () => {
    const workloads = (await plugins('workload')) as AnyWorkload[];
    return MODEL_NAMES.map((model) => describeModel(model, workloads));
  },
  faults: async () => ((await plugins('fault')) as Fault[]).map(describeFault),
};

/**
 * Implements `labrys list`. Without an argument, it prints the names of all systems, workloads, models and faults. With
 * an argument, it describes all items of one kind, describes a single item and its options, or lists the recorded runs.
 */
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
  else if (what === 'runs') printOut(table(rowsOf(found['runs'] ?? [])) || 'none\n');
  else if (isKind(what)) printOut(descriptions(what, found[what] ?? []));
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
  // Search every kind of item, because a system and a workload may have the same name.
  const named = all.map(([kind, items]) => [kind, items.filter(({ name }) => name === what)] as const);
  const found = named.filter(([, items]) => items.length > 0);
  if (found.length > 0) return Object.fromEntries(found);
  const names = [...kinds, 'runs', ...all.flatMap(([, items]) => items.map(({ name }) => name))];
  throw new UsageError(`there is nothing called ${JSON.stringify(what)} to list`, {
    hint: `${didYouMean(what, names)}Available: ${kinds.join(', ')}, runs, and every name that \`labrys list\` shows.`,
  });
}

const GROUPS: readonly (string | undefined)[] = [undefined, ...SYSTEM_KINDS, ...FAULT_KINDS];

/**
 * Groups the items for `labrys list` by heading, and sorts each group by name. Empty groups are omitted, and items
 * without a group have the heading `undefined`.
 */
function groupsOf(
  items: readonly ListEntry[],
): readonly (readonly [string | undefined, readonly ListEntry[]])[] {
  const sorted = items.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  return [...Map.groupBy(sorted, ({ group }) => group)].toSorted(
    ([a], [b]) => GROUPS.indexOf(a) - GROUPS.indexOf(b),
  );
}

const rowsOf = (items: readonly ListEntry[], indent = ''): readonly (readonly string[])[] =>
  items.map(({ name, about }) => [`${indent}${name}`, about]);

/** Formats all items of one kind, such as all workloads, with their descriptions. */
function descriptions(kind: Kind, items: readonly ListEntry[]): string {
  if (items.every(({ group }) => group === undefined)) return table(rowsOf(items));
  const rows = groupsOf(items).flatMap(([group = '', some]) => [[], [group], ...rowsOf(some, '  ')]);
  return `${table(rows.slice(1))}${kind === 'faults' ? `\n${AIMING_FAULTS}\n` : ''}`;
}

/** Formats all names without their descriptions, wrapped to the width of the terminal. */
function overview(found: Readonly<Record<string, readonly ListEntry[]>>): string {
  const width = Math.min(process.stdout.columns ?? 100, 110);
  const paragraphs = Object.entries(found).map(([kind, items]) => {
    const groups = groupsOf(items).map(([group, some]) => {
      const label = group === undefined ? '  ' : `  ${group}`.padEnd(24);
      const lines: string[] = [];
      for (const { name } of some) {
        const line = lines.at(-1);
        if (line !== undefined && label.length + line.length + name.length + 2 <= width)
          lines[lines.length - 1] = `${line}  ${name}`;
        else lines.push(name);
      }
      return `${label}${lines.join(`\n${' '.repeat(label.length)}`)}\n`;
    });
    return `${kind.charAt(0).toUpperCase()}${kind.slice(1)}:\n${groups.join('')}`;
  });
  return `${paragraphs.join('\n')}
${AIMING_FAULTS}

To learn more:
  labrys list raft               describe one system, workload, model or fault, with its options
  labrys list systems            describe each system in one line (or: workloads, models, faults)
  labrys list runs               list the recorded runs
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
    choices:
      refuting.length > 0
        ? { [`-w ${refuting.join('|')}`]: 'the workloads that can find violations of this model' }
        : {},
  };
}

function describeWorkload({ name, about, defaults, models }: AnyWorkload): ListEntry {
  const comments = optionComments(workloadFile(name));
  return {
    name,
    about,
    choices: Object.fromEntries([
      ...(models
        ? [
            [
              `--model ${models.usual.join(',')}`,
              `the workload’s default; it can find violations of ${listOfModels(models.refutes)}`,
            ],
          ]
        : []),
      ...Object.entries(defaults).map(([option, usual]) => [
        `--with ${option}=${String(usual)}`,
        comments.get(option) ?? '',
      ]),
    ]),
  };
}

/** Describes the variants that several faults have in common, such as `leader` in `kill:leader`. */
const TARGETS: Readonly<Record<string, string>> = {
  one: 'one node, chosen at random',
  leader: 'the current leader',
  last: 'always the last node',
  service: 'each service in turn',
  link: 'each link that is in use, in turn',
  clients: 'the links from the clients to the nodes',
};

function describeFault(fault: Fault): ListEntry {
  const { name, about, variants, namedVariants = [] } = fault;
  const all = [...variants, ...namedVariants];
  const choices = [
    ...all.map((variant) => [variant, TARGETS[variant] ?? ''] as const),
    ...(all.includes('leader')
      ? [['@NAME', `one node of this compose service or role, as in ${name}:@db`]]
      : []),
    ...(all.includes('link')
      ? [['CALLER..DEPENDENCY', `the link between two services, roles or nodes, as in ${name}:api..db`]]
      : []),
  ];
  return {
    name,
    about,
    group: kindOfFault(fault),
    choices: Object.fromEntries(choices.map(([variant, text]) => [`${name}:${variant}`, text])),
  };
}

function describeSystem(system: System): ListEntry {
  const promises = promisesOf(system, systemOptions(system));
  const { name, about = '', options = {}, bugs = {}, clients, workloads = {} } = system;
  const forms = allFormsOf(system);
  const usable = [...clients.map(({ workload }) => workload), ...Object.keys(workloads)];
  return {
    name,
    about,
    choices: Object.fromEntries([
      [`-w ${[...new Set(usable)].join('|')}`, 'the workloads that the system supports'],
      ...(promises.length > 0
        ? [[`--model ${promises.join('|')}`, 'the models that it guarantees with its default options']]
        : []),
      ...Object.entries(options).map(([option, { about, default: usual, choices }]) => [
        `--option ${option}=${(choices ?? [usual]).join('|')}`,
        `${about} (default: ${usual})`,
      ]),
      ...(forms.length > 0 ? [['--forms NAMES', `equivalent forms of operations: ${forms.join(', ')}`]] : []),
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
        `a role that faults can target, as in --nemesis kill:@${role}`,
      ]),
    ]),
  };
}

const plugins = async (kind: 'system' | 'workload' | 'fault'): Promise<unknown[]> => [
  ...(await loadAll(kind)).values(),
];

/**
 * Lists the recorded runs, newest first. If a run has no verdict, its process was killed, but its history can still be
 * checked.
 */
async function runs(results: string): Promise<readonly ListEntry[]> {
  const folders = runsWith('plan.json', results).toReversed();
  return Promise.all(folders.map(async (name) => ({ name, about: escapeControls(await outcomeOf(name)) })));
}

async function outcomeOf(folder: string): Promise<string> {
  if (!existsSync(join(folder, 'result.json')))
    return `no verdict; to get one, run ${command('check', folder)}`;
  try {
    const { verdict, sentence } = (await readVerdict(folder)).result;
    return `${verdict}: ${sentence}`;
  } catch (error) {
    return `${(error as Error).message}. ${error instanceof LabrysError ? error.hint : ''}`;
  }
}
