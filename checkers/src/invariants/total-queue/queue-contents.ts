import type { History } from '../../history.ts';
import { FAIL, INFO, OK } from '../../history/outcome-codes.ts';
import { decode, mapKey, NOTHING, NULL } from '../../history/values.ts';

/** The enqueued and dequeued elements of one queue. Operations are rows of the history. */
export interface QueueContents {
  /** Elements by value. */
  readonly elements: ReadonlyMap<unknown, Element>;
  /** Operations that found the queue empty. */
  readonly foundEmpty: readonly number[];
  /** Operations of unknown outcome that may have removed one element (`dequeue`) or all of them (`drain`). */
  readonly mayTakeOne: readonly number[];
  readonly mayTakeAll: readonly number[];
}

export interface Element {
  readonly value: unknown;
  /** Enqueues that succeeded or may have, in order of call. */
  readonly in: readonly number[];
  /** Operations that returned it, in order of return. */
  readonly out: readonly number[];
  /** Failed enqueues. */
  readonly rejected: readonly number[];
}

/**
 * Groups the operations of one queue by element: `enqueue`, `dequeue` (returns `null` if the queue was empty)
 * and `drain`, which returns all elements.
 */
export function queueContents(history: History, rows: ArrayLike<number>): QueueContents {
  const elements = new Map<unknown, MutableElement>();
  const element = (value: unknown): MutableElement => {
    const name = mapKey(value);
    let found = elements.get(name);
    if (!found) elements.set(name, (found = { value, in: EMPTY, out: EMPTY, rejected: EMPTY }));
    return found;
  };
  const foundEmpty: number[] = [];
  const mayTakeOne: number[] = [];
  const mayTakeAll: number[] = [];
  const taken: number[] = [];
  for (let i = 0; i < rows.length; i++) {
    const row = rows[i];
    const name = history.names[history.f[row]];
    const outcome = history.outcome[row];
    if (name === 'enqueue') {
      add(element(decode(history.input[row], history.values)), outcome === FAIL ? 'rejected' : 'in', row);
    } else if (name === 'dequeue' && outcome === INFO) mayTakeOne.push(row);
    else if (name === 'drain' && outcome === INFO) mayTakeAll.push(row);
    else if ((name === 'dequeue' || name === 'drain') && outcome === OK) taken.push(row);
  }
  taken.sort((a, b) => history.return[a] - history.return[b]);
  for (const row of taken) {
    const code = history.output[row];
    const output = decode(code, history.values);
    if (history.names[history.f[row]] === 'drain') {
      foundEmpty.push(row);
      if (Array.isArray(output))
        for (const value of output as readonly unknown[]) add(element(value), 'out', row);
    } else if (code === NULL || code === NOTHING) foundEmpty.push(row);
    else add(element(output), 'out', row);
  }
  return { elements, foundEmpty, mayTakeOne, mayTakeAll };
}

/** An element while its operations are collected. */
type MutableElement = { -readonly [Field in keyof Element]: Element[Field] };

const EMPTY: readonly number[] = [];

/**
 * Starts a list only when needed: most elements are enqueued and dequeued once, and empty arrays would
 * dominate the memory.
 */
function add(element: MutableElement, to: 'in' | 'out' | 'rejected', row: number): void {
  if (element[to].length === 0) element[to] = [row];
  else (element[to] as number[]).push(row);
}
