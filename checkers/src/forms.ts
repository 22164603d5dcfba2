/** Defines common validation rules for the inputs and outputs of operations. Several checkers share them. */
import type { Form, Signature } from './checker-description.ts';

/** Returns whether a value is a number. `NaN` is not one, because it usually comes from a failed conversion. */
export const isNumber = (value: unknown): boolean =>
  typeof value === 'number' ? !Number.isNaN(value) : typeof value === 'bigint';
export const isMissing = (value: unknown): boolean => value === null || value === undefined;

export const NUMBER: Form = { matches: isNumber, description: 'a number' };

export const LIST: Form = {
  matches: (value) => Array.isArray(value) || ArrayBuffer.isView(value),
  description: 'a list of elements',
};

export const BOOLEAN: Form = { matches: (value) => typeof value === 'boolean', description: 'true or false' };

/** The name of a node or a key. A status, such as `timeout`, is not a name. */
export const NAME: Form = {
  matches: (value) => isNumber(value) || (typeof value === 'string' && !isStatus(value)),
  description: 'a name',
};

/** Returns the form of exactly the given values. */
export function exactly(...values: readonly (string | boolean)[]): Form {
  return { matches: (value) => values.includes(value as string), description: values.join(' or ') };
}

/** Returns the form of a value that has any of the given forms. */
export function anyOf(...forms: readonly Form[]): Form {
  return {
    matches: (value) => forms.some(({ matches }) => matches(value)),
    description: forms.map(({ description }) => description).join(', or '),
  };
}

/** Returns the form of a list whose elements all have the given form. */
export function listOf({ matches, description }: Form): Form {
  return {
    matches: (value) => Array.isArray(value) && value.every((element) => matches(element)),
    description: `a list in which each element is ${description}`,
  };
}

/** Returns the form of a list with one element for each member of `parts`. The description uses the members' names. */
export function tupleOf(parts: Readonly<Record<string, Form>>): Form {
  const forms = Object.values(parts);
  const described = Object.entries(parts).map(([name, { description }]) => `${name}: ${description}`);
  return {
    matches: (value) =>
      Array.isArray(value) &&
      value.length <= forms.length &&
      forms.every(({ matches }, i) => matches(value[i])),
    description: `[${described.join(', ')}]`,
  };
}

/** The signature of an operation that accepts any input and reveals nothing about the state. */
export const UPDATE: Signature = { isUpdate: true };

/** The signature of an operation that replaces the content of an object with its input. */
export const WRITE: Signature = { ...UPDATE, values: ({ input }) => [['written', input]] };

/** The signature of an operation that adds its input to a collection. */
export const ADD: Signature = { ...UPDATE, values: ({ input }) => [['added', input]] };

/** The signature of an operation that returns a stored value, a list of added values, or nothing. */
export const READ: Signature = { values: ({ output }) => [['read', output]] };

/** The signature of an operation whose result the checker does not use. */
export const WITHOUT_RESULT: Signature = { output: { matches: () => true, description: 'anything' } };

/** The signature of a transaction whose steps have the form `[name, key, value]`. Every step but a write is a read. */
export const TRANSACTION: Signature = {
  values: ({ input, output, outcome }) =>
    ((outcome === 'ok' ? stepsIn(output) : undefined) ?? stepsIn(input) ?? []).map(([name, , value]) => [
      name === 'w' || name === 'write' ? 'written' : name === 'a' || name === 'append' ? 'added' : 'read',
      value,
    ]),
};

export type Step = readonly [f: unknown, key?: unknown, value?: unknown];

/** Interprets a value as the steps of a transaction. Returns `undefined` if the value is not a list of lists. */
export function stepsIn(value: unknown): readonly Step[] | undefined {
  return Array.isArray(value) && value.every((step) => Array.isArray(step) && typeof step[0] === 'string')
    ? value
    : undefined;
}

/** Extends a condition on an operation's input or output so that it also accepts `null` and `undefined`. */
export function orNone({ matches, description }: Form): Form {
  return { matches: (value) => isMissing(value) || matches(value), description };
}

/**
 * The signature of an operation that adds an element to a set or a list. The input is required, because otherwise only
 * the system would know which element was added.
 */
export const PUT: Signature = {
  ...ADD,
  input: { matches: (value) => !isMissing(value), description: 'the element in the call' },
};

/** A variant of {@link PUT} for queues and stacks, whose elements are returned one at a time. */
export const ENQUEUE: Signature = { ...PUT, ...WRITE };

/** The signature of an operation that returns all elements of a set or a list. */
export const READ_ALL: Signature = { ...READ, output: orNone(LIST) };

/** Returns whether a value is a string that clients use to say that they found nothing, such as `empty` or `nil`. */
export function meansNothing(value: unknown): boolean {
  return (
    typeof value === 'string' && /^(|empty|exhausted|none|nil|null|absent|missing|not.?found)$/i.test(value)
  );
}

/** Returns whether a value is a string that clients use to say that a request was rejected or got no response. */
function meansFailure(value: unknown): boolean {
  return (
    typeof value === 'string' &&
    /^(false|no|busy|locked|held|taken|denied|refused|rejected|conflict|mismatch|fail(ed|ure)?|err(or)?([: ].*)?|unknown|unavailable|timed?.?out|(not|already)[-_ ].*)$/i.test(
      value,
    )
  );
}

/** Returns whether a value is a status string, which reports how an operation ended rather than what it returned. */
export function isStatus(value: unknown): boolean {
  return meansNothing(value) || meansFailure(value) || value === 'ok' || value === 'OK';
}

/**
 * Describes the valid results of an operation that the system may reject. Only `false` counts as a rejection, and other
 * values, such as `OK` or a revision, count as success. A value that merely looks like a rejection, such as `busy` or
 * `{"succeeded": false}`, is malformed.
 */
export const SUCCESS: Form = {
  matches: (value) => value === false || !(reportsFailure(value) || meansNothing(value)),
  description: 'true or false',
  isUniform: true,
};

/** The number of nested lists and objects that are examined to determine the form of a value. */
export const FORM_DEPTH = 4;

/** Returns whether a value is or contains `false`, a string such as `timeout`, or a field `error` that is set. */
function reportsFailure(value: unknown, depth: number = FORM_DEPTH): boolean {
  if (typeof value !== 'object' || value === null) return value === false || meansFailure(value);
  // A pair is usually a compare-and-set that repeats its input, whose values may be anything.
  if (Array.isArray(value) && value.length === 2) return value[0] === false && typeof value[1] !== 'boolean';
  if (statesFailure(value)) return true;
  return depth > 0 && Object.values(value).some((part) => reportsFailure(part, depth - 1));
}

/**
 * Returns whether a result says outright that its operation did not succeed. That is a string such as `timeout`, or an
 * object with an `error`, with an HTTP status of 400 or more, or with a field such as `ok` that is false.
 */
export function statesFailure(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return meansFailure(value) && !meansNothing(value);
  if (Array.isArray(value)) return value[0] === 'error';
  const isErrorStatus = (part: unknown): boolean => typeof part === 'number' && part >= 400 && part < 600;
  return Object.entries(value).some(
    ([name, part]) =>
      (name === 'error' && Boolean(part) && !(Array.isArray(part) && part.length === 0)) ||
      (/^status(_?code)?$/i.test(name) && (meansFailure(part) || isErrorStatus(part))) ||
      (/^(ok|success|succeeded|acknowledged|applied)$/.test(name) && (part === false || part === 0)),
  );
}

/** Returns whether a result may say that nothing was changed, as `0`, `"0"`, `[0]` and `{"rowCount": 0}` do. */
export function countsNothing(value: unknown): boolean {
  const isZero = (part: unknown): boolean => part === 0 || part === 0n || part === '0';
  // A pair is usually a compare-and-set that repeats its input.
  if (typeof value !== 'object' || value === null || (Array.isArray(value) && value.length === 2))
    return isZero(value);
  // A code of 0 usually stands for success.
  const parts = Object.entries(value).flatMap(([name, part]) =>
    /code|status|err/i.test(name) ? [] : [part],
  );
  return parts.some(isZero) && parts.every((part) => isZero(part) || (part !== true && !isNumber(part)));
}

/**
 * A variant of {@link SUCCESS} that treats a count of 0 as malformed. It is for operations such as compare-and-set,
 * where 0 might mean that no database rows were changed, and therefore that the operation was rejected.
 */
export const SUCCESS_OR_COUNT: Form = {
  ...SUCCESS,
  matches: (value) => !countsNothing(value) && SUCCESS.matches(value),
};
