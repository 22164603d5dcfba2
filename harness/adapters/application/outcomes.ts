/** Decides what one call of an action or an invariant means, from how it ended and from the responses that it got. */
import { inspect, stripVTControlCharacters } from 'node:util';
import { ExpectedError, Inexcusable, NotApplied, RoutineError, Violation } from '../../errors.ts';
import { kindOfError, ROUTINE_STATUSES, soundsLikeMissing } from '../../support/error-kinds.ts';
import { isMistake, isViolation } from '../../support/inspect-error.ts';
import type { Evaluation } from '../../workload.ts';
import type { NamedInvariant } from './definition.ts';
import {
  isRead,
  isRefusal,
  StatusError,
  type Conflict,
  type EndedRequest,
  type Exchanges,
} from './exchanges.ts';
import { quote } from './services.ts';
import type { InvariantContext } from './types.ts';

/** The error of an action that has had no effect, because a service responded with a status such as 404 or 409. */
export class Refused extends NotApplied {}

/** Errors are recognized by their names, because a user's file may import another copy of this package. */
export const isNotApplied = (error: unknown): error is Error =>
  error instanceof Error && error.name === 'NotApplied';

export const isRoutine = (status: number): boolean => ROUTINE_STATUSES.includes(status);

/** Returns whether a function could not parse a response that it had received in full. No fault excuses that. */
const isGarbage = (error: unknown, { lastStatus, mayBeCutOff, failure }: Exchanges): boolean =>
  error instanceof SyntaxError && lastStatus !== undefined && !mayBeCutOff && failure === undefined;

/**
 * Returns whether a function whose requests were all answered has thrown an error of its own about missing or wrong
 * data. Only an assertion is a violation, but no fault excuses such an error.
 */
const hasSeenWrongData = (error: unknown, { lastStatus, lastAnswers, failure }: Exchanges): error is Error =>
  error instanceof Error &&
  failure === undefined &&
  lastStatus !== undefined &&
  (lastStatus === 404 ||
    lastStatus === 410 ||
    isFailedAssertion(error.cause) ||
    (lastStatus === 200 && [error.message, lastAnswers.at(-1) ?? ''].some(soundsLikeMissing))) &&
  !isNotApplied(error) &&
  !isMistake(error);

/** Matches the words with which a successful response, as in GraphQL, or a function says that something is not done. */
const NOT_DONE =
  /\berr(or)?s?\b|fail|unavailable|refused|time(d |-)?out|pending|retry|later|\byet\b|\bready|"(ok|success)": ?false/i;

/**
 * Returns whether a function has thrown a plain error although all of its requests succeeded, and neither the error
 * nor the responses speak of an outage. The function has then found something wrong with the data.
 */
const rejectsData = (error: unknown, exchanges: Exchanges): error is Error =>
  error instanceof Error &&
  error.cause === undefined &&
  !('code' in error) &&
  error.name === 'Error' &&
  exchanges.statuses.size > 0 &&
  exchanges.statuses.values().every((status) => status === 200 || status === 201) &&
  !(exchanges.failure || exchanges.mayBeCutOff || exchanges.hasPolled) &&
  ![error.message, ...exchanges.lastAnswers].some((text) => NOT_DONE.test(text));

const ownError = (cause: Error, { lastAnswers }: Exchanges): Error =>
  new Inexcusable(`it threw “${quote(cause.message)}” when ${lastAnswers.at(-1)}`, { cause });

/**
 * Returns whether an assertion is about something that the function has received, such as a 404 or a price, rather than
 * about a request that has failed.
 */
const isAboutOtherData = (error: unknown, { statuses, ended }: Exchanges): error is AssertionError =>
  isFailedAssertion(error) &&
  (statuses.has(error.actual as number)
    ? !isRoutine(error.actual as number)
    : statuses.size > 0 &&
      error.actual !== null &&
      ended.every(({ status = NaN }) => status < 400 || comparesData(error, status)));

/**
 * Returns whether an assertion compared two values of the same kind, other than a response's status. The action then
 * probably expected the refusal, and found wrong data in its body.
 */
const comparesData = ({ actual, expected }: AssertionError, status: number): boolean =>
  typeof actual === typeof expected &&
  !['boolean', 'undefined'].includes(typeof actual) &&
  !shown(actual).includes(String(status)) &&
  !shareNoField(actual, expected);

/** Returns whether two objects have no field in common, as when an error message replaces the expected data. */
function shareNoField(actual: unknown, expected: unknown): boolean {
  const [got = [], wanted = []] = [actual, expected].map((one) =>
    typeof one === 'object' ? Object.keys(one ?? {}) : [],
  );
  return got.length > 0 && wanted.length > 0 && !got.some((name) => wanted.includes(name));
}

/**
 * Returns whether a check has caught the error of a read, and has then failed an assertion about the status or a value
 * of a later response. The failed read was then probably optional.
 */
function objectsToLaterAnswer(error: unknown, exchanges: Exchanges): error is AssertionError {
  const { ended, failure, failedWrite, statuses } = exchanges;
  const last = ended.at(-1);
  return (
    isFailedAssertion(error) &&
    failure !== undefined &&
    failedWrite === undefined &&
    last !== undefined &&
    statuses.has(last.status ?? 0) &&
    exchanges.conflicts.length === 0 &&
    typeof error.actual === typeof error.expected &&
    contains(last, error.actual)
  );
}

/**
 * Returns whether a function has failed an assertion about a value that it had read before any of its requests failed.
 * The failure cannot have changed that value. An empty expected value may stand in for the data that the function lacks.
 */
function objectsToEarlierAnswer(
  error: unknown,
  { ended, failure, statuses }: Exchanges,
): error is AssertionError {
  if (failure === undefined || !isFailedAssertion(error)) return false;
  const failedAt = ended.findIndex(({ status = 0 }) => !statuses.has(status));
  const source = ended.findLastIndex((one) => contains(one, error.actual));
  return (
    source !== -1 &&
    source < failedAt &&
    !withholdsData(ended[source] as EndedRequest) &&
    typeof error.actual === typeof error.expected &&
    Boolean(error.expected)
  );
}

const beforeFailure = (error: AssertionError): Error =>
  new Inexcusable(`an assertion failed on data from before a failed request: ${describeAssertion(error)}`);

/** Returns whether a number or a word is the status of a response, or occurs in its body. */
const contains = ({ status, message }: EndedRequest, value: unknown): boolean =>
  (typeof value === 'number' || (typeof value === 'string' && value !== '')) &&
  message
    .slice(message.indexOf(` ${status}`))
    .split(/[\s"{}[\],:]+/)
    .includes(String(value));

const unparsable = (cause: unknown, { lastAnswers }: Exchanges): Error =>
  new Inexcusable(`it could not parse the response when ${lastAnswers.at(-1)}`, { cause });

/**
 * Returns the conflict that has evidently made a function fail. Either its error names the status, or the conflict was
 * the last response and the function has not used the data in it.
 */
function conflictBehind(error: unknown, exchanges: Exchanges): Conflict | undefined {
  const names = (text: string, { status }: Conflict): boolean =>
    isRoutine(status) && new RegExp(`\\b${status}\\b`).test(text);
  const isNamed = (conflict: Conflict): boolean =>
    isFailedAssertion(error)
      ? names(shown(error.actual), conflict) && !names(shown(error.expected), conflict)
      : error instanceof Error && names(error.message, conflict);
  const lacksData = isFailedAssertion(error) ? (error.actual ?? null) === null : error !== undefined;
  const isUnused = (conflict: Conflict): boolean =>
    conflict.isPartial ? lacksData : !looksPast(conflict, error, exchanges);
  return exchanges.conflicts.findLast(
    (one) => isNamed(one) || (one === exchanges.ended.at(-1) && isUnused(one)),
  );
}

/** Returns whether a function was prepared for a refusal, and has failed a comparison of something other than its status. */
const looksPast = (refusal: EndedRequest, error: unknown, exchanges: Exchanges): error is AssertionError =>
  (exchanges.inspected.has(refusal.message) || exchanges.hasAccepted(refusal)) &&
  isFailedAssertion(error) &&
  comparesData(error, refusal.status ?? 0);

/**
 * Returns whether a response may lack the data that was requested. A 404 or a 410 says that there is none. A read that
 * is redirected may end at a login form, and one that gets 202 has to be repeated.
 */
function withholdsData(request: EndedRequest): boolean {
  const { status = 0, hasErrorInBody = false, mayBeTruncated = false, redirectedTo } = request;
  if (status === 404 || status === 410) return false;
  return (
    hasErrorInBody ||
    mayBeTruncated ||
    isRefusal(status) ||
    (isRead(request) && (status === 202 || redirectedTo !== undefined))
  );
}

/** Matches the bodies with which Traefik, the Kubernetes ingress and other gateways say that they have no backend. */
const NO_ROUTE = /404 page not found|default backend|no route|no such app|unable to identify proxy/i;

/** Returns whether a 404 may come from a gateway whose backend is down, rather than from a service that lacks some data. */
const mayLackRoute = ({ status, message }: EndedRequest): boolean => status === 404 && NO_ROUTE.test(message);

/**
 * Returns an error if a failed check may have relied on a request that was not carried out, because the request was
 * repeated or refused. That is no violation, but no fault excuses it either. A refusal leaves no doubt only if
 * the check has gone on to read some other data, and has compared that.
 *
 * @param seen describes how the check has failed
 * @param isFinal whether the system has had time to recover
 */
function doubtAbout(seen: string, error: unknown, exchanges: Exchanges, isFinal = false): Error | undefined {
  if (exchanges.hasRetried) return new Inexcusable(`after a repeated request, ${seen}`);
  const last = exchanges.ended.at(-1) as EndedRequest;
  const isHarmless = (refusal: EndedRequest): boolean =>
    isRead(last) &&
    !withholdsData(last) &&
    looksPast(refusal, error, exchanges) &&
    !contains(refusal, error.actual);
  const cause = exchanges.ended.findLast(
    (one) => (withholdsData(one) && !isHarmless(one)) || (!isFinal && mayLackRoute(one)),
  );
  return cause && new Inexcusable(`${cause.message}, which may be why ${seen}`);
}

/**
 * Calls an action, and resolves with its result in a form that the history can store. Rejects unless the system has
 * acknowledged the call. The error is a `NotApplied` if the call has certainly had no effect.
 *
 * @param isNormal returns whether a refusal with this status and description is a normal event for a healthy system
 */
export async function resultOfAction(
  action: () => unknown,
  exchanges: Exchanges,
  isNormal: (status: number, message: string) => boolean,
): Promise<unknown> {
  const refused = ({ message, status }: StatusError): Error =>
    exchanges.mayHaveWritten || exchanges.pendingWrites.size > 0 || status >= 500
      ? new (isRoutine(status) ? RoutineError : ExpectedError)(message)
      : new Refused(message, { unexpected: !isNormal(status, message) });
  let result: unknown;
  try {
    result = await exchanges.during(action);
    exchanges.hasReturned = true;
  } catch (thrown) {
    const error = unwrapped(thrown);
    if (isNotApplied(error) || isViolation(error)) throw error;
    const { failure, refusal, lastAnswers, damage } = exchanges;
    if (damage !== undefined && !isFailedAssertion(error)) throw damage;
    if (isAboutOtherData(error, exchanges) && failure !== undefined && exchanges.failedWrite === undefined)
      throw new Inexcusable(`after a failed read, an assertion failed: ${describeAssertion(error)}`);
    if (objectsToEarlierAnswer(error, exchanges)) throw beforeFailure(error);
    // The action lacked some data, or its request conflicted with another one, so its own error proves nothing.
    if (failure !== undefined && (isFailedAssertion(error) || isMistake(error)))
      throw failure instanceof StatusError ? refused(failure) : (failure as Error);
    const conflict = failure === undefined ? conflictBehind(error, exchanges) : undefined;
    if (conflict !== undefined) {
      exchanges.dismissed = isFailedAssertion(error) ? describeAssertion(error) : quote(String(error));
      throw refused(new StatusError(conflict.message, conflict.status));
    }
    if (isFailedAssertion(error)) {
      const seen = [`an assertion failed: ${describeAssertion(error)}`, ...lastAnswers].join('; ');
      throw doubtAbout(seen, error, exchanges) ?? new Violation(seen);
    }
    // An action that ignores the status is likely to stumble over the body of a refusal.
    if (refusal !== undefined) throw refused(refusal);
    const mayBeOutage = exchanges.mayBeCutOff || exchanges.hasPolled;
    if ((!mayBeOutage && hasSeenWrongData(error, exchanges)) || rejectsData(error, exchanges))
      throw ownError(error, exchanges);
    throw isGarbage(error, exchanges) ? unparsable(error, exchanges) : error;
  }
  if (exchanges.damage !== undefined) throw exchanges.damage;
  if (exchanges.refusal !== undefined) throw refused(exchanges.refusal);
  // An action may ignore a failed read, but it has not succeeded if none of its requests was answered.
  const failed = exchanges.statuses.size === 0 ? exchanges.failure : exchanges.failedWrite;
  if (failed !== undefined) throw failed instanceof StatusError ? refused(failed) : (failed as Error);
  if (!(result instanceof Response)) return result;
  const { status } = result;
  if (
    (status === 404 || status === 410) &&
    exchanges.mayHaveWritten &&
    !exchanges.failure &&
    !exchanges.hasPolled
  )
    throw new Inexcusable(`after its write was accepted, ${exchanges.lastAnswers.at(-1)}`);
  if (isRefusal(status))
    throw refused(
      new StatusError(exchanges.lastAnswers.at(-1) ?? `the response has the status ${status}`, status),
    );
  // A `Response` object cannot be written as JSON.
  const text = result.bodyUsed ? '' : await result.text();
  try {
    return { status, body: JSON.parse(text) as unknown };
  } catch {
    return { status, body: text };
  }
}

/**
 * Evaluates an invariant once. Rejects if the invariant could not be evaluated, for example because a service was
 * unreachable.
 */
export async function evaluation(
  { check, kind }: Pick<NamedInvariant, 'check'> & Partial<Pick<NamedInvariant, 'kind'>>,
  exchanges: Exchanges,
  context: InvariantContext,
): Promise<Evaluation> {
  let problem: string;
  let error: unknown;
  try {
    const answer: unknown = await exchanges.during(() => check(context));
    // A check that has forgotten an `await` must not count as successful before it has seen its data.
    await exchanges.untilAllEnded();
    if (answer !== undefined && typeof answer !== 'boolean')
      throw new TypeError(`it returned ${shown(answer)}, but it should return true or false, or use assert`);
    problem = answer === false ? 'the check returned false' : '';
  } catch (thrown) {
    error = unwrapped(thrown);
    if (isViolation(error)) throw error;
    if (objectsToLaterAnswer(error, exchanges))
      throw new Inexcusable(
        `after it had caught the error of a read, ${describeAssertion(error)}; ${exchanges.lastAnswers.at(-1)}`,
      );
    if (objectsToEarlierAnswer(error, exchanges)) throw beforeFailure(error);
    if (isFailedAssertion(error)) problem = describeAssertion(error);
    else if (exchanges.failure !== undefined) problem = '';
    else if (conflictBehind(error, exchanges)) problem = quote(String(error));
    // A fault may cut off a body, but it does not excuse a check that parses a page such as "not found" as its data.
    else if (error instanceof SyntaxError && isRefusal(exchanges.lastStatus ?? 0))
      throw new Inexcusable(`it ignored the status when ${exchanges.lastAnswers.at(-1)}`, { cause: error });
    else if (hasSeenWrongData(error, exchanges) || rejectsData(error, exchanges))
      throw ownError(error, exchanges);
    else throw isGarbage(error, exchanges) ? unparsable(error, exchanges) : error;
  }
  // A request failed, even if the user's check caught the error. The check did not receive the data that it requested, so
  // its conclusion cannot be trusted.
  const { failure, damage } = exchanges;
  if (damage !== undefined) throw damage;
  if (failure instanceof StatusError && isRoutine(failure.status)) throw new NotApplied(failure.message);
  if (failure !== undefined) throw failure as Error;
  exchanges.hasReturned = problem === '';
  if (problem === '') return true;
  // Locks and conflicts are temporary, so they are inconclusive even for a search that is sent as a `POST`.
  const conflict = conflictBehind(error, exchanges);
  if (conflict !== undefined) {
    exchanges.dismissed = problem;
    throw new (isRoutine(conflict.status) ? NotApplied : ExpectedError)(conflict.message);
  }
  const violated = [problem, ...exchanges.lastAnswers].join('; ');
  const doubt = doubtAbout(violated, error, exchanges, kind === 'eventually');
  if (doubt) throw doubt;
  return { violated };
}

/**
 * A function that fails after a conflict has probably stumbled over it, which proves nothing. This class withdraws
 * that excuse if the same function has got the same response in another call without failing.
 */
export class DismissedFailures {
  readonly #seen = new Map<string, { isTolerated?: true; failure?: string | undefined }>();

  /** Resolves like `outcome`, which is that of a call of the function `name`, unless an excuse has to be withdrawn. */
  check<T>(name: string, exchanges: Exchanges, outcome: Promise<T>): Promise<T> {
    return outcome.finally(() => {
      const last = exchanges.conflicts.at(-1);
      if (last === undefined || exchanges.failure !== undefined) return;
      // The body may tell a conflict that the function expects from one that it does not.
      const id = `${name} ${last.status} ${kindOfError(last.message)}`;
      const seen = this.#seen.get(id) ?? {};
      this.#seen.set(id, seen);
      if (exchanges.hasReturned) seen.isTolerated = true;
      const failure = (seen.failure ??= exchanges.dismissed);
      if (!seen.isTolerated || failure === undefined) return;
      seen.failure = undefined;
      throw new Inexcusable(`${failure}, after a response that it normally accepts: ${last.message}`);
    });
  }
}

/**
 * A final check may change the data, for example by draining a queue, and may not expect to be repeated. This class
 * withdraws the violation of a check that an earlier evaluation may have spoiled in this way.
 */
export class SpoiledChecks {
  readonly #spoiled = new Set<string>();

  /** Resolves like `outcome`, which is an evaluation of the check `id`, unless its violation has to be withdrawn. */
  async check(id: string, exchanges: Exchanges, outcome: Promise<Evaluation>): Promise<Evaluation> {
    const found = await outcome.catch((error: unknown) => {
      if (exchanges.acceptedWrites.length > 0) this.#spoiled.add(id);
      throw error;
    });
    if (found !== true && this.#spoiled.has(id))
      throw new Inexcusable(
        `an earlier evaluation may have changed the data, which may be why ${found.violated}`,
      );
    // A single `POST` is often a search, but one that is repeated probably consumes something.
    const { acceptedWrites } = exchanges;
    if (found === true && new Set(acceptedWrites).size < acceptedWrites.length) this.#spoiled.add(id);
    return found;
  }
}

interface AssertionError extends Error {
  readonly actual?: unknown;
  readonly expected?: unknown;
  readonly operator?: string;
  /** True if Node generated the message, and false if the caller of `assert` supplied it. */
  readonly generatedMessage?: boolean;
}

/**
 * Returns whether an error comes from an assertion that really failed. `assert.doesNotReject` and `assert.ifError` wrap
 * any error in an `AssertionError`, even a failure to reach a service, so wrapped errors do not count. The errors of
 * Node, Chai and Vitest have the same name, and those of Jest and Playwright have the field `matcherResult`.
 */
const isFailedAssertion = (error: unknown): error is AssertionError =>
  error instanceof Error &&
  (error.name === 'AssertionError' ||
    'matcherResult' in error ||
    error.constructor.name === 'JestAssertionError') &&
  !((error as AssertionError).actual instanceof Error);

/** If every attempt of `Promise.any` has failed an assertion, returns the first of these errors. */
const unwrapped = (error: unknown): unknown =>
  error instanceof AggregateError && error.errors.every(isFailedAssertion)
    ? (error.errors[0] ?? error)
    : error;

/**
 * Describes a failed assertion in one line that includes the offending value. Node's own messages are multi-line diffs.
 */
function describeAssertion({
  message,
  actual,
  expected,
  operator = '',
  generatedMessage,
}: AssertionError): string {
  if (!/^(deep)?(strict)?equal$|^==$/i.test(operator) || (actual === false && expected === true))
    return quote(stripVTControlCharacters(message)).replace(
      /^The expression evaluated to a falsy value: (.*)/,
      '$1 failed',
    );
  const values = `expected ${shown(expected)}, but got ${shown(actual)}`;
  return generatedMessage === false ? `${quote(message.split('\n')[0] ?? '')}: ${values}` : values;
}

const shown = (value: unknown): string => quote(inspect(value, { depth: 4, breakLength: Infinity }));
