import type { History } from '../../history.ts';
import { FAIL, INFO } from '../../history/outcome-codes.ts';
import type { ContainerOperations } from '../../model.ts';
import { NOTHING, NULL, sameCodes } from '../../history/values.ts';
import { putsOf } from './elements.ts';
import { PairMap } from '../../tools/pair-map.ts';

/** A take that found nothing. */
export const EMPTY: number = -1;
/** A take of unknown outcome. */
const UNKNOWN_ELEMENT: number = -2;
/** A failed operation. */
const NO_ELEMENT: number = -3;

/** The operations of a container whose elements may repeat. */
export interface NumberedOperations {
  /** For each row, the number of its element, {@link EMPTY}, or another negative number. */
  readonly element: Int32Array;
  readonly isTake: Uint8Array;
  /** The number of different elements. */
  readonly count: number;
}

export type NumberingResult =
  | NumberedOperations
  /** Rows with more takes of an element than puts. */
  | { readonly violation: readonly number[] }
  | { readonly inapplicable: string };

/** Numbers the elements in order of their first put. */
export function numberElements(history: History, operations: ContainerOperations): NumberingResult {
  const { length, f, outcome, input, output } = history;
  const same = sameCodes(history.values) ?? ((code: number) => code);
  const puts = putsOf(history, operations, same);
  if ('inapplicable' in puts) return puts;
  const rows = puts.putRow.subarray(0, puts.count);
  const numbers = new PairMap();
  const element = new Int32Array(length).fill(NO_ELEMENT);
  let count = 0;
  for (const row of rows) {
    const number = numbers.add(0, same(input[row]), count);
    if (number === count) count++;
    element[row] = number;
  }
  const isTake = new Uint8Array(length);
  const remaining = new Int32Array(count);
  for (const row of rows) remaining[element[row]]++;
  for (let row = 0; row < length; row++) {
    if (!puts.isTake[f[row]] || outcome[row] === FAIL) continue;
    isTake[row] = 1;
    const value = output[row];
    if (outcome[row] === INFO) element[row] = UNKNOWN_ELEMENT;
    else if (value === NULL || value === NOTHING) element[row] = EMPTY;
    else {
      const number = numbers.get(0, same(value));
      if (number < 0) return { violation: [row] };
      element[row] = number;
      if (remaining[number]-- === 0)
        return { violation: Array.from(element.keys()).filter((other) => element[other] === number) };
    }
  }
  return { element, isTake, count };
}
