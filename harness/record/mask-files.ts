/**
 * Masks secrets in the files that nodes have written. This happens when the run ends, because a local node writes to
 * its logs directly, and because the checks must see the original lines.
 */
import {
  closeSync,
  constants,
  existsSync,
  lstatSync,
  openSync,
  readdirSync,
  readSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import type { Mask } from '../support/mask.ts';
import { currentMask } from '../support/secrets.ts';

const CHUNK_BYTES = 4 << 20;
/** Consecutive chunks share this many bytes, so that each secret is whole in one of them. */
const OVERLAP_BYTES = 64 << 10;

/**
 * Overwrites each byte of a secret with `*` in the logs and the saved data of a run's nodes. The files keep their
 * sizes, so the offsets in `times.jsonl` remain valid. Symbolic links are not followed. Returns a sentence for each
 * file that could not be masked.
 */
export function maskNodeFiles(run: string, mask = currentMask()): readonly string[] {
  const nodes = join(run, 'nodes');
  if (!existsSync(nodes)) return [];
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES + OVERLAP_BYTES);
  const problems: string[] = [];
  const visit = (path: string, depth: number): void => {
    try {
      const about = lstatSync(path);
      if (about.isFile()) maskFile(path, mask, buffer);
      else if (about.isDirectory())
        for (const name of readdirSync(path))
          // The directory `place` belongs to a running node, and is removed together with it.
          if (depth !== 1 || (name !== 'times.jsonl' && name !== 'place')) visit(join(path, name), depth + 1);
    } catch (error) {
      problems.push(`Secrets could not be masked in ${path}: ${(error as Error).message}`);
    }
  };
  visit(nodes, 0);
  return problems;
}

function maskFile(path: string, mask: Mask, buffer: Buffer): void {
  using files = new DisposableStack();
  const input = files.adopt(openSync(path, 'r'), closeSync);
  let output: number | undefined;
  for (let at = 0, length = buffer.length; length === buffer.length; at += CHUNK_BYTES) {
    length = readSync(input, buffer, 0, buffer.length, at);
    for (const [from, to] of mask.spans(buffer.toString('latin1', 0, length), true)) {
      // A secret that begins in the overlap is left to the next chunk, which has the rest of it. The margin gives that
      // chunk the label or the URL that precedes the secret.
      if (length === buffer.length && from >= CHUNK_BYTES + OVERLAP_BYTES / 2) break;
      output ??= files.adopt(openSync(path, constants.O_WRONLY), closeSync);
      writeSync(output, '*'.repeat(to - from), at + from);
    }
  }
}
