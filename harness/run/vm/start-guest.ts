/** Starts the virtual machine for a prepared test. */
import { realpathSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { EnvironmentError, LabrysError } from '../../errors.ts';
import { exampleMembers } from '../../plan/check-recipes.ts';
import { OPTION_NAMES } from '../../plan/command-line.ts';
import { isPath, isProgram, pluginFiles, systemFile } from '../../plan/plugins.ts';
import type { PreparedTest } from '../../plan/prepare.ts';
import { OPTIONS, type OptionName, type OptionRow, type TestOptions } from '../../plan/test-options.ts';
import { registerRun } from '../../provision/run-registry.ts';
import { attempt, GuestFiles } from '../../provision/vm/guest-files.ts';
import { Guest } from '../../provision/vm/guest.ts';
import { fillImage } from '../../provision/vm/image.ts';
import { packageFolderOf } from '../../provision/vm/modules.ts';
import { snapshotOf, type SnapshotRequest } from '../../provision/vm/snapshot.ts';
import { findTools } from '../../provision/vm/tools.ts';
import type { Log } from '../../record/run-log.ts';
import { writeFailure } from '../../support/inspect-error.ts';
import { argumentsOf } from '../../support/shell-words.ts';
import type { Control, GuestJob } from './protocol.ts';
import { waitingFor } from '../../support/waiting.ts';

const MAIN = fileURLToPath(new URL('./guest-main.ts', import.meta.url));
/**
 * The adapter modules. They are listed here because the harness imports them only on demand, and the guest has to
 * preload them.
 */
const ADAPTERS = {
  program: [
    new URL('../../adapters/maelstrom/system.ts', import.meta.url),
    new URL('../../adapters/maelstrom/runtime.ts', import.meta.url),
  ],
  client: [new URL('../../adapters/client-program/system.ts', import.meta.url)],
};
/** Matches a path within an option's value, as in `partition,./my-fault.ts:leader` or `python3 clients/main.py`. */
const PATH = /[^\s,:='"\\]*[./][^\s,:='"\\]+/g;

export interface StartRequest extends Pick<SnapshotRequest, 'onVersions' | 'print'> {
  /** The index of the event after which the guest opens a shell. */
  readonly until?: number;
  readonly keepsData?: boolean;
}

/**
 * Starts the guest, and resolves once QEMU has been launched. The guest's directory and process are added to
 * `resources`.
 */
export async function startGuest(
  prepared: PreparedTest,
  { until = -1, keepsData = false, ...request }: StartRequest,
  resources: AsyncDisposableStack,
  signal: AbortSignal,
): Promise<Guest> {
  using _booting = waitingFor('the virtual machine to boot');
  const { run } = prepared.plan;
  const tools = findTools();
  const log: Log = ({ progress }) => void (typeof progress === 'string' && request.print(progress));
  const { files, job, ...image } = describe(prepared);
  await fillImage(files, { ...image, kernel: tools.kernel, run, log }, signal);
  const snapshot = await snapshotOf({ ...tools, ...request, run, files }, signal);
  const { folder } = resources.use(await registerRun({ run, folders: [] }));
  const control: Control = Int32Array.of(until, Number(keepsData));
  const from = { snapshot, job: JSON.stringify(job), control: Buffer.from(control.buffer) };
  try {
    return resources.use(new Guest({ ...tools, folder, from }));
  } catch (cause) {
    if (cause instanceof LabrysError) throw cause;
    throw new EnvironmentError(`${folder} cannot be written: ${writeFailure(cause)}`, {
      hint: 'The virtual machine needs a copy of its snapshot there. Set TMPDIR to use another directory.',
      cause,
    });
  }
}

/**
 * Describes a test for the guest. The result contains the job, whose file paths are translated to paths in the guest,
 * and everything that the guest's image must include to run it.
 */
function describe(prepared: PreparedTest) {
  const { plan, options, system, settings, upgrade } = prepared;
  const named = isPath(plan.system) ? [realpathSync(plan.system)] : [];
  named.push(
    ...(JSON.stringify(optionsOf(options)).match(PATH) ?? []).flatMap((word) => fileNamed(word) ?? []),
  );
  const [first] = named;
  const project = first && (packageFolderOf(first) ?? dirname(first));
  const files = new GuestFiles(/^\/(usr\/|$)/.test(project ?? '/') ? undefined : project);
  const inGuest = (word: string): string => files.pathOf(fileNamed(word) ?? word);

  const members = exampleMembers(plan, system).map((member) => ({ ...member, data: '/results' }));
  const recipes = members.flatMap((self) =>
    [system.recipe(self, members, settings), upgrade?.(self, members) ?? []].flat(),
  );
  const usesImage = options.useImage === true;
  const hasRelativeProgram = !usesImage && recipes.some(({ command: [name = ''] }) => /^[^/]+\//.test(name));
  const job: GuestJob = {
    system: isPath(plan.system) ? inGuest(plan.system) : plan.system,
    options: JSON.parse(JSON.stringify(optionsOf(options)), (_, value: unknown) =>
      typeof value === 'string' ? value.replace(PATH, inGuest) : value,
    ) as TestOptions,
    folder: hasRelativeProgram ? files.pathOf(resolve('.')) : '/project',
  };
  return {
    files,
    job,
    main: MAIN,
    preloaded: modulesOf(prepared),
    paths: named,
    packages: system.packages?.(settings, prepared.workload.name) ?? [],
    commands: argumentsOf(options.client ?? ''),
    recipes,
    usesImage,
  };
}

/**
 * Returns the real path of the file that the argument `word` refers to, or undefined if it does not refer to a file.
 */
const fileNamed = (word: string): string | undefined =>
  attempt(() => (statSync(word).isFile() ? realpathSync(word) : undefined));

/**
 * Returns the options that the guest needs, always in the same order, and omitting any that have their default value.
 */
function optionsOf(options: TestOptions): TestOptions {
  const isNeeded = (name: OptionName): boolean => {
    const { isIncidental, usual = false }: OptionRow = OPTIONS[name];
    if (name === 'useImage') return true;
    return !isIncidental && name !== 'checkBudget' && name !== 'config' && options[name] !== usual;
  };
  return Object.fromEntries(OPTION_NAMES.filter(isNeeded).map((name) => [name, options[name]]));
}

/**
 * Returns the modules that the guest loads before its snapshot. All faults and workloads are included, so that the
 * tests of a swarm can share one image.
 */
function modulesOf({ plan, options, workloadFile }: PreparedTest): readonly string[] {
  const adapters = [
    ...(isProgram(plan.system) ? ADAPTERS.program : []),
    ...(options.client ? ADAPTERS.client : []),
  ];
  const plugins = [
    ...pluginFiles('fault'),
    ...pluginFiles('workload'),
    systemFile(plan.system) ?? [],
    workloadFile,
  ];
  return [
    ...new Set(
      [...adapters.map((url) => fileURLToPath(url)), ...plugins.flat()].map((path) => realpathSync(path)),
    ),
  ];
}
