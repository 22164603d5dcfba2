/** Decides how one call of an action or an invariant has ended. docs/reference/verdicts.md states the same rules. */
import type { AssertionError } from 'node:assert';
import { inspect, stripVTControlCharacters } from 'node:util';
import { NotApplied, RoutineError, Surprise, Violation } from '../../errors.ts';
import { isMistake, isNotApplied, isViolation, withCauses } from '../../support/inspect-error.ts';
import type { Evaluation } from '../../workload.ts';
import { idOf, isRead, type EndedRequest, type Exchanges } from './exchanges.ts';
import { contentOf, isDeclaredAnswer, quote } from './services.ts';

/** The error of a call that has had no effect, because a service responded with a status such as 409. */
export class Refused extends NotApplied {}

/** Returns the error of a call that ends like one of its requests. It is a `NotApplied` if the call has had no effect. */
function endLike(
  { ending, message, error }: EndedRequest,
  { mayHaveWritten, pendingWrites }: Exchanges,
): unknown {
  const hasNoEffect = !mayHaveWritten && pendingWrites.size === 0;
  if (ending === 'refusal') return new (hasNoEffect ? Refused : RoutineError)(message);
  if (ending === 'outage') return error;
  return hasNoEffect ? new Refused(message, { cause: new Surprise(message) }) : new Surprise(message);
}

/** Describes the failed assertion that a function has thrown. If it has thrown anything else, throws the error of the call. */
function failedAssertionIn(thrown: unknown, exchanges: Exchanges): string {
  // `Promise.any` collects the errors of all its attempts.
  const errors: readonly unknown[] = thrown instanceof AggregateError ? thrown.errors : [thrown];
  if (errors.every(isFailedAssertion) && errors[0]) return describeAssertion(errors[0]);
  if (isNotApplied(thrown) || isViolation(thrown)) throw thrown;
  const causes: readonly unknown[] = withCauses(thrown);
  const request =
    exchanges.ended.findLast((one) => causes.includes(one.error)) ?? exchanges.unanswered.at(-1);
  if (request !== undefined) throw endLike(request, exchanges);
  if (isMistake(thrown) || exchanges.hasOwnDriver()) throw thrown;
  const what = `it threw “${quote(thrown instanceof Error ? thrown.message : String(thrown))}”`;
  throw new Surprise([what, ...exchanges.lastAnswers.slice(-1)].join(' after '), { cause: thrown });
}

/** Describes a failed check together with its data. Throws a surprise instead if it may have lacked some of that data. */
function accusation(problem: string, { doubt, lastAnswers }: Exchanges): string {
  if (doubt !== undefined) throw new Surprise(`${problem}, but ${doubt}`);
  return [problem, ...lastAnswers].join('; ');
}

/** Calls an action, and resolves with its result in a form that the history can store. Rejects unless it has succeeded. */
export async function resultOfAction(action: () => unknown, exchanges: Exchanges): Promise<unknown> {
  let result: unknown;
  try {
    result = await exchanges.during(action);
  } catch (thrown) {
    throw new Violation(
      accusation(`an assertion failed: ${failedAssertionIn(thrown, exchanges)}`, exchanges),
    );
  }
  // An action may do without one of its reads, but not without a write, or without any answer.
  const hasAnswer = exchanges.ended.some(({ ending }) => ending === 'answer');
  const missing = exchanges.unanswered.findLast((one) => !isRead(one) || !hasAnswer);
  if (missing !== undefined) throw endLike(missing, exchanges);
  if (!(result instanceof Response)) return result;
  // Nobody has looked at such a response, so it must not acknowledge the call.
  if (!result.ok && !isDeclaredAnswer(result))
    throw new Surprise(`it returned the response when ${exchanges.lastAnswers.at(-1)}`);
  return { status: result.status, body: contentOf(result.bodyUsed ? '' : await result.text()) };
}

/** Evaluates an invariant once. Rejects if it could not be evaluated, for example because a service was unreachable. */
export async function evaluation(check: () => unknown, exchanges: Exchanges): Promise<Evaluation> {
  let answer: unknown;
  try {
    answer = await exchanges.during(check);
    // A check that has forgotten an `await` must not count as successful before it has seen its data.
    await exchanges.untilAllEnded();
    if (answer !== undefined && typeof answer !== 'boolean')
      throw new TypeError(`it returned ${shown(answer)}, but it should return true or false, or use assert`);
  } catch (thrown) {
    return { violated: accusation(failedAssertionIn(thrown, exchanges), exchanges) };
  }
  if (answer === false) return { violated: accusation('the check returned false', exchanges) };
  const missing = exchanges.unanswered.at(-1);
  if (missing !== undefined) throw endLike(missing, exchanges);
  return true;
}

/**
 * A final check may change the data, for example by draining a queue, and may not expect to be repeated. This class
 * withdraws the violation of a check that an earlier evaluation may have spoiled in this way.
 */
export class SpoiledChecks {
  readonly #spoiled = new Set<string>();

  /** Resolves like `outcome`, which is an evaluation of the check `id`, unless its violation has to be withdrawn. */
  async check(id: string, { ended }: Exchanges, outcome: Promise<Evaluation>): Promise<Evaluation> {
    const writes = (): string[] => ended.filter((one) => one.ending === 'answer' && !isRead(one)).map(idOf);
    const found = await outcome.catch((error: unknown) => {
      if (writes().length > 0) this.#spoiled.add(id);
      throw error;
    });
    if (found !== true && this.#spoiled.has(id))
      throw new Surprise(
        `an earlier evaluation may have changed the data, which may be why ${found.violated}`,
      );
    // A single `POST` is often a search, but one that is repeated probably consumes something.
    if (found === true && new Set(writes()).size < writes().length) this.#spoiled.add(id);
    return found;
  }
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

/** Describes a failed assertion in one line that includes the offending value. Node's own messages are multi-line diffs. */
function describeAssertion(error: Partial<AssertionError> & Error): string {
  const { message, actual, expected, operator = '', generatedMessage } = error;
  if (!/^(deep)?(strict)?equal$|^==$/i.test(operator) || (actual === false && operator === '=='))
    return quote(stripVTControlCharacters(message)).replace(
      /^The expression evaluated to a falsy value: (.*)/,
      '$1 failed',
    );
  const values = `expected ${shown(expected)}, but got ${shown(actual)}`;
  return generatedMessage === false ? `${quote(message.split('\n')[0] ?? '')}: ${values}` : values;
}

const shown = (value: unknown): string => quote(inspect(value, { depth: 4, breakLength: Infinity }));
