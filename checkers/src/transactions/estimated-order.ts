import { OPEN, type Transactions } from './columns.ts';
import { grouped } from '../tools/groups.ts';

/**
 * Estimates the order of transactions without times, as positions from 0 that several may share. A file lists
 * its transactions either in order or session by session. In the second case sessions are assumed to have run
 * concurrently and to have taken equally long.
 */
export function estimatedPositions(txns: Transactions): Int32Array {
  const positions = new Int32Array(txns.length);
  const isGrouped = isGroupedBySession(txns);
  const size = new Int32Array(txns.processes.length);
  for (let t = 0; t < txns.length; t++) size[txns.process[t]]++;
  const counted = new Int32Array(txns.processes.length);
  for (let t = 0; t < txns.length; t++) {
    const session = txns.process[t];
    positions[t] = isGrouped ? Math.floor((txns.length * counted[session]++) / size[session]) : t;
  }
  return positions;
}

/** The committed transactions in estimated order, or in order of call if there are times. */
export function estimatedOrder(txns: Transactions, committed: Uint8Array): Int32Array {
  return sortByPosition(txns.timed ? txns.call : estimatedPositions(txns), committed);
}

/** Whether the file lists most transactions session by session. */
function isGroupedBySession(txns: Transactions): boolean {
  let changes = 0;
  for (let t = 1; t < txns.length; t++) if (txns.process[t] !== txns.process[t - 1]) changes++;
  return changes * 4 < txns.length;
}

/**
 * Sorts the committed transactions that have a position. Linear, as positions are dense.
 */
export function sortByPosition(position: Int32Array, committed: Uint8Array): Int32Array {
  const last = position.reduce((max, p) => (p === OPEN ? max : Math.max(max, p)), -1);
  return grouped(last + 1, (add) => {
    for (let t = 0; t < position.length; t++) if (committed[t] && position[t] !== OPEN) add(position[t], t);
  }).members;
}
