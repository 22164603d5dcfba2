import { illegal, type Judgement } from '../judgement.ts';
import { countBefore, emptyMoments, whileInside } from './coverage.ts';
import { NONE, rowsOf, withTakes, type Elements } from './elements.ts';
import { Gaps } from './gaps.ts';
import { smallestViolation, assignTakes, type Group } from './unknown-takes.ts';
import { NEVER } from '../../history/table.ts';

/**
 * # Queues
 *
 * The elements form a line: they are put in and taken out in the same order. One element must precede another
 * if it was certainly put in earlier or certainly taken out earlier. An element that was never taken out
 * comes after all that were. A line exists exactly if no two elements must each precede the other (Henzinger,
 * Sezgin and Vafeiadis, 2013). Why pairs are sufficient: in a longer cycle, two adjacent constraints of the
 * same kind can be merged, since "ends before the other begins" is transitive, so the kinds alternate. And of
 * two pairs of disjoint intervals, `a < b` and `c < d`, at least one crosswise pair is disjoint too, `a < d`
 * or `c < b`, which shortens the cycle.
 *
 * A dequeue that returned nothing needs a moment at which the queue was empty. Such a moment lies in a gap
 * between two events in which no element is certainly inside. Each such gap separates the history into
 * elements that are gone and elements that are put in afterwards, so any of them will do.
 *
 * A dequeue of unknown outcome may have taken any remaining element after its invocation. An element must be
 * taken in this way by a *deadline* if another element that was put in later was taken out: by the end of
 * that take. Elements with earlier deadlines were put in earlier, so assigning the earliest invocations to
 * the earliest deadlines succeeds if any assignment does.
 *
 * Linear, except for sorting the remaining elements.
 */
export function judgeQueue(elements: Elements): Judgement {
  const { count, take, putUntil, takeFrom, takeUntil } = elements;
  const after = new EarliestEnds(elements);
  const deadline = new Float64Array(count).fill(Infinity);
  for (let a = 0; a < count; a++) {
    const b = after.first(putUntil[a]);
    if (b < 0) continue;
    if (take[a] === NONE) deadline[a] = 2 * takeUntil[b];
    else if (takeUntil[b] < takeFrom[a]) return illegal(() => rowsOf(elements, [a, b]));
  }
  const { moments, violations } = emptyMoments(elements, emptyGaps(elements));
  if (violations.length > 0)
    return smallestViolation(
      elements,
      elements.unknownTakes.length === 0 ? violations : [() => notEmpty(elements, moments)],
    );
  for (let e = 0; e < count; e++) {
    const moment = moments[countBefore(moments, putUntil[e])];
    if (moment !== undefined) deadline[e] = Math.min(deadline[e], 2 * moment + 1);
  }
  const { pairs, late } = assignTakes(elements, deadline);
  if (late) {
    const followers = late.map((a) => after.first(putUntil[a])).filter((b) => b >= 0);
    return smallestViolation(elements, [
      () => ({ elements: [...new Set([...late, ...followers])], rows: [] }),
    ]);
  }
  const completed = withTakes(elements, pairs);
  return { valid: true, order: () => line(completed, moments) };
}

/** For each position, the element taken out first among those put in from there on. */
class EarliestEnds {
  readonly #first: Int32Array;

  constructor({ at, count, putFrom, takeUntil }: Elements) {
    const first = new Int32Array(at.last + 2).fill(NONE);
    for (let e = 0; e < count; e++) if (takeUntil[e] !== NEVER) first[putFrom[e]] = e;
    let best = NONE;
    for (let p = at.last + 1; p >= 0; p--) {
      const e = first[p];
      if (e !== NONE && (best === NONE || takeUntil[e] < takeUntil[best])) best = e;
      first[p] = best;
    }
    this.#first = first;
  }

  /** {@link NONE} if no element was put in after this position and taken out. */
  first(after: number): number {
    return this.#first[after + 1];
  }
}

/**
 * The gaps in which the queue may have been empty: no element is certainly inside, and enough dequeues of
 * unknown outcome were invoked to take the others.
 */
function emptyGaps(elements: Elements): Gaps {
  const { at, unknownTakes, count, take, putUntil } = elements;
  const gaps = new Gaps(at.last);
  const surplus = new Int32Array(at.last + 1);
  const cover = (from: number, to: number): void => gaps.cover(from, to);
  for (let e = 0; e < count; e++) {
    if (take[e] === NONE) surplus[putUntil[e]]++;
    else whileInside(elements, e, cover);
  }
  for (const row of unknownTakes) surplus[at.call[row]]--;
  for (let p = 0, total = 0; p <= at.last; p++) {
    total += surplus[p];
    if (total > 0) gaps.cover(p, p + 1);
  }
  return gaps;
}

/** A dequeue that found nothing, with all elements that may have been inside at that time. */
function notEmpty(elements: Elements, moments: Int32Array): Group {
  const { at, take, emptyTakes, putUntil, takeFrom } = elements;
  const row = emptyTakes[moments.indexOf(NONE)];
  const from = at.call[row];
  const to = at.return[row];
  const candidates = Array.from(putUntil.keys()).filter(
    (e) => putUntil[e] < to && (take[e] === NONE || takeFrom[e] > from),
  );
  return { rows: [row], elements: candidates };
}

/**
 * A legal order of the operations. The line gives the order of the elements; each operation takes effect as
 * early as its invocation and the previous ones in line allow.
 */
function line(elements: Elements, moments: Int32Array): number[] {
  const { put, take, putFrom, takeFrom, emptyTakes } = elements;
  const order: number[] = [];
  let putTime = -1;
  let takeTime = -1;
  let next = 0;
  const members = inLine(elements, moments);
  for (let segment = 0, i = 0; segment <= moments.length; segment++) {
    const until = segment < moments.length ? moments[segment] : Infinity;
    let taken = i;
    const begin = i;
    while (i < members.length && takeFrom[members[i]] <= until) i++;
    let inside = begin;
    while (inside < i || (taken < i && take[members[taken]] !== NONE)) {
      const p = inside < i ? Math.max(putTime, putFrom[members[inside]]) : Infinity;
      const t =
        taken < inside && take[members[taken]] !== NONE
          ? Math.max(takeTime, takeFrom[members[taken]])
          : Infinity;
      if (p <= t) {
        order.push(put[members[inside++]]);
        putTime = p;
      } else {
        order.push(take[members[taken++]]);
        takeTime = t;
      }
    }
    if (segment < moments.length) {
      order.push(emptyTakes[next++]);
      putTime = Math.max(putTime, until);
      takeTime = Math.max(takeTime, until);
    }
  }
  return order;
}

/**
 * The elements in line. An element is released when all elements that must precede it are in line. Among
 * released ones, those that are gone by the next empty moment come first. Elements that were never taken out
 * come last.
 */
function inLine(elements: Elements, moments: Int32Array): Int32Array {
  const { at, count, take, putFrom, putUntil, takeFrom, takeUntil } = elements;
  const members = new Int32Array(count);
  let length = 0;
  const segmentOf = (e: number): number => countBefore(moments, takeFrom[e]);
  const ready: number[][] = Array.from({ length: moments.length + 1 }, () => []);
  const missing = new Int32Array(moments.length + 1);
  const blockers = new Uint8Array(count).fill(2);
  const release = (e: number): void => {
    if (--blockers[e] === 0) ready[segmentOf(e)].push(e);
  };
  const puts = new ReleaseOrder(at.last, putFrom, putUntil, take, release);
  const takes = new ReleaseOrder(at.last, takeFrom, takeUntil, take, release);
  for (let e = 0; e < count; e++) if (take[e] !== NONE) missing[segmentOf(e)]++;
  for (const [segment, released] of ready.entries())
    while (missing[segment]-- > 0) {
      const e = released.pop();
      if (e === undefined)
        throw new Error('the elements of a queue have no order although their constraints have no cycle');
      members[length++] = e;
      puts.place(e);
      takes.place(e);
    }
  for (let e = 0; e < count; e++) if (take[e] === NONE) members[length++] = e;
  return members;
}

/**
 * Releases elements by one of their intervals: each as soon as all elements whose interval ends before its
 * own begins are in line.
 */
class ReleaseOrder {
  readonly #from: Int32Array;
  readonly #until: Int32Array;
  readonly #isPlaced: Uint8Array;
  readonly #release: (element: number) => void;
  #position = 0;

  constructor(
    last: number,
    from: Int32Array,
    until: Int32Array,
    take: Int32Array,
    release: (element: number) => void,
  ) {
    this.#from = new Int32Array(last + 1).fill(NONE);
    this.#until = new Int32Array(last + 1).fill(NONE);
    this.#isPlaced = new Uint8Array(from.length);
    this.#release = release;
    for (let e = 0; e < from.length; e++) {
      if (take[e] === NONE) continue;
      this.#from[from[e]] = e;
      if (until[e] !== NEVER) this.#until[until[e]] = e;
    }
    this.#advance();
  }

  place(element: number): void {
    this.#isPlaced[element] = 1;
    this.#advance();
  }

  #advance(): void {
    for (; this.#position < this.#from.length; this.#position++) {
      const ends = this.#until[this.#position];
      if (ends !== NONE && !this.#isPlaced[ends]) return;
      const begins = this.#from[this.#position];
      if (begins !== NONE) this.#release(begins);
    }
  }
}
