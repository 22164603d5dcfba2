import { closeSync, existsSync, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { requireRegularFile } from '../support/regular-files.ts';
import type { MessageBatch } from '../system.ts';

/** A node's answer to one request for its message trace. All times are in ns. */
export interface MessageRecord {
  readonly node: string;
  /** The times of the request and of the answer, since the run began. */
  readonly asked: number;
  readonly answered: number;
  /** The time of the answer by the node's own clock. */
  readonly at: number;
  /** What to add to the node's clock if it is this machine's monotonic clock. */
  readonly shared: number;
  readonly events: MessageBatch['events'];
}

export interface MessageLog extends Disposable {
  write(record: MessageRecord): void;
}

/** The file of a run with real nodes, and that of a simulated one. */
export const MESSAGE_FILES = ['messages.jsonl', 'messages.jsonl.gz'] as const;

/** The lines of either file. Empty if there is none, or if it cannot be read. */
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

/** The most events per run. The report could not show more. */
const MAX_EVENTS = 1_000_000;

/**
 * Append to `messages.jsonl`, one line per answer. Readers match the events of a message. Write errors end
 * the log silently, because the recorder reports the same problem.
 */
export function openMessageLog(folder: string): MessageLog {
  let fd: number | undefined;
  let remaining = MAX_EVENTS;
  /** The messages that were sent after the limit was reached. */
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
        writeSync(fd, `${JSON.stringify(record)}\n`);
      } catch {
        close();
      }
    },
    [Symbol.dispose]() {
      try {
        if (fd !== undefined && omitted > 0) writeSync(fd, `${JSON.stringify({ omitted })}\n`);
      } catch {
        // As above.
      }
      close();
    },
  };
}
