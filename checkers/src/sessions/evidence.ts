import { rootOf } from '../causal/base.ts';
import { describeCycle, describeStale, type ChainModel } from '../causal/explain.ts';
import type { Anomaly } from '../checker.ts';
import { transactionOf } from '../transactions/columns.ts';
import type { Contradiction } from './contradictions.ts';
import { hasDependencies } from './guarantees.ts';
import type { Problem } from './known-writes.ts';
import { externalReads, type View } from './views.ts';
import { isWrite, readsOf, transactionAt, writeOf, writes, type WriteOrder } from './write-order.ts';

/**
 * Builds the anomaly for reads that contradict each other. Each of these reads knew about a write W but returned a
 * different one. The function finds one path of transactions to show how the reader knew about W, and another to show
 * that W is newer than the returned write.
 */
export function anomalyOf(
  problem: Problem,
  order: WriteOrder,
  { view, demands }: Contradiction,
  model: ChainModel,
): Anomaly {
  const { base } = problem;
  const skips = demands.map(({ micro, skipped }, i) => {
    const [reader, source] = [transactionOf(base.txns, micro), base.source[micro]];
    let path = knowledgePath(problem, view, skipped, reader, true);
    let reason: number[] = [];
    if (!path) {
      // No chain of dependencies leads from the write `skipped` to the reader, so the session knows about `skipped`
      // only from reading it earlier. The violation is that the session then read an older write, even though it must
      // already have known about that older write.
      const read = view.transactions.find((t) => view.has(t) && sourcesOf(problem, t).includes(skipped));
      path = [skipped, read as number, reader];
      reason = knowledgePath(problem, view, source, reader, false) ?? [];
    }
    const next = demands[(i + 1) % demands.length].skipped;
    const onward = source < 0 ? [] : (shortestPath(problem, order, source, [[writeOf(next)]]) ?? []);
    return { micro, skipped, path, onward, dependencies: [onward, path, reason] };
  });
  return skips.length === 1
    ? describeStale(base, model, { ...skips[0], earlier: skips[0].onward })
    : describeCycle(
        base,
        model,
        skips.flatMap(({ micro, skipped, path, onward, dependencies }) => [
          { from: skipped, to: onward[0], micro, path, dependencies },
          ...onward.slice(1).map((to, i) => ({ from: onward[i], to, micro: undefined })),
        ]),
      );
}

function sourcesOf({ base }: Problem, t: number): number[] {
  return externalReads(base, t).flatMap((m) => (base.source[m] < 0 ? [] : base.source[m]));
}

/**
 * Returns a path of transactions that shows why `reader` must know about the write of `writer`, or `undefined` if there
 * is none. If `withOwn` is true, the reader also counts as knowing the writes that its own reads returned.
 */
function knowledgePath(
  problem: Problem,
  view: View,
  writer: number,
  reader: number,
  withOwn: boolean,
): number[] | undefined {
  const { base, guarantees, dependencies } = problem;
  const isAtomic = hasDependencies(guarantees);
  const ends: number[][] = [];
  for (const t of view.transactions.slice(0, view.transactions.indexOf(reader) + 1).reverse()) {
    const isEarlier = t !== reader;
    const rest = isEarlier ? [readsOf(t), readsOf(reader)] : [readsOf(reader)];
    if (isEarlier && guarantees.includes('read your writes') && writes(base.txns, t))
      ends.push([writeOf(t), readsOf(reader)]);
    if (!view.has(t) || !(isEarlier || isAtomic)) continue;
    const isKnown = guarantees.includes('monotonic reads') || (withOwn && !isEarlier);
    for (const source of sourcesOf(problem, t))
      if (isKnown || source !== writer) ends.push([writeOf(source), ...rest]);
  }
  return shortestPath(problem, dependencies, writer, ends);
}

/**
 * A path in the graph of writes, stored as a linked list that leads from a vertex to one of the end points of the
 * search.
 */
interface Way {
  readonly vertex: number;
  readonly next: Way | undefined;
}

/**
 * Finds a path of transactions that starts at `writer` and finishes with one of the `ends`. Each of the `ends` is a
 * list of vertices of the graph `order`, beginning with a write. The result changes sessions as few times as possible,
 * and omits the transactions that it merely passes through.
 */
function shortestPath(
  { base, rank }: Problem,
  order: WriteOrder,
  writer: number,
  ends: readonly (readonly number[])[],
): number[] | undefined {
  const reached = new Set<number>();
  let layer = ends.map(
    (end) => end.reduceRight<Way | undefined>((next, vertex) => ({ vertex, next }), undefined) as Way,
  );
  while (layer.length > 0) {
    const further: Way[] = [];
    for (const way of layer) {
      const t = transactionAt(way.vertex);
      if (way.vertex === writeOf(writer)) return transactionsOn(way);
      if (rank[t] < rank[writer] || reached.has(way.vertex)) continue;
      reached.add(way.vertex);
      order.forEachBefore(way.vertex, (vertex) => {
        const isSameSession = rootOf(base, transactionAt(vertex)) === rootOf(base, t);
        (isSameSession ? layer : further).push({ vertex, next: way });
      });
    }
    layer = further;
  }
  return undefined;
}

/**
 * Returns the transactions on a path, omitting those that would add nothing to an explanation. Of several consecutive
 * writes, only the first and the last are kept. Of several consecutive reads, only the first is kept. The end of the
 * path is always kept.
 */
function transactionsOn(first: Way): number[] {
  const vertices: number[] = [];
  for (let way: Way | undefined = first; way; way = way.next) vertices.push(way.vertex);
  const isPassed = (vertex: number, i: number): boolean =>
    i > 0 &&
    i < vertices.length - 1 &&
    isWrite(vertices[i - 1]) === isWrite(vertex) &&
    (!isWrite(vertex) || isWrite(vertices[i + 1]));
  return [...new Set(vertices.filter((vertex, i) => !isPassed(vertex, i)).map(transactionAt))];
}
