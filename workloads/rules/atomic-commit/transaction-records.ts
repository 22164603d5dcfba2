import type { History, Key } from 'knossos-js';
import { decode, FAIL, OK, rowsByKey } from 'knossos-js/authoring';

/** A node's state in one transaction. */
export type State = 'unknown' | 'prepared' | 'commit' | 'abort';

/** The state of a transaction that a client or a node reported. */
export interface StateReport {
  /** Id of the operation that returned it, in the whole history. */
  readonly id: number;
  readonly process: number;
  /** The reporting node. Undefined for the result of `transact`, which is no single node's state. */
  readonly node: string | undefined;
  readonly state: State;
  /** The value that the node stores; undefined if it did not report one. */
  readonly value: number | null | undefined;
  /** Whether the query was sent after all faults were healed. */
  readonly settled: boolean;
  readonly call: number;
  readonly return: number;
  readonly callTime: number;
  readonly returnTime: number;
}

/** All operations of a history that concern one transaction. */
export interface TransactionRecord {
  readonly key: Key;
  /** Id of the `transact` operation that may have taken effect, or −1. */
  readonly requestId: number;
  /** Id of the `transact` operation that failed, which means that it never takes effect, or −1. */
  readonly rejectedId: number;
  readonly value: number | undefined;
  /** Number of the node that votes no, or null. */
  readonly noVoter: number | null;
  /** Whether it was requested after all faults were healed. */
  readonly afterHealing: boolean;
  /** The result of `transact`. */
  readonly clientReport: StateReport | undefined;
  /** All reports in order of call, including {@link clientReport}. */
  readonly reports: readonly StateReport[];
  /** The reports of `commit` or `abort`. */
  readonly decisions: readonly StateReport[];
}

/** One record per transaction, in order of first mention. */
export function* transactionRecords(history: History): Generator<TransactionRecord> {
  const [transact, outcome, settled] = ['transact', 'outcome', 'settled'].map((f) =>
    history.names.indexOf(f),
  );
  let healed = Infinity;
  for (let row = 0; row < history.length; row++)
    if (history.f[row] === settled) healed = Math.min(healed, history.call[row]);
  for (const { key, rows } of rowsByKey(history)) {
    if (key < 0) continue;
    const reports: StateReport[] = [];
    let requestId = -1;
    let rejectedId = -1;
    let clientReport: StateReport | undefined;
    for (const row of rows) {
      const f = history.f[row];
      const ok = history.outcome[row] === OK;
      if (f === transact && history.outcome[row] === FAIL) rejectedId = row;
      else if (f === transact) {
        requestId = row;
        if (ok) reports.push((clientReport = stateReport(history, row, false)));
      } else if (ok && (f === outcome || f === settled))
        reports.push(stateReport(history, row, f === settled));
    }
    const [value, noVoter] = inputOf(history, requestId < 0 ? rejectedId : requestId);
    yield {
      key: history.keys[key],
      requestId,
      rejectedId,
      value,
      noVoter,
      afterHealing: requestId >= 0 && history.call[requestId] > healed,
      clientReport,
      reports,
      decisions: reports.filter(({ state }) => state === 'commit' || state === 'abort'),
    };
  }
}

/** `transact` returns only a decision; `outcome` and `settled` return a node's state and its stored value. */
function stateReport(history: History, row: number, settled: boolean): StateReport {
  const output = decode(history.output[row], history.values);
  const [state, value] = (Array.isArray(output) ? output : [output, undefined]) as [
    State,
    number | null | undefined,
  ];
  const node = Array.isArray(output) ? history.nodes[history.node[row]] : undefined;
  return {
    id: row,
    process: history.process[row],
    node,
    state,
    value,
    settled,
    call: history.call[row],
    return: history.return[row],
    callTime: history.callTime[row],
    returnTime: history.returnTime[row],
  };
}

function inputOf(history: History, row: number): [value: number | undefined, noVoter: number | null] {
  const input = row < 0 ? undefined : decode(history.input[row], history.values);
  const [value, noVoter] = (Array.isArray(input) ? input : []) as [
    number | undefined,
    number | null | undefined,
  ];
  return [value, noVoter ?? null];
}
