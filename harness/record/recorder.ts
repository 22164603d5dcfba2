import {
  closeSync,
  fstatSync,
  fsync,
  fsyncSync,
  ftruncateSync,
  openSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import type { Key, Outcome } from 'knossos-js';
import { piecesOf } from 'knossos-js/cli';
import { EnvironmentError, UsageError } from '../errors.ts';
import { writeFailure } from '../support/inspect-error.ts';
import type { Time } from '../time.ts';
import { BufferedLines, endLine, invokeLine, jsonOf } from './lines.ts';
import type { Annotation, AnnotationArguments } from './annotations.ts';
import { HistoryMask } from './history-mask.ts';

/**
 * Records the invocations and completions of operations in `history.jsonl`, in the order in which its methods are
 * called.
 *
 * Each method assigns a timestamp and the next index to the event, and returns the index. No method blocks. If the
 * history becomes unwritable, all methods throw an {@link EnvironmentError}, because a run without a history is
 * useless.
 */
export interface Recorder {
  invoke(
    process: number,
    node: string,
    f: string,
    key: Key | undefined,
    value: unknown,
    session?: number,
  ): number;
  /**
   * Records the completion of an operation. `value` is the output of an `ok` operation, and `error` is the reason for
   * any other outcome. `node` is the node that responded, if it differs from the node that the request was sent to.
   * `session` is the operation's session, if that session began during the call. `forms` are the forms that the client
   * chose instead of the usual ones.
   */
  end(
    process: number,
    type: Outcome,
    f: string,
    key: Key | undefined,
    value: unknown,
    error?: string,
    node?: string,
    session?: number,
    forms?: Iterable<string>,
  ): number;
  /** Records an event that is not an operation, such as a fault or the start of a phase. */
  annotate(...annotation: AnnotationArguments): number;
  /** The annotations that have been recorded so far. */
  readonly annotations: readonly Annotation[];
  /** Writes and syncs the remaining events. It is safe to call this more than once. */
  close(): void;
}

/** An event causes the buffered lines to be written if the previous write was at least this long ago. */
const flushMs = 60;
/** Otherwise, a timer writes them this long after the previous write, so that a `kill -9` loses less than 100 ms. */
const idleFlushMs = 90;
/** Buffered lines are also written as soon as they add up to this many characters. */
const flushLength = 1 << 18;
const syncMs = 1000;
const simulationFlushLength = 1 << 20;

/**
 * Creates `history.jsonl` in a run's directory, and returns a recorder that writes to it. Once written, events survive
 * the death of this process. The file is also synced once per second, off the event loop, so that they survive a crash
 * of the machine. Throws a {@link UsageError} if the file already exists.
 */
export function openRecorder(folder: string, time: Time, mask = new HistoryMask()): Recorder {
  const path = join(folder, 'history.jsonl');
  const fd = createHistory(path);
  let buffered = '';
  let failure: EnvironmentError | undefined;
  let flushed = time.now();
  let written = 0;
  let unsynced = false;
  let syncing = false;
  let closed = false;

  const flush = (now: number): void => {
    if (buffered === '' || failure) return;
    flushed = now;
    const bytes = Buffer.from(buffered);
    buffered = '';
    flushTimer.refresh();
    try {
      for (let at = 0; at < bytes.length;) at += writeSync(fd, bytes, at);
      written += bytes.length;
      unsynced = true;
    } catch (cause) {
      failure = unwritable(path, cause);
      truncateToLastLine(fd, written, bytes);
    }
  };
  const append = (line: string, now: number): void => {
    buffered += line;
    if (now - flushed >= flushMs * 1e6 || buffered.length >= flushLength) flush(now);
    if (failure) throw failure;
  };
  const sync = (): void => {
    if (!unsynced || syncing || failure) return;
    unsynced = false;
    syncing = true;
    fsync(fd, (cause) => {
      syncing = false;
      if (cause && !closed) failure ??= unwritable(path, cause);
      if (closed) closeSync(fd);
    });
  };
  // These are real timers even when time is simulated, because they guard against real crashes.
  const flushTimer = setTimeout(() => {
    // Only a write restarts this timer. If the buffer is empty, the next event must therefore be written at once.
    flushed = -Infinity;
    flush(time.now());
  }, idleFlushMs).unref();
  const syncTimer = setInterval(sync, syncMs).unref();

  return {
    ...eventWriter(time, mask, append),
    close: () => {
      if (closed) return;
      closed = true;
      flush(time.now());
      clearTimeout(flushTimer);
      clearInterval(syncTimer);
      try {
        if (!failure) fsyncSync(fd);
      } catch (cause) {
        failure = unwritable(path, cause);
      }
      if (!syncing) closeSync(fd);
      if (failure) throw failure;
    },
  };
}

/**
 * Returns a recorder that keeps the history in memory. It is used for simulations that have no directory, and in tests.
 */
export function memoryRecorder(
  time: Time,
  mask = new HistoryMask(),
): Recorder & {
  /** Returns the history so far, in the format of `history.jsonl`. */
  text(): string;
  bytes(): Buffer;
} {
  const lines = new BufferedLines();
  const bytes = (): Buffer => Buffer.concat(lines.parts());
  return {
    ...eventWriter(time, mask, (line) => lines.add(line)),
    close: () => {},
    text: () => String(bytes()),
    bytes,
  };
}

/**
 * Returns a recorder that writes a simulation's history to `history.jsonl` in a run's directory. It writes after every
 * megabyte rather than on a timer, because timers could interfere with the simulation.
 *
 * Data that cannot be written stays in memory, and only `close` throws the error. A full disk therefore does not change
 * any event, and a violation that a swarm has found can still be reproduced and checked.
 */
export function openSimulationRecorder(
  folder: string,
  time: Time,
  mask = new HistoryMask(),
): Recorder & {
  /** Writes all events recorded so far. Returns true if the file now contains all of them. */
  flush(): boolean;
  /**
   * Returns the contents of the file, followed by any data that could not be written. Throws an
   * {@link EnvironmentError} if part of the file has disappeared.
   */
  bytes(): Buffer;
} {
  const path = join(folder, 'history.jsonl');
  const lines = new BufferedLines();
  /** The number of bytes written to the file, or undefined until the file exists. */
  let written: number | undefined;
  let sinceFlush = 0;
  let failure: EnvironmentError | undefined;

  const requireWritten = (): void => {
    if (written && (statSync(path, { throwIfNoEntry: false })?.size ?? 0) < written)
      throw new EnvironmentError(`${path} was removed or shortened during the run`, {
        hint: 'The same seed repeats the run.',
      });
  };
  const flush = (): boolean => {
    sinceFlush = 0;
    try {
      using opened = new DisposableStack();
      const fd = opened.adopt(openSync(path, written === undefined ? 'ax' : 'a'), closeSync);
      requireWritten();
      // Discard any partial write, because an earlier call may have failed in the middle of a buffer.
      ftruncateSync(fd, (written ??= 0));
      const parts = lines.parts();
      for (let part = parts[0]; part !== undefined; parts.shift(), part = parts[0]) {
        writeFileSync(fd, part);
        written += part.length;
      }
      return true;
    } catch (cause) {
      failure = unwritable(path, cause);
      return false;
    }
  };
  const append = (line: string): void => {
    lines.add(line);
    if ((sinceFlush += line.length) >= simulationFlushLength) flush();
  };
  return {
    ...eventWriter(time, mask, append),
    flush,
    close: () => {
      if (!flush()) throw failure as EnvironmentError;
    },
    bytes: () => {
      requireWritten();
      const pieces = written ? Array.from(piecesOf(path), (piece) => Buffer.from(piece)) : [];
      return Buffer.concat([Buffer.concat(pieces, written), ...lines.parts()]);
    },
  };
}

/**
 * Implements the recording methods that all recorders share. They assign an index and a timestamp to each event, and
 * pass its line to `append`, with secrets masked.
 */
function eventWriter(
  time: Time,
  mask: HistoryMask,
  append: (line: string, now: number) => void,
): Omit<Recorder, 'close'> {
  let next = 0;
  const annotations: Annotation[] = [];
  return {
    annotations,
    invoke: (process, node, f, key, value, session) => {
      const now = time.now();
      append(invokeLine(next, now, process, node, f, mask.key(key), mask.value(jsonOf(value)), session), now);
      return next++;
    },
    end: (process, type, f, key, value, error, node, session, forms) => {
      const now = time.now();
      const json = type === 'ok' ? mask.value(jsonOf(value)) : '';
      const why = error === undefined ? undefined : mask.error(error);
      append(endLine(next, now, process, type, f, mask.key(key), json, why, node, session, forms), now);
      return next++;
    },
    annotate: (...[name, what, extra]) => {
      const annotation = { index: next, time: time.now(), type: 'mark', name, what, ...extra } as Annotation;
      append(`${mask.annotation(annotation)}\n`, annotation.time);
      annotations.push(annotation);
      return next++;
    },
  };
}

function createHistory(path: string): number {
  try {
    return openSync(path, 'wx');
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'EEXIST')
      throw new UsageError(`${path} already exists, and a history is never overwritten`, { cause });
    throw unwritable(path, cause);
  }
}

/** Removes the incomplete last line after a failed write. The preceding lines form a valid history. */
function truncateToLastLine(fd: number, written: number, bytes: Buffer): void {
  try {
    const partial = fstatSync(fd).size - written;
    ftruncateSync(fd, written + bytes.subarray(0, Math.max(0, partial)).lastIndexOf('\n') + 1);
  } catch {
    // It is harmless if this fails, because readers ignore an incomplete last line.
  }
}

function unwritable(path: string, cause: unknown): EnvironmentError {
  return new EnvironmentError(`${path} cannot be written: ${writeFailure(cause)}`, {
    cause,
    hint: 'The history up to this point is valid; check it with `labrys check`. Free some disk space, or choose another disk with --results.',
  });
}
