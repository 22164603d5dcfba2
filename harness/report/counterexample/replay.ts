import type { ShownOperation } from '../../record/result.ts';

/**
 * The possible states of an object over time, given the operations of a counterexample.
 *
 * The operations are replayed in real time. An operation may take effect at any time between its call and its return, so at
 * each time there is a set of possible states:
 *
 * ```
 *   write 14  |────|
 *   write 15            |──────|
 *   read → 14                         |────|
 *   can be    14        14 or 15  only 15   ✗  in no possible state does the read return 14
 * ```
 *
 * A return reduces the set to the states in which that operation has taken effect. If the set becomes empty, that operation
 * is impossible: the operations before it are linearizable, with it they are not.
 */
export interface Replay {
  readonly stateChanges: readonly StateChange[];
  /** The operation whose return leaves no possible state. Absent if the operations are linearizable. */
  readonly impossible?: ShownOperation;
  /** One order that is legal until the impossible operation returns. */
  readonly steps?: readonly ReplayStep[];
}

/** An operation that took effect between two states. */
export interface ReplayStep {
  readonly operation: ShownOperation;
  readonly before: string;
  readonly after: string;
}

/** The possible states from a call or return until the next one. `from` is in seconds since the run began. */
export interface StateChange {
  readonly from: number;
  readonly states: readonly string[];
  /** The number of possible states, if not all are listed. */
  readonly count?: number;
  /** Absent at the beginning, and after operations that the counterexample leaves out. */
  readonly cause?: { readonly operation: ShownOperation; readonly edge: 'call' | 'return' };
  /** At a return, what the operation changed: `10 → 2`. */
  readonly change?: string;
}

/** The sequential specification of an object. States are strings, so that they can be compared. */
export interface SequentialSpec {
  /** The object's name: `x246`, `element 17`. */
  readonly subject: string;
  readonly initial: string;
  /** The state after the operation, or `undefined` if the operation cannot return its response in this state. */
  step(state: string, operation: ShownOperation): string | undefined;
  /** Formats possible states in at most `limit` characters: `14 or 15`. */
  formatStates(states: readonly string[], limit: number, count?: number): string;
  /** The kind of operation that can change the state: `the next write`. */
  readonly changedBy?: string;
  /** A short form of a response: `900 elements, without 17`. */
  formatResponse?(operation: ShownOperation): string | undefined;
}

/** What a report needs to show the states of an object. */
export type ShownObject = Omit<SequentialSpec, 'initial' | 'step'>;

/** Limits the search, which is exponential in the number of concurrent operations. Readable counterexamples are smaller. */
const MOST_OPERATIONS = 20;
const MOST_CONFIGURATIONS = 20_000;

/** A possible state, and the set of open operations that have taken effect, one bit each. */
interface Configuration {
  readonly state: string;
  readonly done: number;
  /** One order that leads to it. */
  readonly steps: readonly ReplayStep[];
}

/** Returns `undefined` if the search exceeds its limits. */
export function replay(operations: readonly ShownOperation[], object: SequentialSpec): Replay | undefined {
  const effective = operations.filter((operation) => operation.outcome !== 'fail');
  if (effective.length > MOST_OPERATIONS) return undefined;
  const stateChanges: StateChange[] = [];
  let possible: readonly Configuration[] = [{ state: object.initial, done: 0, steps: [] }];
  let open = 0;
  for (const { operation, bit, edge, at } of edges(effective)) {
    if (edge === 'call') open |= bit;
    else {
      const steps = possible[0]?.steps ?? [];
      possible = possible.filter(({ done }) => done & bit).map((one) => ({ ...one, done: one.done & ~bit }));
      open &= ~bit;
      if (possible.length === 0) return { stateChanges, impossible: operation, steps };
    }
    const reachable = closure(possible, open, effective, object);
    if (reachable === undefined) return undefined;
    possible = reachable;
    stateChanges.push({ from: at, states: distinct(possible), cause: { operation, edge } });
  }
  return { stateChanges };
}

interface Edge {
  readonly operation: ShownOperation;
  readonly bit: number;
  readonly edge: 'call' | 'return';
  readonly at: number;
}

/** Calls and returns in order of time. At the same time, calls come first: that only allows more orders. */
function edges(operations: readonly ShownOperation[]): Edge[] {
  return operations
    .flatMap((operation, i): Edge[] => {
      const bit = 1 << i;
      const call: Edge = { operation, bit, edge: 'call', at: operation.call };
      return operation.outcome === 'ok' && operation.return !== undefined
        ? [call, { operation, bit, edge: 'return', at: operation.return }]
        : [call];
    })
    .toSorted((a, b) => a.at - b.at || Number(a.edge === 'return') - Number(b.edge === 'return'));
}

/** All configurations that are reachable if any open operations take effect, in any order. */
function closure(
  from: readonly Configuration[],
  open: number,
  operations: readonly ShownOperation[],
  object: SequentialSpec,
): Configuration[] | undefined {
  const reached = new Map(from.map((one) => [`${one.done} ${one.state}`, one]));
  // Iterating over a Map includes entries that are added meanwhile, so this ends at a fixed point.
  for (const { state, done, steps } of reached.values()) {
    for (const [i, operation] of operations.entries()) {
      const bit = 1 << i;
      if (!(open & bit) || done & bit) continue;
      const next = object.step(state, operation);
      if (next === undefined) continue;
      const one = {
        state: next,
        done: done | bit,
        steps: [...steps, { operation, before: state, after: next }],
      };
      reached.set(`${one.done} ${one.state}`, reached.get(`${one.done} ${one.state}`) ?? one);
    }
    if (reached.size > MOST_CONFIGURATIONS) return undefined;
  }
  return [...reached.values()];
}

function distinct(configurations: readonly Configuration[]): string[] {
  return [...new Set(configurations.map(({ state }) => state))];
}
