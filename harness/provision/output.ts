import { closeSync, fstatSync, mkdirSync, openSync, readSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { freeMiddle, logLimit } from './log-limit.ts';
import type { RemoteProcess } from './machine.ts';

const streams = ['stdout', 'stderr'] as const;
/** How much of a file's end to read. */
const TAIL_BYTES = 64 * 1024;

/** The folder of a node in the run's record. What the node writes is appended to `stdout.log` and `stderr.log` there. */
export const nodeFolder = (run: string, node: string): string => join(run, 'nodes', node);

/** Append the output of a process to the logs in a node's folder. Resolves when it has ended. See `log-limit.ts` for long logs. */
export async function recordOutput(
  folder: string,
  process: Pick<RemoteProcess, 'stdout' | 'stderr'>,
): Promise<void> {
  mkdirSync(folder, { recursive: true });
  const limit = logLimit();
  await Promise.all(
    streams.map(async (name) => {
      const file = openSync(join(folder, `${name}.log`), 'a+');
      // Freeing copies the end of the log, so it waits until as much is new.
      let added = fstatSync(file).size;
      const stream = process[name];
      const { promise: ended, resolve } = Promise.withResolvers<void>();
      stream.once('close', resolve);
      stream.on('data', (chunk: Buffer) => {
        try {
          added += writeSync(file, chunk);
          if (added < limit.tail) return;
          added = 0;
          freeMiddle(file, limit);
        } catch {
          // The disk is full. That ends the run elsewhere, and must not block the node.
        }
      });
      await ended;
      closeSync(file);
    }),
  );
}

/** The last lines in a node's folder, oldest first. Those of the stream that was written last come last. */
export function lastLinesIn(folder: string, count = 20): readonly string[] {
  const tails = streams.map((name) => tailOf(join(folder, `${name}.log`)));
  return tails
    .toSorted((a, b) => a.writtenMs - b.writtenMs)
    .flatMap(({ lines }) => lines)
    .slice(-count);
}

function tailOf(path: string): { readonly writtenMs: number; readonly lines: readonly string[] } {
  let file: number;
  try {
    file = openSync(path, 'r');
  } catch {
    return { writtenMs: 0, lines: [] };
  }
  try {
    const { size, mtimeMs } = fstatSync(file);
    const from = Math.max(0, size - TAIL_BYTES);
    const bytes = Buffer.alloc(size - from);
    const read = readSync(file, bytes, 0, bytes.length, from);
    const lines = bytes.toString('utf8', 0, read).split('\n');
    // The first line may be incomplete, and the text after the last line break is empty.
    return { writtenMs: mtimeMs, lines: (from > 0 ? lines.slice(1) : lines).filter((line) => line !== '') };
  } finally {
    closeSync(file);
  }
}
