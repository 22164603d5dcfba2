import { grouped } from '../../tools/groups.ts';
import {
  clusters,
  INITIAL,
  observers,
  withWriters,
  type ClusterViolation,
  type Clusters,
} from './clusters.ts';
import { densePositions, type Positions } from './positions.ts';
import { placeRefusals } from './refused-cas.ts';
import { READ, CAS_REFUSED, type RegisterSteps } from './steps.ts';
import { NEVER } from '../../history/table.ts';

/**
 * # Zones
 *
 * Gibbons and Korach (Testing Shared Memories, 1997) showed that if every value is written only once, a register is
 * linearizable if and only if its clusters can be arranged one after another. A cluster is a write together with the
 * reads of its value, and it must precede another cluster if one of its operations returns before an operation of the
 * other is invoked. Only a cluster's first return and last invocation therefore matter, and the interval between them
 * is its zone. A violation always consists of two clusters that must each precede the other.
 *
 * ```
 * forward zone    first return < last call   the value is certainly there in between
 *   |─ write 1 ─|░░░░░░░░░░░░|─ read 1 ─|
 * backward zone   last call < first return   one moment in between is enough
 *        |─────── write 2 ───────|
 *            |── read 2 ──|
 *                ▒▒▒▒▒
 * ```
 *
 * It follows that forward zones must not overlap, and that no backward zone may lie inside a forward zone. Event
 * positions are small integers, so the zones can be sorted by storing each in an array at the position where it begins.
 * The whole algorithm takes linear time.
 *
 * A successful compare-and-set ends one cluster and begins the next. Clusters that are connected in this way form a
 * *block* whose internal order is known, and blocks are compared in the same way as clusters. A compare-and-set with an
 * unknown outcome counts as successful if and only if its new value was read. Rejected compare-and-sets are fitted into
 * the resulting order. If that fails, nothing is proved, and the key is left to the search.
 */
export interface Zones {
  /** The result for each key, stored at index key + 1. It is `UNDECIDED`, `LINEARIZABLE` or `VIOLATED`. */
  readonly answers: Uint8Array;
  readonly violations: ReadonlyMap<number, ClusterViolation>;
  /**
   * Returns the operations that show the violation on a key. `closed` is true if they prove it without any other
   * operations.
   */
  evidence(key: number): { readonly rows: readonly number[]; readonly closed: boolean };
  /** Returns a legal order of the operations on each linearizable key. */
  order(): Map<number, number[]>;
}

/**
 * The result for a key that must be checked by another algorithm, because a value was written twice or a rejected
 * compare-and-set could not be fitted into the order.
 */
export const UNDECIDED = 0;
export const LINEARIZABLE = 1;
export const VIOLATED = 2;

export function zones(steps: RegisterSteps): Zones {
  const { history } = steps;
  const at = densePositions(history);
  const groups = clusters(steps, at.call, at.return);
  const blocks = blocksOf(groups, steps, at.call, at.return);
  const sequence = arrangeBlocks(groups, blocks, at);
  const refused =
    steps.refused > 0 && areDistinct(groups.distinct, steps) ? placeRefusals(steps, groups, at) : undefined;

  const { distinct, violations } = groups;
  const answers = new Uint8Array(distinct.length);
  for (let k = 0; k < answers.length; k++) {
    if (violations.has(k - 1)) answers[k] = VIOLATED;
    else if (distinct[k] && !refused?.unplaced.has(k - 1)) answers[k] = LINEARIZABLE;
  }
  const evidence = (key: number): { rows: readonly number[]; closed: boolean } => {
    const rows = violations.get(key)?.evidence() ?? [];
    // These operations do not prove the violation on their own if they include a rejected compare-and-set, because its
    // result depends on every operation that may directly precede it.
    const closed = !rows.some((row) => steps.kind[row] === CAS_REFUSED);
    return { rows: closed ? withWriters(groups, steps, rows) : rows, closed };
  };
  return {
    answers,
    violations,
    evidence,
    order: () => {
      const orders = refused?.order() ?? new Map<number, number[]>();
      addOrders(orders, steps, groups, sequence);
      return orders;
    },
  };
}

/** Returns whether any compare-and-set was rejected. Only keys on which no value was written twice are considered. */
function areDistinct(distinct: Uint8Array, { kind, length, history }: RegisterSteps): boolean {
  for (let i = 0; i < length; i++) if (kind[i] === CAS_REFUSED && distinct[history.key[i] + 1]) return true;
  return false;
}

/**
 * The blocks of a register's history. A block consists of the operations on a chain of values linked by
 * compare-and-sets, and its zone is the interval between its first return and its last invocation. Each zone is stored
 * at the index of the chain's first value.
 */
interface Blocks {
  readonly head: Int32Array;
  readonly firstReturn: Int32Array;
  readonly lastCall: Int32Array;
}

/**
 * Follows every chain of compare-and-sets from its first value, and records any violation of real-time order within the
 * chain. It also computes the chain's zone, that is, the first return and the last invocation among all operations on
 * its values.
 */
function blocksOf(groups: Clusters, steps: RegisterSteps, call: Int32Array, returned: Int32Array): Blocks {
  const { count, writer, next, idle, distinct, violations } = groups;
  const firstReturn = new Int32Array(count).fill(NEVER);
  const lastCall = new Int32Array(count).fill(-1);
  const head = new Int32Array(count).fill(-1);
  const hasPredecessor = new Uint8Array(count);
  for (const c of next) if (c >= 0) hasPredecessor[c] = 1;
  for (let begin = 0; begin < count; begin++) {
    if (idle[begin] || hasPredecessor[begin]) continue;
    let first = NEVER;
    let last = -1;
    let isViolated = false;
    for (let c = begin; c >= 0; c = next.length > 0 ? next[c] : -1) {
      head[c] = begin;
      const w = writer[c];
      const wrote = w === INITIAL ? -1 : returned[w];
      isViolated ||= wrote < last;
      if (wrote < first) first = wrote;
      if (w !== INITIAL && call[w] > last) last = call[w];
      const read = groups.firstReturn[c];
      isViolated ||= read < last;
      if (read < first) first = read;
      if (groups.lastCall[c] > last) last = groups.lastCall[c];
    }
    firstReturn[begin] = first;
    lastCall[begin] = last;
    const k = groups.key[begin];
    if (isViolated && distinct[k + 1] && !violations.has(k))
      violations.set(k, {
        kind: 'out of order',
        evidence: () => violationInside(groups, begin, steps, call, returned),
      });
  }
  // Any values that have not been reached form a cycle of compare-and-sets, such as 1→2 and 2→1. No chain leads to them
  // from a plain write or from the initial value.
  for (let c = 0; c < count; c++) {
    const k = groups.key[c];
    if (head[c] === -1 && !idle[c] && distinct[k + 1] && !violations.has(k))
      violations.set(k, { kind: 'circular', evidence: () => cycle(groups, steps, c) });
  }
  return { head, firstReturn, lastCall };
}

/** Returns the compare-and-sets that form a cycle, and operations that read their values. */
function cycle(groups: Clusters, steps: RegisterSteps, from: number): number[] {
  const rows = new Set<number>();
  for (let c = from, on = true; on && c >= 0; c = groups.next[c]) {
    const before = rows.size;
    for (const row of observers(groups, steps, c)) rows.add(row);
    on = rows.size > before;
  }
  return [...rows];
}

/**
 * Checks a chain of compare-and-sets, such as 1→2→3, against real time. Returns the first two operations that the chain
 * requires in one order, but that happened in the other.
 */
function violationInside(
  groups: Clusters,
  begin: number,
  steps: RegisterSteps,
  call: Int32Array,
  returned: Int32Array,
): number[] {
  const readers = Map.groupBy(
    Array.from(groups.of.keys()).filter((i) => steps.kind[i] === READ && groups.of[i] !== -1),
    (i) => groups.of[i],
  );
  let last = -1;
  for (let c = begin; c >= 0; c = groups.next.length > 0 ? groups.next[c] : -1) {
    const w = groups.writer[c];
    const reads = readers.get(c) ?? [];
    for (const op of w === INITIAL ? reads : [w, ...reads]) {
      if (
        last >= 0 &&
        returned[op] < call[last] &&
        (op === w || steps.kind[last] !== READ || groups.of[last] !== c)
      )
        return [last, op];
      if (op === w && (last < 0 || call[op] > call[last])) last = op;
    }
    for (const op of reads) if (last < 0 || call[op] > call[last]) last = op;
  }
  throw new Error(`chain of cluster ${begin} was found out of order, but no two of its operations are`);
}

/**
 * Arranges the blocks of every key in a legal order, where a block consists of the operations on one value, or on a
 * chain of values linked by compare-and-sets. If a key has no such order, it records a violation.
 */
function arrangeBlocks(groups: Clusters, { head, firstReturn, lastCall }: Blocks, at: Positions): Int32Array {
  const { count, key, idle, distinct, violations } = groups;
  const keys = distinct.length;
  const beginsAt = new Int32Array(at.last + 1).fill(-1);
  const sequence = new Int32Array(count);
  let length = 0;
  /**
   * For each key, `current` is the most recent block that must occupy the register for a whole interval (a forward
   * zone), and `end` is where that interval ends. `waiting` lists the blocks that need only a moment (backward zones)
   * and must follow it.
   */
  const end = new Int32Array(keys).fill(-1);
  const current = new Int32Array(keys).fill(-1);
  const waiting: number[][] = [];
  for (let c = 0; c < count; c++) {
    if (idle[c] || head[c] !== c) continue;
    const begin = Math.min(firstReturn[c], lastCall[c]);
    // The initial value always comes first, because the register holds it before the first event.
    if (c < keys && firstReturn[c] < 0) {
      sequence[length++] = c;
      end[c] = lastCall[c];
      current[c] = c;
    } else if (begin >= 0) beginsAt[begin] = c;
  }
  const overlap = (a: number, b: number): ClusterViolation => ({
    kind: 'overlap',
    evidence: () =>
      Array.from(groups.of.keys()).filter((i) => {
        const c = groups.of[i];
        const h = c < 0 ? -1 : head[c];
        return (h === a || h === b) && (at.return[i] === firstReturn[h] || at.call[i] === lastCall[h]);
      }),
  });
  const flush = (k: number): void => {
    const waitingHere = waiting[k];
    if (waitingHere === undefined || waitingHere.length === 0) return;
    for (const c of waitingHere) sequence[length++] = c;
    waitingHere.length = 0;
  };
  for (let p = 0; p <= at.last; p++) {
    const c = beginsAt[p];
    if (c < 0) continue;
    const k = key[c] + 1;
    const isForward = firstReturn[c] < lastCall[c];
    if (p < end[k]) {
      if (isForward || firstReturn[c] < end[k]) {
        if (distinct[k] && !violations.has(k - 1)) violations.set(k - 1, overlap(current[k], c));
        continue;
      }
      (waiting[k] ??= []).push(c);
      continue;
    }
    flush(k);
    sequence[length++] = c;
    if (isForward) {
      end[k] = lastCall[c];
      current[k] = c;
    }
  }
  for (let k = 0; k < keys; k++) flush(k);
  return sequence.subarray(0, length);
}

/**
 * For each linearizable key that is not in `known` yet, adds a legal order of the key's operations. It goes through the
 * values in the order already found, and lists each value's write, followed by its reads in order of invocation.
 */
function addOrders(
  known: Map<number, number[]>,
  { kind, length, history }: RegisterSteps,
  { of, key, writer, next, count, violations, distinct }: Clusters,
  sequence: Int32Array,
): void {
  const orders = new Map<number, number[]>();
  for (let k = -1; k < history.keys.length; k++)
    if (distinct[k + 1] && !violations.has(k) && !known.has(k)) orders.set(k, []);
  if (orders.size === 0) return;
  const { start: reads, members: rows } = grouped(count, (add) => {
    for (let i = 0; i < length; i++) if (kind[i] === READ && of[i] >= 0) add(of[i], i);
  });

  for (const begin of sequence) {
    const order = orders.get(key[begin]);
    if (!order) continue;
    for (let c = begin; c >= 0; c = next.length > 0 ? next[c] : -1) {
      if (writer[c] !== INITIAL) order.push(writer[c]);
      for (let i = reads[c]; i < reads[c + 1]; i++) order.push(rows[i]);
    }
  }
  for (const [k, order] of orders) known.set(k, order);
}
