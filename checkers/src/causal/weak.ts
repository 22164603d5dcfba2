import { type Budget, withinBudget } from '../tools/budget.ts';
import { grouped } from '../tools/groups.ts';
import type { RankedHistory } from './ranked-history.ts';
import { READS_PER_SWEEP, SkippedPasts, type RankedRead } from './skipped-pasts.ts';

/**
 * Causal consistency (CC): for each transaction, some order of its causal past explains its reads. Different
 * transactions may use different orders (Bouajjani et al., POPL 2017).
 *
 * A read of x from T1 demands that every other writer of x in the causal past precedes T1. For a single read,
 * this is impossible if T1 happens before such a writer (WriteCORead). A transaction with several reads may
 * demand T1 before T2 for one key and T2 before T1 for another, so the demands of one transaction are
 * searched for a cycle:
 *
 * ```
 *   read i ──► read j    if the source of i is, or happens before, a write that read j skipped
 * ```
 *
 * The memory is linear. A read that returned the latest write in the order costs nothing, and any other one a 32nd of the distance
 * to its source: see {@link SkippedPasts}. Neither depends on the number of sessions.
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

export function weakViolations(history: RankedHistory, budget: Budget): WeakViolations | undefined {
  const cycles = cyclesOfReads(history, readersByDistance(history), budget);
  const first = cycles.next();
  if (first.done) return undefined;
  budget.startExtraBudget();
  let readers = 1;
  const isComplete = withinBudget(
    () => {
      while (!cycles.next().done) readers++;
      return true;
    },
    () => false,
  );
  return { first: violationOf(history, first.value), readers, isComplete };
}

/** The ranks that violate CC, among those that `isJudged` selects. */
export function weakViolators(
  history: RankedHistory,
  isJudged: (p: number) => boolean,
  budget: Budget,
): number[] {
  const cycles = cyclesOfReads(history, readersByDistance(history).filter(isJudged), budget);
  return Array.from(cycles, ([{ reader }]) => reader);
}

/** A read that may be part of a cycle. */
interface Candidate extends RankedRead {
  /** All such reads of its transaction. */
  readonly siblings: readonly Candidate[];
  /** Those of them that have an edge to this one. */
  before?: Candidate[];
}

/** One cycle for each transaction that has any. */
function* cyclesOfReads(
  history: RankedHistory,
  readers: Int32Array,
  budget: Budget,
): Generator<readonly Candidate[]> {
  const pasts = new SkippedPasts(history);
  const queue: Candidate[] = [];
  for (let next = 0; next < readers.length || queue.length > 0;) {
    // Readers at another distance begin at the first rank again, and get another sweep.
    const isFull = (): boolean =>
      queue.length >= READS_PER_SWEEP || (queue.length > 0 && readers[next] < readers[next - 1]);
    while (next < readers.length && !isFull()) addCandidates(history, readers[next++], queue);
    const reads = queue.splice(0, READS_PER_SWEEP);
    pasts.sweep(reads, budget);
    for (let bit = 0; bit < reads.length; bit++) {
      const read = reads[bit];
      if (pasts.skipping & (1 << bit)) read.before = edgesTo(read, 1 << bit, history, pasts);
      const cycle = read === read.siblings.at(-1) ? findCycle(read.siblings) : undefined;
      if (cycle) yield cycle;
    }
  }
}

/**
 * The ranks whose reads may be wrong. Those with similar distances to their sources are together, so that a few very stale reads
 * do not lengthen every sweep. The shortest come first, and give the shortest explanation.
 */
function readersByDistance(history: RankedHistory): Int32Array {
  const magnitudes = Uint8Array.from(
    history.order,
    (_, p) => 32 - Math.clz32(p - history.lowestInvolved(p, p)),
  );
  return grouped(17, (add) => {
    for (let p = 0; p < magnitudes.length; p++) if (magnitudes[p] > 0) add(magnitudes[p] >> 1, p);
  }).members;
}

function addCandidates(history: RankedHistory, reader: number, queue: Candidate[]): void {
  const low = history.lowestInvolved(reader, reader);
  const siblings: Candidate[] = [];
  for (const micro of history.readsOf(reader)) {
    const source = history.sourceOf(micro);
    if (source >= 0 && source < low) continue;
    const read = { micro, reader, low, siblings, before: undefined };
    siblings.push(read);
    queue.push(read);
  }
}

function edgesTo(read: Candidate, bit: number, history: RankedHistory, pasts: SkippedPasts): Candidate[] {
  // The initial value precedes every write, so any skipped write contradicts a read of it.
  if (history.sourceOf(read.micro) < 0) return [read];
  return read.siblings.filter(({ micro }) => {
    const source = history.sourceOf(micro);
    return source >= 0 && (pasts.skippedAfter(source) & bit) !== 0;
  });
}

/** A cycle of one read if there is one, otherwise any. */
function findCycle(reads: readonly Candidate[]): readonly Candidate[] | undefined {
  if (!reads.some(({ before }) => before?.length)) return undefined;
  const alone = reads.find((read) => read.before?.includes(read));
  if (alone) return [alone];
  const remaining = new Set(reads);
  const before = (read: Candidate): Candidate | undefined => read.before?.find((each) => remaining.has(each));
  for (let size = Infinity; remaining.size < size;) {
    size = remaining.size;
    for (const read of remaining) if (!before(read)) remaining.delete(read);
  }
  const path = [...remaining].slice(0, 1);
  while (path.length > 0) {
    const read = before(path[0]) as Candidate;
    if (path.includes(read)) return path.slice(0, path.indexOf(read) + 1);
    path.unshift(read);
  }
  return undefined;
}

function violationOf(history: RankedHistory, cycle: readonly Candidate[]): WeakViolation {
  const { base, order } = history;
  const [{ reader, low }] = cycle;
  const past = Int32Array.from(history.pastOf(reader, low)).sort();
  const reads = cycle.map(({ micro }, i) => {
    const next = cycle[(i + 1) % cycle.length].micro;
    const isSkipped = (p: number): boolean =>
      p !== history.sourceOf(next) && history.writes(p, base.txns.key[next]);
    const source = history.sourceOf(micro);
    const later = new Set([source]);
    for (const p of past) if (source < 0 || history.predecessorsOf(p).some((q) => later.has(q))) later.add(p);
    const skipped = [...later].findLast((p) => p >= 0 && isSkipped(p)) as number;
    return { micro, source: base.source[micro], skipped: order[skipped] };
  });
  return { reader: order[reader], reads };
}
