import type { Key } from '../history.ts';

/**
 * A state machine that the nodes of a system must follow, as in TLA+. States consist of plain objects, arrays, sets, maps and
 * primitive values, and are compared by their contents. No function may change the state that it is given.
 */
export interface Specification<State = unknown> {
  readonly name: string;
  /** The possible first states, given the names of all nodes. */
  initial(nodes: readonly string[]): readonly State[];
  /** For each action that nodes record: the states that it can lead to. None if it is not enabled. */
  readonly actions: Readonly<Record<string, Action<State>>>;
  /** The states that one step can lead to that no node records. Any number of such steps may precede an event. */
  unrecorded?(state: State): readonly State[];
  /** What must hold in every state, by name. */
  readonly invariants?: Readonly<Record<string, Invariant<State>>>;
  /**
   * By how much the times of two nodes' events can contradict their true order, in ms. Default: by any amount, so that only the
   * order of each node's own events counts.
   */
  readonly clockErrorMs?: number;
}

// The types of methods, so that a specification of any state is a `Specification<unknown>`.
type Action<State> = { next(state: State, event: TraceEvent): readonly State[] }['next'];
type Invariant<State> = { holds(state: State): boolean }['holds'];

/** A step that a node has recorded. Further fields are the parameters of the action. */
export interface TraceEvent {
  readonly node: string;
  readonly action: string;
  /** Each key has a state machine of its own, such as one for each transaction. */
  readonly key?: Key;
  /** In ms. Default: that of the node's previous event. */
  readonly time?: number;
  readonly [parameter: string]: unknown;
}

/** A text that is equal for states with equal contents, and that people can read. */
export function stateText(state: unknown): string {
  if (typeof state === 'string') return JSON.stringify(state);
  if (typeof state !== 'object' || state === null) return String(state);
  if (Array.isArray(state)) return `[${state.map(stateText).join(', ')}]`;
  const parts =
    state instanceof Set
      ? Array.from(state, stateText)
      : state instanceof Map
        ? Array.from(state, ([key, value]) => `${stateText(key)} → ${stateText(value)}`)
        : Object.entries(state).map(
            ([name, value]) => `${/^\w+$/.test(name) ? name : stateText(name)}: ${stateText(value)}`,
          );
  return `{${parts.toSorted().join(', ')}}`;
}
