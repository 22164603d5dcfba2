/** Adds {@link Anomaly.canBe} to the anomalies of checkers that find them without following an object's states. */
import type { Anomaly } from '../checker.ts';
import type { History, Operation, Operations } from '../history.ts';
import { select } from '../history/table.ts';
import { canonical } from '../history/values.ts';
import { ILLEGAL, type Model } from '../model.ts';
import { Budget } from '../tools/budget.ts';
import { possibleStates } from './describe-states.ts';
import { accessOf } from './explain.ts';
import { behaviourOf } from './models/named.ts';
import { print } from './models/print.ts';
import { casRegister } from './models/register.ts';
import { deadEnd } from './refutation.ts';

/** The states after more operations are too many to read. */
const MAX_OPERATIONS = 16;
/** The work for one anomaly. A few milliseconds. */
const MAX_STEPS = 20_000;

/** A checker of a user may name operations that the history does not have. */
const canFollow = ({ operations }: Anomaly, { length }: History): boolean =>
  operations.length <= MAX_OPERATIONS &&
  operations.every((id) => Number.isInteger(id) && id >= 0 && id < length);

/**
 * Follows the operations of an anomaly in real time, as if the object had no others, and adds `canBe` and `impossible`.
 *
 * ```
 *   add 9     |────|
 *   add 4               |──────|
 *   read → 9                          |────|
 *   can be    0 or 9  9  9 or 13   13      ✗
 * ```
 *
 * Returns the anomaly unchanged if it has more than 16 operations, if that takes more than some milliseconds, if the model explains
 * all answers, or if the first answer that it does not explain is another than the anomaly's `impossible`.
 *
 * @param subject what the states are of, if not of the anomaly's key: `element 17`.
 */
export function withPossibleStates<Ops extends Operations, State>(
  anomaly: Anomaly,
  history: History,
  model: Model<Ops, State>,
  subject?: string,
): Anomaly {
  if (!canFollow(anomaly, history)) return anomaly;
  const ids = anomaly.operations.toSorted((a, b) => a - b);
  // The caller has chosen the model for these operations.
  const found = deadEnd(select(history, ids) as unknown as History<Ops>, model, new Budget(), MAX_STEPS);
  if (typeof found !== 'object') return anomaly;
  const impossible = ids[found.sweep.edges[found.end].row];
  if (impossible !== (anomaly.impossible ?? impossible)) return anomaly;
  const canBe = possibleStates(found, { since: 0, rows: [...ids.keys()] }, ids);
  return { ...anomaly, impossible, canBe, ...(subject !== undefined && { subject }) };
}

/** {@link withPossibleStates} of one element of a set or list, given as {@link canonical} text: it is `absent` or `present`. */
export function withElementStates(anomaly: Anomaly, history: History, element: string): Anomaly {
  const isElement = (value: unknown): boolean => canonical(value ?? null) === element;
  const model: Model<Operations, boolean> = {
    name: 'element',
    initial: false,
    step(isPresent, { f, input, output, outcome }) {
      if (f !== 'read') return isElement(input) ? f !== 'remove' : isPresent;
      const isFound = (Array.isArray(output) || output instanceof Int32Array) && output.some(isElement);
      return outcome !== 'ok' || isFound === isPresent ? isPresent : ILLEGAL;
    },
    describe: (isPresent) => (isPresent ? 'present' : 'absent'),
  };
  return withPossibleStates(anomaly, history, model, `element ${element}`);
}

/**
 * {@link withPossibleStates} of a register, if the anomaly has no states yet and consists of `read`, `write` and `cas` on one key.
 * Several reads alone get none, because their writes are left out, and neither does a read of an object or a list.
 */
export function withRegisterStates(anomaly: Anomaly, history: History): Anomaly {
  if (anomaly.canBe !== undefined || !canFollow(anomaly, history)) return anomaly;
  const operations = anomaly.operations.map((id) => history.operation(id));
  const [first] = operations;
  const isOfRegister = ({ f, key, input }: Operation): boolean =>
    key === first.key &&
    (f === 'read' || f === 'write' || f === 'delete' || (f === 'cas' && Array.isArray(input)));
  if (first === undefined || !operations.every(isOfRegister)) return anomaly;
  const areReads = operations.every(({ f }) => f === 'read');
  if (areReads && (operations.length > 1 || typeof first.output === 'object')) return anomaly;
  return withPossibleStates(anomaly, history, fromOlderValue(casRegister, operations));
}

/**
 * A register that calls its initial value `an older value`, unless one of the operations reads or writes it: before the first
 * write of a counterexample, the register has the value of some write that is left out. Other models are returned unchanged.
 */
export function fromOlderValue<Ops extends Operations, State>(
  model: Model<Ops, State>,
  operations: readonly Operation[],
): Model<Ops, State> {
  const { register } = behaviourOf(model);
  const initial = print(model.initial);
  const accesses = register && operations.map((operation) => accessOf(operation, register));
  if (!accesses || accesses.some(({ read, written }) => read === initial || written === initial))
    return model;
  return {
    ...model,
    describe: (state) =>
      print(state) === initial ? 'an older value' : (model.describe?.(state) ?? print(state)),
  };
}
