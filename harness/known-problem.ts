/**
 * A problem that is already known, such as a documented weakness or a bug that has not been fixed yet. A system lists
 * its own in {@link System.known}, and a project can list more in its configuration.
 *
 * A known problem never changes the verdict of a test. If everything that went wrong in a test is known, Labrys says
 * so, and the test neither ends nor fails a swarm or a nightly run. See docs/how-to/known-problems.md.
 */
export interface KnownProblem {
  /**
   * The signature that Labrys prints for the problem, such as `mykv/set/set-full/lost`, or a list of signatures. In a
   * system's own list, omit the first part, which names the system. A `*` stands for any one part, and a signature that
   * is truncated at a `/` matches all that begin with it. A test without a verdict is matched only by a signature that
   * includes the part `no verdict`. Likewise, a crash needs the part `crash`, and a lack of progress the part `progress`.
   */
  readonly signature: string | readonly string[];
  /** A sentence that says what the problem is. */
  readonly reason: string;
  /** A link to a description of the problem, such as the URL of an issue. */
  readonly issue?: string;
  /** The circumstances in which the problem occurs. In any others, the same signature counts as a new problem. */
  readonly when?: Circumstances;
  /** The last day (in UTC) on which the problem is accepted, such as `2026-12-31`. By default, it never expires. */
  readonly until?: string;
  /**
   * Whether a nightly run fails if none of its tests reproduces the problem. Use it to check that the tests can find a
   * bug. It is allowed only in the configuration.
   */
  readonly required?: boolean;
}

/** The conditions of a {@link KnownProblem}. Each condition must hold, and a list holds if one of its entries does. */
export interface Circumstances {
  /** The versions that the nodes may have reported. `3.4` stands for every version that begins with `3.4.`. */
  readonly versions?: readonly string[];
  /** The values that options of the system may have, as in `{ wait: ['0'] }`. */
  readonly options?: Readonly<Record<string, readonly string[]>>;
  /** The forms of operations that cause the problem. The clients must have been allowed to use one of them. */
  readonly forms?: readonly string[];
  /** The faults that do lasting harm. One of them must have begun before the problem was seen. */
  readonly after?: readonly string[];
  /**
   * The faults around which the problem occurs. One of the operations that show the problem must lie between 1 s before
   * such a fault and 10 s after it. `leader change` stands for any change of leader, together with the faults that led
   * to it.
   */
  readonly during?: readonly string[];
  /** Text that the description of the problem must contain, or the last output of the node that failed. */
  readonly message?: readonly string[];
  /** Text that a node must have printed in one line, after the load began and before the problem was seen. */
  readonly printed?: readonly string[];
}

/** A known problem with a single signature. */
export type KnownEntry = Omit<KnownProblem, 'signature'> & { readonly signature: string };

/** The part of a signature that distinguishes a test without a verdict from a violation. */
export const NO_VERDICT = 'no verdict';

/** The check that reports crashes. Their signatures have a `*` in place of the workload. */
export const CRASH = 'crash';

/** The check that reports a quorum that does not serve. See docs/reference/progress.md. */
export const PROGRESS = 'progress';

/** Returns one entry for each signature of each problem. */
export const entriesOf = (problems: readonly KnownProblem[] = []): readonly KnownEntry[] =>
  problems.flatMap((problem) => [problem.signature].flat().map((signature) => ({ ...problem, signature })));

/** Returns whether an entry had expired at a time, which is given as any text that begins with a date. */
export const hasExpired = ({ until }: Pick<KnownProblem, 'until'>, time: string): boolean =>
  until !== undefined && time.slice(0, 10) > until;

/** Returns whether the signature of an entry matches the signature `found`. See {@link KnownProblem.signature}. */
export function covers({ signature }: Pick<KnownEntry, 'signature'>, found: string): boolean {
  const [wanted, parts] = [partsOf(signature), found.split('/')];
  return wanted.length <= parts.length && startAlike(wanted, parts) && classOf(wanted) === classOf(parts);
}

/** An entry that is as broad as a workload must not hide a test without a verdict, a crash or a lack of progress. */
const classOf = (parts: readonly string[]): string | undefined =>
  [NO_VERDICT, CRASH, PROGRESS].find((part) => parts.includes(part));

/**
 * Removes the leading parts `prefix` from a signature, and returns the rest. The rest is empty if the signature matches
 * every violation with that prefix. Returns undefined if it matches none.
 */
export function withoutPrefix(signature: string, prefix: string): string | undefined {
  const [wanted, parts] = [partsOf(signature), prefix.split('/')];
  return startAlike(wanted, parts) ? wanted.slice(parts.length).join('/') : undefined;
}

/** Returns whether two lists of parts match up to the end of the shorter one. A `*` in `wanted` matches any part. */
const startAlike = (wanted: readonly string[], parts: readonly string[]): boolean =>
  wanted.slice(0, parts.length).every((part, i) => part === '*' || part === parts[i]);

const partsOf = (signature: string): readonly string[] =>
  signature === '' ? [] : signature.replace(/\/$/, '').split('/');
