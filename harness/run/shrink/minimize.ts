/**
 * Find a small part of a list that still has a property. Nothing can be removed from the result without losing the property,
 * neither a single item nor everything.
 *
 * Removes ever smaller chunks, like ddmin (Zeller and Hildebrandt, "Simplifying and isolating failure-inducing input", 2002).
 * If `k` of `n` items are needed, whatever the others are, this takes about `2k log n` calls.
 *
 * @param holds whether a part has the property. It must hold for `items`.
 */
export async function minimize<Item>(
  items: readonly Item[],
  holds: (part: readonly Item[]) => Promise<boolean>,
): Promise<readonly Item[]> {
  let current = items;
  for (let size = items.length; size > 0;) {
    const before = current.length;
    for (let at = 0; at < current.length;) {
      const rest = [...current.slice(0, at), ...current.slice(at + size)];
      if (await holds(rest)) current = rest;
      else at += size;
    }
    if (size > 1) size = Math.ceil(size / 2);
    else if (current.length === before) break;
  }
  return current;
}
