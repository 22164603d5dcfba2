import type { Budget } from '../tools/budget.ts';
import { NOT_EXTERNAL } from '../transactions/registers/register-reads.ts';
import type { RankedHistory } from './ranked-history.ts';

/** In place of the rank that a key waits for: it waits for none. −1 is the initial value. */
const FREE = -2;

/**
 * Decides whether one order of a session's past explains all of its reads, by building that order from its end.
 *
 * A transaction can be placed when all its successors are. Once a read is placed, its key waits for the write that it returned:
 * no other write of the key can be placed before that one is. A read of the session is placed only when nothing else can be, so
 * that it sees as little as possible. No placement excludes an order that was possible before, so there is one exactly if all
 * transactions get placed.
 *
 * The ranks themselves explain most reads. So it first tries to change their order only between each stale read and its source. Only
 * if that fails, it takes time linear in the ranks from the oldest source that was overwritten to the last read.
 */
export class SessionOrder {
  readonly #history: RankedHistory;
  readonly #followsAllReads: boolean;
  /** For each rank, the number of its successors that are not placed. */
  readonly #successors: Int32Array;
  readonly #isReader: Uint8Array;
  /** For each rank, the last reader of the session that returned one of its writes, or 0. */
  readonly #lastReader: Int32Array;
  readonly #awaited: Int32Array;
  /** For each key, a linked list of the ranks that write it while it waits. −1 ends the list. */
  readonly #blocked: Int32Array;
  readonly #nextBlocked: Int32Array;
  readonly #ready: Int32Array;
  #readyCount = 0;
  #low = 0;
  #high = 0;

  /** In PRAM, the reads of other sessions order nothing. */
  constructor(history: RankedHistory, model: 'CM' | 'PRAM') {
    const n = history.order.length;
    const keys = history.base.txns.keys.length;
    this.#history = history;
    this.#followsAllReads = model === 'CM';
    this.#successors = new Int32Array(n);
    this.#isReader = new Uint8Array(n);
    this.#lastReader = new Int32Array(n);
    this.#awaited = new Int32Array(keys).fill(FREE);
    this.#blocked = new Int32Array(keys).fill(-1);
    this.#nextBlocked = new Int32Array(n);
    this.#ready = new Int32Array(n);
  }

  /** The ranks of a session's transactions that have reads, in ascending order. */
  readersOf(session: number): number[] {
    const { base, rank } = this.#history;
    const { members, sessionStart, source, txns } = base;
    const readers: number[] = [];
    for (let i = sessionStart[session]; i < sessionStart[session + 1]; i++) {
      const t = members[i];
      let m = txns.start[t];
      while (m < txns.start[t + 1] && source[m] === NOT_EXTERNAL) m++;
      if (m < txns.start[t + 1]) readers.push(rank[t]);
    }
    return readers;
  }

  /** The lowest rank that can be part of a violation by these readers. That of the last one if there is none. */
  lowestInvolved(readers: readonly number[]): number {
    const high = readers.at(-1) ?? 0;
    return readers.reduce((low, p) => Math.min(low, this.#history.lowestInvolved(p, high)), high);
  }

  /** Whether an order explains the reads of `readers`, which are some or all of {@link readersOf} a session. */
  explains(readers: readonly number[], budget?: Budget): boolean {
    return (
      this.#explainsBySegments(readers, budget) ||
      this.#explainsFrom(this.lowestInvolved(readers), readers, budget)
    );
  }

  /** A write that is read after its segment stays the last of its key there. That may be too strict, so `false` proves nothing. */
  #explainsBySegments(readers: readonly number[], budget: Budget | undefined): boolean {
    const history = this.#history;
    const { sources, sourcesStart } = history;
    const markSources = (p: number, mark: number): void => {
      for (let s = sourcesStart[p]; s < sourcesStart[p + 1]; s++) this.#lastReader[sources[s]] = mark;
    };
    for (const p of readers) markSources(p, p);
    let isExplained = true;
    for (let to = readers.length, from = to; isExplained && to > 0; to = from) {
      let low = readers[to - 1];
      while (from > 0 && readers[from - 1] >= low) {
        const p = readers[--from];
        low = Math.min(low, history.lowestInvolved(p, p));
      }
      if (low < readers[to - 1]) isExplained = this.#explainsFrom(low, readers.slice(from, to), budget);
    }
    for (const p of readers) markSources(p, 0);
    return isExplained;
  }

  /** Orders the ranks from `low` to the last of the readers. */
  #explainsFrom(low: number, readers: readonly number[], budget: Budget | undefined): boolean {
    const high = readers.at(-1) ?? 0;
    this.#low = low;
    this.#high = high;
    budget?.step(readers.length + high - low);
    if (low === high) return true;
    for (const p of readers) this.#isReader[p] = 1;
    const isExplained = this.#countSuccessors(high) === this.#placeAll(readers);
    if (!isExplained) this.#successors.fill(0, low, high);
    const { order, base } = this.#history;
    const { start, key } = base.txns;
    for (const p of readers) {
      this.#isReader[p] = 0;
      for (let m = start[order[p]]; m < start[order[p] + 1]; m++) {
        this.#awaited[key[m]] = FREE;
        this.#blocked[key[m]] = -1;
      }
    }
    return isExplained;
  }

  /** Returns the size of the past of `high`, which includes it. */
  #countSuccessors(high: number): number {
    const { previous, sources, sourcesStart } = this.#history;
    const successors = this.#successors;
    const low = this.#low;
    let size = 0;
    for (let p = high; p >= low; p--) {
      if (successors[p] === 0 && p < high) continue;
      size++;
      if (previous[p] >= low) successors[previous[p]]++;
      if (this.#followsAllReads || this.#isReader[p])
        for (let s = sourcesStart[p]; s < sourcesStart[p + 1]; s++)
          if (sources[s] >= low) successors[sources[s]]++;
      if (this.#lastReader[p] > high) this.#history.forEachEarlierWriter(p, low, (q) => successors[q]++);
    }
    return size;
  }

  /** Returns the number of placed transactions, or −1 if two reads contradict each other. */
  #placeAll(readers: readonly number[]): number {
    let placed = 0;
    for (let i = readers.length - 1; i >= 0 && readers[i] >= this.#low; i--) {
      this.#readyCount = 0;
      if (this.#successors[readers[i]] > 0 || !this.#place(readers[i]) || !this.#awaitSources(readers[i]))
        return -1;
      placed++;
      while (this.#readyCount > 0) if (this.#place(this.#ready[--this.#readyCount])) placed++;
    }
    return placed;
  }

  /** `false` if a key that the rank writes waits for another one. It is then tried again later. */
  #place(p: number): boolean {
    const { previous, sources, sourcesStart, written, writtenStart } = this.#history;
    for (let w = writtenStart[p]; w < writtenStart[p + 1]; w++) {
      const key = written[w];
      if (this.#awaited[key] === FREE || this.#awaited[key] === p) continue;
      this.#nextBlocked[p] = this.#blocked[key];
      this.#blocked[key] = p;
      return false;
    }
    for (let w = writtenStart[p]; w < writtenStart[p + 1]; w++) {
      const key = written[w];
      for (let q = this.#blocked[key]; q >= 0; q = this.#nextBlocked[q]) this.#ready[this.#readyCount++] = q;
      this.#awaited[key] = FREE;
      this.#blocked[key] = -1;
    }
    this.#release(previous[p]);
    if (this.#followsAllReads || this.#isReader[p])
      for (let s = sourcesStart[p]; s < sourcesStart[p + 1]; s++) this.#release(sources[s]);
    if (this.#lastReader[p] > this.#high)
      this.#history.forEachEarlierWriter(p, this.#low, (q) => this.#release(q));
    return true;
  }

  #release(p: number): void {
    if (p >= this.#low && --this.#successors[p] === 0 && !this.#isReader[p])
      this.#ready[this.#readyCount++] = p;
  }

  /** `false` if a key waits for another write already. Each of the two would have to be placed first. */
  #awaitSources(reader: number): boolean {
    const { order, base } = this.#history;
    const { start, key } = base.txns;
    for (let m = start[order[reader]]; m < start[order[reader] + 1]; m++) {
      if (base.source[m] === NOT_EXTERNAL) continue;
      const source = this.#history.sourceOf(m);
      if (this.#awaited[key[m]] !== FREE && this.#awaited[key[m]] !== source) return false;
      this.#awaited[key[m]] = source;
    }
    return true;
  }
}
