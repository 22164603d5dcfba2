/** Tells apart the different ways in which one property can fail, such as an order charged twice and one never charged. */
import { kindOfError } from '../support/error-kinds.ts';

/** Matches the beginning of the responses that follow the problem in the description of a failed invariant. */
const RESPONSES = /; (?=[A-Z]+ \S+ (?:returned|was redirected)|\S+ in \S+ printed )/;
/** A longer problem that contains JSON is too hard to read for a headline. */
const MAX_WITH_JSON = 60;
const MAX_HEADLINE = 200;

/** Returns what a failed evaluation found wrong, without the responses that it had received. */
export const problemOf = (seen: string): string => seen.split(RESPONSES)[0] ?? '';

/** Returns the {@link problemOf} a failure if it suits a headline, or else an empty string. */
export function headlineOf(seen: string): string {
  const problem = problemOf(seen);
  return problem.length > (/[[{]/.test(problem) ? MAX_WITH_JSON : MAX_HEADLINE) ? '' : problem;
}

/**
 * Returns a string that is the same for failures that differ only in their keys, replicas and numbers. If one number was
 * expected and another was found, the string keeps which of them is larger. If a successful HTTP status was
 * expected and an error status was found, it keeps the error status.
 */
export function kindOfFailure(seen: string): string {
  const problem = problemOf(seen).replace(/^at \S+, /, '');
  const [, left = '', right = ''] = /expected (.*), but got (.*)/.exec(problem) ?? [];
  const [expected, actual] = [left, right].map((text) => (text.match(/-?\d+(\.\d+)?/g) ?? []).map(Number));
  const at = expected?.findIndex((number, i) => number !== actual?.[i]) ?? -1;
  const [wanted, found] = [expected?.[at], actual?.[at]];
  if (wanted === undefined || found === undefined) return kindOfError(problem);
  const isRefusal = [200, 201, 204].includes(wanted) && found >= 400 && found < 600;
  return `${kindOfError(problem)} (${isRefusal ? found : found > wanted ? 'more' : 'less'})`;
}
