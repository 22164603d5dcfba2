/**
 * # Values as 32-bit codes
 *
 * A column holds one `Int32` per row. Most values of most workloads are small integers, which are their own
 * code. Other values are stored in a dictionary, and their code refers to their index:
 *
 * ```
 *   −2³¹          no value (a read has no input, an unknown outcome has no output)
 *   −2³⁰ … 2³⁰−1  the integer itself
 *   2³⁰ + i       entry i of the dictionary: null, true, false, then other values
 *   2³⁰ + 2²⁸ + i pair i of two such integers: see packed-pairs.ts
 *   2³⁰ + 2²⁹ …   the steps of a transaction: see packed-lists.ts
 * ```
 *
 * Scalars and pairs of scalars (the input of a compare-and-set) are stored once, so equal codes mean equal
 * values. Longer lists and objects get an entry each time they occur: comparing a million transactions, which
 * are usually all different, costs more than it saves. {@link sameCodes} finds equal ones on demand.
 */

import { FIRST_LIST, ListPacker, unpackList } from './packed-lists.ts';
import { PairPacker } from './packed-pairs.ts';

export const NOTHING: number = -(2 ** 31);
const DICTIONARY = 2 ** 30;
export const NULL: number = DICTIONARY;
export const TRUE: number = DICTIONARY + 1;
export const FALSE: number = DICTIONARY + 2;
export const FIRST_PAIR: number = DICTIONARY + 2 ** 28;

/**
 * The dictionary in which a history stores its inputs and outputs, so that its columns need hold only integer codes.
 * Packed lists and pairs of integers are stored separately, in `lists` and `pairs`.
 */
export type Values = readonly unknown[] & { readonly lists?: Int32Array; readonly pairs?: Int32Array };

/** Returns the value that a code stands for. Do not mutate the value, because several operations may share it. */
export function decode(code: number, values: Values): unknown {
  if (code >= FIRST_LIST && values.lists) return unpackList(values.lists, code, values);
  if (code >= FIRST_PAIR && values.pairs) {
    const at = 2 * (code - FIRST_PAIR);
    return [values.pairs[at], values.pairs[at + 1]];
  }
  if (code >= DICTIONARY) return values[code - DICTIONARY];
  return code === NOTHING ? undefined : code;
}

/** Returns whether a column has a list that satisfies a condition. It does not decode integers, which are far more common. */
export function someList(column: Int32Array, values: Values, isSought: (list: unknown) => boolean): boolean {
  for (let row = 0; row < column.length; row++) {
    if (column[row] <= FALSE) continue;
    const value = decode(column[row], values);
    if (Array.isArray(value) && isSought(value)) return true;
  }
  return false;
}

/** A wrapper for a value that has already been encoded, which holds only its code. */
export class Encoded {
  readonly code: number;

  constructor(code: number) {
    this.code = code;
  }
}

/** Encodes the inputs and outputs of one history as 32-bit integer codes. */
export class ValueEncoder {
  readonly lists: ListPacker = new ListPacker();
  readonly #values: unknown[] = [null, true, false];
  readonly #integerPairs = new PairPacker();
  readonly #codes = new Map<string | number | bigint, number>();
  readonly #pairs = new Map<number | string, number>();

  encode(value: unknown): number {
    if (typeof value === 'number') return this.#number(value);
    if (value === undefined) return NOTHING;
    if (value === null) return NULL;
    if (value === true) return TRUE;
    if (value === false) return FALSE;
    if (typeof value === 'string') return this.#addOnce(value);
    if (typeof value === 'bigint') return this.#addOnce(value);
    if (value instanceof Encoded) return value.code;
    if (Array.isArray(value) && value.length === 2) {
      const [first, second] = value as readonly unknown[];
      if (isScalar(first) && isScalar(second))
        return this.pair(this.encode(first), this.encode(second), first, second);
    }
    return this.append(value);
  }

  /** Returns the code of the pair `[first, second]`, given the codes of its two elements. */
  pair(firstCode: number, secondCode: number, first: unknown, second: unknown): number {
    if (isInteger(firstCode) && isInteger(secondCode))
      return FIRST_PAIR + this.#integerPairs.numberOf(firstCode, secondCode);
    // Two codes below 2²⁵ fit into one number, which is a faster key than a string.
    const key =
      Math.abs(firstCode) < 2 ** 25 && Math.abs(secondCode) < 2 ** 25
        ? firstCode * 2 ** 26 + secondCode
        : `p${firstCode},${secondCode}`;
    let code = this.#pairs.get(key);
    if (code === undefined) {
      code = this.append([first, second]);
      this.#pairs.set(key, code);
    }
    return code;
  }

  /** Returns the dictionary of all the values that have been encoded. */
  finish(): Values {
    const [lists, pairs] = [this.lists.finish(), this.#integerPairs.finish()];
    return Object.assign(this.#values, lists && { lists }, pairs && { pairs });
  }

  append(value: unknown): number {
    return DICTIONARY + this.#values.push(value) - 1;
  }

  #number(value: number): number {
    return (value | 0) === value && value < DICTIONARY && value >= -DICTIONARY ? value : this.#addOnce(value);
  }

  #addOnce(value: string | number | bigint): number {
    // Give equal numbers the same code, whether they are a `number` or a `bigint`.
    const key = typeof value === 'bigint' && Number.isSafeInteger(Number(value)) ? Number(value) : value;
    let code = this.#codes.get(key);
    if (code === undefined) {
      code = this.append(value);
      this.#codes.set(key, code);
    }
    return code;
  }
}

/** Returns whether a code is a plain integer that stands for itself, rather than a reference to a stored value. */
const isInteger = (code: number): boolean => code < DICTIONARY && code !== NOTHING;

export function isScalar(value: unknown): boolean {
  return value === null || typeof value !== 'object';
}

/**
 * Equal lists or objects may have different codes. This returns a function that normalizes codes, so that two values
 * get the same code if they are equal as JSON. Returns `undefined` if no normalization is needed.
 */
export function sameCodes(values: Values): ((code: number) => number) | undefined {
  const { lists } = values;
  if (!lists && !values.some((value) => typeof value === 'object' && value !== null)) return undefined;
  const first = new Map<string, number>();
  const canonicalCodes = Int32Array.from(values, (value, index) => {
    if (typeof value !== 'object' || value === null) return DICTIONARY + index;
    const key = canonical(value);
    const known = first.get(key);
    if (known !== undefined) return known;
    first.set(key, DICTIONARY + index);
    return DICTIONARY + index;
  });
  return (code) => {
    if (code < DICTIONARY || (code >= FIRST_PAIR && code < FIRST_LIST)) return code;
    if (!lists || code < FIRST_LIST) return canonicalCodes[code - DICTIONARY];
    const key = canonical(decode(code, values));
    const known = first.get(key);
    if (known === undefined) first.set(key, code);
    return known ?? code;
  };
}

/**
 * Formats a value as JSON with sorted object keys, so that equal values produce equal strings. Unlike in JSON, `NaN`
 * and the infinities are distinct from `null`, and a `bigint` keeps all its digits.
 */
export function canonical(value: unknown): string {
  if (typeof value === 'number' || typeof value === 'bigint') return String(value);
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map((part) => canonical(part ?? null)).join()}]`;
  const fields = Object.entries(value)
    .filter(([, part]) => part !== undefined)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, part]) => `${JSON.stringify(name)}:${canonical(part)}`);
  return `{${fields.join()}}`;
}

/**
 * Converts a value into an operation's key. Integers beyond 2⁵³, lists and maps are represented by their canonical
 * strings.
 */
export function keyOf(value: unknown): string | number {
  return typeof value === 'string' || typeof value === 'number' ? value : canonical(value);
}

/** Returns a `Map` key for a value, such that equal values have the same key even if they are lists or objects. */
export function mapKey(value: unknown): unknown {
  if (typeof value === 'object' && value !== null) return `\0${canonical(value)}`;
  return typeof value === 'string' && value.startsWith('\0') ? `\0s${value}` : value;
}
