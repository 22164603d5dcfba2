/**
 * The values of registers, each written once, as records of {@link VALUE_FIELDS} integers. The initial values come first.
 * All fields are 0 for a value that was neither written nor read.
 */
export type ValueRecords = Int32Array;
export const VALUE_FIELDS = 8;
/** The position of the invocation that wrote it, plus 1. */
export const WRITTEN = 0;
/** The last invocation among the operations that wrote, read or replaced it, plus 1. */
export const LAST_CALL = 1;
/** {@link LATEST} minus the first return among them. */
export const FIRST_RETURN = 2;
/** The value by which a compare-and-set replaced it. */
export const NEXT = 3;
/** The number of its key, from 1. */
export const KEY = 4;
/** In a chain of compare-and-sets: the first value, plus 1. */
const HEAD = 5;
/** The first value is not known. It remains so if compare-and-sets replaced the values in a circle, which is impossible. */
const CIRCULAR = -1;
/** At the first value of a chain: the last invocation of the whole chain, plus 1. */
const CHAIN_LAST_CALL = 6;
/** The position of the event before which it took effect, plus 1. Initial values: 1. */
const SINCE = 7;

export const LATEST: number = 2 ** 31 - 1;

/** The fields of a refused compare-and-set: the expected value, its invocation, its return, and the number of its key. */
export const REFUSAL_FIELDS = 4;

/** What happened to one register. */
export interface RegisterEvents {
  readonly initial: number;
  /**
   * What happens at the returns, in order: value + 1 if one of its operations returns for the first time, −1 − i for
   * refusal i, and 0 for all others.
   */
  readonly events: Int32Array;
  /** Values that were perhaps written and never read, in order of invocation. */
  readonly optional: readonly number[];
}

/** The number of events in which a value is sought that can replace another. */
const LOOKAHEAD = 2000;

/** The number of decisions that can be revised, and the number of revisions for one register. */
const DECISIONS_MAX = 1024;
const REVISIONS_MAX = 10_000;

/** The fields of a decision: its event, its position, the value written, and the number of values before. */
const DECISION_FIELDS = 4;

/**
 * # Order of values
 *
 * A refused compare-and-set proves that another value was there at some moment between its invocation and its return. So
 * this algorithm decides when each value was written, in one pass over the returns of a register. A value is written as
 * late as possible: before the first return among the operations that wrote, read or replaced it. There are two
 * exceptions:
 *
 * - Another value must be there from now until after that return.
 * - A compare-and-set was refused, but the value that it expected has been there since before its invocation. Then another
 *   one must be written now: the one with the earliest return, if there are several.
 *   ```
 *   |─ write 1 ─|
 *          |────────── write 2 ──────────|
 *                 |─ cas 1→3: false ─|
 *                                   ↑ 2 is written before this return
 *   ```
 *
 * If there is none, earlier decisions are revised: the expected value was written before another one that is there
 * instead, or an earlier compare-and-set was refused for another reason.
 *
 * An order that is found is legal. If none is found, nothing is proved. Linear, except for revisions, which are rare.
 */
export class ValueOrder {
  readonly #values: ValueRecords;
  readonly #refusals: Int32Array;
  /** The values written so far, in order. */
  readonly #order: Int32Array;
  #length = 0;
  /** The last decisions. */
  readonly #decisions: Int32Array = new Int32Array(DECISIONS_MAX * DECISION_FIELDS);
  #decided = 0;
  /** The greatest number of decisions before a revision. Later ones have replaced those before the last 1024. */
  #peak = 0;
  /** Values that must not replace another one before an event, because they are needed there. */
  readonly #reserved: Map<number, number> = new Map<number, number>();

  /** The values that compare-and-sets of unknown outcome expected, by the values that they wrote if they took effect. */
  readonly #expected: ReadonlyMap<number, number>;

  /** `replaced` contains the values that a compare-and-set replaced, and `expected` those that it perhaps did. */
  constructor(
    values: ValueRecords,
    replaced: readonly number[],
    expected: ReadonlyMap<number, number>,
    refusals: Int32Array,
  ) {
    this.#values = values;
    this.#expected = expected;
    this.#refusals = refusals;
    this.#order = new Int32Array(values.length / VALUE_FIELDS);
    this.#findChains(replaced);
  }

  /** Returns the values of a register in the order in which they were written, or `undefined` if none was found. */
  arrange(register: RegisterEvents): Int32Array | undefined {
    const { events, initial } = register;
    const values = this.#values;
    const refusals = this.#refusals;
    const order = this.#order;
    const begin = this.#length;
    this.#peak = this.#decided = 0;
    this.#reserved.clear();
    values[VALUE_FIELDS * initial + SINCE] = 1;
    order[this.#length++] = initial;
    let revisions = 0;
    for (let e = 0; e < events.length; e++) {
      const event = events[e];
      if (event === 0) continue;
      let position: number;
      if (event > 0) {
        const at = VALUE_FIELDS * (event - 1);
        if (values[at + SINCE] !== 0) continue;
        position = LATEST - values[at + FIRST_RETURN];
        const before = VALUE_FIELDS * order[this.#length - 1];
        const called = values[at + WRITTEN];
        const isChained = values[at + HEAD] | values[at + NEXT] | values[before + NEXT];
        // Usually, neither value must be there later, and nothing else has to be written.
        if (
          isChained === 0 &&
          called !== 0 &&
          maximum(values[before + LAST_CALL], values[at + LAST_CALL]) <= position
        ) {
          this.#remember(e, position, event - 1, this.#length);
          values[at + SINCE] = position + 1;
          order[this.#length++] = event - 1;
          continue;
        }
        if (this.#decide(event - 1, position, register, e)) continue;
      } else {
        const i = REFUSAL_FIELDS * (-1 - event);
        const current = order[this.#length - 1];
        if (current !== refusals[i]) continue;
        const at = VALUE_FIELDS * current;
        if (values[at + SINCE] > refusals[i + 1] + 1) continue;
        position = refusals[i + 2];
        if (this.#replace(current, position, register, e)) continue;
      }
      const revised = revisions++ < REVISIONS_MAX ? this.#revise(position, register, e) : -1;
      if (revised < 0) return undefined;
      e = revised - 1;
    }
    return order.subarray(begin, this.#length);
  }

  /** The position of the event before which a value of the order took effect; 0 for initial values. */
  effectOf(value: number): number {
    return this.#values[VALUE_FIELDS * value + SINCE] - 1;
  }

  #findChains(replaced: readonly number[]): void {
    const values = this.#values;
    for (const value of replaced) {
      const next = values[VALUE_FIELDS * value + NEXT];
      values[VALUE_FIELDS * next + HEAD] = CIRCULAR;
    }
    for (const head of replaced) {
      const at = VALUE_FIELDS * head;
      if (values[at + HEAD] !== 0) continue;
      let last = values[at + LAST_CALL];
      for (let value = values[at + NEXT]; value !== 0;) {
        const i = VALUE_FIELDS * value;
        values[i + HEAD] = head + 1;
        last = Math.max(last, values[i + LAST_CALL]);
        value = values[i + NEXT];
      }
      values[at + CHAIN_LAST_CALL] = last;
    }
  }

  /** Writes a value before an event, and remembers the decision. `false` if that is impossible. */
  #decide(value: number, position: number, register: RegisterEvents, event: number): boolean {
    const length = this.#length;
    if (!this.#write(value, position, register, event)) {
      this.#undo(length);
      return false;
    }
    this.#remember(event, position, value, length);
    return true;
  }

  #remember(event: number, position: number, value: number, length: number): void {
    const i = DECISION_FIELDS * (this.#decided++ & (DECISIONS_MAX - 1));
    this.#decisions[i] = event;
    this.#decisions[i + 1] = position;
    this.#decisions[i + 2] = value;
    this.#decisions[i + 3] = length;
  }

  /**
   * Writes another value than the current one before an event: the first that is possible, after the chain of `previous`
   * if that was tried before.
   */
  #replace(
    current: number,
    position: number,
    register: RegisterEvents,
    event: number,
    previous: number = -1,
  ): boolean {
    const values = this.#values;
    const { events, optional } = register;
    if (values[VALUE_FIELDS * current + LAST_CALL] > position) return false;
    const next = values[VALUE_FIELDS * current + NEXT];
    if (next !== 0) return previous < 0 && this.#decide(next, position, register, event);
    const end = Math.min(events.length, event + LOOKAHEAD);
    let isNew = previous < 0;
    for (let e = event + 1; e < end; e++) {
      const value = events[e] - 1;
      if (value < 0) continue;
      const head = this.#headOf(value);
      if (head === previous) isNew = true;
      else if (
        isNew &&
        this.#isPossible(head, position) &&
        !((this.#reserved.get(head) as number) > event) &&
        this.#decide(head, position, register, event)
      )
        return true;
    }
    const value = optional.find(
      (one) => values[VALUE_FIELDS * one + SINCE] === 0 && (this.#expected.get(one) ?? current) === current,
    );
    return value !== undefined && value !== previous && this.#decide(value, position, register, event);
  }

  /**
   * Revises decisions, because the current value is still there at an event at which it must not be. Returns the event from
   * which to continue, or −1.
   */
  #revise(position: number, register: RegisterEvents, event: number): number {
    const { events } = register;
    const decisions = this.#decisions;
    this.#peak = Math.max(this.#peak, this.#decided);
    const oldest = Math.max(0, this.#peak - DECISIONS_MAX);
    // A value that replaced another one earlier could replace the current one instead.
    let spare = this.#decided - 1;
    for (; spare >= oldest; spare--) {
      const i = DECISION_FIELDS * (spare % DECISIONS_MAX);
      const value = decisions[i + 2];
      const first = LATEST - this.#values[VALUE_FIELDS * value + FIRST_RETURN];
      const isReplacement = events[decisions[i]] < 0;
      if (isReplacement && first > position && !((this.#reserved.get(value) as number) >= event)) break;
    }
    let head = this.#headOf(this.#order[this.#length - 1]);
    while (this.#decided > oldest) {
      const i = DECISION_FIELDS * ((this.#decided - 1) % DECISIONS_MAX);
      const [at, then, value] = [decisions[i], decisions[i + 1], decisions[i + 2]] as [
        number,
        number,
        number,
      ];
      if (this.#values[VALUE_FIELDS * head + WRITTEN] > then) break;
      this.#undo(decisions[i + 3]);
      this.#decided--;
      if (value !== head) {
        if (this.#isPossible(head, then) && this.#decide(head, then, register, at)) return at;
      } else if (events[at] < 0) {
        const refused = this.#refusals[REFUSAL_FIELDS * (-1 - events[at])];
        if (this.#replace(refused, then, register, at, head)) return at;
        head = this.#headOf(refused);
      }
    }
    if (spare < oldest) return -1;
    const i = DECISION_FIELDS * (spare % DECISIONS_MAX);
    this.#reserved.set(decisions[i + 2], event);
    if (this.#decided > spare) {
      this.#decided = spare;
      this.#undo(decisions[i + 3]);
    }
    return decisions[DECISION_FIELDS * (this.#decided % DECISIONS_MAX)];
  }

  /** Writes a value, after everything that must precede it. */
  #write(value: number, position: number, register: RegisterEvents, event: number): boolean {
    const values = this.#values;
    const head = this.#headOf(value);
    if (values[VALUE_FIELDS * head + SINCE] !== 0) return this.#continueChain(value, position);
    if (!this.#continueChain(-1, position)) return false;
    const current = this.#order[this.#length - 1];
    return (
      values[VALUE_FIELDS * current + LAST_CALL] <= position &&
      this.#writeEarlier(head, position, register, event) &&
      this.#append(head, position) &&
      (head === value || this.#continueChain(value, position))
    );
  }

  /** Writes the values that must precede a chain, because it is there until after their first return. */
  #writeEarlier(head: number, position: number, { events }: RegisterEvents, event: number): boolean {
    const until = this.#lastCallOf(head) - 1;
    if (until < position) return true;
    for (let e = event + 1; e < events.length; e++) {
      const value = events[e] - 1;
      if (value === -1) continue;
      if (this.#positionOf(value) >= until) break;
      if (value < 0 || this.#values[VALUE_FIELDS * value + SINCE] !== 0) continue;
      const other = this.#headOf(value);
      if (other === head) continue;
      if (this.#lastCallOf(other) > position) return false;
      if (!this.#append(other, position) || !this.#continueChain(-1, position)) return false;
    }
    return true;
  }

  /** Follows the chain of the current value up to the given one, or to its end. */
  #continueChain(to: number, position: number): boolean {
    const values = this.#values;
    let current = this.#order[this.#length - 1];
    while (current !== to) {
      const at = VALUE_FIELDS * current;
      if (values[at + NEXT] === 0) return to === -1;
      if (values[at + LAST_CALL] > position) return false;
      current = values[at + NEXT];
      if (!this.#append(current, position)) return false;
    }
    return true;
  }

  #append(value: number, position: number): boolean {
    if (!this.#isPossible(value, position)) return false;
    const expected = this.#expected.get(value);
    if (expected !== undefined && expected !== this.#order[this.#length - 1]) return false;
    this.#values[VALUE_FIELDS * value + SINCE] = position + 1;
    this.#order[this.#length++] = value;
    return true;
  }

  #undo(length: number): void {
    while (this.#length > length) this.#values[VALUE_FIELDS * this.#order[--this.#length] + SINCE] = 0;
  }

  /** Whether a value was not written yet, and its writer was invoked. */
  #isPossible(value: number, position: number): boolean {
    const at = VALUE_FIELDS * value;
    const call = this.#values[at + WRITTEN];
    return (
      this.#values[at + SINCE] === 0 && call !== 0 && call <= position && this.#values[at + HEAD] !== CIRCULAR
    );
  }

  #headOf(value: number): number {
    const head = this.#values[VALUE_FIELDS * value + HEAD];
    return head > 0 ? head - 1 : value;
  }

  #lastCallOf(head: number): number {
    const at = VALUE_FIELDS * head;
    return this.#values[at + CHAIN_LAST_CALL] || this.#values[at + LAST_CALL];
  }

  /** The position of the event of a value, or of a refusal. */
  #positionOf(value: number): number {
    return value >= 0
      ? LATEST - this.#values[VALUE_FIELDS * value + FIRST_RETURN]
      : this.#refusals[REFUSAL_FIELDS * (-2 - value) + 2];
  }
}

/** The greater of two integers less than 2³¹ apart, without a branch, which would be unpredictable. */
function maximum(a: number, b: number): number {
  const difference = (a - b) | 0;
  return (a - (difference & (difference >> 31))) | 0;
}
