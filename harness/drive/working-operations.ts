/** The outcomes of one kind of operation at one node. Times are in nanoseconds. */
interface Outcomes {
  /** The times at which the first and the last success before the first fault were invoked. */
  beforeFaults?: { readonly first: number; last: number };
  /** The time at which the latest success was invoked. */
  lastSuccess: number;
  /** The time at which the latest failure was invoked. */
  lastFailure: number;
  /** The time at which the latest failure ended. */
  failedAt: number;
  /** The number of failures since the latest success. */
  failures: number;
  error?: string | undefined;
  /** Whether any failure was an error, as opposed to a refusal. */
  hasErred?: true;
}

/** The name under which opening a client is tracked like an operation. */
export const CONNECT = 'connect';

/** An operation has stopped working if it has failed this many times in a row, over at least this time. */
const STOPPED = { failures: 10, ns: 1e9 };

/** A kind of operation that does not work as well as it did before the faults. */
export interface BrokenOperation {
  readonly name: string;
  /** The nodes at which it has been failing. */
  readonly nodes: readonly string[];
  /**
   * The number of nodes at which it worked at the same time before the faults, or 1 if that is more. It is 0 if it has
   * never worked.
   */
  readonly workedAt: number;
  /** The number of failures at these nodes since each node's latest success. */
  readonly failures: number;
  /** The time at which the latest failure ended, in nanoseconds. */
  readonly failedAt: number;
  readonly error: string | undefined;
}

/**
 * Tracks which kinds of operation work at which nodes, in order to tell whether everything works again after the
 * faults. Roles may move from one node to another, so an operation has to work at as many nodes as before, but not at
 * the same ones.
 */
export class WorkingOperations {
  /** The outcomes, by the name of the operation and then by the node to which the client was connected. */
  readonly #outcomes = new Map<string, Map<string, Outcomes>>();
  /** For each kind of operation, the number of failures since it last succeeded at any node. */
  readonly #failuresInRow = new Map<string, number>();
  /**
   * The latest error that was not a refusal: when its operation was invoked and ended, how many have succeeded since,
   * and its message.
   */
  readonly lastError = { invokedAt: -Infinity, endedAt: -Infinity, successesSince: 0, message: '' };

  succeeded(name: string, node: string, invokedAt: number, hadFaults: boolean): void {
    const outcomes = this.#at(name, node);
    outcomes.lastSuccess = Math.max(outcomes.lastSuccess, invokedAt);
    outcomes.failures = 0;
    this.#failuresInRow.delete(name);
    this.lastError.successesSince++;
    if (!hadFaults) (outcomes.beforeFaults ??= { first: invokedAt, last: invokedAt }).last = invokedAt;
  }

  /** @param isNormal Whether a healthy system may fail in this way, for example by refusing the operation. */
  failed(name: string, node: string, invokedAt: number, now: number, error: string, isNormal: boolean): void {
    const outcomes = this.#at(name, node);
    if (!isNormal) {
      outcomes.hasErred = true;
      if (invokedAt >= this.lastError.invokedAt)
        Object.assign(this.lastError, { invokedAt, endedAt: now, successesSince: 0, message: error });
    }
    outcomes.lastFailure = Math.max(outcomes.lastFailure, invokedAt);
    outcomes.failedAt = now;
    outcomes.failures++;
    // Clients that are connected do not connect again, so the failures of a single client would look like a series.
    if (name !== CONNECT) this.#failuresInRow.set(name, (this.#failuresInRow.get(name) ?? 0) + 1);
    outcomes.error = error;
  }

  /**
   * Returns the operations that work at too few nodes, except those that have only ever been refused. An operation
   * works at a node if it has succeeded there since `healedAt`, or has not failed since its last success. An operation
   * that has lately only failed, at every node, is broken even if it has succeeded since `healedAt`.
   */
  broken(healedAt: number): BrokenOperation[] {
    return [...this.#outcomes].flatMap(([name, byNode]) => {
      const all = [...byNode.values()];
      const hasWorked = all.some(({ lastSuccess }) => lastSuccess > -Infinity);
      if (!hasWorked && !all.some(({ hasErred }) => hasErred)) return [];
      const spans = all.flatMap(({ beforeFaults }) => beforeFaults ?? []);
      const workedAt = Math.max(
        1,
        ...spans.map(
          (one) => spans.filter(({ first, last }) => first <= one.first && one.first <= last).length,
        ),
      );
      const lastAnywhere = Math.max(...all.map(({ lastSuccess }) => lastSuccess));
      const hasStopped =
        (this.#failuresInRow.get(name) ?? 0) >= STOPPED.failures &&
        all.some(({ failedAt }) => failedAt > lastAnywhere + STOPPED.ns);
      const since = hasStopped ? Infinity : healedAt;
      const failing = [...byNode].filter(
        ([, { lastSuccess, lastFailure }]) => lastSuccess < since && lastSuccess < lastFailure,
      );
      const [latest] = failing.map(([, one]) => one).toSorted((a, b) => b.failedAt - a.failedAt);
      if (latest === undefined || all.length - failing.length >= workedAt) return [];
      return {
        name,
        nodes: failing.map(([node]) => node).toSorted(),
        workedAt: hasWorked ? workedAt : 0,
        failures: failing.reduce((sum, [, { failures }]) => sum + failures, 0),
        failedAt: latest.failedAt,
        error: latest.error,
      };
    });
  }

  /** Returns the number of failures since each node's latest success, for all operations but the given ones. */
  failuresExcept(names: readonly string[]): number {
    return [...this.#outcomes]
      .flatMap(([name, byNode]) => (names.includes(name) ? [] : [...byNode.values()]))
      .reduce((sum, { failures }) => sum + failures, 0);
  }

  #at(name: string, node: string): Outcomes {
    let byNode = this.#outcomes.get(name);
    if (byNode === undefined) this.#outcomes.set(name, (byNode = new Map()));
    let outcomes = byNode.get(node);
    if (outcomes === undefined)
      byNode.set(
        node,
        (outcomes = { lastSuccess: -Infinity, lastFailure: -Infinity, failedAt: -Infinity, failures: 0 }),
      );
    return outcomes;
  }
}
