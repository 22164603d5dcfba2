import { mergeOverlapping, type Segment } from '../causal/arbitration/arbitration.ts';
import type { RankedHistory } from '../causal/ranked-history.ts';
import { firstWhere } from '../tools/binary-search.ts';
import type { Budget } from '../tools/budget.ts';

/** A read, with the ranks of its transaction and of the write that it returned. */
interface Read {
  readonly reader: number;
  readonly source: number;
  readonly key: number;
}

/** Ranks that must be ordered anew, and the reads that returned one of them, in order. */
interface Part {
  readonly from: number;
  readonly to: number;
  readonly reads: readonly Read[];
}

/**
 * Decides causal convergence for the reads of one session: whether one order extends causality, and puts the write that each of them
 * returned after the other writes of its key in its causal past. That implies all session guarantees, and causal memory implies it.
 *
 * The ranks meet most of these demands. Every cycle stays within the overlapping segments that the others span, so the time is linear
 * in the ranks from there to the reads, and a session that skipped no write of higher rank costs nothing.
 */
export class OwnOrder {
  readonly #history: RankedHistory;
  /** For each rank, the first reader that has it in its past, or 0. */
  readonly #knownSince: Int32Array;
  /** For each rank, the number of its successors that are not placed. */
  readonly #successors: Int32Array;
  readonly #readsOfKey: (Read[] | undefined)[];

  constructor(history: RankedHistory) {
    this.#history = history;
    this.#knownSince = new Int32Array(history.order.length);
    this.#successors = new Int32Array(history.order.length);
    this.#readsOfKey = Array.from(history.base.txns.keys, () => undefined);
  }

  /** `skips` has a segment for each read of the session that skipped a write of higher rank: from its source to the highest one. */
  exists(session: number, skips: readonly Segment[], budget: Budget): boolean {
    return this.#partsOf(session, mergeOverlapping(skips)).every((part) => {
      budget.step((part.reads.at(-1) as Read).reader - part.from);
      return this.#isAcyclic(part);
    });
  }

  /** A part that begins before the last read of the previous one is joined to it, so that no rank is visited twice. */
  #partsOf(session: number, segments: readonly Segment[]): Part[] {
    const history = this.#history;
    const { members, sessionStart, txns } = history.base;
    const readsIn = segments.map((): Read[] => []);
    for (const t of members.subarray(sessionStart[session], sessionStart[session + 1]))
      for (const micro of history.readsOf(history.rank[t])) {
        const source = history.sourceOf(micro);
        const i = firstWhere(0, segments.length, (each) => segments[each].to >= source);
        if (i < segments.length && segments[i].from <= source)
          readsIn[i].push({ reader: history.rank[t], source, key: txns.key[micro] });
      }
    const parts: Part[] = [];
    for (let first = 0, next = 0; first < segments.length; first = next) {
      for (let end = Infinity; next < segments.length && segments[next].from < end; next++)
        end = Math.max(next > first ? end : 0, (readsIn[next].at(-1) as Read).reader);
      const reads = readsIn.slice(first, next).flat();
      reads.sort((a, b) => a.reader - b.reader);
      parts.push({ from: segments[first].from, to: segments[next - 1].to, reads });
    }
    return parts;
  }

  /** Builds the order from its end (Kahn's algorithm). */
  #isAcyclic(part: Part): boolean {
    const { previous, sources, sourcesStart } = this.#history;
    const successors = this.#successors;
    const past = this.#pastOf(part);
    const skippedFor = this.#demands(part, past);
    const forEachBefore = (p: number, visit: (q: number) => void): void => {
      if (previous[p] >= part.from) visit(previous[p]);
      for (let s = sourcesStart[p]; s < sourcesStart[p + 1]; s++)
        if (sources[s] >= part.from) visit(sources[s]);
      skippedFor.get(p)?.forEach(visit);
    };
    const count = (q: number): void => void successors[q]++;
    for (const p of past) forEachBefore(p, count);
    const placed = past.filter((p) => successors[p] === 0);
    const release = (q: number): void => {
      if (--successors[q] === 0) placed.push(q);
    };
    for (const p of placed) forEachBefore(p, release);
    for (const p of past) successors[p] = this.#knownSince[p] = 0;
    return placed.length === past.length;
  }

  /** The ranks of the part that any of its reads knows. Sets {@link #knownSince} for them. */
  #pastOf({ from, to, reads }: Part): number[] {
    const { previous, sources, sourcesStart } = this.#history;
    const knownSince = this.#knownSince;
    const know = (p: number, reader: number): void => {
      if (p >= from && (knownSince[p] === 0 || reader < knownSince[p])) knownSince[p] = reader;
    };
    const passOn = (p: number, reader: number): void => {
      know(previous[p], reader);
      for (let s = sourcesStart[p]; s < sourcesStart[p + 1]; s++) know(sources[s], reader);
    };
    for (const { reader } of reads) passOn(reader, reader);
    const past: number[] = [];
    for (let p = (reads.at(-1) as Read).reader; p >= from; p--) {
      if (knownSince[p] === 0) continue;
      passOn(p, knownSince[p]);
      if (p <= to) past.push(p);
      else knownSince[p] = 0;
    }
    return past;
  }

  /**
   * For the source of each read, writes that must precede it. Each write is listed only for the first read that skipped it, because
   * the result of that one precedes those of the later ones.
   */
  #demands({ reads }: Part, past: readonly number[]): Map<number, number[]> {
    const { written, writtenStart } = this.#history;
    const skippedFor = new Map<number, number[]>();
    for (const read of reads) (this.#readsOfKey[read.key] ??= []).push(read);
    for (const p of past)
      for (let w = writtenStart[p]; w < writtenStart[p + 1]; w++) {
        const ofKey = this.#readsOfKey[written[w]];
        if (!ofKey) continue;
        let i = firstWhere(0, ofKey.length, (each) => ofKey[each].reader >= this.#knownSince[p]);
        while (i < ofKey.length && ofKey[i].source === p) i++;
        if (i < ofKey.length && !skippedFor.get(ofKey[i].source)?.push(p))
          skippedFor.set(ofKey[i].source, [p]);
      }
    for (const { key } of reads) this.#readsOfKey[key] = undefined;
    return skippedFor;
  }
}
