/**
 * Simulates a machine's disk. This file determines how long disk operations take, and implements what faults and the
 * harness can do to the disk.
 */
import { posix } from 'node:path';
import type { Damage, DiskFault, DiskOperation, NodeDisk, UnsyncedData } from '../runtime.ts';
import type { LinkContext } from './context.ts';
import {
  FileError,
  FileSystem,
  PAGE_BYTES,
  READ,
  WRITE,
  type FileOperation,
  type FileStatus,
  type FolderEntry,
  type OpenMode,
} from './file-system.ts';

/** The duration of an operation that is served from the page cache, in milliseconds. */
const CACHED_MS = 0.02;
/**
 * The directory in which the harness keeps its own files for checking that a disk fault took effect. Programs cannot
 * access it.
 */
const PROBES = '/probes';
/**
 * Before a simulated crash, the harness writes this many pages without syncing them. Afterward it checks which of them
 * survived, to confirm that the crash had the intended effect. If each page survives with probability 1/10, the chance
 * that none survives is only 1 in 700,000.
 */
const PROBE_PAGES = 128;
const PROBE_OFFSETS = Array.from({ length: PROBE_PAGES }, (_, page) => page * PAGE_BYTES);
const MARK = Buffer.of(1);
const [FILE, FOLDER] = [1, 2];

export class SimulatedDisk implements NodeDisk {
  readonly fileSystem: FileSystem;
  readonly #context: LinkContext;
  readonly #name: string;
  readonly #dataFolder: string;
  /** The original and the corrupted contents of each corrupted file, keyed by path. */
  readonly #damaged = new Map<string, { readonly original: Buffer; readonly damaged: Buffer }>();

  /** Called when the machine loses power. */
  onCrash = (): void => {};
  #probedNames = 0;

  /** @param dataFolder The directory that the paths in {@link NodeDisk} are relative to. */
  constructor(context: LinkContext, name: string, wallMs: () => number, dataFolder: string) {
    this.fileSystem = new FileSystem(context.random.fork(`disk ${name}`), wallMs);
    this.#context = context;
    this.#name = name;
    this.#dataFolder = dataFolder;
    for (const folder of [PROBES, dataFolder]) this.makeFolder(folder);
    this.#save(`${PROBES}/page`, Buffer.alloc(PAGE_BYTES));
    this.fileSystem.syncAll();
  }

  /** Returns how long a file operation takes, in milliseconds. */
  durationOf(operation: FileOperation): number {
    const { fileSystem } = this;
    return (
      (fileSystem.syncs(operation) ? this.#context.delays.ofSync(this.#name) : CACHED_MS) +
      fileSystem.delayOf(operation)
    );
  }

  makeFolder(path: string): void {
    if (this.#exists(path)) return;
    this.makeFolder(posix.dirname(path));
    this.#perform('mkdir', path, 0o755);
  }

  /** Writes files and makes them durable. The paths are relative to the data directory. */
  writeFiles(files: Readonly<Record<string, string>>): void {
    for (const [name, text] of Object.entries(files)) {
      const path = posix.join(this.#dataFolder, name);
      this.makeFolder(posix.dirname(path));
      this.#save(path, Buffer.from(text));
      this.#withFile(posix.dirname(path), READ, (handle) => this.#perform('sync', handle));
    }
  }

  /** Replaces everything in the data directory with these files, durably. */
  wipe(files: Readonly<Record<string, string>>): void {
    this.#empty(this.#dataFolder);
    this.#damaged.clear();
    this.writeFiles(files);
    this.fileSystem.syncAll();
  }

  #empty(folder: string): void {
    for (const [name, type] of this.#perform<FolderEntry[]>('readdir', folder)) {
      const path = posix.join(folder, name);
      if (type === FOLDER) this.#empty(path);
      this.#perform(type === FOLDER ? 'rmdir' : 'unlink', path);
    }
  }

  /** Returns the contents of the regular files in the data directory, keyed by relative path. */
  contents(folder = ''): ReadonlyMap<string, Buffer> {
    const at = (path: string): string => posix.join(this.#dataFolder, path);
    const entries = this.#exists(at(folder)) ? this.#perform<FolderEntry[]>('readdir', at(folder)) : [];
    return new Map(
      entries.flatMap(([name, type]) => {
        const path = posix.join(folder, name);
        return type === FOLDER
          ? [...this.contents(path)]
          : type === FILE
            ? [[path, this.#load(at(path))] as const]
            : [];
      }),
    );
  }

  async crash(keep: UnsyncedData): ReturnType<NodeDisk['crash']> {
    this.onCrash();
    return this.fileSystem.crash(keep);
  }

  async writeBack(): Promise<number> {
    return this.fileSystem.writeBack();
  }

  async markDurable(): Promise<void> {
    this.fileSystem.syncAll();
  }

  async setFault(operation: DiskOperation, fault: DiskFault): Promise<void> {
    this.fileSystem.setFault(operation, fault);
  }

  async faultHits(operation: DiskOperation): Promise<number> {
    return this.fileSystem.hits[operation];
  }

  async probe(kind: DiskOperation): ReturnType<NodeDisk['probe']> {
    const { fileSystem } = this;
    const result = this.#withFile(`${PROBES}/page`, WRITE, (handle) => {
      const { size } = this.#perform<FileStatus>('stat', handle, true);
      const operation =
        kind === 'read'
          ? (['read', handle, 1, 0] as const)
          : kind === 'sync'
            ? (['sync', handle] as const)
            : (['write', handle, kind === 'allocate' ? size : 0, Buffer.alloc(1)] as const);
      const ms = this.durationOf(operation);
      try {
        fileSystem.probe(operation);
        return { ms };
      } catch (error) {
        return { ms, error: (error as FileError).code };
      }
    });
    await new Promise<void>((resolve) => this.#context.after(result.ms, resolve));
    return result;
  }

  async writeUnsynced(): Promise<UnsyncedData> {
    // Reuse an existing file. Creating a new file would require a directory sync, which would also make the directory
    // changes of the program under test durable.
    this.#withFile(`${PROBES}/page`, { ...WRITE, truncate: true }, (handle) => {
      // Use a sparse file and write single bytes. Allocating megabytes of buffers for every fault would make V8 run
      // several full garbage collections per test.
      this.#perform('truncate', handle, PROBE_PAGES * PAGE_BYTES);
      // Allocate the first page now. The `probe` method later overwrites this page to test whether writes fail, and
      // that test must not need new disk space.
      this.#perform('write', handle, 0, Buffer.of(0));
      this.#perform('sync', handle);
      for (const offset of PROBE_OFFSETS) this.#perform('write', handle, offset, MARK);
    });
    this.makeFolder(`${PROBES}/${++this.#probedNames}`);
    return { pages: PROBE_PAGES, names: 1 };
  }

  async countUnsynced(): Promise<UnsyncedData> {
    const marked = this.#withFile(`${PROBES}/page`, READ, (handle) =>
      PROBE_OFFSETS.filter((offset) => MARK.equals(this.#perform('read', handle, 1, offset))),
    );
    return {
      pages: marked.length,
      names: Number(this.#exists(`${PROBES}/${this.#probedNames}`)),
    };
  }

  async files(): ReturnType<NodeDisk['files']> {
    return [...this.contents()].flatMap(([path, { length }]) => (length > 0 ? { path, size: length } : []));
  }

  async damage(path: string, how: Damage): Promise<void> {
    const file = posix.join(this.#dataFolder, path);
    const bytes = this.#load(file);
    const damaged = Buffer.from(
      bytes.subarray(0, 'cut' in how ? Math.max(0, bytes.length - how.cut) : undefined),
    );
    for (const bit of 'flip' in how ? how.flip : [])
      damaged[bit >> 3] = (damaged[bit >> 3] ?? 0) ^ (1 << (bit & 7));
    this.#save(file, damaged);
    this.#damaged.set(path, { original: this.#damaged.get(path)?.original ?? bytes, damaged });
  }

  async damaged(): ReturnType<NodeDisk['damaged']> {
    const contents = this.contents();
    return [...this.#damaged].flatMap(([path, { original }]) => {
      const now = contents.get(path);
      const bytes = original.filter((byte, i) => byte !== now?.[i]).length;
      return bytes > 0 ? { path, bytes } : [];
    });
  }

  async repair(): Promise<readonly string[]> {
    const contents = this.contents();
    const modified: string[] = [];
    for (const [path, { original, damaged }] of this.#damaged)
      if (contents.get(path)?.equals(damaged)) this.#save(posix.join(this.#dataFolder, path), original);
      else modified.push(path);
    this.#damaged.clear();
    return modified;
  }

  #perform<T>(...operation: FileOperation): T {
    return this.fileSystem.withoutFaults(() => this.fileSystem.perform(operation) as T);
  }

  #withFile<T>(path: string, mode: OpenMode, use: (handle: number) => T): T {
    const handle = this.#perform<number>('open', path, mode);
    try {
      return use(handle);
    } finally {
      this.#perform('close', handle);
    }
  }

  #load(path: string): Buffer {
    return this.#withFile(path, READ, (handle) => this.#perform('read', handle, Infinity, 0));
  }

  /** Replaces the contents of a file and syncs it, so that they are durable. */
  #save(path: string, bytes: Buffer): void {
    this.#withFile(path, { ...WRITE, truncate: true }, (handle) => {
      this.#perform('write', handle, 0, bytes);
      this.#perform('sync', handle);
    });
  }

  #exists(path: string): boolean {
    try {
      this.#perform('stat', path, false);
      return true;
    } catch (error) {
      if (error instanceof FileError) return false;
      throw error;
    }
  }
}
