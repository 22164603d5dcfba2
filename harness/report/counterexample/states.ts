import type { Anomaly, PossibleStates } from 'knossos-js';
import { partsOfState } from 'knossos-js/results';
import type { ShownOperation } from '../../record/result.ts';
import { formatKey, formatName, formatValue, joinWords } from '../format.ts';

/** The possible states from a call or return until the next one. `from` is in seconds since the run began. */
export interface StateChange extends Pick<PossibleStates, 'states' | 'count' | 'change'> {
  readonly from: number;
  /** Absent at the beginning, and after operations that the counterexample leaves out. */
  readonly cause?: { readonly operation: ShownOperation; readonly edge: 'call' | 'return' };
}

/** The object whose states are shown. */
export interface ShownObject {
  /** Its name: `x246`, `element 17`. */
  readonly subject: string;
  /** Formats some of `count` possible states in at most `limit` characters: `14 or 15`. */
  formatStates(states: readonly string[], limit: number, count: number): string;
}

/** The possible states that the checker has given, with their times. `undefined` if it has given none. */
export function statesOf(
  { canBe = [], key, subject, since }: Anomaly,
  operations: readonly ShownOperation[],
): { readonly object: ShownObject; readonly stateChanges: readonly StateChange[] } | undefined {
  // The last entry is the impossible answer.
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
    // Otherwise the first state is the initial one, and not that of the object at that time.
    .slice(since === undefined ? 1 : 0);
  const differing = withoutCommonParts(canBe.flatMap(({ states }) => states));
  const brief = (state: string): string => (state === 'an older value' ? 'older' : inWords(differing(state)));
  const formatStates = (states: readonly string[], limit: number, count: number): string => {
    const join = (texts: readonly string[]): string =>
      count === 1
        ? `only ${texts[0]}`
        : joinWords([...texts, ...(count > texts.length ? [`${count - texts.length} more`] : [])], 'or');
    const fitting = [join(states.map(inWords)), join(states.map(brief))].find(
      ({ length }) => length <= limit,
    );
    return formatName(fitting ?? (count === 1 ? join(states.map(brief)) : `one of ${count} states`), limit);
  };
  const name = subject === undefined ? formatKey(key ?? operations[0]?.key) : formatName(subject, 40);
  return { object: { subject: name || 'the state', formatStates }, stateChanges };
}

/** The report's word for `null`, as in responses. */
const inWords = (state: string): string => (state === '∅' ? formatValue(null) : state);

/** Shortens a state to the parts that not all of these have: `{…, b: 2}`. */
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
