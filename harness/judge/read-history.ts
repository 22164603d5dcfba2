import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readJsonl, type ReadHistory } from 'knossos-js';
import { piecesOf } from 'knossos-js/cli';

/** Read the history of a run. If the run has none, because it never started, the result is empty. */
export function readHistory(folder: string): ReadHistory {
  const path = join(folder, 'history.jsonl');
  return existsSync(path) ? readJsonl(piecesOf(path), path) : readJsonl('');
}
