import type { Anomaly, History, Operation, Verdict } from 'knossos-js';
import { print, withRegisterStates } from 'knossos-js/authoring';
import { describeExtent } from 'knossos-js/results';
import type { Annotation } from '../record/annotations.ts';
import { electionsOf, restartsOf } from '../record/node-changes.ts';
import { keysIn } from '../record/node-reports-check.ts';
import type { Counterexample, Election, FaultInterval, ShownOperation } from '../record/result.ts';
import { disturbingFaults, injectedFaults, type RecordedFault } from '../record/recorded-faults.ts';
import { count, plural } from './operation-phrases.ts';

/** A counterexample omits faults that ended more than this many seconds before its operations. */
const MAX_SECONDS_BEFORE = 1;
/** The same for elections and restarts, whose effects last longer. */
const MAX_SECONDS_AFTER_CHANGE = 5;
/** The maximum number of faults in a counterexample. More of them would make the operations hard to find. */
const MAX_FAULTS = 3;
/** The maximum number of operations in a counterexample, chosen so that they fit on a screen. */
const MAX_OPERATIONS = 16;
/**
 * The maximum number of operations in a counterexample that is a cycle or a causal chain. It is higher than the usual
 * limit, because every operation is needed. Anything larger cannot be drawn legibly.
 */
const MAX_ON_CYCLE = 200;

/**
 * Chooses the anomaly that best explains a violation. The criteria are, in order of priority:
 *
 * 1. The anomaly is of the kind that has the most severe effect.
 * 2. It has few operations. However, a single operation does not show what it contradicts, so it ranks behind four
 *    operations.
 * 3. Its key is mentioned in a violation that the nodes reported.
 * 4. It occurred during a fault.
 * 5. The time between its contradicting operations is short.
 */
export function mostTelling(
  { anomalies, extents = [] }: Pick<Verdict, 'anomalies' | 'extents'>,
  { callTime, returnTime }: Pick<History, 'callTime' | 'returnTime'>,
  faults: readonly RecordedFault[],
  reported: readonly string[] = [],
): Anomaly | undefined {
  const named = keysIn(reported);
  const counted = extents.find((extent) => describeExtent(extent) !== undefined)?.kinds ?? [];
  const injected = injectedFaults(faults);
  const rank = ({ kind, key, operations }: Anomaly): readonly number[] => {
    const { length } = operations;
    const last = Math.max(...operations.map((id) => callTime[id] ?? 0));
    const earlier = operations.map((id) => returnTime[id] ?? Infinity).filter((time) => time < last);
    const duringFault = injected.some(({ from, to = Infinity }) => from * 1e9 <= last && last <= to * 1e9);
    return [
      counted.length === 0 || counted.includes(kind) ? 0 : 1,
      length > 1 ? length : length === 1 ? 4.5 : Infinity,
      named.has(key) ? 0 : 1,
      duringFault ? 0 : 1,
      earlier.length === 0 ? Infinity : last - Math.max(...earlier),
      operations[0] ?? 0,
    ];
  };
  const ranked = anomalies.map((anomaly) => ({ anomaly, rank: rank(anomaly) }));
  return ranked.toSorted((a, b) => compareRanks(a.rank, b.rank))[0]?.anomaly;
}

function compareRanks(a: readonly number[], b: readonly number[]): number {
  const i = a.findIndex((value, place) => value !== b[place]);
  return i < 0 ? 0 : (a[i] as number) < (b[i] as number) ? -1 : 1;
}

/** If an anomaly shows that a rejected write took effect anyway, adds that write to the anomaly's operations. */
export function withRejectedWrite(anomaly: Anomaly, history: History): Anomaly {
  if (anomaly.kind !== 'aborted read' && anomaly.kind !== 'rejected, and taken') return anomaly;
  const operand = ({ f, input }: Operation, i: number): unknown =>
    f === 'cas' && Array.isArray(input) ? input[i] : input;
  const operations = anomaly.operations.map((id) => history.operation(id));
  const seen = new Set(
    operations.map((each) => print((each.f === 'cas' ? operand(each, 0) : each.output) ?? null)),
  );
  for (const other of history) {
    const isRejected = other.outcome === 'fail' || (other.f === 'cas' && other.output === false);
    if (
      isRejected &&
      other.key === anomaly.key &&
      other.input !== undefined &&
      seen.has(print(operand(other, 1)))
    )
      return {
        ...anomaly,
        operations: [...new Set([...anomaly.operations, other.id])].toSorted((a, b) => a - b),
      };
  }
  return anomaly;
}

/**
 * Returns an anomaly along with the operations that a report shows for it. If the checker reported the longest legal
 * order that it found, only the last few operations of that order are included.
 */
export function shownOf(
  { longestOrder, ...anomaly }: Anomaly,
  history: History,
): Omit<Counterexample, 'checker' | 'faults'> {
  // Do not add the register's possible states to an anomaly that is a causal chain. Those states assume a single copy
  // of the register, so they do not explain a violation of causality.
  const withStates = anomaly.chain ? anomaly : withRegisterStates(anomaly, history);
  const shown = { anomaly: withStates, ...operationsOf(anomaly, history) };
  if (longestOrder === undefined || longestOrder.operations.length === 0) return shown;
  const { operations, lastChanges, state } = longestOrder;
  const last = shownOperations(operations.slice(-lastChanges.length), anomaly, history).map(
    (operation, i) => ({ operation, change: lastChanges[i] ?? '' }),
  );
  return { ...shown, longestOrder: { length: operations.length, last, state } };
}

/**
 * Returns the operations of an anomaly, sorted by invocation time. If they do not all fit on a screen, the operation
 * whose result is impossible has the highest priority. It is followed by the operations that returned a value, and then
 * by the most recent of the rest.
 */
export function operationsOf(
  anomaly: Anomaly,
  history: History,
): Pick<Counterexample, 'operations' | 'omitted'> {
  const { cycle = [], chain, impossible } = anomaly;
  const ids = anomaly.operations.filter((id) => id >= 0 && id < history.length);
  const all = shownOperations(ids, anomaly, history).toSorted((a, b) => a.call - b.call);
  const most = cycle.length > 0 || chain ? MAX_ON_CYCLE : MAX_OPERATIONS;
  if (all.length <= most) return { operations: all };
  const interest = ({ id, output }: ShownOperation): number =>
    id === impossible ? 2 : Number(output !== undefined && output !== null);
  const byInterest = all.toReversed().toSorted((a, b) => interest(b) - interest(a));
  const shown = new Set(byInterest.slice(0, most));
  const rest = all.filter((operation) => !shown.has(operation));
  return { operations: all.filter((operation) => shown.has(operation)), omitted: describeOmitted(rest) };
}

/** Summarizes the omitted operations, as in `284 more operations are not shown: add, with a sum of 1,204.` */
function describeOmitted(operations: readonly ShownOperation[]): string {
  const names = [...new Set(operations.map(({ f }) => f))];
  const sum = operations.reduce((total, { input }) => total + (typeof input === 'number' ? input : NaN), 0);
  const isSum = names.join() === 'add' && !Number.isNaN(sum);
  return `${plural(operations.length, 'more operation')} ${operations.length === 1 ? 'is' : 'are'} not shown: ${names.join(', ')}${isSum ? `, with a sum of ${count(sum)}` : ''}.`;
}

/**
 * Returns the given operations in the form that reports show. An output of `null` usually means that an operation has
 * no result. If the user defined the model and other operations of the same name do return values, the `null` is
 * instead marked as "found nothing".
 */
function shownOperations(ids: readonly number[], { since }: Anomaly, history: History): ShownOperation[] {
  const shown = ids.map((id) => shownOperation(history.operation(id)));
  if (since === undefined || shown.every(({ output }) => output !== null)) return shown;
  const answering = new Set<string>();
  for (const { f, output } of history) if (output !== undefined && output !== null) answering.add(f);
  return shown.map((one) =>
    one.output === null && answering.has(one.f) ? { ...one, foundNothing: true } : one,
  );
}

export function shownOperation(operation: Operation): ShownOperation {
  const { id, process, session, node, f, key, input, output, outcome, callTime, returnTime } = operation;
  return {
    id,
    process,
    ...(session !== process && { session }),
    node,
    f,
    key,
    input,
    output,
    outcome,
    call: callTime / 1e9,
    ...(outcome !== 'info' && returnTime !== Infinity && { return: returnTime / 1e9 }),
  };
}

/**
 * Identifies the node that served the last of these operations. Returns the latest fault that restarted this node
 * between the first and the last operation.
 */
function lastRestart(
  operations: Counterexample['operations'],
  faults: readonly RecordedFault[],
): RecordedFault | undefined {
  const answer = operations.toSorted((a, b) => b.call - a.call)[0];
  const since = Math.min(...operations.map((operation) => operation.return ?? Infinity));
  return faults.findLast(
    ({ leaves, nodes, from, to = Infinity }) =>
      (leaves === 'dead' || leaves === 'restarted') &&
      nodes.includes(answer?.node ?? '') &&
      from >= since &&
      to <= (answer?.call ?? 0),
  );
}

/**
 * Returns the faults that were active during any of these operations or, if there are none, the faults that ended
 * shortly before one of them.
 *
 * Contradictory operations may be a minute apart, so faults that fall between the operations are omitted, except for
 * the last restart of the node that served the last operation. Faults that began after the last invocation are also
 * omitted, unless there are no others. If too many faults remain, those that were active at the last invocation are
 * preferred, followed by the most recent ones.
 */
function faultsAround(
  operations: Counterexample['operations'],
  faults: readonly RecordedFault[],
): RecordedFault[] {
  const injected = injectedFaults(faults);
  const last = Math.max(...operations.map(({ call }) => call));
  const upTo = (secondsBefore: number) =>
    injected.filter((fault) =>
      operations.some(
        ({ call, return: returned = call }) =>
          fault.from <= returned && (fault.to ?? Infinity) >= call - secondsBefore,
      ),
    );
  const during = upTo(0);
  const around = during.length > 0 ? during : upTo(MAX_SECONDS_BEFORE);
  const earlier = around.filter(({ from }) => from <= last);
  const isActive = ({ to = Infinity }: RecordedFault): number => (to >= last ? 1 : 0);
  const shown = (earlier.length > 0 ? earlier : around)
    .toSorted((a, b) => isActive(b) - isActive(a) || b.from - a.from)
    .slice(0, MAX_FAULTS);
  const restart = lastRestart(operations, injected);
  return [...new Set([...(restart ? [restart] : []), ...shown])]
    .slice(0, MAX_FAULTS)
    .toSorted((a, b) => a.from - b.from);
}

/**
 * Returns the faults to show with these operations. `faults` are the few that are drawn in the diagram. `otherFaults`
 * are the remaining faults in the period from the first invocation to the last completion.
 */
export function faultsOf(
  operations: Counterexample['operations'],
  all: readonly RecordedFault[],
): Pick<Counterexample, 'faults' | 'otherFaults'> {
  const drawn = faultsAround(operations, all);
  const start = Math.min(...operations.map(({ call }) => call));
  const end = Math.max(...operations.map(({ call, return: returned = call }) => returned));
  const others = disturbingFaults(all).filter(
    (fault) => !drawn.includes(fault) && fault.from <= end && (fault.to ?? Infinity) >= start,
  );
  return { faults: drawn.map(intervalOf), ...(others.length > 0 && { otherFaults: others.map(intervalOf) }) };
}

/** Returns the election and the restart that preceded the impossible operation, or else the last one. */
export function changesBefore(
  { operations, anomaly }: Pick<Counterexample, 'operations' | 'anomaly'>,
  annotations: readonly Annotation[],
): Pick<Counterexample, 'election' | 'restart'> {
  const last = operations.find(({ id }) => id === anomaly.impossible) ?? operations.at(-1);
  if (last === undefined) return {};
  const begin = Math.min(...operations.map(({ call }) => call)) - MAX_SECONDS_AFTER_CHANGE;
  const isNear = ({ at, since = at }: Election): boolean =>
    begin <= at && since <= (last.return ?? last.call);
  const election = electionsOf(annotations).findLast(isNear);
  const restart = restartsOf(annotations).findLast((one) => one.node === last.node && isNear(one));
  return { ...(election && { election }), ...(restart && { restart }) };
}

export function intervalOf({
  name,
  what,
  nodes,
  from,
  to,
  steady,
  leaves,
  needs,
}: RecordedFault): FaultInterval {
  // Nodes that were killed are restarted when the heal begins.
  const restart = steady && leaves === 'dead' && { restart: steady[1] };
  return { name, what, nodes, from, to, ...(needs && { needs }), ...restart };
}
