import { INFO } from '../../history/outcome-codes.ts';
import type { Budget } from '../../tools/budget.ts';
import { indexesBy, membersOf } from '../../tools/groups.ts';
import { transactionOf } from '../columns.ts';
import { previousInSession } from '../graph/order-edges.ts';
import type { OrderRequirement } from './minimal-core.ts';
import type { RegisterAnalysis } from './register-versions.ts';

/** A version of a key, by the transactions that wrote and read it. */
interface Version {
  readonly writer: number;
  readonly readers: Int32Array;
}

/** One move must precede another. A move is a transaction or, with snapshots, its start or its commit. */
interface Edge {
  readonly from: number;
  readonly to: number;
  /** The round in which it was inferred, from the edges of earlier ones. 0 if it is given. */
  readonly round: number;
  /** The ends of the path that forced the order of two versions. It begins at the writer of the older one. */
  readonly cause?: { readonly from: number; readonly to: number };
}

/** The memory of {@link forcedCycle} for so many transactions, apart from its edges. */
export const forcedCycleBytes = (transactions: number, { snapshot }: OrderRequirement): number =>
  ((snapshot ? 2 : 1) * transactions) ** 2 / 8;

/**
 * Looks for a cycle without a search, as the pruning of Cobra (Tan et al. 2020) and PolySI (Huang et al. 2023) does. If the writer of one
 * version precedes the writer of another version of the key, or one of its readers, the first version is the older one. So its readers
 * precede the other writer, which may order further versions. Written values must be unique, and real time is ignored.
 *
 * Returns transactions that have no order on their own. Empty if `rounds` rounds show none, which proves nothing. Each round takes
 * quadratic time.
 */
export function forcedCycle(
  analysis: RegisterAnalysis,
  requirement: OrderRequirement,
  rounds: number,
  budget: Budget,
): readonly number[] {
  return new ForcedOrder(analysis, requirement, budget).findCycle(rounds);
}

class ForcedOrder {
  readonly #analysis: RegisterAnalysis;
  readonly #budget: Budget;
  /** The number of moves of a transaction. */
  readonly #split: number;
  /** By the move at which they end. */
  readonly #edges: Edge[][];
  /** For each move, a row with a bit for each move that precedes it, by the edges of earlier rounds. */
  readonly #past: Int32Array;
  readonly #words: number;
  #round = 0;
  #hasGrown = false;

  constructor(analysis: RegisterAnalysis, { family, snapshot }: OrderRequirement, budget: Budget) {
    const { txns, reads } = analysis;
    this.#analysis = analysis;
    this.#budget = budget;
    this.#split = snapshot ? 2 : 1;
    const moves = this.#split * txns.length;
    this.#edges = Array.from({ length: moves }, () => []);
    this.#words = Math.ceil(moves / 32);
    this.#past = new Int32Array(moves * this.#words);
    const previous = previousInSession(txns, reads.committed);
    for (let t = 0; t < txns.length; t++) {
      if (snapshot) this.#add(this.#start(t), this.#commit(t));
      if (family !== 'data' && previous[t] >= 0) this.#add(this.#commit(previous[t]), this.#start(t));
      for (const source of reads.source.subarray(txns.start[t], txns.start[t + 1]))
        if (source >= 0) this.#add(this.#commit(source), this.#start(t));
    }
  }

  findCycle(rounds: number): readonly number[] {
    const { txns, writers, versions } = this.#analysis;
    const readers = { start: versions.readersStart, members: versions.readers };
    const initialReaders = { start: versions.initialStart, members: versions.initial };
    const keyOf = versions.chainOf.map((chain, v) => (chain < 0 ? -1 : txns.versionKey[v]));
    const byKey = indexesBy(keyOf, txns.keys.length);
    for (;;) {
      const rank = this.#ranks();
      if (rank.includes(-1)) return this.#transactionsBehind(this.#cycleAmong(rank));
      if (this.#round++ === rounds) return [];
      this.#hasGrown = false;
      for (let key = 0; key < txns.keys.length; key++) {
        const ofKey = Array.from(membersOf(byKey, key), (v) => ({
          writer: writers.of[v],
          readers: membersOf(readers, v),
        }));
        ofKey.sort((a, b) => rank[this.#commit(a.writer)] - rank[this.#commit(b.writer)]);
        this.#orderVersions(membersOf(initialReaders, key), ofKey);
      }
      if (!this.#hasGrown) return [];
    }
  }

  #start(t: number): number {
    return this.#split * t;
  }

  #commit(t: number): number {
    return this.#split * (t + 1) - 1;
  }

  #precedes(from: number, to: number): boolean {
    return (this.#past[to * this.#words + (from >> 5)] & (1 << (from & 31))) !== 0;
  }

  #add(from: number, to: number, cause?: Edge['cause']): void {
    if (this.#precedes(from, to)) return;
    this.#edges[to].push({ from, to, round: this.#round, cause });
    this.#hasGrown = true;
  }

  /** Fills in the past of each move. Returns their positions in a topological order, with −1 for those on a cycle or after one. */
  #ranks(): Int32Array {
    const [edges, past, words] = [this.#edges, this.#past, this.#words];
    const next = edges.map((): number[] => []);
    for (const into of edges) for (const { from, to } of into) next[from].push(to);
    const missing = edges.map(({ length }) => length);
    const order = [...missing.keys()].filter((move) => missing[move] === 0);
    for (const move of order) for (const to of next[move]) if (--missing[to] === 0) order.push(to);
    const rank = new Int32Array(edges.length).fill(-1);
    for (const [position, move] of order.entries()) rank[move] = position;
    if (order.length < edges.length) return rank;
    for (const move of order)
      for (const { from } of edges[move]) {
        this.#budget.step(words);
        for (let w = 0; w < words; w++) past[move * words + w] |= past[from * words + w];
        past[move * words + (from >> 5)] |= 1 << (from & 31);
      }
    return rank;
  }

  /** `versions` are those of one key, in a topological order. Only the earliest successors of each get edges, which imply the others. */
  #orderVersions(initialReaders: Int32Array, versions: readonly Version[]): void {
    for (const older of [undefined, ...versions]) {
      this.#budget.step(4 * versions.length);
      const successors: number[] = [];
      for (const newer of versions) {
        const { writer } = newer;
        if (newer === older || successors.some((t) => this.#precedes(this.#commit(t), this.#start(writer))))
          continue;
        const cause = older && this.#causeOf(older, newer);
        if (older && !cause) continue;
        successors.push(writer);
        if (older) this.#add(this.#commit(older.writer), this.#start(writer), cause);
        for (const reader of older?.readers ?? initialReaders)
          if (reader !== writer) this.#add(this.#start(reader), this.#commit(writer), cause);
      }
    }
  }

  /** Why `older` must precede `newer`, if it must. */
  #causeOf(older: Version, { writer, readers }: Version): Edge['cause'] {
    const [start, commit] = [this.#start(older.writer), this.#commit(older.writer)];
    if (this.#precedes(start, this.#commit(writer))) return { from: start, to: this.#commit(writer) };
    const reader = readers.find((t) => this.#precedes(commit, this.#start(t)));
    return reader === undefined ? undefined : { from: commit, to: this.#start(reader) };
  }

  /** Each move without a rank has a predecessor without one, so a walk backwards comes to a cycle. */
  #cycleAmong(rank: Int32Array): readonly Edge[] {
    const seen = new Set<number>();
    let move = rank.indexOf(-1);
    while (!seen.has(move)) {
      seen.add(move);
      move = (this.#edges[move].find(({ from }) => rank[from] < 0) as Edge).from;
    }
    return this.#path(move, move, Infinity);
  }

  /** A shortest path of edges that were known before a round. There must be one. */
  #path(from: number, to: number, round: number): readonly Edge[] {
    const onwards = new Map<number, Edge>();
    const queue = [to];
    for (let i = 0; !onwards.has(from); i++)
      for (const edge of this.#edges[queue[i]]) {
        this.#budget.step(4);
        if (edge.round >= round || onwards.has(edge.from)) continue;
        onwards.set(edge.from, edge);
        queue.push(edge.from);
      }
    const path = [onwards.get(from) as Edge];
    for (const edge of path) if (edge.to !== to) path.push(onwards.get(edge.to) as Edge);
    return path;
  }

  /** Those of these edges, and of the edges that they were inferred from. */
  #transactionsBehind(cycle: readonly Edge[]): readonly number[] {
    const members = new Set<number>();
    const edges = new Set(cycle);
    for (const { to, round, cause } of edges) {
      members.add(Math.floor(to / this.#split));
      if (!cause) continue;
      members.add(Math.floor(cause.from / this.#split));
      for (const edge of this.#path(cause.from, cause.to, round)) edges.add(edge);
    }
    const { txns, reads } = this.#analysis;
    // Only a reader shows that a transaction of unknown outcome took effect.
    for (const t of members)
      if (txns.outcome[t] === INFO) members.add(transactionOf(txns, reads.source.indexOf(t)));
    return [...members].toSorted((a, b) => a - b);
  }
}
