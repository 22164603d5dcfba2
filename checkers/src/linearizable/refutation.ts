/**
 * # A counterexample for any model
 *
 * Nothing is known about the model, so an operation cannot simply be removed: without a write, an innocent read would be
 * illegal. A counterexample therefore begins at a moment, with the states that the history allows then, and an operation that is
 * left out becomes *optional*: it may take effect between its call and its return, or not at all.
 *
 * ```
 *                   since ┊
 *   … deposit 10 ─────────┊─ withdraw 8 ─── (deposit 1) ─── withdraw 7
 *   can be             10 ┊             2               3              ✗   with or without the deposit
 * ```
 *
 * That only allows more orders. So if there is still none, the history has none, and the remaining operations are illegal from
 * each of those states, alone and together with any of the others. Delta debugging leaves out as many as possible.
 */
import type { History, Operations } from '../history.ts';
import { OK } from '../history/outcome-codes.ts';
import type { Model } from '../model.ts';
import type { Budget } from '../tools/budget.ts';
import { minimise } from '../tools/minimise.ts';
import { Sweep, type Configuration, type Moment } from './sweep.ts';

/** A history up to its first impossible answer. */
export interface DeadEnd<Ops extends Operations, State> {
  readonly sweep: Sweep<Ops, State>;
  /** The edge of that answer. */
  readonly end: number;
  /** The moments before the first edge and the latest ones, by edge. */
  readonly moments: ReadonlyMap<number, Moment>;
  /** The configuration with the most successful operations. */
  readonly longest: Configuration;
}

/** Rows that are illegal from the moment before the edge `since`. They are invoked from there on. */
export interface Refutation {
  readonly since: number;
  readonly rows: readonly number[];
  readonly isMinimal: boolean;
}

/** How many edges before the call of the impossible operation a counterexample may begin, except at the very beginning. */
const LOOK_BACK = 400;
/** The work of one trial, and of looking for a better counterexample than the first. About 0.1 s. */
const TRIAL_STEPS = 500_000;
/** The number of beginnings whose counterexamples are compared. */
const BEGINNINGS = 8;
/** A counterexample of up to this size tells more than the impossible operation alone. */
const READABLE = 6;

/** Follows the history of one object to its first impossible answer. `undefined` if that exceeds the budget or `maxSteps`. */
export function deadEnd<Ops extends Operations, State>(
  object: History<Ops>,
  model: Model<Ops, State>,
  budget: Budget,
  maxSteps: number,
  isAnonymous = true,
): DeadEnd<Ops, State> | 'legal' | undefined {
  const sweep = new Sweep(object, model, budget, isAnonymous);
  const moments = new Map<number, Moment>();
  let moment: Moment | undefined = sweep.start;
  let [longest] = moment.configurations;
  let oldest = 1;
  for (const [end, edge] of sweep.edges.entries()) {
    moments.set(end, moment);
    sweep.held += moment.configurations.length;
    const open = moment.pending.find((row) => object.outcome[row] === OK) ?? edge.row;
    for (; sweep.edges[oldest + LOOK_BACK]?.at < object.call[open]; moments.delete(oldest++))
      sweep.held -= (moments.get(oldest) as Moment).configurations.length;
    moment = sweep.after(moment, edge, true, maxSteps);
    if (isAnonymous && sweep.states.readsMore) return deadEnd(object, model, budget, maxSteps, false);
    if (!moment) return undefined;
    if (moment.configurations.length === 0) return { sweep, end, moments, longest };
    for (const one of moment.configurations) if (one.placed >= longest.placed) longest = one;
  }
  return 'legal';
}

/** The {@link deadEnd} of one object with a small counterexample. */
export function refutationOf<Ops extends Operations, State>(
  object: History<Ops>,
  model: Model<Ops, State>,
  budget: Budget,
  isAnonymous = true,
): readonly [DeadEnd<Ops, State>, Refutation] | 'legal' | undefined {
  const found = deadEnd(object, model, budget, Infinity, isAnonymous);
  if (typeof found !== 'object') return found;
  const hadReadMore = found.sweep.states.readsMore;
  const refutation = refute(found, object, budget);
  // Optional operations lead to new states, in which `step` may read more of an operation than before.
  const isMistaken = isAnonymous && !hadReadMore && found.sweep.states.readsMore;
  return isMistaken ? refutationOf(object, model, budget, false) : [found, refutation];
}

/**
 * A small counterexample. It begins as late as possible, but early enough to contain an operation that made the answer
 * impossible. If there is none nearby, it is the impossible operation alone.
 */
function refute<Ops extends Operations, State>(
  { sweep, end, moments }: DeadEnd<Ops, State>,
  object: History<Ops>,
  budget: Budget,
): Refutation {
  const { edges } = sweep;
  const { row: impossible, at } = edges[end];
  /** Whether the impossible operation and these are a counterexample. `undefined` if that takes too long to decide. */
  const refutes = (since: number, rows: readonly number[]): boolean | undefined => {
    const required = new Set([impossible, ...rows]);
    const maxSteps = sweep.steps + TRIAL_STEPS;
    let moment = moments.get(since);
    for (let t = since; t <= end && moment; t++)
      moment = sweep.after(moment, edges[t], required.has(edges[t].row), maxSteps);
    return moment && moment.configurations.length === 0;
  };
  const shrunk = (since: number, whole: readonly number[]): Refutation => {
    let isDecided = true;
    const failing = (rows: readonly number[]): readonly number[] | undefined => {
      const found = refutes(since, rows);
      // Only the trials with the final set, less one operation, show that it is minimal.
      if (found === true) isDecided = true;
      else if (found === undefined) isDecided = false;
      return found ? rows : undefined;
    };
    const { members, isMinimal } = minimise(whole, failing, () => budget.isOver());
    const rows = [...members, impossible].toSorted((a, b) => a - b);
    return { since, rows, isMinimal: isMinimal && isDecided };
  };
  const answered = (since: number): number[] =>
    edges.slice(since, end).flatMap(({ row, isCall }) => (isCall && object.return[row] < at ? [row] : []));

  const found: Refutation[] = [];
  let alone: Refutation | undefined;
  let maxSteps = Infinity;
  for (const since of [...moments.keys()].toReversed()) {
    if (!edges[since].isCall || edges[since].at > object.call[impossible]) continue;
    if (sweep.steps > maxSteps || found.length === BEGINNINGS || found.at(-1)?.rows.length === 2) break;
    const isAloneEnough = refutes(since, []);
    if (isAloneEnough) alone ??= { since, rows: [impossible], isMinimal: true };
    else if (since === 0 || refutes(since, answered(since))) found.push(shrunk(since, answered(since)));
    if (alone || found.length > 0) maxSteps = Math.min(maxSteps, sweep.steps + TRIAL_STEPS);
  }
  const [best] = found.toSorted(
    (a, b) => Number(b.isMinimal) - Number(a.isMinimal) || a.rows.length - b.rows.length,
  );
  return alone && !(best?.isMinimal && best.rows.length <= READABLE) ? alone : best;
}
