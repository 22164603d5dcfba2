import { mergeOverlapping, type Segment } from '../causal/arbitration/arbitration.ts';
import type { RankedHistory } from '../causal/ranked-history.ts';
import { READS_PER_SWEEP, SkippedPasts, type RankedRead } from '../causal/skipped-pasts.ts';
import { firstWhere } from '../tools/binary-search.ts';
import type { Budget } from '../tools/budget.ts';

/**
 * # The reads of a session that may contradict each other
 *
 * A read demands that the writes which it skipped precede the one that it returned. So the reads of a session form a graph:
 *
 * ```
 *   read b ──► read c    if the source of b is, or happens before, a write that c skipped
 * ```
 *
 * In any order of the reads, a cycle stays within the overlapping segments that the backward edges span. Two orders have few of
 * these edges: that of the sources' ranks if replicas converge or keys are many, and that of the session if keys are few.
 */

/** A read that returned the write of another transaction. */
export interface Read {
  readonly micro: number;
  /** The ranks of its transaction and of the write that it returned. */
  readonly reader: number;
  readonly source: number;
  /** The highest rank of a write that it skipped. Exact only if that is above `source`. */
  readonly skipped: number;
}

/** Ranks that must be ordered anew, and the reads of one session that returned one of them, in order. */
export interface Part extends Segment {
  readonly reads: readonly Read[];
}

/** The number of ranks from the beginning of a part to its last read. */
export const lengthOf = ({ from, reads }: Part): number => (reads.at(-1) as Read).reader - from;

/**
 * The reads that the order of ranks does not clear. A part that begins before the last read of the previous one is joined to it, so
 * that no rank is visited twice. `reads` are of one session, in order.
 */
export function partsByRank(reads: readonly Read[]): Part[] {
  const segments = mergeOverlapping(
    reads
      .filter(({ source, skipped }) => skipped > source)
      .map(({ source, skipped }) => ({ from: source, to: skipped })),
  );
  const readsIn = segments.map((): Read[] => []);
  for (const read of reads) {
    const i = firstWhere(0, segments.length, (each) => segments[each].to >= read.source);
    if (i < segments.length && segments[i].from <= read.source) readsIn[i].push(read);
  }
  const parts: Part[] = [];
  for (let first = 0, next = 0; first < segments.length; first = next) {
    for (let end = Infinity; next < segments.length && segments[next].from < end; next++)
      end = Math.max(next > first ? end : 0, (readsIn[next].at(-1) as Read).reader);
    const joined = readsIn.slice(first, next).flat();
    // Among the reads of one transaction, this order has few backward edges.
    joined.sort((a, b) => a.reader - b.reader || a.source - b.source);
    parts.push({ from: segments[first].from, to: segments[next - 1].to, reads: joined });
  }
  return parts;
}

/** A read in the order of its session. `low` is the lowest source of it and the later ones. */
interface Link extends RankedRead {
  readonly source: number;
  readonly index: number;
  /** Whether the ranks allow a backward edge to it. */
  readonly isSwept: boolean;
  readonly next: Link | undefined;
  /** The index of the last read with a backward edge to this one, or −1. */
  lastBefore: number;
}

/** Ordering a rank takes about as long as this number of steps of a sweep. */
const STEPS_OF_ORDERING = 4;

/**
 * For each part, the reads that the order of its session does not clear. The parts of all sessions share the sweeps, so a read costs
 * a 32nd of the distance to the sources. A part keeps all its reads if it takes less time to order it.
 */
export function readsBySession(
  history: RankedHistory,
  parts: readonly Part[],
  budget: Budget,
): (readonly Read[])[] {
  const linksOfParts = parts.map(linksOf);
  const queue = linksOfParts.flatMap((each) => each?.filter(({ isSwept }) => isSwept) ?? []);
  queue.sort((a, b) => magnitudeOf(a) - magnitudeOf(b) || a.reader - b.reader);
  const pasts = new SkippedPasts(history);
  for (let first = 0; first < queue.length; first += READS_PER_SWEEP) {
    const swept = queue.slice(first, first + READS_PER_SWEEP);
    pasts.sweep(swept, budget);
    for (let bit = 0; bit < swept.length; bit++) {
      const c = swept[bit];
      if ((pasts.skipping & (1 << bit)) === 0) continue;
      for (let b: Link | undefined = c; b && b.low < c.reader; b = b.next)
        if (pasts.skippedAfter(b.source) & (1 << bit)) c.lastBefore = b.index;
    }
  }
  return parts.map(({ reads }, i) => {
    const ofPart = linksOfParts[i];
    let end = -1;
    return ofPart ? reads.filter((_, j) => (end = Math.max(end, ofPart[j].lastBefore)) >= j) : reads;
  });
}

/** `undefined` if the sweeps and the search for backward edges would take longer than ordering the part. */
function linksOf(part: Part): Link[] | undefined {
  const { reads } = part;
  const links: Link[] = [];
  let distances = 0;
  for (let index = reads.length - 1; index >= 0; index--) {
    const { micro, reader, source, skipped } = reads[index];
    const next = links.at(-1);
    const low = Math.min(source, next?.low ?? source);
    const isSwept = low < Math.max(source, skipped);
    links.push({ micro, reader, low, source, index, isSwept, next, lastBefore: -1 });
    if (isSwept) distances += reader - low;
  }
  const steps = distances * (1 / READS_PER_SWEEP + reads.length / lengthOf(part));
  return steps < STEPS_OF_ORDERING * lengthOf(part) ? links.reverse() : undefined;
}

/** Reads of a similar distance to `low` share a sweep, so that a few very stale ones do not lengthen every sweep. */
const magnitudeOf = ({ reader, low }: Link): number => (32 - Math.clz32(reader - low)) >> 1;
