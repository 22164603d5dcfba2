import type { History, Operation, Operations } from '../history.ts';
import { AnyOf, type Model } from '../model.ts';
import { canonical } from '../history/values.ts';
import { ABSENT, PairMap } from '../tools/pair-map.ts';
import { stateText } from './state-text.ts';
import { identityOf, successors } from './successors.ts';

/** The operation is illegal in this state. */
export const NO_STATE: number = -1;

/** The first calls of `step` for an object are watched for changes of their state. Watching all would double the cost. */
const WATCHED_STEPS = 32;

const SAME_IN_KIND: ReadonlySet<unknown> = new Set(['f', 'key', 'input', 'output', 'outcome']);

/**
 * Numbers a model's states in order of discovery, and caches the transitions between them. The model is
 * called once for each pair of state and kind of operation. If it has several next states, their set has a number too, as
 * in the subset construction of automata, so that searches need not branch.
 */
export class States<Ops extends Operations, State> {
  readonly #model: Model<Ops, State>;
  readonly #history: Pick<History<Ops>, 'operation'>;
  readonly #states: (State | AnyOf<number>)[] = [];
  readonly #byIdentity = new Map<unknown, number>();
  readonly #byMembers = new Map<string, number>();
  readonly #byHash = new Map<number, number[]>();
  /** (state, kind of operation) → next state. */
  readonly #transitions = new PairMap();

  #textBytes = 0;
  #watched = 0;

  /** Whether `step` has read something in which operations of a kind differ: the process, the node, a time. */
  readsMore = false;

  constructor(model: Model<Ops, State>, history: Pick<History<Ops>, 'operation'>) {
    this.#model = model;
    this.#history = history;
    this.number(model.initial);
  }

  get count(): number {
    return this.#states.length;
  }

  /** An estimate, because the size of a user's state is unknown. */
  get bytes(): number {
    return 200 * this.#states.length + this.#textBytes + this.#transitions.bytes;
  }

  /** The states that a number stands for: usually one. */
  members(number: number): State[] {
    return this.numbersIn(number).map((one) => this.#states[one] as State);
  }

  /** The numbers of the {@link States.members}. */
  numbersIn(number: number): readonly number[] {
    const state = this.#states[number];
    return state instanceof AnyOf ? (state.states as readonly number[]) : [number];
  }

  /** The {@link States.members} in the words of the model, without repetitions. */
  texts(number: number): string[] {
    return [...new Set(this.members(number).map((one) => this.#model.describe?.(one) ?? stateText(one)))];
  }

  /**
   * The state after an operation, or {@link NO_STATE}. `kind` identifies operations that do the same in every
   * state.
   */
  step(from: number, row: number, kind: number): number {
    const known = this.#transitions.get(from, kind);
    if (known !== ABSENT) return known;
    const operation = this.#observed(this.#history.operation(row));
    const before = this.#states[from];
    const next: number[] = [];
    for (const state of this.members(from))
      for (const after of this.#successors(state, operation))
        next.push(after === before ? from : this.number(after));
    const to = next.length > 1 ? this.#numberOfSet(next) : (next[0] ?? NO_STATE);
    this.#transitions.add(from, kind, to);
    return to;
  }

  #successors(state: State, operation: Operation<Ops>): readonly State[] {
    if (this.#watched++ >= WATCHED_STEPS) return successors(this.#model, state, operation);
    const before = identityOf(state);
    const all = successors(this.#model, state, operation);
    if (Object.is(identityOf(state), before)) return all;
    throw new TypeError(
      `the model ${this.#model.name} changed the state that it was given for ${operation.f}: \`step\` must return a changed copy`,
    );
  }

  #numberOfSet(numbers: readonly number[]): number {
    const members = [...new Set(numbers)].toSorted((a, b) => a - b);
    if (members.length === 1) return members[0];
    const name = members.join();
    if (!this.#byMembers.has(name)) {
      this.#byMembers.set(name, this.#states.push(new AnyOf(members)) - 1);
      this.#textBytes += name.length + 8 * members.length;
    }
    return this.#byMembers.get(name) as number;
  }

  #observed(operation: Operation<Ops>): Operation<Ops> {
    if (this.readsMore) return operation;
    return new Proxy(operation, {
      get: (target, name) => {
        this.readsMore ||= !SAME_IN_KIND.has(name);
        return target[name as 'f'];
      },
    });
  }

  number(state: State): number {
    const { equals, hash = structuralHash } = this.#model;
    if (equals && typeof state === 'object') {
      const name = hash(state);
      const bucket = this.#byHash.get(name);
      if (!bucket) this.#byHash.set(name, [this.#states.length]);
      else {
        for (const candidate of bucket) if (equals(this.#states[candidate] as State, state)) return candidate;
        bucket.push(this.#states.length);
      }
    } else {
      const identity = identityOf(state);
      const known = this.#byIdentity.get(identity);
      if (known !== undefined) return known;
      this.#byIdentity.set(identity, this.#states.length);
      if (typeof identity === 'string') this.#textBytes += identity.length;
    }
    return this.#states.push(state) - 1;
  }
}

/** Equal JSON states have equal hashes. All maps and sets have the same hash, which is slow but correct. */
function structuralHash(state: unknown): number {
  let hash = 0x811c9dc5;
  for (const character of canonical(state) ?? '')
    hash = Math.imul(hash ^ character.charCodeAt(0), 0x01000193);
  return hash >>> 0;
}
