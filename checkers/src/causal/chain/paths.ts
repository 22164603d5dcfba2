import { OK } from '../../history/outcome-codes.ts';
import type { Edges } from '../../transactions/graph/graph.ts';
import { successor, type CausalBase } from '../base.ts';
import { readFrom, sessionOf } from './contradiction.ts';

/**
 * A path of transactions that the search has found so far, stored as a linked list with one element per session
 * visited. The path enters its latest session at transaction `at`, and `previous` links to the rest of the path.
 */
interface Entry {
  readonly at: number;
  /** The last transaction on the path before it entered this session. */
  readonly exit: number;
  readonly previous?: Entry;
}

/**
 * Finds a path between two transactions that switches from one session to another as few times as possible. The path
 * may follow session order, reads-from and the first `count` edges of `extra`. For each session, the result lists only
 * the transactions at which the path enters and leaves it. Takes linear time.
 */
export function causalPath(
  base: CausalBase,
  from: number,
  to: number,
  extra?: Edges,
  count: number = extra?.length ?? 0,
): readonly number[] {
  const edges = Array.from({ length: count }, (_, e) => [extra?.from[e], extra?.to[e] as number] as const);
  const edgesFrom = Map.groupBy(edges, ([start]) => start);
  const next = (t: number): readonly number[] => [
    ...base.readers.subarray(base.readersStart[t], base.readersStart[t + 1]),
    ...(edgesFrom.get(t) ?? []).map(([, end]) => end),
  ];
  // Transactions are numbered in order of invocation, so a path rarely visits a transaction whose number is much higher
  // than both `from` and `to`. First try a search that ignores such transactions.
  const path =
    search(base, from, to, next, Math.max(from, to) + NEARBY) ?? search(base, from, to, next, Infinity);
  return withoutPassed(base, path ?? [from, to]);
}

const NEARBY = 1000;

/**
 * Searches breadth-first for a path, starting a new layer at each change of session. Transactions after `last` are
 * ignored.
 */
function search(
  base: CausalBase,
  from: number,
  to: number,
  next: (t: number) => readonly number[],
  last: number,
): number[] | undefined {
  const { position, txns } = base;
  const firstReached = new Map<number, number>();
  const limitOf = (t: number): number => firstReached.get(txns.process[t]) ?? Infinity;
  for (let layer: Entry[] = [{ at: from, exit: from }]; layer.length > 0;) {
    const following: Entry[] = [];
    for (const entry of layer) {
      const limit = limitOf(entry.at);
      firstReached.set(txns.process[entry.at], Math.min(limit, position[entry.at]));
      for (let t = entry.at; t >= 0 && t <= last && position[t] < limit; t = successor(base, t)) {
        if (t === to) return pathTo({ at: t, exit: t, previous: entry });
        for (const at of next(t))
          if (position[at] < limitOf(at))
            (isLaterInSession(base, t, at) ? layer : following).push({ at, exit: t, previous: entry });
      }
    }
    layer = following;
  }
  return undefined;
}

function pathTo(end: Entry): number[] {
  const path: number[] = [];
  for (let entry: Entry | undefined = end; entry; entry = entry.previous) path.push(entry.at, entry.exit);
  return [...new Set(path.toReversed())];
}

export function isLaterInSession(base: CausalBase, first: number, second: number): boolean {
  return (
    first < second && base.txns.outcome[first] === OK && sessionOf(base, first) === sessionOf(base, second)
  );
}

/** Shortens a path by removing the transactions that it merely passes through while following a session. */
export function withoutPassed(base: CausalBase, path: readonly number[]): readonly number[] {
  const onlyFollows = (i: number): boolean =>
    isLaterInSession(base, path[i - 1], path[i]) && readFrom(base, path[i - 1], path[i]) < 0;
  return path.filter((_, i) => i === 0 || i === path.length - 1 || !onlyFollows(i) || !onlyFollows(i + 1));
}
