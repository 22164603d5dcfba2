import { print } from './models/print.ts';

/** Deeper states may be cyclic. */
const MAX_DEPTH = 6;

/** A state of a model without `describe`, like JSON: `{a: 1, b: ["x", ∅]}`. Maps are written as objects, sets as `{1, 2}`. */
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

/** The parts of a state's text between its outermost commas: `a: 1` and `b: [2, 3]` of `{a: 1, b: [2, 3]}`. */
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

/** How the text of a state changed: `10 → 2`, `ann: 10 → 2`, `+ 3: "bob"`, `− 7`. Empty if it did not. */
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

/** The difference of two multisets. */
function without(parts: readonly string[], others: readonly string[]): string[] {
  const counts = new Map<string, number>();
  for (const other of others) counts.set(other, (counts.get(other) ?? 0) + 1);
  return parts.filter((part) => (counts.set(part, (counts.get(part) ?? 0) - 1).get(part) as number) < 0);
}
