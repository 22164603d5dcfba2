import { WRITE } from '../transactions/columns.ts';
import { NOT_EXTERNAL } from '../transactions/registers/register-reads.ts';
import type { CausalBase } from './base.ts';
import { noConstraints, addConstraint } from './commit-order.ts';
import type { OrderConstraints } from './commit-order.ts';

/**
 * Read committed and read atomic as axioms about reads (Biswas & Enea, OOPSLA 2019). Once a transaction has
 * observed T2, it may not return versions older than T2's:
 *
 * - read committed: in reads after the one that observed T2;
 * - read atomic: in any read, if the transaction reads from T2 or follows T2 in its session.
 *
 * Each such read demands that the skipped writer precedes the writer that was read.
 */
export interface Axioms {
  readonly constraints: OrderConstraints;
  /**
   * Reads of the initial value that skipped an observed write. No order allows these, since no version is
   * older.
   */
  readonly stale: readonly { readonly micro: number; readonly reader: number; readonly skipped: number }[];
}

export function readCommittedAxioms(base: CausalBase): Axioms {
  const { txns, source, members } = base;
  const { start, kind, key } = txns;
  const constraints = noConstraints();
  const stale: Axioms['stale'][number][] = [];
  const readBy = new Int32Array(txns.length).fill(-1);
  const keyOf = new Int32Array(txns.keys.length).fill(-1);
  const knownWriters: number[][] = [];
  for (const t of members) {
    // For each key, the transactions read from so far that wrote it.
    let knownKeys = 0;
    const touchedKeys: number[] = [];
    for (let m = start[t]; m < start[t + 1]; m++) {
      const from = source[m];
      if (from === NOT_EXTERNAL) continue;
      const k = key[m];
      const slot = keyOf[k];
      if (slot >= 0)
        for (const skipped of knownWriters[slot])
          if (skipped !== from)
            if (from >= 0) addConstraint(constraints, skipped, from, m);
            else stale.push({ micro: m, reader: t, skipped });
      if (from < 0 || readBy[from] === t) continue;
      readBy[from] = t;
      for (let w = start[from]; w < start[from + 1]; w++) {
        if (kind[w] !== WRITE) continue;
        const written = key[w];
        if (keyOf[written] < 0) {
          keyOf[written] = knownKeys;
          touchedKeys.push(written);
          knownWriters[knownKeys++] = [];
        }
        const writers = knownWriters[keyOf[written]];
        if (writers.at(-1) !== from) writers.push(from);
      }
    }
    for (const k of touchedKeys) keyOf[k] = -1;
  }
  return { constraints, stale };
}

export function readAtomicAxioms(base: CausalBase): Axioms {
  const { txns, source, members } = base;
  const { start, key } = txns;
  const constraints = noConstraints();
  const stale: Axioms['stale'][number][] = [];
  /** For each key, the last transaction of the current session that wrote it. */
  const lastOwn = new Int32Array(txns.keys.length).fill(-1);
  let session = -1;
  const checkRead = (m: number, t: number, from: number, skipped: number): void => {
    if (skipped < 0 || skipped === from) return;
    if (from >= 0) addConstraint(constraints, skipped, from, m);
    else stale.push({ micro: m, reader: t, skipped });
  };
  const readsOfKey = new Map<number, number[]>();
  for (const t of members) {
    const process = txns.process[t];
    if (process !== session) lastOwn.fill(-1);
    session = process;
    readsOfKey.clear();
    for (let m = start[t]; m < start[t + 1]; m++) {
      if (source[m] === NOT_EXTERNAL) continue;
      const k = key[m];
      checkRead(m, t, source[m], lastOwn[k]);
      const reads = readsOfKey.get(k);
      if (reads) reads.push(m);
      else readsOfKey.set(k, [m]);
    }
    const sources = new Set<number>();
    for (let m = start[t]; m < start[t + 1]; m++) if (source[m] >= 0) sources.add(source[m]);
    if (readsOfKey.size > 1 || sources.size > 1)
      for (const skipped of sources)
        for (let w = start[skipped]; w < start[skipped + 1]; w++)
          if (txns.kind[w] === WRITE)
            for (const m of readsOfKey.get(key[w]) ?? []) checkRead(m, t, source[m], skipped);
    for (let m = start[t]; m < start[t + 1]; m++) if (txns.kind[m] === WRITE) lastOwn[key[m]] = t;
  }
  return { constraints, stale };
}
