import { INITIAL, OK, OPEN, type Transactions } from '../../columns.ts';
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
import { MinHeap } from '../../../tools/min-heap.ts';

/** The result of the search for an order of register transactions. */
export interface Schedule {
  /** `false` if no order explains the reads; `core` is then the reason. `undefined` if the search gave up. */
  readonly explains: boolean | undefined;
  /** The moves in order. A move is a transaction or, with snapshots, half of one: see {@link startOf}. */
  readonly order: Int32Array;
  /** Transactions that have no valid order on their own. */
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
 * If none can be executed, the latest responsible move is undone, and the reason is remembered: see
 * {@link LearnedConstraints}. On histories of real stores that undoes a few dozen moves at most, so the
 * search is nearly linear. In the worst case it is exponential; it gives up after `conflicts` conflicts.
 */
export function schedule(
  problem: ScheduleProblem,
  budget: Budget,
  conflicts: number = MAX_CONFLICTS,
): Schedule {
  return new Scheduler(problem, budget, conflicts).run();
}

/** The default conflict limit, so that a search without a deadline ends. */
const MAX_CONFLICTS = 5_000_000;

/**
 * The state of a move: not executable because something is missing, queued to be tried, or in a list of moves
 * that wait for something.
 */
const BLOCKED = 0;
const QUEUED = 1;
const WAITING = 2;

class Scheduler {
  readonly #writers: Writers;
  readonly #outcome: Uint8Array;
  readonly #budget: Budget;
  readonly #maxConflicts: number;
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
  readonly #constraints: LearnedConstraints;
  /** The next transaction of the session, and the one that must precede this one, if sessions matter. */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  /** Transactions by due time, and the first one that has not been executed. */
  readonly #byDueTime: Int32Array;
  readonly #dueRank: Int32Array;
  #firstPending = 0;
  readonly #ready: MinHeap;
  readonly #state: Uint8Array;
  /** Lists of moves that wait for another move, and for a key. */
  readonly #waitingForMove: Int32Array;
  readonly #waitingForKey: Int32Array;
  readonly #nextWaiting: Int32Array;
  #conflicts = 0;

  constructor(problem: ScheduleProblem, budget: Budget, maxConflicts: number) {
    const { txns, writers, reads, versions, family, snapshot } = problem;
    const n = txns.length;
    const moves = snapshot ? 2 * n : n;
    this.#writers = writers;
    this.#outcome = txns.outcome;
    this.#budget = budget;
    this.#maxConflicts = maxConflicts;
    this.#split = snapshot;
    this.#position = new Int32Array(moves).fill(-1);
    this.#trail = new Int32Array(moves);
    this.#state = new Uint8Array(moves);
    this.#waitingForMove = new Int32Array(moves).fill(-1);
    this.#waitingForKey = new Int32Array(txns.keys.length).fill(-1);
    this.#nextWaiting = new Int32Array(moves);
    this.#constraints = new LearnedConstraints(new Int32Array(moves), (move) =>
      this.#wake(this.#waitingForMove, move),
    );
    this.#registers = new Registers(txns, reads, versions, {
      onSourcesWritten: (t) => this.#queue(this.#start(t)),
      onKeyChanged: (k) => this.#wake(this.#waitingForKey, k),
    });
    const executed = this.#registers.hasWritten;
    const realTime = family === 'realtime';
    this.#window = new RealTimeWindow(txns, reads.committed, executed, realTime);
    this.#chainOrder = realTime ? new RealTimeChainOrder(txns, writers, versions, executed) : undefined;
    const sessions = family !== 'data';
    this.#next = sessions ? nextInSession(txns, reads.committed) : new Int32Array(n).fill(-1);
    this.#previous = sessions ? previousInSession(txns, reads.committed) : new Int32Array(n).fill(-1);
    const due = dueTimes(txns, reads);
    this.#byDueTime = sortByPosition(due, reads.committed);
    this.#total = snapshot ? 2 * this.#byDueTime.length : this.#byDueTime.length;
    this.#dueRank = new Int32Array(n);
    for (let i = 0; i < this.#byDueTime.length; i++) this.#dueRank[this.#byDueTime[i]] = i;
    this.#ready = new MinHeap(snapshot ? moveDueTimes(due) : due);
    if (!realTime) for (const t of this.#byDueTime) this.#queue(this.#start(t));
  }

  run(): Schedule {
    this.#window.advance((t) => this.#queue(this.#start(t)));
    for (;;) {
      this.#makeMoves();
      if (this.#moveCount === this.#total) return this.#result(true, []);
      if (this.#conflicts++ === this.#maxConflicts) return this.#result(undefined, []);
      const reason = this.#learnFrom(this.#earliest());
      if (reason) return this.#result(false, reason);
    }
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

  #isMade(move: number): boolean {
    return this.#position[move] >= 0;
  }

  /** Makes moves until none is possible. */
  #makeMoves(): void {
    while (this.#ready.size > 0) {
      const move = this.#ready.pop();
      this.#budget.step(4);
      if (this.#state[move] !== QUEUED || this.#isMade(move)) continue;
      this.#state[move] = BLOCKED;
      // A move that is no longer ready will be queued again when it is.
      if (!this.#isReady(move)) continue;
      const key = this.#keyInUse(move);
      if (key >= 0) this.#wait(this.#waitingForKey, key, move);
      else {
        const other = this.#mustFollow(move);
        if (other >= 0) this.#wait(this.#waitingForMove, other, move);
        else this.#make(move);
      }
    }
  }

  #isReady(move: number): boolean {
    const t = this.#transactionOf(move);
    if (!this.#reads(move)) return this.#registers.hasRead[t] === 1;
    const previous = this.#previous[t];
    return (
      this.#registers.hasAllSources(t) &&
      this.#window.isOpenFor(t) &&
      (previous < 0 || this.#registers.hasWritten[previous] === 1)
    );
  }

  /** A key that the move needs and that is in use, or −1. */
  #keyInUse(move: number): number {
    const t = this.#transactionOf(move);
    return this.#writes(move) ? this.#registers.unreadKey(t) : this.#registers.lockedKey(t);
  }

  /** A move that must be made first because of a learned constraint or of real time, or −1. */
  #mustFollow(move: number): number {
    const constraint = this.#constraints.blocking(move, this.#position);
    if (constraint >= 0) return this.#constraints.waitsFor(constraint);
    const first = this.#firstChain(move);
    return first ? this.#end(first.begins) : -1;
  }

  #firstChain(move: number): ReturnType<RealTimeChainOrder['before']> {
    return this.#chainOrder && this.#writes(move)
      ? this.#chainOrder.before(this.#transactionOf(move))
      : undefined;
  }

  #queue(move: number): void {
    if (this.#state[move] !== BLOCKED || this.#isMade(move) || !this.#isReady(move)) return;
    this.#state[move] = QUEUED;
    this.#ready.push(move);
  }

  /**
   * Queues the next transactions of the session, up to the first successful one. All later ones must follow
   * that.
   */
  #queueNext(t: number): void {
    for (let next = this.#next[t]; next >= 0; next = this.#next[next]) {
      this.#queue(this.#start(next));
      if (this.#outcome[next] === OK) return;
    }
  }

  #wait(lists: Int32Array, list: number, move: number): void {
    this.#state[move] = WAITING;
    this.#nextWaiting[move] = lists[list];
    lists[list] = move;
  }

  #wake(lists: Int32Array, list: number): void {
    for (let move = lists[list]; move !== -1; move = this.#nextWaiting[move]) {
      this.#state[move] = QUEUED;
      this.#ready.push(move);
    }
    lists[list] = -1;
  }

  #make(move: number): void {
    const t = this.#transactionOf(move);
    this.#position[move] = this.#moveCount;
    this.#trail[this.#moveCount++] = move;
    if (this.#reads(move)) this.#registers.read(t);
    if (this.#split) this.#registers.lock(t, this.#reads(move) ? t : -1);
    if (this.#writes(move)) this.#registers.write(t);
    this.#wake(this.#waitingForMove, move);
    if (!this.#writes(move)) this.#queue(this.#end(t));
    else {
      this.#queueNext(t);
      this.#window.advance((each) => this.#queue(this.#start(each)));
    }
  }

  /** Undoes all moves from a position on. */
  #undoFrom(position: number): void {
    while (this.#moveCount > position) {
      const move = this.#trail[--this.#moveCount];
      const t = this.#transactionOf(move);
      this.#budget.step(4);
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
      this.#state[move] = QUEUED;
      this.#ready.push(move);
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
   * Called if no move is possible. Undoes the responsible move and learns a constraint. If no move is
   * responsible, returns the transactions that have no valid order.
   */
  #learnFrom(stuck: number): readonly number[] | undefined {
    const conflict = this.#cycleFrom(stuck);
    let { cycle } = conflict;
    let reasons = distinctReasons(conflict.reasons);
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

  /** Follows the moves that wait for each other until one is repeated. */
  #cycleFrom(stuck: number): { readonly cycle: Cycle; readonly reasons: readonly Reason[] } {
    const path: number[] = [];
    const waits: Wait[] = [];
    const indexOf = new Map<number, number>();
    let move = stuck;
    while (!indexOf.has(move)) {
      indexOf.set(move, path.length);
      path.push(move);
      const wait = this.#waitOf(move);
      waits.push(wait);
      move = wait.for;
    }
    const from = indexOf.get(move) as number;
    const cycleWaits = waits.slice(from);
    return {
      cycle: {
        members: [
          ...path.slice(from).map((each) => this.#transactionOf(each)),
          ...cycleWaits.flatMap(({ witnesses }) => witnesses ?? []),
        ],
        constraints: cycleWaits.flatMap(({ constraint }) => constraint ?? []),
      },
      reasons: cycleWaits.flatMap(({ reasons }) => reasons ?? []),
    };
  }

  /** Returns why a move cannot be made. */
  #waitOf(move: number): Wait {
    const t = this.#transactionOf(move);
    if (this.#reads(move)) {
      if (!this.#window.isOpenFor(t)) return { for: this.#end(this.#window.blocking) };
      if (!this.#registers.hasAllSources(t)) return { for: this.#end(this.#registers.missingSource(t)) };
      const previous = this.#previous[t];
      if (previous >= 0 && !this.#registers.hasWritten[previous]) return { for: this.#end(previous) };
    } else if (!this.#registers.hasRead[t]) return { for: this.#start(t) };
    const first = this.#firstChain(move);
    if (first) return { for: this.#end(first.begins), witnesses: first.witnesses };
    const constraint = this.#constraints.blocking(move, this.#position);
    if (constraint >= 0)
      return {
        for: this.#constraints.waitsFor(constraint),
        reasons: this.#constraints.reasonsFor(constraint),
        constraint,
      };
    const key = this.#keyInUse(move);
    if (key < 0) throw new Error(`move ${move} can be made and was not: this is a bug`);
    return this.#writes(move) ? this.#waitForReader(move, key) : this.#waitForLock(move, key);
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
  /** Other transactions that show why it has to wait. */
  readonly witnesses?: readonly number[];
}

/** The next transaction of the same session, or −1. */
function nextInSession(txns: Transactions, committed: Uint8Array): Int32Array {
  const next = new Int32Array(txns.length).fill(-1);
  const last = new Int32Array(txns.processes.length).fill(-1);
  for (let t = 0; t < txns.length; t++) {
    if (!committed[t]) continue;
    const session = txns.process[t];
    if (last[session] >= 0) next[last[session]] = t;
    last[session] = t;
  }
  return next;
}

/**
 * Estimates when each transaction should be executed: by its own return, and by that of every transaction
 * that reads from it. Without times, its estimated position is used. Exact if chains of readers are short.
 */
function dueTimes(txns: Transactions, reads: RegisterReads): Int32Array {
  const due = txns.timed ? returnPositions(txns) : estimatedPositions(txns);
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

function returnPositions(txns: Transactions): Int32Array {
  const due = new Int32Array(txns.length);
  let last = 0;
  for (let t = 0; t < txns.length; t++)
    last = Math.max(last, txns.call[t], txns.return[t] === OPEN ? 0 : txns.return[t]);
  for (let t = 0; t < txns.length; t++) due[t] = txns.return[t] === OPEN ? last + 1 : txns.return[t];
  return due;
}

/** Due times of moves. A transaction that has read is tried before one that is about to read. */
function moveDueTimes(due: Int32Array): Int32Array {
  const moves = new Int32Array(2 * due.length);
  for (let t = 0; t < due.length; t++) {
    moves[2 * t] = 2 * due[t] + 1;
    moves[2 * t + 1] = 2 * due[t];
  }
  return moves;
}
