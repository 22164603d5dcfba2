import type { History } from '../../history.ts';
import { decode } from '../../history/values.ts';

/** The kind of object that a key holds, derived from its operations. */
export type Kind = 'register' | 'set' | 'list' | 'counter';

/** One key: its updates, and the last read of every node. */
export interface Replicas {
  readonly kind: Kind;
  /** Updates that took effect or may have, in order of call. */
  readonly updates: readonly number[];
  /** The update that returned last. One of unknown outcome counts from its call. */
  readonly lastUpdate: number;
  /** The time of that return or call, in ns. */
  readonly quietSince: number;
  /** Reads called after the last update, in order of call. */
  readonly reads: readonly number[];
  /** The last read of each node, if it began late enough to count. */
  readonly finalReads: ReadonlyMap<string, number>;
}

/** The node that answered, or the client if the history does not name the node. */
export function replicaOf(history: History, row: number): string {
  const node = history.node[row];
  return node >= 0 ? history.nodes[node] : `client ${history.process[row]}`;
}

const UPDATES: Readonly<Record<string, Kind>> = {
  write: 'register',
  cas: 'register',
  append: 'list',
  add: 'set',
  remove: 'set',
  broadcast: 'set',
};

/** `undefined` if the key has no supported updates. */
export function replicasOf(
  history: History,
  rows: ArrayLike<number>,
  withinMs: number,
  healedAt: number,
): Replicas | undefined {
  const updates: number[] = [];
  const reads: number[] = [];
  let kind: Kind | undefined;
  let returnsNumbers = false;
  for (let i = 0; i < rows.length; i++) {
    const row = rows[i];
    const name = history.names[history.f[row]];
    if (history.outcome[row] === 1) continue;
    if (name === 'read' && history.outcome[row] === 0) {
      reads.push(row);
      returnsNumbers ||= typeof decode(history.output[row], history.values) === 'number';
    } else if (Object.hasOwn(UPDATES, name)) {
      updates.push(row);
      kind ??= UPDATES[name];
    }
  }
  if (kind === undefined) return undefined;
  if (kind === 'set' && returnsNumbers) kind = 'counter';
  const endOf = (row: number): number =>
    history.outcome[row] === 0 ? history.return[row] : history.call[row];
  const lastUpdate = updates.reduce((last, row) => (endOf(row) > endOf(last) ? row : last));
  const quietSince = (history.outcome[lastUpdate] === 0 ? history.returnTime : history.callTime)[lastUpdate];
  const readsAfter = reads.filter((row) => history.call[row] > endOf(lastUpdate));
  const finalReads = new Map<string, number>();
  for (const row of readsAfter)
    if (!(history.callTime[row] < quietSince + withinMs * 1e6 || history.callTime[row] < healedAt))
      finalReads.set(replicaOf(history, row), row);
  return { kind, updates, lastUpdate, quietSince, reads: readsAfter, finalReads };
}
