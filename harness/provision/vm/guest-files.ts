/** The files of a guest, as a list that depends on their contents and not on where a project or Labrys is installed. */
import { createHash } from 'node:crypto';
import { lstatSync, readdirSync, readFileSync, readlinkSync, realpathSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

/** A file, folder or link. `mode` includes the type, as in `stat`. The content of a link is its target. */
export interface Entry {
  readonly mode: number;
  readonly content: Buffer;
  /** In seconds. Default 0. */
  readonly modified?: number;
  /** User and group. Default: root. */
  readonly owner?: readonly [number, number];
}

export const [FOLDER, FILE, LINK] = [0o040000, 0o100000, 0o120000];

/** The folder of the package `labrys`. */
export const LABRYS = realpathSync(resolve(import.meta.dirname, '../../..')).replace(/\/dist$/, '');
/** The clone, or the folder in which the package was installed. */
const HOME = LABRYS.replace(/\/node_modules\/.*/, '');
/** The installation of this Node, unless it is the system's. */
const NODE = process.execPath.startsWith('/usr/') ? undefined : dirname(dirname(process.execPath));
const MAX_LINKS = 40;

const isIn = (path: string, folder: string): boolean => path === folder || path.startsWith(`${folder}/`);

/** Files of this machine keep their paths, except that Node is in `/opt/node`, Labrys in `/labrys`, and the user's project in `/project`. */
export class GuestFiles {
  readonly entries = new Map<string, Entry>();
  /** The real paths of the regular files that were added from this machine. */
  readonly sources = new Set<string>();
  readonly #project: string | undefined;

  /** @param project a real path */
  constructor(project?: string) {
    this.#project = project;
  }

  /** Where an absolute path of this machine is in the guest. */
  pathOf(path: string): string {
    const project = this.#project;
    if (NODE && isIn(path, NODE)) return `/opt/node${path.slice(NODE.length)}`;
    if (isIn(path, HOME)) return `/labrys${path.slice(HOME.length)}`;
    if (project && isIn(path, project)) return `/project${path.slice(project.length)}`;
    return path.replace(/^.*?(?=\/node_modules\/)/, '');
  }

  /** Add a file of this machine, or a folder with its contents, and the links that lead to it. Ignores what is missing or unreadable. */
  add(path: string, isWanted: (path: string) => boolean = () => true): void {
    const real = this.#follow(path);
    if (real === undefined || this.entries.has(this.pathOf(real))) return;
    try {
      const about = lstatSync(real);
      if (about.isFile()) this.#addFile(real, about);
      if (!about.isDirectory()) return;
      this.put(this.pathOf(real), '', FOLDER | 0o755);
      for (const inner of readdirSync(real).map((name) => join(real, name)))
        if (isWanted(inner)) this.add(inner, isWanted);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EACCES') throw error;
    }
  }

  /** Add a file that this machine does not have. */
  put(path: string, content: string | Buffer, mode = FILE | 0o644): void {
    this.entries.set(path, { mode, content: typeof content === 'string' ? Buffer.from(content) : content });
  }

  /** The files as an initial RAM disk, in pieces: an archive in the format `newc` of cpio. */
  *archive(): Generator<Buffer> {
    const all = new Map(this.entries);
    for (const path of all.keys())
      if (path !== '/' && !all.has(dirname(path)))
        all.set(dirname(path), { mode: FOLDER | 0o755, content: Buffer.alloc(0) });
    const sorted = [...all].toSorted(([a], [b]) => (a < b ? -1 : 1));
    for (const [number, [path, entry]] of sorted.entries()) yield* record(number, `.${path}`, entry);
    yield* record(sorted.length, 'TRAILER!!!', { mode: 0, content: Buffer.alloc(0) });
  }

  /** The SHA-256 of the {@link archive}, and its size in bytes. */
  summary(): { readonly hash: string; readonly bytes: number } {
    const hash = createHash('sha256');
    let bytes = 0;
    for (const piece of this.archive()) {
      hash.update(piece);
      bytes += piece.length;
    }
    return { hash: hash.digest('hex'), bytes };
  }

  #addFile(path: string, { mode, mtimeMs }: { mode: number; mtimeMs: number }): void {
    const content = readFileSync(path);
    if (NODE && isIn(path, NODE)) relocate(content, NODE, this.pathOf(NODE));
    // Python ignores a compiled module whose source has another time. That of an installed file is set by its package.
    const modified = /^\/usr\/.*\.py$/.test(path) ? Math.floor(mtimeMs / 1000) : 0;
    this.entries.set(this.pathOf(path), { mode: FILE | (mode & 0o100 ? 0o755 : 0o644), content, modified });
    this.sources.add(path);
    const project = this.#project;
    // Such a file would no longer find what it names.
    for (const folder of project && isIn(path, project) ? [project, HOME] : [])
      if (content.includes(`${folder}/`)) this.put(folder, this.pathOf(folder), LINK | 0o777);
  }

  /** Add the links in a path. Returns its real path, or undefined if it has none. */
  #follow(path: string, links = 0): string | undefined {
    const names = resolve(path).split('/');
    for (let count = 2; count <= names.length && links < MAX_LINKS; count++) {
      const part = names.slice(0, count).join('/');
      const about = attempt(() => lstatSync(part));
      if (about === undefined) return undefined;
      if (!about.isSymbolicLink()) continue;
      const target = resolve(dirname(part), readlinkSync(part));
      const [from, to] = [this.pathOf(part), this.pathOf(target)];
      if (from !== to) this.put(from, to, LINK | 0o777);
      return this.#follow(join(target, ...names.slice(count)), links + 1);
    }
    return links < MAX_LINKS ? resolve(path) : undefined;
  }
}

/**
 * Replace a folder in the C strings of a binary by a shorter one, and fill them up with zeros. conda writes the folder of its installation
 * into libraries in this way, so each clone would have another image.
 */
export function relocate(binary: Buffer, from: string, to: string): void {
  if (Buffer.byteLength(from) < Buffer.byteLength(to)) return;
  for (let at = binary.indexOf(from); at >= 0; at = binary.indexOf(from, at + 1)) {
    const end = binary.indexOf(0, at);
    if (end < 0) return;
    const replaced = binary.toString('utf8', at, end).replaceAll(from, to);
    binary.fill(0, at, end).write(replaced, at, end - at);
  }
}

/** The result of a call of the file system, or undefined if it fails. */
export function attempt<T>(call: () => T): T | undefined {
  try {
    return call();
  } catch {
    return undefined;
  }
}

/** See Documentation/driver-api/early-userspace/buffer-format.rst of Linux. */
function* record(number: number, path: string, entry: Entry): Generator<Buffer> {
  const { mode, content, modified = 0, owner = [0, 0] } = entry;
  const name = Buffer.from(`${path}\0`);
  const fields = [number, mode, ...owner, 1, modified, content.length, 0, 0, 0, 0, name.length, 0];
  const header = Buffer.from(`070701${fields.map((field) => field.toString(16).padStart(8, '0')).join('')}`);
  const padding = (length: number): Buffer => Buffer.alloc(-length & 3);
  yield Buffer.concat([header, name, padding(header.length + name.length)]);
  yield content;
  yield padding(content.length);
}
