/**
 * Plays a file system with its page cache, in memory. It keeps the same promises as `labfs` does for real nodes: pages are durable
 * when their file is synced, changes to names when an affected folder is, and a truncation at once.
 */
import { posix } from 'node:path';
import type { Random } from '../random.ts';
import type { DiskFault, DiskOperation, UnsyncedData } from '../runtime.ts';

export const PAGE_BYTES = 4096;
const MAX_LINKS = 40;
/** Older changes to names are durable. */
const MAX_UNSYNCED_NAMES = 1024;

/** For each kind of inode, its bits in `st_mode` and libuv's number for it in a folder. */
const KINDS = { file: [0o100_000, 1], folder: [0o040_000, 2], link: [0o120_000, 3] } as const;

export interface OpenMode extends Readonly<
  Record<'read' | 'write' | 'create' | 'exclusive' | 'truncate' | 'append', boolean>
> {
  /** Each write is synced, as with `O_SYNC`. */
  readonly sync: boolean;
  readonly permissions: number;
}

export const READ: OpenMode = {
  read: true,
  write: false,
  create: false,
  exclusive: false,
  truncate: false,
  append: false,
  sync: false,
  permissions: 0o644,
};
export const WRITE: OpenMode = { ...READ, write: true, create: true };

/** Times are in ms since 1970. */
export interface FileStatus extends Readonly<
  Record<'accessedMs' | 'modifiedMs' | 'changedMs' | 'createdMs', number>
> {
  readonly mode: number;
  readonly inode: number;
  readonly links: number;
  readonly size: number;
}

export type Attributes = Partial<Readonly<Record<'permissions' | 'accessedMs' | 'modifiedMs', number>>>;
export type FolderEntry = readonly [name: string, libuvType: number];

/** A system call. Paths are absolute, and an offset of null is the current position of the handle. */
export type FileOperation =
  | readonly ['open', path: string, mode: OpenMode]
  | readonly ['close' | 'sync', handle: number]
  | readonly ['read', handle: number, length: number, offset: number | null]
  | readonly ['write', handle: number, offset: number | null, bytes: Uint8Array]
  | readonly ['truncate', handle: number, size: number]
  | readonly ['stat', pathOrHandle: string | number, followLink: boolean]
  | readonly ['change', pathOrHandle: string | number, followLink: boolean, Attributes]
  | readonly ['mkdir', path: string, permissions: number]
  | readonly ['readdir' | 'rmdir' | 'unlink' | 'readlink' | 'realpath', path: string]
  | readonly ['rename' | 'link', from: string, to: string]
  | readonly ['symlink', path: string, target: string];

/** A failed system call. `code` is the name of its error, such as `ENOENT`. */
export class FileError extends Error {
  readonly code: string;

  constructor(code: string) {
    super(code);
    this.code = code;
  }
}

interface Inode {
  readonly kind: keyof typeof KINDS;
  readonly number: number;
  readonly attributes: Record<keyof Attributes | 'changedMs' | 'createdMs', number>;
  links: number;
  /** Of a file. Pages that are absent contain zeros. */
  readonly pages: Map<number, Buffer>;
  size: number;
  /** Of a folder. */
  readonly entries: Map<string, Inode>;
  /** Of a symbolic link. */
  target: string;
}

/** The durable state of a file that has changed since it was synced: its size, and the pages that differ. */
interface Durable {
  size: number;
  readonly pages: Map<number, Buffer | undefined>;
}

interface Handle {
  readonly inode: Inode;
  readonly mode: OpenMode;
  position: number;
}

/** A name in a folder, and what it refers to. */
interface Entry {
  readonly folder: Inode;
  readonly name: string;
  readonly inode: Inode | undefined;
}

export class FileSystem {
  readonly #random: Random;
  readonly #wallMs: () => number;
  readonly #root: Inode;
  readonly #handles = new Map<number, Handle>();
  readonly #unsyncedFiles = new Map<Inode, Durable>();
  /** The changes to names that are not durable, oldest first. Each has the entries as they were before. */
  readonly #unsyncedNames: (readonly Entry[])[] = [];
  /** The last change to names before the last sync. */
  #namesBeforeSync: readonly Entry[] = [];
  readonly #faults = new Map<DiskOperation, DiskFault>();
  /** The number of operations that the current faults have affected. */
  readonly hits: Record<DiskOperation, number> = { read: 0, write: 0, allocate: 0, sync: 0 };
  /** Pages that a full disk has left, or that were freed since. */
  #freePages = 0;
  #lastNumber = 1;

  constructor(random: Random, wallMs: () => number) {
    this.#random = random;
    this.#wallMs = wallMs;
    this.#root = this.#newInode('folder', 0o755);
  }

  /** Throws a {@link FileError} if it fails. */
  perform(operation: FileOperation): unknown {
    switch (operation[0]) {
      case 'open':
        return this.#open(operation[1], operation[2]);
      case 'close':
        return void this.#handles.delete(operation[1]);
      case 'read':
        return this.#read(this.#handle(operation[1]), operation[2], operation[3]);
      case 'write':
        return this.#write(this.#handle(operation[1]), operation[2], operation[3]);
      case 'truncate': {
        const { inode, mode } = this.#handle(operation[1]);
        return mode.write ? this.#truncate(inode, operation[2]) : fail('EINVAL');
      }
      case 'sync':
        return this.#sync(this.#handle(operation[1]).inode);
      case 'stat':
        return statusOf(this.#inode(operation[1], operation[2]));
      case 'change':
        return void Object.assign(this.#inode(operation[1], operation[2]).attributes, operation[3], {
          changedMs: this.#wallMs(),
        });
      case 'mkdir':
        return void this.#create(this.#find(operation[1], false), 'folder', operation[2]);
      case 'symlink':
        return void (this.#create(this.#find(operation[1], false), 'link', 0o777).target = operation[2]);
      case 'readdir': {
        const { kind, entries } = this.#inode(operation[1], true);
        if (kind !== 'folder') fail('ENOTDIR');
        return [...entries]
          .map(([name, inode]): FolderEntry => [name, KINDS[inode.kind][1]])
          .sort(([a], [b]) => (a < b ? -1 : 1));
      }
      case 'readlink':
        return this.#inode(operation[1], false).target || fail('EINVAL');
      case 'realpath': {
        const { inode, path } = this.#find(operation[1], true);
        return inode ? path : fail('ENOENT');
      }
      case 'rmdir':
      case 'unlink': {
        const entry = this.#find(operation[1], false);
        checkRemoval(entry.inode ?? fail('ENOENT'), operation[0] === 'rmdir');
        return this.#changeNames({ ...entry, inode: undefined });
      }
      case 'link': {
        const [inode, to] = [this.#inode(operation[1], false), this.#find(operation[2], false)];
        if (to.inode) fail('EEXIST');
        return inode.kind === 'folder' ? fail('EPERM') : this.#changeNames({ ...to, inode });
      }
      case 'rename':
        return this.#rename(operation[1], operation[2]);
    }
  }

  /** Whether the operation waits for the device, and not only for the page cache. */
  syncs([name, handle]: FileOperation): boolean {
    return name === 'sync' || (name === 'write' && this.#handles.get(handle)?.mode.sync === true);
  }

  /** By how many ms the current faults delay the operation. */
  delayOf(operation: FileOperation): number {
    const [name] = operation;
    const delay = (kind: DiskOperation): number => this.#faults.get(kind)?.delayMs ?? 0;
    return (
      (name === 'read' || name === 'write' ? delay(name) : 0) + (this.syncs(operation) ? delay('sync') : 0)
    );
  }

  setFault(operation: DiskOperation, fault: DiskFault): void {
    this.#faults.set(operation, fault);
    this.hits[operation] = 0;
    if (operation === 'allocate') this.#freePages = fault.freePages ?? 0;
  }

  /** Run `work` of the harness, which the current faults do not affect, and which frees no space. */
  withoutFaults<T>(work: () => T): T {
    const [faults, freePages] = [[...this.#faults], this.#freePages];
    this.#faults.clear();
    try {
      return work();
    } finally {
      this.#freePages = freePages;
      for (const [operation, fault] of faults) this.#faults.set(operation, fault);
    }
  }

  /** The program has ended. What it wrote stays in the page cache. */
  closeAll(): void {
    this.#handles.clear();
  }

  syncAll(): void {
    this.#unsyncedFiles.clear();
    this.#unsyncedNames.length = 0;
  }

  /** See {@link NodeDisk.writeBack}. */
  writeBack(): number {
    this.#unsyncedNames.splice(0, this.#unsyncedNames.indexOf(this.#namesBeforeSync) + 1);
    let written = 0;
    for (const durable of this.#unsyncedFiles.values()) {
      const indexes = [...durable.pages.keys()].sort((a, b) => a - b);
      for (const index of indexes.slice(0, this.#random.pick([0, this.#random.below(indexes.length)]))) {
        durable.pages.delete(index);
        durable.size = Math.max(durable.size, (index + 1) * PAGE_BYTES);
        written++;
      }
    }
    return written;
  }

  /** See {@link NodeDisk.crash}. */
  crash(keep: UnsyncedData): { lost: number; kept: number; undoneNames: number } {
    let [lost, kept] = [0, 0];
    for (const [inode, durable] of this.#unsyncedFiles) {
      let { size } = durable;
      for (const [index, page] of durable.pages) {
        if (this.#random.fraction() < keep.pages) {
          kept++;
          size = Math.max(size, Math.min(inode.size, (index + 1) * PAGE_BYTES));
          continue;
        }
        lost++;
        if (page) inode.pages.set(index, page);
        else inode.pages.delete(index);
      }
      inode.size = size;
    }
    const undone = this.#unsyncedNames.slice(Math.floor(keep.names * this.#unsyncedNames.length));
    for (const entries of undone.toReversed()) for (const entry of entries) this.#setEntry(entry);
    this.syncAll();
    return { lost, kept, undoneNames: undone.length };
  }

  #open(path: string, mode: OpenMode): number {
    const entry = this.#find(path, !mode.exclusive);
    const inode =
      entry.inode && !(mode.create && mode.exclusive)
        ? entry.inode
        : mode.create
          ? this.#create(entry, 'file', mode.permissions)
          : fail('ENOENT');
    if (inode.kind === 'folder' && mode.write) fail('EISDIR');
    if (mode.truncate && inode.size > 0) this.#truncate(inode, 0);
    this.#handles.set(++this.#lastNumber, { inode, mode, position: 0 });
    return this.#lastNumber;
  }

  #read(handle: Handle, length: number, offset: number | null): Uint8Array {
    const { inode, mode } = handle;
    if (!mode.read) fail('EBADF');
    if (inode.kind === 'folder') fail('EISDIR');
    this.#mayFail('read');
    const start = offset ?? handle.position;
    const bytes = Buffer.alloc(Math.max(0, Math.min(length, inode.size - start)));
    for (const { index, inPage, done } of pagesOf(start, bytes.length))
      inode.pages.get(index)?.copy(bytes, done, inPage);
    if (offset === null) handle.position += bytes.length;
    return bytes;
  }

  #write(handle: Handle, offset: number | null, bytes: Uint8Array): number {
    const { inode, mode } = handle;
    if (!mode.write) fail('EBADF');
    if (bytes.length === 0) return 0;
    const start = mode.append ? inode.size : (offset ?? handle.position);
    // As in Linux, a full disk takes the bytes that fit, and reports no error before the next write.
    const room = (Math.ceil(inode.size / PAGE_BYTES) + this.#freePages) * PAGE_BYTES - start;
    if (room > 0 && room < bytes.length && this.#faults.get('allocate')?.error !== undefined)
      return this.#write(handle, offset, bytes.subarray(0, room));
    this.#mayFail('write');
    const end = start + bytes.length;
    const newPages = Math.max(0, Math.ceil(end / PAGE_BYTES) - Math.ceil(inode.size / PAGE_BYTES));
    if (newPages > this.#freePages) this.#mayFail('allocate');
    else this.#freePages -= newPages;
    const durable = this.#unsyncedFiles.get(inode) ?? { size: inode.size, pages: new Map() };
    this.#unsyncedFiles.set(inode, durable);
    for (const { index, inPage, done } of pagesOf(start, bytes.length)) {
      if (!durable.pages.has(index)) {
        const old = inode.pages.get(index);
        durable.pages.set(index, old);
        inode.pages.set(index, old ? Buffer.from(old) : Buffer.alloc(PAGE_BYTES));
      }
      inode.pages.get(index)?.set(bytes.subarray(done, done + PAGE_BYTES - inPage), inPage);
    }
    inode.size = Math.max(inode.size, end);
    this.#touch(inode);
    if (offset === null) handle.position = end;
    if (mode.sync) this.#sync(inode);
    return bytes.length;
  }

  #truncate(inode: Inode, size: number): void {
    for (const index of inode.pages.keys()) if (index * PAGE_BYTES >= size) inode.pages.delete(index);
    inode.pages.get(Math.floor(size / PAGE_BYTES))?.fill(0, size % PAGE_BYTES);
    this.#freePages += Math.max(0, Math.ceil(inode.size / PAGE_BYTES) - Math.ceil(size / PAGE_BYTES));
    inode.size = size;
    this.#touch(inode);
    this.#unsyncedFiles.delete(inode);
  }

  #sync(inode: Inode): void {
    this.#mayFail('sync');
    this.#unsyncedFiles.delete(inode);
    this.#namesBeforeSync = this.#unsyncedNames.at(-1) ?? [];
    if (inode.kind !== 'folder') return;
    const last = this.#unsyncedNames.findLastIndex((entries) =>
      entries.some(({ folder }) => folder === inode),
    );
    this.#unsyncedNames.splice(0, last + 1);
  }

  #create(entry: Entry, kind: Inode['kind'], permissions: number): Inode {
    if (entry.inode) fail('EEXIST');
    this.#mayFail('write');
    const inode = this.#newInode(kind, permissions);
    this.#changeNames({ ...entry, inode });
    return inode;
  }

  #rename(fromPath: string, toPath: string): void {
    const [from, to] = [this.#find(fromPath, false), this.#find(toPath, false)];
    const inode = from.inode ?? fail('ENOENT');
    if (to.inode === inode) return;
    if (to.path.startsWith(`${from.path}/`)) fail('EINVAL');
    if (from.path.startsWith(`${to.path}/`)) fail('ENOTEMPTY');
    if (to.inode) checkRemoval(to.inode, inode.kind === 'folder');
    this.#changeNames({ ...to, inode }, { ...from, inode: undefined });
  }

  /** Change entries of folders, all or none of which survive a crash. */
  #changeNames(...entries: readonly Entry[]): void {
    this.#unsyncedNames.push(
      entries.map(({ folder, name }) => ({ folder, name, inode: folder.entries.get(name) })),
    );
    if (this.#unsyncedNames.length > MAX_UNSYNCED_NAMES) this.#unsyncedNames.shift();
    for (const entry of entries) this.#setEntry(entry);
  }

  #setEntry({ folder, name, inode }: Entry): void {
    const old = folder.entries.get(name);
    if (old && --old.links === 0) this.#freePages += Math.ceil(old.size / PAGE_BYTES);
    if (inode) {
      inode.links++;
      folder.entries.set(name, inode);
    } else folder.entries.delete(name);
    this.#touch(folder);
  }

  /** The entry for a path, which may be empty, and the path without symbolic links. */
  #find(path: string, followLink: boolean, links = 0): Entry & { readonly path: string } {
    if (links > MAX_LINKS) fail('ELOOP');
    const names = path.split('/').filter((name) => name !== '');
    let entry: Entry = { folder: this.#root, name: '', inode: this.#root };
    for (const [i, name] of names.entries()) {
      const folder = entry.inode ?? fail('ENOENT');
      if (folder.kind !== 'folder') fail('ENOTDIR');
      if (Buffer.byteLength(name) > 255) fail('ENAMETOOLONG');
      entry = { folder, name, inode: folder.entries.get(name) };
      if (entry.inode?.kind === 'link' && (followLink || i < names.length - 1))
        return this.#find(
          posix.resolve('/', ...names.slice(0, i), entry.inode.target, ...names.slice(i + 1)),
          followLink,
          links + 1,
        );
    }
    return { ...entry, path };
  }

  #inode(target: string | number, followLink: boolean): Inode {
    return typeof target === 'number'
      ? this.#handle(target).inode
      : (this.#find(target, followLink).inode ?? fail('ENOENT'));
  }

  #handle(number: number): Handle {
    return this.#handles.get(number) ?? fail('EBADF');
  }

  #newInode(kind: Inode['kind'], permissions: number): Inode {
    const now = this.#wallMs();
    const attributes = { permissions, accessedMs: now, modifiedMs: now, changedMs: now, createdMs: now };
    return {
      kind,
      number: ++this.#lastNumber,
      attributes,
      links: 0,
      pages: new Map(),
      size: 0,
      entries: new Map(),
      target: '',
    };
  }

  #touch({ attributes }: Inode): void {
    attributes.modifiedMs = attributes.changedMs = this.#wallMs();
  }

  #mayFail(operation: DiskOperation): void {
    const { error, share = 1, delayMs = 0 } = this.#faults.get(operation) ?? {};
    const fails = error !== undefined && this.#random.fraction() < share;
    if (fails || delayMs > 0) this.hits[operation]++;
    if (fails) fail(error);
  }
}

function fail(code: string): never {
  throw new FileError(code);
}

function checkRemoval({ kind, entries }: Inode, asFolder: boolean): void {
  if (asFolder !== (kind === 'folder')) fail(asFolder ? 'ENOTDIR' : 'EISDIR');
  if (entries.size > 0) fail('ENOTEMPTY');
}

function statusOf({ kind, number, attributes, links, size, target }: Inode): FileStatus {
  const { permissions, ...times } = attributes;
  const sizes = { file: size, folder: PAGE_BYTES, link: Buffer.byteLength(target) };
  return { ...times, mode: KINDS[kind][0] | (permissions & 0o7777), inode: number, links, size: sizes[kind] };
}

/** The pages of a range of bytes: where the range begins in each, and how many of its bytes are in earlier ones. */
function* pagesOf(start: number, length: number): Iterable<{ index: number; inPage: number; done: number }> {
  for (let done = 0; done < length;) {
    const inPage = (start + done) % PAGE_BYTES;
    yield { index: Math.floor((start + done) / PAGE_BYTES), inPage, done };
    done += PAGE_BYTES - inPage;
  }
}
