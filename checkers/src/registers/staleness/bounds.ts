import type { Budget } from '../../tools/budget.ts';
import { READ } from '../../linearizable/register/steps.ts';
import { rowsByKey, NEVER } from '../../history/table.ts';
import type { Ages } from './ages.ts';
import { behindByZones } from './orders.ts';
import type { Conflict } from './conflicts.ts';
import { twoAtomic, type KeyVersions } from './two-atomic.ts';
import { INITIAL, type Versions } from './versions.ts';

/**
 * For each key, at index key + 1: lower and upper bounds of the smallest k for which its history is k-atomic.
 */
export interface Bounds {
  readonly low: Float64Array;
  readonly high: Float64Array;
  /** The read that was the most versions behind, or −1. */
  readonly stalest: Int32Array;
  /** For keys that are not 2-atomic, a set of versions that proves it together with their reads. */
  readonly refuted: ReadonlyMap<number, readonly number[]>;
}

/**
 * Bounds k for each key. A key without conflicts is 1-atomic, exactly (Gibbons and Korach, 1997). If 2 is
 * possible but the orders tried so far need more, `decideTwo` enables an exact decision for k = 2.
 */
export function bounds(
  versions: Versions,
  ages: Ages,
  conflicts: readonly Conflict[],
  decideTwo: boolean,
  budget: Budget,
): Bounds | undefined {
  const { steps, exact } = versions;
  const { kind, history, length } = steps;
  const low = new Float64Array(exact.length).fill(1);
  const high = new Float64Array(exact.length).fill(Infinity);
  const stalest = new Int32Array(exact.length).fill(-1);
  for (let i = 0; i < length; i++) {
    const behind = ages.behind[i];
    if (behind === 0 || kind[i] !== READ) continue;
    const key = history.key[i] + 1;
    if (behind < low[key]) continue;
    low[key] = behind + 1;
    stalest[key] = i;
  }
  const inConflict = new Set(conflicts.map(({ key }) => key + 1));
  for (let key = 0; key < exact.length; key++) {
    if (!exact[key]) continue;
    if (inConflict.has(key)) low[key] = Math.max(low[key], 2);
    else high[key] = 1;
  }
  for (const key of inConflict) high[key] = ages.behindInOrder[key] + 1;
  const loose = [...inConflict].filter((key) => high[key] > low[key]);
  if (loose.length > 0) {
    const behindByZone = behindByZones(versions, ages);
    for (const key of loose) high[key] = Math.min(high[key], behindByZone[key] + 1);
  }
  const refuted = new Map<number, readonly number[]>();
  const undecided = Array.from(low.keys()).filter((key) => exact[key] && low[key] === 2 && high[key] > 2);
  if (!decideTwo || undecided.length === 0) return { low, high, stalest, refuted };
  const groups = new Map(rowsByKey(history).map(({ key, rows }) => [key + 1, rows]));
  for (const key of undecided) {
    const { part, origin } = versionsOfKey(versions, ages, key, groups.get(key) as Int32Array);
    const answer = twoAtomic(part, budget);
    if (answer === undefined) return undefined;
    if (answer === true) high[key] = 2;
    else {
      low[key] = 3;
      refuted.set(
        key,
        answer.map((v) => origin[v]),
      );
    }
  }
  return { low, high, stalest, refuted };
}

/** The versions of one key that were certainly present at some time, and the reads that returned them. */
function versionsOfKey(
  { steps: { kind }, positions, begin, first, call, writer, versionRead }: Versions,
  { order }: Ages,
  key: number,
  rows: Int32Array,
): { readonly part: KeyVersions; readonly origin: Int32Array } {
  const from = begin[key];
  const number = new Int32Array(begin[key + 1] - from);
  const origin = new Int32Array(number.length);
  let versions = 0;
  for (let v = from; v < begin[key + 1]; v++) {
    if (first[v] === NEVER) continue;
    number[v - from] = versions;
    origin[versions++] = v;
  }
  const reads = rows.filter((row) => kind[row] === READ && versionRead[row] >= 0);
  const part = {
    call: new Int32Array(versions),
    return: new Int32Array(versions).fill(-1),
    first: new Int32Array(versions),
    byFirst: new Int32Array(versions),
    readCall: new Int32Array(reads.length),
    readReturn: new Int32Array(reads.length),
    versionRead: new Int32Array(reads.length),
  };
  for (let i = 0; i < versions; i++) {
    const v = origin[i];
    part.call[i] = call[v];
    part.first[i] = first[v];
    part.byFirst[i] = number[order[from + i] - from];
    if (writer[v] !== INITIAL) part.return[i] = positions.return[writer[v]];
  }
  for (let i = 0; i < reads.length; i++) {
    const row = reads[i];
    part.readCall[i] = positions.call[row];
    part.readReturn[i] = positions.return[row];
    part.versionRead[i] = number[versionRead[row] - from];
  }
  return { part, origin: origin.subarray(0, versions) };
}
