/** Rewrites bind mounts so that a test's containers cannot modify the user's files. */
import { existsSync, lstatSync, readlinkSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { escaped, unescaped, type Model, type Mount } from './model.ts';

/** Matches the directories of the operating system, which are mounted read-only instead of being copied. */
const OF_MACHINE = /^\/($|var\/log$|etc\/localtime$|(dev|proc|sys|var\/lib\/docker|lib\/modules)(\/|$))/;
/**
 * Matches sockets and the directories that contain them. Even through a read-only mount, a container could use such a
 * socket to connect to the user's engine or database.
 */
const OF_SOCKETS = /\.sock(et)?$|^(\/var)?\/run$/;
const BELOW_RUN = /^(\/var)?\/run\//;

/** Maps each path from {@link pathsToCopy} to the path of its copy on the engine's machine. */
export type Copies = ReadonlyMap<string, string>;

/** The sections of a Compose file whose entries are mounted like read-only bind mounts if they name a file. */
const FILE_SECTIONS = ['configs', 'secrets'] as const;

/** Returns the project's bind mounts, including those that Compose creates for the configs and secrets in use. */
function bindsOf(model: Model): readonly Mount[] {
  return Object.values(model.services).flatMap((service) => [
    ...(service.volumes ?? []).filter(({ type }) => type === 'bind'),
    ...FILE_SECTIONS.flatMap((section) =>
      (service[section] ?? []).flatMap(({ source }) => mountOf(model[section]?.[source]?.file) ?? []),
    ),
  ]);
}

const mountOf = (file: string | undefined): Mount | undefined =>
  file === undefined
    ? undefined
    : { type: 'bind', source: file, target: '', read_only: true, bind: { create_host_path: false } };

/** Returns the bind mounts of the user's own files, with the symbolic links in their sources resolved. */
const ownBindsOf = (model: Model): readonly (Mount & { readonly path: string })[] =>
  bindsOf(model).flatMap(({ source = '', ...mount }) =>
    OF_MACHINE.test(source) || isSocket(source) ? [] : { ...mount, source, path: resolved(source) },
  );

/** Returns the paths of the user's files that the project mounts. */
export const bindSources = (model: Model): readonly string[] => [
  ...new Set(ownBindsOf(model).map(({ path }) => path)),
];

/** Returns the {@link bindSources} for which an empty directory must not be created if they are missing. */
export const requiredSources = (model: Model): readonly string[] =>
  ownBindsOf(model).flatMap(({ path, bind }) => (bind?.create_host_path === false ? path : []));

/**
 * Returns the {@link bindSources} that must be copied. A path is copied if a container could modify it, or if the
 * engine does not see it, because the engine would then create an empty directory. No path in the result is inside
 * another.
 *
 * @param shared The paths at which the engine sees the user's files.
 */
export function pathsToCopy(model: Model, shared: ReadonlySet<string>): readonly string[] {
  const paths = ownBindsOf(model).flatMap(({ source = '', path, read_only }) =>
    read_only && shared.has(path) && !BELOW_RUN.test(source) ? [] : path,
  );
  return [...new Set(paths)].filter((path) => !paths.some((other) => other !== path && isBelow(path, other)));
}

/** Returns the sockets that the Compose file mounts. The test does not mount them. */
export const socketsOf = (model: Model): readonly string[] => [
  ...new Set(bindsOf(model).flatMap(({ source = '' }) => (isSocket(source) ? source : []))),
];

/** Rewrites a mount so that it cannot affect the user's files, by pointing it at a copy or by making it read-only. */
export function privateMount(mount: Mount, copies: Copies): Mount {
  const { type, source = '', target } = mount;
  if (type === 'npipe' || (type === 'bind' && isSocket(source)))
    return source.endsWith('/run')
      ? { type: 'tmpfs', target }
      : { type: 'bind', source: '/dev/null', target, read_only: true };
  if (type !== 'bind') return mount;
  const path = resolved(source);
  const [original, copy] = [...copies].find(([folder]) => isBelow(path, folder)) ?? [];
  if (original === undefined)
    return { ...mount, ...(!OF_MACHINE.test(source) && { source: path }), read_only: true };
  return { ...mount, source: `${copy}${path.slice(original.length).replaceAll('\\', '/')}` };
}

/** Returns the sections `configs` and `secrets` of a project, in which each file is replaced by its copy, if any. */
export function privateFiles(model: Model, copies: Copies): Pick<Model, 'configs' | 'secrets'> {
  const rewrite = (section: Model['secrets']): Model['secrets'] =>
    section &&
    Object.fromEntries(
      Object.entries(section).map(([name, entry]) => {
        const mount = mountOf(entry.file);
        return [name, mount ? { ...entry, file: privateMount(mount, copies).source } : entry];
      }),
    );
  return { configs: rewrite(model.configs), secrets: rewrite(model.secrets) };
}

/**
 * Resolves the symbolic links in the source path of a bind mount. If a link itself were copied, it would still point to
 * the user's original files. The target of a link does not have to exist.
 */
function resolved(source: string): string {
  const real = (path: string): string => {
    if (existsSync(path)) return realpathSync(path);
    if (dirname(path) === path) return path;
    const inFolder = join(real(dirname(path)), basename(path));
    const link = lstatSync(inFolder, { throwIfNoEntry: false })?.isSymbolicLink() && readlinkSync(inFolder);
    return link ? real(resolve(dirname(inFolder), link)) : inFolder;
  };
  return escaped(real(unescaped(source)));
}

const isBelow = (path: string, folder: string): boolean =>
  path === folder || path.startsWith(`${folder}/`) || path.startsWith(`${folder}\\`);

const isSocket = (source: string): boolean =>
  OF_SOCKETS.test(source) || (existsSync(unescaped(source)) && statSync(unescaped(source)).isSocket());
