import { NOT_EXTERNAL } from '../register-reads.ts';
import type { CausalBase } from './base.ts';
import type { Clocks } from './clocks.ts';
import type { WritesBySession } from './writes-by-session.ts';
import { Budget } from '../../tools/budget.ts';

/**
 * Calls `visit` for every read and session, with the last transaction of that session that wrote the key and
 * happens before the reader. Omitted if the read returned that write, or one that it happens before. These
 * are the skipped writes that causality does not already place before the returned one.
 *
 * Readers are visited session by session. Clocks only grow along a session, so each group of writers is
 * scanned once per session, for any number of reads. O(reads · sessions + writes · sessions).
 */
export function forEachVisibleWrite(
  base: CausalBase,
  writes: WritesBySession,
  clocks: Clocks,
  budget: Budget,
  visit: (reader: number, micro: number, source: number, skipped: number) => void,
): void {
  const { txns, source, position, members } = base;
  const { start, key, process } = txns;
  const { keyStart, session, groupStart, writer } = writes;
  const { first, width, row } = clocks;
  const groups = session.length;
  const at = new Int32Array(groups);
  const walkedBy = new Int32Array(groups).fill(-1);
  for (let i = 0; i < members.length; i++) {
    const t = members[i];
    const reading = process[t];
    budget.step(width);
    for (let m = start[t]; m < start[t + 1]; m++) {
      const from = source[m];
      if (from === NOT_EXTERNAL) continue;
      const k = key[m];
      for (let g = keyStart[k]; g < keyStart[k + 1]; g++) {
        const s = session[g] - first;
        if (s < 0 || s >= width) continue;
        const limit = row[t * width + s];
        // All of these writes happen before the source. Most sessions end here.
        if (limit <= (from >= 0 ? row[from * width + s] : 0)) continue;
        if (walkedBy[g] !== reading) {
          walkedBy[g] = reading;
          at[g] = groupStart[g];
        }
        const end = groupStart[g + 1];
        let w = at[g];
        while (w < end && position[writer[w]] < limit) w++;
        at[g] = w;
        if (w === groupStart[g]) continue;
        const skipped = writer[w - 1];
        if (skipped === from) continue;
        if (from < 0 || row[from * width + s] <= position[skipped]) visit(t, m, from, skipped);
      }
    }
  }
}
