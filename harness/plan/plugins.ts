import { existsSync, globSync, readFileSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, parse, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { Specification } from 'knossos-js';
import { workloadIn } from '../support/bound-workload.ts';
import { UsageError } from '../errors.ts';
import type { Fault } from '../fault.ts';
import { resolveOwnPackages } from '../support/resolve-packages.ts';
import { COMMANDS, type AnyWorkload } from '../workload.ts';
import { defineSystem, type IncludedClient, type System } from '../system.ts';
import { didYouMean } from '../support/did-you-mean.ts';
import { composeFileSystem, isComposeFile } from './compose/compose-file.ts';
import { loadError } from './load-error.ts';
import {
  problemsOfFault,
  problemsOfSpecification,
  problemsOfSystem,
  problemsOfWorkload,
} from './plugin-schemas.ts';
import { command, docs } from '../support/hints.ts';

/**
 * Systems, workloads and faults are discovered by listing directories, so there is no registry to edit. A user's own
 * file is specified by its path.
 */
export const root = resolve(import.meta.dirname, '../..');

/** The locations and the validator of each kind of plug-in. In the paths, `*` stands for the plug-in's name. */
const kinds = {
  system: {
    found: ['docker/products/*/system', 'docker/protocols/*/system'],
    problems: problemsOfSystem,
  },
  workload: { found: ['workloads/*'], problems: problemsOfWorkload },
  fault: { found: ['nemesis/*', 'nemesis/scenarios/*'], problems: problemsOfFault },
  client: { found: ['docker/clients/*'], problems: () => [] },
  specification: { found: [], problems: problemsOfSpecification },
} as const;

/**
 * Loads a system by its name or file. An executable program is wrapped as a system, as described in
 * docs/how-to/maelstrom.md.
 */
export async function loadSystem(named: string): Promise<System> {
  if (isComposeFile(named)) return composeFileSystem(named);
  if (isProgram(named)) return (await import('../adapters/maelstrom/system.ts')).maelstromSystem(named);
  const system = (await load('system', fileOf('system', named), named)) as System;
  // Apply the defaults here, because a JavaScript file does not have to call `defineSystem`.
  return system.ports === undefined ? defineSystem(system) : system;
}
/** Returns the path of the module that exports a system, or undefined for a program or a compose file. */
export const systemFile = (named: string): string | undefined =>
  isProgram(named) || isComposeFile(named) ? undefined : fileOf('system', named);
/**
 * Loads a workload by its name or file. If the file defines a system, the result is the workload called `name` among
 * that system's clients.
 */
export const loadWorkload = async (named: string, name = named): Promise<AnyWorkload> =>
  (await load('workload', workloadFile(named), named, (exported) =>
    workloadIn(exported, name),
  )) as AnyWorkload;

/**
 * Returns true if the system's file defines its own workload with this name. That workload takes precedence over a
 * built-in workload of the same name.
 */
export async function bringsWorkload(specifier: string, system: System, name: string): Promise<boolean> {
  const own = workloadIn(system, name);
  if (own === undefined || !isPath(specifier) || systemFile(specifier) === undefined) return false;
  const builtIn = name === COMMANDS ? workloadFile(name) : findFile('workload', name);
  return builtIn === undefined || own !== (await importDefault(builtIn));
}

/** Loads a built-in client by its name. */
export async function loadClient(name: string): Promise<IncludedClient> {
  const [file, all] = [findFile('client', name), namesOf('client')];
  if (file !== undefined) return (await importDefault(file)) as IncludedClient;
  throw new UsageError(`there is no built-in client called ${JSON.stringify(name)}`, {
    hint: `${didYouMean(name, all)}Available: ${all.join(', ')}. To use your own program, give its path, as in --client ./client.py`,
  });
}

export const loadFault = async (named: string): Promise<Fault> =>
  (await load('fault', fileOf('fault', named), named)) as Fault;
export const loadSpecification = async (named: string): Promise<Specification> =>
  (await load('specification', fileOf('specification', named), named)) as Specification;
/** Returns the path of a workload's file, which worker threads need in order to import it themselves. */
export const workloadFile = (named: string): string =>
  named === COMMANDS
    ? fileURLToPath(new URL('../adapters/commands/workload.ts', import.meta.url))
    : fileOf('workload', named);

/** Returns the names of the built-in workloads. */
export const namesOfWorkloads = (): readonly string[] => [...filesByName('workload').keys()];

/** Loads all built-in plug-ins of one kind, keyed by name. */
export async function loadAll(kind: keyof typeof kinds): Promise<ReadonlyMap<string, unknown>> {
  const found = new Map<string, unknown>();
  for (const [name, file] of filesByName(kind)) {
    const plugin = await importDefault(file);
    if (plugin !== undefined && kinds[kind].problems(plugin).length === 0) found.set(name, plugin);
  }
  return found;
}

/** Returns the names of all built-in plug-ins of one kind, without loading them. */
export const namesOf = (kind: keyof typeof kinds): readonly string[] => [...filesByName(kind).keys()];

/** Returns the paths of all built-in plug-ins of one kind. */
export const pluginFiles = (kind: keyof typeof kinds): readonly string[] => [...filesByName(kind).values()];

function fileOf(kind: keyof typeof kinds, named: string): string {
  const file = isPath(named) ? resolve(named) : findFile(kind, named);
  if (file === undefined)
    throw new UsageError(`there is no ${kind} called ${JSON.stringify(named)}`, {
      hint: `${nearby(named) || didYouMean(named, namesOf(kind))}Available: ${namesOf(kind).join(', ')}. To use your own file, give its path, as in ./my-${kind}.ts`,
    });
  if (!existsSync(file))
    throw new UsageError(`${named}: no such file`, {
      hint: `${nearby(named)}Check the path. The file must have a ${kind} as its default export${kind === 'system' ? `; \`${command('init')}\` writes an example` : ''}.`,
    });
  return file;
}

/**
 * Returns a suggestion for a file that was not found, such as `Did you mean ./labrys/my-system.mts? `. It looks for the
 * same name with other extensions, and in the subdirectory `labrys`.
 */
function nearby(named: string): string {
  const { dir, name } = parse(named);
  const [found] = ['.', 'labrys'].flatMap((folder) =>
    globSync(`${name.replace(/[^\w-]/g, '?')}.{ts,mts,js,mjs}`, { cwd: join(dir, folder) }).map((file) =>
      join(dir, folder, file),
    ),
  );
  return found === undefined ? '' : `Did you mean ${isAbsolute(found) ? '' : './'}${found}? `;
}

async function load(
  kind: keyof typeof kinds,
  file: string,
  named: string,
  select = (exported: unknown) => exported,
): Promise<unknown> {
  const plugin = await importDefault(file).then(select, (cause: unknown) => {
    throw loadError(named, file, cause);
  });
  const problems = kinds[kind].problems(plugin);
  if (problems.length > 0) {
    throw new UsageError(
      `${named} is not a valid ${kind}:\n${problems.map((line) => `  - ${line}`).join('\n')}`,
      {
        hint: `See ${docs(`how-to/a-${kind}.md`)} for a complete example.`,
      },
    );
  }
  return plugin;
}

function filesByName(kind: keyof typeof kinds): ReadonlyMap<string, string> {
  const paths = globSync(
    kinds[kind].found.map((path) => `${path}.{ts,js}`),
    { cwd: root },
  ).map((path) => join(root, path));
  return new Map(
    paths
      .filter((path) => !/\.(test|d)\.ts$/.test(path))
      .sort()
      .map((path) => [kind === 'system' ? basename(dirname(path)) : parse(path).name, path]),
  );
}

/** Returns the same result as `filesByName(kind).get(name)`, without listing all files. */
function findFile(kind: keyof typeof kinds, name: string): string | undefined {
  if (!/^[\w-]+$/.test(name)) return undefined;
  return kinds[kind].found
    .flatMap((path) => ['ts', 'js'].map((type) => join(root, `${path.replace('*', name)}.${type}`)))
    .find((path) => existsSync(path));
}

const isModule = (named: string): boolean => /\.[cm]?[jt]s$/.test(named);
/** Returns true if the argument is the path of a file rather than the name of a plug-in. */
export const isPath = (named: string): boolean =>
  /[/\\]/.test(named) || isModule(named) || isComposeFile(named);

/**
 * Returns true if the argument refers to an executable program rather than a module to import. Every file counts as a
 * program, except for compose files and for modules without a `#!` line.
 */
export function isProgram(named: string): boolean {
  if (!isPath(named) || isComposeFile(named)) return false;
  return !isModule(named) || (existsSync(named) && readFileSync(named, 'utf8').startsWith('#!'));
}

async function importDefault(file: string): Promise<unknown> {
  resolveOwnPackages();
  return ((await import(pathToFileURL(file).href)) as { default?: unknown }).default;
}
