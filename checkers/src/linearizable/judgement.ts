import type { History, Operations } from '../history.ts';
import type { SearchResult } from './search.ts';
import type { Explained } from '../phrase.ts';

/** The result for one object. Rows are those of its history. */
export type Judgement = {
  /** The number of configurations that a search has explored. */
  readonly explored?: number;
} & (
  | { readonly valid: true; order(): readonly number[] }
  | { readonly valid: false; evidence(): Evidence }
  /** `reached` is the number of operations for which a legal order was found. */
  | { readonly valid: 'unknown'; readonly reason: string; readonly reached: number }
  /** The algorithm does not apply to this history, for this reason. */
  | { readonly valid: 'inapplicable'; readonly reason: string }
);

/** Where to look for a counterexample. If `closed`, the rows are one themselves. */
export interface Evidence {
  readonly rows: readonly number[];
  readonly closed: boolean;
  /** The first impossible answer, if the algorithm knows it. */
  readonly blockedAt?: number;
}

/** A violation shown by rows that are illegal on their own, whatever else the history contains. */
export function illegal(rows: () => Iterable<number>): Judgement {
  return {
    valid: false,
    evidence: () => ({ rows: [...new Set(rows())].toSorted((a, b) => a - b), closed: true }),
  };
}

/** If the search found no order, the operations invoked before the return that blocked it are evidence. */
export function judgementOf<Ops extends Operations>(
  { call, return: returned }: History<Ops>,
  found: SearchResult,
): Judgement {
  if (found.valid !== false) return found;
  const { explored, blockedAt } = found;
  const invokedBefore = (): number[] =>
    Array.from(call.keys()).filter((row) => call[row] < returned[blockedAt]);
  return { valid: false, explored, evidence: () => ({ rows: invokedBefore(), closed: false, blockedAt }) };
}

/** The name of a violation in the literature, and its description in a sentence. */
export interface Explanation extends Explained {
  readonly kind: string;
  /** The id of the operation that the sentence calls wrong. */
  readonly impossible: number;
}
