import { availableMemory } from './available-memory.ts';
import type { CheckContext, Checker, Verdict } from './checker.ts';
import { descriptionOf } from './define-checker.ts';
import { describeAnomaly } from './describe-anomaly.ts';
import type { AnyHistory, History } from './history.ts';
import { historyOf } from './history/tabulate.ts';
import { checkers } from './named-checkers.ts';
import { withNullForNothing } from './unlike-written.ts';
import { verdictFrom } from './verdict-from.ts';

/** The time and memory limits of a check. A search that reaches a limit returns the verdict `unknown`. */
export interface CheckOptions extends Partial<Omit<CheckContext, 'deadline'>> {
  /** The time limit of the check, in seconds. The default is 60. */
  readonly seconds?: number;
  /**
   * This member makes it a type error to pass a {@link CheckContext} as options, because its deadline would be ignored.
   */
  readonly deadline?: never;
}

/**
 * Checks a history, as in `await check(events, linearizable(register))`.
 *
 * The verdict refers to operations by their ids, which number the invocations from 0. It is `unknown` if no operation
 * could have revealed a violation, or if a response has an unexpected shape. If an event is malformed, the promise
 * rejects with an `Error` that identifies the first such event.
 */
export async function check(events: AnyHistory, checker: Checker, options?: CheckOptions): Promise<Verdict> {
  const history = historyOf(events);
  if (typeof checker?.check !== 'function')
    throw new TypeError('the second argument must be a checker, such as linearizable(model) or causal()');
  const verdict = await checker.check(historyFor(checker, history), contextOf(options));
  if (verdict.valid !== true || (history.length > 0 && checker.couldRefute?.(history) !== false))
    return verdict;
  const reason =
    history.length > 0
      ? 'no successful operation read anything, so no violation could be observed; add reads of the written data'
      : 'the history contains no operations';
  return verdictFrom(verdict.checker, { reason, facts: verdict.facts });
}

/**
 * Returns the history in the form that a checker expects. The built-in checkers understand a string such as `empty` as
 * a missing value. Custom checkers get the history unchanged, because their expectations are not known.
 */
function historyFor(checker: Checker, history: History): History {
  const { id, initial } = descriptionOf(checker);
  const isBuiltIn = checker.description !== undefined && checkers.has(id);
  return isBuiltIn && initial === undefined ? withNullForNothing(history) : history;
}

/**
 * Runs {@link check} as a test assertion, and rejects unless the verdict is `true`. The error's message explains the
 * first anomaly and lists its operations, or says why the verdict is `unknown`. The error's `cause` is the verdict.
 */
export async function assertValid(
  events: AnyHistory,
  checker: Checker,
  options?: CheckOptions,
): Promise<void> {
  const history = historyOf(events);
  const verdict = await check(history, checker, options);
  if (verdict.valid === true) return;
  const [anomaly] = verdict.anomalies;
  const message =
    verdict.valid === false
      ? (anomaly && describeAnomaly(anomaly, history).trim()) || `${verdict.checker} is violated`
      : `${verdict.checker} is undecided: ${verdict.reason}`;
  throw new Error(message, { cause: verdict });
}

/**
 * Converts options into a context, applying the defaults. The default memory limit is a quarter of the available
 * memory, but at least 2 GB.
 */
export function contextOf({
  seconds = 60,
  now = () => performance.now(),
  memoryBytes = Math.max(2e9, (availableMemory() ?? 0) / 4),
  ...others
}: CheckOptions = {}): CheckContext {
  return { ...others, deadline: now() + 1000 * seconds, now, memoryBytes };
}

/**
 * Converts a context back into options for another check. That check has the same limits, except that its time limit is
 * the time remaining until the deadline.
 */
export function remaining({ deadline, ...limits }: CheckContext): CheckOptions {
  return { ...limits, seconds: (deadline - limits.now()) / 1000 };
}
