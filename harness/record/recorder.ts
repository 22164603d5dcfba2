import {
  closeSync,
  fstatSync,
  fsync,
  fsyncSync,
  ftruncateSync,
  openSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import type { Key, Mark, Outcome } from 'knossos-js';
import { EnvironmentError, UsageError } from '../errors.ts';
import { writeFailure } from '../support/inspect-error.ts';
import type { Time } from '../time.ts';
import { endLine, invokeLine, jsonOf, markLine, PART_LENGTH, type MarkExtra } from './lines.ts';

/**
 * Records the invocations and completions of operations in the order of the calls: `history.jsonl`.
 *
 * Each method assigns the event a timestamp and the next index, and returns the index. None of them blocks.
 * Once the history is not writable, all of them throw an {@link EnvironmentError}, because a run without a
 * history is useless.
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
  /** `value` is the output of an `ok` operation, `error` the reason for any other outcome. `node` is the one that answered, if another one was asked. */
  end(
    process: number,
    type: Outcome,
    f: string,
    key: Key | undefined,
    value: unknown,
    error?: string,
    node?: string,
  ): number;
  /** Record an event that is not an operation, such as a fault or the start of a phase. */
  mark(name: string, what: string, extra?: MarkExtra): number;
  /** The marks so far. */
  readonly marks: readonly Mark[];
  /** Write and sync the remaining events. Can be called repeatedly. */
  close(): void;
}

/** Buffered lines are written at this interval, so that a `kill -9` of the harness loses less than 100 ms. */
const flushMs = 50;
/** They are also written when the buffer has this many characters. */
const flushLength = 1 << 18;
const syncMs = 1000;

/**
 * Create `history.jsonl` in a run's folder and record to it. Written events survive the death of this process, and a sync once per
 * second, off the event loop, lets them survive a crash of the machine. Throws a {@link UsageError} if the file exists.
 */
export function openRecorder(folder: string, time: Time): Recorder {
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
    flushed = now;
    if (buffered === '' || failure) return;
    const bytes = Buffer.from(buffered);
    buffered = '';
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
    // Checked here as well, because timers are late under load.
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
  // Real timers even under simulated time, because they guard against real crashes.
  const timers = [setInterval(() => flush(time.now()), flushMs), setInterval(sync, syncMs)];
  for (const timer of timers) timer.unref();

  return {
    ...eventWriter(time, append),
    close: () => {
      if (closed) return;
      closed = true;
      timers.forEach(clearInterval);
      flush(time.now());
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

/** Record to memory, for the simulation and for tests. */
export function memoryRecorder(time: Time): Recorder & {
  /** The contents of `history.jsonl` so far. */
  text(): string;
  bytes(): Buffer;
  /** Write `history.jsonl` to a run's folder. A later call adds what has been recorded since. */
  save(folder: string): void;
} {
  /** Complete parts, outside the heap, because a string has at most 512 MB. */
  const parts: Buffer[] = [];
  let text = '';
  const append = (line: string): void => {
    text += line;
    if (text.length < PART_LENGTH) return;
    parts.push(Buffer.from(text));
    text = '';
  };
  let saved: { parts: number; bytes: number } | undefined;
  const bytes = (): Buffer => Buffer.concat([...parts, Buffer.from(text)]);
  return {
    ...eventWriter(time, append),
    close: () => {},
    text: () => String(bytes()),
    bytes,
    save: (folder) => {
      const path = join(folder, 'history.jsonl');
      try {
        const fd = openSync(path, saved ? 'a' : 'ax');
        saved ??= { parts: 0, bytes: 0 };
        try {
          // An earlier call may have failed in the middle of a part.
          truncateSync(path, saved.bytes);
          for (const part of parts.slice(saved.parts)) {
            writeFileSync(fd, part);
            saved = { parts: saved.parts + 1, bytes: saved.bytes + part.length };
          }
          writeFileSync(fd, text);
        } finally {
          closeSync(fd);
        }
      } catch (cause) {
        throw unwritable(path, cause);
      }
    },
  };
}

/** Assigns indexes and timestamps. */
function eventWriter(time: Time, append: (line: string, now: number) => void): Omit<Recorder, 'close'> {
  let next = 0;
  const marks: Mark[] = [];
  return {
    marks,
    invoke: (process, node, f, key, value, session) => {
      const now = time.now();
      append(invokeLine(next, now, process, node, f, key, jsonOf(value), session), now);
      return next++;
    },
    end: (process, type, f, key, value, error, node) => {
      const now = time.now();
      const json = type === 'ok' ? jsonOf(value) : '';
      append(endLine(next, now, process, type, f, key, json, error, node), now);
      return next++;
    },
    mark: (name, what, extra) => {
      const now = time.now();
      append(markLine(next, now, name, what, extra), now);
      marks.push({ index: next, time: now, type: 'mark', name, what, ...extra });
      return next++;
    },
  };
}

function createHistory(path: string): number {
  try {
    return openSync(path, 'wx');
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'EEXIST')
      throw new UsageError(`${path} exists already, and a history is never overwritten`, { cause });
    throw unwritable(path, cause);
  }
}

/** Remove the incomplete last line after a failed write. The lines before it are a valid history. */
function truncateToLastLine(fd: number, written: number, bytes: Buffer): void {
  try {
    const partial = fstatSync(fd).size - written;
    ftruncateSync(fd, written + bytes.subarray(0, Math.max(0, partial)).lastIndexOf('\n') + 1);
  } catch {
    // Readers ignore an incomplete last line.
  }
}

function unwritable(path: string, cause: unknown): EnvironmentError {
  return new EnvironmentError(`${path} cannot be written: ${writeFailure(cause)}`, {
    cause,
    hint: 'The history up to this point is valid; check it with `labrys check`. Free some disk space, or choose another disk with --results.',
  });
}
