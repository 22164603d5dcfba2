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
