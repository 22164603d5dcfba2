import { READ, CAS_REFUSED, SKIP, CAS_UNKNOWN, WRITE, type RegisterSteps } from './steps.ts';
import { NEVER } from '../../history/table.ts';
import { hash } from '../../tools/pair-map.ts';

/** Used in place of the index of the writing operation, for a value that the register held from the beginning. */
export const INITIAL: number = -1;

/**
 * # Clusters
 *
 * If every value of a register is written only once, each read identifies the write that it saw. A cluster stands for
 * one value of one key, and consists of the operation that wrote the value and all operations that read it. An initial
 * value is a cluster without a writer, and cluster `k + 1` is the initial value of key `k`.
 */
export interface Clusters {
  readonly count: number;
  /**
   * For each operation, the number of the value that it read or wrote (its cluster), or −1 if there is none. A rejected
   * compare-and-set is assigned the number of the value that it expected.
   */
  readonly of: Int32Array;
  readonly key: Int32Array;
  /** For each value (cluster), the operation that wrote it, or {@link INITIAL} for an initial value. */
  readonly writer: Int32Array;
  /** For each value (cluster), the earliest return and the latest invocation among the reads of that value. */
  readonly firstReturn: Int32Array;
  readonly lastCall: Int32Array;
  /**
   * Maps each value to the value that a successful compare-and-set replaced it with, or to −1 if there is none. Values
   * are identified by their cluster numbers.
   */
  readonly next: Int32Array;
  /**
   * The compare-and-sets that have an unknown outcome and no evidence of success. For each of them, this maps the value
   * that it would have written to the value that it expected. Values are identified by their cluster numbers.
   */
  readonly expected: ReadonlyMap<number, number>;
  /**
   * Flags each value (cluster) that was never read and may never have been written. Such a value cannot contradict
   * anything.
   */
  readonly idle: Uint8Array;
  /** Whether each key had all of its values written only once. The flag for a key is at index key + 1. */
  readonly distinct: Uint8Array;
  /** The violations that were found while building the clusters, at most one per key. */
  readonly violations: Map<number, ClusterViolation>;
}

export interface ClusterViolation {
  readonly kind:
    | 'never written'
    | 'from the future'
    | 'lost update'
    | 'circular'
    | 'out of order'
    | 'overlap'
    | 'refused';
  /**
   * Returns the operations that show the violation. If they read any values, the writes of those values are not
   * included (see {@link withWriters}). The list is computed on demand, because that takes a pass over the history.
   */
  evidence(): readonly number[];
}

export function clusters(steps: RegisterSteps, call: Int32Array, returned: Int32Array): Clusters {
  const { length, kind, value, from, history } = steps;
  const { key } = history;
  const keys = history.keys.length + 1;
  const { of, find, count, writer, distinct } = numberValues(steps);
  const faults = new Map<number, ClusterViolation>();
  const keyOf = new Int32Array(count);
  for (let c = 0; c < count; c++) keyOf[c] = c < keys ? c - 1 : key[writer[c]];

  const firstReturn = new Int32Array(count).fill(NEVER);
  const lastCall = new Int32Array(count).fill(-1);
  const next = new Int32Array(steps.swaps > 0 ? count : 0).fill(-1);
  const isRead = new Uint8Array(count);
  const unknownOutcomes: number[] = [];
  // For each key, this holds the cluster and the value of the latest write. Most reads return that value, and finding
  // it here avoids the hash table, which does not fit in the processor's cache.
  const latest = new Int32Array(2 * keys);
  for (let i = 0; i < length; i++) {
    const kindHere = kind[i];
    const k = key[i];
    if (of[i] >= 0) {
      latest[2 * k + 2] = of[i];
      latest[2 * k + 3] = value[i];
    }
    if (kindHere === SKIP || kindHere === WRITE) continue;
    if (kindHere === READ) {
      const c =
        latest[2 * k + 2] > 0 && latest[2 * k + 3] === value[i] ? latest[2 * k + 2] : find(k, value[i]);
      if (c < 0) {
        if (!faults.has(k)) faults.set(k, { kind: 'never written', evidence: () => [i] });
        continue;
      }
      of[i] = c;
      isRead[c] = 1;
      if (returned[i] < firstReturn[c]) firstReturn[c] = returned[i];
      if (call[i] > lastCall[c]) lastCall[c] = call[i];
    } else if (distinct[k + 1]) {
      const c = find(k, from[i]);
      if (kindHere === CAS_REFUSED) {
        of[i] = c;
      } else if (kindHere === CAS_UNKNOWN) {
        if (c >= 0) unknownOutcomes.push(i);
      } else if (c < 0) {
        if (!faults.has(k)) faults.set(k, { kind: 'never written', evidence: () => [i] });
      } else {
        swap(i, c);
      }
    }
  }
  function swap(row: number, found: number): void {
    const to = of[row];
    if (next[found] === -1) next[found] = to;
    else {
      const k = key[row];
      if (!faults.has(k))
        faults.set(k, {
          kind: 'lost update',
          evidence: () => [writer[next[found]], row],
        });
    }
    isRead[found] = 1;
  }

  // A compare-and-set with an unknown outcome must have succeeded if its new value was read. That also proves that the
  // register held the expected value.
  const found = new Map(unknownOutcomes.map((row) => [of[row], row]));
  const idle = new Uint8Array(count);
  const pending = [...found.keys()].filter((c) => isRead[c]);
  for (let c = pending.pop(); c !== undefined; c = pending.pop()) {
    const row = found.get(c);
    if (row === undefined) continue;
    found.delete(c);
    const before = find(key[row], from[row]);
    swap(row, before);
    pending.push(before);
  }
  const expected = new Map(Array.from(found, ([c, row]) => [c, find(key[row], from[row])]));
  for (let c = keys; c < count; c++) {
    const row = writer[c];
    const isUnsure = kind[row] === CAS_UNKNOWN;
    if (!isRead[c] && (isUnsure || (kind[row] === WRITE && returned[row] === NEVER))) idle[c] = 1;
    else if (isUnsure && isRead[c] && distinct[keyOf[c] + 1] && find(key[row], from[row]) < 0) {
      // The new value of this compare-and-set was read, but the register never held the value that it expected.
      const k = keyOf[c];
      if (!faults.has(k))
        faults.set(k, {
          kind: 'never written',
          evidence: () => [row, ...observers({ of, next, writer }, steps, c)],
        });
    }
  }
  return {
    count,
    of,
    key: keyOf,
    writer,
    firstReturn,
    lastCall,
    next,
    expected,
    idle,
    distinct,
    violations: faults,
  };
}

/**
 * Returns up to two operations that observed the value numbered `c`: a read of the value, and the compare-and-set that
 * replaced it.
 */
export function observers(
  { of, next, writer }: Pick<Clusters, 'of' | 'next' | 'writer'>,
  { kind }: RegisterSteps,
  c: number,
): number[] {
  const read = of.findIndex((at, row) => at === c && kind[row] === READ);
  const swapped = next.length > 0 ? next[c] : -1;
  return [...(read < 0 ? [] : [read]), ...(swapped < 0 ? [] : [writer[swapped]])];
}

/**
 * Extends a set of operations with the writes of the values that they read. If such a write is a compare-and-set, the
 * write of its expected value is added too, and so on. Every value is written only once, so nothing else is needed to
 * explain the results, unless the set contains a rejected compare-and-set.
 */
export function withWriters(groups: Clusters, steps: RegisterSteps, rows: readonly number[]): number[] {
  const { of, writer, next } = groups;
  const { kind } = steps;
  const before = new Map<number, number>();
  for (const [c, to] of next.entries()) if (to >= 0) before.set(to, c);
  const all = new Set(rows);
  for (const row of all) {
    const c = of[row];
    const found = kind[row] === READ ? c : kind[row] === WRITE ? -1 : (before.get(c) ?? -1);
    if (found >= 0 && writer[found] !== INITIAL) all.add(writer[found]);
    // A compare-and-set with an unknown outcome must be accompanied by an operation that proves that it succeeded.
    if (kind[row] === CAS_UNKNOWN) for (const observer of observers(groups, steps, c)) all.add(observer);
  }
  return [...all].toSorted((a, b) => a - b);
}

export interface Numbering {
  readonly of: Int32Array;
  /** Returns the number assigned to a value of a key, or −1 if the value was never written. */
  readonly find: (key: number, value: number) => number;
  readonly count: number;
  readonly writer: Int32Array;
  readonly distinct: Uint8Array;
}

/** Assigns a number to every value that was written to each key. The initial values of the keys are numbered first. */
export function numberValues({ length, kind, value, initial, history }: RegisterSteps): Numbering {
  const { key } = history;
  const keys = history.keys.length + 1;
  const of = new Int32Array(length).fill(-1);
  const writer = new Int32Array(length + keys).fill(INITIAL, 0, keys);
  const distinct = new Uint8Array(keys).fill(1);
  const writes = (i: number): boolean => kind[i] !== SKIP && kind[i] !== READ && kind[i] !== CAS_REFUSED;
  let most = 1;
  for (let i = 0; i < length; i++) if (writes(i)) most++;
  // A hash table that stores only the numbers of the values, with 0 for an empty slot, because the key and the value
  // can be looked up through the writer. A `PairMap` would be three times as large.
  const numbers = new Int32Array(2 ** Math.ceil(Math.log2(2 * most)));
  const slotOf = (k: number, v: number): number => {
    for (let slot = hash(k, v); ; slot++) {
      const c = numbers[(slot &= numbers.length - 1)];
      if (c === 0 || (value[writer[c]] === v && key[writer[c]] === k)) return slot;
    }
  };
  let count = keys;
  for (let i = 0; i < length; i++) {
    if (!writes(i)) continue;
    const slot = slotOf(key[i], value[i]);
    if (value[i] !== initial && numbers[slot] === 0) {
      of[i] = numbers[slot] = count;
      writer[count++] = i;
    } else distinct[key[i] + 1] = 0;
  }
  const find = (k: number, v: number): number => (v === initial ? k + 1 : numbers[slotOf(k, v)] || -1);
  return { of, find, count, writer: writer.subarray(0, count), distinct };
}
