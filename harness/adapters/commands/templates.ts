/**
 * Finds the commands of a test template, either in a directory on this machine or in the containers of a Compose file.
 */
import { mkdirSync, readFileSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { ProgramSupport, RunningSystem } from '../../client.ts';
import { EnvironmentError, UsageError } from '../../errors.ts';
import { assertionVariables } from '../../support/assertion-variables.ts';
import type { Random } from '../../random.ts';
import type { Service, StartedProgram } from '../../runtime.ts';
import { commandPath } from '../../support/command-path.ts';
import { docs } from '../../support/hints.ts';
import { checkInterpreter } from '../../support/missing-command.ts';
import { quoted } from '../../support/shell-words.ts';
import { startProgram } from '../../support/start-program.ts';
import { isDriver, roleOf, ROLES } from './schedule.ts';

/** The parts of a run that are needed to execute commands. */
export type CommandsRun = RunningSystem & ProgramSupport & { readonly random: Random };

/** The directory that holds the templates inside a container, with one subdirectory per template. */
const TEMPLATES = '/opt/antithesis/test/v1';

/**
 * Maps the name of each command to the functions that start it. There is one function for each container that has the
 * command.
 */
export type Template = ReadonlyMap<string, readonly Start[]>;

/** The parameters of one execution of a command. */
export interface CommandCall {
  /** The node to which the calling client is assigned. */
  readonly node?: string;
  /** The replica of some service that the command should use. It defaults to `node`. */
  readonly replica?: string;
  /** Only driver commands have a key. */
  readonly key?: string;
}

/** A function that starts a command. */
type Start = (call: CommandCall) => Promise<StartedProgram>;

const PREFIXES = ROLES.map((role) => `${role}_`).join(', ');

const seeDocs = (): string => `See ${docs('how-to/commands.md')}.`;

/**
 * Returns the names of the commands in a directory on this machine. Throws a {@link UsageError} if they cannot be run
 * as a test.
 */
export function commandsIn(folder: string): readonly string[] {
  const subject = `--commands ${folder}`;
  if (!statSync(folder, { throwIfNoEntry: false })?.isDirectory())
    throw new UsageError(`${subject}: no such directory`, {
      hint: `Name a directory that contains programs such as parallel_driver_load and finally_check. ${seeDocs()}`,
    });
  const files = readdirSync(folder).toSorted();
  const names = files.filter((name) => roleOf(name) !== undefined && !name.endsWith('~'));
  if (!names.some(isDriver))
    throw new UsageError(
      `${subject}: no program generates load${files.length > 0 ? `; it has ${files.slice(0, 10).join(', ')}` : ''}`,
      {
        hint: `The prefix of a program’s name determines its role: ${PREFIXES}. At least one program must be a driver. ${seeDocs()}`,
      },
    );
  for (const path of names.map((name) => join(folder, name))) {
    if (!statSync(path, { throwIfNoEntry: false })?.isFile())
      throw new UsageError(`${path} is not a file, or is a broken link`, {
        hint: 'Remove it, or begin its name with helper_.',
      });
    if (commandPath(resolve(path)) === undefined)
      throw new UsageError(`${path} is not executable`, { hint: `Run chmod +x ${quoted(path)}.` });
    checkInterpreter(path);
  }
  return names;
}

/**
 * Returns a template for the commands in a local directory. The commands run in the current working directory, and
 * store their files in `scratch`.
 */
export function localTemplate(folder: string, scratch: string, run: CommandsRun): Template {
  const state = join(scratch, 'state');
  mkdirSync(state);
  const variables = { ...process.env, LABRYS_STATE: state };
  // Warn about executables whose names have no recognized prefix, because a check with a misspelled name would
  // otherwise be skipped silently.
  for (const name of readdirSync(folder))
    if (roleOf(name) === undefined && !name.startsWith('helper_') && commandPath(resolve(folder, name)))
      run.announce(`${name} is never run, because its name does not begin with any of ${PREFIXES}`);
  let executions = 0;
  const start =
    (name: string): Start =>
    async ({ node = run.services[0]?.name, replica = node, key }) => {
      // Each execution gets its own output directory, because most Antithesis SDKs truncate the file to which they
      // write their assertions.
      const output = join(scratch, String(executions++));
      mkdirSync(output);
      const service = run.services.find((one) => one.name === node);
      const env = {
        ...variables,
        ...addressVariables(run.services, replica),
        ...assertionVariables(output),
        LABRYS_NODE: node,
        LABRYS_ADDRESS: service && addressesOf(service)[0]?.[1],
        LABRYS_KEY: key,
      };
      const program = startProgram([resolve(folder, name)], { env });
      program.stdin.end();
      const ended = program.ended.finally(() => collectAssertions(name, output, run));
      return { ...program, ended, kill: () => program.signal('SIGKILL') };
    };
  return new Map(commandsIn(folder).map((name) => [name, [start(name)]]));
}

function collectAssertions(source: string, folder: string, { assertions }: CommandsRun): void {
  try {
    for (const file of readdirSync(folder, { withFileTypes: true }))
      if (file.isFile() && /\.jsonl?$/.test(file.name)) {
        const lines = readFileSync(join(folder, file.name), 'utf8').split('\n');
        for (const [i, text] of lines.entries())
          assertions.add({ source, text, isUnfinished: i === lines.length - 1 });
      }
  } catch (error) {
    // It is not an error if the command has removed the directory itself.
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
  rmSync(folder, { recursive: true, force: true });
}

/** Returns the known ports of a service with their addresses, or an empty list if the service cannot be reached. */
function addressesOf(service: Service): readonly (readonly [port: string, address: string])[] {
  try {
    return service.ports.map((port) => [port, service.address(port)]);
  } catch {
    // A one-off service that has already exited has no address.
    return [];
  }
}

const addressVariableOf = (words: string): string =>
  `LABRYS_ADDRESS_${words.toUpperCase().replaceAll(/\W/g, '_')}`;

/**
 * Returns the environment variables that give the addresses of the services. For a service named `db`,
 * `LABRYS_ADDRESS_DB` refers to its first port, and each port also has a variable such as `LABRYS_ADDRESS_DB_5432`.
 * If the service has replicas, they refer to `replica` if that is one of them, and otherwise to the first.
 */
function addressVariables(services: readonly Service[], replica?: string): Readonly<Record<string, string>> {
  const variables: Record<string, string> = { LABRYS_SERVICES: services.map(({ name }) => name).join(' ') };
  for (const service of [...services.filter(({ name }) => name === replica), ...services])
    for (const name of [service.name, service.replicaOf ?? service.name])
      for (const [port, address] of addressesOf(service))
        for (const words of [name, `${name}_${port}`]) variables[addressVariableOf(words)] ??= address;
  return variables;
}

/**
 * Returns one of the templates in the running containers. It is the template named `wanted`, or a template chosen by
 * the seed if `wanted` is empty. Directories with the same name in several containers count as one template. Throws an
 * {@link EnvironmentError} if the template cannot be run.
 */
export async function containerTemplate(
  { services, random }: CommandsRun,
  wanted: string,
): Promise<Template> {
  const listed = await Promise.all(
    services.map(async (service) =>
      ((await service.files?.(TEMPLATES)) ?? []).map((file) => ({ service, ...file })),
    ),
  );
  const found = listed.flat().flatMap((file) => {
    const [template = '', name = '', ...deeper] = file.path.split('/');
    return roleOf(name) !== undefined && deeper.length === 0 ? [{ ...file, template, name }] : [];
  });
  const templates = [...new Set(found.map(({ template }) => template))].toSorted();
  if (templates.length === 0)
    throw new EnvironmentError(`no running container has commands in a directory under ${TEMPLATES}`, {
      hint: `A container with commands must keep running, for example with \`sleep infinity\`. For programs on this machine, use --commands DIR. ${seeDocs()}`,
    });
  const chosen = wanted || random.fork('template').pick(templates);
  if (!templates.includes(chosen))
    throw new EnvironmentError(`--with template=${wanted}: no container has that template`, {
      hint: `Available: ${templates.join(', ')}.`,
    });
  const files = found
    .filter(({ template }) => template === chosen)
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const template = new Map<string, Start[]>();
  for (const { service, name, path, isExecutable } of files) {
    if (!isExecutable)
      throw new EnvironmentError(`${TEMPLATES}/${path} in ${service.name} is not executable`, {
        hint: 'Run chmod +x on it, either in the Dockerfile or before the image is built.',
      });
    const start: Start = ({ key }) =>
      (service.start as NonNullable<Service['start']>)(
        [`${TEMPLATES}/${path}`],
        key ? { LABRYS_KEY: key } : {},
      );
    template.set(name, [...(template.get(name) ?? []), start]);
  }
  return template;
}
