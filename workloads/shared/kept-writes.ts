/**
 * Helpers for {@link Workload.sometimes}. They require a run to show that writes were replicated and survived kills.
 *
 * Some consistency models ignore real time and let a read return any old state. Nodes would satisfy them even if they
 * never replicated anything, or lost all data when killed. The same is true of some invariants. A run therefore passes
 * only if it contains reads that such nodes could not have served.
 */
import { modelImplies, type History, type ModelName, type Operation, type Operations } from 'knossos-js';
import { OK } from 'knossos-js/authoring';
import type { RequiredEvent, RunSize } from '../../harness/workload.ts';

/**
 * The events that must occur in a run for it to pass. Maps the description of each event to a predicate that looks for
 * the event in the history.
 */
export type Evidence<Ops extends Operations> = Record<string, RequiredEvent<Ops>>;

/**
 * Attaches a hint to an event that a run must contain. The hint tells the user what to try if the event is missing,
 * which is useful when running more operations may not help. See {@link RequiredEvent.hint}.
 */
export function withHint<Ops extends Operations>(
  hint: string,
  occurred: RequiredEvent<Ops>,
): RequiredEvent<Ops> {
  return Object.assign((history: History<Ops>) => occurred(history), { hint });
}

export const REPLICATION_HINT = 'Do the nodes replicate? If they are only slow, try a longer --time.';

/**
 * Extracts the values that operations write and see, such as unique numbers. Comparing these values shows which writes
 * a read has seen.
 */
export interface Values<Ops extends Operations> {
  /** Returns the values that an operation writes if it takes effect. */
  readonly written: (operation: Operation<Ops>) => readonly unknown[];
  /** Returns the values that a successful operation has seen. */
  readonly seen: (operation: Operation<Ops>) => readonly unknown[];
}

/**
 * An alternative to {@link Values} for results that are not unique values, such as sums. Returns whether some read must
 * have seen a write for which `matches` is true.
 */
export type WasSeen<Ops extends Operations> = (
  history: History<Ops>,
  matches: (write: Operation<Ops>, read: Operation<Ops>) => boolean,
) => boolean;

/** Whether all of these models allow a read to miss a write that ended long ago. */
export function ignoreRealTime(models: readonly ModelName[]): boolean {
  return !models.some((model) => modelImplies(model, 'safe'));
}

/**
 * Returns two requirements for {@link Workload.sometimes}. If the run has several nodes, a value that was written on
 * one node must be read on another node. If the run has kills, a value that was written before a kill must be read
 * after the kill.
 */
export function writesWereKept<Ops extends Operations>(
  size: RunSize,
  values: Values<Ops> | WasSeen<Ops>,
): Evidence<Ops> {
  return { ...seenAtAnotherNode(size, values), ...seenAfterKill(size, values) };
}

export function seenAtAnotherNode<Ops extends Operations>(
  { nodes }: RunSize,
  values: Values<Ops> | WasSeen<Ops>,
): Evidence<Ops> {
  if (nodes === 1) return {};
  return {
    'a node returned data that was written at another node': withHint(REPLICATION_HINT, (history) =>
      hasOneNodePerKey(history)
        ? 'not applicable'
        : wasSeen(history, values, (write, read) => write.node !== read.node),
    ),
  };
}

export function seenAfterKill<Ops extends Operations>(
  { kills = [] }: RunSize,
  values: Values<Ops> | WasSeen<Ops>,
): Evidence<Ops> {
  if (kills.length === 0) return {};
  return {
    'a write made before a kill was read after it': withHint(
      'Do the nodes keep their data when they are killed? If so, try a longer --time.',
      (history) =>
        wasSeen(history, values, ({ returnTime }, { callTime }) =>
          kills.some(([before, after]) => returnTime < before && after < callTime),
        ),
    ),
  };
}

/**
 * Returns whether each key was served by a single node, as when a leader serves everything or each key has an owner. In
 * that case, no other node was ever queried for data that it should have replicated.
 */
export function hasOneNodePerKey<Ops extends Operations>({ key, node, outcome }: History<Ops>): boolean {
  const firstNodes = new Map<number, number>();
  return node.every((at, id) => {
    if (outcome[id] !== OK) return true;
    if (!firstNodes.has(key[id] as number)) firstNodes.set(key[id] as number, at);
    return firstNodes.get(key[id] as number) === at;
  });
}

/**
 * Returns whether some read must have seen a write that satisfies `matches`. If several earlier writes stored the same
 * value, the read could have seen any of them, so all of them must match. Takes linear time if values are unique.
 */
function wasSeen<Ops extends Operations>(
  history: History<Ops>,
  values: Values<Ops> | WasSeen<Ops>,
  matches: Parameters<WasSeen<Ops>>[1],
): boolean {
  if (typeof values === 'function') return values(history, matches);
  const { written, seen } = values;
  const writers = new Map<unknown, Operation<Ops>[]>();
  for (const operation of history) {
    if (operation.outcome === 'fail') continue;
    for (const value of written(operation)) writers.set(value, [...(writers.get(value) ?? []), operation]);
    if (operation.outcome !== 'ok') continue;
    for (const value of seen(operation))
      if (writers.get(value)?.every((write) => matches(write, operation))) return true;
  }
  return false;
}
