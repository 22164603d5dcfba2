import type { Anomaly } from 'knossos-js';
import { partsOfState } from 'knossos-js/results';
import type { ShownOperation } from '../../record/result.ts';
import { formatKey, formatName, joinWords } from '../format.ts';
import type { Replay, ShownObject, StateChange } from './replay.ts';

/** The possible states as the checker reports them, in the words of the model. */
export function modelStates(
  { canBe = [], key, since }: Anomaly,
  operations: readonly ShownOperation[],
): (Replay & { readonly object: ShownObject }) | undefined {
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
  const brief = withoutCommonParts(canBe.flatMap(({ states }) => states));
  const formatStates = (states: readonly string[], limit: number, count = states.length): string => {
    const join = (texts: readonly string[]): string =>
      count === 1
        ? `only ${texts[0]}`
        : joinWords([...texts, ...(count > texts.length ? [`${count - texts.length} more`] : [])], 'or');
    const fitting = [join(states), join(states.map(brief))].find(({ length }) => length <= limit);
    return formatName(fitting ?? (count === 1 ? join(states.map(brief)) : `one of ${count} states`), limit);
  };
  return { object: { subject: formatKey(key) || 'the state', formatStates }, stateChanges };
}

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
