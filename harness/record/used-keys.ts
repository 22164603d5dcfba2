import type { Key } from 'knossos-js';

/** A step of a transaction: its name, its key and its value. */
type Step = readonly [f: string, key: Key, value: unknown];

const isStep = (step: unknown): step is Step =>
  Array.isArray(step) && step.length === 3 && typeof step[0] === 'string';

/** The steps of a transaction, or undefined if the input of an operation is none. */
const stepsOf = (input: unknown): readonly Step[] | undefined =>
  Array.isArray(input) && input.length > 0 && input.every(isStep) ? input : undefined;

/** Whether a step reads a key, or selects rows by a predicate. */
const isReadStep = ([f]: Step): boolean => f === 'r' || f === 'rp';

/** The steps of a transaction that has no key of its own, because each step names one. */
export function keyedSteps(key: Key | undefined, input: unknown): readonly Step[] | undefined {
  const steps = key === undefined ? stepsOf(input) : undefined;
  return steps?.every(([, one]) => typeof one !== 'object') ? steps : undefined;
}

/**
 * The keys that an operation uses: its own key, or else those in the steps of its transaction. An operation without either uses the
 * key `undefined`, which stands for the whole system.
 */
export const usedKeys = (key: Key | undefined, input: unknown): readonly (Key | undefined)[] =>
  keyedSteps(key, input)?.map(([, one]) => one) ?? [key];

/** The keys that an operation may change, if its workload does not list it in `reads`. A transaction that only reads changes none. */
export const writtenKeys = (key: Key | undefined, input: unknown): readonly (Key | undefined)[] =>
  keyedSteps(key, input)?.flatMap((step) => (isReadStep(step) ? [] : [step[1]])) ??
  (stepsOf(input)?.every(isReadStep) ? [] : [key]);
