import { print } from './models/print.ts';

/** The maximum depth to which a nested state is printed. The limit guards against cyclic states. */
const MAX_DEPTH = 6;

/**
 * Formats a state in a JSON-like notation, such as `{a: 1, b: ["x", null]}`, for models that have no `describe` function.
 * Maps are written as objects, and sets as `{1, 2}`.
 */
export function stateText(state: unknown, depth = 0): string {
  if (typeof state !== 'object' || state === null) return print(state) ?? typeof state;
  if (depth > MAX_DEPTH) return '…';
  const inner = (part: unknown): string => stateText(part, depth + 1);
  if (Array.isArray(state)) return `[${state.map(inner).join(', ')}]`;
  if (state instanceof Set) return `{${[...state].map(inner).toSorted().join(', ')}}`;
  const fields = (state instanceof Map ? [...state] : Object.entries(state)).map(
    ([name, value]) => `${typeof name === 'string' ? name : inner(name)}: ${inner(value)}`,
  );
  return `{${fields.toSorted().join(', ')}}`;
}

/**
 * Splits a formatted state at its outermost commas. For example, `{a: 1, b: [2, 3]}` is split into `a: 1` and
 * `b: [2, 3]`.
 */
export function partsOfState(text: string): string[] {
  const parts = [''];
  let depth = 0;
  for (const [token] of text.replace(/^\{(.*)\}$|^\[(.*)\]$/s, '$1$2').matchAll(/"(?:[^"\\]|\\.)*"|, |./gs)) {
    depth += Number('[{('.includes(token)) - Number(']})'.includes(token));
    if (depth < 0) return [text];
    if (token === ', ' && depth === 0) parts.push('');
    else parts[parts.length - 1] += token;
  }
  return parts.filter((part) => part !== '');
}

/**
 * Describes the difference between two formatted states, for example `10 → 2`, `ann: 10 → 2`, `+ 3: "bob"` or `− 7`.
 * The result is empty if nothing changed.
 */
export function difference(before: string, after: string): string {
  if (before === after) return '';
  const [old, now] = [before, after].map(partsOfState);
  const [removed, added] = [without(old, now), without(now, old)];
  if (removed.length === 0 && added.length === 0) return `${before} → ${after}`;
  if (removed.length === 0 || added.length === 0)
    return `${added.length > 0 ? '+' : '−'} ${[...added, ...removed].join(', ')}`;
  const nameOf = (part: string): string | undefined => /^[^:{[]+: /.exec(part)?.[0];
  const names = removed.map(nameOf);
  if (removed.length !== added.length || added.some((part, i) => !names[i] || nameOf(part) !== names[i]))
    return `${removed.join(', ')} → ${added.join(', ')}`;
  return (names as string[])
    .map((name, i) => name + difference(removed[i].slice(name.length), added[i].slice(name.length)))
    .join(', ');
}

/** Returns the entries of `parts` that are not in `others`, treating both as multisets. */
function without(parts: readonly string[], others: readonly string[]): string[] {
  const counts = new Map<string, number>();
  for (const other of others) counts.set(other, (counts.get(other) ?? 0) + 1);
  return parts.filter((part) => (counts.set(part, (counts.get(part) ?? 0) - 1).get(part) as number) < 0);
}
