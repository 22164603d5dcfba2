import { WRITE, type Transactions } from '../transactions/columns.ts';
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

/** The number of steps above which the keys that a transaction wrote are looked up, instead of scanned for each of its readers. */
const MAX_SCANNED = 32;

/** For each transaction and each one that it read from, linear in the shorter of the two. */
export function axiomsOf(base: CausalBase, level: 'read committed' | 'read atomic'): Axioms {
  const { txns, source, members } = base;
  const { start, kind, key, process } = txns;
  const isAtomic = level === 'read atomic';
  const constraints = noConstraints();
  const stale: Axioms['stale'][number][] = [];
  /** For each key its last read, and for each read the one of its key before. Only those of the current transaction count. */
  const lastRead = new Int32Array(txns.keys.length).fill(-1);
  const readBefore = new Int32Array(kind.length);
  const lastWriter = new Int32Array(txns.keys.length).fill(-1);
  const observedBy = new Int32Array(txns.length).fill(-1);
  const writtenKeys = new Map<number, Set<number>>();

  const demand = (micro: number, reader: number, skipped: number): void => {
    if (source[micro] >= 0) addConstraint(constraints, skipped, source[micro], micro);
    else stale.push({ micro, reader, skipped });
  };
  /** The reads of `reader` from `first` on may not return anything older than the writes of `writer`. */
  const observe = (reader: number, first: number, writer: number): void => {
    if (start[writer + 1] - start[writer] <= Math.max(MAX_SCANNED, start[reader + 1] - first)) {
      for (let w = start[writer]; w < start[writer + 1]; w++)
        for (let m = kind[w] === WRITE ? lastRead[key[w]] : -1; m >= first; m = readBefore[m])
          if (source[m] !== writer) demand(m, reader, writer);
      return;
    }
    const keys = writtenKeys.get(writer) ?? keysWrittenBy(txns, writer);
    writtenKeys.set(writer, keys);
    for (let m = first; m < start[reader + 1]; m++)
      if (source[m] !== NOT_EXTERNAL && source[m] !== writer && keys.has(key[m])) demand(m, reader, writer);
  };
  const judge = (t: number): void => {
    for (let m = start[t]; m < start[t + 1]; m++) {
      if (source[m] === NOT_EXTERNAL) continue;
      readBefore[m] = lastRead[key[m]];
      lastRead[key[m]] = m;
      const own = lastWriter[key[m]];
      if (own >= 0 && own !== source[m] && process[own] === process[t]) demand(m, t, own);
    }
    for (let m = start[t]; m < start[t + 1]; m++) {
      if (source[m] < 0 || observedBy[source[m]] === t) continue;
      observedBy[source[m]] = t;
      observe(t, isAtomic ? start[t] : m, source[m]);
    }
    for (let m = start[t]; m < start[t + 1]; m++) {
      lastRead[key[m]] = -1;
      if (isAtomic && kind[m] === WRITE) lastWriter[key[m]] = t;
    }
  };
  for (let i = 0; i < members.length; i++) judge(members[i]);
  return { constraints, stale };
}

function keysWrittenBy({ start, kind, key }: Transactions, t: number): Set<number> {
  return new Set(key.subarray(start[t], start[t + 1]).filter((_, i) => kind[start[t] + i] === WRITE));
}
