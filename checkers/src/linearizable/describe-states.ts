import type { Anomaly, PossibleStates } from '../checker.ts';
import type { Operations } from '../history.ts';
import type { DeadEnd, Refutation } from './refutation.ts';
import { difference } from './state-text.ts';
import type { Moment, Step } from './sweep.ts';

/** The maximum number of possible states that are listed for one point in time. Any others are only counted. */
const LISTED_STATES = 8;
/**
 * A report shows the longest legal sequence of operations. For this many operations at the end of the sequence, it also
 * shows how each changed the state.
 */
const LISTED_CHANGES = 8;
const NOTHING: Moment = { pending: [], configurations: [] };

/**
 * Returns the states that are possible at the beginning of a counterexample, and after each call and return of its
 * operations. The states are derived from all operations, including those that the counterexample omits. `ids` maps
 * rows to operation IDs. The result is empty if the budget is exceeded.
 */
export function possibleStates<Ops extends Operations, State>(
  found: DeadEnd<Ops, State>,
  { since, rows }: Pick<Refutation, 'since' | 'rows'>,
  ids: readonly number[],
): PossibleStates[] {
  const { sweep, end, moments } = found;
  const shown = new Set(rows);
  const [survivor] = (moments.get(end) as Moment).configurations;
  const steps = new Map(sweep.orderOf(survivor).map((step) => [step.row, step]));
  const listed = (moment: Moment): PossibleStates => {
    const all = [...new Set(moment.configurations.flatMap(({ state }) => sweep.states.texts(state)))];
    // Creating the first collator takes tens of milliseconds.
    if (all.length > 1) all.sort(new Intl.Collator('en', { numeric: true }).compare);
    return { states: all.slice(0, LISTED_STATES), count: all.length };
  };
  let moment = moments.get(since) as Moment;
  const all = [listed(moment)];
  for (let t = since; t <= end; t++) {
    const { row, isCall } = sweep.edges[t];
    const next =
      t === end ? NOTHING : (moments.get(t + 1) ?? sweep.after(moment, sweep.edges[t], true, Infinity));
    if (!next) return [];
    if (shown.has(row)) {
      const [before, last] = [listed(moment), all[all.length - 1]];
      if (before.count !== last.count || before.states.join() !== last.states.join()) all.push(before);
      const change = isCall ? '' : changeOf(found, steps.get(row));
      const edge = isCall ? 'call' : 'return';
      all.push({ operation: ids[row], edge, ...listed(next), ...(change !== '' && { change }) });
    }
    moment = next;
  }
  return all;
}

export function longestOrder<Ops extends Operations, State>(
  found: DeadEnd<Ops, State>,
  ids: readonly number[],
): NonNullable<Anomaly['longestOrder']> {
  const steps = found.sweep.orderOf(found.longest);
  return {
    operations: steps.map(({ row }) => ids[row]),
    lastChanges: steps.slice(-LISTED_CHANGES).map((step) => changeOf(found, step)),
    state: found.sweep.states.texts(found.longest.state).join(' or '),
  };
}

function changeOf<Ops extends Operations, State>(
  { sweep }: DeadEnd<Ops, State>,
  step?: Pick<Step, 'from' | 'to'>,
): string {
  return step ? difference(sweep.states.texts(step.from)[0], sweep.states.texts(step.to)[0]) : '';
}
