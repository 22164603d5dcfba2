import type { Evidence } from '../../harness/fault.ts';

/**
 * Wraps a heal function so that it can be called repeatedly and concurrently. The function runs once, and runs again
 * only if it failed.
 */
export function once(heal: () => Promise<Evidence>): () => Promise<Evidence> {
  let healed: Promise<Evidence> | undefined;
  return () => {
    healed ??= heal().catch((error: unknown) => {
      healed = undefined;
      throw error;
    });
    return healed;
  };
}

/**
 * Returns a result for `inject` to use when the fault did nothing. The fault is then recorded as skipped, with the
 * given reason.
 *
 * @param disturbed the names of the nodes on which the fault acted before it gave up. The attempt can explain their
 * errors.
 */
export function nothing(
  reason: string,
  disturbed: readonly string[] = [],
): {
  readonly what: string;
  readonly nodes: readonly string[];
  readonly evidence: Evidence;
  heal(): Promise<void>;
} {
  return {
    what: 'nothing',
    nodes: disturbed,
    evidence: { outcome: 'skipped', reason },
    heal: async () => {},
  };
}
