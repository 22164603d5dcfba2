import { closeSync, existsSync, fstatSync, mkdirSync, openSync, statSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { freeMiddle, logLimit, readAt } from './log-limit.ts';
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
      process[name].on('data', (chunk: Buffer) => {
        try {
          added += writeSync(file, chunk);
          if (added < limit.tail) return;
          added = 0;
          freeMiddle(file, limit);
        } catch {
          // The disk is full. That ends the run elsewhere, and must not block the node.
        }
      });
      await new Promise((resolve) => process[name].once('close', resolve));
      closeSync(file);
    }),
  );
}

/**
 * The last lines in a node's folder, oldest first. Those of the stream that was written last come last. They leave up to half of
 * `count` to the other stream, because a buffered stdout is written after the stack trace on stderr.
 */
export function lastLinesIn(folder: string, count = 20): readonly string[] {
  const [earlier = [], later = []] = streams
    .map((name) => join(folder, `${name}.log`))
    .filter((path) => existsSync(path))
    .toSorted((a, b) => statSync(a).mtimeMs - statSync(b).mtimeMs)
    .map(tailOf);
  return [...earlier, ...later.slice(Math.min(earlier.length, count >> 1) - count)].slice(-count);
}

function tailOf(path: string): readonly string[] {
  using resources = new DisposableStack();
  const file = resources.adopt(openSync(path, 'r'), closeSync);
  const from = Math.max(0, fstatSync(file).size - TAIL_BYTES);
  const lines = readAt(file, from, TAIL_BYTES).toString().split('\n');
  // The first line may be incomplete, and the text after the last line break is empty.
  return (from > 0 ? lines.slice(1) : lines).filter((line) => line !== '');
}
