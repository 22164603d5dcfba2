/** Balances by account. */
export type Balances = ReadonlyMap<string, unknown>;

/**
 * The balances that a read returned. Accepts an object `{"a": 10, "b": 90}`, pairs `[["a", 10], ["b", 90]]`,
 * the steps of a read-only transaction `[["r", "a", 10], ["r", "b", 90]]`, and a list indexed by account
 * number `[10, 90]`. Returns `undefined` for anything else.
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
