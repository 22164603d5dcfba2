import type { Budget } from '../../tools/budget.ts';
import { weakestForbidding, type Level } from '../levels.ts';
import { checkWithin } from '../../causal/causal.ts';
import { Findings } from '../findings.ts';
import { forcedCycle, forcedCycleBytes } from './forced-order.ts';
import { closedSubHistoryOf, withoutSessions } from './sub-history.ts';
import { confirmedCore, type OrderRequirement } from './minimal-core.ts';
import { analyseRegisters, type RegisterAnalysis } from './register-versions.ts';
import { MAX_CONFLICTS, schedule, type Schedule } from './schedule/schedule.ts';

/** The effort of the first search for an order, and of those for levels that were not requested: see {@link OrderSearch.attempt}. */
export const FIRST_UNDOS = 4;
/** The numbers of transactions among which {@link forcedCycle} looks, one after the other. The last one needs up to 134 MB. */
const WINDOWS = [1024, 4096, 16_384];
/** A round compares all pairs of a window. So many take about as long as the search needs to undo a transaction. */
const PAIRS_PER_UNDO = 512;

/**
 * The search for an order that meets one requirement. It can be repeated with more effort, and remembers what is decided.
 *
 * It first assumes that the writes of each key respect real time, except where that fails. An order that is found so is a proof. A set of
 * transactions without an order is a counterexample only if a search without the assumption confirms that.
 */
export class OrderSearch {
  readonly requirement: OrderRequirement;
  /** The level that an order proves. */
  readonly level: Level;
  /** The result of the last attempt. */
  result: Schedule | undefined;
  readonly #analysis: RegisterAnalysis;
  #mayHaveTimelyWrites: boolean;
  #isCausalChecked = false;
  /** Transactions at which the last attempt got stuck. */
  #stuckAt: readonly number[] = [];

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

  /** Repeats {@link inferCycle} and {@link attempt} with more and more effort, until that is of no use. */
  decide(budget: Budget): Schedule {
    for (let undos = FIRST_UNDOS; ; undos *= 4) {
      this.inferCycle(undos, budget);
      const result = this.attempt(undos, budget);
      if (this.isOver) return result;
    }
  }

  /**
   * If the last attempt got stuck, looks for a cycle that needs no search. A read of a much older value makes the search hard, because
   * any of the writes in between might be moved. Takes about as long as an {@link attempt} with `undos`.
   */
  inferCycle(undos: number, budget: Budget): void {
    if (!this.result || this.result.explains !== undefined) return;
    let core = this.#isCausalChecked ? [] : this.#causalCycle(budget);
    if (core.length === 0) core = this.#forcedCycle(undos, budget);
    if (core.length > 0) this.result = { ...this.result, explains: false, core };
  }

  /** Among the transactions before the place where the search got stuck. */
  #forcedCycle(undos: number, budget: Budget): readonly number[] {
    const { txns, writers } = this.#analysis;
    const last = this.#stuckAt.reduce((a, b) => Math.max(a, b), 0);
    for (const length of new Set(WINDOWS.map((size) => Math.min(size, txns.length)))) {
      const first = Math.max(0, Math.min(last + (length >> 3), txns.length) - length);
      const window = new Set([...Array.from({ length }, (_, i) => first + i), ...this.#stuckAt]);
      if (!budget.hasRoomFor(forcedCycleBytes(window.size, this.requirement))) break;
      const members = [...window].toSorted((a, b) => a - b);
      const part = analyseRegisters(closedSubHistoryOf(txns, members, writers), new Findings());
      const rounds = Math.max(2, Math.floor((PAIRS_PER_UNDO * undos * txns.length) / length ** 2));
      const core = forcedCycle(part, this.requirement, rounds, budget);
      if (core.length > 0) return core.map((t) => members[t]);
    }
    return [];
  }

  /** Causal consistency without sessions is weaker than every requirement, and its check reaches any distance. */
  #causalCycle(budget: Budget): readonly number[] {
    const { txns } = this.#analysis;
    this.#isCausalChecked = true;
    const operations = new Set(checkWithin(withoutSessions(txns), {}, budget).anomalies[0]?.operations);
    const members = [...txns.operation.keys()].filter((t) => operations.has(txns.operation[t]));
    return members.length === 0 ? [] : confirmedCore(this.#analysis, this.requirement, members);
  }

  #search(undos: number, budget: Budget): Schedule {
    const problem = { ...this.#analysis, ...this.requirement };
    const timely = this.#mayHaveTimelyWrites
      ? schedule({ ...problem, timelyWrites: 'assumed' }, budget, MAX_CONFLICTS, undos)
      : undefined;
    if (timely?.explains === true) return timely;
    if (timely?.explains === false) {
      this.#mayHaveTimelyWrites = false;
      const core = confirmedCore(this.#analysis, this.requirement, timely.core);
      if (core.length > 0) return { ...timely, core };
    }
    const result = schedule(problem, budget, MAX_CONFLICTS, undos);
    this.#stuckAt = (timely ?? result).core;
    return result;
  }
}
