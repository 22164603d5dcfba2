import { valueText } from '../../transactions/anomaly-phrases.ts';
import { INITIAL, transactionOf, type ListPart, type Transactions } from '../../transactions/columns.ts';
import { phrase, asValue, type Words, type Phrase } from '../../phrase.ts';
import { keyInSentence } from '../../phrases.ts';

/** The maximum number of characters of a value in an explanation. Longer values are truncated. */
const LONGEST_VALUE = 60;

const shortened = (text: string): string =>
  text.length > LONGEST_VALUE ? `${text.slice(0, LONGEST_VALUE)}…` : text;

const listPartOf = (txns: Transactions, m: number): ListPart | undefined =>
  txns.listParts?.get(txns.keys[txns.key[m]]);

/**
 * Lists are checked as registers, and some of those registers record that one element follows another. If the
 * micro-operation `m` accesses such a register, this function returns the two elements in list order.
 */
export function pairOf(txns: Transactions, m: number): readonly string[] | undefined {
  const elements = listPartOf(txns, m)?.elements;
  return elements?.length === 2 ? elements.map(shortened) : undefined;
}

/**
 * Formats the name of the key or list that a micro-operation accesses, such as `x`. A numeric key is written as
 * `key 5`, because the bare number could be mistaken for a value.
 */
export function keyOf(txns: Transactions, m: number): Phrase {
  return keyInSentence(listPartOf(txns, m)?.list ?? txns.keys[txns.key[m]]);
}

const valueOf = (txns: Transactions, m: number): Phrase => asValue(shortened(valueText(txns, txns.value[m])));

/** Returns whether the micro-operation `m` is a delete, or a read that found nothing. */
export function isNothing(txns: Transactions, m: number): boolean {
  return valueText(txns, txns.value[m]) === valueText(txns, INITIAL);
}

type Form = 'wrote' | 'written' | 'writing';

/**
 * Returns the verb that describes a write, such as "added" or "deleted". If `m` is a read, the verb describes the write
 * whose value was read. `form` specifies the inflection by example. For instance, passing `writing` yields "adding" or
 * "deleting".
 */
export function verbOf(txns: Transactions, m: number, form: Form): string {
  const part = listPartOf(txns, m);
  const [ofValue, ofNothing] = part?.isSet
    ? ['add', 'remov']
    : part
      ? ['append', 'append']
      : [undefined, 'delet'];
  const stem = isNothing(txns, m) ? ofNothing : ofValue;
  return stem === undefined ? form : `${stem}${form === 'writing' ? 'ing' : 'ed'}`;
}

/** Describes a write in words, for example `wrote 1 to x`, `appended 1 to x`, `deleted x` or `removed 1 from x`. */
export function writePhrase(txns: Transactions, m: number, form: Form = 'wrote'): Words {
  const part = listPartOf(txns, m);
  if (part?.isSet && isNothing(txns, m))
    return phrase`${verbOf(txns, m, form)} ${shortened(part.elements[0])} from ${keyOf(txns, m)}`;
  return phrase`${verbOf(txns, m, form)} ${isNothing(txns, m) ? '' : phrase`${valueOf(txns, m)} to `}${keyOf(txns, m)}`;
}

/**
 * Describes a read in words, for example `read 1 from x`, `found nothing in x` or `found 1 after 2 in x`. The caller
 * may put `had` in front of the phrase to form the past perfect. `article` is inserted before the value in phrases of
 * the form `read 1 from x`.
 */
export function readPhrase(txns: Transactions, m: number, article = ''): Words {
  const [key, value] = [keyOf(txns, m), valueOf(txns, m)];
  const [pair, part] = [pairOf(txns, m), listPartOf(txns, m)];
  if (pair) return phrase`found ${asValue(pair[1])} after ${asValue(pair[0])} in ${key}`;
  if (part) return phrase`found ${isNothing(txns, m) ? 'no ' : ''}${shortened(part.elements[0])} in ${key}`;
  const expected = txns.refusals?.get(txns.operation[transactionOf(txns, m)]);
  if (expected !== undefined)
    return phrase`had its compare-and-set from ${shortened(expected)} rejected, as if ${key} held ${value}`;
  return isNothing(txns, m) ? phrase`found nothing in ${key}` : phrase`read ${article}${value} from ${key}`;
}
