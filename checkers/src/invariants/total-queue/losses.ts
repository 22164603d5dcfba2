import { firstWhere } from '../../tools/binary-search.ts';
import type { History } from '../../history.ts';
import { OK } from '../../history/outcome-codes.ts';
import type { Element, QueueContents } from './queue-contents.ts';
import { NEVER } from '../../history/table.ts';

/** Acknowledged elements that were never dequeued. */
export interface Losses {
  /** Number of certainly lost elements. */
  readonly lost: number;
  /** Number of others, which may still be in the queue or were removed by an operation of unknown outcome. */
  readonly unaccounted: number;
  /** Number of those after whose enqueue no operation found the queue empty. */
  readonly neverSearched: number;
  /** Elements that are lost individually. */
  readonly certain: readonly Missing[];
  /**
   * Elements of which some are lost, because the operations of unknown outcome (`takers`) cannot have removed
   * all.
   */
  readonly collective?: { readonly missing: readonly Missing[]; readonly takers: readonly number[] };
}

/** An acknowledged element that was never dequeued. */
export interface Missing {
  readonly element: Element;
  readonly enqueue: number;
  /**
   * The first operation to return that found the queue empty and was called after the enqueue had returned,
   * or −1.
   */
  readonly foundEmpty: number;
  /** The return of that operation, before which the element must have been removed. */
  readonly due: number;
}

/**
 * An element that was acknowledged before the call of an operation that found the queue empty must have been
 * removed by then: by a dequeue that returned it, or by an operation of unknown outcome, each of which can
 * have removed one.
 *
 * ```
 * enqueue 1   |────|
 * enqueue 2   |────|
 * dequeue           |──────?                    may have removed 1 or 2
 * dequeue → ∅                  |────|           but both are gone: one is lost
 * ```
 *
 * So each missing element has a due position. Of all elements due by some position, those are lost that
 * exceed the number of operations of unknown outcome called before it. If a value was enqueued repeatedly,
 * the occurrences due first are assumed to be the ones that were dequeued.
 */
export function losses(
  history: History,
  { elements, foundEmpty: foundEmptyRows, mayTakeOne, mayTakeAll }: QueueContents,
): Losses {
  const foundEmptyAfter = firstFoundEmptyAfter(history, foundEmptyRows);
  const allTaken = mayTakeAll.reduce((first, row) => Math.min(first, history.call[row]), NEVER);
  const takers = mayTakeOne.toSorted((a, b) => history.call[a] - history.call[b]);
  const all: Missing[] = [];

  for (const element of elements.values()) {
    // Most elements were dequeued as often as enqueued.
    if (element.out.length >= element.in.length) continue;
    const due = element.in
      .filter((row) => history.outcome[row] === OK)
      .map((enqueue): Missing => {
        const foundEmpty = foundEmptyAfter(history.return[enqueue]);
        return {
          element,
          enqueue,
          foundEmpty,
          due: foundEmpty < 0 ? NEVER : history.return[foundEmpty],
        };
      });
    for (const certain of due.toSorted((a, b) => a.due - b.due).slice(element.out.length)) all.push(certain);
  }
  const missing = all.filter(({ due }) => due < allTaken).toSorted((a, b) => a.due - b.due);

  const firstTaker = takers.length > 0 ? history.call[takers[0]] : NEVER;
  const certain = missing.filter(({ due }) => due < firstTaker);
  const others = missing.slice(certain.length);
  let lost = 0;
  let collective: Losses['collective'];
  for (let i = 0, t = 0; i < others.length; i++) {
    const due = others[i]?.due;
    while (t < takers.length && history.call[takers[t]] < due) t++;
    if (i + 1 - t > lost) lost = i + 1 - t;
    if (i + 1 > t) collective ??= { missing: others.slice(0, i + 1), takers: takers.slice(0, t) };
  }
  lost += certain.length;
  const neverSearched = all.filter(({ due }) => due === NEVER).length;
  return { lost, unaccounted: all.length - lost, neverSearched, certain, collective };
}

/**
 * For a position, finds the operation that returned first among those called after it that found the queue
 * empty, or −1.
 */
function firstFoundEmptyAfter(
  history: History,
  foundEmptyRows: readonly number[],
): (position: number) => number {
  const byCall = foundEmptyRows.toSorted((a, b) => history.call[a] - history.call[b]);
  const first = new Int32Array(byCall.length + 1).fill(-1);
  for (let i = byCall.length - 1; i >= 0; i--) {
    const row = byCall[i];
    const later = first[i + 1];
    first[i] = later >= 0 && history.return[later] < history.return[row] ? later : row;
  }
  return (position) => first[firstWhere(0, byCall.length, (i) => history.call[byCall[i]] >= position)];
}
