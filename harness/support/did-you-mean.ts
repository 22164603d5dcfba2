import { distance as editDistance } from 'fastest-levenshtein';

/** Returns `Did you mean raft? ` if one of the names is similar enough, else an empty string. */
export function didYouMean(typed: string, names: readonly string[]): string {
  const limit = Math.max(1, Math.floor(typed.length / 3));
  const [closest] = names
    .map((name) => ({ name, distance: editDistance(typed.toLowerCase(), name) }))
    .filter(({ distance }) => distance <= limit)
    .toSorted((a, b) => a.distance - b.distance);
  return closest === undefined ? '' : `Did you mean ${closest.name}? `;
}
