import { illegal, type Judgement } from '../judgement.ts';
import { NONE, rowsOf, withTakes, type Elements } from './elements.ts';
import { NEVER } from '../../history/table.ts';

/** The result of checking a container's history under one assumption about which operation removed which element. */
export interface Attempt {
  /**
   * The violations that this attempt found, each a group of operations that is illegal on its own. The list may be
   * incomplete, and is empty if there is a legal order.
   */
  readonly violations: readonly (() => Group)[];
  /**
   * The elements that must be removed earlier than this attempt assumed, because otherwise no order is legal. `by` is
   * the new deadline, encoded as in {@link Deadlines}.
   */
  readonly tightened: readonly { readonly element: number; readonly by: number }[];
  order(): readonly number[];
  /**
   * Returns a deadline for each element that no operation is known to have removed. The deadline is the time by which
   * the element must have left the container. All operations are assumed to take effect as early as possible.
   */
  deadlines(): Deadlines;
}

/** Checks a history. `open` marks the elements whose takes are only assumed, and may be required to happen earlier. */
type Attempter = (elements: Elements, open?: Uint8Array) => Attempt;

/**
 * A group of container operations. It consists of the insertions and removals of `elements`, plus the removals in
 * `rows`, which found the container empty.
 */
export interface Group {
  readonly elements: readonly number[];
  readonly rows: readonly number[];
}

export interface Deadlines {
  /**
   * The time by which each element must have been removed, or `Infinity` if it has no deadline. The event at position
   * `p` has the time `2p`, and the interval between it and the next event has the time `2p + 1`.
   */
  readonly by: Float64Array;
  /** Returns the operations that impose the deadline on an element. */
  reason(element: number): Group;
}

/**
 * The maximum number of attempts to determine which elements were removed by the operations with an unknown outcome.
 */
const ATTEMPTS_MAX = 40;

/** The maximum number of cases to try, multiplied by the number of operations in the history. */
const CASE_OPERATIONS_MAX = 200_000;

/**
 * The maximum number of violations that are examined for each assumption about which operation removed which element.
 */
const VIOLATIONS_MAX = 100;

/**
 * # Takes with an unknown outcome
 *
 * Each take with an unknown outcome may have removed any remaining element after its invocation, or no element at all.
 * Finding the right assignment is hard, so this function bounds the answer from both sides:
 *
 * - Taking an element out earlier never hurts. If the history is illegal even when the earliest of these takes removes
 *   all remaining elements, it is therefore illegal under every assignment.
 * - The deadlines by which elements must be gone in that best case also apply in every other case. If at some moment
 *   there are fewer available takes than elements that must be gone, the history is illegal.
 * - Otherwise the earliest takes are assigned to the earliest deadlines. If the result is legal, so is the history. If
 *   not, the conflicting elements get earlier deadlines and the assignment is repeated, up to 40 times.
 *
 * If this yields no answer, the function tries each element that the earliest of these takes may have removed, and
 * bounds each case in the same way. If there are too many cases, another algorithm must decide.
 */
export function judgeWithUnknownTakes(elements: Elements, attempt: Attempter): Judgement {
  const { history } = elements;
  let casesLeft = CASE_OPERATIONS_MAX / history.length;
  const decide = (assumed: Elements): Judgement => {
    const bounded = judgeByBounds(assumed, attempt);
    if (bounded.valid !== 'inapplicable') return bounded;
    for (const one of casesOfFirstTake(assumed)) {
      if (--casesLeft < 0) return bounded;
      const judged = decide(one);
      if (judged.valid === true) return judged;
      if (judged.valid !== false) return bounded;
    }
    return illegal(() => history.call.keys());
  };
  return decide(elements);
}

/** Yields the history under each assumption about the earliest take with an unknown outcome, including no effect. */
function* casesOfFirstTake(elements: Elements): Generator<Elements> {
  const [row] = elements.unknownTakes;
  const others = { ...elements, unknownTakes: elements.unknownTakes.subarray(1) };
  for (const [element, take] of elements.take.entries())
    if (take === NONE) yield withTakes(others, [{ element, row }]);
  yield others;
}

/** Applies the three steps that {@link judgeWithUnknownTakes} lists, without distinguishing cases. */
function judgeByBounds(elements: Elements, attempt: Attempter): Judgement {
  const { unknownTakes, take, at } = elements;
  const remaining = Array.from(take.keys()).filter((e) => take[e] === NONE);
  const first = unknownTakes[0];
  if (first === undefined || remaining.length === 0) {
    const { violations, order } = attempt(elements);
    return violations.length > 0 ? smallestViolation(elements, violations) : { valid: true, order };
  }
  const best = attempt(
    withTakes(
      elements,
      remaining.map((element) => ({ element, row: first })),
    ),
  );
  if (best.violations.length > 0) return smallestViolation(elements, best.violations);
  const open = Uint8Array.from(take, (row) => (row === NONE ? 1 : 0));
  const { by, reason } = best.deadlines();
  for (let tries = 0; tries < ATTEMPTS_MAX; tries++) {
    const { pairs, late } = assignTakes(elements, by);
    if (late && tries === 0) return smallestViolation(elements, [() => withReasons(late, reason)]);
    if (late) break;
    const completed = withTakes(elements, pairs);
    const found = attempt(completed, open);
    if (found.violations.length === 0 && found.tightened.length === 0)
      return { valid: true, order: found.order };
    for (const { element, by: earlier } of found.tightened) by[element] = Math.min(by[element], earlier);
    for (const group of found.violations.slice(0, VIOLATIONS_MAX)) tighten(group(), elements, completed, by);
  }
  return {
    valid: 'inapplicable',
    reason: `it is unknown which of ${remaining.length} elements were taken by ${unknownTakes.length} takes with an unknown outcome`,
  };

  function tighten(group: Group, before: Elements, completed: Elements, by: Float64Array): void {
    const open = group.elements.filter((e) => before.take[e] === NONE);
    const latest = open.toSorted((a, b) => completed.takeFrom[b] - completed.takeFrom[a])[0];
    if (latest === undefined) throw new Error('elements with known takes became illegal');
    const ends = [
      ...group.elements.map((e) => before.takeUntil[e]),
      ...group.rows.map((row) => at.return[row]),
    ].filter((end) => end !== NEVER);
    const end = ends.reduce((last, each) => Math.max(last, each), -Infinity);
    const now = completed.takeFrom[latest];
    by[latest] = Math.min(by[latest], now > end ? 2 * end : 2 * now - 1);
  }
}

/**
 * Assigns an element to each removal (such as a dequeue) with an unknown outcome. Some elements must be gone by a
 * deadline, so the earliest removal is assigned the element with the earliest deadline, and so on. If no removal is
 * available in time for an element, `late` lists that element and all the elements assigned before it.
 */
export function assignTakes(
  { at, take, unknownTakes }: Elements,
  by: Float64Array,
): {
  readonly pairs: readonly { readonly element: number; readonly row: number }[];
  readonly late?: readonly number[];
} {
  const byDeadline = Array.from(by.keys())
    .filter((e) => take[e] === NONE && by[e] !== Infinity)
    .toSorted((a, b) => by[a] - by[b]);
  const pairs: { element: number; row: number }[] = [];
  for (const [i, element] of byDeadline.entries()) {
    const row = unknownTakes[i];
    if (row === undefined || 2 * at.call[row] > by[element])
      return { pairs, late: byDeadline.slice(0, i + 1) };
    pairs.push({ element, row });
  }
  return { pairs };
}

/**
 * Builds the evidence for elements that cannot have been removed in time. It consists of those elements and the
 * operations that required them to be gone.
 */
function withReasons(late: readonly number[], reason: (element: number) => Group): Group {
  const reasons = late.map(reason);
  return {
    elements: [...new Set([...late, ...reasons.flatMap(({ elements }) => elements)])],
    rows: [...new Set(reasons.flatMap(({ rows }) => rows))],
  };
}

/**
 * Reports the smallest of the given violations. If it involves an element that no operation is known to have removed,
 * all removals with an unknown outcome are included, since any of them could have removed that element.
 */
export function smallestViolation(elements: Elements, groups: readonly (() => Group)[]): Judgement {
  return illegal(() => {
    const [smallest] = groups
      .slice(0, VIOLATIONS_MAX)
      .map((group) => group())
      .toSorted((a, b) => a.elements.length - b.elements.length) as [Group];
    const { take, unknownTakes } = elements;
    const open = smallest.elements.some((e) => take[e] === NONE);
    return [...rowsOf(elements, smallest.elements), ...smallest.rows, ...(open ? unknownTakes : [])];
  });
}
