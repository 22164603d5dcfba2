import type { History, Operation, Operations } from '../history.ts';
import { ILLEGAL, type Model } from '../model.ts';
import { canonical } from '../history/values.ts';
import { ABSENT, PairMap } from '../tools/pair-map.ts';

/** The operation is illegal in this state. */
export const NO_STATE: number = -1;

/**
 * Numbers a model's states in order of discovery, and caches the transitions between them. The model is
 * called once for each pair of state and kind of operation.
 */
export class States<Ops extends Operations, State> {
  readonly #model: Model<Ops, State>;
  readonly #history: Pick<History<Ops>, 'operation'>;
  readonly #states: State[] = [];
  readonly #byIdentity = new Map<State, number>();
  readonly #byHash = new Map<number, number[]>();
  /** (state, kind of operation) → next state. */
  readonly #transitions = new PairMap();

  /** Whether `step` has read the process of an operation. */
  readsProcess = false;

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
    return 200 * this.#states.length + this.#transitions.bytes;
  }

  state(number: number): State {
    return this.#states[number];
  }

  /**
   * The state after an operation, or {@link NO_STATE}. `kind` identifies operations that do the same in every
   * state.
   */
  step(from: number, row: number, kind: number): number {
    const known = this.#transitions.get(from, kind);
    if (known !== ABSENT) return known;
    const before = this.state(from);
    const after = this.#model.step(before, this.#observed(this.#history.operation(row)));
    if (after === undefined)
      throw new TypeError(
        `the model ${this.#model.name} returned undefined after ${this.#history.operation(row).f}: \`step\` must return the next state, or ILLEGAL`,
      );
    const to = after === ILLEGAL ? NO_STATE : after === before ? from : this.number(after);
    this.#transitions.add(from, kind, to);
    return to;
  }

  #observed(operation: Operation<Ops>): Operation<Ops> {
    if (this.readsProcess) return operation;
    const { process } = operation;
    return Object.defineProperty(operation, 'process', {
      get: () => {
        this.readsProcess = true;
        return process;
      },
      enumerable: true,
    });
  }

  number(state: State): number {
    const { equals, hash = structuralHash } = this.#model;
    if (equals && typeof state === 'object') {
      const name = hash(state);
      const bucket = this.#byHash.get(name);
      if (!bucket) this.#byHash.set(name, [this.#states.length]);
      else {
        for (const candidate of bucket) if (equals(this.state(candidate), state)) return candidate;
        bucket.push(this.#states.length);
      }
    } else {
      const known = this.#byIdentity.get(state);
      if (known !== undefined) return known;
      this.#byIdentity.set(state, this.#states.length);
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
