import { printJson } from '../exact-json.ts';
import { FAIL, OK } from '../history/outcome-codes.ts';
import { APPEND, INITIAL, LIST, READ, UNREAD, WRITE } from './columns.ts';
import type { Transactions } from './columns.ts';
import { phrase, joinPhrases, asTransaction, asValue, type Words, type Phrase } from '../phrase.ts';
import { keyInSentence } from '../phrases.ts';

/** Returns the name of a transaction in explanations, which is `T` followed by the ID of its operation. */
export function nameOf(txns: Transactions, t: number): Phrase {
  return asTransaction(txns.operation[t]);
}

export function keyName(txns: Transactions, k: number): Phrase {
  return keyInSentence(txns.keys[k]);
}

export function valueName(txns: Transactions, version: number): Phrase {
  return asValue(valueText(txns, version));
}

/** Formats the value of a version as JSON, with `null` for the initial value. */
export function valueText(txns: Transactions, version: number): string {
  const value = version === INITIAL ? null : txns.versionValue[version];
  // A symbol stands for a write that restored the initial value.
  if (typeof value === 'symbol') return 'null';
  // JSON would turn NaN and the infinities into `null`, which callers would mistake for the initial value.
  return typeof value === 'number' ? String(value) : printJson(value);
}

/**
 * Returns the first position at which two lists differ. `a` and `b` are their starting indexes in `elements`. If the
 * first `size` elements are equal, the result is `size`.
 */
export function firstDifference({ elements }: Transactions, a: number, b: number, size: number): number {
  // Reads that are prefixes of one another share their storage, so lists that start at the same index need no
  // comparison.
  let i = a === b ? size : 0;
  while (i < size && elements[a + i] === elements[b + i]) i++;
  return i;
}

/**
 * Formats the result of a list read. A long list is normally shortened by omitting its middle. If `around` is given,
 * the elements near that position are kept instead, so that the user can see where two lists differ.
 */
export function listName(txns: Transactions, m: number, around?: number): Phrase {
  return asValue(listText(txns, m, around));
}

function listText(txns: Transactions, m: number, around: number | undefined): string {
  const at = txns.value[m];
  const names = Array.from(txns.elements.subarray(at, at + txns.size[m]), (v) => valueText(txns, v));
  if (names.length <= 12) return `[${names.join(' ')}]`;
  if (around === undefined) return `[${names.slice(0, 4).join(' ')} … ${names.slice(-6).join(' ')}]`;
  const from = Math.max(0, around - 3);
  const shown = names.slice(from, around + 3).join(' ');
  return `[${from > 0 ? '… ' : ''}${shown}${around + 3 < names.length ? ' …' : ''}]`;
}

/**
 * Describes several transactions. For a long transaction, the description covers only the keys that the other
 * transactions also access.
 */
export function describeAll(txns: Transactions, members: readonly number[]): Phrase {
  const accessCounts = new Map<number, number>();
  for (const t of members)
    for (const k of keysOf(txns, t)) accessCounts.set(k, (accessCounts.get(k) ?? 0) + 1);
  const shared = (k: number): boolean => (accessCounts.get(k) as number) > 1;
  return joinPhrases(
    members.map((t) => describe(txns, t, shared)),
    '; ',
  );
}

function keysOf(txns: Transactions, t: number): ReadonlySet<number> {
  return new Set(txns.key.subarray(txns.start[t], txns.start[t + 1]));
}

/** A transaction with at most this many steps is always described in full. Longer transactions are abbreviated. */
const MAX_STEPS = 6;

/** Describes a transaction with its name and its steps, for example `T3: append x 4, read y → [1 2]`. */
function describe(txns: Transactions, t: number, isIncluded?: (key: number) => boolean): Words {
  return phrase`${nameOf(txns, t)}: ${describeSteps(txns, t, isIncluded)}`;
}

/** Like {@link describe}, but without the name of the transaction. */
export function describeSteps(
  txns: Transactions,
  t: number,
  isIncluded: (key: number) => boolean = () => true,
): Words {
  const steps: Words[] = [];
  const from = txns.start[t];
  const to = txns.start[t + 1];
  for (let m = from; m < to; m++)
    if (to - from <= MAX_STEPS || isIncluded(txns.key[m])) steps.push(stepName(txns, m));
  if (steps.length < to - from) steps.push('…');
  const suffix = txns.outcome[t] === OK ? '' : txns.outcome[t] === FAIL ? ' (failed)' : ' (outcome unknown)';
  return phrase`${joinPhrases(steps, ', ')}${suffix}`;
}

function stepName(txns: Transactions, m: number): Words {
  const key = keyName(txns, txns.key[m]);
  switch (txns.kind[m]) {
    case APPEND:
      return phrase`append ${key} ${valueName(txns, txns.value[m])}`;
    case WRITE:
      return phrase`write ${key} ${valueName(txns, txns.value[m])}`;
    case READ:
      return phrase`read ${key} → ${valueName(txns, txns.value[m])}`;
    case LIST:
      return phrase`read ${key} → ${listName(txns, m)}`;
    case UNREAD:
      return phrase`read ${key}`;
    default:
      throw new Error(`no such kind of micro-operation: ${txns.kind[m]}`);
  }
}
