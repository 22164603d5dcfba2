/**
 * # Counters under sequential consistency
 *
 * Sequential consistency forbids more than the session guarantees do. For example, all sessions must see the additions
 * in the same order:
 *
 * ```
 *  A  add 1        C  read → 1
 *  B  add 2        D  read → 2        each read alone is legal
 * ```
 *
 * Additions commute, so the sums depend only on how far each session has progressed. The search explores these
 * combinations of positions depth-first. It is exponential in the number of sessions, and gives up after a fixed number
 * of combinations.
 */
import type { Anomaly } from '../checker.ts';
import { decimalSum } from '../decimal-sum.ts';
import type { Key, Operation } from '../history.ts';
import { amountOf, valueReturned } from '../linearizable/models/counter.ts';
import type { Budget } from '../tools/budget.ts';
import { minimise } from '../tools/minimise.ts';

/** Histories with more operations than this are not searched. */
const MAX_OPERATIONS = 200;
const MAX_POSITIONS = 20_000;

/**
 * Looks for counter operations that no interleaving of their sessions can explain. It searches each counter separately,
 * and then all counters together.
 */
export function sumsWithoutInterleaving(
  operations: readonly Operation[],
  budget: Budget,
): Anomaly | undefined {
  const all = operations.filter(({ f, outcome }) => outcome === 'ok' || (outcome === 'info' && f !== 'read'));
  const counters = [...Map.groupBy(all, ({ key }) => key).values()];
  const isRefuted = (some: readonly Operation[]): boolean =>
    some.length <= MAX_OPERATIONS && !mayHaveInterleaving(some, budget);
  const part = [...counters, ...(counters.length > 1 ? [all] : [])].find(isRefuted);
  if (!part) return undefined;
  /**
   * Given operations that returned a counter's value, returns them together with all the additions to the same
   * counters.
   */
  const withAdditions = (reads: readonly Operation[]): Operation[] =>
    part.filter(
      (each) => reads.includes(each) || (each.f !== 'read' && reads.some(({ key }) => key === each.key)),
    );
  const { members } = minimise(
    part.filter((each) => valueReturned(each) !== undefined),
    (reads) => (isRefuted(withAdditions(reads)) ? reads : undefined),
    () => budget.isOver(),
  );
  const shown = withAdditions(members);
  const sums = shown.flatMap((each) => {
    const sum = valueReturned(each);
    return sum === undefined ? [] : `session ${each.session} got ${sum} from ${each.key ?? 'the counter'}`;
  });
  return {
    kind: 'not sequential',
    operations: shown.map(({ id }) => id),
    explanation: `No order of the additions that preserves the order within each session explains these sums: ${sums.join('; ')}.`,
  };
}

/**
 * Returns false only if it is certain that no interleaving explains the operations. An addition with an unknown outcome
 * may take effect at any time, or never.
 */
function mayHaveInterleaving(operations: readonly Operation[], budget: Budget): boolean {
  const sessions = [
    ...Map.groupBy(operations, (each) => (each.outcome === 'ok' ? each.session : each)).values(),
  ];
  const positions = sessions.map(() => 0);
  const sums = new Map<Key | undefined, number>();
  const visited = new Set<string>();
  const search = (left: number): boolean => {
    if (left === 0 || visited.size === MAX_POSITIONS) return true;
    if (visited.size === visited.add(positions.join()).size) return false;
    budget.step(sessions.length);
    const moves = sessions.flatMap((session, s) => {
      const next = session.at(positions[s]);
      if (!next) return [];
      const [before, returned] = [sums.get(next.key) ?? 0, valueReturned(next)];
      const after = decimalSum(before + amountOf(next.f, next.input));
      return returned === undefined || decimalSum(returned) === after ? { s, next, before, after } : [];
    });
    // If a read is legal now, apply it without trying other moves first, because it changes nothing.
    const read = moves.find(({ next }) => next.f === 'read');
    return (read ? [read] : moves.sort((a, b) => a.next.call - b.next.call)).some(
      ({ s, next, before, after }) => {
        positions[s]++;
        sums.set(next.key, after);
        const isFound = search(left - Number(next.outcome === 'ok'));
        positions[s]--;
        sums.set(next.key, before);
        return isFound;
      },
    );
  };
  return search(operations.filter(({ outcome }) => outcome === 'ok').length);
}
