/**
 * Simulates the system calls that SQLite's Unix backend makes, so that SQLite writes and syncs the same data in the
 * same order as on Linux. The constants and structures follow Emscripten's ABI. File locks always succeed, because the
 * machine has only one process, and SQLite manages the locks within a process by itself.
 */
import { isOnDisk } from '../../paths.ts';
import { dateNow } from '../clocks.ts';
import { absolute } from '../descriptors.ts';
import { internalBinding, type Internal } from '../internals.ts';
import { clock, sleep } from '../kernel.ts';
import { fillRandomly } from '../random.ts';
import type { Memory } from './memory.ts';

const ERRORS: Readonly<Record<string, number>> = {
  EACCES: 2,
  EBADF: 8,
  EEXIST: 20,
  EINVAL: 28,
  EIO: 29,
  EISDIR: 31,
  ENOENT: 44,
  ENOMEM: 48,
  ENOSPC: 51,
  ENOTDIR: 54,
  EROFS: 69,
};
const OPEN_FLAGS = { O_WRONLY: 1, O_RDWR: 2, O_CREAT: 0o100, O_EXCL: 0o200, O_TRUNC: 0o1000 };
const [F_GETLK, F_UNLCK, W_OK, AT_SYMLINK_NOFOLLOW] = [12, 2, 2, 256];
/** The file descriptor that is returned when SQLite opens /dev/urandom. */
const RANDOM_DEVICE = 3;
const STAT_BYTES = 96;

/**
 * Returns the functions that the SQLite binary imports. `allocate` must work like `malloc`: it returns the address of
 * `length` new bytes, which can later be released with `free`.
 */
export function systemCalls(memory: Memory, allocate: (length: number) => number): Record<string, Internal> {
  // Use the binding directly, because the program may have patched the `fs` module.
  const fs = internalBinding('fs');
  const constants = internalBinding('constants').fs;
  const positions = new Map<number, number>();

  const failing =
    (sign: 1 | -1) =>
    <Args extends unknown[]>(perform: (...args: Args) => number | void) =>
    (...args: Args): number => {
      try {
        return perform(...args) ?? 0;
      } catch (error) {
        const { code = '', syscall } = error as NodeJS.ErrnoException;
        if (syscall === undefined) throw error;
        return sign * ((ERRORS[code] ?? ERRORS['EIO']) as number);
      }
    };
  /** Linux system calls report an error with a negative number, whereas WASI calls use a positive one. */
  const [linux, wasi] = [failing(-1), failing(1)];

  const putStatus = (fields: Float64Array, at: number): void => {
    memory.bytes.fill(0, at, at + STAT_BYTES);
    memory.set(at, ...fields.subarray(0, 6));
    memory.bytes.writeBigInt64LE(BigInt(fields[8] as number), at + 24);
    memory.set(at + 32, fields[6] as number);
    memory.set(at + 88, fields[7] as number);
  };
  const stat = (how: 'stat' | 'lstat', path: number, at: number): void =>
    putStatus(fs[how](memory.text(path), false, undefined, true), at);

  /** Only the first buffer is handled, because SQLite never passes more than one. */
  const transfer = (how: 'read' | 'writeBuffer') =>
    wasi((fd: number, buffers: number, _count: number, result: number) => {
      const [at, length, position] = [memory.get(buffers), memory.get(buffers + 4), positions.get(fd) ?? 0];
      if (fd === RANDOM_DEVICE) fillRandomly(memory.bytes.subarray(at, at + length));
      const done =
        fd === RANDOM_DEVICE ? length : (fs[how](fd, memory.bytes, at, length, position) as number);
      positions.set(fd, position + done);
      memory.set(result, done);
    });

  return {
    memory: memory.native,
    emscripten_resize_heap: (size: number) => memory.grow(size >>> 0),
    emscripten_get_heap_max: () => 2 ** 31,
    environ_sizes_get: (count: number, size: number) => void [count, size].map((at) => memory.set(at, 0)),
    environ_get: () => 0,

    emscripten_date_now: dateNow,
    clock_time_get: (_clock: number, _precision: bigint, at: number) =>
      void memory.bytes.writeBigInt64LE(BigInt(dateNow()) * 1_000_000n, at),
    // SQLite sleeps by reading this clock in a busy loop, and uses it for nothing else. Advance the time on each read,
    // so that the loop terminates.
    emscripten_get_now: () => (sleep(1), clock.monotonic),
    // There is nothing to set up, because the time zone is always UTC.
    _tzset_js: () => {},
    _localtime_js(seconds: bigint, at: number) {
      const date = new Date(Number(seconds) * 1000);
      const time = [date.getUTCSeconds(), date.getUTCMinutes(), date.getUTCHours()];
      memory.set(at, ...time, date.getUTCDate(), date.getUTCMonth(), date.getUTCFullYear() - 1900);
    },

    __syscall_openat: linux((_folder: number, path: number, flags: number, mode: number) => {
      if (memory.text(path) === '/dev/urandom') return RANDOM_DEVICE;
      const native = Object.entries(OPEN_FLAGS).reduce(
        (all, [name, bit]) => (flags & bit ? all | constants[name] : all),
        0,
      );
      return fs.open(memory.text(path), native, mode === 0 ? 0 : memory.get(mode)) as number;
    }),
    fd_close: wasi((fd: number) => {
      positions.delete(fd);
      if (fd !== RANDOM_DEVICE) fs.close(fd);
    }),
    // `whence` is ignored, because SQLite always seeks from the beginning of the file.
    fd_seek: wasi((fd: number, position: bigint, _whence: number, result: number) => {
      positions.set(fd, Number(position));
      memory.bytes.writeBigInt64LE(position, result);
    }),
    fd_read: transfer('read'),
    fd_write: transfer('writeBuffer'),
    fd_sync: wasi((fd: number) => fs.fsync(fd)),
    __syscall_ftruncate64: linux((fd: number, size: bigint) => fs.ftruncate(fd, Number(size))),
    __syscall_fcntl64: linux((_fd: number, command: number, args: number) => {
      if (command === F_GETLK) memory.bytes.writeInt16LE(F_UNLCK, memory.get(args));
    }),
    // SQLite uses mmap only for the WAL index. Private memory is enough for the index, because no other process shares
    // it, and SQLite rebuilds it after a restart.
    _mmap_js: linux((length: number, ...rest: [number, number, number, bigint, number, number]) => {
      const [isAllocated, result] = [rest[4], rest[5]];
      const at = allocate(length);
      if (at === 0) return -(ERRORS['ENOMEM'] as number);
      memory.bytes.fill(0, at, at + length);
      memory.set(isAllocated, 1);
      memory.set(result, at);
      return 0;
    }),
    _munmap_js: () => 0,

    __syscall_stat64: linux((path: number, at: number) => stat('stat', path, at)),
    __syscall_lstat64: linux((path: number, at: number) => stat('lstat', path, at)),
    __syscall_newfstatat: linux((_folder: number, path: number, at: number, flags: number) =>
      stat(flags & AT_SYMLINK_NOFOLLOW ? 'lstat' : 'stat', path, at),
    ),
    __syscall_fstat64: linux((fd: number, at: number) => {
      if (fd === RANDOM_DEVICE) return -(ERRORS['EBADF'] as number);
      return putStatus(fs.fstat(fd, false), at);
    }),
    __syscall_faccessat: linux((_folder: number, path: number, mode: number) =>
      mode & W_OK && !isOnDisk(absolute(memory.text(path)))
        ? -(ERRORS['EROFS'] as number)
        : fs.access(memory.text(path), 0),
    ),
    __syscall_getcwd: (at: number, size: number) => memory.bytes.write(`${process.cwd()}\0`, at, size),
    __syscall_readlinkat: linux((_folder: number, path: number, at: number, size: number) =>
      memory.bytes.write(fs.readlink(memory.text(path), 'utf8'), at, size),
    ),
    __syscall_unlinkat: linux((_folder: number, path: number) => fs.unlink(memory.text(path))),
    __syscall_fchmod: linux((fd: number, mode: number) => fs.fchmod(fd, mode)),
    // SQLite asks for its user only to decide whether to change the owner of a journal, which has no effect here.
    __syscall_geteuid32: () => 0,
    __syscall_fchown32: () => 0,
  };
}
