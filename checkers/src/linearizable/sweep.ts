import type { History, Operations } from '../history.ts';
import { FAIL, INFO, OK } from '../history/outcome-codes.ts';
import type { Model } from '../model.ts';
import type { Budget } from '../tools/budget.ts';
import { Kinds } from './search.ts';
import { NO_STATE, States } from './states.ts';

/** The call or the return of an operation. `at` is its index in the history. */
export interface Edge {
  readonly row: number;
  readonly at: number;
  readonly isCall: boolean;
}

/** An operation that took effect between two states, and the one before it. */
export interface Step {
  readonly row: number;
  readonly from: number;
  readonly to: number;
  readonly previous: Step | undefined;
}

/** One way in which the operations so far may have taken effect. The sets have a bit for each pending operation. */
export interface Configuration {
  readonly state: number;
  /** The operations that must still take effect before they return. */
  readonly owed: bigint;
  /** Those that have changed the state. One that was legal without changing it is not owed, but may still be used instead. */
  readonly used: bigint;
  /** The number of successful operations that have taken effect. */
  readonly placed: number;
  readonly last: Step | undefined;
}

/** All that is possible between two edges. */
export interface Moment {
  readonly pending: readonly number[];
  readonly configurations: readonly Configuration[];
}

const BYTES_PER_CONFIGURATION = 200;

/**
 * # All possible states over time
 *
 * Follows the history of one object edge by edge, with every configuration that is possible at that moment. A call adds those
 * in which the operation takes effect; a return removes those in which it has not. The search for a verdict is faster, because it
 * stops at the first order, but it does not know what else was possible. Exponential in the concurrency at worst.
 */
export class Sweep<Ops extends Operations, State> {
  readonly edges: readonly Edge[];
  readonly states: States<Ops, State>;
  readonly start: Moment = {
    pending: [],
    configurations: [{ state: 0, owed: 0n, used: 0n, placed: 0, last: undefined }],
  };
  /** The work done so far: operations tried, and configurations compared. */
  steps = 0;
  /** The number of configurations that the caller keeps, for the limit on memory. */
  held = 0;
  readonly #outcome: Uint8Array;
  readonly #budget: Budget;
  readonly #kinds: Kinds<Ops>;
  readonly #bit: bigint[] = [];
  /** The bit of the previous operation of unknown outcome that does the same. That one is used first. */
  readonly #twin: bigint[] = [];

  /** `isAnonymous`: `step` does not depend on the process or the time. See {@link States.readsMore}. */
  constructor(object: History<Ops>, model: Model<Ops, State>, budget: Budget, isAnonymous: boolean) {
    this.states = new States(model, object);
    this.#outcome = object.outcome;
    this.#budget = budget;
    this.#kinds = new Kinds(object, isAnonymous);
    const edges: Edge[] = [];
    for (const [row, outcome] of object.outcome.entries()) {
      if (outcome !== FAIL) edges.push({ row, at: object.call[row], isCall: true });
      if (outcome === OK) edges.push({ row, at: object.return[row], isCall: false });
    }
    this.edges = edges.toSorted((a, b) => a.at - b.at);
    const free: bigint[] = [];
    const lastOfKind = new Map<number, bigint>();
    let slots = 0n;
    for (const { row, isCall } of this.edges) {
      if (isCall) this.#bit[row] = free.pop() ?? 1n << slots++;
      else free.push(this.#bit[row]);
      if (object.outcome[row] !== INFO) continue;
      this.#twin[row] = lastOfKind.get(this.#kinds.of(row)) ?? 0n;
      lastOfKind.set(this.#kinds.of(row), this.#bit[row]);
    }
  }

  /**
   * The moment after an edge. An operation that is not `required` may return without having taken effect. `undefined` if the
   * budget is exceeded, or {@link Sweep.steps} exceeds `maxSteps`.
   */
  after(moment: Moment, { row, isCall }: Edge, required: boolean, maxSteps: number): Moment | undefined {
    const bit = this.#bit[row];
    const pending = isCall ? [...moment.pending, row] : moment.pending.filter((other) => other !== row);
    const byState = new Map<number, Configuration[]>();
    const queue: [Configuration, untried: readonly number[]][] = [];
    for (const old of moment.configurations) {
      if (isCall) {
        const called = this.#outcome[row] === OK ? { ...old, owed: old.owed | bit } : old;
        const settled = this.#settle(called, [row]);
        // The other pending operations have been tried before, unless this one has just taken effect.
        queue.push([settled, settled === called ? [row] : pending]);
      } else if (!required || !(old.owed & bit))
        queue.push([{ ...old, owed: old.owed & ~bit, used: old.used & ~bit }, []]);
    }
    for (const [one, untried] of queue) {
      const bytes = BYTES_PER_CONFIGURATION * (this.held + queue.length) + this.states.bytes;
      if (this.steps > maxSteps || this.#budget.isExceeded(bytes)) return undefined;
      const others = byState.get(one.state) ?? [];
      this.steps += 1 + (others.length >> 3);
      if (others.some((other) => covers(other, one))) continue;
      byState.set(one.state, [...others.filter((other) => !covers(one, other)), one]);
      for (const next of untried) {
        if (one.used & this.#bit[next] || (this.#twin[next] ?? 0n) & ~one.used) continue;
        const to = this.#step(one.state, next);
        if (to !== NO_STATE && to !== one.state)
          queue.push([this.#settle(this.#place(one, next, to), pending), pending]);
      }
    }
    return { pending, configurations: [...byState.values()].flat() };
  }

  /**
   * The order that leads to a configuration, with one choice wherever the model has several next states. Of an operation that was
   * placed twice, only the later step changed the state.
   */
  orderOf({ state, last }: Configuration): Omit<Step, 'previous'>[] {
    const steps = new Map<number, Omit<Step, 'previous'>>();
    let [to] = this.states.numbersIn(state);
    for (let step = last; step; step = step.previous) {
      const { row } = step;
      const leadsThere = (from: number): boolean => {
        const next = this.#step(from, row);
        return next !== NO_STATE && this.states.numbersIn(next).includes(to);
      };
      const choices = this.states.numbersIn(step.from);
      const from = choices.length === 1 ? choices[0] : (choices.find(leadsThere) ?? choices[0]);
      if (!steps.has(row)) steps.set(row, { row, from, to });
      to = from;
    }
    return [...steps.values()].toReversed();
  }

  /** Places the owed operations that are legal without changing the state. */
  #settle(configuration: Configuration, rows: readonly number[]): Configuration {
    let one = configuration;
    for (const row of rows)
      if (one.owed & this.#bit[row] && this.#step(one.state, row) === one.state)
        one = this.#place(one, row, one.state);
    return one;
  }

  #place({ state, owed, used, placed, last }: Configuration, row: number, to: number): Configuration {
    const bit = this.#bit[row];
    return {
      state: to,
      owed: owed & ~bit,
      used: to === state ? used : used | bit,
      placed: owed & bit ? placed + 1 : placed,
      last: { row, from: state, to, previous: last },
    };
  }

  #step(state: number, row: number): number {
    this.steps++;
    return this.states.step(state, row, this.#kinds.of(row));
  }
}

/** Whether `a` can continue in every way that `b` can, if both have the same state. */
function covers(a: Configuration, b: Configuration): boolean {
  return (a.owed | b.owed) === b.owed && (a.used | b.used) === b.used;
}
