/** Forms of inputs and outputs that several checkers expect. */
import type { Form, Signature } from './checker-description.ts';

export const isNumber = (value: unknown): boolean => typeof value === 'number' || typeof value === 'bigint';
export const isMissing = (value: unknown): boolean => value === null || value === undefined;

export const NUMBER: Form = { matches: isNumber, description: 'a number' };

export const LIST: Form = {
  matches: (value) => Array.isArray(value) || ArrayBuffer.isView(value),
  description: 'a list of elements',
};

/** An operation with any input, which returns nothing about the state. */
export const UPDATE: Signature = { isUpdate: true };

/** The same form, or no value. */
export function orNone({ matches, description }: Form): Form {
  return { matches: (value) => isMissing(value) || matches(value), description };
}

/** What an operation adds to a set or a list, or puts into a queue. Without it, only the system knows the element. */
export const PUT: Signature = {
  ...UPDATE,
  input: { matches: (value) => !isMissing(value), description: 'the element in the call' },
};

/** Whether a value is a text by which clients say that they found no value. */
export function meansNothing(value: unknown): boolean {
  return (
    typeof value === 'string' && /^(|empty|exhausted|none|nil|null|absent|missing|not.?found)$/i.test(value)
  );
}

/** Whether a value is a text by which clients say that they were refused, or have no answer. */
function meansFailure(value: unknown): boolean {
  return (
    typeof value === 'string' &&
    /^(false|no|busy|locked|held|taken|denied|refused|rejected|conflict|mismatch|fail(ed|ure)?|error|unknown|unavailable|timed?.?out|(not|already)[-_ ].*)$/i.test(
      value,
    )
  );
}

/** Whether a value is a text that reports how an operation ended, instead of its result. */
export function isStatus(value: unknown): boolean {
  return meansNothing(value) || meansFailure(value) || value === 'ok' || value === 'OK';
}

/**
 * The answer of an operation that may be refused. Only `false` says that it was. Anything else says that it succeeded, such as
 * `OK` or a revision, unless it looks like a refusal: `busy`, or `{"succeeded": false}`.
 */
export const SUCCESS: Form = {
  matches: (value) =>
    typeof value === 'object' && value !== null
      ? Array.isArray(value) || !Object.values(value).some((field) => field === false || meansFailure(field))
      : !meansFailure(value) && !meansNothing(value),
  description: 'true or false',
};

/** {@link SUCCESS} where 0 is no token, and so may be a refusal. */
export const SUCCESS_OR_COUNT: Form = {
  ...SUCCESS,
  matches: (value) => value !== 0 && SUCCESS.matches(value),
};
