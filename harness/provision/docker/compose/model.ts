import { existsSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { parseEnv } from 'node:util';
import { UsageError } from '../../../errors.ts';
import { quoted } from '../../../support/shell-words.ts';
import { compose, ComposeFailure, findCompose } from './program.ts';

/**
 * A Compose project in the form that `docker compose config --format json` prints. Anchors, variables, `extends`,
 * `include` and profiles have been resolved, paths are absolute, every setting uses its long syntax, and dollar signs
 * are doubled. This type declares only the fields that Labrys reads.
 */
export interface Model {
  readonly name: string;
  readonly services: Readonly<Record<string, ComposeService>>;
  readonly networks?: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  readonly volumes?: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  readonly secrets?: Readonly<Record<string, { readonly file?: string; readonly environment?: string }>>;
  readonly configs?: Model['secrets'];
}

export interface ComposeService {
  readonly image?: string;
  readonly build?: Readonly<Record<string, unknown>>;
  readonly command?: readonly string[] | null;
  readonly entrypoint?: readonly string[] | null;
  readonly environment?: Readonly<Record<string, string | null>>;
  readonly container_name?: string;
  readonly depends_on?: Readonly<Record<string, { readonly condition: string }>>;
  readonly deploy?: {
    readonly replicas?: number;
    readonly resources?: { readonly limits?: Readonly<Record<string, unknown>> };
  };
  readonly scale?: number;
  readonly ports?: readonly {
    readonly target: number;
    readonly published?: string;
    readonly protocol?: string;
  }[];
  readonly devices?: readonly (string | { readonly source: string })[];
  readonly expose?: readonly string[];
  readonly healthcheck?: { readonly test?: readonly string[]; readonly disable?: boolean };
  readonly links?: readonly string[];
  readonly network_mode?: string;
  readonly networks?: Readonly<
    Record<string, { readonly aliases?: readonly string[]; readonly ipv4_address?: string } | null>
  >;
  readonly secrets?: readonly { readonly source: string; readonly target?: string }[];
  readonly configs?: ComposeService['secrets'];
  readonly sysctls?: Readonly<Record<string, string>>;
  readonly tmpfs?: string | readonly string[];
  readonly volumes?: readonly Mount[];
  readonly volumes_from?: readonly string[];
  readonly [other: string]: unknown;
}

export interface Mount {
  readonly type: string;
  readonly source?: string;
  readonly target: string;
  readonly read_only?: boolean;
  readonly bind?: { readonly create_host_path?: boolean };
}

/**
 * Uses Compose to parse a file, which does not require a running engine. Throws a {@link UsageError} if the file is not
 * a valid Compose file.
 */
export async function readModel(
  file: string,
  profiles: readonly string[] = [],
  variables?: Readonly<Record<string, string>>,
): Promise<Model> {
  if (!statSync(file, { throwIfNoEntry: false })?.isFile())
    throw new UsageError(`${file}: no such file`, { hint: 'Check the path of the compose file.' });
  const words = configWords(file, profiles);
  let model: Model;
  try {
    model = JSON.parse(await compose([...words, '--format', 'json'], { variables })) as Model;
  } catch (cause) {
    if (!(cause instanceof ComposeFailure)) throw cause;
    throw new UsageError(`Compose cannot read ${file}: ${cause.message}`, {
      hint: `Correct the file until \`${[...(await findCompose()), ...words].map(quoted).join(' ')}\` accepts it.`,
    });
  }
  if (Object.keys(model.services ?? {}).length > 0) return model;
  throw new UsageError(`${file} does not start any services`, {
    hint: 'Add `services` to it. If every service belongs to a profile, select one with --option profiles=NAME.',
  });
}

const configWords = (file: string, profiles: readonly string[] = []): readonly string[] => [
  ...[file, ...overridesOf(file)].flatMap((path) => ['-f', path]),
  ...profiles.flatMap((profile) => ['--profile', profile]),
  'config',
];

const textOf = (path: string): string =>
  statSync(path, { throwIfNoEntry: false })?.isFile() ? readFileSync(path, 'utf8') : '';

/** Returns the source text of a Compose project and of the files that it includes, without interpolating variables. */
export const readTemplate = (file: string, profiles?: readonly string[]): Promise<string> =>
  compose([...configWords(file, profiles), '--no-interpolate', '--format', 'json']).catch(() =>
    // Older versions of Compose fail here if a variable stands in for a number. Fall back to the raw text of the files.
    [file, ...overridesOf(file)].map(textOf).join('\n'),
  );

/**
 * Returns the variables in the project's `.env` file. Values that refer to other variables are resolved by Compose,
 * provided that the installed version can print them.
 */
export async function dotEnvOf(file: string): Promise<Readonly<Record<string, string | undefined>>> {
  const written = Object.entries(parseEnv(textOf(join(dirname(file), '.env'))));
  if (!written.some(([, value]) => value?.includes('$'))) return Object.fromEntries(written);
  const lines = (await compose([...configWords(file), '--environment']).catch(() => '')).split('\n');
  const resolved = (name: string): string | undefined =>
    lines.find((line) => line.startsWith(`${name}=`))?.slice(name.length + 1);
  return Object.fromEntries(
    written.map(([name, value]) => [name, value?.includes('$') ? resolved(name) : value]),
  );
}

/**
 * Returns the override file that belongs to a Compose file, if there is one. `docker compose up` merges
 * `compose.override.yml` into `compose.yml` automatically, but not when the file is given with `-f`.
 */
function overridesOf(file: string): readonly string[] {
  const [, name] = /^((?:docker-)?compose)\.ya?ml$/.exec(basename(file)) ?? [];
  if (name === undefined) return [];
  const paths = ['yml', 'yaml'].map((type) => join(dirname(file), `${name}.override.${type}`));
  return paths.filter((path) => existsSync(path)).slice(0, 1);
}

/**
 * Returns the names of a service's nodes. This is the service's own name, or `app-1`, `app-2` and so on if it has
 * replicas.
 */
export function nodesOf({ services }: Model, name: string): readonly string[] {
  const { deploy, scale = deploy?.replicas ?? 1 } = services[name] as ComposeService;
  return scale === 1 ? [name] : Array.from({ length: scale }, (_, i) => `${name}-${i + 1}`);
}

/**
 * Returns the container-side TCP ports that a service publishes or exposes. For a port range, only the first port is
 * included.
 */
export const portsOf = ({ ports = [], expose = [] }: ComposeService): readonly number[] => [
  ...new Set([
    ...ports.filter(({ protocol }) => protocol !== 'udp').map(({ target }) => target),
    ...expose.filter((port) => !port.endsWith('/udp')).map((port) => Number.parseInt(port)),
  ]),
];

/** Returns true if a service has its own network namespace and is attached to a network. */
export const hasOwnAddress = ({ network_mode: mode }: ComposeService): boolean =>
  mode === undefined || mode === 'bridge' || mode === 'default';

/**
 * Converts a string from the model to the form that containers see, by unescaping `$$` to `$`. `escaped` does the
 * reverse.
 */
export const unescaped = (text: string): string => text.replaceAll('$$', '$');
export const escaped = (text: string): string => text.split('$').join('$$');
