import { readEvent, type Ages } from './ages.ts';
import type { Versions } from './versions.ts';
import { NEVER } from '../../history/table.ts';

/**
 * For each exact key, at index key + 1: an upper bound of the number of versions by which any read is behind,
 * in the order in which zones begin. A zone begins with the first return of the version's write or of a read
 * of it, or with the last call of a read of it, whichever is earlier.
 *
 * That moment lies between the call of the write and the first return, so the order respects real time. Each
 * read can take effect as soon as all operations that ended before it have. It is behind by the distance to
 * the latest version in this order that is present when the read is called. One pass over the events.
 * `behindInOrder` does the same for the order in which versions became certainly present (see {@link Ages}).
 */
export function behindByZones(versions: Versions, ages: Ages): Int32Array {
  const { steps, positions, exact, versionRead } = versions;
  const { events, keyOf } = ages;
  const ranks = ranksByZone(versions, keyOf);
  const last = new Int32Array(exact.length);
  const behindMost = new Int32Array(exact.length);
  for (let p = 0; p <= positions.last; p++) {
    const v = events[p];
    if (v >= 0) {
      const key = keyOf[v];
      if (ranks[v] > last[key]) last[key] = ranks[v];
    }
    if (v >= -1) continue;
    const i = readEvent(v);
    const version = versionRead[i];
    if (version < 0) continue;
    const key = steps.history.key[i] + 1;
    const behind = last[key] - ranks[version];
    if (behind > behindMost[key]) behindMost[key] = behind;
  }
  return behindMost;
}

/**
 * The rank of each version among those of its key, by the beginning of its zone. Undefined for versions never
 * present.
 */
function ranksByZone(
  { begin, first, last, exact, count, positions }: Versions,
  keyOf: Int32Array,
): Int32Array {
  const begins = new Int32Array(positions.last + 1).fill(-1);
  for (let v = 0; v < count; v++)
    if (first[v] !== NEVER && v !== begin[keyOf[v]]) begins[Math.min(first[v], last[v])] = v;
  const ranks = new Int32Array(count);
  const next = new Int32Array(exact.length).fill(1);
  for (let p = 0; p <= positions.last; p++) {
    const v = begins[p];
    if (v >= 0) ranks[v] = next[keyOf[v]]++;
  }
  return ranks;
}
