/** Returns `Did you mean raft? ` if one of the names is similar enough, else an empty string. */
export function didYouMean(typed: string, names: readonly string[]): string {
  const limit = Math.max(1, Math.floor(typed.length / 3));
  const [closest] = names
    .map((name) => ({ name, distance: editDistance(typed.toLowerCase(), name) }))
    .filter(({ distance }) => distance <= limit)
    .toSorted((a, b) => a.distance - b.distance);
  return closest === undefined ? '' : `Did you mean ${closest.name}? `;
}

/** The Levenshtein distance. O(|a| · |b|). */
function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (const [i, letter] of [...a].entries()) {
    const next = [i + 1];
    for (let j = 0; j < b.length; j++)
      next.push(
        Math.min(
          (row[j + 1] as number) + 1,
          (next[j] as number) + 1,
          (row[j] as number) + (letter === b[j] ? 0 : 1),
        ),
      );
    row = next;
  }
  return row[b.length] as number;
}
