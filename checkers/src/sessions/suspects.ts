import { arbitrate, type Segment } from '../causal/arbitration/arbitration.ts';
import { IncrementalOrder } from '../causal/arbitration/incremental-order.ts';
import type { CausalBase } from '../causal/base.ts';
import { RankedHistory } from '../causal/ranked-history.ts';
import { weakViolators } from '../causal/weak.ts';
import type { Budget } from '../tools/budget.ts';
import { grouped, type Groups } from '../tools/groups.ts';
import { nodeOf, WRITE } from '../transactions/columns.ts';
import { INITIAL_WRITER } from '../transactions/registers/register-reads.ts';
import type { SessionGuarantee } from './guarantees.ts';
import { OwnOrder } from './own-order.ts';
import { sessionLinks, type SessionLinks } from './write-order.ts';

/** The approximate cost of one order for several sessions, in passes over the history. */
const PASSES_OF_AN_ORDER = 8;

/**
 * The sessions that may violate a guarantee. Causal models, which are faster to check, clear all others, once for all guarantees:
 *
 * ```
 *   causal convergence                              clears all sessions
 *   causal convergence of some sessions' reads      clears these: first those of a node together, then each by itself
 *   causal consistency (CC) of each of its reads    clears it, except for monotonic reads
 * ```
 */
export class Suspects {
  readonly base: CausalBase;
  /** Whether session order and reads-from have a cycle. Then no session is cleared. */
  readonly isCyclic: boolean;
  /** Never decreases along session order and reads-from. */
  readonly rank: Int32Array;
  readonly #order: Int32Array;
  #unused: IncrementalOrder | undefined;
  #ranked: RankedHistory | undefined;
  #links: SessionLinks | undefined;
  #writers: Groups | undefined;
  #withoutOwnOrder: readonly number[] | undefined;
  #notCausal: readonly number[] | undefined;

  constructor(base: CausalBase) {
    const { order } = (this.#unused = new IncrementalOrder(base));
    this.base = base;
    this.isCyclic = order.length < base.members.length;
    this.#order = order.slice();
    this.rank = new Int32Array(base.txns.length).fill(order.length);
    for (let i = 0; i < order.length; i++) this.rank[order[i]] = i;
  }

  /** In ascending order. */
  of(guarantees: readonly SessionGuarantee[], budget: Budget): readonly number[] {
    if (this.isCyclic) return Array.from({ length: this.base.sessions }, (_, session) => session);
    const sessions = (this.#withoutOwnOrder ??= this.#findWithoutOwnOrder(budget));
    if (sessions.length === 0 || guarantees.includes('monotonic reads')) return sessions;
    return (this.#notCausal ??= this.#findNotCausal(new Set(sessions), budget));
  }

  get links(): SessionLinks {
    return (this.#links ??= sessionLinks(this.base));
  }

  /** The writers of each key, by rank. */
  get writers(): Groups {
    const { txns, members } = this.base;
    return (this.#writers ??= grouped(txns.keys.length, (add) => {
      const byRank = this.isCyclic ? members.toSorted((a, b) => this.rank[a] - this.rank[b]) : this.#order;
      for (let i = 0; i < byRank.length; i++)
        for (let m = txns.start[byRank[i]]; m < txns.start[byRank[i] + 1]; m++)
          if (txns.kind[m] === WRITE) add(txns.key[m], byRank[i]);
    }));
  }

  get #history(): RankedHistory {
    return (this.#ranked ??= new RankedHistory(this.base, { order: this.#order, rank: this.rank }));
  }

  #findWithoutOwnOrder(budget: Budget): number[] {
    const { base, rank } = this;
    const { txns, source, members, sessionStart } = base;
    const ordering = this.#unused ?? new IncrementalOrder(base);
    this.#unused = undefined;
    const highestSkipped = new Int32Array(source.length).fill(-1);
    const { holds } = arbitrate(base, ordering, budget, {
      onSkip: (micro, skipped) =>
        void (highestSkipped[micro] = Math.max(highestSkipped[micro], rank[skipped])),
    });
    if (holds === true) return [];
    let ownOrder: OwnOrder | undefined;
    const hasOwnOrder = (session: number): boolean => {
      const skips: Segment[] = [];
      for (let i = sessionStart[session]; i < sessionStart[session + 1]; i++)
        for (let m = txns.start[members[i]]; m < txns.start[members[i] + 1]; m++) {
          if (highestSkipped[m] < 0) continue;
          if (source[m] === INITIAL_WRITER) return false;
          if (highestSkipped[m] > rank[source[m]])
            skips.push({ from: rank[source[m]], to: highestSkipped[m] });
        }
      return skips.length === 0 || (ownOrder ??= new OwnOrder(this.#history)).exists(session, skips, budget);
    };
    const isCleared = this.#clearByNode(highestSkipped, budget);
    return [...base.branchedFrom.keys()].filter((session) => !isCleared[session] && !hasOwnOrder(session));
  }

  /** 1 for each session that shares an order with the others that began at its node. Replicas that diverge each have one order of writes. */
  #clearByNode(highestSkipped: Int32Array, budget: Budget): Uint8Array {
    const { base, rank } = this;
    const { txns, source, members, sessionStart } = base;
    const nodes = new Int32Array(base.sessions);
    const spans = new Map<number, number>();
    for (let session = 0; session < base.sessions; session++) {
      if (sessionStart[session] === sessionStart[session + 1]) continue;
      const [first, last] = [members[sessionStart[session]], members[sessionStart[session + 1] - 1]];
      const node = (nodes[session] = nodeOf(txns, first));
      spans.set(node, (spans.get(node) ?? 0) + rank[last] - rank[first]);
    }
    const cleared = new Set<number>();
    for (const [node, span] of spans.size > 1 ? spans : []) {
      if (span < PASSES_OF_AN_ORDER * members.length) continue;
      const counts = (t: number): boolean => nodes[txns.process[t]] === node;
      const ordering = new IncrementalOrder(base);
      for (const t of members)
        for (let m = txns.start[t]; m < txns.start[t + 1]; m++)
          if (highestSkipped[m] >= 0 && source[m] >= 0 && counts(t))
            ordering.require(this.#order[highestSkipped[m]], source[m]);
      if (
        ordering.reorder(0, members.length - 1) &&
        arbitrate(base, ordering, budget, { counts }).holds === true
      )
        cleared.add(node);
    }
    return Uint8Array.from(nodes, (node) => Number(cleared.has(node)));
  }

  #findNotCausal(sessions: ReadonlySet<number>, budget: Budget): number[] {
    const sessionOf = (p: number): number => this.base.txns.process[this.#order[p]];
    const readers = weakViolators(this.#history, (p) => sessions.has(sessionOf(p)), budget);
    return [...new Set(readers.map(sessionOf))].sort((a, b) => a - b);
  }
}
