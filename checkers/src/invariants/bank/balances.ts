import { type Form, type MalformedOperation } from '../../checker-description.ts';
import { isNumber, isMissing, statesFailure } from '../../forms.ts';
import type { History } from '../../history.ts';

/** A map from each account's name to its balance. */
export type Balances = ReadonlyMap<string, unknown>;

/**
 * Extracts the balances from the result of a read. It accepts an object `{"a": 10, "b": 90}`, pairs
 * `[["a", 10], ["b", 90]]`, the steps of a read-only transaction `[["r", "a", 10], ["r", "b", 90]]`, and a list indexed
 * by account number `[10, 90]`. Returns `undefined` for anything else.
 */
export function balancesOf(output: unknown): Balances | undefined {
  if (typeof output !== 'object' || output === null) return undefined;
  if (!Array.isArray(output)) return new Map(Object.entries(output));
  const items = output as readonly unknown[];
  if (items.every((item) => !Array.isArray(item)))
    return new Map(items.map((balance, account) => [String(account), balance]));
  const balances = new Map<string, unknown>();
  for (const item of items) {
    if (!Array.isArray(item)) return undefined;
    const [first, second, third] = item as readonly unknown[];
    if (item.length === 2) balances.set(String(first), second);
    else if (first === 'r' || first === 'read') balances.set(String(second), third);
    else return undefined;
  }
  return balances;
}

/**
 * Describes the valid results of a bank operation: if a result contains balances, they must be numbers. A result
 * without balances, such as the result of a write in a transaction, is also valid.
 */
export const BALANCES_IF_ANY: Form = {
  matches: (value) => {
    const balances = balancesOf(value)?.values() ?? [];
    return [...balances].every((balance) => isMissing(balance) || isNumber(balance));
  },
  description: 'the balances of accounts, such as {:a 10 :b 90}',
};

export const BALANCES: Form = {
  ...BALANCES_IF_ANY,
  matches: (value) =>
    balancesOf(value) !== undefined && BALANCES_IF_ANY.matches(value) && !statesFailure(value),
};

/**
 * Checks whether any read returned an account. If none did, the history cannot reveal a wrong total, so its first
 * successful read is returned as a malformed operation. It runs in linear time.
 */
export function withoutBalances(history: History): MalformedOperation | undefined {
  let first: MalformedOperation | undefined;
  for (const { id, f, outcome, output } of history) {
    if (f === 'transfer' || outcome !== 'ok') continue;
    if (balancesOf(output)?.size) return undefined;
    first ??= { id, at: 'return', expected: `a result with ${BALANCES.description}`, found: output };
  }
  return first;
}
