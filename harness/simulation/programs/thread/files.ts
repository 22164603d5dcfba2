/**
 * Simulates libuv's file functions, on top of which Node's real `fs` module runs. The simulated disk itself is in
 * `../../file-system.ts`.
 */
import { dirname, join, resolve } from 'node:path';
import type { Attributes, FileStatus, FolderEntry, OpenMode } from '../../file-system.ts';
import { isOnDisk } from '../paths.ts';
import type { Replacements } from './bindings.ts';
import {
  absolute,
  atDescriptor,
  atPath,
  close,
  fileError,
  open,
  runAsync,
  runSync,
  textOf,
  type Path,
  type Steps,
} from './descriptors.ts';
import { internalBinding, realm, type Internal } from './internals.ts';
import { refuse } from './kernel.ts';
import { fraction, kernelFraction } from './random.ts';
import { isHidden, nativeFiles, refuseWriting } from './real-files.ts';

const constants = internalBinding('constants').fs;
const { O_RDONLY, O_WRONLY, O_RDWR, O_CREAT, O_EXCL, O_TRUNC, O_APPEND, O_SYNC, O_DSYNC, S_IFMT, S_IFDIR } =
  constants;
const CHUNK_BYTES = 2 ** 16;

type Position = number | bigint | null | undefined;
type Encoding = BufferEncoding | 'buffer' | null | undefined;

const modeOf = (flags: number, permissions = 0o666): OpenMode => ({
  read: (flags & O_WRONLY) === 0,
  write: (flags & (O_WRONLY | O_RDWR)) !== 0,
  create: (flags & O_CREAT) !== 0,
  exclusive: (flags & O_EXCL) !== 0,
  truncate: (flags & O_TRUNC) !== 0,
  append: (flags & O_APPEND) !== 0,
  sync: (flags & (O_SYNC | O_DSYNC)) !== 0,
  onlyFolder: (flags & constants.O_DIRECTORY) !== 0,
  noLink: (flags & constants.O_NOFOLLOW) !== 0,
  permissions: permissions & ~process.umask(),
});
/** Converts Node's position argument to a file offset, where null stands for the descriptor's current position. */
const offsetOf = (position: Position): number | null =>
  Number(position ?? -1) >= 0 ? Number(position) : null;
const bytesOf = (view: ArrayBufferView): Buffer => Buffer.from(view.buffer, view.byteOffset, view.byteLength);
const encoded = (text: string, encoding: Encoding): string | Buffer =>
  encoding === 'buffer' ? Buffer.from(text) : Buffer.from(text).toString(encoding ?? 'utf8');
const isFolder = (status: FileStatus | undefined): boolean => ((status?.mode ?? 0) & S_IFMT) === S_IFDIR;
const codeOf = (error: unknown): string => (error as NodeJS.ErrnoException).code ?? '';
const numbers = (values: readonly number[], asBigInts: boolean): Float64Array | BigInt64Array =>
  asBigInts ? BigInt64Array.from(values, (value) => BigInt(value)) : Float64Array.from(values);

/** Returns the fields of `struct stat` as a typed array, in the order that Node expects. */
function fieldsOf(status: FileStatus | undefined, asBigInts: boolean): unknown {
  if (status === undefined) return undefined;
  const { mode, links, inode, size, accessedMs, modifiedMs, changedMs, createdMs } = status;
  const times = [accessedMs, modifiedMs, changedMs, createdMs].flatMap((ms) => [
    Math.floor(ms / 1000),
    Math.floor((ms % 1000) * 1e6),
  ]);
  return numbers(
    [1, mode, links, 1000, 1000, 0, 4096, inode, size, 8 * Math.ceil(size / 4096), ...times],
    asBigInts,
  );
}

function* statusOf(path: Path, syscall: string, mustExist = true): Steps<FileStatus | undefined> {
  try {
    return yield* atPath<FileStatus>(['stat', absolute(path), !syscall.startsWith('l')], syscall, path);
  } catch (error) {
    if (mustExist || !/^(ENOENT|ENOTDIR)$/.test(codeOf(error))) throw error;
    return undefined;
  }
}

const entriesOf = (path: Path, syscall = 'scandir'): Steps<FolderEntry[]> =>
  atPath(['readdir', absolute(path)], syscall, path);

const read = (fd: number, length: number, position: Position, into?: Uint8Array): Steps<Uint8Array> =>
  atDescriptor(fd, 'read', (handle) => ['read', handle, length, offsetOf(position)], into);

/**
 * Writes to a file descriptor. The bytes are copied, because the program may modify them before the call is handed to
 * the simulation.
 */
const write = (fd: number, parts: readonly Uint8Array[], position: Position): Steps<number> =>
  atDescriptor(
    fd,
    'write',
    (handle) => ['write', handle, offsetOf(position), Buffer.concat(parts)],
    parts.length === 1 ? parts[0] : undefined,
  );

const sync = (syscall: string) => (fd: number) => atDescriptor(fd, syscall, (handle) => ['sync', handle]);

function* withFile<T>(file: Path | number, mode: OpenMode, use: (fd: number) => Steps<T>): Steps<T> {
  if (typeof file === 'number') return yield* use(file);
  const fd = yield* open(file, mode);
  try {
    return yield* use(fd);
  } finally {
    yield* close(fd);
  }
}

const readFile = (file: Path | number, flags: number): Steps<Buffer> =>
  withFile(file, modeOf(flags), function* (fd) {
    const chunks: Uint8Array[] = [];
    do chunks.push(yield* read(fd, CHUNK_BYTES, null));
    while (chunks.at(-1)?.length === CHUNK_BYTES);
    return Buffer.concat(chunks);
  });

function* writeFile(
  file: Path | number,
  bytes: Uint8Array,
  flags: number,
  permissions: number,
): Steps<undefined> {
  yield* withFile(file, modeOf(flags, permissions), function* (fd) {
    let done = 0;
    do done += yield* write(fd, [bytes.subarray(done)], null);
    while (done < bytes.length);
  });
}

/** Creates a directory and any missing parents, and returns the path of the first directory that it created. */
function* makeFolders(path: string, permissions: number): Steps<string | undefined> {
  if (isFolder(yield* statusOf(path, 'mkdir', false))) return undefined;
  const first = path === '' ? undefined : yield* makeFolders(dirname(path), permissions);
  try {
    yield* atPath(['mkdir', path, permissions], 'mkdir', path);
  } catch (error) {
    // A concurrent request may have created the directory in the meantime, which is not an error.
    if (codeOf(error) !== 'EEXIST' || !isFolder(yield* statusOf(path, 'mkdir'))) throw error;
  }
  return first ?? path;
}

function* remove(path: Path, _retries: number, isRecursive: boolean): Steps<undefined> {
  const status = yield* statusOf(path, 'lstat', false);
  if (status === undefined) return;
  if (isFolder(status) && isRecursive)
    for (const [name] of yield* entriesOf(path)) yield* remove(join(textOf(path), name), 0, true);
  yield* atPath([isFolder(status) ? 'rmdir' : 'unlink', absolute(path)], 'rm', path);
}

const withTwoPaths = (syscall: 'rename' | 'link') => (from: Path, to: Path) => {
  if (!isOnDisk(absolute(to))) refuseWriting(absolute(to));
  return atPath([syscall, absolute(from), absolute(to)], syscall, from, to);
};

/**
 * Returns the three variants of a function that sets file attributes, such as `chmod`, `lchmod` and `fchmod`. The `l`
 * variant does not follow symbolic links, and the `f` variant takes a descriptor instead of a path.
 */
function settingAttributes(
  name: string,
  attributesOf: (...values: number[]) => Attributes,
): Record<string, Operation> {
  const byPath =
    (syscall: string) =>
    (path: Path, ...values: number[]) =>
      atPath(['change', absolute(path), syscall === name, attributesOf(...values)], syscall, path);
  return {
    [name]: byPath(name),
    [`l${name}`]: byPath(`l${name}`),
    [`f${name}`]: (fd: number, ...values: number[]) =>
      atDescriptor(fd, `f${name}`, (handle) => ['change', handle, true, attributesOf(...values)]),
  };
}

/**
 * The simulated implementation of one of Node's native file functions. It receives the same arguments as the native
 * function, except that the request object of an asynchronous call is replaced with undefined.
 */
type Operation = (...args: Internal[]) => Steps<unknown>;

const operations: Readonly<Record<string, Operation>> = {
  open: (path: Path, flags: number, permissions: number) => open(path, modeOf(flags, permissions)),
  *openFileHandle(path: Path, flags: number, permissions: number) {
    return handleOf(yield* open(path, modeOf(flags, permissions)));
  },
  close,
  *read(fd: number, buffer: ArrayBufferView, offset: number, length: number, position: Position) {
    const into = bytesOf(buffer).subarray(offset, offset + length);
    const bytes = yield* read(fd, length, position, into);
    into.set(bytes);
    return bytes.length;
  },
  *readBuffers(fd: number, buffers: ArrayBufferView[], position: Position) {
    const bytes = bytesOf(
      yield* read(
        fd,
        buffers.reduce((sum, { byteLength }) => sum + byteLength, 0),
        position,
      ),
    );
    return buffers.reduce((at, buffer) => at + bytes.copy(bytesOf(buffer), 0, at), 0);
  },
  *readFileUtf8(file: Path | number, flags: number) {
    return (yield* readFile(file, flags)).toString();
  },
  writeBuffer: (
    fd: number,
    buffer: ArrayBufferView,
    offset: number | null,
    length: number | null,
    position: Position,
  ) =>
    write(
      fd,
      [
        bytesOf(buffer)
          .subarray(offset ?? 0)
          .subarray(0, length ?? undefined),
      ],
      position,
    ),
  writeBuffers: (fd: number, buffers: ArrayBufferView[], position: Position) =>
    write(fd, buffers.map(bytesOf), position),
  writeString: (fd: number, text: string, position: Position, encoding: string) =>
    write(fd, [Buffer.from(text, Buffer.isEncoding(encoding) ? encoding : 'utf8')], position),
  writeFileUtf8: (file: Path | number, text: string, flags: number, permissions: number) =>
    writeFile(file, Buffer.from(text), flags, permissions),
  *copyFile(from: Path, to: Path, how?: number) {
    const exclusive = (how ?? 0) & constants.COPYFILE_EXCL ? O_EXCL : 0;
    yield* writeFile(to, yield* readFile(from, O_RDONLY), O_WRONLY | O_CREAT | O_TRUNC | exclusive, 0o666);
  },
  ftruncate: (fd: number, size: number) =>
    atDescriptor(fd, 'ftruncate', (handle) => ['truncate', handle, size]),
  fsync: sync('fsync'),
  fdatasync: sync('fdatasync'),

  *stat(path: Path, asBigInts: boolean, _: unknown, mustExist?: boolean) {
    return fieldsOf(yield* statusOf(path, 'stat', mustExist), asBigInts);
  },
  *lstat(path: Path, asBigInts: boolean, _: unknown, mustExist?: boolean) {
    return fieldsOf(yield* statusOf(path, 'lstat', mustExist), asBigInts);
  },
  *fstat(fd: number, asBigInts: boolean) {
    return fieldsOf(
      yield* atDescriptor<FileStatus>(fd, 'fstat', (handle) => ['stat', handle, true]),
      asBigInts,
    );
  },
  *statfs(path: Path, asBigInts: boolean) {
    yield* statusOf(path, 'statfs');
    // Report the file system type as ext4. Newer versions of Node expect a second block size in the result.
    const sizes = nativeFiles.statFsValues.length > 7 ? [4096, 4096] : [4096];
    return numbers([0xef53, ...sizes, 2 ** 24, 2 ** 23, 2 ** 23, 2 ** 22, 2 ** 21], asBigInts);
  },
  *access(path: Path) {
    yield* statusOf(path, 'access');
  },
  *existsSync(path: Path) {
    return (yield* statusOf(path, 'access', false)) !== undefined;
  },
  ...settingAttributes('chmod', (permissions) => ({ permissions })),
  ...settingAttributes('chown', () => ({})),
  ...settingAttributes('utimes', (accessed, modified) => ({
    accessedMs: accessed * 1000,
    modifiedMs: modified * 1000,
  })),

  *readdir(path: Path, encoding: Encoding, withTypes: boolean) {
    const entries = yield* entriesOf(path);
    const names = entries.map(([name]) => encoded(name, encoding));
    return withTypes ? [names, entries.map(([, type]) => type)] : names;
  },
  *readdirRecursive(path: Path, encoding: Encoding, withTypes: boolean) {
    const folders = [''];
    const [names, types, counts]: [unknown[], number[], number[]] = [[], [], []];
    for (const folder of folders) {
      const entries = yield* entriesOf(join(textOf(path), folder));
      counts.push(entries.length);
      for (const [name, type] of entries) {
        names.push(encoded(withTypes ? name : join(folder, name), encoding));
        types.push(type);
        if (type === constants.UV_DIRENT_DIR) folders.push(join(folder, name));
      }
    }
    return withTypes ? [names, types, counts, folders] : names;
  },
  mkdir: (path: Path, mode: number, isRecursive: boolean) =>
    isRecursive
      ? makeFolders(absolute(path), mode & ~process.umask())
      : atPath(['mkdir', absolute(path), mode & ~process.umask()], 'mkdir', path),
  mkdtemp: function* (prefix: Path, encoding: Encoding) {
    const path = temporaryName(prefix);
    yield* atPath(['mkdir', absolute(path), 0o700], 'mkdtemp', path);
    return encoded(path, encoding);
  },
  rmdir: (path: Path) => atPath(['rmdir', absolute(path)], 'rmdir', path),
  unlink: (path: Path) => atPath(['unlink', absolute(path)], 'unlink', path),
  rmSync: remove,
  rename: withTwoPaths('rename'),
  link: withTwoPaths('link'),
  symlink(target: Path, path: Path) {
    if (!isOnDisk(resolve(absolute(path), '..', textOf(target)))) refuse('link', textOf(target));
    return atPath(['symlink', absolute(path), textOf(target)], 'symlink', target, path);
  },
  *readlink(path: Path, encoding: Encoding) {
    return encoded(yield* atPath<string>(['readlink', absolute(path)], 'readlink', path), encoding);
  },
  *realpath(path: Path, encoding: Encoding) {
    return encoded(yield* atPath<string>(['realpath', absolute(path)], 'realpath', path), encoding);
  },
};

const temporaryName = (prefix: Path): string =>
  textOf(prefix) +
  Math.floor(fraction() * 36 ** 6)
    .toString(36)
    .padStart(6, '0');

const handleOf = (fd: number): object => ({
  fd,
  getAsyncId: () => 0,
  close: () => promised(close(fd)),
  closeSync: () => runSync(close(fd)),
});

/** Implements `mkstemp`, whose promise resolves with a file handle, whereas its other forms produce a descriptor. */
function* openTemporary(prefix: Path, encoding: Encoding, asHandle: boolean): Steps<unknown[]> {
  const path = temporaryName(prefix);
  const fd = yield* open(path, modeOf(O_RDWR | O_CREAT | O_EXCL, 0o600));
  return [encoded(path, encoding), asHandle ? handleOf(fd) : fd];
}

const promised = <T>(steps: Steps<T>): Promise<T | undefined> =>
  new Promise((done, fail) =>
    runAsync(steps, (error, result) => (error ? fail(error as Error) : done(result))),
  );

/**
 * Wraps a function so that the stack traces of its errors contain no frames from the simulation, which would crowd out
 * the program's own frames.
 */
const asNative = (work: (...args: Internal[]) => unknown) =>
  function native(...args: Internal[]): unknown {
    try {
      return work(...args);
    } catch (error) {
      Error.captureStackTrace(error as Error, native);
      throw error;
    }
  };

/**
 * Turns a simulated file operation into a function that Node can call in synchronous, callback or promise style. Node
 * selects the callback style by passing a request object, and the promise style by passing a special symbol.
 */
const inAllForms =
  (operation: Operation) =>
  (...args: Internal[]): unknown => {
    const at = args.findIndex(
      (arg) => arg === nativeFiles.kUsePromises || arg instanceof nativeFiles.FSReqCallback,
    );
    if (at === -1) return runSync(operation(...args)) ?? undefined;
    const [request, steps] = [args[at], operation(...args.with(at, undefined))];
    if (request === nativeFiles.kUsePromises) return promised(steps);
    return runAsync(steps, (error, result) => {
      if (error || result === undefined) request.oncomplete(error);
      else request.oncomplete(null, result);
    });
  };

function* openFolder(path: Path): Steps<object> {
  // Shuffle the entries, because `opendir`, unlike `readdir`, does not return them in sorted order.
  const entries = (yield* entriesOf(path, 'opendir'))
    .map((entry) => ({ entry, rank: kernelFraction() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ entry }) => entry);
  // oxlint-disable-next-line require-yield -- the entries have been read
  function* next(encoding: Encoding): Steps<unknown> {
    return entries.length === 0
      ? null
      : entries.splice(0).flatMap(([name, type]) => [encoded(name, encoding), type]);
  }
  const readNext = inAllForms(next);
  return { read: (...args: unknown[]) => readNext(...args) ?? null, close: inAllForms(next) };
}

/** A job that reads or writes a whole file. `readFile` and `writeFile` each run as a single job. */
class FileJob {
  declare ondone: (error: unknown, ...results: unknown[]) => void;
  readonly #steps: Steps<unknown[]>;

  constructor(steps: Steps<unknown[]>) {
    this.#steps = steps;
  }

  run(): void {
    runAsync(this.#steps, (error, results = []) => this.ondone(error, ...results));
  }
}

export const files: Replacements = {
  fs: () => ({
    ...Object.fromEntries(
      Object.entries(operations).map(([name, operation]) => [name, asNative(inAllForms(operation))]),
    ),
    mkstemp: asNative((prefix: Path, encoding: Encoding, request: unknown) =>
      inAllForms(openTemporary)(prefix, encoding, request === nativeFiles.kUsePromises, request),
    ),
    // The module loader calls the next two functions for thousands of paths, so they have a fast path for real files.
    internalModuleStat(...args: string[]) {
      const path = absolute(args.at(-1) as string);
      if (!isOnDisk(path)) return nativeFiles.internalModuleStat(...args.slice(0, -1), path);
      const status = runSync(statusOf(path, 'stat', false));
      return status === undefined
        ? (fileError('ENOENT', 'stat') as NodeJS.ErrnoException).errno
        : Number(isFolder(status));
    },
    readFileUtf8: asNative((file: Path | number, flags: number) => {
      const path = typeof file === 'number' ? '' : absolute(file);
      const isReal = path === file && flags === O_RDONLY && !isOnDisk(path) && !isHidden(path);
      return isReal ? nativeFiles.readFileUtf8(path, flags) : runSync(readFile(file, flags)).toString();
    }),
    ReadFileJob: function (path: Path, flags: number) {
      return new FileJob(
        (function* () {
          const bytes = yield* readFile(path, flags);
          return [bytes, -1, bytes.length];
        })(),
      );
    },
    WriteFileJob: function (path: Path, flags: number, permissions: number, data: ArrayBufferView) {
      return new FileJob(
        (function* () {
          yield* writeFile(path, bytesOf(data), flags, permissions);
          return [];
        })(),
      );
    },
  }),
  fs_dir: () => ({ opendir: inAllForms(openFolder), opendirSync: inAllForms(openFolder) }),
};

/**
 * Evaluates the `fs` module again, and copies the new functions into the original module. This is needed because `fs`
 * was loaded before its binding was replaced, and still refers to some of the native classes.
 */
export function reloadFs(): void {
  const module = realm.BuiltinModule.map.get('fs');
  const first = module.exports;
  Object.assign(module, { loaded: false, exports: {} });
  for (const [name, { value }] of Object.entries(
    Object.getOwnPropertyDescriptors(module.compileForInternalLoader()),
  ))
    if (typeof value === 'function') first[name] = value;
  // Make `createWriteStream` reject a path outside the simulated disk right away. The stream opens its file only in a
  // later tick, when the stack trace would no longer show which code created the stream.
  const { createWriteStream } = first;
  first.createWriteStream = module.exports.createWriteStream = (
    path: unknown,
    options?: Internal,
  ): unknown => {
    const at = typeof path === 'string' && options?.fd === undefined && !options?.fs ? absolute(path) : '';
    if (at !== '' && !isOnDisk(at) && !at.startsWith('/dev/')) refuseWriting(at);
    return createWriteStream(path, options);
  };
}
