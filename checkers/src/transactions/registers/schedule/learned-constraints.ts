/**
 * # Constraints learned during the search for an order
 *
 * Transactions are executed one by one. If some of them wait for each other in a cycle,
 * earlier moves are responsible: they block a transaction that could have been executed before them. The
 * latest responsible move is undone, and a constraint is learned: it has to wait for the move that it
 * blocked, as long as the other responsible moves stay. If it blocked several, waiting for any of them is
 * enough. One is chosen, and the choice can later be responsible for a conflict itself.
 *
 * This is conflict-driven search as in SAT solvers (Marques-Silva & Sakallah 1999), with "executes before" in
 * place of variables.
 */
/** A move or a choice that is responsible for a conflict. */
export interface Reason {
  /** The level of the move or choice: see {@link levelOf} and {@link choiceLevel}. */
  readonly level: number;
  /** The move that was blocked. For a choice, its constraint. */
  readonly blocked: number;
}

/** Moves and choices have levels in one common order. A choice precedes the move at its position. */
export function levelOf(position: number): number {
  return 2 * position + 1;
}

function choiceLevel(position: number): number {
  return 2 * position;
}

/**
 * The origin of a constraint: transactions that wait for each other, because of their reads and writes or of
 * other constraints.
 */
export interface Cycle {
  readonly members: readonly number[];
  readonly constraints: readonly number[];
}

export class LearnedConstraints {
  readonly #first: Int32Array;
  readonly #next: number[] = [];
  readonly #move: number[] = [];
  readonly #waitsFor: number[] = [];
  readonly #alternatives: (readonly number[])[] = [];
  readonly #position: number[] = [];
  readonly #reasons: (readonly Reason[])[] = [];
  readonly #cycle: Cycle[] = [];
  readonly #isDropped: boolean[] = [];
  /** The constraints that are dropped when the move at a position is undone. */
  readonly #droppedWith = new Map<number, number[]>();

  constructor(moves: number) {
    this.#first = new Int32Array(moves).fill(-1);
  }

  /** A constraint that makes move `t` wait, or −1. */
  blocking(t: number, position: Int32Array): number {
    for (let constraint = this.#first[t]; constraint !== -1; constraint = this.#next[constraint])
      if (position[this.#waitsFor[constraint]] < 0) return constraint;
    return -1;
  }

  waitsFor(constraint: number): number {
    return this.#waitsFor[constraint];
  }

  /** The reasons of a constraint, including itself if it was a choice. */
  reasonsFor(constraint: number): readonly Reason[] {
    const reasons = this.#reasons[constraint];
    if (this.#alternatives[constraint].length === 0) return reasons;
    return [...reasons, { level: choiceLevel(this.#position[constraint]), blocked: constraint }];
  }

  /**
   * Adds a constraint: `move`, which was about to be made at `position`, must wait for one of `anyOf` as long
   * as the reasons hold.
   */
  learn(
    move: number,
    anyOf: readonly number[],
    reasons: readonly Reason[],
    position: number,
    cycle: Cycle,
  ): void {
    const constraint = this.#move.length;
    this.#move.push(move);
    this.#waitsFor.push(anyOf[0]);
    this.#alternatives.push(anyOf.slice(1));
    this.#position.push(position);
    this.#reasons.push(reasons);
    this.#cycle.push(cycle);
    this.#isDropped.push(false);
    this.#next.push(this.#first[move]);
    this.#first[move] = constraint;
    if (reasons.length === 0) return;
    const latest = (Math.max(...reasons.map(({ level }) => level)) - 1) >> 1;
    const list = this.#droppedWith.get(latest);
    if (list) list.push(constraint);
    else this.#droppedWith.set(latest, [constraint]);
  }

  /** Called when the move at this position is undone. Drops all constraints that depend on it. */
  undo(position: number): void {
    const dropped = this.#droppedWith.get(position);
    if (!dropped) return;
    for (const constraint of dropped) this.#drop(constraint);
    this.#droppedWith.delete(position);
  }

  /**
   * Called when the choice of a constraint has led to a conflict, with its other reasons. Makes the next
   * choice. If there is none, returns the reasons why the constraint cannot be satisfied.
   */
  chooseNext(
    constraint: number,
    furtherReasons: readonly Reason[],
    cycle: Cycle,
  ): readonly Reason[] | undefined {
    const level = choiceLevel(this.#position[constraint]);
    for (let later = constraint + 1; later < this.#move.length; later++)
      if (
        !this.#isDropped[later] &&
        this.#reasons[later]?.some((reason) => reason.level === level && reason.blocked === constraint)
      )
        this.#drop(later);
    this.#drop(constraint);
    const reasons = distinctReasons([...furtherReasons, ...this.#reasons[constraint]]);
    const alternatives = this.#alternatives[constraint];
    if (alternatives.length === 0) return reasons;
    this.learn(this.#move[constraint], alternatives, reasons, this.#position[constraint], {
      ...cycle,
      constraints: [...cycle.constraints, constraint],
    });
    return undefined;
  }

  /** Forgets all constraints, in a time that is linear in their number. */
  clear(): void {
    for (const move of this.#move) this.#first[move] = -1;
    const lists = [
      this.#next,
      this.#move,
      this.#waitsFor,
      this.#alternatives,
      this.#position,
      this.#reasons,
      this.#cycle,
      this.#isDropped,
    ];
    for (const list of lists) list.length = 0;
    this.#droppedWith.clear();
  }

  positionOf(constraint: number): number {
    return this.#position[constraint];
  }

  /** All transactions of a cycle, and of the cycles that its constraints come from. */
  transactionsOf(cycle: Cycle): number[] {
    const members = new Set(cycle.members);
    const constraints = new Set(cycle.constraints);
    for (const constraint of constraints) {
      const from = this.#cycle[constraint];
      for (const t of from.members) members.add(t);
      for (const other of from.constraints) constraints.add(other);
    }
    return [...members].toSorted((a, b) => a - b);
  }

  #drop(constraint: number): void {
    if (this.#isDropped[constraint]) return;
    this.#isDropped[constraint] = true;
    const move = this.#move[constraint];
    if (this.#first[move] === constraint) this.#first[move] = this.#next[constraint];
    else {
      let before = this.#first[move];
      while (this.#next[before] !== constraint) before = this.#next[before];
      this.#next[before] = this.#next[constraint];
    }
  }
}

/** Removes duplicates. */
export function distinctReasons(reasons: readonly Reason[]): readonly Reason[] {
  return reasons.filter(
    ({ level, blocked }, i) =>
      reasons.findIndex((other) => other.level === level && other.blocked === blocked) === i,
  );
}
