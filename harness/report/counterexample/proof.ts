import { printJson } from 'knossos-js/results';
import type { Counterexample, FaultInterval, ShownOperation } from '../../record/result.ts';
import { accusedKeys } from './accused-keys.ts';
import { statesOf, type ShownObject, type StateChange } from './states.ts';
import { compareLists } from './compared-lists.ts';
import { chainOf, sessionOf, type ChainLink } from './chain.ts';
import { holdsOf, type Hold } from './holds.ts';
import { formatInvocation, formatKey, formatResponse, revealsState, type FormatList } from '../format.ts';

/**
 * A counterexample, prepared for rendering as figures and text. It includes the states that the object, such as a
 * register, could have at each time, as computed by the checker.
 */
export interface Proof {
  readonly counterexample: Counterexample;
  /** The operations of the counterexample, in the order in which they were called. */
  readonly operations: readonly ShownOperation[];
  /** The operation whose response cannot be explained by any order of the operations. */
  readonly impossible: ShownOperation;
  /**
   * The other side of the contradiction, if there is one. For example, if {@link impossible} is a stale read, this is
   * the write that it should have seen.
   */
  readonly contradicted?: Contradiction;
  readonly object?: ShownObject;
  readonly stateChanges: readonly StateChange[];
  /** The faults that were active when the violating operation was invoked. */
  readonly activeFaults: readonly FaultInterval[];
  /**
   * The sequence of causally related operations that demonstrates a violation of causal consistency or of a session
   * guarantee. It is empty for other anomalies.
   */
  readonly chain: readonly ChainLink[];
  /** The periods during which clients held a lock or a lease. */
  readonly holds: readonly Hold[];
  /** Formats the lists that the operations read. */
  readonly formatList: FormatList;
  /** The number of decimal places needed to tell all the times apart when they are printed in seconds. */
  readonly decimals: number;
}

interface Contradiction {
  readonly operation: ShownOperation;
  /**
   * When the violating operation ran, relative to the operation that it contradicts. `later` means that it was called
   * after the other operation had returned, and `before` means that it had returned before the other operation was
   * called.
   */
  readonly relation: 'later' | 'before';
  /** The time at which the earlier of the two operations returned, in seconds. */
  readonly from: number;
  /** The time at which the later of the two operations was called. */
  readonly to: number;
}

export function proofOf(counterexample: Counterexample): Proof | undefined {
  if (counterexample.property !== undefined || counterexample.leadUp?.replacesFigure) return undefined;
  const operations = counterexample.operations.toSorted((a, b) => a.call - b.call || a.id - b.id);
  const { anomaly } = counterexample;
  const states = statesOf(anomaly, operations);
  const withId = (id: number | undefined) => operations.find((operation) => operation.id === id);
  const impossible = withId(blamedIn(anomaly, (id) => withId(id)?.return ?? 0)) ?? lastToReturn(operations);
  if (impossible === undefined) return undefined;
  const holds = holdsOf(counterexample, impossible);
  const chain = chainOf(counterexample);
  // Look for a contradicted operation only if the anomaly is about real-time order. This excludes two clients that hold
  // a lock at the same time, and violations of causal order.
  const contradicted =
    holds.length > 1 || chain.length > 0 ? undefined : contradiction(operations, impossible);
  return {
    counterexample,
    operations,
    impossible,
    contradicted,
    ...(states && { object: states.object }),
    stateChanges: states?.stateChanges ?? [],
    activeFaults: [...counterexample.faults, ...(counterexample.otherFaults ?? [])].filter(
      ({ from, to }) => from <= impossible.call && (to === undefined || to > impossible.call),
    ),
    formatList: compareLists(operations, counterexample.checker),
    chain,
    holds,
    decimals: decimals(operations),
  };
}

/**
 * Returns the name of the lane or column that an operation belongs to, such as `client 3`, or `session 3` in a causal
 * chain.
 */
export function actorOf({ chain }: Proof, operation: ShownOperation): string {
  return chain.length > 0 ? `session ${sessionOf(operation)}` : `client ${operation.process}`;
}

export const linkOf = ({ chain }: Proof, operation: ShownOperation): ChainLink | undefined =>
  chain.find((link) => link.operation === operation);

/** Formats an invocation. If the operations have different keys, the text includes the key, as in `x: write 15`. */
export function invocationOf({ operations, chain }: Proof, operation: ShownOperation): string {
  const { f, key, input } = operation;
  const hasOthers = key !== undefined && operations.some((other) => other.key !== key);
  const isDelete = chain.length > 0 && f === 'write' && input === null;
  return `${hasOthers ? `${formatKey(key)}: ` : ''}${isDelete ? 'delete' : formatInvocation(operation)}`;
}

/** Formats a response. If it must be truncated, the parts that are relevant to the anomaly are preserved. */
export function replyOf({ formatList, counterexample }: Proof, operation: ShownOperation): string {
  const { anomaly, operations } = counterexample;
  const named = [...accusedKeys(anomaly, operations), ...(anomaly.offsets ?? []).map(String)];
  const events = operations.map(({ f, key, input }) =>
    f === 'write' ? `${key} = ${String(input)}` : `${key}`,
  );
  return formatResponse(operation, 24, formatList, new Set(operation.f === 'watch' ? events : named));
}

/**
 * Returns the ID of the operation whose result is wrong, if the anomaly identifies one. For a dependency cycle, it is
 * the last operation to return among those whose reads are part of the cycle. A counterexample can also contain a
 * correct read, which only shows the order of two writes.
 */
export function blamedIn(
  { impossible, cycle = [] }: Pick<Counterexample['anomaly'], 'impossible' | 'cycle'>,
  returnTimeOf: (id: number) => number,
): number | undefined {
  const readers = cycle.flatMap(({ kind, from, to }) => (kind === 'rw' ? [from] : kind === 'wr' ? [to] : []));
  return impossible ?? readers.toSorted((a, b) => returnTimeOf(a) - returnTimeOf(b)).at(-1);
}

/**
 * Chooses the operation to highlight when the checker does not indicate which one violates the model. It picks the last
 * operation whose response reveals the object's state, such as a read.
 */
function lastToReturn(operations: readonly ShownOperation[]): ShownOperation | undefined {
  const reads = operations.filter(revealsState);
  return (reads.length > 0 ? reads : operations)
    .toSorted((a, b) => (a.return ?? Infinity) - (b.return ?? Infinity))
    .at(-1);
}

function contradiction(
  operations: readonly ShownOperation[],
  impossible: ShownOperation,
): Contradiction | undefined {
  const others = operations.filter((operation) => operation !== impossible);
  const ended = impossible.return;
  const source = others.find(({ input }) => input !== undefined && same(input, impossible.output));
  if (ended !== undefined && source !== undefined && source.call > ended)
    return { operation: source, relation: 'before', from: ended, to: source.call };
  const earlier = others
    .filter((other) => other.outcome === 'ok' && other.return !== undefined && other.return < impossible.call)
    .toSorted((a, b) => (a.return ?? 0) - (b.return ?? 0))
    .at(-1);
  return earlier?.return === undefined
    ? undefined
    : { operation: earlier, relation: 'later', from: earlier.return, to: impossible.call };
}

function decimals(operations: readonly ShownOperation[]): number {
  const times = operations.flatMap((operation) =>
    operation.return === undefined ? [operation.call] : [operation.call, operation.return],
  );
  const distinct = new Set(times).size;
  return [3, 4, 5].find((digits) => new Set(times.map((t) => t.toFixed(digits))).size === distinct) ?? 6;
}

function same(a: unknown, b: unknown): boolean {
  return printJson(a ?? null) === printJson(b ?? null);
}
