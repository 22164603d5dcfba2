import { INITIAL, OPEN, type Transactions } from '../../columns.ts';
import type { Family } from '../../levels.ts';
import { sortByPosition, estimatedPositions } from '../../estimated-order.ts';
import { previousInSession } from '../../graph/order-edges.ts';
import type { RegisterReads } from '../register-reads.ts';
import type { RegisterVersions } from '../register-versions.ts';
import type { Writers } from '../../writers.ts';
import { RealTimeChainOrder } from './chain-order.ts';
import { RealTimeWindow } from './real-time-window.ts';
import {
  distinctReasons,
  LearnedConstraints,
  levelOf,
  type Cycle,
  type Reason,
} from './learned-constraints.ts';
import { Registers } from './registers.ts';
import type { Budget } from '../../../tools/budget.ts';

/** The result of the search for an order of register transactions. */
export interface Schedule {
  /** `false` if no order explains the reads; `core` is then the reason. `undefined` if the search gave up. */
  readonly explains: boolean | undefined;
  /** The moves in order. A move is a transaction or, with snapshots, half of one: see {@link startOf}. */
  readonly order: Int32Array;
  /** Transactions that have no valid order on their own. If the search gave up, some of those that made it hard. */
  readonly core: readonly number[];
  readonly conflicts: number;
}

export interface ScheduleProblem {
  readonly txns: Transactions;
  readonly writers: Writers;
  readonly reads: RegisterReads;
  readonly versions: RegisterVersions;
  /** What the order must respect: nothing, sessions, or sessions and real time. */
  readonly family: Family;
  /** Whether transactions read at one moment and write at a later one, as under snapshot isolation. */
  readonly snapshot: boolean;
  /**
   * Whether the writes of each key respect real time, as they do in most stores, however stale the reads are. That leaves few choices.
   *
   * - `required`: only such orders are searched for. If there is none, there may still be another one.
   * - `assumed`: when some transactions have no such order, the assumption is dropped among them, and kept for all others. So the
   *   result does not depend on it.
   */
  readonly timelyWrites?: 'required' | 'assumed';
}

/** With snapshots, transaction `t` consists of two moves: it reads at `2t` and writes at `2t + 1`. */
function startOf(t: number): number {
  return 2 * t;
}

/**
 * Searches for an order of transactions by executing them. A transaction can be executed when the
 * transactions that it reads from, and those that precede it in its session or in real time, have been
 * executed, and when no other one still has to read a version that it would overwrite.
 *
 * The search takes the transaction that is due first, and executes depth first whatever that waits for. If the waits form
 * a cycle, the latest responsible move is undone, and the reason is remembered: see {@link LearnedConstraints}. A cycle is
 * thus met soon after the move that caused it, and on histories of real stores the search is nearly linear. In the worst
 * case it is exponential; it gives up after `conflicts` conflicts, or when it has undone every move `undos` times on average.
 */
export function schedule(
  problem: ScheduleProblem,
  budget: Budget,
  conflicts: number = MAX_CONFLICTS,
  undos: number = Infinity,
): Schedule {
  return new Scheduler(problem, budget).run(conflicts, undos);
}

/** The default conflict limit, so that a search without a deadline ends. */
export const MAX_CONFLICTS: number = 5_000_000;

/** A search of fewer moves may undo as many as one of this size. */
const FEW_MOVES = 10_000;

/**
 * The strength of a reason to wait. The two weak ones are guesses at the order of two writes. If a cycle has guesses, the
 * weakest is given up, and nothing is learned.
 */
const READ_FOR_LONGER = 1;
const WRITTEN_LATER = 2;
const CERTAIN = 3;

class Scheduler {
  readonly #writers: Writers;
  readonly #budget: Budget;
  /** Whether a transaction consists of two moves. */
  readonly #split: boolean;
  /** The position of each move. −1 if it has not been made. */
  readonly #position: Int32Array;
  readonly #trail: Int32Array;
  #moveCount = 0;
  readonly #total: number;
  readonly #registers: Registers;
  readonly #window: RealTimeWindow;
  readonly #chainOrder: RealTimeChainOrder | undefined;
  readonly #chainStrength: number;
  /** If timely writes are only assumed: the transactions among which that is a guess. */
  readonly #exempt: Set<number> | undefined;
  readonly #constraints: LearnedConstraints;
  /** The transaction that must precede this one, if sessions matter. */
  readonly #previous: Int32Array;
  /** Transactions by due time, and the first one that has not been executed. */
  readonly #byDueTime: Int32Array;
  readonly #dueRank: Int32Array;
  #firstPending = 0;
  /** Moves of which each waits for the next, and why. */
  readonly #path: number[] = [];
  readonly #waits: Wait[] = [];
  readonly #isOnPath: Uint8Array;
  /** For each move, the strength up to which it makes no more guesses, because one has closed a cycle. */
  readonly #givenUp: Uint8Array;
  /** The last transactions that had no order with timely writes. */
  #untimely: readonly number[] | undefined;
  #conflicts = 0;
  #undone = 0;

  constructor(problem: ScheduleProblem, budget: Budget) {
    const { txns, writers, reads, versions, family, snapshot } = problem;
    const n = txns.length;
    const moves = snapshot ? 2 * n : n;
    this.#writers = writers;
    this.#budget = budget;
    this.#split = snapshot;
    this.#position = new Int32Array(moves).fill(-1);
    this.#trail = new Int32Array(moves);
    this.#isOnPath = new Uint8Array(moves);
    this.#givenUp = new Uint8Array(moves);
    this.#constraints = new LearnedConstraints(moves);
    this.#registers = new Registers(txns, reads, versions);
    const executed = this.#registers.hasWritten;
    const realTime = family === 'realtime';
    this.#window = new RealTimeWindow(txns, reads.committed, executed, realTime);
    this.#chainOrder =
      realTime || txns.timed
        ? new RealTimeChainOrder(txns, writers, versions, executed, realTime ? 'accesses' : 'writes')
        : undefined;
    this.#chainStrength = realTime || problem.timelyWrites ? CERTAIN : WRITTEN_LATER;
    this.#exempt = !realTime && problem.timelyWrites === 'assumed' ? new Set() : undefined;
    this.#previous =
      family === 'data' ? new Int32Array(n).fill(-1) : previousInSession(txns, reads.committed);
    const due = dueTimes(txns, reads, realTime);
    this.#byDueTime = sortByPosition(due, reads.committed);
    this.#total = snapshot ? 2 * this.#byDueTime.length : this.#byDueTime.length;
    this.#dueRank = new Int32Array(n);
    for (let i = 0; i < this.#byDueTime.length; i++) this.#dueRank[this.#byDueTime[i]] = i;
  }

  run(maxConflicts: number, maxUndos: number): Schedule {
    this.#window.advance();
    while (this.#moveCount < this.#total) {
      const waits = this.#makeWithAllBefore(this.#earliest());
      if (!waits) continue;
      if (this.#conflicts++ === maxConflicts || this.#undone > maxUndos * Math.max(this.#total, FEW_MOVES))
        return this.#result(undefined, this.#untimely ?? waits.map((wait) => this.#transactionOf(wait.for)));
      const core = this.#learnFrom(waits);
      if (core && !this.#dropAssumptionAmong(core)) return this.#result(false, core);
    }
    return this.#result(true, []);
  }

  /** Returns false if there was none to drop. Then these transactions have no order at all. */
  #dropAssumptionAmong(core: readonly number[]): boolean {
    const exempt = this.#exempt;
    if (!exempt || core.every((t) => exempt.has(t))) return false;
    this.#untimely = core;
    for (const t of core) exempt.add(t);
    // Any of them may follow from the assumption.
    this.#constraints.clear();
    return true;
  }

  #result(explains: boolean | undefined, core: readonly number[]): Schedule {
    return { explains, order: this.#trail.slice(0, this.#moveCount), core, conflicts: this.#conflicts };
  }

  #start(t: number): number {
    return this.#split ? startOf(t) : t;
  }

  #end(t: number): number {
    return this.#split ? startOf(t) + 1 : t;
  }

  #transactionOf(move: number): number {
    return this.#split ? move >> 1 : move;
  }

  #reads(move: number): boolean {
    return !this.#split || (move & 1) === 0;
  }

  #writes(move: number): boolean {
    return !this.#split || (move & 1) === 1;
  }

  /** Makes a move, and first all that it waits for. Stops at waits that form a cycle, and returns them. */
  #makeWithAllBefore(goal: number): readonly Wait[] | undefined {
    const path = this.#path;
    const waits = this.#waits;
    for (let move: number | undefined = goal; move !== undefined;) {
      this.#budget.step(4);
      const wait = this.#waitOf(move);
      if (!wait) {
        this.#isOnPath[move] = 0;
        this.#make(move);
        waits.pop();
        move = path.pop();
        continue;
      }
      this.#isOnPath[move] = 1;
      path.push(move);
      waits.push(wait);
      move = wait.for;
      if (!this.#isOnPath[move]) continue;
      const cycle = waits.slice(path.lastIndexOf(move));
      const weakest = cycle.reduce((least, { strength = CERTAIN }) => Math.min(least, strength), CERTAIN);
      const kept = weakest === CERTAIN ? 0 : waits.findLastIndex(({ strength }) => strength === weakest);
      move = path[kept];
      for (const each of path.splice(kept)) this.#isOnPath[each] = 0;
      waits.length = kept;
      if (weakest === CERTAIN) return cycle;
      this.#givenUp[move] = weakest;
    }
    return undefined;
  }

  #make(move: number): void {
    const t = this.#transactionOf(move);
    this.#position[move] = this.#moveCount;
    this.#trail[this.#moveCount++] = move;
    if (this.#reads(move)) this.#registers.read(t);
    if (this.#split) this.#registers.lock(t, this.#reads(move) ? t : -1);
    if (!this.#writes(move)) return;
    this.#registers.write(t);
    this.#window.advance();
  }

  /** Undoes all moves from a position on. */
  #undoFrom(position: number): void {
    while (this.#moveCount > position) {
      const move = this.#trail[--this.#moveCount];
      const t = this.#transactionOf(move);
      this.#budget.step(4);
      this.#undone++;
      this.#position[move] = -1;
      this.#constraints.undo(this.#moveCount);
      if (this.#writes(move)) {
        this.#registers.undoWrite(t);
        this.#chainOrder?.undo(t);
        this.#window.undo(t);
        this.#firstPending = Math.min(this.#firstPending, this.#dueRank[t]);
      }
      if (this.#split) this.#registers.lock(t, this.#reads(move) ? -1 : t);
      if (this.#reads(move)) this.#registers.undoRead(t);
    }
    this.#window.close();
  }

  /** The move with the earliest due time that has not been made. */
  #earliest(): number {
    const { hasRead, hasWritten } = this.#registers;
    while (hasWritten[this.#byDueTime[this.#firstPending]] === 1) this.#firstPending++;
    const t = this.#byDueTime[this.#firstPending];
    return hasRead[t] === 1 ? this.#end(t) : this.#start(t);
  }

  /**
   * Called with a cycle of waits. Undoes the responsible move and learns a constraint. If no move is
   * responsible, returns the transactions that have no valid order.
   */
  #learnFrom(waits: readonly Wait[]): readonly number[] | undefined {
    let cycle: Cycle = {
      members: waits.flatMap((wait) => [this.#transactionOf(wait.for), ...(wait.witnesses ?? [])]),
      constraints: waits.flatMap(({ constraint }) => constraint ?? []),
    };
    let reasons = distinctReasons(waits.flatMap((wait) => wait.reasons ?? []));
    for (;;) {
      if (reasons.length === 0) return this.#constraints.transactionsOf(cycle);
      const level = Math.max(...reasons.map((reason) => reason.level));
      const position = (level - 1) >> 1;
      const blockedMoves = reasons.filter((reason) => reason.level === level).map(({ blocked }) => blocked);
      if (level === levelOf(position)) {
        const earlier = reasons.filter((reason) => reason.level !== level);
        const move = this.#trail[position];
        this.#undoFrom(position);
        this.#constraints.learn(move, blockedMoves, earlier, position, cycle);
        return undefined;
      }
      const constraint = Math.max(...blockedMoves);
      this.#undoFrom(this.#constraints.positionOf(constraint));
      const rest = reasons.filter((reason) => reason.level !== level || reason.blocked !== constraint);
      const furtherReasons = this.#constraints.chooseNext(constraint, rest, cycle);
      if (furtherReasons === undefined) return undefined;
      reasons = furtherReasons;
      cycle = { ...cycle, constraints: [...cycle.constraints, constraint] };
    }
  }

  /** Why a move cannot be made, unless it can. */
  #waitOf(move: number): Wait | undefined {
    const t = this.#transactionOf(move);
    if (this.#reads(move)) {
      if (!this.#window.isOpenFor(t)) return { for: this.#end(this.#window.blocking) };
      const previous = this.#previous[t];
      if (previous >= 0 && !this.#registers.hasWritten[previous]) return { for: this.#end(previous) };
      const source = this.#registers.missingSource(t);
      if (source >= 0) return { for: this.#end(source) };
      const first = this.#chainOrder?.before(t);
      if (first) {
        const isGuess = this.#exempt?.has(t) === true && this.#exempt.has(first.begins);
        const strength = isGuess ? WRITTEN_LATER : this.#chainStrength;
        if (this.#givenUp[move] < strength)
          return { for: this.#end(first.begins), witnesses: first.witnesses, strength };
      }
    } else if (!this.#registers.hasRead[t]) return { for: this.#start(t) };
    const constraint = this.#constraints.blocking(move, this.#position);
    if (constraint >= 0)
      return {
        for: this.#constraints.waitsFor(constraint),
        reasons: this.#constraints.reasonsFor(constraint),
        constraint,
      };
    const key = this.#writes(move) ? this.#registers.unreadKey(t) : this.#registers.lockedKey(t);
    if (key >= 0) return this.#writes(move) ? this.#waitForReader(move, key) : this.#waitForLock(move, key);
    if (!this.#chainOrder || !this.#reads(move) || this.#givenUp[move] >= READ_FOR_LONGER) return undefined;
    const likely = this.#chainOrder.likelyBefore(t);
    return likely < 0 ? undefined : { for: this.#end(likely), strength: READ_FOR_LONGER };
  }

  /** The writer of the version that is still to be read is responsible, unless it is the initial version. */
  #waitForReader(move: number, key: number): Wait {
    const reader = this.#start(this.#registers.readerOf(key, this.#transactionOf(move)));
    const version = this.#registers.currentVersion(key);
    if (version === INITIAL) return { for: reader };
    const writer = this.#writers.of[version];
    const level = levelOf(this.#position[this.#end(writer)]);
    return { for: reader, reasons: [{ level, blocked: move }], witnesses: [writer] };
  }

  #waitForLock(move: number, key: number): Wait {
    const holder = this.#registers.holderOf(key);
    const level = levelOf(this.#position[this.#start(holder)]);
    return { for: this.#end(holder), reasons: [{ level, blocked: move }] };
  }
}

interface Wait {
  readonly for: number;
  /** The moves that make it wait. Absent if it always has to wait. */
  readonly reasons?: readonly Reason[];
  readonly constraint?: number;
  /** Default: {@link CERTAIN}. */
  readonly strength?: number;
  /** Other transactions that show why it has to wait. */
  readonly witnesses?: readonly number[];
}

/**
 * Estimates when each transaction should be executed: by its own return, and by that of every transaction
 * that reads from it. Without times, its estimated position is used. Exact if chains of readers are short.
 *
 * A transaction of unknown outcome has no return. Real time tells when its writes must be executed. Without that, its call is the best guess.
 */
function dueTimes(txns: Transactions, reads: RegisterReads, realTime: boolean): Int32Array {
  const due = txns.timed ? returnPositions(txns, realTime) : estimatedPositions(txns);
  const sorted = sortByPosition(due, reads.committed);
  for (let pass = 0; pass < 2; pass++)
    for (let i = sorted.length - 1; i >= 0; i--) {
      const t = sorted[i];
      for (let m = txns.start[t]; m < txns.start[t + 1]; m++) {
        const from = reads.source[m];
        if (from >= 0 && due[from] > due[t]) due[from] = due[t];
      }
    }
  return due;
}

function returnPositions(txns: Transactions, realTime: boolean): Int32Array {
  const due = new Int32Array(txns.length);
  let last = 0;
  for (let t = 0; t < txns.length; t++)
    last = Math.max(last, txns.call[t], txns.return[t] === OPEN ? 0 : txns.return[t]);
  for (let t = 0; t < txns.length; t++)
    due[t] = txns.return[t] === OPEN ? (realTime ? last + 1 : txns.call[t]) : txns.return[t];
  return due;
}
