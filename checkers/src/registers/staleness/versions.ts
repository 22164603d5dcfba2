import { numberValues, type Numbering } from '../../linearizable/register/clusters.ts';
import { densePositions, type Positions } from '../../linearizable/register/positions.ts';
import { READ, CAS_REFUSED, SKIP, type HistorySteps } from '../../linearizable/register/steps.ts';
import { rowsByKey, NEVER } from '../../history/table.ts';

/**
 * # Versions
 *
 * The versions of every key, with one version per write, and the reads that returned each version.
 *
 * ```
 * write 1   |────|
 * read → 1            |────|        first: the end of write 1, after which version 1 was certainly present
 * read → 1                    |──|  last: the call of this read, the last one that returned it
 * ```
 *
 * If every value of a key was written only once, each read identifies its version, and the key is called *exact*.
 * Otherwise, `first` and `last` depend only on the writes, and each read is assumed to have seen the most favorable
 * write of its value.
 */
export interface Versions {
  readonly steps: HistorySteps;
  readonly positions: Positions;
  /**
   * The first version of each key, indexed by key + 1. The versions at index `i` are `begin[i] … begin[i + 1] − 1`. The
   * initial version comes first, followed by the written versions in order of invocation.
   */
  readonly begin: Int32Array;
  readonly count: number;
  readonly exact: Uint8Array;
  /**
   * For each version (written value), the operation that wrote it and the event position of that operation's call. For
   * an initial version, these are {@link INITIAL} and −1.
   */
  readonly writer: Int32Array;
  readonly call: Int32Array;
  /** For each version, the earliest return among its write and its reads, or `NEVER` if none of them returned. */
  readonly first: Int32Array;
  /** For each version, the latest call among its write and its reads. */
  readonly last: Int32Array;
  /** For each read of a key without repeated values, the version that it returned. All other entries are −1. */
  readonly versionRead: Int32Array;
  /**
   * For each read, the index of the event from which the value it returned was certainly in the register, or −1 if it
   * returned the initial value.
   */
  readonly presentSince: Int32Array;
  /** The reads of values that had not been written, which no amount of staleness can explain. */
  readonly unexplained: readonly number[];
  readonly reads: number;
}

export const INITIAL = -1;

export function versionsOf(steps: HistorySteps): Versions {
  const { length, kind, value, history } = steps;
  const { key } = history;
  const values = numberValues(steps);
  const positions = densePositions(history);
  const keys = history.keys.length + 1;
  const begin = new Int32Array(keys + 1);
  for (let i = 0; i < length; i++) if (isWrite(kind[i])) begin[key[i] + 2]++;
  for (let k = 0; k < keys; k++) begin[k + 1] += begin[k] + 1;
  const count = begin[keys];
  const writer = new Int32Array(count).fill(INITIAL);
  const call = new Int32Array(count).fill(-1);
  const first = new Int32Array(count).fill(-1);
  const last = new Int32Array(count).fill(-1);
  /**
   * Maps the number of each value to its version. For a value that was written repeatedly, this is any one of its
   * versions.
   */
  const versionOf = new Int32Array(values.count).fill(-1);
  const next = begin.slice();
  for (let k = 0; k < keys; k++) versionOf[k] = next[k]++;
  for (let i = 0; i < length; i++) {
    if (!isWrite(kind[i])) continue;
    const v = next[key[i] + 1]++;
    writer[v] = i;
    call[v] = last[v] = positions.call[i];
    first[v] = positions.return[i];
    versionOf[values.find(key[i], value[i])] = v;
  }

  const versionRead = new Int32Array(length).fill(-1);
  const unexplained: number[] = [];
  let reads = 0;
  for (let i = 0; i < length; i++) {
    if (kind[i] !== READ) continue;
    reads++;
    const k = key[i] + 1;
    if (!values.distinct[k]) continue;
    const c = values.find(k - 1, value[i]);
    const v = c < 0 ? -1 : versionOf[c];
    if (v < 0 || call[v] > positions.return[i]) {
      unexplained.push(i);
      continue;
    }
    versionRead[i] = v;
    if (positions.return[i] < first[v]) first[v] = positions.return[i];
    if (positions.call[i] > last[v]) last[v] = positions.call[i];
  }
  const presentSince = new Int32Array(length).fill(NEVER);
  for (let i = 0; i < length; i++) if (versionRead[i] >= 0) presentSince[i] = first[versionRead[i]];

  const versions = {
    steps,
    positions,
    begin,
    count,
    exact: values.distinct,
    writer,
    call,
    first,
    last,
    versionRead,
    presentSince,
    unexplained,
    reads,
  };
  if (versions.exact.includes(0)) fillRepeated(versions, values);
  return versions;
}

/**
 * Fills in `presentSince` for keys with repeated values. A read of such a key may have seen any write of its value that
 * was called before the read returned. The latest return among those writes is used.
 */
function fillRepeated(
  {
    steps: { kind, value, history },
    positions,
    exact,
    presentSince,
    unexplained,
  }: Versions & { unexplained: number[] },
  { find, count }: Numbering,
): void {
  const lastReturn = new Int32Array(count).fill(NEVER_CALLED);
  lastReturn.fill(-1, 0, exact.length);
  for (const { key, rows } of rowsByKey(history)) {
    if (exact[key + 1]) continue;
    // Rows are in order of invocation, but the reads must be processed in order of completion.
    const reads = rows
      .filter((row) => kind[row] === READ)
      .sort((a, b) => positions.return[a] - positions.return[b]);
    const writes = rows.filter((row) => isWrite(kind[row]));
    let w = 0;
    for (const row of reads) {
      for (; w < writes.length && positions.call[writes[w]] < positions.return[row]; w++) {
        const c = find(key, value[writes[w]]);
        lastReturn[c] = Math.max(lastReturn[c], positions.return[writes[w]]);
      }
      const c = find(key, value[row]);
      if (c < 0 || lastReturn[c] === NEVER_CALLED) unexplained.push(row);
      else presentSince[row] = lastReturn[c];
    }
  }
}

const NEVER_CALLED = -2;

function isWrite(kind: number): boolean {
  return kind !== SKIP && kind !== READ && kind !== CAS_REFUSED;
}
