import { firstWhere } from '../../tools/binary-search.ts';
import { NONE, type Elements } from './elements.ts';
import type { Gaps } from './gaps.ts';
import type { Group } from './unknown-takes.ts';
import { NEVER } from '../../history/table.ts';

/**
 * Calls `during` with the interval in which an element is certainly inside, if there is one: from the end of
 * its put to the beginning of its take.
 */
export function whileInside(
  { putUntil, takeFrom }: Elements,
  element: number,
  during: (from: number, to: number) => void,
): void {
  const from = putUntil[element];
  const to = takeFrom[element];
  if (from < to) during(from, to);
}

/**
 * A smallest set of candidates such that at every moment between two positions at least one of them is
 * certainly inside. Together, the candidates must cover the whole interval.
 */
export function coverage(
  { putUntil, takeFrom }: Elements,
  candidates: Iterable<number>,
  from: number,
  to: number,
): number[] {
  const sorted: number[] = [];
  for (const e of candidates)
    if (putUntil[e] < Math.min(to, takeFrom[e]) && takeFrom[e] > from) sorted.push(e);
  sorted.sort((a, b) => putUntil[a] - putUntil[b]);
  const chosen: number[] = [];
  let reached = from;
  for (let i = 0; reached < to;) {
    let best = -1;
    let furthest = reached;
    for (; i < sorted.length && putUntil[sorted[i]] <= reached; i++) {
      const end = takeFrom[sorted[i]];
      if (end <= furthest) continue;
      furthest = end;
      best = sorted[i];
    }
    if (best < 0) throw new Error(`no element is certainly inside behind event ${reached}`);
    chosen.push(best);
    reached = furthest === NEVER ? to : furthest;
  }
  return chosen;
}

/** For takes that found nothing, the gaps in which no element was certainly inside. */
export interface EmptyMoments {
  /** One gap per take, in order; {@link NONE} if there is none. */
  readonly moments: Int32Array;
  readonly violations: readonly (() => Group)[];
}

/** `gaps` must have all intervals covered in which an element is certainly inside. */
export function emptyMoments(elements: Elements, gaps: Gaps): EmptyMoments {
  const { at, emptyTakes } = elements;
  const moments = new Int32Array(emptyTakes.length);
  const violations: (() => Group)[] = [];
  for (const [i, row] of emptyTakes.entries()) {
    const from = at.call[row];
    const to = at.return[row];
    const gap = gaps.free(from);
    moments[i] = gap;
    if (gap < to) continue;
    moments[i] = NONE;
    violations.push(() => ({ rows: [row], elements: coverage(elements, allElements(elements), from, to) }));
  }
  return { moments, violations };
}

/** The reason why the empty take with this index cannot take effect before its gap. */
export function emptyReason(elements: Elements, moments: Int32Array, index: number): Group {
  const row = elements.emptyTakes[index];
  const from = elements.at.call[row];
  return { rows: [row], elements: coverage(elements, allElements(elements), from, moments[index]) };
}

function allElements({ put }: Elements): Iterable<number> {
  return put.keys();
}

/** The number of sorted gaps before a position. */
export function countBefore(moments: Int32Array, position: number): number {
  return firstWhere(0, moments.length, (i) => moments[i] >= position);
}
