import { OK } from '../../history/outcome-codes.ts';
import { OPEN, type Transactions } from '../columns.ts';
import { addEdge, RT, SO, JUNCTION, type Edges } from './graph.ts';
import { sortByPosition } from '../estimated-order.ts';

/**
 * Returns a function for the committed transactions of a history, which must be called for each of them in
 * order. It returns the latest transaction of the same session that must precede this one, or −1.
 *
 * A transaction of unknown outcome may take effect after the next ones of its session, so it precedes none.
 */
export function sessionOrder(txns: Transactions): (t: number) => number {
  const last = new Int32Array(txns.processes.length).fill(-1);
  return (t) => {
    const session = txns.process[t];
    const before = last[session];
    if (precedesLaterOnes(txns, t)) last[session] = t;
    // In a session with overlapping transactions, real time decides.
    const isAfter = before >= 0 && (!txns.timed || txns.return[before] < txns.call[t]);
    return isAfter ? before : -1;
  };
}

/** Whether a transaction precedes the later ones of its session. One that got no answer does not, even if it is known to have succeeded. */
export function precedesLaterOnes({ outcome, timed, return: returned }: Transactions, t: number): boolean {
  return outcome[t] === OK && !(timed && returned[t] === OPEN);
}

/** The result of {@link sessionOrder} for all transactions. −1 for those that did not take effect as well. */
export function previousInSession(txns: Transactions, committed: Uint8Array): Int32Array {
  const order = sessionOrder(txns);
  const previous = new Int32Array(txns.length);
  for (let t = 0; t < previous.length; t++) previous[t] = committed[t] ? order(t) : -1;
  return previous;
}

export function addSessionEdges(edges: Edges, txns: Transactions, committed: Uint8Array): void {
  const previous = previousInSession(txns, committed);
  for (let t = 0; t < txns.length; t++) if (previous[t] >= 0) addEdge(edges, previous[t], t, SO);
}

/**
 * Adds real-time edges. "Returned before the other was called" is a quadratic relation. Here it takes two
 * edges a transaction, through a chain of junctions, one for each moment at which transactions had returned:
 *
 * ```
 *   a ├───┤                     a ──► J₁ ──► J₂ ──► d
 *   b   ├─────┤                        │
 *   c       ├───┤               b ─────┼───► J₂
 *   d           ├──┤                   └──► c
 * ```
 *
 * There is a path through junctions exactly if one transaction returned before the other was called.
 * Junctions are numbered from `firstJunction`. Returns the first unused number.
 */
export function addRealTimeEdges(
  edges: Edges,
  txns: Transactions,
  committed: Uint8Array,
  firstJunction: number,
): number {
  const { call, return: returned } = txns;
  const byCall = sortByPosition(call, committed);
  const byReturn = sortByPosition(returned, committed);
  let junction = firstJunction - 1;
  let r = 0;
  for (const t of byCall) {
    const position = call[t];
    let hasJunction = false;
    for (; r < byReturn.length && returned[byReturn[r]] < position; r++) {
      if (!hasJunction) {
        hasJunction = true;
        junction++;
        if (junction > firstJunction) addEdge(edges, junction - 1, junction, JUNCTION);
      }
      addEdge(edges, byReturn[r], junction, RT);
    }
    if (junction >= firstJunction) addEdge(edges, junction, t, JUNCTION);
  }
  return junction + 1;
}
