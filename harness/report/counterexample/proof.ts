import type { Anomaly } from 'knossos-js';
import { printJson } from 'knossos-js/results';
import type { Counterexample, FaultInterval, ShownOperation } from '../../record/result.ts';
import { accusedKeys } from './accused-keys.ts';
import { replay, type ReplayStep, type StateChange, type ShownObject } from './replay.ts';
import { omitsWrites, sequentialSpecOf } from './sequential-specs.ts';
import { modelStates } from './model-states.ts';
import { compareLists } from './compared-lists.ts';
import { holdsOf, type Hold } from './holds.ts';
import { formatResponse, revealsState, type FormatList } from '../format.ts';

/** A counterexample with the reason why it is impossible. The states are the checker's, or computed by {@link replay}. */
export interface Proof {
  readonly counterexample: Counterexample;
  /** In order of call. */
  readonly operations: readonly ShownOperation[];
  /** The operation whose response no order of the operations explains. */
  readonly impossible: ShownOperation;
  /** The operation that the impossible one contradicts. */
  readonly contradicted?: Contradiction;
  readonly object?: ShownObject;
  readonly stateChanges: readonly StateChange[];
  /** The order that {@link replay} found. The checker's states have their changes already. */
  readonly steps: readonly ReplayStep[];
  /** The faults that were active when the impossible operation was invoked. */
  readonly activeFaults: readonly FaultInterval[];
  /** Who held a lock or a lease when. */
  readonly holds: readonly Hold[];
  /** Formats the lists that the operations read. */
  readonly formatList: FormatList;
  /** The number of decimals at which all times, in seconds, are distinct. */
  readonly decimals: number;
}

interface Contradiction {
  readonly operation: ShownOperation;
  /** `later`: the impossible operation was called after this one had returned. `before`: it returned before this one's call. */
  readonly relation: 'later' | 'before';
  /** The time of the earlier one's return, in seconds. */
  readonly from: number;
  /** The time of the later one's call. */
  readonly to: number;
}

export function proofOf(counterexample: Counterexample): Proof | undefined {
  const operations = counterexample.operations.toSorted((a, b) => a.call - b.call || a.id - b.id);
  const { anomaly } = counterexample;
  const states = guessedStates(counterexample, operations) ?? modelStates(anomaly, operations);
  const impossible =
    operations.find(({ id }) => id === anomaly.impossible) ??
    states?.impossible ??
    tooEarly(anomaly, operations) ??
    lastToReturn(operations);
  if (impossible === undefined) return undefined;
  const holds = holdsOf(counterexample, impossible);
  // Two holds contradict each other by their overlap, not by their order.
  const contradicted = holds.length > 1 ? undefined : contradiction(operations, impossible);
  return {
    counterexample,
    operations,
    impossible,
    ...(contradicted && { contradicted }),
    ...(states && { object: states.object }),
    stateChanges: states?.stateChanges ?? [],
    steps: states?.steps ?? [],
    activeFaults: [...counterexample.faults, ...(counterexample.otherFaults ?? [])].filter(
      ({ from, to }) => from <= impossible.call && (to === undefined || to > impossible.call),
    ),
    formatList: compareLists(operations, counterexample.checker),
    holds,
    decimals: decimals(operations),
  };
}

/** The states of an object that is known by the names of its operations, unless the checker has followed the whole history. */
function guessedStates({ anomaly, omitted }: Counterexample, operations: readonly ShownOperation[]) {
  // The possible states would depend on the operations that are left out.
  const isComplete = anomaly.since === undefined && omitted === undefined && !omitsWrites(operations);
  const object = isComplete ? sequentialSpecOf(operations) : undefined;
  const replayed = object && replay(operations, object);
  // If the replay explains every response, the violated model is not linearizability. Showing possible states would then
  // seem to contradict the verdict.
  if (replayed?.impossible === undefined || object === undefined) return undefined;
  return (anomaly.impossible ?? replayed.impossible.id) === replayed.impossible.id
    ? { object, ...replayed }
    : undefined;
}

/** The response, in the short form of its object if there is one. */
export function replyOf({ object, formatList, counterexample }: Proof, operation: ShownOperation): string {
  const { anomaly, operations } = counterexample;
  const named = [...accusedKeys(anomaly, operations), ...(anomaly.offsets ?? []).map(String)];
  return object?.formatResponse?.(operation) ?? formatResponse(operation, 24, formatList, new Set(named));
}

/** In these anomalies an early response is wrong. Later operations only show what was true at that time. */
function tooEarly(
  { kind, summary }: Anomaly,
  operations: readonly ShownOperation[],
): ShownOperation | undefined {
  if (kind === 'WriteHBInitRead') return operations.find(({ id }) => summary?.startsWith(`T${id} `));
  return ['not empty', 'out of order', 'read from the future'].includes(kind)
    ? operations.find(revealsState)
    : undefined;
}

/**
 * Without its last response, a minimal counterexample would be legal. So the last one is called impossible; of several
 * reads of a set, the last that lacks an element which was added. If a consumer resumed a log, reads show only its entries.
 */
function lastToReturn(operations: readonly ShownOperation[]): ShownOperation | undefined {
  const resumed = operations.filter(({ f }) => f === 'resume');
  const reads = resumed.length > 0 ? resumed : operations.filter(revealsState);
  const added = operations.flatMap(({ f, input }) => (f === 'add' || f === 'broadcast' ? [input] : []));
  const lacking = reads.filter(
    ({ output }) =>
      Array.isArray(output) && added.some((element) => !output.some((found) => same(found, element))),
  );
  return (lacking.length > 0 ? lacking : reads.length > 0 ? reads : operations)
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
