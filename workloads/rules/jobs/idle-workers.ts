import type { Disturbance, Operation } from 'knossos-js';

/** A worker counts as idle only if the other workers ran at least this many jobs after the faults. */
const LEAST_OTHER_ATTEMPTS = 30;

/**
 * Returns the workers that ran jobs before `healedAt`, but none of the many jobs afterward. The result is empty if the
 * workers did not share the work before, as when one of them is a standby that takes over only after a fault.
 *
 * @param attempts all attempts, in the order in which they started
 * @param nodes the names of the nodes. A worker whose address has changed is recorded under another name.
 */
export function idleWorkers(
  attempts: readonly Operation[],
  nodes: ReadonlySet<string | undefined>,
  healedAt: number,
  faults: readonly Disturbance[],
): string[] {
  const before = attempts.filter(({ callTime }) => callTime < healedAt).map(({ node }) => node);
  const after = attempts.slice(before.length).map(({ node }) => node);
  if (after.length < LEAST_OTHER_ATTEMPTS || after.some((node) => !nodes.has(node))) return [];
  const idle = [...new Set(before).difference(new Set(after))].filter((node) => nodes.has(node));
  const sharedWork = (worker: string | undefined): boolean => {
    const turns = attempts.filter((_, i) => before[i] === worker && before[i - 1] !== worker);
    // A standby gets a turn only when a fault begins or ends, so look for two turns without such an event in between.
    return turns.some(({ callTime }, i) => {
      const since = turns[i - 1]?.callTime ?? NaN;
      const isBetween = (time: number): boolean => since <= time && time <= callTime;
      return i > 0 && !faults.some(({ from, to }) => isBetween(from) || isBetween(to));
    });
  };
  return idle.length > 0 && [...new Set(before)].some(sharedWork) ? idle.map(String) : [];
}
