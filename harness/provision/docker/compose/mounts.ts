/** Keeps the containers of a test from changing the user's files. */
import { existsSync, lstatSync, readdirSync, readlinkSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { escaped, unescaped, type Model, type Mount } from './model.ts';

/** The folders of the operating system. They are mounted read-only, and not copied. */
const OF_MACHINE = /^\/($|var\/log$|etc\/localtime$|(dev|proc|sys|var\/lib\/docker|lib\/modules)(\/|$))/;
/** Sockets, and the folders that hold them. A read-only mount would still connect to the user's engine or database. */
const OF_SOCKETS = /\.sock(et)?$|^(\/var)?\/run$/;
const BELOW_RUN = /^(\/var)?\/run\//;

/** Where the copies of {@link pathsToCopy} are on the engine's machine, by their originals. */
export type Copies = ReadonlyMap<string, string>;

const bindsOf = ({ services }: Model): readonly Mount[] =>
  Object.values(services).flatMap(({ volumes = [] }) => volumes.filter(({ type }) => type === 'bind'));

/** The user's files and folders that containers could change, or that the engine would create. None is in another. */
export function pathsToCopy(model: Model): readonly string[] {
  const paths = bindsOf(model).flatMap(({ source = '', read_only }) => {
    if (OF_MACHINE.test(source) || isSocket(source)) return [];
    return read_only && existsSync(unescaped(source)) && !BELOW_RUN.test(source) ? [] : resolved(source);
  });
  return [...new Set(paths)].filter((path) => !paths.some((other) => other !== path && isBelow(path, other)));
}

/** The copies that are empty folders, because their originals are empty or do not exist. */
export function emptyCopies(copies: Copies): readonly string[] {
  const isEmpty = (path: string): boolean => {
    try {
      return readdirSync(path).length === 0;
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === 'ENOENT';
    }
  };
  return [...copies].flatMap(([original, copy]) => (isEmpty(unescaped(original)) ? [copy] : []));
}

/** The sockets that the test does not mount. */
export const socketsOf = (model: Model): readonly string[] => [
  ...new Set(bindsOf(model).flatMap(({ source = '' }) => (isSocket(source) ? source : []))),
];

/** The mount of a copy, or a read-only one. */
export function privateMount(mount: Mount, copies: Copies): Mount {
  const { type, source = '', target } = mount;
  if (type === 'npipe' || (type === 'bind' && isSocket(source)))
    return source.endsWith('/run')
      ? { type: 'tmpfs', target }
      : { type: 'bind', source: '/dev/null', target, read_only: true };
  if (type !== 'bind') return mount;
  const path = resolved(source);
  const [original, copy] = [...copies].find(([folder]) => isBelow(path, folder)) ?? [];
  if (original === undefined) return { ...mount, read_only: true };
  return { ...mount, source: `${copy}${path.slice(original.length).replaceAll('\\', '/')}` };
}

/** Without symbolic links: one in a copy would lead back to the original. The target of a link need not exist. */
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
