import { NOT_EXTERNAL } from '../transactions/registers/register-reads.ts';
import type { CausalBase } from './base.ts';
import type { Clocks } from './clocks.ts';
import type { WritesBySession } from './writes-by-session.ts';
import { type Budget, withinBudget } from '../tools/budget.ts';
import { firstWhere } from '../tools/binary-search.ts';

/**
 * Causal consistency (CC): for each transaction, some order of its causal past explains its reads. Different
 * transactions may use different orders.
 *
 * A read of x from T1 demands that every other writer of x in the causal past precedes T1. For a single read,
 * this is impossible if T1 happens before such a writer (WriteCORead). A transaction with several reads may
 * demand T1 before T2 for one key and T2 before T1 for another, so the demands of one transaction are
 * searched for a cycle:
 *
 * ```
 *   read i ──► read j    if the source of i is, or happens before, a write that read j skipped
 * ```
 */
export interface WeakViolation {
  readonly reader: number;
  /** The reads of the cycle, each with a write that the next read skipped. A WriteCORead has one read. */
  readonly reads: readonly { readonly micro: number; readonly source: number; readonly skipped: number }[];
}

/** The first violation, and the number of transactions that have one. If time is up earlier, not all are judged. */
export interface WeakViolations {
  readonly first: WeakViolation;
  readonly readers: number;
  readonly isComplete: boolean;
}

export function weakViolations(
  base: CausalBase,
  writes: WritesBySession,
  clocks: Clocks,
  budget: Budget,
): WeakViolations | undefined {
  const { txns, source, members } = base;
  let first: WeakViolation | undefined;
  let readers = 0;
  const judge = (t: number): void => {
    budget.step(clocks.width);
    const reads: number[] = [];
    for (let m = txns.start[t]; m < txns.start[t + 1]; m++) if (source[m] !== NOT_EXTERNAL) reads.push(m);
    if (reads.length === 0) return;
    const skippedByRead = reads.map((m) => skippedWrites(base, writes, clocks, t, m));
    const cycle = findCycle(base, clocks, reads, skippedByRead);
    if (!cycle) return;
    first ??= { reader: t, reads: cycle };
    readers++;
  };
  let next = 0;
  while (next < members.length && !first) judge(members[next++]);
  if (!first) return undefined;
  budget.startExtraBudget();
  const isComplete = withinBudget(
    () => {
      while (next < members.length) judge(members[next++]);
      return true;
    },
    () => false,
  );
  return { first, readers, isComplete };
}

/**
 * For each session, the last write to the key of read `m` in the reader's causal past, unless the read
 * returned it.
 */
function skippedWrites(
  base: CausalBase,
  writes: WritesBySession,
  clocks: Clocks,
  t: number,
  m: number,
): number[] {
  const k = base.txns.key[m];
  const found: number[] = [];
  for (let g = writes.keyStart[k]; g < writes.keyStart[k + 1]; g++) {
    const limit = clocks.row[t * clocks.width + writes.session[g]];
    const low = firstWhere(
      writes.groupStart[g],
      writes.groupStart[g + 1],
      (w) => base.position[writes.writer[w]] >= limit,
    );
    if (low === writes.groupStart[g]) continue;
    const skipped = writes.writer[low - 1];
    if (skipped !== base.source[m]) found.push(skipped);
  }
  return found;
}

function findCycle(
  base: CausalBase,
  clocks: Clocks,
  reads: readonly number[],
  skippedByRead: readonly (readonly number[])[],
): WeakViolation['reads'] | undefined {
  const before = (a: number, b: number): boolean =>
    a === b || clocks.row[b * clocks.width + base.txns.process[a]] > base.position[a];
  /** A write that read j skipped and that is, or happens after, the source of read i. */
  const link = (i: number, j: number): number | undefined => {
    const from = base.source[reads[i]];
    return skippedByRead[j].find((skipped) => from < 0 || before(from, skipped));
  };
  for (const [i, m] of reads.entries()) {
    // The initial value precedes every write, so any skipped write contradicts a read of it.
    const skipped = link(i, i);
    if (skipped !== undefined) return [{ micro: m, source: base.source[m], skipped }];
  }
  const n = reads.length;
  if (n < 2) return undefined;
  const edges = reads.map((_, i) =>
    reads.map((__, j) => (i === j || base.source[reads[i]] < 0 ? undefined : link(i, j))),
  );
  const state = new Uint8Array(n); // 0 not visited, 1 on the path, 2 done
  for (let root = 0; root < n; root++) {
    if (state[root] !== 0) continue;
    const path = [root];
    const next = [0];
    state[root] = 1;
    while (path.length > 0) {
      const i = path.at(-1) as number;
      const j = next.at(-1) as number;
      next[next.length - 1] = j + 1;
      if (j >= n) {
        state[i] = 2;
        path.pop();
        next.pop();
        continue;
      }
      if (edges[i]?.[j] === undefined || state[j] === 2) continue;
      if (state[j] === 0) {
        state[j] = 1;
        path.push(j);
        next.push(0);
        continue;
      }
      const cycle = path.slice(path.indexOf(j));
      return cycle.map((at, step) => ({
        micro: reads[at],
        source: base.source[reads[at]],
        skipped: edges[at]?.[cycle[(step + 1) % cycle.length]] as number,
      }));
    }
  }
  return undefined;
}
