import type { Anomaly, PossibleStates } from 'knossos-js';
import { partsOfState } from 'knossos-js/results';
import type { ShownOperation } from '../../record/result.ts';
import { formatKeyInSentence, formatName, joinWords } from '../format.ts';

/**
 * The states that an object, such as a register, can have between two consecutive events of a counterexample. An event
 * is the call or return of an operation. `from` is the time of the first event, in seconds since the start of the run.
 */
export interface StateChange extends Pick<PossibleStates, 'states' | 'count' | 'change'> {
  readonly from: number;
  /**
   * The call or return that led to these states. It is absent for the initial states, and for states caused by
   * operations that the counterexample omits.
   */
  readonly cause?: { readonly operation: ShownOperation; readonly edge: 'call' | 'return' };
}

/** The object, such as a register, whose possible states the figure shows. */
export interface ShownObject {
  /** The name of the object, such as `x246` or `element 17`. */
  readonly subject: string;
  /**
   * Formats a list of possible states in at most `limit` characters, as in `14 or 15`. `count` is the total number of
   * possible states, of which `states` may list only some.
   */
  formatStates(states: readonly string[], limit: number, count: number): string;
}

/** Returns the possible states that the checker reported, with their times, or `undefined` if it reported none. */
export function statesOf(
  { canBe = [], key, subject, since }: Anomaly,
  operations: readonly ShownOperation[],
): { readonly object: ShownObject; readonly stateChanges: readonly StateChange[] } | undefined {
  // `canBe` lists the object's possible states after each call or response. Its last element corresponds to the
  // response that violates the model, and does not describe a real state, so it is dropped below.
  const known = canBe.flatMap(
    ({ operation: id, edge, ...rest }): (Omit<StateChange, 'from'> & { at?: number })[] => {
      const operation = operations.find((one) => one.id === id);
      if (operation === undefined || edge === undefined) return id === undefined ? [rest] : [];
      return [{ ...rest, cause: { operation, edge }, at: operation[edge] ?? operation.call }];
    },
  );
  if (known.length < 2) return undefined;
  const stateChanges = known
    .slice(0, -1)
    .map(({ at, ...rest }, i): StateChange => {
      const next = known.slice(i).find((one) => one.at !== undefined)?.at ?? 0;
      return { ...rest, from: at ?? ((known[i - 1]?.at ?? next) + next) / 2 };
    })
    // If the anomaly's `since` field is set, the first element is the object's state at the start of the
    // counterexample. Otherwise, it is merely the model's initial state, so drop it.
    .slice(since === undefined ? 1 : 0);
  const differing = withoutCommonParts(canBe.flatMap(({ states }) => states));
  const brief = (state: string): string => (state === 'an older value' ? 'older' : differing(state));
  const formatStates = (states: readonly string[], limit: number, count: number): string => {
    const join = (texts: readonly string[]): string =>
      count === 1
        ? `only ${texts[0]}`
        : joinWords([...texts, ...(count > texts.length ? [`${count - texts.length} more`] : [])], 'or');
    const fitting = [join(states), join(states.map(brief))].find(({ length }) => length <= limit);
    return formatName(fitting ?? (count === 1 ? join(states.map(brief)) : `one of ${count} states`), limit);
  };
  const name =
    subject === undefined ? formatKeyInSentence(key ?? operations[0]?.key) : formatName(subject, 40);
  return { object: { subject: name || 'the state', formatStates }, stateChanges };
}

/**
 * Returns a function that abbreviates a state by omitting the parts that are common to all the given states, as in
 * `{…, b: 2}`.
 */
function withoutCommonParts(all: readonly string[]): (state: string) => string {
  const parts = [...new Set(all)].map((state) => new Set(partsOfState(state)));
  return (state) => {
    const own = partsOfState(state);
    const differing = own.filter((part) => !parts.every((others) => others.has(part)));
    if (parts.length === 1 || differing.length === own.length) return state;
    const text = ['…', ...differing].join(', ');
    return /^[{[].*[}\]]$/s.test(state) ? `${state[0]}${text}${state.at(-1)}` : text;
  };
}
