import type { Family } from '../../transactions/levels.ts';
import { NOTHING, type PlainHistory, type Row } from './plain-history.ts';

/**
 * Verifies a claimed order of transactions by executing them one after another on an empty store. Every successful
 * transaction must appear exactly once, every read must return the current value, and the order must respect sessions
 * or real time if `keep` requires it. Returns an error message, or `undefined` if the order is valid.
 */
export function findOrderError(
  history: PlainHistory,
  order: readonly number[],
  keep: Family,
): string | undefined {
  if (keep === 'realtime' && !history.timed) return 'the history has no timestamps';
  const positions = new Map<number, number>();
  const store: Store = new Map();
  let latestCall = -1;
  for (const id of order) {
    const row = history.row(id);
    if (!row || row.outcome === 'fail') return `operation ${id} did not happen`;
    if (positions.has(id)) return `operation ${id} takes effect twice`;
    positions.set(id, positions.size);
    if (keep === 'realtime' && row.return < latestCall)
      return `operation ${id} is ordered after an operation that was not called until it had returned`;
    latestCall = Math.max(latestCall, row.call);
    const wrong = execute(row, store);
    if (wrong !== undefined) return `operation ${id} ${wrong}`;
  }
  const sessions = new Map<number, Session>();
  for (const { id, process, outcome, call, return: returned } of history.rows()) {
    const position = positions.get(id);
    if (position === undefined) {
      if (outcome === 'ok') return `operation ${id} is missing from the order`;
      continue;
    }
    const session = sessions.get(process) ?? { last: -1, open: [] };
    sessions.set(process, session);
    for (const other of session.open)
      if (other.returned < call) session.last = Math.max(session.last, other.position);
    session.open = session.open.filter((other) => other.returned >= call);
    if (keep !== 'data' && position < session.last)
      return `operation ${id} takes effect before an earlier operation of its process`;
    // An operation with an unknown outcome may take effect after later operations of the same process.
    if (outcome === 'ok') session.open.push({ returned, position });
  }
  return undefined;
}

/**
 * The state of one process while a claimed order is verified. `last` is the highest index that the order assigns to any
 * of the process's completed operations. `open` lists the operations that may overlap the process's next operation.
 */
interface Session {
  last: number;
  open: { readonly returned: number; readonly position: number }[];
}

type Store = Map<string, string | string[]>;

/** Executes the steps of a transaction. Returns a description of the first impossible step, if there is one. */
function execute({ steps }: Row, store: Store): string | undefined {
  for (const { f, key, value } of steps) {
    const current = store.get(key);
    if (f === 'write') store.set(key, value);
    else if (f === 'append') {
      if (Array.isArray(current)) current.push(value);
      else store.set(key, [value]);
    } else if (f === 'list' ? !sameList(current ?? [], value) : (current ?? NOTHING) !== value)
      return `cannot have read ${f === 'list' ? `[${value.join(' ')}]` : value || 'nothing'} from ${key}`;
  }
  return undefined;
}

function sameList(current: string | readonly string[], read: readonly string[]): boolean {
  return current.length === read.length && read.every((element, i) => current[i] === element);
}
