import type { CausalBase } from '../causal/base.ts';
import { OK } from '../transactions/columns.ts';
import { numberIn } from '../tools/groups.ts';

/**
 * Maps transactions to clients. A client that continued after an operation of unknown outcome has several
 * sessions in the {@link CausalBase}; here they are joined again.
 */
export class Clients {
  readonly count: number;
  readonly #base: CausalBase;
  /** The client of each session, numbered from 0. */
  readonly #ofChain: Int32Array;

  constructor(base: CausalBase) {
    const numbers = new Map<number, number>();
    this.#base = base;
    this.#ofChain = Int32Array.from(base.txns.processes, (name) => numberIn(numbers, name));
    this.count = numbers.size;
  }

  of(t: number): number {
    return this.#ofChain[this.#base.txns.process[t]];
  }

  /**
   * Whether one transaction precedes another of the same client. If a client's operations overlap, their
   * times decide.
   */
  precedes(before: number, after: number): boolean {
    const { outcome, timed, return: returned, call } = this.#base.txns;
    return (
      before < after &&
      outcome[before] === OK &&
      this.of(before) === this.of(after) &&
      !(timed && returned[before] >= call[after])
    );
  }

  /** All transactions that took effect, grouped by client and in client order. */
  transactionsByClient(): Int32Array {
    const { members, branchedFrom } = this.#base;
    // Most histories have one session per client, and sessions are sorted already.
    if (branchedFrom.every((at) => at < 0)) return members;
    return members.toSorted((a, b) => this.of(a) - this.of(b) || a - b);
  }
}
