import type { History } from '../../history.ts';
import { FAIL, OK } from '../../history/outcome-codes.ts';
import type { SetAction } from '../../model.ts';
import { print } from '../models/print.ts';
import { decode, FALSE, TRUE } from '../../history/values.ts';
import { indexesBy, numberIn } from '../../tools/groups.ts';

/** The effect or result of an operation. */
const SKIP = 0;
export const ADD = 1;
export const REMOVE = 2;
export const FOUND = 3;
export const MISSED = 4;
export const READ = 5;
/** Not a set operation, or an answer that a set cannot give. */
export const UNSUPPORTED = 6;
export const UNSUPPORTED_REASON: string = 'unsupported operation or answer';

/**
 * The operations of one set, grouped by element. Skipped are failed operations, and `contains` and `read`
 * without an answer. Elements are numbered in order of appearance.
 */
export interface SetOperations {
  readonly history: History;
  readonly kind: Uint8Array;
  readonly count: number;
  /** The element of each operation; −1 for reads of the whole set. */
  readonly element: Int32Array;
  /** `rows[from[e]] … rows[from[e + 1] − 1]` are the operations on element `e`, in order of invocation. */
  readonly rows: Int32Array;
  readonly from: Int32Array;
  /** The number of an element; −1 if it occurs only in reads of the whole set. */
  find(value: unknown): number;
  /** The number of operations of each kind. */
  readonly kinds: Int32Array;
}

export function setOperationsOf(
  history: History,
  actions: { readonly [f: string]: SetAction },
): SetOperations {
  const { length, f, outcome, input, output, names, values } = history;
  const kind = new Uint8Array(length);
  const kinds = new Int32Array(UNSUPPORTED + 1);
  const element = new Int32Array(length).fill(-1);
  const numbers = new Map<unknown, number>();
  const actionOfName = names.map((key) => actions[key]);
  for (let i = 0; i < length; i++) {
    const kindHere = kindOf(actionOfName[f[i]], outcome[i], output[i]);
    kind[i] = kindHere;
    kinds[kindHere]++;
    if (kindHere === SKIP || kindHere === READ || kindHere === UNSUPPORTED) continue;
    element[i] = numberIn(numbers, keyOfValue(decode(input[i], values)));
  }
  const count = numbers.size;
  const { start: from, members: rows } = indexesBy(element, count);
  const find = (value: unknown): number => numbers.get(keyOfValue(value)) ?? -1;
  return { history, kind, kinds, count, element, rows, from, find };
}

/** The text of a value that is no number never equals a number. */
function keyOfValue(value: unknown): unknown {
  return typeof value === 'number' && Number.isFinite(value) ? value : print(value);
}

function kindOf(move: SetAction | undefined, outcome: number, output: number): number {
  if (outcome === FAIL) return SKIP;
  if (move === undefined) return UNSUPPORTED;
  if (move === 'add') return ADD;
  if (move === 'remove') return REMOVE;
  if (outcome !== OK) return SKIP;
  if (move === 'read') return READ;
  return output === TRUE ? FOUND : output === FALSE ? MISSED : UNSUPPORTED;
}
