/**
 * # Counters under the session guarantees
 *
 * A read of a counter returns the sum of the additions that its node has received. The sum does not identify those
 * additions, but it often reveals some of them. For example, if the additions so far are 1, 2 and 10, a sum of 11
 * cannot be reached without the 10. The session guarantees then imply other additions that the node must have, and
 * these place bounds on the sum:
 *
 * ```
 *   the known increases and all decreases so far  ≤  the sum  ≤  all increases so far and the known decreases
 * ```
 *
 * A reported violation is always real. A pass does not prove that some choice of additions explains all the reads,
 * because deciding that is at least as hard as the subset sum problem.
 */
import type { Anomaly } from '../checker.ts';
import { decimalSum } from '../decimal-sum.ts';
import type { Key, Operation } from '../history.ts';
import { amountOf, valueReturned } from '../linearizable/models/counter.ts';
import { joinNames } from '../phrases.ts';
import { firstWhere } from '../tools/binary-search.ts';
import type { Budget } from '../tools/budget.ts';
import type { WrongReads } from './future-reads.ts';
import { hasDependencies, REQUIREMENTS, type SessionGuarantee } from './guarantees.ts';

/** An access to a counter, which is either an addition that may have taken effect or a successful read. */
interface Access {
  readonly operation: Operation;
  /** The index of the counter that is accessed. */
  readonly counter: number;
  /** The previous successful access in the same session, and the previous successful addition in that session. */
  readonly previous: Access | undefined;
  readonly previousAddition: Access | undefined;
  /** The amount that this operation adds to the counter, or 0 if it is a read. */
  readonly amount: number;
  /**
   * `found` is the counter value that a read returned, and `sum` says which additions that value must include. Both
   * fields are set only for reads.
   */
  readonly found?: number;
  sum?: Sum;
}

/** What can be deduced from the result of a single counter read, without assuming any session guarantee. */
interface Sum {
  readonly value: number;
  /**
   * `increases` is the total of the positive additions, and `decreases` is the total of the negative ones. Both include
   * every addition that the read may have seen.
   */
  readonly increases: number;
  readonly decreases: number;
  /** The additions that the read must include, because its value cannot be reached without them. */
  readonly included: readonly Access[];
  /**
   * Additions that the read must have seen, assuming that each session's additions arrive in order. An addition is
   * listed if the read's value cannot be reached without either that addition or a later one from the same session.
   */
  readonly includedInOrder: readonly Access[];
  readonly isPossible: boolean;
}

/**
 * The number of most recent additions that are examined individually for each read. Older additions contribute only to
 * the totals.
 */
const EXAMINED = 128;
/** The maximum number of additions that are shown in an anomaly. */
const SHOWN = 6;

const isBelow = (a: number, b: number): boolean => a < b && decimalSum(a) < decimalSum(b);

/** The counter operations of a history, preprocessed so that several session guarantees can be checked against them. */
export class Counters {
  readonly reads: number;
  /**
   * How many reads provably include an addition from another session. Only these reads can violate monotonic writes or
   * writes follow reads.
   */
  readonly revealing: number;
  readonly #sessions: readonly (readonly Access[])[];
  readonly #counters: number;

  /**
   * `operations` must be in order of invocation. If `hasClock` is false, a read may include additions that appear to
   * have begun after it.
   */
  constructor(operations: readonly Operation[], hasClock: boolean) {
    const keys = new Map<Key | undefined, number>();
    const last = new Map<number, Pick<Access, 'previous' | 'previousAddition'>>();
    const all: Access[] = [];
    for (const operation of operations) {
      const { f, key, input, outcome, session } = operation;
      if (outcome === 'fail' || (f === 'read' && outcome !== 'ok')) continue;
      if (!keys.has(key)) keys.set(key, keys.size);
      const counter = keys.get(key) as number;
      const [amount, returned] = [amountOf(f, input), valueReturned(operation)];
      // An increment that returns the new value is treated as an addition followed by a read.
      const steps = [
        ...(f === 'read' ? [] : [{ amount }]),
        ...(returned === undefined ? [] : [{ amount: 0, found: returned }]),
      ];
      for (const step of steps) {
        const { previous, previousAddition } = last.get(session) ?? {};
        const access = { operation, counter, previous, previousAddition, ...step };
        all.push(access);
        if (outcome === 'ok')
          last.set(session, {
            previous: access,
            previousAddition: 'found' in step ? previousAddition : access,
          });
      }
    }
    for (const accesses of Map.groupBy(all, ({ counter }) => counter).values()) addSums(accesses, hasClock);
    const reads = all.filter(({ sum }) => sum);
    this.reads = reads.length;
    this.revealing = reads.filter(({ sum, operation }) =>
      [...(sum?.included ?? []), ...(sum?.includedInOrder ?? [])].some(
        (addition) => addition.operation.session !== operation.session,
      ),
    ).length;
    this.#sessions = [...Map.groupBy(all, ({ operation }) => operation.session).values()];
    this.#counters = keys.size;
  }

  /**
   * Finds the reads whose result cannot be produced by any choice of additions. These reads are wrong under every
   * guarantee.
   */
  impossibleReads(): WrongReads {
    const reads = this.#sessions.flat().filter(({ sum }) => sum?.isPossible === false);
    const examples = reads.slice(0, 1).map(({ operation, sum }): Anomaly => {
      const { value, increases, decreases } = sum as Sum;
      const range = `from ${decimalSum(decreases)} to ${decimalSum(increases)}`;
      return {
        kind: 'impossible sum',
        ...(operation.key !== undefined && { key: operation.key }),
        operations: [operation.id],
        impossible: operation.id,
        explanation: `${readPhrase(operation, value)}, but no combination of the additions that had begun by then gives that sum${isBelow(increases, value) || isBelow(value, decreases) ? `: they allow only the values ${range}` : ''}.`,
      };
    });
    return { count: reads.length, examples };
  }

  /**
   * Finds the reads that violate the given combination of guarantees. The time for each session is linear in the number
   * of additions that it must know about.
   */
  violations(guarantees: readonly SessionGuarantee[], budget: Budget): WrongReads {
    const isByNode = hasDependencies(guarantees) && !guarantees.includes('monotonic reads');
    const examples: Anomaly[] = [];
    let count = 0;
    for (const accesses of this.#sessions) {
      const placeOf = ({ operation }: Access): unknown => (isByNode ? operation.node : undefined);
      for (const place of new Set(accesses.filter(({ sum }) => sum).map(placeOf))) {
        const view = new View(guarantees, this.#counters, budget);
        for (const access of accesses) {
          if (!access.sum) view.add(access);
          const explain = access.sum && placeOf(access) === place ? view.read(access, access.sum) : undefined;
          if (explain && ++count === 1) examples.push(explain());
        }
      }
    }
    return { count, examples };
  }
}

/** Computes the {@link Sum} for each read of one counter. */
function addSums(accesses: readonly Access[], hasClock: boolean): void {
  const additions = accesses.filter(({ amount }) => amount !== 0);
  const [increases, decreases] = [[0], [0]];
  for (const [i, { amount }] of additions.entries()) {
    increases.push(increases[i] + Math.max(amount, 0));
    decreases.push(decreases[i] + Math.min(amount, 0));
  }
  for (const read of accesses) {
    const end = read.operation.return;
    if (read.found === undefined) continue;
    const begun = firstWhere(0, additions.length, (i) => hasClock && additions[i].operation.call > end);
    const latest = additions.slice(Math.max(0, begun - EXAMINED), begun);
    read.sum = sumOf(read.found, increases[begun], decreases[begun], latest);
  }
}

function sumOf(value: number, increases: number, decreases: number, latest: readonly Access[]): Sum {
  // `below` is the highest possible sum minus the value that was read, and `above` is that value minus the lowest
  // possible sum. Both shrink as additions are found to be definitely included in the value or definitely excluded.
  let [below, above] = [increases - value, value - decreases];
  const includedInOrder: Access[] = [];
  const later = new Map<number, number>();
  for (const addition of latest.toReversed()) {
    const { session, outcome } = addition.operation;
    const sum = later.get(session) ?? 0;
    if (addition.amount < 0 || outcome !== 'ok' || sum === Infinity) continue;
    const isNeeded = isBelow(below, sum + addition.amount);
    later.set(session, isNeeded ? Infinity : sum + addition.amount);
    if (isNeeded) includedInOrder.push(addition);
  }
  const included: Access[] = [];
  for (const addition of latest.toSorted((a, b) => Math.abs(b.amount) - Math.abs(a.amount))) {
    const size = Math.abs(addition.amount);
    // Including an increase and excluding a decrease have the same effect: both raise the value above the lowest
    // possible sum.
    const isHigh = isBelow(below, size);
    if (isHigh) above -= size;
    else if (isBelow(above, size)) below -= size;
    else break;
    if (isHigh === addition.amount > 0) included.push(addition);
  }
  const isPossible = !isBelow(below, 0) && !isBelow(above, 0);
  return { value, increases, decreases, included, includedInOrder, isPossible };
}

/** Follows one session from read to read, and tracks the additions that its reads must include. */
class View {
  readonly #guarantees: readonly SessionGuarantee[];
  readonly #budget: Budget;
  readonly #known = new Set<Access>();
  /**
   * These two sets prevent repeated work. An addition is in `#expanded` once all of its dependencies have been marked
   * as known to the session. An operation is in `#followed` once its session's reads have been processed up to that
   * operation.
   */
  readonly #expanded = new Set<Access>();
  readonly #followed = new Set<Access>();
  /**
   * For each counter, the sum of the positive additions and the sum of the negative additions. Only the additions that
   * the session must have seen are counted.
   */
  readonly #increases: Float64Array;
  readonly #decreases: Float64Array;
  /**
   * For each counter, the session's last read of it. `own` is the amount that the session itself has added since then.
   */
  readonly #lastReads = new Map<number, { readonly read: Access; own: number; readonly known: Totals }>();

  constructor(guarantees: readonly SessionGuarantee[], counters: number, budget: Budget) {
    this.#guarantees = guarantees;
    this.#budget = budget;
    this.#increases = new Float64Array(counters);
    this.#decreases = new Float64Array(counters);
  }

  /** Records that the session has made an addition. */
  add(addition: Access): void {
    if (!this.#guarantees.includes('read your writes') || addition.operation.outcome !== 'ok') return;
    this.#know(addition);
    this.#expand([addition]);
    const last = this.#lastReads.get(addition.counter);
    if (last && last.read.operation.return < addition.operation.call) last.own += addition.amount;
  }

  /**
   * Records that the session has read a counter. If the result is outside the bounds that the guarantees imply, it
   * returns a function that builds the anomaly.
   */
  read(read: Access, sum: Sum): (() => Anomaly) | undefined {
    const { counter } = read;
    const remembers = this.#guarantees.includes('monotonic reads');
    const shown = this.#shownBy(sum);
    this.#expand([...shown]);
    if (remembers) for (const addition of shown) this.#know(addition);
    const further = [...new Set(shown)].filter((addition) => !this.#known.has(addition));
    const known = further.reduce(withAddition, [this.#increases[counter], this.#decreases[counter]]);
    let [least, most] = [known[0] + sum.decreases, known[1] + sum.increases];
    const last = this.#lastReads.get(counter);
    if (last) {
      // Narrow the bounds by using the session's previous read. An addition that was already included in that read
      // cannot change the counter again, so only the other additions can account for a difference between the two
      // reads.
      const from = (last.read.sum as Sum).value + last.own;
      least = Math.max(least, from + sum.decreases - last.known[1]);
      most = Math.min(most, from + sum.increases - last.known[0]);
    }
    if (remembers) this.#lastReads.set(counter, { read, own: 0, known });
    const isLow = isBelow(sum.value, least);
    if (!isLow && !isBelow(most, sum.value)) return undefined;
    const bound = isLow ? `at least ${decimalSum(least)}` : `at most ${decimalSum(most)}`;
    return () => this.#anomaly(read, bound, [...this.#known, ...further], last?.read);
  }

  #shownBy({ included, includedInOrder }: Sum): readonly Access[] {
    return this.#guarantees.includes('monotonic writes') ? [...included, ...includedInOrder] : included;
  }

  #know(addition: Access): void {
    if (this.#known.has(addition)) return;
    this.#known.add(addition);
    (addition.amount > 0 ? this.#increases : this.#decreases)[addition.counter] += addition.amount;
  }

  /**
   * Records that the session must also have seen every addition on which the `pending` additions depend, directly or
   * indirectly.
   */
  #expand(pending: Access[]): void {
    const followsWrites = this.#guarantees.includes('monotonic writes');
    const followsReads = this.#guarantees.includes('writes follow reads');
    const reach = (addition: Access): void => {
      this.#know(addition);
      pending.push(addition);
    };
    for (let addition = pending.pop(); addition; addition = pending.pop()) {
      this.#budget.step(1);
      if (this.#expanded.has(addition)) continue;
      this.#expanded.add(addition);
      if (followsWrites && addition.previousAddition) reach(addition.previousAddition);
      let before = followsReads ? addition.previous : undefined;
      for (; before && !this.#followed.has(before); before = before.previous) {
        this.#followed.add(before);
        if (before.sum) this.#shownBy(before.sum).forEach(reach);
      }
    }
  }

  #anomaly(read: Access, bound: string, known: readonly Access[], last: Access | undefined): Anomaly {
    const { operation, sum, counter } = read;
    const additions = known.filter((each) => each.counter === counter).slice(-SHOWN);
    const ids = [...additions, ...(last ? [last] : []), read].map((each) => each.operation.id);
    const [first, ...others] = this.#guarantees;
    const earlier = last ? `it had already read ${(last.sum as Sum).value} there, and ` : '';
    const summary = `${readPhrase(operation, (sum as Sum).value)}, although ${earlier}the additions that it must have seen sum to ${bound}.`;
    const rule =
      others.length === 0
        ? REQUIREMENTS[first]
        : `The store must have violated at least one of ${joinNames(this.#guarantees.map((each) => `“${each}”`))}.`;
    return {
      kind: 'missed addition',
      ...(operation.key !== undefined && { key: operation.key }),
      operations: [...new Set(ids)].toSorted((a, b) => a - b),
      impossible: operation.id,
      summary,
      explanation: `${summary} ${rule}`,
    };
  }
}

/** The total of the increases and the total of the decreases in a set of additions. */
type Totals = readonly [increases: number, decreases: number];

function withAddition([increases, decreases]: Totals, { amount }: Access): Totals {
  return amount > 0 ? [increases + amount, decreases] : [increases, decreases + amount];
}

function readPhrase({ session, key }: Operation, value: number): string {
  return `Session ${session} read ${value} from ${key ?? 'the counter'}`;
}
