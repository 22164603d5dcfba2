import { closeSync, existsSync, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { requireRegularFile } from '../support/regular-files.ts';
import type { MessageBatch } from '../system.ts';
import { maskedJson } from '../support/secrets.ts';

/** A node's response to one request for its message trace. All times are in nanoseconds. */
export interface MessageRecord {
  readonly node: string;
  /** The times of the request and of the response, measured from the start of the run. */
  readonly asked: number;
  readonly answered: number;
  /** The time of the response according to the node's own clock. */
  readonly at: number;
  /**
   * The offset to add to the node's timestamps to get times since the start of the run. It is valid only if the node
   * uses this machine's monotonic clock.
   */
  readonly shared: number;
  readonly events: MessageBatch['events'];
}

export interface MessageLog extends Disposable {
  write(record: MessageRecord): void;
}

/** The file names of the message trace for a run with real nodes and for a simulated run, respectively. */
export const MESSAGE_FILES = ['messages.jsonl', 'messages.jsonl.gz'] as const;

/**
 * Reads a run's message trace, whether or not it is compressed. The result is empty if the file is missing or
 * unreadable.
 */
export function readMessageLog(folder: string): Buffer {
  const [plain, packed] = MESSAGE_FILES.map((name) => join(folder, name)) as [string, string];
  try {
    for (const path of [plain, packed]) requireRegularFile(path);
    return existsSync(plain)
      ? readFileSync(plain)
      : gunzipSync(readFileSync(packed), { maxOutputLength: 2 ** 28 });
  } catch {
    return Buffer.of();
  }
}

/** The maximum number of message events that are recorded per run. The report could not display more than this. */
const MAX_EVENTS = 1_000_000;

/**
 * Opens `messages.jsonl`, to which one line is appended for each response from a node. Readers must match up the events
 * that belong to the same message. After a write error, logging stops silently, because the history's recorder reports
 * the same problem.
 */
export function openMessageLog(folder: string): MessageLog {
  let fd: number | undefined;
  let remaining = MAX_EVENTS;
  /** The number of messages that were sent after the limit was reached. */
  let omitted = 0;
  const close = (): void => {
    if (fd !== undefined) closeSync(fd);
    fd = undefined;
    remaining = 0;
  };
  return {
    write: (record) => {
      if (remaining <= 0)
        omitted += record.events.filter(([kind]) => kind === 'sent' || kind === 'answered').length;
      if (record.events.length === 0 || remaining <= 0) return;
      remaining -= record.events.length;
      try {
        fd ??= openSync(join(folder, MESSAGE_FILES[0]), 'a');
        writeSync(fd, `${maskedJson(JSON.stringify(record))}\n`);
      } catch {
        close();
      }
    },
    [Symbol.dispose]() {
      try {
        if (fd !== undefined && omitted > 0) writeSync(fd, `${JSON.stringify({ omitted })}\n`);
      } catch {
        // Ignore the error, because the history's recorder will report the same problem.
      }
      close();
    },
  };
}
