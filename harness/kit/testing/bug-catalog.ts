import type { GivenOptions } from '../../plan/test-options.ts';

/**
 * A catalog of a protocol's seeded bugs, and of the known flaws that the protocol has even when it is implemented
 * correctly. Each entry gives the smallest trial (test configuration) that reproduces the problem. The catalog also
 * lists trials that the correct protocol must pass. `npm run calibrate` runs them all.
 */
export interface BugCatalog<Bug extends string = string> {
  readonly bugs: Readonly<Record<Bug, Reproduction>>;
  /**
   * The flaws that the protocol has even without a seeded bug, as described in the literature. Each entry gives the
   * violation and the conditions under which it occurs.
   */
  readonly flaws?: Readonly<Record<string, Reproduction & { readonly about: string }>>;
  /** Trials in which the checker must not report a violation. */
  readonly clean: readonly BugTrial[];
}

/**
 * The equivalent of a {@link BugCatalog} for a real product, which has no seeded bugs. Labrys must find a violation in
 * each weak configuration, and the strong configurations must pass. `npm run calibrate -- --products` runs them on real
 * nodes.
 */
export type ProductCatalog = Omit<BugCatalog<never>, 'bugs'>;

/** The options of `labrys test` for a trial, except for the bug, the seed and the runtime. */
export type BugTrial = Omit<GivenOptions, 'bug' | 'seed' | 'runtime'>;

/** The duration of a trial that does not set its own `time`. */
export const TRIAL_TIME = '60s';

export interface Reproduction extends BugTrial {
  readonly workload: string;
  /**
   * The kinds of anomaly that this bug causes. Finding any one of them is enough. The anomaly must be visible to
   * clients, unless it is of a kind that nodes report themselves.
   */
  readonly shows: readonly string[];
}

/** The kinds of anomaly that the checker reports for a register, set or queue that is not linearizable. */
export const NOT_LINEARIZABLE = [
  'stale read',
  'lost write',
  'lost update',
  'aborted read',
  'read from the future',
  'not linearizable',
] as const;
