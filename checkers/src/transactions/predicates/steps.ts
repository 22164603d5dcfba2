import type { StoredValue } from '../../checker-description.ts';
import type { Mismatch } from '../../supported-operations.ts';
import type { Key, Operation } from '../../history.ts';
import { print } from '../../linearizable/models/print.ts';

/**
 * A condition on the value of a row, in Elle's notation. It matches any value, one specific value, or the values with a
 * given remainder.
 */
export type Predicate =
  | true
  | readonly ['=', value: unknown]
  | readonly ['mod', divisor: number, remainder: number];

/** A set of rows, as a map from each row's name to its value. */
export type Rows = Readonly<Record<string, unknown>>;

/**
 * One step of a transaction on rows. `r` reads a row and `rp` selects rows by a predicate, and the results of both are
 * `null` in the invocation.
 */
export type RowStep =
  | readonly [f: 'insert' | 'w' | 'r', row: Key, value: unknown]
  | readonly [f: 'delete', row: Key]
  | readonly [f: 'rp', predicate: Predicate, found: Rows | null];

export interface RowTransaction {
  readonly operation: Operation;
  readonly steps: readonly RowStep[];
}

/**
 * Returns the steps of an operation, including the results of its reads if it succeeded. Returns `undefined` if the
 * operation is not a transaction on rows, or if its output has different steps from its input.
 */
export function rowStepsOf({ f, input, output, outcome }: Operation): readonly RowStep[] | undefined {
  if (f === 'init')
    return isRows(input) ? Object.entries(input).map(([row, value]) => ['insert', row, value]) : undefined;
  const steps = outcome === 'ok' ? output : input;
  if (!Array.isArray(steps) || !steps.every((step) => isStep(step, outcome === 'ok'))) return undefined;
  return !Array.isArray(input) || print(steps.map(requestOf)) === print(input.map(requestOf))
    ? steps
    : undefined;
}

/** Returns the values that an operation stores in rows or gets from them. */
export function valuesOfRows(operation: Operation): StoredValue[] {
  return (rowStepsOf(operation) ?? []).flatMap(([f, , value]): StoredValue[] => {
    if (f === 'rp') return Object.values(value ?? {}).map((each) => ['found', each]);
    return f === 'delete' ? [] : [[f === 'r' ? 'read' : 'written', value]];
  });
}

/** Describes the problem if {@link rowStepsOf} cannot interpret an operation. */
export function findRowMismatch(operation: Operation): Mismatch | undefined {
  if (rowStepsOf(operation)) return undefined;
  const { f, input, output, outcome } = operation;
  if (f === 'init') return { at: 'call', expected: 'the initial rows, such as {row: value}', found: input };
  const expected = 'steps such as ["insert", row, value] and ["rp", ["mod", 2, 0], {row: value}]';
  if (outcome !== 'ok' || !Array.isArray(input) || !input.every((step) => isStep(step, false)))
    return { at: 'call', expected, found: input };
  const answered: readonly unknown[] = Array.isArray(output) ? output : [];
  const i = input.findIndex((step, at) => print(requestOf(step)) !== print(requestOf(answered[at])));
  return i >= 0 && i < answered.length
    ? { at: 'return', expected: `the result of ${print(input[i])}`, found: answered[i] }
    : { at: 'return', expected, found: output };
}

/** Returns a step without its result, so that the steps of an input and an output can be compared. */
function requestOf(step: unknown): unknown {
  return Array.isArray(step) ? step.slice(0, step[0] === 'insert' || step[0] === 'w' ? 3 : 2) : step;
}

function isStep(step: unknown, hasResult: boolean): boolean {
  if (!Array.isArray(step)) return false;
  const [f, subject, value] = step as readonly unknown[];
  if (f === 'rp') return isPredicate(subject) && (!hasResult || isRows(value));
  return (
    ['insert', 'w', 'r', 'delete'].includes(f as string) && ['string', 'number'].includes(typeof subject)
  );
}

function isRows(value: unknown): value is Rows {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/**
 * Returns whether a value is a valid predicate. The string `true` is accepted because that is how Elle's `:true` is
 * parsed.
 */
function isPredicate(value: unknown): boolean {
  if (!Array.isArray(value)) return value === true || value === 'true';
  const [name, ...rest] = value as readonly unknown[];
  return name === '=' ? rest.length === 1 : name === 'mod' && rest.filter(Number.isInteger).length === 2;
}

/**
 * Returns whether a row's value satisfies a predicate. A missing row has the value `null`, which matches no predicate.
 */
export function matches(predicate: Predicate, value: unknown): boolean {
  if (value === null || value === undefined) return false;
  if (typeof predicate !== 'object') return true;
  if (predicate[0] === '=') return print(value) === print(predicate[1]);
  const [, divisor, remainder] = predicate;
  return typeof value === 'number' && ((value % divisor) + divisor) % divisor === remainder;
}

/** Describes a predicate in words, for example `all rows` or `the rows with value % 2 = 0`. */
export function describePredicate(predicate: Predicate): string {
  if (typeof predicate !== 'object') return 'all rows';
  const condition = predicate[0] === '=' ? `= ${print(predicate[1])}` : `% ${predicate[1]} = ${predicate[2]}`;
  return `the rows with value ${condition}`;
}

export function describeStep([f, subject, value]: RowStep): string {
  if (f === 'rp') return `select ${describePredicate(subject)} → ${print(value)}`;
  if (f === 'delete') return `delete ${subject}`;
  return f === 'r'
    ? `read ${subject} → ${print(value)}`
    : `${f === 'w' ? 'write' : f} ${subject} ${print(value)}`;
}
