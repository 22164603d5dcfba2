import { INITIAL_WRITER } from '../transactions/registers/register-reads.ts';
import { KnownWrites, type Problem } from './known-writes.ts';
import { externalReads, type View } from './views.ts';
import { transactionAt, writeOf, type WriteOrder } from './write-order.ts';

/** A read that had to know a write, and returned another one. That one must be the later of the two. */
interface Demand {
  readonly micro: number;
  readonly skipped: number;
}

/** Demands that no order meets: one by a read of the initial value, or some that form a cycle with the order of writes. */
export interface Contradiction {
  readonly view: View;
  /** From what each returned, the order leads to what the next one skipped. */
  readonly demands: readonly Demand[];
}

/**
 * Yields a contradiction for each transaction whose own reads have no order. With monotonic reads, a session without such a
 * transaction yields one if its reads have no common order. Each view takes time linear in the part of the history that it spans,
 * and so does each read that skipped a write of higher rank.
 */
export function* contradictions(
  problem: Problem,
  views: Iterable<View>,
  orderSeenBy: (session: number) => WriteOrder,
): Generator<Contradiction> {
  const known = new KnownWrites(problem);
  const search = new CycleSearch(problem);
  for (const view of views) {
    const order = orderSeenBy(view.session);
    let ofSession: readonly Demand[] | undefined;
    if (problem.guarantees.includes('monotonic reads')) {
      ofSession = search.contradictory(demandsOfSession(problem, known, view), order);
      if (!ofSession) continue;
    }
    for (const reader of known.readersOf(view)) {
      const demands = search.contradictory(demandsOfReader(problem, known, reader), order);
      if (!demands) continue;
      ofSession = undefined;
      yield { view, demands };
    }
    if (ofSession) yield { view, demands: ofSession };
  }
}

/** The demands of one transaction. None if the ranks meet them all. */
function demandsOfReader({ base, rank }: Problem, known: KnownWrites, reader: number): Demand[] {
  const reads = externalReads(base, reader);
  const rankOf = (m: number): number => (base.source[m] === INITIAL_WRITER ? 0 : rank[base.source[m]]);
  if (reads.every((m) => known.skippedBy(reader, m, rankOf(m)).length === 0)) return [];
  const lowest = reads.reduce((least, m) => Math.min(least, rankOf(m)), Infinity);
  return reads.flatMap((micro) =>
    known.skippedBy(reader, micro, lowest).map((skipped) => ({ micro, skipped })),
  );
}

/** The demands of all reads of a session. A write that precedes the result of one read also precedes that of the next. */
function demandsOfSession({ base }: Problem, known: KnownWrites, view: View): Demand[] {
  const demands: Demand[] = [];
  const sinceLastRead = new Map<number, number[]>();
  const onKnown = (writer: number, key: number): void => {
    if (!sinceLastRead.get(key)?.push(writer)) sinceLastRead.set(key, [writer]);
  };
  for (const reader of known.readersOf(view, onKnown))
    for (const micro of externalReads(base, reader)) {
      const [key, source] = [base.txns.key[micro], base.source[micro]];
      for (const skipped of sinceLastRead.get(key) ?? [])
        if (skipped !== source) demands.push({ micro, skipped });
      sinceLastRead.set(key, source === INITIAL_WRITER ? [] : [source]);
    }
  return demands;
}

/** A depth-first search against the direction of the edges. */
class CycleSearch {
  readonly #problem: Problem;
  /** `#stamp` for a vertex on the path, and its negation for one that is done. */
  readonly #state: Int32Array;
  #stamp = 0;

  constructor(problem: Problem) {
    this.#problem = problem;
    this.#state = new Int32Array(2 * problem.base.txns.length);
  }

  /** Some of the demands that no order meets, if there are any. */
  contradictory(demands: readonly Demand[], order: WriteOrder): Demand[] | undefined {
    const { base, rank } = this.#problem;
    const sourceOf = ({ micro }: Demand): number => base.source[micro];
    const ofInitial = demands.findLast((each) => sourceOf(each) === INITIAL_WRITER);
    if (ofInitial) return [ofInitial];
    // Only these edges lead to a lower rank, so every cycle has one, and stays above the lowest.
    const backward = demands.filter((each) => rank[each.skipped] >= rank[sourceOf(each)]);
    if (backward.length === 0) return undefined;
    const lowestRank = backward.reduce((least, each) => Math.min(least, rank[sourceOf(each)]), Infinity);
    const demandsOn = new Map<number, Demand[]>();
    for (const demand of demands) {
      const vertex = writeOf(sourceOf(demand));
      if (!demandsOn.get(vertex)?.push(demand)) demandsOn.set(vertex, [demand]);
    }
    const cycle = this.#findCycle(
      backward.map((each) => writeOf(sourceOf(each))),
      lowestRank,
      (vertex, visit) => {
        order.forEachBefore(vertex, visit);
        for (const { skipped } of demandsOn.get(vertex)?.toReversed() ?? []) visit(writeOf(skipped));
      },
    );
    return cycle?.flatMap(
      (vertex, i) => demandsOn.get(vertex)?.find(({ skipped }) => writeOf(skipped) === cycle.at(i - 1)) ?? [],
    );
  }

  /** The vertices of a cycle, in the direction of its edges. */
  #findCycle(
    roots: readonly number[],
    lowestRank: number,
    forEachBefore: WriteOrder['forEachBefore'],
  ): number[] | undefined {
    const { rank, budget } = this.#problem;
    const [state, stamp] = [this.#state, ++this.#stamp];
    const path: number[] = [];
    const LEAVE = -1;
    const stack = roots.toReversed();
    const visit = (vertex: number): void => {
      if (state[vertex] !== -stamp && rank[transactionAt(vertex)] >= lowestRank) stack.push(vertex);
    };
    for (let vertex = stack.pop(); vertex !== undefined; vertex = stack.pop()) {
      budget.step(1);
      if (vertex === LEAVE) state[path.pop() as number] = -stamp;
      else if (state[vertex] === stamp) return path.slice(path.indexOf(vertex)).reverse();
      else if (state[vertex] !== -stamp) {
        state[vertex] = stamp;
        path.push(vertex);
        stack.push(LEAVE);
        forEachBefore(vertex, visit);
      }
    }
    return undefined;
  }
}
