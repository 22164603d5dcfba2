import { keyName, valueName } from '../../transactions/anomaly-phrases.ts';
import { INITIAL, type Transactions } from '../../transactions/columns.ts';

/** Longer values are cut off. */
const LONGEST_VALUE = 60;

/** The key of a micro-operation: `x`, or `key 5`, which could be mistaken for a value. */
export function keyOf(txns: Transactions, m: number): string {
  const name = keyName(txns, txns.key[m]);
  return /^-?\d/.test(name) ? `key ${name}` : name;
}

export function valueOf(txns: Transactions, m: number): string {
  const name = valueName(txns, txns.value[m]);
  return name.length > LONGEST_VALUE ? `${name.slice(0, LONGEST_VALUE)}…` : name;
}

/** Whether a write is a delete, or a read found nothing. */
export function isNothing(txns: Transactions, m: number): boolean {
  return valueName(txns, txns.value[m]) === valueName(txns, INITIAL);
}

/** `wrote 1 to x`, `deleted x`. After `had` or `after`, the verb has another form. */
export function writePhrase(
  txns: Transactions,
  m: number,
  form: 'wrote' | 'written' | 'writing' = 'wrote',
): string {
  if (isNothing(txns, m)) return `${form === 'writing' ? 'deleting' : 'deleted'} ${keyOf(txns, m)}`;
  return `${form} ${valueOf(txns, m)} to ${keyOf(txns, m)}`;
}

/** `read 1 from x`, `found nothing in x`. */
export function readPhrase(txns: Transactions, m: number): string {
  return isNothing(txns, m)
    ? `found nothing in ${keyOf(txns, m)}`
    : `read ${valueOf(txns, m)} from ${keyOf(txns, m)}`;
}
