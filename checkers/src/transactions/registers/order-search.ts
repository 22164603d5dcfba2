import type { Budget } from '../../tools/budget.ts';
import { weakestForbidding, type Level } from '../levels.ts';
import { confirmedCore, type OrderRequirement } from './minimal-core.ts';
import type { RegisterAnalysis } from './register-versions.ts';
import { MAX_CONFLICTS, schedule, type Schedule } from './schedule/schedule.ts';

/**
 * The search for an order that meets one requirement. It can be repeated with more effort, and remembers what is decided.
 *
 * It first assumes that the writes of each key respect real time. An order that is found so is a proof. A set of transactions
 * without such an order is a counterexample only if it has no order without the assumption either.
 */
export class OrderSearch {
  readonly requirement: OrderRequirement;
  /** The level that an order proves. */
  readonly level: Level;
  /** The result of the last attempt. */
  result: Schedule | undefined;
  readonly #analysis: RegisterAnalysis;
  #mayHaveTimelyWrites: boolean;

  constructor(analysis: RegisterAnalysis, requirement: OrderRequirement) {
    this.requirement = requirement;
    this.level = weakestForbidding({
      family: requirement.family,
      class: requirement.snapshot ? 'fork' : 'any',
    });
    this.#analysis = analysis;
    this.#mayHaveTimelyWrites = analysis.txns.timed && requirement.family !== 'realtime';
  }

  /** Whether more effort is of no use: there is a result, or the search has met its own limit. */
  get isOver(): boolean {
    return (
      this.result !== undefined &&
      (this.result.explains !== undefined || this.result.conflicts > MAX_CONFLICTS)
    );
  }

  /** `undos` is how often each move may be undone on average, so the time is linear in it and in the history. */
  attempt(undos: number, budget: Budget): Schedule {
    if (!this.result || !this.isOver) this.result = this.#search(undos, budget);
    return this.result;
  }

  #search(undos: number, budget: Budget): Schedule {
    const problem = { ...this.#analysis, ...this.requirement };
    if (this.#mayHaveTimelyWrites) {
      const timely = schedule({ ...problem, hasTimelyWrites: true }, budget, MAX_CONFLICTS, undos);
      if (timely.explains === true) return timely;
      if (timely.explains === false) {
        this.#mayHaveTimelyWrites = false;
        const core = confirmedCore(this.#analysis, this.requirement, timely.core);
        if (core.length > 0) return { ...timely, core };
      }
    }
    return schedule(problem, budget, MAX_CONFLICTS, undos);
  }
}
