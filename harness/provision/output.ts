import { closeSync, existsSync, fstatSync, mkdirSync, openSync, statSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import type { Node } from '../runtime.ts';
import { freeMiddle, logLimit, readAt } from './log-limit.ts';
import type { RemoteProcess } from './machine.ts';

const streams = ['stdout', 'stderr'] as const;
/** How many bytes to read from the end of a log in order to find its last lines. */
const TAIL_BYTES = 64 * 1024;
const MAX_READ_BYTES = 4 * 2 ** 20;

/**
 * Returns a node's subdirectory of the run's directory. The node's output is appended to `stdout.log` and `stderr.log`
 * there.
 */
export const nodeFolder = (run: string, node: string): string => join(run, 'nodes', node);

/**
 * Appends the output of a process to the logs in a node's directory, and resolves when the output ends. Logs that grow
 * too large are shortened as described in `log-limit.ts`.
 */
export async function recordOutput(
  folder: string,
  process: Pick<RemoteProcess, 'stdout' | 'stderr'>,
): Promise<void> {
  mkdirSync(folder, { recursive: true });
  const limit = logLimit();
  await Promise.all(
    streams.map(async (name) => {
      const file = openSync(join(folder, `${name}.log`), 'a+');
      // How many bytes have been written since the middle of the log was last discarded. Discarding the middle requires
      // copying the last `limit.tail` bytes, so it is done only after the log has grown by that many bytes.
      let added = fstatSync(file).size;
      process[name].on('data', (chunk: Buffer) => {
        try {
          added += writeSync(file, chunk);
          if (added < limit.tail) return;
          added = 0;
          freeMiddle(file, limit);
        } catch {
          // The write failed because the disk is full. Other code ends the run in that case, so ignore the error. Keep
          // consuming the output, so that the node does not block while writing it.
        }
      });
      await new Promise((resolve) => process[name].once('close', resolve));
      closeSync(file);
    }),
  );
}

/**
 * Returns the last `count` lines of a node's stdout and stderr combined. Whichever stream was written to most recently
 * comes last, but up to half of the lines are reserved for the other stream. Otherwise, buffered stdout that is flushed
 * at exit could crowd out a stack trace on stderr.
 */
export function lastLinesIn(folder: string, count = 20): readonly string[] {
  const [earlier = [], later = []] = streams
    .map((name) => join(folder, `${name}.log`))
    .filter((path) => existsSync(path))
    .toSorted((a, b) => statSync(a).mtimeMs - statSync(b).mtimeMs)
    .map(tailOf);
  return [...earlier, ...later.slice(Math.min(earlier.length, count >> 1) - count)].slice(-count);
}

/**
 * Returns a function that reads what has been added to a node's logs since its previous call. Of a longer addition, it
 * reads only the last 4 MiB.
 */
export function outputReader(folder: string): NonNullable<Node['readOutput']> {
  const offsets = { stdout: 0, stderr: 0 };
  const read = (name: (typeof streams)[number]): string => {
    const path = join(folder, `${name}.log`);
    const size = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
    const from = Math.max(offsets[name], size - MAX_READ_BYTES);
    if (size <= from) return '';
    offsets[name] = size;
    using resources = new DisposableStack();
    return readAt(resources.adopt(openSync(path, 'r'), closeSync), from, size - from).toString();
  };
  return () => ({ stdout: read('stdout'), stderr: read('stderr') });
}

function tailOf(path: string): readonly string[] {
  using resources = new DisposableStack();
  const file = resources.adopt(openSync(path, 'r'), closeSync);
  const from = Math.max(0, fstatSync(file).size - TAIL_BYTES);
  const lines = readAt(file, from, TAIL_BYTES).toString().split('\n');
  // Drop the first line, which may be incomplete, and the empty string after the final line break.
  return (from > 0 ? lines.slice(1) : lines).filter((line) => line !== '');
}
